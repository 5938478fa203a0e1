package guestapply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// An apply that ends with an error taints the guest, so the outcome decides what Terraform can
// save.
func TestApplyOutcomes(t *testing.T) {
	t.Parallel()
	failed := errors.New("task failed")
	waited := &WaitError{What: "the guest agent", Err: context.DeadlineExceeded}
	known := proxmox.Guest{VMID: 20001}
	tests := map[string]struct {
		guest     proxmox.Guest
		first     bool
		onTimeout string
		cancelled bool
		err       error
		finished  bool
		fails     bool
		warns     string
	}{
		"success":                              {guest: known, first: true, finished: true},
		"task fails":                           {guest: known, first: true, err: failed, fails: true},
		"cancelled in a clone":                 {guest: known, first: true, cancelled: true, err: context.Canceled, warns: "interrupted"},
		"cancelled before a VMID is allocated": {first: true, cancelled: true, err: context.Canceled, fails: true},
		"cancelled in an update":               {guest: known, cancelled: true, err: context.Canceled, fails: true},
		"timeout in a clone":                   {guest: known, first: true, err: fmt.Errorf("clone: %w", context.DeadlineExceeded), warns: "timed out after"},
		"timeout before a VMID is allocated":   {first: true, err: context.DeadlineExceeded, fails: true},
		"timeout in a clone is an error":       {guest: known, first: true, onTimeout: guestschema.OnTimeoutFail, err: context.DeadlineExceeded, fails: true},
		"timeout in an update":                 {guest: known, err: context.DeadlineExceeded, fails: true},
		"wait timeout is a warning":            {guest: known, first: true, onTimeout: "warn", err: waited, warns: "timed out waiting for the guest agent"},
		"the last write fails":                 {guest: known, first: true, onTimeout: guestschema.OnTimeoutFail, err: &lastWriteError{guestconfig.KindVM, failed}, warns: "marker"},
		"wait timeout is an error":             {guest: known, first: true, onTimeout: guestschema.OnTimeoutFail, err: waited, fails: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var diags diag.Diagnostics
			plan := settings.Document{Values: map[string]attr.Value{"on_wait_timeout": types.StringValue(test.onTimeout)}}
			job := &Job{Kind: &guests.Kind{Kind: guestconfig.KindVM}, Diags: &diags, facts: new(runfacts.Store), Plan: plan, Managed: plan, action: "create it"}
			a := New(&Shared{Job: job, Guest: test.guest, Unprovisioned: test.first})
			a.Deadline.Extend(time.Minute)
			finished := a.Run(ctx, func(context.Context) error {
				if test.cancelled {
					cancel()
				}
				return test.err
			})
			if finished != test.finished || diags.HasError() != test.fails {
				t.Errorf("got finished %t and %v, want finished %t, error %t", finished, diags, test.finished, test.fails)
			}
			if test.warns != "" && (diags.WarningsCount() != 1 || !strings.Contains(diags[0].Summary(), test.warns)) {
				t.Errorf("want one warning with %q, got %v", test.warns, diags)
			}
		})
	}
}

func TestVolumesToGrow(t *testing.T) {
	t.Parallel()
	config := &guestconfig.Config{Kind: guestconfig.KindVM, Current: map[string]string{
		"scsi0": "local-lvm:vm-110-disk-0,size=3584M", "scsi1": "local-lvm:vm-110-disk-1,size=1G", "mp0": "local-lvm:vm-110-disk-2,mp=/a,size=1G",
	}}
	sizes := map[string]attr.Value{"scsi0": gib(20), "scsi1": gib(1), "scsi2": gib(9), "mp0": gib(2)}
	found, err := tooSmall(config, sizes)
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"mp0", "scsi0"}; !slices.Equal(found, want) {
		t.Errorf("volumes to grow are %v, want %v", found, want)
	}
	if _, err = tooSmall(config, map[string]attr.Value{"scsi0": gib(3)}); err == nil || !strings.Contains(err.Error(), "shrink") {
		t.Errorf("got %v, want an error about shrinking", err)
	}
}

func gib(size float64) attr.Value { return types.Float64Value(size) }

func TestStopOptionsAndDefaults(t *testing.T) {
	t.Parallel()
	stop := func(timeout string, force attr.Value) attr.Value {
		return guestschema.StopGroup("VM", "it").Object(map[string]attr.Value{"shutdown_timeout": types.StringValue(timeout), "force": force})
	}
	for name, test := range map[string]struct {
		stop    attr.Value
		timeout time.Duration
		force   bool
	}{
		"defaults":   {nil, 90 * time.Second, false},
		"configured": {stop("5m", types.BoolValue(false)), 5 * time.Minute, false},
		"at once":    {stop("0s", types.BoolNull()), 0, false},
		"forced":     {stop("", types.BoolValue(true)), time.Minute, true},
		"unknown":    {stop("5m", types.BoolUnknown()), 5 * time.Minute, true},
	} {
		options := guests.StopOptions(settings.Document{Values: map[string]attr.Value{"stop": test.stop}})
		timeout, force := options.ShutdownTimeout, options.ForceStop
		if timeout != test.timeout || force != test.force {
			t.Errorf("%s: got %s, %t, want %s, %t", name, timeout, force, test.timeout, test.force)
		}
	}
}
