package lifecycle

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

const (
	destroy  = "DELETE /nodes/pve1/qemu/10000"
	stopCall = "POST /nodes/pve1/qemu/10000/status/stop"
	shutdown = "POST /nodes/pve1/qemu/10000/status/shutdown"
	runs     = "VM 10000 is running - destroy failed"
)

var (
	destroyUPID  = pvetest.UPIDOf("qmdestroy", "10000")
	stopUPID     = pvetest.UPIDOf("qmstop", "10000")
	shutdownUPID = pvetest.UPIDOf("qmshutdown", "10000")
	husk         = pvetest.On(pvetest.ReadGuest).Data(pvetest.PendingOf(map[string]string{"lock": "destroyed"}))
)

func ends(call, upid string) []pvetest.Step {
	return pvetest.Steps(pvetest.On(call).Data(upid), pvetest.TaskSteps(upid, "OK"))
}

func TestDestroy(t *testing.T) {
	t.Parallel()

	guest := ourGuest()
	locked := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "lock", "backup"))
	deletes := pvetest.Steps(pvetest.OursHere, ends(destroy, destroyUPID))
	tests := map[string][]pvetest.Step{
		"stopped: two calls": deletes,
		"running":            pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, runs), pvetest.OursHere, ends(stopCall, stopUPID), deletes),
		"started again before the task": pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Data(destroyUPID), pvetest.TaskSteps(destroyUPID, runs),
			pvetest.OursHere, ends(stopCall, stopUPID), deletes),
		"unfinished": pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating)), ends(destroy, destroyUPID)),
		"migrated": pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10000, "pve2", "web")}),
			pvetest.On("GET /nodes/pve2/qemu/10000/pending").Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000})),
			ends("DELETE /nodes/pve2/qemu/10000", destroyUPID)),
		"gone before": pvetest.GoneNow,
		"gone before, privileges through a pool": pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(403, pvetest.NoAudit), pvetest.On(pvetest.ListGuests).Data(nil),
			pvetest.On(pvetest.ProveAbsence).Data("10000")),
		"gone before the call":                  pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, pvetest.NotHere), pvetest.GoneNow),
		"gone before the task":                  pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Data(destroyUPID), pvetest.TaskSteps(destroyUPID, pvetest.NotHere), pvetest.GoneNow),
		"gone before the stop":                  pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, runs), pvetest.GoneNow, pvetest.GoneNow),
		"gone during the stop":                  pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, runs), pvetest.OursHere, pvetest.On(stopCall).Fail(500, pvetest.NotHere), pvetest.GoneNow),
		"no worker":                             pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, "got no worker upid - start worker failed"), deletes),
		"lock file held, call":                  pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, "can't lock file '/var/lock/qemu-server/lock-10000.conf' - got timeout"), deletes),
		"lock file held, task":                  pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Data(destroyUPID), pvetest.TaskSteps(destroyUPID, "can't lock file '/x' - got timeout"), deletes),
		"backup ends":                           pvetest.Steps(locked, locked, deletes),
		"backup begins in between":              pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Data(destroyUPID), pvetest.TaskSteps(destroyUPID, "VM is locked (backup)"), locked, deletes),
		"suspended to disk":                     pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "lock", "suspended")), ends(destroy, destroyUPID)),
		"not reached by the proxy":              pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(595, "No route to host"), deletes),
		"response lost before the task started": pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Cut(), deletes),
		"response lost, task finished":          pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Cut(), pvetest.GoneNow),
		"response lost, task running": pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Cut(), husk, husk, pvetest.On(listTasks).Data(tasksOf(destroyUPID)),
			pvetest.GoneNow, pvetest.GoneNow),
		"response lost, privileges through a pool end first": pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Cut(),
			pvetest.On(pvetest.ReadGuest).Fail(403, pvetest.NoAudit), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.TakenStep(), pvetest.GoneNow),
	}
	for name, list := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			destroyed, err := Destroy(t.Context(), clienttest.Script(t, list...), guest, DestroyOptions{})
			if err != nil || destroyed.Unmanaged != nil || len(destroyed.Warnings) != 0 {
				t.Errorf("got %+v, %v", destroyed, err)
			}
		})
	}
}

// TestDestroyLeavesUnmanagedGuestsAlone checks that if another guest takes over the VMID at any step, the
// destroy succeeds without touching it.
func TestDestroyLeavesUnmanagedGuestsAlone(t *testing.T) {
	t.Parallel()

	tests := map[string][]pvetest.Step{
		"from the start":                    pvetest.Steps(pvetest.OtherUIDHere),
		"a manual clone of a managed guest": pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 7}, "smbios1", "uuid="+pvetest.UIDB))),
		"an unmanaged guest's stub":         pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig())),
		"after a rejected call":             pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, "got no worker upid"), pvetest.OtherUIDHere),
		"after a lost response":             pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Cut(), pvetest.OtherUIDHere),
		"before the stop":                   pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, runs), pvetest.OtherUIDHere, pvetest.OtherUIDHere),
		"between the stop and the deletion": pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, runs), pvetest.OursHere, ends(stopCall, stopUPID), pvetest.OtherUIDHere),
		"a container": pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere),
			pvetest.On(pvetest.ListGuests).Data([]any{map[string]any{"type": "lxc", "vmid": 10000, "node": "pve1"}})),
	}
	for name, list := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			destroyed, err := Destroy(t.Context(), clienttest.Script(t, list...), ourGuest(), DestroyOptions{})
			if err != nil || destroyed.Unmanaged == nil || !strings.Contains(destroyed.Unmanaged.Error(), "left alone") {
				t.Errorf("got %+v, %v; want success that names the unmanaged guest", destroyed, err)
			}
		})
	}
}

// TestDestroyRejectsBeforeStopping checks that a guest that cannot be destroyed is not stopped.
func TestDestroyRejectsBeforeStopping(t *testing.T) {
	t.Parallel()

	ours := records.Marker{UID: pvetest.UIDA, VMID: 10000}
	protected := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "protection", "1"))
	dead := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating, "lock", "clone"))
	unknown := errors.New("unknown disk unused0")
	tests := map[string]struct {
		steps []pvetest.Step
		check func(*guestconfig.Config) error
		want  string
	}{
		"protected":           {steps: pvetest.Steps(protected), want: "protected"},
		"protected meanwhile": {steps: pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, "can't remove VM 10000 - protection mode enabled")), want: "protection"},
		"protected while it stops": {
			steps: pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, runs), pvetest.OursHere, ends(stopCall, stopUPID), protected), want: "protected",
		},
		"managed by HA": {
			steps: pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, "unable to remove VM 10000 - used in HA resources and purge parameter not set.")), want: "HA",
		},
		"check": {steps: pvetest.Steps(pvetest.OursHere), check: func(*guestconfig.Config) error { return unknown }, want: "unknown disk"},
		"check after the stop": {
			steps: pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, runs), pvetest.OursHere, ends(stopCall, stopUPID),
				pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "unused0", "local:10000/x.raw"))),
			check: func(c *guestconfig.Config) error {
				if c.Get("unused0") != "" {
					return unknown
				}
				return nil
			}, want: "unknown disk",
		},
		"marker deleted": {steps: pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "description", "x"))), want: "marker is missing"},
		"unreadable":     {steps: pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(403, pvetest.NoAudit), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.TakenStep()), want: "VM.Audit"},
		"unreachable": {
			steps: pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(595, "No route to host"), pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10000, "pve1", "web")})), want: "cannot be reached",
		},
		"no privilege": {steps: pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(403, "Permission check failed (/vms/10000, VM.Allocate)")), want: "VM.Allocate"},
		"a failed task": {
			steps: pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Data(destroyUPID), pvetest.TaskSteps(destroyUPID, "zfs error: dataset is busy")), want: "dataset is busy",
		},
		"something else is missing": {
			steps: pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Data(destroyUPID), pvetest.TaskSteps(destroyUPID, "storage 'gone' does not exist"),
				pvetest.OursHere, pvetest.On(destroy).Data(destroyUPID), pvetest.TaskSteps(destroyUPID, "storage 'gone' does not exist")), want: "storage 'gone'",
		},
		"a clone whose worker was killed": {
			steps: pvetest.Steps(dead, dead, pvetest.On(listTasks).Data(nil), dead, pvetest.On(listTasks).Data(nil)), want: "qm unlock 10000",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := Destroy(t.Context(), clienttest.Script(t, test.steps...), ourGuest(), DestroyOptions{Check: test.check})
			if err == nil || !strings.Contains(err.Error(), test.want) || !strings.Contains(err.Error(), "VM 10000") {
				t.Errorf("got %v, want an error with %q", err, test.want)
			}
		})
	}
}

func TestDestroyOptions(t *testing.T) {
	t.Parallel()

	c := clienttest.Script(t, pvetest.Steps(pvetest.OursHere, pvetest.On(destroy+"?destroy-unreferenced-disks=1&purge=1").Fail(500, runs),
		pvetest.OursHere, pvetest.On(shutdown).With("timeout", "30").With("forceStop", "1").Data(shutdownUPID), pvetest.TaskSteps(shutdownUPID, "OK"),
		pvetest.OursHere, pvetest.On(destroy+"?destroy-unreferenced-disks=1&purge=1").Data(destroyUPID), pvetest.TaskSteps(destroyUPID, "WARNINGS: 1"))...)
	destroyed, err := Destroy(t.Context(), c, ourGuest(), DestroyOptions{
		ShutdownTimeout: 30 * time.Second, ForceStop: true, Purge: true, DestroyUnreferencedDisks: true,
	})
	if err != nil || len(destroyed.Warnings) != 1 {
		t.Errorf("got %+v, %v; want PVE's warning", destroyed, err)
	}
}

func TestDestroyFailsOnShutdownTimeout(t *testing.T) {
	t.Parallel()

	c := clienttest.Script(t, pvetest.Steps(pvetest.OursHere, pvetest.On(destroy).Fail(500, runs), pvetest.OursHere, pvetest.On(shutdown).Data(shutdownUPID),
		pvetest.TaskSteps(shutdownUPID, "VM quit/powerdown failed - got timeout"))...)
	_, err := Destroy(t.Context(), c, ourGuest(), DestroyOptions{ShutdownTimeout: time.Second})
	if err == nil || !strings.Contains(err.Error(), "powerdown failed") {
		t.Errorf("got %v", err)
	}
}

// TestDestroyUnfinishedClone destroys a guest whose clone was not waited for.
func TestDestroyUnfinishedClone(t *testing.T) {
	t.Parallel()

	upid, err := codec.ParseUPID(cloneUPID)
	if err != nil {
		t.Fatal(err)
	}
	guest := proxmox.Guest{Kind: guestconfig.KindVM, VMID: 10000, Node: "pve1", UID: pvetest.UIDA}
	stub := pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig())
	made := pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating)), ends(destroy, destroyUPID))
	tests := map[string]struct {
		upid     codec.UPID
		steps    []pvetest.Step
		stranger bool
	}{
		"its task is known": {upid, pvetest.Steps(pvetest.TaskSteps(cloneUPID, "OK"), made), false},
		"its task failed":   {upid, pvetest.Steps(pvetest.TaskSteps(cloneUPID, "clone failed: x"), pvetest.GoneNow), false},
		"still a stub": {
			codec.UPID{}, pvetest.Steps(stub, stub, pvetest.On(listTasks).Data(tasksOf(cloneUPID)), cloneLog(cloneUPID, "10000"),
				pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating)), made), false,
		},
		"still a stub, then an unmanaged guest": {
			codec.UPID{}, pvetest.Steps(stub, stub, pvetest.On(listTasks).Data(tasksOf(cloneUPID)), cloneLog(cloneUPID, "10000"), pvetest.OtherUIDHere, pvetest.OtherUIDHere), true,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			destroyed, err := Destroy(t.Context(), clienttest.Script(t, test.steps...), guest, DestroyOptions{Task: test.upid})
			if err != nil || (destroyed.Unmanaged != nil) != test.stranger {
				t.Errorf("got %+v, %v", destroyed, err)
			}
		})
	}
}

func TestDestroyInterrupted(t *testing.T) {
	t.Parallel()

	ctx, cancel := context.WithCancel(t.Context())
	locked := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "lock", "backup"))
	_, err := Destroy(ctx, clienttest.Script(t, locked, locked.And(cancel)), ourGuest(), DestroyOptions{})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the interruption", err)
	}
}
