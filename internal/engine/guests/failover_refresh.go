package guests

import (
	"context"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// warnOfFailedRecovery warns of an HA guest that stays down, which its plan would not show.
func (f *Refresh) warnOfFailedRecovery(ctx context.Context, state settings.Document) {
	listed, _, err := f.Client.View.Guest(ctx, f.Guest.VMID)
	if err != nil || listed.HAState == "" {
		return
	}
	who := f.kind.Describe(state)
	if listed.HAState == proxmox.HAError {
		f.Diags.AddWarning("A guest is in HA's error state",
			fmt.Sprintf("HA has given up on %s, and neither starts nor recovers it. The log of its last task on %s has the cause.\n\n"+
				"Apply ha = { state = \"disabled\" } to clear the error, fix the cause, and then apply ha = { state = \"started\" }.", who, state.Node()))
	}
	if len(ReplicaTargets(state)) == 0 || state.Status() != PowerStopped {
		return
	}
	config := f.Inspection.Config
	if missing, err := lifecycle.MissingVolumes(ctx, f.Client, config, f.Client.View.Files); err == nil && len(missing) > 0 {
		f.Diags.AddWarning("A replicated guest is on a node without its volumes",
			fmt.Sprintf("%s cannot start, because %s does not have %s. That happens when HA recovers a guest on a node without its replicas.\n\n%s",
				who, state.Node(), strings.Join(missing, ", "), lifecycle.DescribeMoveToReplicas(config)))
	}
}
