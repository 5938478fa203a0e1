package lifecycle

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

const ctAt = "/nodes/pve1/lxc/10000/status/"

var (
	ctListed = pvetest.On(pvetest.ListGuests).Data([]any{map[string]any{"type": "lxc", "vmid": 10000, "node": "pve1", "name": "db"}})
	ctOurs   = pvetest.On(ctConfigCall).Data(pvetest.PendingOf(map[string]string{
		"hostname": "db", "description": records.Marker{UID: pvetest.UIDA, VMID: 10000}.String() + "\n", "digest": "d1",
		"net0": "name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:01,type=veth",
	}))
	ctForeign = pvetest.On(ctConfigCall).Data(pvetest.PendingOf(map[string]string{"hostname": "db", "digest": "d1"}))
)

func ctNow(status string) pvetest.Step {
	return pvetest.On("GET " + ctAt + "current").Data(responding(map[string]any{"vmid": 10000, "status": status}))
}

func TestCommandContainer(t *testing.T) {
	t.Parallel()

	upid := pvetest.UPIDOf("vzx", "10000")
	found := func(status string) []pvetest.Step { return pvetest.Steps(ctListed, ctOurs, ctNow(status), ctOurs) }
	tests := map[string]struct {
		verb  PowerVerb
		steps []pvetest.Step
	}{
		"start":                 {VerbStart, pvetest.Steps(found("stopped"), ends("POST "+ctAt+"start", upid), ctNow("running"))},
		"start when running":    {VerbStart, pvetest.Steps(found("running"), pvetest.On("POST "+ctAt+"start").Fail(500, "CT 10000 already running"), ctNow("running"), ctNow("running"))},
		"HA starts it late":     {VerbStart, pvetest.Steps(found("stopped"), ends("POST "+ctAt+"start", upid), ctNow("stopped"), ctNow("running"))},
		"stop without shutdown": {VerbStop, pvetest.Steps(found("running"), ends("POST "+ctAt+"stop", upid), ctNow("stopped"))},
		"stop when stopped":     {VerbStop, pvetest.Steps(found("stopped"), pvetest.On("POST "+ctAt+"stop").Fail(500, "CT 10000 not running"), ctNow("stopped"))},
		"shut down": {VerbShutdown, pvetest.Steps(found("running"), pvetest.On("POST "+ctAt+"shutdown").With("timeout", "60").With("forceStop", "").Data(upid),
			pvetest.TaskSteps(upid, "OK"), ctNow("stopped"))},
		"reboot": {VerbReboot, pvetest.Steps(found("running"), ctNow("running"), ends("POST "+ctAt+"reboot", upid), ctNow("running"), ctNow("running"))},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var told []string
			err := CommandContainer(t.Context(), clienttest.Script(t, test.steps...), PowerCommand{
				Verb: test.verb, VMID: 10000, UID: pvetest.UIDA,
				ShutdownTimeout: time.Minute, Progress: func(line string) { told = append(told, line) },
			})
			if err != nil || !slices.Contains(told, string(test.verb)+" container 10000 on pve1") {
				t.Errorf("got %v and the progress %q, want no error and the command reported", err, told)
			}
		})
	}
}

func TestCommandContainerRejectsImpossibleCommands(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		verb  PowerVerb
		steps []pvetest.Step
		says  string
	}{
		"pause":               {VerbPause, nil, ErrNoPause.Error()},
		"resume":              {VerbResume, nil, ErrNoPause.Error()},
		"reboot when stopped": {VerbReboot, pvetest.Steps(ctListed, ctOurs, ctNow("stopped")), "container 10000 is not running"},
	} {
		var unfit *NotPossibleError
		err := CommandContainer(t.Context(), clienttest.Script(t, test.steps...), PowerCommand{Verb: test.verb, VMID: 10000})
		if !errors.As(err, &unfit) || unfit.Command != string(test.verb) || !strings.Contains(unfit.Reason, test.says) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, test := range map[string]struct {
		command PowerCommand
		steps   []pvetest.Step
		want    proxmox.Ownership
	}{
		"unmanaged":                       {PowerCommand{Verb: VerbStop, VMID: 10000}, pvetest.Steps(ctListed, ctForeign), proxmox.Unmanaged},
		"another uid":                     {PowerCommand{Verb: VerbStop, VMID: 10000, UID: pvetest.UIDB}, pvetest.Steps(ctListed, ctOurs), proxmox.Unmanaged},
		"a VM has the VMID":               {PowerCommand{Verb: VerbStop, VMID: 10000}, pvetest.Steps(pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10000, "pve1", "web")})), proxmox.Unmanaged},
		"out of range":                    {PowerCommand{Verb: VerbStop, VMID: 9999}, nil, proxmox.OutOfRange},
		"out of range, unmanaged allowed": {PowerCommand{Verb: VerbStop, VMID: 9999, AllowUnmanaged: true}, nil, proxmox.OutOfRange},
	} {
		var refused *proxmox.OwnershipError
		err := CommandContainer(t.Context(), clienttest.Script(t, test.steps...), test.command)
		if !errors.As(err, &refused) || refused.Ownership != test.want {
			t.Errorf("%s: %v, want %v", name, err, test.want)
		}
	}
}

func TestCommandContainerReturnsAPIErrors(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		steps []pvetest.Step
		says  string
	}{
		"status fails":            {pvetest.Steps(ctListed, ctOurs, pvetest.On("GET "+ctAt+"current").Fail(500, "no cgroup")), "no cgroup"},
		"command fails":           {pvetest.Steps(ctListed, ctOurs, ctNow("running"), ctOurs, pvetest.On("POST "+ctAt+"stop").Fail(500, "no such cgroup")), "no such cgroup"},
		"status fails afterwards": {pvetest.Steps(ctListed, ctOurs, ctNow("running"), ctOurs, ends("POST "+ctAt+"stop", pvetest.UPIDOf("vzstop", "10000")), pvetest.On("GET "+ctAt+"current").Fail(500, "no cgroup")), "no cgroup"},
	} {
		err := CommandContainer(t.Context(), clienttest.Script(t, test.steps...), PowerCommand{Verb: VerbStop, VMID: 10000})
		if err == nil || !strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: %v", name, err)
		}
	}
	c := clienttest.Script(t, pvetest.Steps(ctListed, ctOurs, ctNow("running"), ctOurs, ends("POST "+ctAt+"stop", pvetest.UPIDOf("vzstop", "10000")), ctNow("running"))...)
	err := CommandContainer(cancelOnSleep(t, c), c, PowerCommand{Verb: VerbStop, VMID: 10000})
	if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "container 10000 on pve1 is still running after the stop command") {
		t.Errorf("a command without effect: got %v, want a cancellation that names the state", err)
	}
}

func TestPowerRejectsPausingContainer(t *testing.T) {
	t.Parallel()

	if _, err := Power(t.Context(), clienttest.Script(t), ctGuest(), nil, PowerPaused, PowerOptions{}); !errors.Is(err, ErrNoPause) {
		t.Errorf("got %v", err)
	}
}
