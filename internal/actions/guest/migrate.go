package guest

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/action/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// NewMigrate returns proxmox_migrate.
func NewMigrate() action.Action {
	return &guestAction{framework.ActionBase{Name: "migrate"}, migrate}
}

var migrate = &work{
	verb: "migrate", timeout: "1h",
	doc: "Migrates a VM or a container to another node now. A VM that runs goes on running; a container is shut down, moved, and started there. " +
		"A resource that names another `node` brings the guest back at the next apply: list both in its `allowed_nodes`.",
	attributes: map[string]schema.Attribute{
		"node": schema.StringAttribute{
			Required: true, Validators: []validator.String{framework.NodeName()}, MarkdownDescription: "The node to migrate to. A guest that is there already stays.",
		},
		"storage": schema.StringAttribute{
			Optional: true, Validators: []validator.String{framework.StorageName()},
			MarkdownDescription: "The storage there for volumes that have to be copied, since theirs is not shared; the one of the same name unless given.",
		},
	},
	uses: func(_ context.Context, _ tfsdk.Config, guest *proxmox.Guest) []framework.Use {
		return []framework.Use{{Capability: strings.ToLower(guest.GuestKind().String()) + ".migrate", Action: "migrate the guest"}}
	},
	check: func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, diags *diag.Diagnostics) {
		target := text(ctx, config, "node")
		if target == "" || target == guest.Node || !framework.CheckNode(ctx, client, target, path.Root("node"), diags) || guest.GuestKind() != proxmox.KindVM {
			return
		}
		migration, err := client.VMs.CheckMigration(ctx, guest.Node, guest.VMID, target)
		if err != nil {
			framework.AddError(diags, fmt.Sprintf("find out whether %s can move to %s", guest, target), err)
			return
		}
		if refusal := migration.Refusal(target, text(ctx, config, "storage")); refusal != "" {
			diags.AddAttributeError(path.Root("node"), fmt.Sprintf("%s cannot move to %s", guest, target), "PVE would refuse it: "+refusal+".")
		}
	},
	run: func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, say func(string)) error {
		target := text(ctx, config, "node")
		_, err := lifecycle.Migrate(ctx, client, guest, nil, target, text(ctx, config, "storage"), lifecycle.PowerOptions{
			ShutdownTimeout: lifecycle.DefaultShutdownTimeout, Progress: say,
		})
		if err == nil {
			say(fmt.Sprintf("%s %d is on %s", guest.GuestKind(), guest.VMID, target))
		}
		return err
	},
}
