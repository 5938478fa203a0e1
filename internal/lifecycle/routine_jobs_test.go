package lifecycle

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

func taskOn(node, typeAndID string) clienttest.Entry {
	return clienttest.Entry{"upid": "UPID:" + node + ":00000001:00000001:6B0CD66F:" + typeAndID + ":root@pam:"}
}

// inTurn responds with each list once, and then repeats the last. It counts the calls.
func inTurn(calls *atomic.Int64, lists ...[]clienttest.Entry) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		pvetest.Respond(w, pvetest.On("").Data(lists[min(int(calls.Add(1)), len(lists))-1]))
	}
}

func TestLockIsStaleOnlyIfNoTaskMayHaveIt(t *testing.T) {
	t.Parallel()

	const vm, container = guestconfig.KindVM, guestconfig.KindContainer
	for name, test := range map[string]struct {
		kind guestconfig.Kind
		// Without a task, the node does not respond.
		lock, node, task string
		isStale          bool
	}{
		"a job backs up a VM":            {vm, "backup", "pve1", "vzdump:", false},
		"a job backs up a container":     {container, "backup", "pve1", "vzdump:", false},
		"a job snapshots a container":    {container, "snapshot", "pve1", "vzdump:", false},
		"a job deletes its snapshot":     {container, "snapshot-delete", "pve1", "vzdump:", false},
		"no job snapshots a VM":          {vm, "snapshot", "pve1", "vzdump:", true},
		"a job on another node":          {vm, "backup", "pve2", "vzdump:", true},
		"a backup of this guest":         {vm, "backup", "pve1", "vzdump:101", false},
		"a backup of another guest":      {vm, "backup", "pve1", "vzdump:1010", true},
		"a migration from the last node": {vm, "migrate", "pve3", "qmigrate:101", false},
		"a migration of another guest":   {vm, "migrate", "pve3", "qmigrate:103", true},
		"a clone from another node":      {vm, "clone", "pve2", "qmclone:9000", false},
		"a possible source is silent":    {vm, "migrate", "pve2", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fake := clienttest.NewCluster()
			fake.Add("/nodes/"+test.node+"/tasks", taskOn(test.node, "vncproxy:101"), taskOn(test.node, test.task), taskOn(test.node, "aptupdate:"))
			if test.task == "" {
				fake.Silence(test.node)
			}
			c := fake.Client(t)
			var watch lockWatch
			for poll := range 3 {
				err := watch.check(t.Context(), c, proxmox.Guest{Kind: test.kind, VMID: 101, Node: "pve1"}, test.lock)
				if poll == 0 && err != nil || poll == 2 && (err != nil) != test.isStale {
					t.Errorf("poll %d returns %v", poll, err)
				}
				pvetest.NoError(t, c.Clock.Sleep(t.Context(), time.Hour))
			}
		})
	}
}

func TestHAIsSilentOnlyForTheGuestsThatDependOnTheDaemon(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		// silent is the daemon that does not work at each poll. The polls are two minutes apart.
		silent []string
		want   string
	}{
		"its agent":     {[]string{"lrm:pve2", "lrm:pve2", "lrm:pve2", "lrm:pve2"}, "pve-ha-lrm on pve2"},
		"another agent": {[]string{"lrm:pve1", "lrm:pve1", "lrm:pve1", "lrm:pve1"}, ""},
		"the manager":   {[]string{"master", "master", "master", "master"}, "pve-ha-crm on pve3"},
		"two takeovers": {[]string{"master", "master", "master", "lrm:pve1", "master", "master"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fake := clienttest.NewCluster()
			fake.Add(clienttest.HAStatus, clienttest.Entry{"type": "master", "node": "pve3"})
			c := fake.Client(t)
			var watch haWatch
			var err error
			for _, daemon := range test.silent {
				pvetest.NoError(t, err)
				fake.Find(clienttest.HAStatus, daemon)["status"] = "(old timestamp - dead?)"
				err = watch.check(t.Context(), c, proxmox.Guest{VMID: 102, Node: "pve2"})
				fake.Find(clienttest.HAStatus, daemon)["status"] = "(active)"
				pvetest.NoError(t, c.Clock.Sleep(t.Context(), 2*time.Minute))
			}
			wantErrorWith(t, err, test.want)
		})
	}
}

// wantErrorWith expects an error with the words, or none if they are empty.
func wantErrorWith(t *testing.T, err error, words string) {
	t.Helper()

	if (err == nil) != (words == "") || !strings.Contains(fmt.Sprint(err), words) {
		t.Errorf("got %v, want %q", err, words)
	}
}

func TestHAAgentIsAwaitedWhileItServesOtherGuests(t *testing.T) {
	t.Parallel()

	for task, want := range map[string]bool{"qmstart:101": true, "qmigrate:102": true, "vzshutdown:103": true, "vncproxy:101": false} {
		fake := clienttest.NewCluster()
		fake.Add("/nodes/pve1/tasks", taskOn("pve1", "vzdump:"), taskOn("pve1", task))
		watch := haAgent{c: fake.Client(t)}
		if got := watch.isWorking(t.Context(), proxmox.Guest{VMID: 101, Node: "pve1"}, PowerRunning); got != want {
			t.Errorf("beside a backup job and %s, the agent works: %t", task, got)
		}
	}
}

func TestRunReplicationReportsEachTarget(t *testing.T) {
	t.Parallel()

	for _, failing := range []string{"", "101-0", "101-1"} {
		fake := clienttest.NewCluster()
		fake["/nodes/pve1/qemu/101/pending"] = pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 101})
		var polls, requests atomic.Int64
		var states [][]clienttest.Entry
		for _, id := range []string{"101-0", "101-1"} {
			fake["/nodes/pve1/replication/"+id+"/schedule_now"] = inTurn(&requests, nil)
			ended := clienttest.Entry{"id": id, "last_try": 9}
			if id == failing {
				ended["fail_count"], ended["error"] = 2, "out of space"
			}
			// The job's last scheduled run has failed. It is due, runs and ends.
			for _, state := range []clienttest.Entry{{"id": id, "fail_count": 1, "next_sync": 9}, {"id": id, "fail_count": 1, "last_try": 9, "pid": 4711}, ended} {
				states = append(states, []clienttest.Entry{{"id": "101-2", "last_try": 9}, state})
			}
		}
		fake["/nodes/pve1/replication"] = inTurn(&polls, states...)
		err := RunReplication(t.Context(), fake.Client(t), proxmox.Guest{VMID: 101, Node: "pve1", UID: pvetest.UIDA}, func(proxmox.ReplicationJob) bool { return true })
		wantErrorWith(t, err, failing)
		if requests.Load() != 2 || polls.Load() != 6 {
			t.Errorf("got %d runs and %d polls, want 2 and 6", requests.Load(), polls.Load())
		}
	}
}

func TestRemovalAwaitsAllOfItsJobsAndNoOthers(t *testing.T) {
	t.Parallel()

	for failing, want := range map[string]string{"101-1": "101-1", "101-2": ""} {
		fake := clienttest.NewCluster()
		jobs := []clienttest.Entry{{"id": "101-0"}, {"id": "101-1"}, {"id": "101-2"}}
		var lists, polls atomic.Int64
		fake["/cluster/replication"] = inTurn(&lists, jobs, jobs[1:], jobs[1:], jobs[2:])
		earlier := []clienttest.Entry{{"id": "101-1", "fail_count": 3}, {"id": "101-2", "fail_count": 3}}
		fake["/nodes/pve1/replication"] = inTurn(&polls, earlier, earlier, []clienttest.Entry{{"id": failing, "fail_count": 4}})
		wantErrorWith(t, AwaitRemoval(t.Context(), fake.Client(t), proxmox.Guest{VMID: 101, Node: "pve1"}, []string{"101-0", "101-1"}), want)
		if polls.Load() != 3 {
			t.Errorf("got %d polls while %s fails, want 3", polls.Load(), failing)
		}
	}
}

func TestReplicasMayBeTheLastCopyOfOneDisk(t *testing.T) {
	t.Parallel()

	fake := clienttest.NewCluster()
	fake.Add("/nodes/pve2/qemu/102/pending", clienttest.Entry{"key": "scsi1", "value": "tank:vm-102-disk-1"})
	fake.Add("/nodes/pve1/storage/tank/content", clienttest.Entry{"volid": "tank:vm-102-disk-1"})
	c := fake.Client(t)
	config, err := c.VMs.Pending(t.Context(), "pve2", 102)
	pvetest.NoError(t, err)
	wantErrorWith(t, CheckReplicasAreNotLastCopy(t.Context(), c, config, c.View.Files), "pve2 does not have tank:vm-102-disk-1, so")
}
