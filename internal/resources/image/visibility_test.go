package image_test

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestUnlistableImageStaysInState checks that an image that cannot be listed stays in the state.
func TestUnlistableImageStaysInState(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	image := lab.Manage(t, kind)
	config := iso(protocol.Object{"url": serve(t, map[string]string{"/a.iso": "one"}) + "/a.iso"})
	const contents = "/nodes/pve1/storage/local/content"
	// Listing fails right after the download, so the next refresh reports the size.
	removeFault := lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: contents, Skip: 1, Status: http.StatusInternalServerError, Text: "no list", Times: -1})
	image.Apply(t, config).Single(t, "read the size of local:iso/a.iso", "no list")
	removeFault()
	if image.State["volume_id"] != "local:iso/a.iso" || image.State["size_bytes"] != nil {
		t.Fatalf("the state is %v, want a volume id and no size", image.State)
	}
	lab.NextRun(t)
	image.Apply(t, nil).Single(t, "Cannot delete local:iso/a.iso", "cannot verify that this resource created the file", "-refresh-only")
	wantFiles(t, lab, "iso/a", "local:iso/a.iso")
	if diagnostics := image.Refresh(t); len(diagnostics) != 0 || image.State["size_bytes"] != float64(3) {
		t.Errorf("the state after the refresh is %v, want size_bytes 3: %s", image.State, diagnostics)
	}
	for name, fault := range map[string]pvelab.Fault{
		"no response":             {Status: 596, Text: "no answer"},
		"the storage is disabled": {Status: http.StatusInternalServerError, Text: "storage 'local' is disabled"},
	} {
		fault.Method, fault.Path, fault.Times = http.MethodGet, contents, -1
		removeFault := lab.InjectFault(t, fault)
		lab.NextRun(t)
		image.Refresh(t).Single(t, "its last known state is kept")
		if image.State == nil {
			t.Fatalf("%s: the image was removed from the state", name)
		}
		removeFault()
	}
}

// TestUnverifiedImageIsNotAdopted covers a file that was replaced before the created one was ever listed.
func TestUnverifiedImageIsNotAdopted(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		content string
		later   time.Duration
	}{
		"different size, same time": {"three", 0},
		"same size, later":          {"two", time.Minute},
	} {
		lab := newLab(t)
		image := lab.Manage(t, kind)
		config := iso(protocol.Object{"url": serve(t, map[string]string{"/a.iso": "one"}) + "/a.iso"})
		removeFault := lab.InjectFault(t, pvelab.Fault{
			Method: http.MethodGet, Path: "/nodes/pve1/storage/local/content", Skip: 1, Status: http.StatusInternalServerError, Text: "no list", Times: -1,
		})
		image.Apply(t, config).Single(t, "read the size of local:iso/a.iso")
		removeFault()
		lab.Clock().Skew(test.later)
		protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", "local:iso/a.iso", []byte(test.content)))
		lab.NextRun(t)
		image.Refresh(t).Single(t, "Cannot verify that an image is the file that this resource created", "local:iso/a.iso", "terraform state rm")
		if plan, _ := image.Plan(t, config); plan == nil || !plan.Empty() {
			t.Errorf("%s: the plan is not empty", name)
		}
		image.Apply(t, nil).Single(t, "Cannot delete local:iso/a.iso")
		wantFiles(t, lab, "iso/a", "local:iso/a.iso")
	}
}
