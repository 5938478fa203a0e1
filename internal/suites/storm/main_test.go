package storm

import (
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

func TestMain(m *testing.M) { acctest.Main(m) }

const (
	// fast shortens the lab's tasks so that a lot happens in the available time.
	fast   = 500
	marker = "terraform-proxmox-uid="
)

// number reads a number from an environment variable.
func number(t *testing.T, name string, otherwise uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	value, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return value
}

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

// round is what happens to one run.
type round struct {
	faults []proxy.Fault
	kill   int
	after  time.Duration
}

func draw(random *rand.Rand) round {
	r := round{kill: random.IntN(len(kills)), after: time.Duration(random.IntN(2500)) * time.Millisecond}
	for range random.IntN(4) {
		fault := faults[random.IntN(len(faults))]
		fault.Skip = random.IntN(100)
		r.faults = append(r.faults, fault)
	}
	return r
}
