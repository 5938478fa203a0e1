package acctest

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

// StopAt runs a CLI command and stops it at one of the provider's calls, after PVE has processed
// the call. The response is never delivered. stop is [cli.Process.KillProvider], [cli.Process.Kill]
// or [cli.Process.Interrupt]. StopAt returns the output, and false if the command ended before that
// call.
func (target *Target) StopAt(t *testing.T, workspace *cli.Workspace, at proxy.Fault, stop func(*cli.Process) error, args ...string) (output string, stopped bool) {
	t.Helper()
	output, stopped, err := target.StopUnlessFailed(t, workspace, at, stop, args...)
	Must(t, err)
	return output, stopped
}

// StopUnlessFailed is like [Target.StopAt], but returns the error of a command that fails before that call.
func (target *Target) StopUnlessFailed(
	t *testing.T, workspace *cli.Workspace, at proxy.Fault, stop func(*cli.Process) error, args ...string,
) (output string, stopped bool, _ error) {
	t.Helper()
	running, ended := make(chan *cli.Process, 1), make(chan struct{})
	at.Drop = pvelab.DropAfter
	at.Then = func() {
		process := <-running
		if err := stop(process); err != nil {
			t.Errorf("stopping the CLI: %v", err)
		}
		<-ended
	}
	fault := target.Proxy.Inject(at)
	defer fault.Remove()

	process, err := workspace.Start(context.Background(), args...)
	Must(t, err)
	running <- process
	output, err = process.Wait()
	close(ended)
	if fault.Hits() == 0 {
		return output, false, err
	}
	return output, true, nil
}

// Settle waits until PVE has finished its work on the guests in the test's VMID range. That work
// continues after the provider is killed.
func (target *Target) Settle(t *testing.T) {
	t.Helper()
	for begun := time.Now(); !target.idle(t, time.Since(begun) > 5*time.Second); time.Sleep(byhand.Pause(begun)) {
		if time.Since(begun) > 5*time.Minute {
			t.Fatal("timed out waiting for PVE's tasks to end")
		}
	}
}

// idle reports whether no work is in progress. If late is set, a stub without a task is assumed
// never to get one.
func (target *Target) idle(t *testing.T, late bool) bool {
	t.Helper()
	ctx := context.Background()
	guests, err := target.Hand.LiveGuests(ctx)
	Must(t, err)
	stubs := false
	for _, guest := range guests {
		if !target.InRange(guest.VMID) || guest.Lock == "" {
			continue
		}
		if !late || !guest.IsStub() {
			return false
		}
		stubs = true
	}
	isRebooting := func(guest byhand.Guest) bool { return target.isBetweenRebootAndStart(t, guest) }
	if slices.ContainsFunc(guests, isRebooting) {
		return false
	}
	for _, node := range target.Nodes(t) {
		var tasks []struct {
			ID   string `json:"id"`
			Type string `json:"type"`
		}
		Must(t, target.Hand.Call(ctx, http.MethodGet, "/nodes/"+node+"/tasks", byhand.Params{"source": "active"}, &tasks))
		for _, task := range tasks {
			if stubs && strings.HasSuffix(task.Type, "clone") { // A clone task has the template's VMID.
				return false
			}
			var vmid int // The task ID of a volume move is 20000-mp0>20001-mp0.
			if _, err := fmt.Sscanf(task.ID, "%d", &vmid); err == nil && target.InRange(vmid) {
				return false
			}
		}
	}

	return true
}

// isBetweenRebootAndStart reports whether PVE is about to start a VM of the test. A reboot's task only shuts the VM
// down, and the start is another task, which begins seconds later.
func (target *Target) isBetweenRebootAndStart(t *testing.T, guest byhand.Guest) bool {
	t.Helper()
	if !target.InRange(guest.VMID) || guest.Status != "stopped" {
		return false
	}
	var tasks []struct{ Type, Status string }
	latest := byhand.Params{"vmid": strconv.Itoa(guest.VMID), "source": "all", "limit": "1"}
	Must(t, target.Hand.Call(context.Background(), http.MethodGet, "/nodes/"+guest.Node+"/tasks", latest, &tasks))
	return len(tasks) > 0 && tasks[0].Type == "qmreboot" && tasks[0].Status == "OK"
}

// InRange reports whether a VMID is in the test's range.
func (target *Target) InRange(vmid int) bool { return vmid >= target.First && vmid <= target.Last }
