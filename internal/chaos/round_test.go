package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

// faults are the faults that a provider call may hit, each once.
var faults = []proxy.Fault{
	{Drop: pvelab.DropBefore},
	{Drop: pvelab.DropAfter},
	{Drop: pvelab.DropBody},
	{Status: 595, Text: "No route to host"},
	{Status: 596, Text: "Connection timed out"},
	{Status: 596, Text: "Connection timed out", Done: true},
	{Status: http.StatusInternalServerError, Text: "can't lock file '/var/lock/qemu-server/lock-20000.conf' - got timeout"},
	{Status: http.StatusInternalServerError, Text: "got no worker upid - start worker failed"},
	{Status: http.StatusInternalServerError, Text: "unable to open file"},
	{Status: http.StatusBadGateway, Text: "Bad Gateway", Done: true},
	{Status: http.StatusServiceUnavailable, Text: "Service Unavailable"},
	{Delay: 200 * time.Millisecond},
	// A busy node fails task queries for a while.
	{Path: "/nodes/.*/tasks.*", Status: http.StatusInternalServerError, Text: "unable to open file", Times: 3},
}

// taskFaults are the ways a task may end.
var taskFaults = []pvelab.TaskFault{
	{Exit: "can't lock file '/var/lock/qemu-server/lock-20000.conf' - got timeout"},
	{Exit: "No space left on device"},
	{Exit: "worker was stopped", After: true},
	{Exit: "unexpected status", After: true},
	{Warnings: []string{"something is odd"}},
}

// kills are the ways a run may be stopped early.
var kills = []struct {
	name string
	do   func(*cli.Process) error
}{
	{"not killed", func(*cli.Process) error { return nil }},
	{"provider killed", (*cli.Process).KillProvider},
	{"CLI and provider killed", (*cli.Process).Kill},
	{"interrupted", (*cli.Process).Interrupt},
}

// endedByItself is the outcome of a run that ended before it was to be stopped.
const endedByItself = "ended by itself"

// round is one run and everything that happens to it. It is drawn in advance, so that a seed
// reproduces the same rounds.
type round struct {
	faults        []proxy.Fault
	tasks         []pvelab.TaskFault
	locks         []pvelab.StorageLockFault
	interferences []interference
	kill          int
	after         time.Duration
}

func draw(random *rand.Rand) round {
	r := round{kill: random.IntN(len(kills)), after: time.Duration(random.IntN(2500)) * time.Millisecond}
	for range random.IntN(4) {
		fault := faults[random.IntN(len(faults))]
		fault.Skip = random.IntN(100)
		r.faults = append(r.faults, fault)
	}
	if random.IntN(3) == 0 {
		fault := taskFaults[random.IntN(len(taskFaults))]
		fault.Skip = random.IntN(6)
		r.tasks = append(r.tasks, fault)
	}
	if random.IntN(2) == 0 {
		r.locks = append(r.locks, drawLock(random))
	}
	for range random.IntN(5) {
		r.add(deeds[random.IntN(len(deeds))], random)
	}
	return r
}

// add schedules interference in the round.
func (r *round) add(d interference, random *rand.Rand) {
	d.random = rand.New(rand.NewPCG(random.Uint64(), 0))
	d.after = time.Duration(random.IntN(1500)) * time.Millisecond
	r.interferences = append(r.interferences, d)
}

func (r round) String() string {
	text := fmt.Sprintf("%s after %s, interference:", kills[r.kill].name, r.after)
	for _, each := range r.interferences {
		text += fmt.Sprintf(" %s (%s)", each.name, each.after)
	}
	for _, fault := range r.faults {
		text += "\n    fault " + words(fault)
	}
	for _, fault := range r.tasks {
		text += "\n    task " + words(fault)
	}
	for _, fault := range r.locks {
		text += "\n    storage lock " + words(fault)
	}
	return text
}

// mayLeakVolumes reports whether PVE may leave volumes behind.
func (r round) mayLeakVolumes() bool {
	return len(r.tasks) > 0 || slices.ContainsFunc(r.interferences, func(d interference) bool {
		return slices.Contains([]string{"take a node offline", "take a storage offline", "fill a storage"}, d.name)
	})
}

// words formats a fault as text.
func words(fault any) string {
	text, err := json.Marshal(fault)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// applyUnderFaults applies the configuration under the round's faults, interference and kill, and returns
// the run's outcome.
func (c *trial) applyUnderFaults(r round) string {
	lab := c.target.Lab.Faults()
	defer lab.Clear()
	defer c.target.Proxy.RemoveAllFaults()
	for _, fault := range r.faults {
		c.target.Proxy.Inject(fault)
	}
	for _, fault := range r.tasks {
		_, err := lab.AddTask(fault)
		acctest.Must(c.t, err)
	}
	undo := c.doEarly(r.interferences)
	var locks []int
	for _, fault := range r.locks {
		id, err := lab.AddStorageLock(fault)
		acctest.Must(c.t, err)
		locks = append(locks, id)
	}

	process, err := c.workspace.Start(context.Background(), "apply", "-auto-approve")
	acctest.Must(c.t, err)
	ended := make(chan struct{})
	go func() {
		output, err := process.Wait() // Failure is expected.
		c.output, c.succeeded = output, err == nil
		close(ended)
	}()
	others := make(chan func())
	go func() { others <- c.doLate(r.interferences, ended) }()
	outcome := endedByItself
	select {
	case <-ended:
	case <-time.After(r.after):
		_ = kills[r.kill].do(process) // The process may have exited already.
		outcome = kills[r.kill].name
		<-ended
	}
	undoLate := <-others
	c.endBackups()
	for _, id := range locks {
		c.tally["lock timeout"] += lab.Hits(id)
		lab.Remove(id)
	}
	undoLate()
	undo()
	return outcome
}
