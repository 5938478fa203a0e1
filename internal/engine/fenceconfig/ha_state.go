package fenceconfig

import (
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/fencing"
)

// WarnHAStateChanged warns of the fenced guests whose requested HA state was "started". PVE stops such guests through
// the HA manager, which changes their requested state to "stopped".
func WarnHAStateChanged(before fencing.Before, diags *diag.Diagnostics) {
	wanted := before.WantedByHA()
	if len(wanted) == 0 {
		return
	}
	names := make([]string, len(wanted))
	for i, g := range wanted {
		names[i] = g.String()
	}
	diags.AddWarning("The fence changed the requested HA state of these guests", fmt.Sprintf("%s.\n\nThe HA manager was asked to stop them, so their requested state is now stopped. It returns to started when you start the guests or undo the fence.", strings.Join(names, ", ")))
}
