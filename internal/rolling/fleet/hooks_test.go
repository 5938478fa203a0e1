package fleet_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const hookVMID = firstVMID + 90

// addHookVM creates a managed VM outside the group.
func addHookVM(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	config := object{"name": "admin", "vmid": hookVMID, "template": 9000, "agent": object{"enabled": true}, "wait_for": "agent"}
	if problems := lab.Manage(t, "proxmox_vm").Run(t, protocol.Step{Config: config}).Diagnostics().Errors(); len(problems) != 0 {
		t.Fatal(problems)
	}
}

func (f *fleet) hasFile(vmid int, name string) bool {
	_, err := f.lab.Do("GET", fmt.Sprintf("/nodes/pve1/qemu/%d/agent/file-read", vmid), map[string]string{"file": name})
	return err == nil
}

func TestHooksRunInTheHookVM(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	addHookVM(t, lab)
	f := newFleet(t, lab, "proxmox_container", 2, func(i int) object {
		return object{
			"hostname": fmt.Sprint("dns-", i), "vmid": firstVMID + i, "template": debian, "root_volume": object{"size_gib": 1}, "reinstall": object{"trigger": "1"},
			"network": object{"net0": object{"bridge": "vmbr0", "ipv4": object{"address": fmt.Sprintf("192.0.2.1%d/24", i)}}},
			"rolling_update": object{
				"group": "dns", "hook_vmid": hookVMID, "before_command": []any{"touch", "/drained-{name}"}, "after_command": []any{"touch", "/back-{address}-${name}"},
			},
		}
	})
	if f.hasFile(hookVMID, "/drained-dns-0") {
		t.Error("a create ran a hook")
	}
	downtime := f.watch()
	f.mustApply(t, object{"reinstall": object{"trigger": "2"}})
	downtime().want(t, 2, 1)
	for _, name := range []string{"/drained-dns-0", "/drained-dns-1", "/back-192.0.2.10-${name}", "/back-192.0.2.11-${name}"} {
		if !f.hasFile(hookVMID, name) {
			t.Errorf("no hook has created %s", name)
		}
	}
}

func hooked(before, after []any) object {
	return object{"rolling_update": object{"group": "etcd", "before_command": before, "after_command": after}}
}

var (
	drain    = []any{"systemctl", "is-active", "--secret=hunter2", "drain"}
	uncordon = []any{"touch", "/run/uncordoned"}
)

func TestFailedBeforeCommandLeavesTheMemberUp(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]object{"reboot": moreCores, "reinstall": {"reinstall": object{"trigger": "2"}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				f := newVMs(t, 2, merged(hooked(drain, uncordon), object{"reinstall": object{"trigger": "1"}}))
				f.lab.Faults().SetService(firstVMID+1, "drain", "active")
				before, downtime := f.config(t, 0), f.watch()
				for range 2 {
					plans := f.apply(t, 10, change)
					plans[0].Applying.WantContains(t, "its before_command failed", "exited with 3", "was not taken down")
					if plans[1].Applying.WantContains(t, halted); strings.Contains(said(plans), "hunter2") {
						t.Errorf("an error shows the command:\n%s", said(plans))
					}
				}
				downtime().want(t, 0, 0)
				now := f.config(t, 0)
				if now["tags"] = before["tags"]; !maps.Equal(now, before) || !f.hasFile(firstVMID, "/run/uncordoned") {
					t.Errorf("the member was %v and is %v, want it unchanged and uncordoned", before, now)
				}
				f.lab.Faults().SetService(firstVMID, "drain", "active")
				f.mustApply(t, change)
				if downtime().want(t, 2, 1); !f.hasFile(firstVMID+1, "/run/uncordoned") {
					t.Error("after_command did not run after the start")
				}
			})
		})
	}
}

func TestFailedAfterCommandHaltsWithoutARollback(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 2, merged(hooked([]any{"true"}, drain), object{"reinstall": object{"trigger": "1", "rollback": true}}))
		f.lab.Faults().SetService(firstVMID+1, "drain", "active")
		change, old, downtime := object{"reinstall": object{"trigger": "2", "rollback": true}}, f.config(t, 0)["scsi0"], f.watch()
		for range 2 {
			plans := f.apply(t, 10, change)
			plans[0].Applying.WantContains(t, "its after_command failed")
			plans[1].Applying.WantContains(t, halted)
		}
		if downtime().want(t, 1, 1); f.config(t, 0)["scsi0"] == old || unused(f.config(t, 0)) == "" {
			t.Errorf("the member is %v, want the new disk and the old one", f.config(t, 0))
		}
		f.lab.Faults().SetService(firstVMID, "drain", "active")
		f.mustApply(t, change)
		downtime().want(t, 2, 1)
	})
}

func TestPlanChecksTheHooks(t *testing.T) {
	t.Parallel()
	f := newVMs(t, 1, nil)
	addHookVM(t, f.lab)
	protocol.Must(t, f.lab.Hand.CreateVM(t.Context(), "pve1", firstVMID+91, byhand.Params{"agent": 1}))
	in := func(vmid any) object {
		return merged(moreCores, object{"rolling_update": object{"group": "etcd", "before_command": drain, "hook_vmid": vmid}})
	}
	for _, vmid := range []int{firstVMID + 91, firstVMID + 92} {
		f.plan(t, in(vmid))[0].Planning.Errors().WantContains(t, fmt.Sprint("after_command in VM ", vmid))
	}
	f.plan(t, merged(in(nil), object{"agent": object{"enabled": false}, "wait_for": nil}))[0].Planning.Errors().WantContains(t, "before_command needs the guest agent")
	container := object{"hostname": "c", "template": debian, "root_volume": object{"size_gib": 1}, "rolling_update": object{"group": "c", "after_command": drain}}
	f.lab.Manage(t, "proxmox_container").Save(t, protocol.Step{Config: container}).Planning.Errors().WantContains(t, "A container cannot run its after_command", "hook_vmid")

	const manages = "VM.Audit VM.Allocate VM.PowerMgmt VM.Config.CPU VM.Config.Options VM.GuestAgent.Audit Sys.Audit Datastore.Audit Pool.Audit "
	for runsIn, privileged := range map[any]string{nil: fmt.Sprint("/vms/", hookVMID), hookVMID: "/vms/20000"} {
		f.lab.Restrict(t, map[string]string{"/": manages, privileged: manages + "VM.GuestAgent.Unrestricted"})
		f.plan(t, in(runsIn))[0].Planning.Errors().WantContains(t, "before_command", "VM.GuestAgent.Unrestricted")
	}
}
