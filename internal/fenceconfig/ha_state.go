package fenceconfig

import (
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/fencing"
)

// WarnHAStateChanged warns about the guests whose requested HA state was started. PVE has the HA manager
// stop them, which changes that state.
func WarnHAStateChanged(before fencing.Before, diags *diag.Diagnostics) {
	wanted := before.WantedByHA()
	if len(wanted) == 0 {
		return
	}
	names := make([]string, len(wanted))
	for i, g := range wanted {
		names[i] = g.String()
	}
	diags.AddWarning("The fence changed the requested HA state of these guests", fmt.Sprintf("%s.\n\nThe HA manager was asked to stop them, so their requested state is now stopped. Starting them, as undoing the fence does, sets it to started again.", strings.Join(names, ", ")))
}
