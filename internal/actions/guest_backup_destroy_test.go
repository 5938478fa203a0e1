package actions_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func newEmptyLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: 500}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099},
		"defaults":   protocol.Object{"node": "pve1", "storage": "local-lvm"},
	})
}

func created(t *testing.T, lab *protocol.Lab, kind string, config protocol.Object) (guest *protocol.Resource, backup protocol.Object) {
	t.Helper()
	guest = lab.Manage(t, kind)
	if errors := guest.Apply(t, config).Errors(); len(errors) > 0 {
		t.Fatal(errors)
	}
	return guest, protocol.Object{"vmid": guest.State["vmid"], "uid": guest.State["uid"], "storage": "local", "prune": false}
}

// In `terraform destroy`, the CLI turns the error of a before_destroy action into a warning, and calls the destroy.
func TestAFailedBackupKeepsItsGuestInThatRun(t *testing.T) {
	t.Parallel()
	for kind, config := range map[string]protocol.Object{
		"proxmox_vm":        {"name": "db", "template": 9000, "power": "stopped"},
		"proxmox_container": {"hostname": "db", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "power": "stopped"},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := newEmptyLab(t)
			guest, backup := created(t, lab, kind, config)
			other, _ := created(t, lab, "proxmox_vm", protocol.Object{"name": "other", "template": 9000, "power": "stopped"})
			lab.Destroys = true
			lab.NextRun(t)
			destroy, otherDestroy := guest.Save(t, protocol.Step{}), other.Save(t, protocol.Step{})

			lab.NextRun(t)
			labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "vzdump", Exit: "disk full"})
			_, failure := lab.InvokeAction(t, "proxmox_backup", backup)
			failure.Errors().Single(t, "Cannot back up guest")
			destroy.Apply(t).Errors().Single(t, "its backup has failed", "run the command again")
			if errors := otherDestroy.Apply(t).Errors(); len(errors) > 0 || other.State != nil {
				t.Errorf("the other guest was kept: %s", errors)
			}
			guest.WantSettled(t, protocol.Step{Config: config})

			destroy = guest.Save(t, protocol.Step{})
			lab.NextRun(t)
			mustInvoke(t, lab, "proxmox_backup", backup)
			if errors := destroy.Apply(t).Errors(); len(errors) > 0 || guest.State != nil {
				t.Errorf("the guest was kept after its backup: %s", errors)
			}
		})
	}
}

func TestAGuestThatIsGoneNeedsNoBackup(t *testing.T) {
	t.Parallel()
	lab := newEmptyLab(t)
	guest, backup := created(t, lab, "proxmox_vm", protocol.Object{"name": "db", "vmid": vm, "template": 9000, "power": "stopped"})
	destroy := guest.Save(t, protocol.Step{})
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/qemu/20000", nil))
	lab.NextRun(t)
	_, failure := lab.InvokeAction(t, "proxmox_backup", backup)
	failure.Errors().Single(t, "Cannot back up guest")
	if errors := destroy.Apply(t).Errors(); len(errors) > 0 || guest.State != nil {
		t.Errorf("the guest stays in the state: %s", errors)
	}
}
