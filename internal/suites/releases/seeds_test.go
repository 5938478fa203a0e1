package releases

import (
	"bytes"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"slices"
	"strings"
	"testing"

	"github.com/kdomanski/iso9660"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/samples"
)

// TestAccReleasedSeeds deletes each release's seeds, and applies its state again. Their inputs are the
// same, so the guests must get the same meta data with its instance id, and the same user data.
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

			released, current := essentials(t, uploads(t, e.Requests)), essentials(t, slices.Collect(maps.Values(storedSeeds(t, target))))
			if len(released) == 0 || !slices.Equal(released, current) {
				t.Errorf("%s: the seeds are\n%q\nthe release's were\n%q", e.Name, current, released)
			}
		}
	})
}

// essentials returns, sorted, the files of the images that the provider must not improve.
func essentials(t *testing.T, images [][]byte) (all []string) {
	t.Helper()

	for _, content := range images {
		image, err := iso9660.OpenImage(bytes.NewReader(content))
		acctest.Must(t, err)
		root, err := image.RootDir()
		acctest.Must(t, err)
		files, err := root.GetChildren()
		acctest.Must(t, err)
		for _, file := range files {
			text, err := io.ReadAll(file.Reader())
			acctest.Must(t, err)
			if file.Name() != "vendor-data" && file.Name() != "network-config" {
				all = append(all, file.Name()+": "+string(text))
			}
		}
	}
	slices.Sort(all)
	return all
}

// storedSeeds returns the lab's seeds by volume ID.
func storedSeeds(t *testing.T, target *acctest.Target) map[string][]byte {
	t.Helper()

	images := map[string][]byte{}
	for _, volume := range target.Lab.Volumes() {
		if strings.HasPrefix(volume.ID, "seeds:") {
			content, err := target.Lab.ReadVolume("pve1", volume.ID)
			acctest.Must(t, err)
			images[volume.ID] = content
		}
	}
	return images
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

// uploads returns the uploaded files.
func uploads(t *testing.T, requests []samples.Request) [][]byte {
	t.Helper()

	var files [][]byte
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
		files = append(files, content)
	}
	return files
}
