package vm_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestSilentAgentGetsAdviceOnlyForAnOldX86CPU(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		attributes block
		isAdvised  bool
	}{
		"qemu64": {block{"cpu": block{"type": "qemu64"}}, true},
		"host":   {block{"cpu": block{"type": "host"}}, false},
		"ARM":    {block{"architecture": "aarch64", "kvm": false}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
				d.lab.LoginAsRoot(t)
				d.lab.Faults().MuteAgent(20000, true)
				vm := fresh(block{
					"power": "running", "storage": "local-lvm", "disks": block{"scsi0": block{"import_from": image}},
					"agent": block{"enabled": true}, "wait_for": "agent", "timeouts": block{"create": protocol.ShortTimeout},
				})
				diagnostics := d.Apply(t, merged(vm, test.attributes))
				diagnostics.WantContains(t, "waiting for the guest agent")
				if diagnostics.Contains("CPU type may keep it from booting") != test.isAdvised {
					t.Errorf("got %s, want advice on the CPU type: %t", diagnostics, test.isAdvised)
				}
			})
		})
	}
}

func TestVMFromScratchIsCreatedWithoutAnUnsupportedUpgrade(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		d.onCalls(t, "ciupgrade", func() *http.Response {
			return disturbedResponse(http.StatusBadRequest, `{"data":null,"errors":{"ciupgrade":"property is not defined in schema and the schema does not allow additional properties"}}`)
		})
		vm := fresh(block{"disks": blankDisk, "cloud_init": block{"user": "ops", "upgrade": false}})
		mustRun(t, d.Resource, vm).Applying.WantContains(t, "does not support cloud_init.upgrade")
		d.has(t, map[string]string{"ciuser": "ops", "ciupgrade": ""})
	})
}

func TestCloneWithASeedKeepsAnInheritedImageOfAnotherLabel(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		answers := d.lab.Manage(t, "proxmox_seed_iso")
		mustRun(t, answers, block{"node": "pve1", "storage": "seeds", "label": "OEMDRV", "files": block{"ks.cfg": "text\n"}})
		volid := fmt.Sprint(answers.State["volume_id"])
		d.template(t, 9500, byhand.Params{"scsi0": "local-lvm:1", "ide0": volid + ",media=cdrom"})
		d.settle(t, seeded(nil, block{"template": 9500, "node": "pve1"}))
		if drive := d.real(t)["ide0"]; volumeIn(drive) != volid {
			t.Errorf("ide0 is %q, want the inherited %s", drive, volid)
		}
	})
}
