package vmmodel_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

const heldVolume = "tank:vm-200-disk-0"

func TestWhichReportedVolumesAreHeld(t *testing.T) {
	t.Parallel()
	state := document(t, object{"vmid": 100, "disks": object{"scsi0": object{"volume": disk0}, "scsi1": object{"volume": heldVolume}}})
	for name, test := range map[string]struct {
		applied  settings.Applied
		imported bool
		want     string
	}{
		"reported":             {want: "scsi1"},
		"configured":           {applied: settings.Applied{vmmodel.HeldAt("scsi0").String(): true}, want: "scsi0 scsi1"},
		"imported":             {imported: true, want: "scsi0 scsi1"},
		"imported and applied": {applied: settings.Applied{"name": true}, imported: true, want: "scsi1"},
	} {
		state.Values[settings.AppliedName] = settings.Bookkeeping{Applied: test.applied, WasConfigured: true}.Value()
		if got := strings.Join(vmmodel.HeldSlots(state, test.imported), " "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestOwnDiskInPlaceOfAHeldVolume(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		provisioned  bool
		device, want string
	}{
		"attached":               {true, heldVolume, ""},
		"detached":               {true, "", ""},
		"moved":                  {true, disk1 + ",size=8G", "set its size_gib = 8, and"},
		"moved, without a size":  {true, disk1, "set its size_gib, and"},
		"a new clone's own disk": {false, disk1, ""},
	} {
		state := document(t, object{"vmid": 100, "provisioned": test.provisioned})
		wantError(t, name, vmmodel.CheckMovedHeld(state, []string{"scsi1"}, vmOf(keys{"scsi1": test.device}).Get), test.want)
	}
}
