package power

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/action"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/tfbase"
)

// NewVM returns the action for VMs.
func NewVM() action.Action {
	return &powerAction{tfbase.ActionBase{Name: "vm_power"}, vm}
}

var vm = &kind{
	guest: "VM", foreign: true, command: lifecycle.Command,
	docs: map[string]string{
		"": "Starts, stops, shuts down, reboots, pauses or resumes a VM, and waits for the result.\n\n" +
			"If HA manages the VM, the HA manager starts or stops it, and the VM's requested HA state changes accordingly. A command that is not possible " +
			"in the VM's current state, such as `reboot` while it is stopped, is rejected before anything is changed.",
		"command":    "The power command. One of `" + strings.Join(lifecycle.PowerVerbs(), "`, `") + "`.",
		"vmid":       "The VM's VMID.",
		"uid":        "The `uid` of the `proxmox_vm`. If set, the action fails when another guest has the VMID. If omitted, any VM managed by this provider is accepted.",
		"foreign":    "Whether to allow the command on a VM that this provider does not manage. The VM must be listed in the provider's `fence_scope`. Such a VM can only be started, stopped and shut down.",
		"force_stop": "Whether to force a stop if the VM has not shut down within `shutdown_timeout`.",
		"timeout":    "The timeout of the whole action. Defaults to `10m`.",
	},
}
