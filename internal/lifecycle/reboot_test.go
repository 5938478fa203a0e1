package lifecycle

import (
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestRebootNeverRestartsTwice checks that a lost response never restarts a guest twice.
func TestRebootNeverRestartsTwice(t *testing.T) {
	t.Parallel()

	const (
		reboot = "POST /nodes/pve1/qemu/10000/status/reboot"
		active = "GET /nodes/pve1/tasks?source=active&typefilter=qmreboot&vmid=10000"
		status = "GET /nodes/pve1/qemu/10000/status/current"
	)
	running := pvetest.UPIDOf("qmreboot", "10000")
	up := func(seconds int) pvetest.Step {
		return pvetest.On(status).Data(responding(map[string]any{"vmid": 10000, "status": "running", "uptime": seconds}))
	}
	checked := pvetest.Steps(pvetest.OursHere, up(3600))
	lost := pvetest.Steps(checked, pvetest.On(reboot).Cut(), pvetest.OursHere)
	runs := up(0)
	idle := pvetest.On(active).Data(nil)
	again := pvetest.Steps(pvetest.On(reboot).Data(running), pvetest.TaskSteps(running, "OK"))
	const stillRunning = "VM quit/powerdown failed - got timeout"
	tests := map[string][]pvetest.Step{
		"succeeds":                          pvetest.Steps(checked, again, runs),
		"response lost, task running":       pvetest.Steps(lost, pvetest.On(active).Data(tasksOf(running)), pvetest.TaskSteps(running, "OK"), runs),
		"response lost, task finished":      pvetest.Steps(lost, idle, up(0), runs),
		"response lost, task never started": pvetest.Steps(lost, idle, up(3600), up(3600), again, runs),
		"its system was still booting":      pvetest.Steps(checked, pvetest.On(reboot).Data(running), pvetest.TaskSteps(running, stillRunning), checked, again, runs),
		"it shut down a little late":        pvetest.Steps(checked, pvetest.On(reboot).Data(running), pvetest.TaskSteps(running, stillRunning), checked, pvetest.On(reboot).Fail(500, "VM 10000 not running"), runs),
		"lock file held, task not started":  pvetest.Steps(checked, pvetest.On(reboot).Fail(500, "can't lock file '/x' - got timeout"), checked, again, runs),
	}
	for name, list := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if _, err := Reboot(t.Context(), clienttest.Script(t, list...), ourGuest(), nil, PowerOptions{}); err != nil {
				t.Error(err)
			}
		})
	}
	deaf := pvetest.Steps(pvetest.On(reboot).With("timeout", "60").Data(running), pvetest.TaskSteps(running, stillRunning))
	_, err := Reboot(t.Context(), clienttest.Script(t, pvetest.Steps(checked, deaf, checked, deaf)...), ourGuest(), nil, PowerOptions{ShutdownTimeout: time.Minute, ForceStop: true})
	if !apierrors.IsStillRunning(err) {
		t.Errorf("a guest that never shuts down: %v", err)
	}
}

// TestRebootWaitsForTheStart covers the time after PVE's task ends, when the guest is down. If it
// fails to start, the error comes from the provider's own start.
func TestRebootWaitsForTheStart(t *testing.T) {
	t.Parallel()

	const tooMany = "MAX 2 vcpus allowed per VM on this node"
	reboot, begun := pvetest.UPIDOf("qmreboot", "10000"), pvetest.UPIDOf("qmstart", "10000")
	status := func(status string, ha map[string]any) pvetest.Step {
		return pvetest.On("GET /nodes/pve1/qemu/10000/status/current").Data(responding(map[string]any{"vmid": 10000, "status": status, "ha": ha}))
	}
	down := status("stopped", nil)
	var forLong []pvetest.Step
	for range int(restartTimeout/pollInterval) + 2 {
		forLong = append(forLong, down)
	}
	managed := func(state string) map[string]any { return map[string]any{"managed": 1, "state": state} }
	rebooted := pvetest.Steps(pvetest.OursHere, status("running", nil), pvetest.On("POST /nodes/pve1/qemu/10000/status/reboot").Data(reboot), pvetest.TaskSteps(reboot, "OK"))
	for name, test := range map[string]struct {
		steps []pvetest.Step
		says  string
	}{
		"starts late":  {pvetest.Steps(rebooted, down, down, status("running", nil)), ""},
		"fails":        {pvetest.Steps(rebooted, forLong, pvetest.OursHere, pvetest.On(startCall).Data(begun), pvetest.TaskSteps(begun, tooMany)), tooMany},
		"HA starts it": {pvetest.Steps(rebooted, status("stopped", managed("started")), status("stopped", managed("started")), status("running", managed("started"))), ""},
		"HA fails":     {pvetest.Steps(rebooted, status("stopped", managed("started")), status("stopped", managed("error"))), `HA state is now "error"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := Reboot(t.Context(), clienttest.Script(t, test.steps...), ourGuest(), nil, PowerOptions{})
			if test.says == "" && err != nil || test.says != "" && (err == nil || !strings.Contains(err.Error(), test.says)) {
				t.Errorf("got %v, want %q", err, test.says)
			}
		})
	}
}
