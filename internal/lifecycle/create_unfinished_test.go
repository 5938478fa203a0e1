package lifecycle

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// TestCreateCloneFindsUnfinished checks that no duplicate is created if a killed provider left a
// guest with this name.
func TestCreateCloneFindsUnfinished(t *testing.T) {
	t.Parallel()

	const read5 = "GET /nodes/pve1/qemu/10005/pending"
	killed := pvetest.UPIDOf("qmclone", "9000")
	unfinished := pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10005, Creating: true})
	stub := pvetest.StubConfig()
	begun := pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10005, Creating: true}, "lock", "clone")
	tests := map[string][]pvetest.Step{
		"by name":                   pvetest.Steps(idleCluster(pvetest.VMResource(10005, "pve1", "web")), pvetest.On(read5).Data(unfinished)),
		"not yet named in the list": pvetest.Steps(idleCluster(pvetest.VMResource(10005, "pve1", "")), pvetest.On(read5).Data(unfinished)),
		"moved since it was listed": pvetest.Steps(idleCluster(pvetest.VMResource(10005, "pve2", "web")),
			pvetest.On("GET /nodes/pve2/qemu/10005/pending").Fail(500, "Configuration file 'nodes/pve2/qemu-server/10005.conf' does not exist"),
			pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10005, "pve1", "web")}), pvetest.On(read5).Data(unfinished)),
		"its clone has written the marker": pvetest.Steps(poolOnlyPermissions(),
			pvetest.On(listTasks).Data(tasksOf(killed)), cloneLog(killed, "10005"), pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10005, "pve1", "")}),
			pvetest.On(read5).Data(begun)),
		"a stub that becomes the unfinished guest": pvetest.Steps(poolOnlyPermissions(),
			pvetest.On(listTasks).Data(tasksOf(killed)), cloneLog(killed, "10005"), pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10005, "pve1", "")}),
			pvetest.On(read5).Data(stub),
			pvetest.On(listTasks).Data(tasksOf(killed)), pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10005, "pve1", "")}),
			pvetest.On(read5).Data(stub),
			idleRescan(pvetest.VMResource(10005, "pve1", "")), pvetest.On(read5).Data(unfinished)),
		"a stub whose clone ends between the two lists": pvetest.Steps(
			idleCluster(pvetest.VMResource(10005, "pve1", "")), pvetest.On(read5).Data(stub),
			idleRescan(pvetest.VMResource(10005, "pve1", "")), pvetest.On(read5).Data(unfinished)),
		"unreadable until it is in the pool": pvetest.Steps(poolOnlyPermissions(),
			pvetest.On(listTasks).Data(tasksOf(killed)), cloneLog(killed, "10005"), pvetest.On(pvetest.ListGuests).Data(nil),
			pvetest.On(read5).Fail(403, "Permission check failed (/vms/10005, VM.Audit)"),
			idleRescan(pvetest.VMResource(10005, "pve1", "web")), pvetest.On(read5).Data(unfinished)),
		"its clone has just started": pvetest.Steps(poolOnlyPermissions(),
			pvetest.On(listTasks).Data(tasksOf(killed)), pvetest.On("GET /nodes/pve1/tasks/"+killed+"/log?limit=10&start=0").Data(nil), pvetest.On(pvetest.ListGuests).Data(nil),
			pvetest.On(listTasks).Data(tasksOf(killed)), cloneLog(killed, "10005"), pvetest.On(pvetest.ListGuests).Data(nil),
			pvetest.On(read5).Fail(500, strings.Replace(pvetest.NotHere, "10000", "10005", 1)),
			idleRescan(pvetest.VMResource(10005, "pve1", "web")), pvetest.On(read5).Data(unfinished)),
	}
	for name, list := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			created, err := CreateClone(t.Context(), clienttest.Script(t, list...), webSpec())
			found, ok := errors.AsType[*UnfinishedError](err)
			if !ok || created.Guest != (proxmox.Guest{}) {
				t.Fatalf("got %+v, %v; want an UnfinishedError", created, err)
			}
			if *found != (UnfinishedError{Kind: guestconfig.KindVM, VMID: 10005, Node: "pve1", Name: "web", UID: pvetest.UIDB}) {
				t.Errorf("found %+v", found)
			}
			for _, part := range []string{`VM 10005 "web" on pve1`, pvetest.UIDB, "no duplicate"} {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("%q lacks %q", err, part)
				}
			}
		})
	}
}

// TestCreateCloneIgnoresUnrelatedGuests checks that a guest that cannot be an unfinished one with this name
// causes no wait and no error.
func TestCreateCloneIgnoresUnrelatedGuests(t *testing.T) {
	t.Parallel()

	const read5 = "GET /nodes/pve1/qemu/10005/pending"
	other := pvetest.UPIDOf("qmclone", "9001")
	notHere5 := pvetest.On(read5).Fail(500, strings.Replace(pvetest.NotHere, "10000", "10005", 1))
	ends := pvetest.Steps(cloneAccepted("10006"), pvetest.TaskSteps(cloneUPID, "OK"),
		pvetest.On("GET /nodes/pve1/qemu/10006/pending").Data(pvetest.ConfigOf(markerOf(10006))))
	tests := map[string]struct {
		steps     []pvetest.Step
		warnings  int
		namesakes string
	}{
		"a finished guest of this name": {
			pvetest.Steps(idleCluster(pvetest.VMResource(10005, "pve1", "web")), pvetest.On(read5).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10005})), ends), 0,
			`VM 10005 "web" on pve1 (uid ` + pvetest.UIDB + ")",
		},
		"one of this name that is stopped for a change": {
			pvetest.Steps(idleCluster(pvetest.VMResource(10005, "pve1", "web")),
				pvetest.On(read5).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10005, Creating: true, Progress: records.Reopened})), ends), 0,
			`VM 10005 "web" on pve1 (uid ` + pvetest.UIDB + ")",
		},
		"an unmanaged guest of this name": {
			pvetest.Steps(idleCluster(pvetest.VMResource(10005, "pve1", "web")), pvetest.On(read5).Data(pvetest.ConfigOf(records.Marker{}, "description", "by hand")), ends), 0, "",
		},
		"a manual clone of an unfinished one": {
			pvetest.Steps(idleCluster(pvetest.VMResource(10005, "pve1", "web")), pvetest.On(read5).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10004, Creating: true})), ends), 0, "",
		},
		"an unfinished one of another name": {
			pvetest.Steps(idleCluster(pvetest.VMResource(10005, "pve1", "")), pvetest.On(read5).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10005, Creating: true}, "name", "db")), ends), 0, "",
		},
		"a clone that shows another name": {
			pvetest.Steps(poolOnlyPermissions(), pvetest.On(listTasks).Data(tasksOf(other)), cloneLog(other, "10005"), pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10005, "pve1", "")}),
				pvetest.On(read5).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10005, Creating: true}, "name", "db", "lock", "clone")), ends), 0, "",
		},
		"a clone to an id outside the range": {
			pvetest.Steps(poolOnlyPermissions(), pvetest.On(listTasks).Data(tasksOf(other)), cloneLog(other, "200"), pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10005, "pve1", "x")}), nodeLists("pve1", 10005, "x"), ends), 0, "",
		},
		"a stub without a running task": {
			pvetest.Steps(idleCluster(pvetest.VMResource(10005, "pve1", "")), pvetest.On(read5).Data(pvetest.StubConfig()),
				idleRescan(pvetest.VMResource(10005, "pve1", "")), pvetest.On(read5).Data(pvetest.StubConfig()), ends), 0, "",
		},
		"gone meanwhile": {
			pvetest.Steps(idleCluster(pvetest.VMResource(10005, "pve1", "web")), notHere5, pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On("GET /cluster/nextid?vmid=10005").Data("10005"), ends), 0, "",
		},
		"moved meanwhile, of another name": {
			pvetest.Steps(idleCluster(pvetest.VMResource(10005, "pve1", "")), notHere5, pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10005, "pve2", "")}),
				pvetest.On("GET /nodes/pve2/qemu/10005/pending").Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10005, Creating: true}, "name", "db")), ends), 0, "",
		},
		"on an offline node, without a name": {
			pvetest.Steps(idleCluster(pvetest.VMResource(10005, "pve3", "")), pvetest.On("GET /nodes/pve3/qemu/10005/pending").Fail(595, "No route to host"),
				pvetest.On("GET /nodes").Data([]proxmox.Node{{Node: "pve1"}, {Node: "pve2"}, {Node: "pve3", Status: "offline"}}), ends), 0, "",
		},
		"on an offline node: one warning and one request": {
			pvetest.Steps(idleCluster(pvetest.VMResource(10004, "pve3", "web"), pvetest.VMResource(10005, "pve3", "")),
				pvetest.On("GET /nodes/pve3/qemu/10004/pending").Fail(595, "No route to host"),
				pvetest.On("GET /nodes").Data([]proxmox.Node{{Node: "pve1"}, {Node: "pve2"}, {Node: "pve3", Status: "offline"}}), ends), 1, "",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour) // Without a deadline, this client does not consider a retry.
			defer cancel()
			created, err := CreateClone(ctx, clienttest.Script(t, test.steps...), webSpec())
			if err != nil || created.Guest.VMID != 10006 || len(created.Warnings) != test.warnings || strings.Join(created.SameName, "; ") != test.namesakes {
				t.Errorf("got %+v, %v with warnings %v and guests of the same name %v", created.Guest, err, created.Warnings, created.SameName)
			}
		})
	}
}

func TestCreateCloneNamesStubWhenCanceled(t *testing.T) {
	t.Parallel()

	ctx, cancel := context.WithCancel(t.Context())
	killed := pvetest.UPIDOf("qmclone", "9000")
	c := clienttest.Script(t, poolOnlyPermissions(), pvetest.On(listTasks).Data(tasksOf(killed)), cloneLog(killed, "10005"), pvetest.On(pvetest.ListGuests).Data(nil),
		pvetest.On("GET /nodes/pve1/qemu/10005/pending").Data(pvetest.StubConfig()),
		pvetest.On(listTasks).Data(nil), pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10005, "pve1", "")}).And(cancel))
	created, err := CreateClone(ctx, c, webSpec())
	if err == nil || !strings.Contains(err.Error(), "VM 10005") || created.Guest != (proxmox.Guest{}) {
		t.Errorf("got %+v, %v; want an error that names the stub", created, err)
	}
}

// TestCreationWaitsOnlyForWhatMayBeItsEarlierAttempt runs beside a task of another process that creates guest 10005.
func TestCreationWaitsOnlyForWhatMayBeItsEarlierAttempt(t *testing.T) {
	t.Parallel()

	const (
		archive   = "restore vma archive: zstd -q -d -c /var/lib/vz/dump/vzdump-qemu-100-2026_11_01-02_00_00.vma.zst | vma extract -v -r"
		snapshot  = "restore proxmox backup image: /usr/bin/pbs-restore --repository u@pbs@host:store vm/100/2026-11-01T02:00:00Z drive-scsi0.img.fidx"
		container = "recovering backed-up configuration from 'pbs:backup/ct/100/2026-11-01T02:00:00Z'"
	)
	restoreOf := func(vmid string) createRequest {
		return createRequest{name: "web", restores: true, scope: privileges.Scope{"source": {vmid}}}
	}
	for name, test := range map[string]struct {
		task, logged string
		request      createRequest
		waits        bool
	}{
		"a clone beside a restore":          {"qmrestore", archive, createRequest{name: "web"}, false},
		"a container beside a trial":        {"vzrestore", container, createRequest{name: "web"}, false},
		"a restore of the same VM":          {"qmrestore", archive, restoreOf("100"), true},
		"a restore of another VM":           {"qmrestore", archive, restoreOf("101"), false},
		"beside another VM's snapshot":      {"qmrestore", snapshot, restoreOf("101"), false},
		"beside the same VM's snapshot":     {"qmrestore", snapshot, restoreOf("100"), true},
		"before the backup is logged":       {"qmrestore", "new volume ID is 'tank:vm-10005-disk-0'", restoreOf("101"), true},
		"a holder beside its guest's trial": {"vzrestore", container, createRequest{name: records.ContainerHolderName(100)}, true},
		"a holder beside another's trial":   {"vzrestore", container, createRequest{name: records.ContainerHolderName(101)}, false},
		"another VMID beside an unpacking":  {"vzcreate", "", createRequest{name: "web", vmid: 10006}, false},
		"the same VMID beside an unpacking": {"vzcreate", "", createRequest{name: "web", vmid: 10005}, true},
		"any free VMID beside an unpacking": {"vzcreate", "", createRequest{name: "web"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			request, task := test.request, pvetest.UPIDOf(test.task, "10005")
			request.kind, request.taskNode = guestconfig.KindVM, "pve1"
			if strings.HasPrefix(test.task, "vz") {
				request.kind = guestconfig.KindContainer
			}
			n := newFakeNode(t)
			n.respond("GET /nodes/pve1/tasks", tasksOf(task))
			n.respond("GET /nodes/pve1/tasks/"+task+"/log", []map[string]any{{"n": 1, "t": test.logged}})
			n.respond("GET /nodes/pve1/"+string(request.kind)+"/10005/pending", pvetest.StubConfig())
			check := &unfinishedCheck{c: n.client(), createRequest: request, stubs: map[int]bool{}}
			if err := check.round(n.ctx, false); err != nil || check.undecided[10005] != test.waits {
				t.Errorf("it waits for %v (%v), want a wait: %t", check.undecided, err, test.waits)
			}
		})
	}
}
