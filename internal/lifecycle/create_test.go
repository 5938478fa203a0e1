package lifecycle

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

const (
	listTasks   = "GET /nodes/pve1/tasks?source=active"
	permissions = "GET /access/permissions"
	clone       = "POST /nodes/pve1/qemu/9000/clone"
)

var cloneUPID = pvetest.UPIDOf("qmclone", "9000")

func webSpec() CloneSpec {
	return CloneSpec{TemplateNode: "pve1", Template: 9000, Name: "web", Description: "hello", UID: pvetest.UIDA}
}

// poolOnlyPermissions returns the permissions of a token that cannot see all guests.
func poolOnlyPermissions() pvetest.Step {
	return pvetest.On(permissions).Data(map[string]any{"/pool/lab": map[string]any{"VM.Audit": 1}})
}

// idleCluster returns the steps for a cluster with these guests and no running clones.
func idleCluster(guests ...map[string]any) []pvetest.Step {
	return pvetest.Steps(poolOnlyPermissions(), idleRescan(guests...))
}

// idleRescan returns the steps of [idleCluster] for a repeated scan.
func idleRescan(guests ...map[string]any) []pvetest.Step {
	return pvetest.Steps(pvetest.On(listTasks).Data(nil), pvetest.On(pvetest.ListGuests).Data(guests))
}

// cloneAccepted returns a clone request for the VMID that PVE accepts.
func cloneAccepted(id string) pvetest.Step {
	return pvetest.On(clone).With("newid", id).Data(cloneUPID)
}

// tasksOf builds a task list.
func tasksOf(upids ...string) []map[string]any {
	var tasks []map[string]any
	for _, upid := range upids {
		tasks = append(tasks, map[string]any{"upid": upid, "status": "RUNNING"})
	}
	return tasks
}

// cloneLog returns the log of a running clone.
func cloneLog(upid, id string) pvetest.Step {
	return pvetest.On("GET /nodes/pve1/tasks/" + upid + "/log?limit=10&start=0").
		Data([]map[string]any{{"n": 1, "t": "creating a clone of VM 9000 with ID " + id}})
}

func markerOf(vmid int) records.Marker {
	return records.Marker{UID: pvetest.UIDA, VMID: vmid, Creating: true}
}

func TestCreateClone(t *testing.T) {
	t.Parallel()

	c := clienttest.Script(t, pvetest.Steps(
		idleCluster(),
		cloneAccepted("10000").With("name", "web").With("description", "hello\n\n"+pvetest.Creating.String()).With("full", "1").
			With("target", "").With("storage", "").With("pool", ""),
		pvetest.TaskSteps(cloneUPID, "OK"),
		pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating)),
	)...)
	created, err := CreateClone(t.Context(), c, webSpec())
	if err != nil {
		t.Fatal(err)
	}
	if created.Guest != ourGuest() {
		t.Errorf("guest %+v, want %+v", created.Guest, ourGuest())
	}
	if created.Own == nil || created.Own.VMID() != 10000 || len(created.Warnings) != 0 {
		t.Errorf("permission %v, warnings %v", created.Own, created.Warnings)
	}
}

func TestCreateCloneOnAnotherNode(t *testing.T) {
	t.Parallel()

	spec := webSpec()
	spec.Node, spec.Storage, spec.Pool, spec.VMID = "pve2", "shared-nfs", "lab", 10007
	c := clienttest.Script(t, pvetest.Steps(
		idleCluster(),
		cloneAccepted("10007").With("target", "pve2").With("storage", "shared-nfs").With("pool", "lab"),
		pvetest.TaskSteps(cloneUPID, "WARNINGS: 1"),
		pvetest.On("GET /nodes/pve2/qemu/10007/pending").Data(pvetest.ConfigOf(markerOf(10007))),
	)...)
	created, err := CreateClone(t.Context(), c, spec)
	if err != nil {
		t.Fatal(err)
	}
	if created.Guest.VMID != 10007 || created.Guest.Node != "pve2" || len(created.Warnings) != 1 {
		t.Errorf("guest %+v, warnings %v", created.Guest, created.Warnings)
	}
}

func TestCreateCloneValidatesBeforeAnyRequest(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		change func(*CloneSpec)
		want   string
	}{
		"template in the range": {func(s *CloneSpec) { s.Template = 10005 }, "inside the VMID range"},
		"vmid outside":          {func(s *CloneSpec) { s.VMID = 9999 }, "outside the VMID range"},
		"marker in the text":    {func(s *CloneSpec) { s.Description = pvetest.Creating.String() }, "ownership marker"},
		"description too long":  {func(s *CloneSpec) { s.Description = strings.Repeat("x", records.MaxDescription) }, "more than"},
		"no uid":                {func(s *CloneSpec) { s.UID = "" }, "UUID"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spec := webSpec()
			test.change(&spec)
			created, err := CreateClone(t.Context(), clienttest.Script(t), spec)
			if err == nil || !strings.Contains(err.Error(), test.want) || created.Guest != (proxmox.Guest{}) {
				t.Errorf("got %+v, %v; want an error with %q", created, err, test.want)
			}
		})
	}
}

// TestCreateCloneSkipsTakenVMIDs checks that a VMID in use by another guest is never adopted.
func TestCreateCloneSkipsTakenVMIDs(t *testing.T) {
	t.Parallel()

	const exists = "unable to create VM 10000: config file already exists"
	next := "GET /cluster/nextid?vmid=10001"
	second := pvetest.Steps(cloneAccepted("10001"), pvetest.TaskSteps(cloneUPID, "OK"),
		pvetest.On("GET /nodes/pve1/qemu/10001/pending").Data(pvetest.ConfigOf(markerOf(10001))))
	tests := map[string]struct {
		steps []pvetest.Step
		want  int
	}{
		"above the highest in use": {
			pvetest.Steps(idleCluster(pvetest.VMResource(10003, "pve2", "db"), pvetest.VMResource(9000, "pve1", "tpl"), pvetest.VMResource(10020, "pve1", "x")),
				nodeLists("pve2", 10003, "db"), cloneAccepted("10004"), pvetest.TaskSteps(cloneUPID, "OK"),
				pvetest.On("GET /nodes/pve1/qemu/10004/pending").Data(pvetest.ConfigOf(markerOf(10004)))), 10004,
		},
		"a container's id counts": {
			pvetest.Steps(idleCluster(map[string]any{"type": "lxc", "vmid": 10000, "node": "pve1", "name": "web"}), second), 10001,
		},
		"taken by an unmanaged guest meanwhile": {
			pvetest.Steps(idleCluster(), pvetest.On(clone).With("newid", "10000").Fail(500, exists), pvetest.On(next).Data("10001"), second), 10001,
		},
		"taken by a hidden guest, as is the next": {
			pvetest.Steps(idleCluster(), pvetest.On(clone).With("newid", "10000").Fail(500, exists), takenAt(10001),
				pvetest.On("GET /cluster/nextid?vmid=10002").Data("10002"), cloneAccepted("10002"), pvetest.TaskSteps(cloneUPID, "OK"),
				pvetest.On("GET /nodes/pve1/qemu/10002/pending").Data(pvetest.ConfigOf(markerOf(10002)))), 10002,
		},
		"taken on another node: the task reports it": {
			pvetest.Steps(idleCluster(), cloneAccepted("10000"), pvetest.TaskSteps(cloneUPID, "unable to open file '/etc/pve/nodes/pve1/qemu-server/10000.conf': File exists"),
				pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data([]map[string]any{pvetest.VMResource(10000, "pve2", "other")}),
				pvetest.On("GET /nodes/pve2/qemu/10000/pending").Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10000})),
				pvetest.On(next).Data("10001"), second), 10001,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			created, err := CreateClone(t.Context(), clienttest.Script(t, test.steps...), webSpec())
			if err != nil || created.Guest.VMID != test.want {
				t.Errorf("got %+v, %v; want %d", created.Guest, err, test.want)
			}
		})
	}
}

func takenAt(vmid int) pvetest.Step {
	s := pvetest.TakenStep()
	s.Call = strings.Replace(s.Call, "10000", strconv.Itoa(vmid), 1)
	return s
}

func TestCreateCloneConfiguredIDIsTaken(t *testing.T) {
	t.Parallel()

	spec := webSpec()
	spec.VMID = 10000
	c := clienttest.Script(t, pvetest.Steps(idleCluster(), pvetest.On(clone).Fail(500, "unable to create VM 10000: config file already exists"))...)
	created, err := CreateClone(t.Context(), c, spec)
	taken, isTaken := errors.AsType[*proxmox.TakenError](err)
	if !isTaken || taken.VMID != 10000 || created.Guest != (proxmox.Guest{}) {
		t.Errorf("got %+v, %v; want a proxmox.TakenError", created, err)
	}
}

// TestCreateCloneFailureReportsLeftoverGuest checks that any guest left behind by a failure is returned.
func TestCreateCloneFailureReportsLeftoverGuest(t *testing.T) {
	t.Parallel()

	const full = "clone failed: no space left on device"
	gone := pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Data("10000"))
	tests := map[string]struct {
		steps []pvetest.Step
		left  bool
		want  string
	}{
		"rejected": {pvetest.Steps(idleCluster(), pvetest.On(clone).Fail(403, "Permission check failed (/vms/9000, VM.Clone)")), false, "VM.Clone"},
		"no such template": {
			pvetest.Steps(idleCluster(), pvetest.On(clone).Fail(500, "unable to find configuration file for VM 9000 on node 'pve1'")), false, "VM 9000",
		},
		"task failed": {pvetest.Steps(idleCluster(), cloneAccepted("10000"), pvetest.TaskSteps(cloneUPID, full), gone), false, full},
		"task failed, its guest still exists": {
			pvetest.Steps(idleCluster(), cloneAccepted("10000"), pvetest.TaskSteps(cloneUPID, full), pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating))), true, "left behind",
		},
		"task died, its guest is still locked": {
			pvetest.Steps(idleCluster(), cloneAccepted("10000"), pvetest.TaskSteps(cloneUPID, "unexpected status"),
				pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating, "lock", "clone")), pvetest.On(listTasks).Data(nil),
				pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating, "lock", "clone")), pvetest.On(listTasks).Data(nil)), true, "qm unlock 10000",
		},
		"task failed, a stub is left": {
			pvetest.Steps(idleCluster(), cloneAccepted("10000"), pvetest.TaskSteps(cloneUPID, "unexpected status"),
				pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig()), pvetest.On(listTasks).Data(nil),
				pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig()), pvetest.On(listTasks).Data(nil)), true, "unexpected status",
		},
		"task failed, an unmanaged guest has the VMID": {
			pvetest.Steps(idleCluster(), cloneAccepted("10000"), pvetest.TaskSteps(cloneUPID, full), pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10000}))), false, full,
		},
		"node went away": {
			pvetest.Steps(idleCluster(), cloneAccepted("10000"), pvetest.TaskSteps(cloneUPID, "unexpected status"),
				pvetest.On(pvetest.ReadGuest).Fail(595, "No route to host"), pvetest.On(pvetest.ListGuests).Data([]map[string]any{pvetest.VMResource(10000, "pve1", "")})), true, "cannot be reached",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			created, err := CreateClone(t.Context(), clienttest.Script(t, test.steps...), webSpec())
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Fatalf("got %v, want an error with %q", err, test.want)
			}
			if (created.Guest.VMID == 10000) != test.left || created.Own != nil {
				t.Errorf("guest %+v, want it returned: %v", created.Guest, test.left)
			}
			if test.left && (created.Guest.UID != pvetest.UIDA || created.Guest.Node != "pve1") {
				t.Errorf("guest %+v is not enough to find it again", created.Guest)
			}
		})
	}
}

// TestCreateCloneRetriesOnLockContention checks that lock contention is not an error, and that the same VMID is
// retried.
func TestCreateCloneRetriesOnLockContention(t *testing.T) {
	t.Parallel()

	gone := pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Data("10000"))
	ends := pvetest.Steps(cloneAccepted("10000"), pvetest.TaskSteps(cloneUPID, "OK"), pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating)))
	tests := map[string][]pvetest.Step{
		"in the call": pvetest.Steps(idleCluster(), pvetest.On(clone).Fail(500, "can't lock file '/var/lock/qemu-server/lock-9000.conf' - got timeout"), ends),
		"in the task": pvetest.Steps(idleCluster(), cloneAccepted("10000"),
			pvetest.TaskSteps(cloneUPID, "clone failed: cfs-lock 'storage-shared-nfs' error: got lock request timeout"), gone, ends),
		"template being backed up": pvetest.Steps(idleCluster(), pvetest.On(clone).Fail(500, "VM is locked (backup)"), ends),
		"no worker":                pvetest.Steps(idleCluster(), pvetest.On(clone).Fail(500, "got no worker upid - start worker failed"), gone, ends),
	}
	for name, list := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			created, err := CreateClone(t.Context(), clienttest.Script(t, list...), webSpec())
			if err != nil || created.Guest != ourGuest() {
				t.Errorf("got %+v, %v", created.Guest, err)
			}
		})
	}
}

func TestCreateCloneInterrupted(t *testing.T) {
	t.Parallel()

	running := pvetest.On("GET /nodes/pve1/tasks/" + cloneUPID + "/status").Data(map[string]any{"status": "running"})
	tests := map[string]func(cancel func()) []pvetest.Step{
		"while the task runs": func(cancel func()) []pvetest.Step {
			return pvetest.Steps(idleCluster(), cloneAccepted("10000"), running, running.And(cancel))
		},
		"during the clone call: its response is not discarded": func(cancel func()) []pvetest.Step {
			return pvetest.Steps(idleCluster(), cloneAccepted("10000").And(cancel))
		},
	}
	for name, list := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithCancel(t.Context())
			created, err := CreateClone(ctx, clienttest.Script(t, list(cancel)...), webSpec())
			interrupted, isInterrupted := errors.AsType[*apierrors.InterruptedError](err)
			if !isInterrupted || !errors.Is(err, context.Canceled) || interrupted.UPID.String() != cloneUPID {
				t.Fatalf("got %v, want an interruption with the task", err)
			}
			want := proxmox.Guest{Kind: guestconfig.KindVM, VMID: 10000, Node: "pve1", UID: pvetest.UIDA}
			if created.Guest != want || !strings.Contains(err.Error(), `VM 10000 "web" on pve1`) {
				t.Errorf("got %+v (%v), want %+v", created.Guest, err, want)
			}
		})
	}
}

func TestCreateCloneInterruptedBeforeTheCall(t *testing.T) {
	t.Parallel()

	ctx, cancel := context.WithCancel(t.Context())
	list := idleCluster()
	list[2] = list[2].And(cancel)
	created, err := CreateClone(ctx, clienttest.Script(t, list...), webSpec())
	if !errors.Is(err, context.Canceled) || created.Guest != (proxmox.Guest{}) {
		t.Errorf("got %+v, %v; want nothing created", created, err)
	}
}
