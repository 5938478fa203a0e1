package image_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestListOfImages lists all files except seeds.
func TestListOfImages(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	seed := "seeds:iso/11111111-2222-4333-8444-555555555555-" + strings.Repeat("0", 64) + ".iso"
	protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", seed, []byte("seed")))
	for name, test := range map[string]struct {
		filter protocol.Object
		want   int
	}{
		"all":        {protocol.Object{}, 12},
		"by node":    {protocol.Object{"node": "pve1"}, 4},
		"by content": {protocol.Object{"content": "vztmpl", "node": "pve1"}, 2},
		"by storage": {protocol.Object{"storage": "seeds"}, 0},
	} {
		if found, diagnostics := lab.List(t, kind, test.filter, 50, true); len(found) != test.want || len(diagnostics) != 0 {
			t.Errorf("%s: got %v, want %d images: %s", name, found, test.want, diagnostics)
		}
	}
}
