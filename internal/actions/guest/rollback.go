package guest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/action/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// NewRollback returns proxmox_rollback.
func NewRollback() action.Action {
	return &guestAction{framework.ActionBase{Name: "rollback"}, rollback}
}

var rollback = &work{
	verb: "roll back", timeout: "30m",
	doc: "Brings a VM or a container back to a snapshot, its disks and its configuration: **what was written since is lost**. PVE stops a guest that runs; it is started again afterwards, " +
		"and goes on where it was if the snapshot holds its memory. What the rollback changes of the guest's settings shows in the next plan.",
	attributes: map[string]schema.Attribute{
		"snapshot": schema.StringAttribute{Required: true, MarkdownDescription: "The snapshot's name."},
	},
	uses: func(context.Context, tfsdk.Config, *proxmox.Guest) []framework.Use {
		return []framework.Use{{Capability: "snapshot.rollback", Action: "roll the guest back"}}
	},
	check: func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, diags *diag.Diagnostics) {
		name := text(ctx, config, "snapshot")
		if name == "" {
			return
		}
		// One that is made in the same run is there when the action is invoked.
		all, err := client.Guests(guest.GuestKind()).Snapshots(ctx, guest.Node, guest.VMID)
		switch names := proxmox.SnapshotNames(all); {
		case err != nil:
			framework.AddError(diags, "list the snapshots of "+guest.String(), err)
		case !slices.Contains(names, name):
			diags.AddAttributeWarning(path.Root("snapshot"), fmt.Sprintf("%s has no snapshot %q yet", guest, name), "It has these: "+strings.Join(names, ", ")+".")
		}
	},
	run: func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, say func(string)) error {
		name := text(ctx, config, "snapshot")
		err := lifecycle.Rollback(ctx, client, guest, name, say)
		if err == nil {
			say(fmt.Sprintf("%s is as it was at the snapshot %s", guest, name))
		}
		return err
	},
}
