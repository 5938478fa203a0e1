package acctest

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
)

// StopAt runs a command of the CLI and stops it at one of the provider's calls, when
// PVE has done that and before its answer, which never comes. How it is stopped says
// [cli.Process.KillProvider], [cli.Process.Kill] or [cli.Process.Interrupt]. It returns
// what was printed, and false if the command came to its end before that call.
func (target *Target) StopAt(t *testing.T, workspace *cli.Workspace, at proxy.Fault, stop func(*cli.Process) error, args ...string) (output string, stopped bool) {
	t.Helper()
	running, ended := make(chan *cli.Process, 1), make(chan struct{})
	at.Then = func() {
		if err := stop(<-running); err != nil {
			t.Errorf("stopping the CLI: %v", err)
		}
		<-ended
	}
	fault := target.Proxy.Break(at)
	defer fault.Mend()

	process, err := workspace.Start(context.Background(), args...)
	Must(t, err)
	running <- process
	output, err = process.Wait()
	close(ended)
	if fault.Hits() == 0 {
		Must(t, err)
		return output, false
	}

	return output, true
}

// Settle waits until PVE has ended what it does to the guests in the test's ids: it
// goes on when the provider is killed.
func (target *Target) Settle(t *testing.T) {
	t.Helper()
	for begun := time.Now(); !target.idle(t, time.Since(begun) > 5*time.Second); time.Sleep(byhand.Pause(begun)) {
		if time.Since(begun) > 5*time.Minute {
			t.Fatal("PVE's tasks do not end")
		}
	}
}

// idle reports whether nothing is at work. With late, a stub that has no task by now gets none.
func (target *Target) idle(t *testing.T, late bool) bool {
	t.Helper()
	ctx := context.Background()
	guests, err := target.Hand.LiveGuests(ctx)
	Must(t, err)
	stubs := false
	for _, guest := range guests {
		if !target.Mine(guest.VMID) || guest.Lock == "" {
			continue
		}
		if !late || !guest.IsStub() {
			return false
		}
		stubs = true
	}
	for _, node := range target.Nodes(t) {
		var tasks []struct {
			ID   string `json:"id"`
			Type string `json:"type"`
		}
		Must(t, target.Hand.Call(ctx, http.MethodGet, "/nodes/"+node+"/tasks", byhand.Params{"source": "active"}, &tasks))
		for _, task := range tasks {
			if stubs && strings.HasSuffix(task.Type, "clone") { // It has the template's id.
				return false
			}
			var vmid int // A moved volume's task is 20000-mp0>20001-mp0.
			if _, err := fmt.Sscanf(task.ID, "%d", &vmid); err == nil && target.Mine(vmid) {
				return false
			}
		}
	}

	return true
}

// Mine reports whether an id is one of the test's.
func (target *Target) Mine(vmid int) bool { return vmid >= target.First && vmid <= target.Last }
