package volume

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// moves reports whether the plan gives the volume another storage or format, or may do so.
func moves(plan, state *model) bool {
	return !plan.Storage.Equal(state.Storage) || !plan.Format.Equal(state.Format)
}

// pathOfMove returns the attribute that causes a move.
func pathOfMove(plan, state *model) path.Path {
	if plan.Storage.Equal(state.Storage) {
		return path.Root("format")
	}
	return path.Root("storage")
}

// stayingAdvice is the way past each refusal of a move, which also blocks a destroy if the command is not known.
func stayingAdvice(state *model) string {
	return fmt.Sprintf("To leave the volume where it is, or to destroy it, set storage = %s and format = %s.", state.Storage, state.Format)
}

// planMove checks a move to a storage, plans the default format there, and tells the plans of the VMs. The storage's Type
// is "" if it is not known.
func (r *Resource) planMove(ctx context.Context, plan, state *model, v volumes.HeldVolume, to proxmox.NodeStorage, diags *diag.Diagnostics) {
	client, at := r.Data.Client.Planned(), pathOfMove(plan, state)
	where := placeOn(to, plan)
	r.Data.Volumes().Create(plan.Name.ValueString(), where)
	isCertain := settings.IsKnown(plan.Storage) && (!plan.Storage.Equal(state.Storage) || settings.IsKnown(plan.Format))
	if !isCertain || r.Data.Command.Destroys {
		return // The apply's plan checks it, if the volume moves after all.
	}
	if r.Data.Volumes().Move(v.ID(), where) {
		diags.AddAttributeError(at, fmt.Sprintf("Cannot move %s: a VM would keep its old id", state), run.PinnedVolumeAdvice(v.ID()))
	}
	tfbase.Use{Capability: "volume", Action: "delete " + v.ID() + " after its move", Scope: privileges.Scope{
		"images": {state.Storage.ValueString()}, "vmid": {state.HolderVMID.String()},
	}}.Check(ctx, client, diags)
	users, err := volumes.MoveUsers(ctx, client, v)
	if errors.As(err, new(*volumes.VolumeInUseError)) {
		diags.AddAttributeError(at, fmt.Sprintf("Cannot move %s: it is in use", state), err.Error()+".\n\n"+stayingAdvice(state))
		return
	}
	explain.AddError(diags, "move "+state.String(), err)
	for _, user := range users {
		if where.Node != "" && user.Guest.Node != where.Node {
			diags.AddAttributeError(at, fmt.Sprintf("Cannot move %s to a local storage of another node than its VM's", state),
				fmt.Sprintf("Only node %s would have the volume, which %s uses. Choose a shared storage, or set node = %q. %s", where.Node, user, user.Guest.Node, stayingAdvice(state)))
		}
	}
	if !diags.HasError() && !handover.IsRepeated(ctx) {
		clustercheck.WarnUnseenUsers(ctx, client, v.ID(), "that guest loses the volume, and what it writes during the move", diags)
		warnOfRoom(ctx, client, plan, v, to, at, diags)
	}
}

// placeOn returns where a volume will be on a storage, and plans its format if that is not configured.
func placeOn(storage proxmox.NodeStorage, plan *model) (where run.NewVolume) {
	if storage.Type != "" && !bool(storage.Shared) {
		where.Node = plan.Node.ValueString()
	}
	// A file in PVE's default format, raw, would prevent snapshots of the VM that uses it.
	if plan.Format.IsNull() && storage.Features().Files {
		plan.Format = types.StringValue("qcow2")
	}
	where.Planned = run.PlannedVolume{Storage: plan.Storage.ValueString(), Format: plan.Format.ValueString()}
	return where
}

// warnOfRoom warns if the copy of a volume does not fit on a storage.
func warnOfRoom(ctx context.Context, client *proxmox.Client, plan *model, v volumes.HeldVolume, to proxmox.NodeStorage, at path.Path, diags *diag.Diagnostics) {
	free := codec.Size(to.Avail)
	if to.Total == 0 || plan.size() <= free {
		return
	}
	shortage := fmt.Sprintf("it takes its full size of %s, and storage %s has %s free", proxmox.InGiB(plan.size()), to.Storage, proxmox.InGiB(free))
	if !client.View.Reserves(ctx, to, guestconfig.KindVM) {
		shortage = client.View.DataShortage(ctx, v.Holder.Node, []string{v.ID()}, to)
	}
	if shortage != "" {
		diags.AddAttributeWarning(at, "A storage has too little free space for a volume",
			fmt.Sprintf("Free space on storage %s, or choose another storage. The apply copies %s there, but %s.", to.Storage, plan, shortage))
	}
}

// move moves a volume to its planned storage and format, and deletes the source. A source that stays is only a warning,
// because an error would skip the update of the VM, which could then start with the source.
func move(ctx context.Context, client *proxmox.Client, v volumes.HeldVolume, plan *model, diags *diag.Diagnostics) (volumes.HeldVolume, error) {
	storage, format := plan.Storage.ValueString(), plan.Format.ValueString()
	if v.Disk.Storage() == storage && (format == "" || v.Disk.VolumeFormat() == format) {
		return v, nil // An interrupted apply has moved it.
	}
	moved, err := volumes.MoveVolume(ctx, client, v, storage, format)
	if err != nil {
		return v, fmt.Errorf("move it: %w", err)
	}
	switch err := volumes.DeleteSource(ctx, client, moved, v.ID()); {
	case errors.Is(err, volumes.ErrStartedWithSource):
		diags.AddWarning("The source of a moved volume is kept, because its VM was started",
			fmt.Sprintf("The copy %s lacks what the VM has written to %s since. The VM's plan fails until you choose one of them.", moved.ID(), v.ID()))
	case err != nil:
		diags.AddWarning("The source of a moved volume was not deleted",
			fmt.Sprintf("To free its space, turn off the protection of %s, and remove the unused disk %s there. Otherwise it is deleted with %s. %s",
				v.Holder, v.ID(), plan, explain.Sentence(err.Error())))
	default:
		moved.Former = v.Former
	}
	explain.AddWarning(diags, "protect the holder VM of a moved volume", volumes.SecureVolume(ctx, client, moved, plan.Name.ValueString()))
	return moved, nil
}
