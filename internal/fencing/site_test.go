package fencing

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// The paths of node pve2 and its VM 102, which are the targets of a site's fences.
const (
	nodePath     = "/nodes/pve2"
	configPath   = nodePath + "/qemu/102/config"
	pendingPath  = nodePath + "/qemu/102/pending"
	statusPath   = nodePath + "/qemu/102/status/current"
	startPath    = nodePath + "/qemu/102/status/start"
	stopPath     = nodePath + "/qemu/102/status/stop"
	shutdownPath = nodePath + "/qemu/102/status/shutdown"
)

const (
	nicUp   = "virtio=BC:24:11:00:00:01,bridge=vmbr0"
	nicDown = nicUp + ",link_down=1"
)

// Each pause of a site's client lasts a round of the HA manager, and a fence times out after maxPauses.
const (
	haRound   = 10 * time.Second
	maxPauses = 8
)

var (
	// rejected is an error that no retry mends.
	rejected  = pvetest.On("").Fail(http.StatusBadRequest, "injected failure")
	forbidden = pvetest.On("").Fail(http.StatusForbidden, "Permission check failed (/, Sys.Audit)")
)

func serverError(text string) pvetest.Step {
	return pvetest.On("").Fail(http.StatusInternalServerError, text)
}

// siteVM is a VM of a [site].
type siteVM struct {
	node      string
	isRunning bool
	lock      string
	// task is the type of the task that is working on the VM.
	task string
	// requested and haState are "" for a VM without HA.
	requested, haState string
	config, pending    map[string]string
}

// site is a fake cluster that changes only at the call or pause that a test names. It is for the
// races of a fence, which the lab's workers and HA manager would decide by timing.
type site struct {
	*pvetest.IdleClock

	mu sync.Mutex
	// cluster has the responses that do not depend on the VMs.
	cluster clienttest.Cluster
	vms     map[int]*siteVM
	// vm is VM 102. It runs on pve2 at first.
	vm         *siteVM
	disarmMode string
	isHAHung   bool
	// faults replace the responses for paths.
	faults map[string]pvetest.Step
	// afterCall runs once, when a path has been served. atPause runs at the client's nth pause.
	afterCall map[string]func()
	atPause   map[int]func()

	// changes lists the mutating calls, also those that failed.
	changes []string
	pauses  int
	timeOut context.CancelFunc
}

// newSite returns a site, its client, and a context that ends with the fence's timeout.
func newSite(t *testing.T, prepare func(*site)) (context.Context, *site, *proxmox.Client) {
	t.Helper()

	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	s := &site{
		IdleClock: pvetest.NewIdleClock(), cluster: clienttest.NewCluster(), vms: map[int]*siteVM{}, timeOut: cancel,
		faults: map[string]pvetest.Step{}, afterCall: map[string]func(){}, atPause: map[int]func(){},
	}
	s.cluster["/access/permissions"] = clienttest.Entry{
		"/": clienttest.Entry{"Sys.Audit": 1, "Sys.PowerMgmt": 1, "VM.Audit": 1, "VM.PowerMgmt": 1},
	}
	s.addVM("pve1", 101)
	s.vm = s.addVM("pve2", 102)
	if prepare != nil {
		prepare(s)
	}
	endpoint, ca := pvetest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		pvetest.Respond(w, s.respond(t, r))
	}))
	client, err := proxmox.New(proxmox.Options{
		Endpoint: endpoint, CAPEM: ca, TokenID: "terraform@pve!test", TokenSecret: pvetest.UUID,
		Retry: proxmox.RetryPolicy{MaxElapsed: 1}, Clock: s,
		VMIDRange:  proxmox.VMIDRange{First: 100, Last: 199},
		FenceScope: proxmox.FenceScope{VMIDs: []int{102}, Nodes: []string{"pve2"}},
	})
	pvetest.NoError(t, err)
	return ctx, s, client
}

func (s *site) addVM(node string, vmid int) *siteVM {
	s.vms[vmid] = &siteVM{
		node: node, isRunning: true,
		config: map[string]string{"digest": "d1", "net0": nicUp, "net1": nicUp}, pending: map[string]string{},
	}
	return s.vms[vmid]
}

// underHA gives VM 102 a requested and an actual HA state.
func (s *site) underHA(requested, state string) { s.vm.requested, s.vm.haState = requested, state }

// failOnce fails the next call of a path.
func (s *site) failOnce(at string, response pvetest.Step) {
	s.faults[at] = response
	s.afterCall[at] = func() { delete(s.faults, at) }
}

// failAfter fails the calls of a path once another one has been called.
func (s *site) failAfter(earlier, at string, response pvetest.Step) {
	s.afterCall[earlier] = func() { s.faults[at] = response }
}

// removeNode takes a node out of the cluster. Its guests stay listed.
func (s *site) removeNode(node string) {
	s.cluster.Silence(node)
	for at, key := range map[string]string{"/nodes": "node", "/cluster/status": "name"} {
		s.cluster[at] = slices.DeleteFunc(s.cluster[at].([]clienttest.Entry), func(e clienttest.Entry) bool { return e[key] == node })
	}
}

func (s *site) Sleep(ctx context.Context, _ time.Duration) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pauses++
	if event := s.atPause[s.pauses]; event != nil {
		event()
	}
	if s.pauses >= maxPauses {
		s.timeOut()
	}
	return s.IdleClock.Sleep(ctx, haRound)
}

func (s *site) respond(t *testing.T, r *http.Request) pvetest.Step {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/api2/json"), "/api2/extjs")
	if event := s.afterCall[at]; event != nil {
		delete(s.afterCall, at)
		defer event()
	}
	if r.Method != http.MethodGet {
		s.changes = append(s.changes, at)
	}
	if fault, isFaulty := s.faults[at]; isFaulty {
		return fault
	}
	var (
		node string
		vmid int
	)
	_, _ = fmt.Sscanf(at, "/nodes/%4s/qemu/%d", &node, &vmid) // Not every path has both.
	if silence, isSilent := s.cluster["/nodes/"+node+"/version"].(pvetest.Step); isSilent {
		return silence
	}
	if vmid != 0 {
		return s.respondForVM(r, node, vmid)
	}
	ok := pvetest.On("")
	switch {
	case at == "/cluster/resources":
		return ok.Data(s.resources(r.FormValue("type")))
	case at == "/cluster/nextid":
		return ok.Data(r.FormValue("vmid"))
	case at == clienttest.HAStatus:
		return ok.Data(s.haStatus())
	case at == nodePath+"/status":
		s.cluster.Lose(node)
		return ok
	case path.Base(at) == "qemu":
		return ok.Data(s.vmsOn(node))
	case path.Base(at) == "tasks":
		return ok.Data(s.tasksOn(node))
	case strings.Contains(at, "/tasks/") && path.Base(at) == "status":
		return ok.Data(clienttest.Entry{"status": "stopped", "exitstatus": "OK"})
	case s.cluster[at] == nil:
		t.Errorf("unexpected call: %s", pvetest.CallOf(r))
	}
	return ok.Data(s.cluster[at])
}

func (s *site) respondForVM(r *http.Request, node string, vmid int) pvetest.Step {
	vm, verb, ok := s.vms[vmid], path.Base(r.URL.Path), pvetest.On("")
	if vm == nil || vm.node != node {
		return serverError(fmt.Sprintf("Configuration file 'nodes/%s/qemu-server/%d.conf' does not exist", node, vmid))
	}
	switch verb {
	case "current":
		return ok.Data(s.statusOf(vmid))
	case "pending":
		entries := pvetest.PendingOf(vm.config)
		for _, entry := range entries {
			if value, isPending := vm.pending[entry["key"].(string)]; isPending {
				entry["pending"] = value
			}
		}
		return ok.Data(entries)
	case "config":
		for key, value := range vm.config {
			vm.config[key] = cmp.Or(r.FormValue(key), value)
		}
		return ok
	}
	s.power(vm, verb == "start")
	return ok.Data(siteTask(node, "qm"+verb, vmid))
}

func (s *site) power(vm *siteVM, on bool) {
	if !s.isManaged(vm) {
		vm.isRunning = on
		return
	}
	if s.isHAHung || vm.haState == proxmox.HAFreeze {
		return
	}
	state := proxmox.HAStopped
	if on {
		state = proxmox.HAStarted
	}
	vm.isRunning, vm.requested, vm.haState = on, state, state
}

func (s *site) isManaged(vm *siteVM) bool {
	return vm.requested != "" && vm.requested != "ignored" && s.disarmMode != "ignore"
}

func (s *site) statusOf(vmid int) clienttest.Entry {
	vm := s.vms[vmid]
	status := clienttest.Entry{"vmid": vmid, "status": "stopped", "lock": vm.lock}
	if vm.isRunning {
		status["status"], status["qmpstatus"], status["running-qemu"] = "running", "running", "10.0.2"
	}
	if s.isManaged(vm) {
		status["ha"] = clienttest.Entry{"managed": 1, "state": vm.haState}
	}
	return status
}

func (s *site) resources(kind string) (all []clienttest.Entry) {
	for _, node := range s.cluster["/nodes"].([]clienttest.Entry) {
		if kind != "vm" {
			all = append(all, clienttest.Entry{"type": "node", "node": node["node"], "status": node["status"]})
		}
	}
	for vmid, vm := range s.vms {
		entry := pvetest.VMResource(vmid, vm.node, "web")
		entry["hastate"] = vm.haState
		all = append(all, entry)
	}
	return all
}

func (s *site) haStatus() []clienttest.Entry {
	all := []clienttest.Entry{{"type": "quorum", "node": "pve1", "quorate": s.cluster.Find("/cluster/status", "lab")["quorate"]}}
	if s.disarmMode != "" {
		all = append(all, clienttest.Entry{"type": "fencing", "armed-state": "disarmed", "resource_mode": s.disarmMode})
	}
	for vmid, vm := range s.vms {
		if vm.requested != "" {
			all = append(all, clienttest.Entry{
				"type": "service", "sid": fmt.Sprint("vm:", vmid), "node": vm.node, "request_state": vm.requested, "crm_state": vm.haState,
			})
		}
	}
	return all
}

func (s *site) vmsOn(node string) []clienttest.Entry {
	all := []clienttest.Entry{}
	for _, vmid := range slices.Sorted(maps.Keys(s.vms)) {
		if s.vms[vmid].node == node {
			all = append(all, s.statusOf(vmid))
		}
	}
	return all
}

func (s *site) tasksOn(node string) []clienttest.Entry {
	all := []clienttest.Entry{}
	for vmid, vm := range s.vms {
		if vm.node == node && vm.task != "" {
			all = append(all, clienttest.Entry{"upid": siteTask(node, vm.task, vmid)})
		}
	}
	return all
}

func siteTask(node, kind string, vmid int) string {
	return fmt.Sprintf("UPID:%s:0000A2C5:000C7B33:6B0CD66F:%s:%d:root@pam:", node, kind, vmid)
}

func (s *site) wantChanges(t *testing.T, want []string) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.changes, want) {
		t.Errorf("got the changes %q, want %q", s.changes, want)
	}
}

// wantError checks that an error contains words, or is nil if there are none.
func wantError(t *testing.T, err error, words string) {
	t.Helper()
	if (err == nil) != (words == "") || !strings.Contains(fmt.Sprint(err), words) {
		t.Errorf("got the error %v, want %q", err, words)
	}
}

// siteCase is a fence on a [site], and its outcome.
type siteCase struct {
	prepare         func(*site)
	durable, lapsed bool

	// changes are the paths of the mutating calls.
	changes []string
	// err is a part of the error. If there is none, the proof has the state, and one of its reasons contains reason.
	err    string
	state  State
	reason string
	// restores is set if undoing a successful fence would start or connect something.
	restores bool
}

func fenceOnSites(t *testing.T, request Request, cases map[string]siteCase) {
	t.Helper()
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, s, client := newSite(t, test.prepare)
			f := request
			f.RequireDurable, f.Lapsed = test.durable, test.lapsed
			proof, before, err := Fence(ctx, client, f)
			wantError(t, err, test.err)
			s.wantChanges(t, test.changes)
			if err != nil {
				return
			}
			if proof.State != test.state || !strings.Contains(fmt.Sprint(proof.Reasons), test.reason) {
				t.Errorf("got %s because of %q, want %s because of %q", proof.State, proof.Reasons, test.state, test.reason)
			}
			if before.IsEmpty() == test.restores {
				t.Errorf("got %+v to restore, want something: %t", before, test.restores)
			}
		})
	}
}

// The fences of a site's targets.
var (
	stopVM       = Request{Action: Stop, Node: "pve2", VMID: 102, Foreign: true}
	disconnectVM = Request{Action: LinkDown, Node: "pve2", VMID: 102, Foreign: true, NICs: []string{"net0", "net1"}}
	stopNode     = Request{Action: StopGuests, Node: "pve2", Foreign: true}
	shutDownNode = Request{Action: Shutdown, Node: "pve2", Foreign: true}
)
