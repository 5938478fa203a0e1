package releases

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccReleasedSeeds applies each release's seeds again. The same input must upload the same
// bytes.
func TestAccReleasedSeeds(t *testing.T) {
	t.Parallel()

	eachRelease(t, func(t *testing.T, release string) {
		e := exampleOf(t, release, "configurations/seeds.tf")
		// Seeds that a later release added appear only in that release's recording.
		for _, each := range load[[]example](t, release, examplesFile) {
			if each.Name == "configurations/seeds-any-format.tf" {
				e.Configuration, e.Requests = e.Configuration+each.Configuration, append(e.Requests, each.Requests...)
			}
		}
		target := newLab(t, e.Version)
		recorder, workspace := startRecorder(t, target), target.Workspace(t)
		e.write(t, workspace, target)
		acctest.MustRun(t, workspace, "apply", "-auto-approve")

		released, current := uploads(t, e.Requests), uploads(t, recorder.recorded(t))
		if len(released) == 0 || !slices.Equal(released, current) {
			t.Errorf("the seeds' SHA-256 sums are\n%q\nthe release's were\n%q", current, released)
		}
	})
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
func uploads(t *testing.T, requests []request) []string {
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
