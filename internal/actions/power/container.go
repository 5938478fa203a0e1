package power

import (
	"github.com/hashicorp/terraform-plugin-framework/action"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/tfbase"
)

// NewContainer returns the action for containers. It does not support unmanaged containers.
func NewContainer() action.Action {
	return &powerAction{tfbase.ActionBase{Name: "container_power"}, container}
}

var container = &kind{
	guest: "container", command: lifecycle.CommandContainer,
	docs: map[string]string{
		"": "Starts, stops, shuts down or reboots a managed container, and waits for the result.\n\n`pause` and `resume` are rejected, " +
			"because pausing a container is experimental in Proxmox VE and fails. A command that is not possible in the container's current state, " +
			"such as `reboot` while it is stopped, is rejected before anything is changed.",
		"command": "The power command: `start`, `stop`, `shutdown` or `reboot`.",
		"vmid":    "The container's VMID, which must be inside the provider's `vmid_range`.",
		"uid": "The `uid` of the `proxmox_container`. If set, the action fails when another guest has the VMID. If omitted, any " +
			"container managed by this provider is accepted.",
		"force_stop": "Whether to force a stop if the container has not shut down within `shutdown_timeout`.",
		"timeout":    "The timeout of the whole action. Defaults to `10m`.",
	},
}
