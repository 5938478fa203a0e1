package guest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/action/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// NewMigrate returns proxmox_migrate.
func NewMigrate() action.Action {
	return &guestAction{tfbase.ActionBase{Name: "migrate"}, migrate}
}

var migrate = &operation{
	verb: "migrate", timeout: "1h",
	doc: "Migrates a VM or a container to another node.\n\n" +
		"A running VM is migrated live. A container is shut down, moved and started again. If the guest's resource sets another `node`, the next apply moves " +
		"the guest back. To prevent that, list both nodes in the resource's `allowed_nodes`. HA also migrates the guests that a positive affinity rule ties to it: " +
		"the plan names them, and fails if one is unmanaged.",
	attributes: map[string]schema.Attribute{
		"node": schema.StringAttribute{
			Required: true, Validators: []validator.String{validators.NodeName()}, MarkdownDescription: "The target node. Nothing happens if the guest is already there.",
		},
		"storage": schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.StorageName()},
			MarkdownDescription: "The target storage for volumes that are not on a shared storage. By default, each volume moves to the storage of the same name on the target node. " +
				"Proxmox VE ignores this attribute for a guest that HA manages, so the action fails if such a guest has a local volume that is not already on this storage.",
		},
	},
	uses: func(_ context.Context, _ tfsdk.Config, guest *proxmox.Guest) []tfbase.Use {
		return []tfbase.Use{{Capability: strings.ToLower(guest.GuestKind().String()) + ".migrate", Action: "migrate the guest"}}
	},
	check: func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, diags *diag.Diagnostics) {
		target := stringAttr(ctx, config, "node")
		if target == "" || target == guest.Node || !clustercheck.CheckNode(ctx, client, target, path.Root("node"), diags) {
			return
		}
		if err := checkTargetStorage(ctx, client, guest, stringAttr(ctx, config, "storage")); err != nil {
			explain.AddAttributeError(diags, path.Root("storage"), fmt.Sprintf("migrate %s to %s", guest, target), err)
			return
		}
		explain.AddAttributeError(diags, path.Root("node"), fmt.Sprintf("migrate %s to %s", guest, target), checkLocalVolumes(ctx, client, guest, target))
		checkHA(ctx, client, guest, target, diags)
		if diags.HasError() || guest.GuestKind() != guestconfig.KindVM {
			return
		}
		migration, err := client.VMs.CheckMigration(ctx, guest.Node, guest.VMID, target)
		if err != nil {
			explain.AddError(diags, fmt.Sprintf("check whether %s can be migrated to %s", guest, target), err)
			return
		}
		if refusal := migration.Refusal(target, stringAttr(ctx, config, "storage")); refusal != "" {
			diags.AddAttributeError(path.Root("node"), fmt.Sprintf("Cannot migrate %s to %s", guest, target), "Proxmox VE would reject the migration: "+refusal+".")
		}
	},
	run: func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, own *proxmox.Owned, say func(string)) error {
		target := stringAttr(ctx, config, "node")
		if target != guest.Node {
			if err := checkTargetStorage(ctx, client, guest, stringAttr(ctx, config, "storage")); err != nil {
				return err
			}
			if err := checkLocalVolumes(ctx, client, guest, target); err != nil {
				return err
			}
		}
		_, err := lifecycle.Migrate(ctx, client, guest, own, target, stringAttr(ctx, config, "storage"), lifecycle.PowerOptions{
			ShutdownTimeout: lifecycle.DefaultShutdownTimeout, Progress: say,
		})
		if err == nil {
			say(fmt.Sprintf("%s %d is on %s", guest.GuestKind(), guest.VMID, target))
		}
		return err
	},
}

// checkLocalVolumes rejects a migration that takes a volume away from another guest, or whose replication job fails.
func checkLocalVolumes(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, target string) error {
	uses, err := lifecycle.UsesOfLocalVolumes(ctx, client, guest)
	if refusal := cmp.Or(lifecycle.MigrationBlockedByUses(uses), lifecycle.MigrationBlockedByReplication(ctx, client, guest, target)); refusal != "" {
		return errors.New(refusal)
	}
	return err
}

// checkHA reports what the HA rules make of the migration.
func checkHA(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, target string, diags *diag.Diagnostics) {
	var move lifecycle.HAMove
	var reversal string
	status, err := client.Status(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	if err == nil && status.HA.Managed {
		if move, err = lifecycle.CheckHAMove(ctx, client, guest, target); err == nil {
			reversal, err = move.WhyHAMovesBack(ctx, client, guest, target, status.Running())
		}
	}
	explain.AddError(diags, fmt.Sprintf("check whether %s can be migrated to %s", guest, target), err)
	if move.Refusal != "" {
		diags.AddAttributeError(path.Root("node"), fmt.Sprintf("Cannot migrate %s to %s", guest, target), "The migration is not possible: "+move.Refusal+".")
		return
	}
	if len(move.Along) > 0 {
		diags.AddWarning("HA migrates other guests too", fmt.Sprintf("A positive HA affinity rule ties these guests to %s: %s.", guest, move.AlongNames()))
	}
	if reversal != "" {
		diags.AddWarning("HA will undo a migration", fmt.Sprintf("%s does not stay on %s: %s.", guest, target, reversal))
	}
}

// checkTargetStorage rejects a target storage that PVE would ignore. The request to the HA manager
// has no storage, so local volumes go to the storage of the same name.
func checkTargetStorage(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, storage string) error {
	if storage == "" {
		return nil
	}
	status, err := client.Status(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	if err != nil || !status.HA.Managed {
		return err
	}
	config, err := client.Pending(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	if err != nil {
		return err
	}
	storages, err := client.View.Storages(ctx, guest.Node)
	if err != nil {
		return err
	}
	for _, volid := range slices.Sorted(maps.Values(config.Volumes())) {
		name, _, _ := codec.SplitVolID(volid)
		if name != storage && !bool(storages.Named(name).Shared) {
			return fmt.Errorf("the migration ignores the storage attribute for a guest that HA manages, so %s would not be moved to %s; omit that attribute, or "+
				"remove the guest from HA for the migration", volid, storage)
		}
	}
	return nil
}
