package vm

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// customizeFailure is why a guest did not become a template. Other errors, such as those of the API,
// leave a build that can be resumed.
type customizeFailure struct {
	cause, remedy string
	// console tells what the VM's console shows. It is "" if there is nothing to see.
	console string
}

func (f customizeFailure) Error() string { return f.cause }

const (
	showsErrors = "Press Enter there: cloud-init's errors are shown above the login prompt, and its whole output is in /var/log/cloud-init-output.log."
	showsBoot   = "It shows how far the VM has come."
)

// cpuAdvice names the systems that do not boot on a VM's CPU type, or returns "".
func cpuAdvice(config *guestconfig.Config) string {
	model, _ := vmsettings.CPUType.Get(config.Get("cpu"))
	model = cmp.Or(model, vmsettings.DefaultCPU)
	switch {
	case model == "kvm64", model == "qemu64":
		return fmt.Sprintf("Rocky Linux, AlmaLinux and RHEL do not boot on the CPU type %s: set cpu.type to x86-64-v2-AES for version 9, and to x86-64-v3 for version 10. ", model)
	case strings.HasPrefix(model, "x86-64-v2"):
		return fmt.Sprintf("Rocky Linux, AlmaLinux and RHEL 10 do not boot on the CPU type %s: set cpu.type to x86-64-v3 for them. ", model)
	}
	return ""
}

// failCustomize records a failure and deletes the seed. The VM is left as it is.
func (a *vmApply) failCustomize(ctx context.Context, config *guestconfig.Config, record records.Customization, failure customizeFailure) error {
	err := a.ejectCustomizeSeed(ctx, record, records.CustomizeFailed)
	if err == nil {
		err = deleteCustomizeSeeds(ctx, a.Client, a.Guest, record.Storage)
	}
	remedy := failure.remedy + fmt.Sprintf("No template was created. VM %d is kept for you to look at", a.Guest.VMID)
	if failure.console == "" {
		remedy += "."
	} else {
		remedy += fmt.Sprintf(": in Proxmox VE, select it on node %s and open Console", a.Guest.Node)
		if config.Get("serial0") != "" {
			remedy += fmt.Sprintf(", or run `qm terminal %d` on that node", a.Guest.VMID)
		}
		remedy += ". " + failure.console
	}
	remedy += " The next apply destroys the VM and builds the template again."
	if err != nil {
		remedy += "\n\nThe seed could not be removed yet: " + err.Error()
	}
	return &guestapply.DiscardedError{Cause: failure.cause, Remedy: remedy}
}

// recordTaintedBuild notes in the marker of an interrupted build that it is saved to the state, so that
// its replacement can be created before it is destroyed. If that fails, the next create treats the VM
// as that of a killed run, and its error names the ways out.
func (a *vmApply) recordTaintedBuild(ctx context.Context) {
	const limit = 10 * time.Second // The user is waiting for the run to end.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	_, _ = lifecycle.Configure(ctx, a.Client, a.Guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		record, unfinished := lifecycle.CustomizationOf(config)
		if !unfinished || record.Stage == records.CustomizeFailed {
			return proxmox.ConfigUpdate{}, nil
		}
		record.InState = true
		description, err := lifecycle.WithCustomization(config, a.Guest, record)
		return proxmox.ConfigUpdate{Set: map[string]string{"description": description}}, err
	})
}
