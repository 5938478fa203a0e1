package vm

import (
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

func TestEmptiedSeedDriveOutdatesOnlyTheVMsOwnImage(t *testing.T) {
	t.Parallel()
	own := records.Seed{Storage: "seeds", UID: uid, Digest: strings.Repeat("a", 64)}.String()
	for inserted, want := range map[string][]vmmodel.SeedImage{
		own:                       {{VolID: own}},
		"seeds:iso/installer.iso": nil,
	} {
		a := applying(documentOf(t, o{}), documentOf(t, o{"seed": o{"storage": "seeds"}}), nil)
		actual := map[string]string{"ide0": inserted + ",media=cdrom"}
		desired := map[string]string{"ide0": own + ",media=cdrom"}
		must(t, a.seed.attach(actual, desired))
		if got := a.seed.saved.Outdated; !slices.Equal(got, want) {
			t.Errorf("with %s in the drive, the images to delete are %v, want %v", inserted, got, want)
		}
	}
}
