package vmmodel_test

import (
	"testing"

	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

func TestCloudInitDriveMovesOnlyToAnotherLocation(t *testing.T) {
	t.Parallel()
	state := document(t, object{"devices": object{"ide2": cloudInitDrive}})
	for name, test := range map[string]struct {
		cloudInit object
		want      bool
	}{
		"no location":     {object{}, false},
		"its own":         {object{"drive_slot": "ide2", "drive_storage": "tank"}, false},
		"another slot":    {object{"drive_slot": "ide0"}, true},
		"another storage": {object{"drive_storage": "nfs"}, true},
	} {
		config := document(t, object{"cloud_init": test.cloudInit})
		if got := vmmodel.MovesCloudInitDrive(config, state); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
		if vmmodel.MovesCloudInitDrive(config, document(t)) {
			t.Errorf("%s: a drive that does not exist is moved", name)
		}
	}
}
