package guest

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/action/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// NewBackup returns proxmox_backup.
func NewBackup() action.Action {
	return &guestAction{tfbase.ActionBase{Name: "backup"}, backup}
}

var backup = &operation{
	verb: "back up", timeout: "4h",
	doc: "Backs up a VM or a container.\n\n" +
		"The action reports its progress and the backup's volume ID. To restore the backup, use that ID in `restore_from` of `proxmox_vm` or `proxmox_container`, with a new `restore_trigger`. Backups on the " +
		"same node wait for each other. If the backup fails, the provider does not destroy the guest in the same run.",
	attributes: map[string]schema.Attribute{
		"storage": schema.StringAttribute{
			Required: true, Validators: []validator.String{validators.StorageName()}, MarkdownDescription: "The storage for the backup. It must allow the content type `backup`.",
		},
		"mode": schema.StringAttribute{
			Optional: true, Validators: []validator.String{stringvalidator.OneOf("snapshot", "suspend", "stop")},
			MarkdownDescription: "The backup mode: `snapshot` keeps the guest running, `suspend` pauses it, and `stop` shuts it down. `stop` gives the most consistent backup, but Proxmox VE rejects it for a guest that HA keeps started. " +
				"In `snapshot` mode, a container on a " +
				"storage without snapshots is suspended. Defaults to `snapshot`.",
		},
		"compress": schema.StringAttribute{
			Optional: true, Validators: []validator.String{stringvalidator.OneOf("zstd", "gzip", "lzo", "none")}, MarkdownDescription: "The compression: `zstd`, `gzip`, `lzo` or `none`. A Proxmox Backup Server uses its own compression. Defaults to `zstd`.",
		},
		"notes": schema.StringAttribute{
			Optional: true, MarkdownDescription: "The backup's notes, in which `{{guestname}}`, `{{vmid}}`, `{{node}}` and `{{cluster}}` are filled in.",
		},
		"protected": schema.BoolAttribute{
			Optional: true, MarkdownDescription: "Whether to protect the backup from deletion and pruning. The plan fails if the guest has as many protected backups as the storage's " +
				"`max_protected_backups` allows. Without that setting, the limit is five, and a token with `Datastore.Allocate` on the storage has none.",
		},
		"prune": schema.BoolAttribute{
			Optional: true, MarkdownDescription: "Whether to prune the guest's older backups on the storage, including those of backup jobs, according to `keep` or else the storage's retention. " +
				"The plan names the backups that go. Without pruning, exceeding the storage's retention requires `Datastore.Allocate` on the storage, or `protected = true`. " +
				"Defaults to `true` if `keep` is set, and otherwise to `false`.",
		},
		"keep": schema.SingleNestedAttribute{
			Optional: true, Attributes: keepAttributes(),
			MarkdownDescription: "How many of the guest's backups to keep on the storage, counting the new backup. All others are pruned, except protected ones. Requires `Datastore.Allocate` " +
				"on the storage.",
		},
	},
	validate: func(ctx context.Context, config tfsdk.Config, diags *diag.Diagnostics) {
		if pruneAttr(ctx, config).Equal(types.BoolValue(false)) && retention(ctx, config) != "" {
			diags.AddAttributeError(path.Root("keep"), "keep conflicts with prune = false", "keep selects the backups that pruning leaves. Remove one of the two attributes.")
		}
	},
	uses: func(ctx context.Context, config tfsdk.Config, _ *proxmox.Guest) []tfbase.Use {
		scope := privileges.Scope{"backup": {stringAttr(ctx, config, "storage")}}
		uses := []tfbase.Use{{Capability: "backup", Action: "back up the guest", Scope: scope}}
		if retention(ctx, config) != "" {
			uses = append(uses, tfbase.Use{Capability: "backup.prune", Action: "remove older backups", Scope: privileges.Scope{"backup": scope["backup"]}})
		}
		return uses
	},
	check: func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, diags *diag.Diagnostics) {
		storages, err := client.View.Storages(ctx, guest.Node)
		if err != nil {
			explain.AddError(diags, "list the storages of node "+guest.Node, err)
			return
		}
		if name := stringAttr(ctx, config, "storage"); name != "" {
			if found, _ := clustercheck.FindStorage(ctx, client, storages, guest.Node, name, "backup", path.Root("storage"), diags); found.Type != "" && !found.Awaits("backup") {
				checkBackup(ctx, client, config, guest, diags)
			}
		}
	},
	run: func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, _ *proxmox.Owned, say func(string)) error {
		r := backupRequest(ctx, client, config)
		made, err := lifecycle.BackUp(ctx, client, guest, r, say)
		if isRetentionFull(err) {
			return fmt.Errorf("the guest has as many backups as the retention allows. %s\n\n%w", fullRetentionRemedy(r), err)
		}
		if err == nil {
			say(fmt.Sprintf("%s is backed up: %s", guest, cmp.Or(made, "the volume ID is unknown because the token cannot see the backup on the storage")))
		}
		return err
	},
	failed: (*tfbase.ProviderData).RecordFailedBackup,
}

func keepAttributes() map[string]schema.Attribute {
	attributes := map[string]schema.Attribute{}
	for _, period := range proxmox.RetentionPeriods {
		doc := fmt.Sprintf("The number of %s backups to keep. Only the latest backup of each period is kept.", period)
		if period == "last" {
			doc = "The number of most recent backups to keep."
		}
		attributes[period] = schema.Int64Attribute{Optional: true, Validators: []validator.Int64{int64validator.AtLeast(1)}, MarkdownDescription: doc}
	}
	return attributes
}

// retention returns the keep attribute in PVE's format.
func retention(ctx context.Context, config tfsdk.Config) proxmox.Retention {
	var kept []string
	for _, period := range proxmox.RetentionPeriods {
		var count types.Int64
		config.GetAttribute(ctx, path.Root("keep").AtName(period), &count)
		if count.ValueInt64() > 0 {
			kept = append(kept, fmt.Sprintf("keep-%s=%d", period, count.ValueInt64()))
		}
	}
	return proxmox.Retention(strings.Join(kept, ","))
}

func pruneAttr(ctx context.Context, config tfsdk.Config) (prune types.Bool) {
	config.GetAttribute(ctx, path.Root("prune"), &prune)
	return prune
}

// isKeepKnown reports whether keep is null or has only known counts.
func isKeepKnown(ctx context.Context, config tfsdk.Config) bool {
	var keep types.Object
	config.GetAttribute(ctx, path.Root("keep"), &keep)
	return settings.IsFullyKnown(keep) //nolint:contextcheck // It makes no call.
}

// mayPrune reports whether the configuration asks for pruning, or may do so once its values are known.
func mayPrune(ctx context.Context, config tfsdk.Config) bool {
	if prune := pruneAttr(ctx, config); !prune.IsNull() {
		return prune.IsUnknown() || prune.ValueBool()
	}
	return retention(ctx, config) != "" || !isKeepKnown(ctx, config)
}

func backupRequest(ctx context.Context, client *proxmox.Client, config tfsdk.Config) proxmox.BackupRequest {
	compress := stringAttr(ctx, config, "compress")
	r := proxmox.BackupRequest{
		Storage: stringAttr(ctx, config, "storage"), Mode: stringAttr(ctx, config, "mode"), Compress: cmp.Or(map[string]string{"": "zstd", "none": "0"}[compress], compress),
		Notes: stringAttr(ctx, config, "notes"), Protected: boolAttr(ctx, config, "protected"), Keep: retention(ctx, config), SkipsPruning: !mayPrune(ctx, config),
	}
	if r.SkipsPruning {
		if granted, _ := client.View.Permissions(ctx); granted.Holds("/storage/"+r.Storage, "Datastore.Allocate") { // Otherwise the storage's limit applies.
			r.Keep = proxmox.KeepAll
		}
	}
	return r
}
