package sweep

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// mishap is what happens to one step of an apply.
type mishap string

const (
	noMishap     mishap = "no fault"
	rejected     mishap = "error"
	lostResponse mishap = "lost response"
	killed       mishap = "kill"
	taskFails    mishap = "failed task"
)

// fault is a mishap at one step.
type fault struct {
	mishap mishap
	// step is the route of a write, or the type of a task.
	step string
	// skip is the number of earlier writes, or of earlier tasks of that type.
	skip int
}

func (f fault) String() string {
	if f.mishap == noMishap {
		return string(noMishap)
	}
	return fmt.Sprintf("%s %d %s", f.mishap, f.skip+1, f.step)
}

// isHarmless reports whether every step takes effect, so that the apply has to succeed.
func (f fault) isHarmless() bool { return f.mishap == noMishap || f.mishap == lostResponse }

// mostRepeats limits the faults for one type of task, which HA may repeat for as long as the apply waits.
const mostRepeats = 5

// faultsOf returns each fault that can hit a run with these writes and tasks. The tasks include those that Proxmox VE
// and HA start by themselves.
func faultsOf(writes, tasks []string) (all []fault) {
	for i, route := range writes {
		all = append(all, fault{rejected, route, i}, fault{lostResponse, route, i}, fault{killed, route, i})
	}
	seen := map[string]int{}
	for _, task := range slices.Sorted(slices.Values(tasks)) {
		if seen[task] < mostRepeats {
			all = append(all, fault{taskFails, task, seen[task]})
		}
		seen[task]++
	}
	return all
}

// network carries the provider's calls. During an apply it records the writes, and brings a fault about.
type network struct {
	nodes  http.RoundTripper
	faults *pvelab.Faults

	mu sync.Mutex
	// kill is nil unless an apply is watched.
	kill     context.CancelCauseFunc
	fault    fault
	writes   []string
	isKilled bool
	// injected is the lab's id of the fault, or 0.
	injected int
}

// watch begins to record, and returns the context that a kill ends.
func (n *network) watch(parent context.Context, f fault) (ctx context.Context, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	ctx, n.kill = context.WithCancelCause(parent)
	if n.fault = f; f.mishap == taskFails {
		n.injected, err = n.faults.AddTask(pvelab.TaskFault{Type: f.step, Skip: f.skip, Exit: "Input/output error"})
	}
	return ctx, err
}

// end returns the writes, and whether the fault has occurred at its step.
func (n *network) end() (writes []string, hasOccurred bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	hasOccurred = n.fault.mishap == noMishap || n.isKilled || n.faults.Hits(n.injected) > 0
	n.faults.Remove(n.injected)
	n.kill(nil)
	n.kill, n.isKilled = nil, false
	return n.writes, hasOccurred
}

// RoundTrip implements [http.RoundTripper].
func (n *network) RoundTrip(req *http.Request) (*http.Response, error) {
	isLast, err := n.admit(req)
	if err != nil {
		return nil, err
	}
	if isLast {
		defer n.kill(protocol.ErrKilled)
	}
	return n.nodes.RoundTrip(req)
}

// admit prepares the fault for a call. isLast means that the provider is killed before it gets the response.
func (n *network) admit(req *http.Request) (isLast bool, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.isKilled {
		return false, context.Canceled
	}
	if n.kill == nil || req.Method == http.MethodGet || strings.Contains(req.URL.Path, "/agent/") {
		return false, nil
	}
	path := apiRoot.ReplaceAllString(req.URL.Path, "")
	route := routeOf(req.Method, path)
	if n.writes = append(n.writes, route); n.fault.step != route || n.fault.skip != len(n.writes)-1 {
		return false, nil
	}
	inLab := pvelab.Fault{Method: req.Method, Path: regexp.QuoteMeta(path)}
	switch n.fault.mishap {
	case killed:
		n.isKilled = true
		return true, nil
	case lostResponse:
		inLab.Drop = pvelab.DropAfter
	default:
		inLab.Status, inLab.Text = http.StatusInternalServerError, "unable to write file"
	}
	n.injected, err = n.faults.Add(inLab)
	return false, err
}

var (
	apiRoot = regexp.MustCompile(`^/api2/\w+`)
	// incidental matches the parts of a path that a subtest's name does not need, or that differ between runs.
	incidental = regexp.MustCompile(`^/nodes/\w+(/(qemu|lxc)/\d+(/status)?|/storage/[\w-]+)?|^/cluster|/[^/]*:.*`)
)

func routeOf(method, path string) string {
	return method + cmp.Or(strings.ReplaceAll(incidental.ReplaceAllString(path, ""), "/", " "), " guest")
}
