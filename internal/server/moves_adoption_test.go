package server_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestFirstPasswordAfterAdoptionIsNotWritten(t *testing.T) {
	t.Parallel()
	withPassword := func(version int) object {
		return object{"name": "web", "cloud_init": object{"user": "ops", "password_wo": "new-password", "password_wo_version": version}}
	}
	for name, test := range map[string]struct{ addedLater, hasNone bool }{
		"in the adopting apply": {}, "in a later apply": {addedLater: true}, "of a VM without a password": {hasNone: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newMovesLab(t)
			unmanagedVM(t, lab.Hand, 100, "web")
			if test.hasNone {
				protocol.Must(t, lab.Hand.Configure(t.Context(), 100, byhand.Params{"delete": "cipassword"}))
			}
			instance := metaData(t, lab.Hand, 100)
			r, diagnostics := lab.Import(t, "proxmox_vm", "adopt:100", nil)
			wantNoErrors(t, diagnostics)
			if test.addedLater {
				wantNoErrors(t, r.Apply(t, object{"name": "web"}))
				wantNoErrors(t, r.Refresh(t))
			}
			diagnostics = r.Apply(t, withPassword(1))
			wantNoErrors(t, diagnostics)
			first := metaData(t, lab.Hand, 100)
			if written := first != instance; written != test.hasNone || diagnostics.Contains("is not written") == written {
				t.Errorf("written is %t, want %t, with a warning only if not written: %s", written, test.hasNone, diagnostics)
			}
			r.WantEmpty(t, withPassword(1))
			next := withPassword(2)
			next["cloud_init"].(object)["password_wo"] = "third-password" //nolint:forcetypeassert // It was just built.
			wantNoErrors(t, r.Apply(t, next))
			if metaData(t, lab.Hand, 100) == first {
				t.Error("the second version is not written")
			}
		})
	}
}

func TestQueryListsUnmanagedGuestsForAdoption(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	wantNoErrors(t, lab.Manage(t, "proxmox_vm").Apply(t, object{"name": "ours", "vmid": 200, "template": 9000, "power": "stopped"}))
	unmanagedVM(t, lab.Hand, 100, "web")
	unmanagedVM(t, lab.Hand, 900, "outside")
	unmanagedContainer(t, lab.Hand, 110, "dns")
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve1/lxc/110/config", byhand.Params{"delete": "hostname"}, nil))
	for vmid, params := range map[int]byhand.Params{101: {"scsi0": "local-lvm:1"}, 102: {"template": 1}, 103: {"name": "no-uuid"}} {
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", vmid, params))
	}
	protocol.Must(t, lab.Hand.Configure(t.Context(), 103, byhand.Params{"delete": "smbios1"}))
	lab.NextRun(t)

	if ours, _ := lab.List(t, "proxmox_vm", nil, 0, false); len(ours) != 1 {
		t.Errorf("the default query lists %v, want only the managed VM", ours)
	}
	vms, diagnostics := lab.List(t, "proxmox_vm", object{"unmanaged": true}, 0, true)
	diagnostics.Warnings().Single(t, "103 is left out")
	containers, _ := lab.List(t, "proxmox_container", object{"unmanaged": true}, 0, true)
	if len(vms) != 2 || len(containers) != 1 || vms[1].Resource["name"] != "VM101" || containers[0].Resource["hostname"] != "CT110" {
		t.Fatalf("got %v and %v, want 2 VMs, the second VM101, and the container CT110", vms, containers)
	}
	for name, found := range map[string][]protocol.Listed{"proxmox_vm": vms, "proxmox_container": containers} {
		for _, each := range found {
			r, diagnostics := lab.Import(t, name, "", each.Identity)
			wantNoErrors(t, diagnostics)
			config := r.Generated(t)
			wantNoErrors(t, r.Apply(t, config))
			lab.NextRun(t)
			r.WantEmpty(t, config)
		}
	}
	for _, name := range []string{"proxmox_vm", "proxmox_container"} {
		if left, _ := lab.List(t, name, object{"unmanaged": true}, 0, false); len(left) != 0 {
			t.Errorf("still unmanaged: %v", left)
		}
	}
}
