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
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

const (
	resize    = "PUT /nodes/pve1/qemu/10000/resize"
	startCall = "POST /nodes/pve1/qemu/10000/status/start"
)

func fixed(u proxmox.ConfigUpdate) func(*guestconfig.Config) (proxmox.ConfigUpdate, error) {
	return func(*guestconfig.Config) (proxmox.ConfigUpdate, error) { return u, nil }
}

func TestConfigure(t *testing.T) {
	t.Parallel()

	ours := records.Marker{UID: pvetest.UIDA, VMID: 10000}
	changed := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "digest", "d2", "cores", "8"))
	ok := pvetest.On(pvetest.WriteGuest).With("digest", "d1").With("cores", "2")
	tests := map[string][]pvetest.Step{
		"two calls":                  pvetest.Steps(pvetest.OursHere, ok),
		"concurrent change":          pvetest.Steps(pvetest.OursHere, ok.Fail(500, "checksum mismatch (file change by other user?)"), changed, pvetest.On(pvetest.WriteGuest).With("digest", "d2").With("cores", "9")),
		"lock file held":             pvetest.Steps(pvetest.OursHere, ok.Fail(500, "can't lock file '/x' - got timeout"), pvetest.OursHere, ok),
		"being backed up":            pvetest.Steps(pvetest.OursHere, ok.Fail(500, "VM is locked (backup)"), pvetest.OursHere, ok),
		"response lost":              pvetest.Steps(pvetest.OursHere, ok.Cut(), changed, pvetest.On(pvetest.WriteGuest).With("digest", "d2").With("cores", "9")),
		"not reached by PVE's proxy": pvetest.Steps(pvetest.OursHere, ok.Fail(595, "No route to host"), pvetest.OursHere, ok),
	}
	for name, list := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			read, err := Configure(t.Context(), clienttest.Script(t, list...), ourGuest(), nil, func(c *guestconfig.Config) (proxmox.ConfigUpdate, error) {
				cores := "2"
				if c.Get("cores") != "" {
					cores = "9"
				}
				return proxmox.ConfigUpdate{Set: map[string]string{"cores": cores}}, nil
			})
			if err != nil || read == nil || read.VMID != 10000 {
				t.Errorf("got %v, %v", read, err)
			}
		})
	}
}

// Proxmox VE derives the boot order anew from the current one when a request deletes a device.
func TestRetryOfADeletionRepeatsThePendingBootOrder(t *testing.T) {
	t.Parallel()

	config := guestconfig.New(guestconfig.KindVM, "pve1", 10000)
	config.Current["boot"], config.Current["sata1"] = "order=scsi0;sata1;net0", "local-lvm:vm-10000-disk-1"
	config.Pending["boot"], config.PendingDelete = "order=net0;scsi0", []string{"sata1"}
	retry := withStillPending(proxmox.ConfigUpdate{}, proxmox.ConfigUpdate{Delete: []string{"sata1"}}, config)
	if retry.Set["boot"] != "order=net0;scsi0" || !slices.Equal(retry.Delete, []string{"sata1"}) {
		t.Errorf("the retry is %+v, want the deletion of sata1 with the pending boot order", retry)
	}
	if first := withStillPending(proxmox.ConfigUpdate{}, proxmox.ConfigUpdate{}, config); !IsEmptyUpdate(first) {
		t.Errorf("a first attempt is %+v, want none of the pending changes", first)
	}
}

func TestConfigureUsesGivenPermission(t *testing.T) {
	t.Parallel()

	c := clienttest.Script(t, pvetest.OursHere, pvetest.On(pvetest.WriteGuest).With("digest", "d1"), pvetest.OursHere, pvetest.On(pvetest.WriteGuest))
	own, err := c.Gate.Own(t.Context(), ourGuest())
	if err != nil {
		t.Fatal(err)
	}
	update := proxmox.ConfigUpdate{Set: map[string]string{"cores": "2"}}
	if _, err := Configure(t.Context(), c, ourGuest(), own, fixed(update)); err != nil {
		t.Fatal(err)
	}
	if _, err := Configure(t.Context(), c, ourGuest(), own, fixed(update)); !errors.Is(err, proxmox.ErrPermissionSpent) {
		t.Errorf("a used permission: got %v, want ErrPermissionSpent", err)
	}
	// A permission that the gate did not grant is treated as none, so the gate is consulted.
	if _, err := Configure(t.Context(), c, ourGuest(), &proxmox.Owned{}, fixed(update)); err != nil {
		t.Errorf("no permission: %v", err)
	}
}

func TestConfigureMakesNoCallWithoutAChange(t *testing.T) {
	t.Parallel()

	read, err := Configure(t.Context(), clienttest.Script(t, pvetest.OursHere), ourGuest(), nil, fixed(proxmox.ConfigUpdate{}))
	if err != nil || read.Digest != "d1" {
		t.Errorf("got %v, %v", read, err)
	}
	refusal := errors.New("no such slot")
	_, err = Configure(t.Context(), clienttest.Script(t, pvetest.OursHere), ourGuest(), nil,
		func(*guestconfig.Config) (proxmox.ConfigUpdate, error) { return proxmox.ConfigUpdate{}, refusal })
	if !errors.Is(err, refusal) {
		t.Errorf("got %v", err)
	}
}

// TestConfigureRevertsRejectedPendingChange covers a change that PVE rejects on a running guest but
// leaves pending.
func TestConfigureRevertsRejectedPendingChange(t *testing.T) {
	t.Parallel()

	ours := pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000})
	before := append(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}), map[string]any{"key": "vga", "value": "std", "pending": "qxl"})
	after := append(slices.Clone(before), map[string]any{"key": "net1", "pending": "virtio,bridge=nope"})
	refused := pvetest.On(pvetest.WriteGuest).With("net1", "virtio,bridge=nope").Fail(400, "hotplug problem - bridge 'nope' does not exist")
	update := proxmox.ConfigUpdate{Set: map[string]string{"net1": "virtio,bridge=nope", "vga": "qxl"}}
	tests := map[string][]pvetest.Step{
		"reverted":        pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(before), refused, pvetest.On(pvetest.ReadGuest).Data(after), pvetest.On(pvetest.WriteGuest).With("revert", "net1")),
		"nothing is left": pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(ours), refused, pvetest.On(pvetest.ReadGuest).Data(ours)),
	}
	for name, list := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := Configure(t.Context(), clienttest.Script(t, list...), ourGuest(), nil, fixed(update))
			if err == nil || !strings.Contains(err.Error(), "hotplug problem") || strings.Contains(err.Error(), "still pending") {
				t.Errorf("got %v", err)
			}
		})
	}
	failing := clienttest.Script(t, pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(before), refused, pvetest.On(pvetest.ReadGuest).Data(after), pvetest.On(pvetest.WriteGuest).Fail(403, "no"))...)
	if _, err := Configure(t.Context(), failing, ourGuest(), nil, fixed(update)); err == nil || !strings.Contains(err.Error(), "still pending ([net1])") {
		t.Errorf("a revert that fails too: %v", err)
	}
}

// TestOperationsCheckOwnership checks that no operation changes an unmanaged guest.
func TestOperationsCheckOwnership(t *testing.T) {
	t.Parallel()

	guest := ourGuest()
	update := proxmox.ConfigUpdate{Set: map[string]string{"cores": "2"}}
	verbs := map[string]func(context.Context, *proxmox.Client) error{
		"configure": func(ctx context.Context, c *proxmox.Client) error {
			_, err := Configure(ctx, c, guest, nil, fixed(update))
			return err
		},
		"grow": func(ctx context.Context, c *proxmox.Client) error {
			_, err := Grow(ctx, c, guest, nil, "scsi0", 4<<30, nil)
			return err
		},
		"regenerate": func(ctx context.Context, c *proxmox.Client) error { return RegenerateCloudInit(ctx, c, guest, nil) },
		"start": func(ctx context.Context, c *proxmox.Client) error {
			_, err := Power(ctx, c, guest, nil, PowerRunning, PowerOptions{})
			return err
		},
		"stop": func(ctx context.Context, c *proxmox.Client) error {
			_, err := Power(ctx, c, guest, nil, PowerStopped, PowerOptions{})
			return err
		},
		"pause": func(ctx context.Context, c *proxmox.Client) error {
			_, err := Power(ctx, c, guest, nil, PowerPaused, PowerOptions{})
			return err
		},
		"reboot": func(ctx context.Context, c *proxmox.Client) error {
			_, err := Reboot(ctx, c, guest, nil, PowerOptions{})
			return err
		},
	}
	damaged := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "description", ""))
	for name, verb := range verbs {
		for _, found := range []pvetest.Step{pvetest.OtherUIDHere, damaged} {
			var refused *proxmox.OwnershipError
			if err := verb(t.Context(), clienttest.Script(t, found)); !errors.As(err, &refused) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestGrow(t *testing.T) {
	t.Parallel()

	upid := pvetest.UPIDOf("resize", "10000")
	grown := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "scsi0", "local:10000/vm-10000-disk-0.qcow2,size=4G"))
	call := pvetest.On(resize).With("disk", "scsi0").With("size", "4G").With("digest", "d1")
	tests := map[string]struct {
		slot  string
		steps []pvetest.Step
		want  string
	}{
		"grows":             {"scsi0", pvetest.Steps(pvetest.OursHere, call.Data(upid), pvetest.TaskSteps(upid, "OK")), ""},
		"is large enough":   {"scsi0", pvetest.Steps(grown), ""},
		"response lost":     {"scsi0", pvetest.Steps(pvetest.OursHere, call.Cut(), grown), ""},
		"concurrent change": {"scsi0", pvetest.Steps(pvetest.OursHere, call.Data(upid), pvetest.TaskSteps(upid, "checksum mismatch (file change by other user?)"), grown), ""},
		"never shrinks": {
			"scsi0", pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "scsi0", "local:1/x.raw,size=8G"))), "cannot be shrunk",
		},
		"no such disk": {"scsi1", pvetest.Steps(pvetest.OursHere), "no volume in slot scsi1"},
		"a cdrom": {
			"ide2", pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "ide2", "local:iso/x.iso,media=cdrom,size=1G"))), "no volume in slot ide2",
		},
		"task fails": {"scsi0", pvetest.Steps(pvetest.OursHere, call.Data(upid), pvetest.TaskSteps(upid, "lvextend failed")), "lvextend failed"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := Grow(t.Context(), clienttest.Script(t, test.steps...), ourGuest(), nil, test.slot, 4<<30, nil)
			if test.want == "" && err != nil || test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
				t.Errorf("got %v, want %q", err, test.want)
			}
		})
	}
}

func TestPower(t *testing.T) {
	t.Parallel()

	startUPID, resumeUPID, suspendUPID := pvetest.UPIDOf("qmstart", "10000"), pvetest.UPIDOf("qmresume", "10000"), pvetest.UPIDOf("qmsuspend", "10000")
	const resume, suspend = "POST /nodes/pve1/qemu/10000/status/resume", "POST /nodes/pve1/qemu/10000/status/suspend"
	already := pvetest.Steps(pvetest.OursHere, pvetest.On(startCall).Data(startUPID), pvetest.TaskSteps(startUPID, "VM 10000 already running"))
	status := func(qmp, status string) pvetest.Step {
		return pvetest.On("GET /nodes/pve1/qemu/10000/status/current").Data(responding(map[string]any{"vmid": 10000, "status": status, "qmpstatus": qmp}))
	}
	tests := map[string]struct {
		want    PowerState
		options PowerOptions
		steps   []pvetest.Step
	}{
		"start":                {PowerRunning, PowerOptions{}, pvetest.Steps(pvetest.OursHere, ends(startCall, startUPID))},
		"start a running VM":   {PowerRunning, PowerOptions{}, pvetest.Steps(already, status("running", "running"))},
		"start a paused VM":    {PowerRunning, PowerOptions{}, pvetest.Steps(already, status("paused", "running"), pvetest.OursHere, ends(resume, resumeUPID))},
		"start, response lost": {PowerRunning, PowerOptions{}, pvetest.Steps(pvetest.OursHere, pvetest.On(startCall).Cut(), already, status("running", "running"))},
		"start, locked":        {PowerRunning, PowerOptions{}, pvetest.Steps(pvetest.OursHere, pvetest.On(startCall).Data(startUPID), pvetest.TaskSteps(startUPID, "VM is locked (backup)"), pvetest.OursHere, ends(startCall, startUPID))},
		"stop":                 {PowerStopped, PowerOptions{}, pvetest.Steps(pvetest.OursHere, ends(stopCall, stopUPID))},
		"shut down":            {PowerStopped, PowerOptions{ShutdownTimeout: time.Minute}, pvetest.Steps(pvetest.OursHere, pvetest.On(shutdown).With("timeout", "60").Data(shutdownUPID), pvetest.TaskSteps(shutdownUPID, "OK"))},
		"pause":                {PowerPaused, PowerOptions{}, pvetest.Steps(pvetest.OursHere, status("running", "running"), pvetest.OursHere, ends(suspend, suspendUPID))},
		"pause a paused VM":    {PowerPaused, PowerOptions{}, pvetest.Steps(pvetest.OursHere, status("paused", "running"))},
		"pause a stopped VM":   {PowerPaused, PowerOptions{}, pvetest.Steps(pvetest.OursHere, status("stopped", "stopped"), ends(startCall, startUPID), pvetest.OursHere, ends(suspend, suspendUPID))},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			read, err := Power(t.Context(), clienttest.Script(t, test.steps...), ourGuest(), nil, test.want, test.options)
			if err != nil || read.VMID != 10000 {
				t.Errorf("got %v, %v", read, err)
			}
		})
	}
}

func TestOperationsStopWhenCanceled(t *testing.T) {
	t.Parallel()

	ctx, cancel := context.WithCancel(t.Context())
	c := clienttest.Script(t, pvetest.OursHere, pvetest.On(pvetest.WriteGuest).Fail(500, "VM is locked (backup)"), pvetest.OursHere, pvetest.On(pvetest.WriteGuest).Fail(500, "VM is locked (backup)").And(cancel))
	_, err := Configure(ctx, c, ourGuest(), nil, fixed(proxmox.ConfigUpdate{Set: map[string]string{"cores": "2"}}))
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the interruption", err)
	}
}
