package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// An operator's disk gets the slot, the name and the size of the one that an unfinished reinstall has added.
func TestDiskThatOnlyLooksLikeAnAddedOneIsKept(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		next block
		says string
	}{
		"revert":   {fromTemplate(9000, nil), "scsi1 is not proven to be the disk that the unfinished reinstall has added"},
		"finish":   {fromTemplate(9500, nil), "An unfinished reinstall is finished"},
		"again":    {fromTemplate(9500, block{"reinstall": block{"trigger": "2", "keep": []any{"scsi1"}}}), "scsi1: kept"},
		"rollback": {next: fromTemplate(9500, block{"reinstall": block{"trigger": "2", "keep": []any{"scsi1"}, "rollback": true}})},
		"destroy":  {},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newVMBeforeExtraDisk(t, "scsi1", nil)
			d.applyUnready(t, fromTemplate(9500, nil))
			added := volumeIn(d.real(t)["scsi1"])
			d.byHand(t, byhand.Params{"delete": "scsi1", "force": 1})
			d.byHand(t, byhand.Params{"scsi1": "local-lvm:2"})
			if twin := volumeIn(d.real(t)["scsi1"]); twin != added {
				t.Fatalf("the operator's disk is %s, want the name %s", twin, added)
			}
			protocol.Must(t, d.lab.WriteVolume("pve1", added))
			data := d.lab.Contents(20000)["scsi1"]
			switch name {
			case "destroy":
			case "rollback":
				d.applyUnready(t, test.next).Errors().WantContains(t, "was rolled back")
			default:
				d.converge(t, test.next).WantContains(t, test.says)
			}
			d.Refresh(t)
			d.Apply(t, nil).Errors().WantContains(t, "neither the template nor the configuration")
			d.wantContents(t, "scsi1", data)

			d.byHand(t, byhand.Params{"delete": "scsi1", "force": 1})
			d.wantDestroyed(t)
		})
	}
}

// An attached disk on ZFS has no lasting fingerprint, because the VM writes to it.
func TestRevertDeletesAnAddedDiskThatTheVMHasWrittenTo(t *testing.T) {
	t.Parallel()
	onZFS := block{"storage": "local-zfs"}
	d := newVMBeforeExtraDisk(t, "scsi1", onZFS)
	d.applyUnready(t, fromTemplate(9500, onZFS))
	protocol.Must(t, d.lab.WriteVolume("pve1", volumeIn(d.real(t)["scsi1"])))
	d.converge(t, fromTemplate(9000, onZFS)).WantContains(t, "scsi1: removed")
	d.has(t, map[string]string{"scsi1": ""})
	d.wantDestroyed(t)
}
