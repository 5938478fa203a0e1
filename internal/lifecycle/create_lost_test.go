package lifecycle

import (
	"context"
	"errors"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// TestCreateCloneLostResponse loses the response to the clone request. The marker shows whether PVE
// started the clone, so no guest is duplicated or orphaned.
func TestCreateCloneLostResponse(t *testing.T) {
	t.Parallel()

	const exists = "unable to create VM 10000: config file already exists"
	lost := pvetest.On(clone).With("newid", "10000").Cut()
	gone := pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Data("10000"))
	hidden := pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(403, pvetest.NoAudit), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.TakenStep())
	ours := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating))
	busy := pvetest.Steps(pvetest.On(listTasks).Data(tasksOf(cloneUPID)))
	idle := pvetest.On(listTasks).Data(nil)
	second := pvetest.Steps(pvetest.On("GET /cluster/nextid?vmid=10001").Data("10001"), cloneAccepted("10001"), pvetest.TaskSteps(cloneUPID, "OK"),
		pvetest.On("GET /nodes/pve1/qemu/10001/pending").Data(pvetest.ConfigOf(markerOf(10001))))
	tests := map[string]struct {
		steps []pvetest.Step
		want  int
	}{
		"before PVE accepted": {pvetest.Steps(idleCluster(), lost, gone, cloneAccepted("10000"), pvetest.TaskSteps(cloneUPID, "OK"), ours), 10000},
		"after PVE accepted": {
			pvetest.Steps(idleCluster(), lost,
				pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig()), busy, cloneLog(cloneUPID, "10000"),
				pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating, "lock", "clone")), busy, ours, ours), 10000,
		},
		"by PVE's proxy": {
			pvetest.Steps(idleCluster(), pvetest.On(clone).With("newid", "10000").Fail(596, "Broken pipe"), ours, ours), 10000,
		},
		"after PVE accepted, privileges through a pool": {
			pvetest.Steps(idleCluster(), lost, hidden, busy, cloneLog(cloneUPID, "10000"), hidden, idle, ours, ours), 10000,
		},
		"late request: the second call finds the guest of the first": {
			pvetest.Steps(idleCluster(), lost, gone, pvetest.On(clone).With("newid", "10000").Fail(500, exists),
				pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig()), busy, cloneLog(cloneUPID, "10000"), ours, ours), 10000,
		},
		"late request: the second task finds the guest of the first": {
			pvetest.Steps(idleCluster(), lost, gone, cloneAccepted("10000"), pvetest.TaskSteps(cloneUPID, exists),
				pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating, "lock", "clone")), busy, cloneLog(cloneUPID, "10000"), ours, ours), 10000,
		},
		"an unmanaged guest took the VMID": {
			pvetest.Steps(idleCluster(), lost, pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10000})), second), 10001,
		},
		"a hidden unmanaged guest took the VMID": {
			pvetest.Steps(idleCluster(), lost, hidden, idle, hidden, idle, second), 10001,
		},
		"an unmanaged guest's stub": {
			pvetest.Steps(idleCluster(), lost, pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig()), idle, pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig()), idle, second), 10001,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			created, err := CreateClone(t.Context(), clienttest.Script(t, test.steps...), webSpec())
			if err != nil || created.Guest.VMID != test.want || created.Own == nil {
				t.Errorf("got %+v, %v; want %d", created.Guest, err, test.want)
			}
		})
	}
}

// TestCreateCloneSkipsStubOfFailedWorker covers PVE 9.2, which writes the stub before it starts the worker and
// leaves it behind if that fails.
func TestCreateCloneSkipsStubOfFailedWorker(t *testing.T) {
	t.Parallel()

	left := pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig()), pvetest.On(listTasks).Data(nil))
	c := clienttest.Script(t, pvetest.Steps(idleCluster(), pvetest.On(clone).With("newid", "10000").Fail(500, "got no worker upid - start worker failed"), left, left,
		pvetest.On("GET /cluster/nextid?vmid=10001").Data("10001"), cloneAccepted("10001"), pvetest.TaskSteps(cloneUPID, "OK"),
		pvetest.On("GET /nodes/pve1/qemu/10001/pending").Data(pvetest.ConfigOf(markerOf(10001))))...)
	created, err := CreateClone(t.Context(), c, webSpec())
	if err != nil || created.Guest.VMID != 10001 {
		t.Fatalf("got %+v, %v; want 10001", created, err)
	}
	if len(created.Warnings) != 1 || !strings.Contains(created.Warnings[0], `"qm unlock 10000 && qm destroy 10000" on node pve1`) {
		t.Errorf("the warnings are %q", created.Warnings)
	}
}

// A reinstall, like a configured VMID, cannot move on to the next VMID.
func TestStubOfFailedWorkerUnderAFixedVMIDIsTheError(t *testing.T) {
	t.Parallel()

	spec := webSpec()
	spec.VMID = 10000
	left := pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig()), pvetest.On(listTasks).Data(nil))
	c := clienttest.Script(t, pvetest.Steps(idleCluster(), pvetest.On(clone).Fail(500, "got no worker upid - start worker failed"), left, left)...)
	created, err := CreateClone(t.Context(), c, spec)
	if err == nil || errors.As(err, new(*proxmox.TakenError)) || !strings.Contains(err.Error(), `"qm unlock 10000 && qm destroy 10000" on node pve1`) || created.Guest != (proxmox.Guest{}) {
		t.Errorf("got %+v, %v; want no guest, and the remedy as the error", created, err)
	}
}

func TestCreateCloneLostResponseWithTakenVMID(t *testing.T) {
	t.Parallel()

	spec := webSpec()
	spec.VMID = 10000
	c := clienttest.Script(t, pvetest.Steps(idleCluster(), pvetest.On(clone).Cut(), pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10000})))...)
	created, err := CreateClone(t.Context(), c, spec)
	if !errors.As(err, new(*proxmox.TakenError)) || created.Guest != (proxmox.Guest{}) {
		t.Errorf("got %+v, %v; want a proxmox.TakenError and no guest", created, err)
	}
}

// TestCreateCloneLostResponseReturnsPossibleGuest checks that the guest is returned if creation ends while it is
// unknown whether the guest exists.
func TestCreateCloneLostResponseReturnsPossibleGuest(t *testing.T) {
	t.Parallel()

	gone := pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Data("10000"))
	tests := map[string]func(cancel func()) []pvetest.Step{
		"interrupted": func(cancel func()) []pvetest.Step {
			return pvetest.Steps(idleCluster(), pvetest.On(clone).Cut().And(cancel))
		},
		"interrupted while checking": func(cancel func()) []pvetest.Step {
			return pvetest.Steps(idleCluster(), pvetest.On(clone).Cut(), pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig()),
				pvetest.On(listTasks).Data(tasksOf(cloneUPID)), cloneLog(cloneUPID, "10000").And(cancel))
		},
		"rejected the second time": func(func()) []pvetest.Step {
			return pvetest.Steps(idleCluster(), pvetest.On(clone).Cut(), gone, pvetest.On(clone).Fail(403, "Permission check failed (/vms/9000, VM.Clone)"), gone)
		},
		"node down": func(func()) []pvetest.Step {
			return pvetest.Steps(idleCluster(), pvetest.On(clone).Cut(), pvetest.On(pvetest.ReadGuest).Fail(595, "No route to host"),
				pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10000, "pve1", "")}))
		},
	}
	for name, list := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			created, err := CreateClone(ctx, clienttest.Script(t, list(cancel)...), webSpec())
			want := proxmox.Guest{Kind: guestconfig.KindVM, VMID: 10000, Node: "pve1", UID: pvetest.UIDA}
			if err == nil || created.Guest != want || !strings.Contains(err.Error(), "VM 10000") {
				t.Fatalf("got %+v, %v; want %+v and an error", created.Guest, err, want)
			}
			if errors.As(err, new(*apierrors.InterruptedError)) != strings.HasPrefix(name, "interrupted") {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestResumeClone(t *testing.T) {
	t.Parallel()

	upid, err := codec.ParseUPID(cloneUPID)
	if err != nil {
		t.Fatal(err)
	}
	guest := proxmox.Guest{Kind: guestconfig.KindVM, VMID: 10000, Node: "pve1", UID: pvetest.UIDA}
	gone := pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Data("10000"))
	status := pvetest.On("GET /nodes/pve1/tasks/" + cloneUPID + "/status")
	tests := map[string]struct {
		upid  codec.UPID
		steps []pvetest.Step
		want  string
		left  bool
	}{
		"succeeded": {upid, pvetest.Steps(pvetest.TaskSteps(cloneUPID, "OK"), pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating))), "", true},
		"PVE has forgotten the task": {
			upid, pvetest.Steps(status.Fail(400, "no such task"), pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating))), "", true,
		},
		"task unknown, still running": {
			codec.UPID{}, pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig()), pvetest.On(listTasks).Data(tasksOf(cloneUPID)), cloneLog(cloneUPID, "10000"),
				pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating))), "", true,
		},
		"failed meanwhile":    {upid, pvetest.Steps(pvetest.TaskSteps(cloneUPID, "clone failed: interrupted by signal"), gone), "interrupted by signal", false},
		"destroyed meanwhile": {codec.UPID{}, gone, "no longer exists", false},
		"an unmanaged guest has the VMID": {
			upid, pvetest.Steps(pvetest.TaskSteps(cloneUPID, "OK"), pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10000}))), "not the guest", false,
		},
		"its worker was killed": {
			codec.UPID{}, pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating, "lock", "clone")), pvetest.On(listTasks).Data(nil),
				pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating, "lock", "clone")), pvetest.On(listTasks).Data(nil)), "locked (clone)", true,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			resumed, err := ResumeClone(t.Context(), clienttest.Script(t, test.steps...), guest, test.upid)
			if test.want == "" {
				if err != nil || resumed.Guest != ourGuest() || resumed.Own == nil {
					t.Errorf("got %+v, %v", resumed, err)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), test.want) || resumed.Own != nil || (resumed.Guest.VMID != 0) != test.left {
				t.Errorf("got %+v, %v; want an error with %q", resumed, err, test.want)
			}
		})
	}
}
