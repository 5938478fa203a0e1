package releases

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/samples"
)

// TestAccReleasedSeeds deletes each release's seeds, and applies its state again. Their inputs are the
// same, so the guests must get the same bytes.
func TestAccReleasedSeeds(t *testing.T) {
	t.Parallel()

	eachRelease(t, func(t *testing.T, release string) {
		for _, e := range load[[]example](t, release, examplesFile) {
			if !strings.HasPrefix(e.Name, "configurations/seeds") {
				continue
			}
			target, workspace := e.open(t)
			for volid := range storedSeeds(t, target) {
				acctest.Must(t, target.Hand.DeleteImage(t.Context(), "pve1", volid))
			}
			acctest.MustRun(t, workspace, "apply", "-auto-approve")

			released, current := uploads(t, e.Requests), slices.Sorted(maps.Values(storedSeeds(t, target)))
			if len(released) == 0 || !slices.Equal(released, current) {
				t.Errorf("%s: the seeds' SHA-256 sums are\n%q\nthe release's were\n%q", e.Name, current, released)
			}
		}
	})
}

// storedSeeds returns the checksums of the lab's seeds by volume ID.
func storedSeeds(t *testing.T, target *acctest.Target) map[string]string {
	t.Helper()

	sums := map[string]string{}
	for _, volume := range target.Lab.Volumes() {
		if strings.HasPrefix(volume.ID, "seeds:") {
			content, err := target.Lab.ReadVolume("pve1", volume.ID)
			acctest.Must(t, err)
			sums[volume.ID] = fmt.Sprintf("%x", sha256.Sum256(content))
		}
	}
	return sums
}

func exampleOf(t *testing.T, release, name string) example {
	t.Helper()

	for _, each := range load[[]example](t, release, examplesFile) {
		if each.Name == name {
			return each
		}
	}
	t.Fatalf("the release %s has no recording of %s", release, name)
	return example{}
}

// uploads returns the sorted checksums of the uploaded files.
func uploads(t *testing.T, requests []samples.Request) []string {
	t.Helper()

	var sums []string
	for _, each := range requests {
		if each.Upload == nil {
			continue
		}
		_, parameters, err := mime.ParseMediaType(each.Type)
		acctest.Must(t, err)
		form, err := multipart.NewReader(bytes.NewReader(each.Upload), parameters["boundary"]).ReadForm(int64(len(each.Upload)))
		acctest.Must(t, err)
		file, err := form.File["filename"][0].Open()
		acctest.Must(t, err)
		content, err := io.ReadAll(file)
		acctest.Must(t, err)
		sums = append(sums, fmt.Sprintf("%x", sha256.Sum256(content)))
	}
	slices.Sort(sums)
	return sums
}
