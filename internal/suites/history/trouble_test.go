package history

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

type troubleKind string

const (
	killedBefore  troubleKind = "killed before a call"
	killedAfter   troubleKind = "killed after a call"
	lostRequest   troubleKind = "a request is lost"
	lostResponse  troubleKind = "a response is lost"
	proxyTimeout  troubleKind = "the proxy times out"
	guestLocked   troubleKind = "a guest's lock times out"
	readsFail     troubleKind = "reads fail"
	taskFails     troubleKind = "a task fails"
	startsFail    troubleKind = "a restart fails"
	taskHangs     troubleKind = "a task outlasts the timeout"
	storageLocked troubleKind = "a storage's lock times out"
	freeLocked    troubleKind = "deletions time out on the storage's lock"
	callFails     troubleKind = "a call fails"
	callFailsLate troubleKind = "a write fails after it has taken effect"
	callDenied    troubleKind = "a call is denied"
	outage        troubleKind = "all calls fail after one"
	lateOutage    troubleKind = "all calls fail after one for HA or replication"
	guestResists  troubleKind = "the guest releases no device and does not shut down"
)

var troubleKinds = []troubleKind{
	killedBefore, killedAfter, killedAfter, lostRequest, lostResponse, proxyTimeout, guestLocked, readsFail,
	taskFails, taskHangs, taskHangs, storageLocked, freeLocked, freeLocked,
}

// addressKey is the context's key for the resource that makes a call.
type addressKey struct{}

// network carries the calls of one apply, and brings its troubles about.
type network struct {
	*world
	troubles []trouble
	// alive ends with a kill.
	alive context.Context
	kill  context.CancelFunc
	// watchdog ends an apply that would wait forever.
	watchdog *time.Timer

	mu sync.Mutex
	// faults has the ids of the lab's faults that bring each trouble about.
	faults map[trouble][]int
	// changes counts the calls that are not reads.
	changes int
	// making has the VMIDs in which each resource moved or created something, and interrupted those
	// of the resources that a kill cut short.
	making      map[string][]int
	interrupted map[int]bool
	// migrated has the guests whose migration was requested.
	migrated map[int]bool
	// commands counts the guest commands that were sent, by resource.
	commands map[string]int
	// passed has the requests of ready_url that succeeded.
	passed []passedCheck
	// wasTroubled is set if a trouble has occurred. Like lockTimedOut, it is known once the apply has ended.
	wasTroubled, lockTimedOut bool
}

func (w *world) newNetwork(troubles []trouble) *network {
	n := &network{
		world: w, troubles: troubles, faults: map[trouble][]int{},
		making: map[string][]int{}, interrupted: map[int]bool{}, migrated: map[int]bool{}, commands: map[string]int{},
	}
	n.alive, n.kill = context.WithCancel(w.t.Context())
	faults := w.lab.Faults()
	n.watchdog = time.AfterFunc(time.Hour, func() {
		w.fail("an apply outlasts its timeouts", "it still runs after an hour")
		faults.Clear()
		n.kill()
	})
	for _, each := range troubles {
		add := n.adderFor(each)
		switch each.Is {
		case taskFails:
			add(faults.AddTask(pvelab.TaskFault{Type: guestTasks, Skip: each.After, Exit: "No space left on device"}))
		case startsFail: // After a VM's reboot, the first start is PVE's and the second the provider's.
			add(faults.AddTask(pvelab.TaskFault{Type: "qmstart", Times: 2, Exit: "No space left on device"}))
			add(faults.AddTask(pvelab.TaskFault{Type: "vzstart", Exit: "No space left on device"}))
		case taskHangs:
			add(faults.AddTask(pvelab.TaskFault{Type: guestTasks, Skip: each.After, Hold: true}))
		case storageLocked:
			add(faults.AddStorageLock(pvelab.StorageLockFault{Skip: each.After, Times: 2}))
		case freeLocked:
			add(faults.AddStorageLock(pvelab.StorageLockFault{Op: pvelab.StorageFree, Skip: each.After, Times: -1}))
		case guestResists:
			n.resist(true)
		default:
		}
	}
	return n
}

func (n *network) resist(resists bool) {
	for vmid := range n.now.guests {
		n.lab.Faults().RefuseUnplug(vmid, resists)
		n.lab.Faults().IgnoreShutdown(vmid, resists)
	}
}

const guestTasks = "qm.*|vz.*|move_volume|resize|img.*"

// end lets the tasks that outlast the apply finish, and then ends the troubles.
func (n *network) end() {
	n.watchdog.Stop()
	faults := n.lab.Faults()
	occurred := map[trouble]bool{}
	count := func() {
		for each, ids := range n.faults {
			occurred[each] = occurred[each] || slices.ContainsFunc(ids, func(id int) bool { return faults.Hits(id) > 0 })
		}
	}
	count()
	for each, ids := range n.faults {
		for _, id := range ids {
			if each.Is == taskHangs {
				faults.Remove(id)
			}
		}
	}
	n.settle()
	count()
	for _, each := range n.troubles {
		switch {
		case each.Is.kills() && n.isKilled():
		case each.Is == guestResists:
			n.resist(false)
		case !occurred[each]:
			n.miss("%v does not occur", each)
			continue
		case each.Is == storageLocked, each.Is == freeLocked:
			n.lockTimedOut = true
		}
		n.wasTroubled = true
	}
	faults.Clear()
}

func (n *network) isKilled() bool { return n.alive.Err() != nil }

func (n *network) cutShort(address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, vmid := range n.making[address] {
		n.interrupted[vmid] = true
	}
}

// RoundTrip implements [http.RoundTripper].
func (n *network) RoundTrip(req *http.Request) (*http.Response, error) {
	if n.isKilled() {
		return nil, context.Canceled
	}
	if req.URL.Host == serviceHost {
		return n.serve(req), nil
	}
	if req.Method == http.MethodGet {
		return n.transport.RoundTrip(req)
	}
	fault := pvelab.Fault{Method: req.Method, Path: regexp.QuoteMeta(strings.TrimPrefix(strings.TrimPrefix(req.URL.Path, "/api2/json"), "/api2/extjs"))}
	hit := cmp.Or(n.troubleOfHook(req), n.troubleOfNextChange(req))
	switch hit.Is {
	case killedBefore, killedBeforeHook:
		n.die()
		return nil, context.Canceled
	case killedAfter, killedInHook:
		defer n.die()
	case lostRequest:
		fault.Drop = pvelab.DropBefore
	case lostResponse:
		fault.Drop = pvelab.DropAfter
	case proxyTimeout:
		fault.Status, fault.Text, fault.After = 596, "Connection timed out", true
	case guestLocked:
		fault = pvelab.LockTimeout(fault.Method, fault.Path, vmidIn(req.URL.Path))
	case callFails, callFailsLate:
		fault.Status, fault.Text, fault.After = http.StatusInternalServerError, "unable to write file", hit.Is == callFailsLate && writesKeyByKey(req)
	case callDenied:
		fault.Status, fault.Text, fault.After = http.StatusForbidden, "Permission check failed (/, Sys.Modify)", writesKeyByKey(req)
	case outage, lateOutage:
		defer n.inject(hit, pvelab.Fault{Path: ".*", Status: http.StatusInternalServerError, Text: "unable to open file", Times: -1})
	case readsFail:
		defer n.inject(hit, pvelab.Fault{Method: http.MethodGet, Path: ".*", Status: http.StatusInternalServerError, Text: "unable to open file", Times: 3})
	default:
	}
	if fault.Drop != pvelab.DropNone || fault.Status != 0 {
		n.inject(hit, fault)
	}
	n.record(req, fault.Drop != pvelab.DropBefore && (fault.Status == 0 || fault.After))
	return n.transport.RoundTrip(req)
}

// writesKeyByKey reports whether PVE may fail a call after it has carried out all of it but one key.
func writesKeyByKey(req *http.Request) bool {
	return req.Method == http.MethodPut && strings.Contains(req.URL.Path, "/qemu/") && strings.HasSuffix(req.URL.Path, "/config")
}

// die kills the run. Notes that the provider writes from now on are lost, as it could not write them.
func (n *network) die() {
	n.kill()
	setTempDir(n.directory)
}

func (n *network) inject(cause trouble, fault pvelab.Fault) {
	n.adderFor(cause)(n.lab.Faults().Add(fault))
}

// adderFor returns a function that notes a new fault of the lab as that of a trouble.
func (n *network) adderFor(cause trouble) func(id int, err error) {
	return func(id int, err error) {
		protocol.Must(n.t, err)
		n.mu.Lock()
		defer n.mu.Unlock()
		n.faults[cause] = append(n.faults[cause], id)
	}
}

func (n *network) troubleOfNextChange(req *http.Request) trouble {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.changes++
	for _, each := range n.troubles {
		if each.Is.hitsCalls() && each.After == n.changes-1 || each.Is == lateOutage && strings.Contains(req.URL.Path, "/cluster/") {
			return each
		}
	}
	return trouble{}
}

func (k troubleKind) kills() bool { return strings.HasPrefix(string(k), "killed") }

func (k troubleKind) hitsCalls() bool {
	return !slices.Contains([]troubleKind{taskFails, startsFail, taskHangs, storageLocked, freeLocked, guestResists, lateOutage, killedBeforeHook, killedInHook}, k)
}

var (
	guestInPath = regexp.MustCompile(`/(?:qemu|lxc)/(\d+)`)
	// makesVolume matches the calls that move or create volumes, and newVolume such a setting.
	makesVolume = regexp.MustCompile(`/(qemu|lxc|clone|move_disk|move_volume)$`)
	newVolume   = regexp.MustCompile(`=[\w-]+:[\d.]+(,|&|$)`)
)

func vmidIn(path string) (vmid int) {
	if m := guestInPath.FindStringSubmatch(path); m != nil {
		vmid, _ = strconv.Atoi(m[1])
	}
	return vmid
}

// record notes which guests a call hits.
func (n *network) record(req *http.Request, arrives bool) {
	if !arrives {
		return
	}
	address, _ := req.Context().Value(addressKey{}).(string)
	path, vmid, form := req.URL.Path, vmidIn(req.URL.Path), formOf(req)
	for _, name := range []string{"vmid", "newid"} {
		if other, err := strconv.Atoi(form.Get(name)); err == nil {
			vmid = other
		}
	}
	settings, _ := url.QueryUnescape(form.Encode())
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case makesVolume.MatchString(path), newVolume.MatchString(settings):
		n.making[address] = append(n.making[address], vmid)
	case strings.HasSuffix(path, "/migrate"):
		n.migrated[vmid] = true
	case strings.HasSuffix(path, "/agent/exec") && typeOf(address) == commandType:
		n.commands[address]++
	case hookIn(form) != "":
		n.hooks = append(n.hooks, hookRun{address, hookIn(form), len(n.serviceChanges())})
	}
}

func formOf(req *http.Request) url.Values {
	if req.GetBody == nil || !strings.HasPrefix(req.Header.Get("Content-Type"), "application/x-www-form-urlencoded") {
		return nil
	}
	body, _ := req.GetBody()
	encoded, _ := io.ReadAll(body)
	form, _ := url.ParseQuery(string(encoded))
	return form
}

// settle waits until no task runs, and until HA and pvestatd have caught up.
func (w *world) settle() {
	for range 60 {
		time.Sleep(41 * time.Second)
		if !w.isBusy() && !w.mayAwaitHAStart() {
			return
		}
	}
	w.t.Fatal("the lab's tasks do not end")
}

// mayAwaitHAStart reports whether HA has just migrated a container, which it starts in a later round and without a task until then.
func (w *world) mayAwaitHAStart() bool {
	const twoRounds = 20 * time.Second
	return slices.ContainsFunc(w.lab.NodeChanges(), func(move pvelab.NodeChange) bool {
		isItsResource := func(resource map[string]string) bool { return resource["sid"] == fmt.Sprint("ct:", move.VMID) }
		return w.lab.Clock().Now().Sub(move.Time) < twoRounds && slices.ContainsFunc(w.readList("/cluster/ha/resources", nil), isItsResource)
	})
}

func (w *world) isBusy() bool {
	return slices.ContainsFunc(w.lab.Nodes(), func(node string) bool {
		return len(w.readList("/nodes/"+node+"/tasks", params{"source": "active"})) > 0
	})
}
