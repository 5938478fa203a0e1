package history

import (
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/pvelab"
)

const (
	serviceHost = "members.test"
	readyURL    = "http://" + serviceHost + "/{name}"
	// warmUp is the time from a guest's start until its service responds. Its agent is faster, so no
	// other check waits long enough.
	warmUp = 20 * time.Second
)

const turnsWithURL = "turns with a ready_url"

// passedCheck is a response of a guest's service with status 200.
type passedCheck struct {
	vmid int
	at   time.Time
}

// serviceChanges returns the power changes, with a stop and a start for each disconnect of a network device.
func (w *world) serviceChanges() []pvelab.PowerChange {
	changes := w.lab.PowerChanges()
	for _, each := range w.lab.Disconnects() {
		changes = append(changes, pvelab.PowerChange{Time: each.Time, VMID: each.VMID}, pvelab.PowerChange{Time: each.Time, VMID: each.VMID, Running: true})
	}
	slices.SortStableFunc(changes, func(a, b pvelab.PowerChange) int { return a.Time.Compare(b.Time) })
	return changes
}

// serves reports whether a guest's service responds at a time, after the given power changes.
func serves(changes []pvelab.PowerChange, vmid int, at time.Time) bool {
	for _, change := range slices.Backward(changes) {
		if change.VMID == vmid {
			return change.Running && at.Sub(change.Time) >= warmUp
		}
	}
	return false
}

// serve responds to a request of ready_url, for the managed guest that it names.
func (n *network) serve(req *http.Request) *http.Response {
	response := &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}
	changes, now := n.serviceChanges(), n.lab.Clock().Now()
	named := n.managedNamed(path.Base(req.URL.Path))
	isStarting := func(vmid int) bool { return !serves(changes, vmid, now) && serves(changes, vmid, now.Add(warmUp)) }
	if n.history.CreateFirst && slices.ContainsFunc(named, isStarting) { // A successor takes the name over.
		return response
	}
	for _, vmid := range named {
		if serves(changes, vmid, now) {
			response.StatusCode = http.StatusOK
			n.mu.Lock()
			n.passed = append(n.passed, passedCheck{vmid, now})
			n.mu.Unlock()
		}
	}
	return response
}

// managedNamed returns the guests of a name that no operator has created and no kill has left behind.
func (w *world) managedNamed(name string) (vmids []int) {
	for _, node := range w.lab.Nodes() {
		for _, each := range slices.Concat(w.readList("/nodes/"+node+"/qemu", nil), w.readList("/nodes/"+node+"/lxc", nil)) {
			vmid, _ := strconv.Atoi(each["vmid"])
			_, isUnmanaged := w.unmanaged[vmid]
			isForgotten := w.now.guests[vmid] != nil && w.forgotten[w.now.guests[vmid].uid()]
			if each["name"] == name && !isUnmanaged && !isForgotten {
				vmids = append(vmids, vmid)
			}
		}
	}
	return vmids
}

func (n *network) hasPassed(vmid int, from, to time.Time) bool {
	return slices.ContainsFunc(n.passed, func(c passedCheck) bool { return c.vmid == vmid && !c.at.Before(from) && !c.at.After(to) })
}

// membersWithURL returns, by VMID, the rolling_update of the members that have a ready_url and run,
// both before the plan and by it.
func (r *run) membersWithURL() map[int]object {
	all := map[int]object{}
	for address, change := range r.plan.changes {
		hasURL := get(change.Before, "rolling_update.ready_url") != nil && get(change.After, "rolling_update.ready_url") != nil
		g := r.before.guestOf(change.Before)
		mayLackTag := r.drifted || change.Before["provisioned"] == false // It has left the group, or has not joined it yet.
		isOutside := g != nil && mayLackTag && !strings.Contains(g.config["tags"], "tf-rolling.")
		if hasURL && !isOutside && g != nil && g.running && !r.plan.destroys(address) && r.plan.said(address).isMeantToRun() {
			all[g.vmid] = members(change.After, "rolling_update")
		}
	}
	return all
}

// checkReadyURL checks that a member's service goes down only while those of the others respond, and
// were asked since the last turn, and that a successful apply has seen it respond again.
func (r *run) checkReadyURL() {
	group, changes := r.membersWithURL(), r.serviceChanges()
	var lastTurn time.Time
	for i, change := range changes {
		own := group[change.VMID]
		isByProvider := i >= r.before.serviceChanges && (i < r.meddledFrom || i >= r.meddledTo)
		if !isByProvider || own == nil || change.Running || !serves(changes[:i], change.VMID, change.Time) {
			continue
		}
		r.counts[turnsWithURL]++
		for vmid, other := range group {
			// A member with other checks is not asked, and the URL is not reached after a failed check of the agent.
			isAsked := same(own["ready_command"], other["ready_command"]) && !r.step.SilentAgent
			switch {
			case vmid == change.VMID:
			case !serves(changes[:i], vmid, change.Time):
				r.failGravely("a member goes down while another fails its ready_url", "%d goes down while %d fails", change.VMID, vmid)
			case isAsked && !r.network.hasPassed(vmid, lastTurn, change.Time):
				r.fail("a member goes down without asking another's ready_url", "%d goes down, and %d was not asked", change.VMID, vmid)
			}
		}
		if r.plan.succeeded() && !r.network.hasPassed(change.VMID, change.Time.Add(warmUp), r.lab.Clock().Now()) {
			r.fail("an apply succeeds before a member passes its ready_url", "%d", change.VMID)
		}
		lastTurn = change.Time
	}
}

// A VM and two containers share one check. The rollout is killed after each of its calls in turn.
func TestKillsInAGroupWithAReadyURL(t *testing.T) {
	const group = `"reboot":"auto","reinstall":{"trigger":"1"},"rolling_update":{"group":"web","ready_url":"` + readyURL + `"}}`
	container := func(name string) edit {
		return edit{Of: "proxmox_container." + name, Value: `{"hostname":"` + name + `","root_volume":{"size_gib":1},"template":"` + archives[0].(string) + `",` + group}
	}
	guests := []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,` + group}, container("c"), container("d")}
	change := []edit{set("proxmox_vm.a", "reinstall.trigger", "2"), set("proxmox_container.c", "console.tty_count", 3)}
	for call := 0; ; call++ {
		counted := counts{}
		steps := []step{{Edits: guests}, {Edits: change, Troubles: []trouble{{Is: killedAfter, After: call}}}}
		r := play(t, history{Version: "9.2", Storage: "local-lvm"}, counted, func(w *world) (step, bool) {
			if taken := len(w.history.Steps); taken < len(steps) {
				return steps[taken], true
			}
			return step{}, false
		})
		if r.failure != nil {
			t.Fatal(r)
		}
		if counted[turnsWithURL] < len(change) {
			t.Fatalf("killed after call %d: %d turns were judged, want %d", call, counted[turnsWithURL], len(change))
		}
		if counted[killed.counter()] == 0 {
			return // The rollout has fewer calls.
		}
	}
}

func TestUnfinishedVMThatAnOperatorHasStartedIsNoMember(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
				{Of: "proxmox_container.c", Path: "network.net1.bridge", Value: `"vmbr0"`},
				{Of: "proxmox_container.c", Path: "rolling_update", Value: `{"group":"web","ready_url":"http://members.test/{name}"}`},
				{Of: "proxmox_vm.b", Value: `{"name":"b","template":9000}`},
				{Of: "proxmox_vm.b", Path: "rolling_update", Value: `{"group":"web","ready_url":"http://members.test/{name}"}`},
			},
			Troubles: []trouble{
				{Is: "a guest's lock times out"},
				{Is: "a task outlasts the timeout"},
			},
			Want: succeeded,
		},
		{
			Before: []act{{Do: "start", On: "proxmox_vm.b"}},
			Edits:  []edit{{Of: "proxmox_container.c", Path: "network.net1.bridge", Value: `"vmbr1"`}},
			Want:   succeeded,
		},
	}})
}
