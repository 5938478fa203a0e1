package server_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// planMinimally makes the calls of -minimal-refresh for a resource with changes, and returns the plan that the CLI keeps.
func planMinimally(t *testing.T, r *protocol.Resource, s step) *protocol.Saved {
	t.Helper()
	discarded, first := *r, s
	first.NoRefresh = true
	if saved := discarded.Save(t, first); saved.Verb == protocol.Refused {
		return saved
	}
	return r.Save(t, s)
}

// withPool has the defaults with which used VMIDs stay reserved.
var withPool = object{"node": "pve1", "storage": "shared-nfs", "pool": "terraform"}

func TestMinimalRefreshCountsEachNewGuestOnce(t *testing.T) {
	t.Parallel()
	for _, isTainted := range []bool{false, true} {
		lab := newReplanLab(t)
		lab.Reconfigure(t, object{"vmid_range": object{"first": 20000, "last": 20005}, "defaults": withPool})
		var all []*protocol.Resource
		for i := range 3 {
			all = append(all, createWithoutErrors(t, lab, "proxmox_vm", vm.With(t, "name", fmt.Sprint("v-", i))))
		}
		lab.Restart(t)
		for i, r := range all {
			r.Tainted = isTainted
			config := vm.With(t, "name", fmt.Sprint("v-", i)).With(t, "template", 9001).With(t, "replace", "auto")
			if saved := planMinimally(t, r, step{Config: config}); saved.Verb != protocol.Replace {
				t.Errorf("tainted %t: the plan of guest %d is %s: %s", isTainted, i, saved.Verb, saved.Planning)
			}
		}
		lab.Manage(t, "proxmox_vm").Save(t, step{Config: vm}).Planning.Errors().Single(t, "too few VMIDs", "at least 4 guests")
	}
}

func TestMinimalRefreshShowsAWarningWithOneResource(t *testing.T) {
	t.Parallel()
	const few = "Few VMIDs are left"
	lab := newReplanLab(t)
	lab.Reconfigure(t, object{"defaults": withPool})
	other := vm.With(t, "name", "other")
	first, second := createWithoutErrors(t, lab, "proxmox_vm", vm), createWithoutErrors(t, lab, "proxmox_vm", other)
	createWithoutErrors(t, lab, "proxmox_vm", vm.With(t, "name", "last").With(t, "vmid", 20095))
	lab.Restart(t)
	planMinimally(t, first, step{Config: vm.With(t, "template", 9001).With(t, "replace", "auto")}).Planning.WantContains(t, few)
	if said := planMinimally(t, second, step{Config: other.With(t, "template", 9001).With(t, "replace", "auto")}).Planning; said.Contains(few) {
		t.Errorf("a second resource has the warning too: %s", said)
	}
}

func TestMinimalRefreshKeepsADeferredWarning(t *testing.T) {
	t.Parallel()
	const deferred = "with the address of another resource"
	lab := newReplanLab(t)
	other := vm.With(t, "name", "other")
	replaced, later := createWithoutErrors(t, lab, "proxmox_vm", vm.With(t, "storage", "local-lvm")), createWithoutErrors(t, lab, "proxmox_vm", other)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/snapshot", byhand.Params{"snapname": "mine"}))
	lab.Restart(t)
	replaced.Save(t, step{Config: vm.With(t, "storage", "local-lvm"), Replace: true})
	planMinimally(t, later, step{Config: other.With(t, "description", "edited")}).Planning.WantContains(t, "mine", deferred)
}

func TestMinimalRefreshAfterAMigration(t *testing.T) {
	t.Parallel()
	for resource, of := range map[string]struct {
		api    string
		config object
	}{"proxmox_vm": {"qemu", vm}, "proxmox_container": {"lxc", container}} {
		lab := newReplanLab(t)
		r := createWithoutErrors(t, lab, resource, of.config)
		guest := "/" + of.api + "/20000"
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1"+guest+"/migrate", byhand.Params{"target": "pve2"}))
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve2"+guest+"/config", byhand.Params{"protection": 1}, nil))
		lab.Restart(t)
		r.Save(t, step{NoRefresh: true}).Planning.Errors().Single(t, "it is protected")
	}
}

func TestAnErrorBeforeTheRefreshNamesTheFlag(t *testing.T) {
	t.Parallel()
	lab := newReplanLab(t)
	withDisk := vm.With(t, `disks["scsi1"].size_gib`, 2)
	r := createWithoutErrors(t, lab, "proxmox_vm", withDisk)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/migrate", byhand.Params{"target": "pve2"}))
	lab.Command.RefreshesMinimally = true
	lab.Restart(t)
	without := vm.With(t, `disks["scsi1"]`, nil)
	planMinimally(t, r, step{Config: without}).Planning.Errors().Single(t, "no longer on pve1", "-minimal-refresh")
	planMinimally(t, r, step{Config: withDisk.With(t, `disks["scsi1"].size_gib`, 1)}).Planning.Errors().WantContains(t, "plan again without that flag")

	if errors := r.Run(t, step{Config: without}).Diagnostics().Errors(); len(errors) > 0 {
		t.Fatal(errors)
	}
	r.WantSettled(t, step{Config: without})
}
