package ctplan

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// warnedOfHeld has the VMIDs of the containers for which [WarnOfHeld] has run.
var warnedOfHeld runfacts.Set[int]

// WarnOfHeld names the volumes that go with the container although it does not have them. The refresh
// does that, because the plan is not told of -replace or of a tainted container. The plan of a destroy does
// too, because `terraform destroy` drops the warnings of its refresh.
func WarnOfHeld(client *proxmox.Client, state settings.Document, holders []ctreinstall.Holder, diags *diag.Diagnostics) {
	warnedOfHeld.Add(client.Facts, state.VMID())
	for _, holder := range holders {
		var held []string
		for _, slot := range holder.Slots {
			held = append(held, slot+" ("+holder.Volumes[slot]+")")
		}
		if len(held) > 0 {
			diags.AddWarning("A temporary container holds volumes of "+ctmodel.Kind.Describe(state),
				fmt.Sprintf("An earlier apply has moved volumes to %s, and an update moves them back. A destroy or replacement deletes these with their data: %s.",
					holder.Guest, strings.Join(held, ", ")))
		}
	}
}

// warnOfHeldWithoutRefresh is [WarnOfHeld] for a plan that no refresh has preceded.
func (d *containerDraft) warnOfHeldWithoutRefresh(ctx context.Context) {
	if !warnedOfHeld.Has(d.Client.Facts, d.State.VMID()) && !handover.IsRepeated(ctx) {
		WarnOfHeld(d.Client, d.State, d.holders, d.Diags)
	}
}
