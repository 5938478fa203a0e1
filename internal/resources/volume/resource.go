// Package volume implements proxmox_volume, a data disk that outlives the VMs that use it.
package volume

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var _ tfbase.Importable = (*Resource)(nil)

// Resource is proxmox_volume.
type Resource struct{ tfbase.ResourceBase }

// New returns the resource. Its identity changes when the volume moves.
func New() *Resource { return &Resource{tfbase.ResourceBase{Name: "volume", MutableIdentity: true}} }

// Create creates the holder with its volume. After an error nothing is saved to the state, and the
// next apply finds an unfinished holder by the volume's name.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	diags := &resp.Diagnostics
	plan, client := tfbase.Begin[model](ctx, r.Data, req.Plan, diags)
	if client == nil {
		return
	}
	createdNames.Delete(r.Data.Facts, plan.String())
	bounded, cancel := tfbase.WithTimeout(ctx, plan.Timeouts.Create, r.Data.Timeouts.Create, diags)
	defer cancel()
	if plan.Node.IsUnknown() {
		if plan.Node = r.defaultNode(bounded, plan.Storage, diags); diags.HasError() {
			return
		}
	}
	v, warnings, err := volumes.CreateVolume(bounded, client, volumes.VolumeSpec{
		Name: plan.Name.ValueString(), Node: plan.Node.ValueString(), Storage: plan.Storage.ValueString(),
		Format: plan.Format.ValueString(), Pool: r.Data.Defaults.Pool, Size: plan.size(),
	})
	if len(warnings) > 0 {
		diags.AddWarning("Proxmox VE reported warnings while creating a volume", "While creating "+plan.String()+":\n"+strings.Join(warnings, "\n"))
	}
	if err != nil {
		explain.AddError(diags, "create "+plan.String(), err,
			fmt.Sprintf("If Proxmox VE created the VM volume-%s despite this error, the next apply takes it over. "+
				"If you remove this resource instead, turn off that VM's protection and delete it in Proxmox VE.", plan.Name.ValueString()))
		return
	}
	ctx = context.WithoutCancel(ctx)
	plan.setFrom(v)
	diags.Append(resp.State.Set(ctx, &plan)...)
	plan.identify(ctx, resp.Identity, diags)
	saveFallbackIdentity(ctx, resp.Private, v.Holder, diags)
}

// errGone means that a volume is confirmed not to exist.
var errGone = errors.New("the volume no longer exists")

// locate reads the holder in one call, and finds the volume in it. A holder that lost its marker
// but still has the volume is returned without a uid, so that the data stays in the state.
func locate(ctx context.Context, client *proxmox.Client, m *model, ref reference) (volumes.HeldVolume, error) {
	holder := ref.holder
	s, err := client.Gate.Recall(ctx, holder)
	if err != nil {
		return volumes.HeldVolume{}, err
	}
	config := s.Config()
	isUnreadable := config == nil && !s.Ownership().Lost()
	if isUnreadable || s.Ownership() == proxmox.Stub {
		return volumes.HeldVolume{}, client.Gate.Refusal(holder, s)
	}
	if config == nil {
		return volumes.HeldVolume{}, confirmGone(ctx, client, m, holder, s, client.Gate.Refusal(holder, s))
	}
	v, found := volumes.FindVolume(config, m.VolumeID.ValueString(), m.Name.ValueString())
	v.Former = ref.former
	if v.ID() != m.VolumeID.ValueString() {
		v.Former = append(v.Former, m.VolumeID.ValueString())
	}
	// The adoption of another volume, or a killed adoption, may have marked it.
	adopted := holder.UID == "" && volumes.HoldsVolumes(config)
	// Terraform drops private state when the provider is killed in an update.
	unproven := !holder.HasFallbackIdentity() && v.Holder.UID == ""
	mayBeOurs := found && (adopted || unproven)
	switch {
	case s.Ownership() == proxmox.Unmanaged && !mayBeOurs:
		return v, confirmGone(ctx, client, m, holder, s, client.Gate.Refusal(holder, s))
	case found && unproven && holder.UID != "":
		return v, fmt.Errorf("%s has %s but no marker. If the provider created this VM to own the volume, add this line to its notes: %s", holder, v.ID(), records.Marker{UID: holder.UID, VMID: holder.VMID})
	case found:
		return v, nil
	case len(lifecycle.UnusedSlotsOf(m.VolumeID.ValueString())(config)) > 0:
		return v, fmt.Errorf("%s was detached from %s, the stopped helper VM that owns it: in Proxmox VE, reattach that VM's unused disk", m.VolumeID.ValueString(), holder)
	}
	return v, confirmGone(ctx, client, m, holder, s, fmt.Errorf("%s does not have it", holder))
}

// Read refreshes the state. A volume whose holder is unreachable keeps its previous state.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	diags := &resp.Diagnostics
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, diags)
	if client == nil {
		return
	}
	state.identify(ctx, resp.Identity, diags)
	refreshedNames.Add(r.Data.Facts, state.String())
	if r.Data.KeepsState(ctx, diags) {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts.Read, r.Data.Timeouts.Read, diags)
	defer cancel()
	ref := state.reference(ctx, resp.Private, diags)
	v, err := locate(ctx, client, &state, ref)
	switch {
	case errors.Is(err, errNoHolder):
		warnOfLostHolder(&state, diags)
		fallthrough
	case errors.Is(err, errGone) && hasLeftovers(ctx, client, &state, ref.holder, diags):
		state.Protected = types.BoolValue(false) // So the plan reads the holder.
		diags.Append(resp.State.Set(ctx, &state)...)
	case errors.As(err, &unseenError{}):
		warnOfUnseen(&state, diags)
		resp.State.RemoveResource(ctx)
	case errors.Is(err, errGone):
		diags.AddWarning("A volume was deleted outside Terraform", "If "+state.String()+" is still configured, the apply creates it again, empty. "+explain.Sentence(err.Error()))
		warnOfOrphans(ctx, client, &state, ref.holder, err, diags)
		resp.State.RemoveResource(ctx)
	case proxmox.HasOwnership(err, proxmox.Unreachable), proxmox.HasOwnership(err, proxmox.Stub), apierrors.IsUnavailable(err):
		r.Data.WarnNotRefreshed(diags, state.String(), err)
	case err != nil:
		explain.AddError(diags, "read "+state.String(), err)
	default:
		actual, err := volumes.ReadVolume(ctx, client, v)
		explain.AddWarning(diags, "check that a volume exists and has its size", err)
		warnOfState(&state, actual, diags)
		uid, size := state.UID, state.SizeGiB
		state.setFrom(actual.HeldVolume)
		if err != nil && !size.IsNull() {
			state.SizeGiB = size
		}
		recordOutgrown(ctx, resp, size, &state)
		privateFormer.SetOrDrop(ctx, resp.Private, v.OldCopies(), diags)
		if v.Holder.UID == "" {
			state.UID = uid // The next apply writes the marker again.
		}
		diags.Append(resp.State.Set(ctx, &state)...)
		state.identify(ctx, resp.Identity, diags)
		saveFallbackIdentity(ctx, resp.Private, v.Holder, diags)
	}
}

// warnOfState warns of a volume that is missing, or whose holder runs.
func warnOfState(state *model, v volumes.VolumeState, diags *diag.Diagnostics) {
	if v.Started {
		diags.AddWarning("The holder VM of a volume is running",
			fmt.Sprintf("%s has %s open, which can corrupt its data if another VM uses it. The next apply stops the holder VM; or stop it in Proxmox VE.", v.Holder, state))
	}
	if !v.Missing {
		return
	}
	detail := fmt.Sprintf("The storage does not have %s (%s), so the plan replaces it with an empty volume. If the storage is not mounted, mount it and plan again.", state, v.ID())
	if user := v.LastUser(); user != 0 {
		detail += fmt.Sprintf(" VM %d used it last: if the disk was moved there, the data is now one of that VM's own disks.", user)
	}
	diags.AddWarning("A volume no longer exists", detail)
}

// Update stops, marks and protects the holder, renames, moves and grows the volume, and migrates the holder.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	diags := &resp.Diagnostics
	plan := tfbase.Get[model](ctx, req.Plan, diags)
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, diags)
	if client == nil {
		return
	}
	createdNames.Delete(r.Data.Facts, plan.String())
	r.Data.Run().RecordWork(ctx, int(state.HolderVMID.ValueInt64()))
	bounded, cancel := tfbase.WithTimeout(ctx, plan.Timeouts.Update, r.Data.Timeouts.Update, diags)
	defer cancel()
	ref := state.reference(ctx, req.Private, diags)
	defer r.Data.Volumes().LockHolder(ref.holder.VMID)()
	v, err := r.locateWithHolder(bounded, &state, ref, plan.Node.ValueString())
	if err == nil {
		v, err = change(bounded, client, v, &plan, &state, diags)
	}
	if err == nil {
		plan.UID = types.StringValue(v.Holder.UID)
		if plan.VolumeID.IsUnknown() {
			plan.VolumeID, plan.Format = types.StringValue(v.ID()), types.StringValue(v.Disk.VolumeFormat())
			privateFormer.SetOrDrop(context.WithoutCancel(ctx), resp.Private, v.Former, diags)
		}
	} else {
		explain.AddError(diags, "update "+state.String(), err)
		plan = state // The next refresh shows what has changed.
	}
	diags.Append(resp.State.Set(context.WithoutCancel(ctx), &plan)...)
	plan.identify(context.WithoutCancel(ctx), resp.Identity, diags)
}

// change applies the plan to a volume, and returns the result.
func change(ctx context.Context, client *proxmox.Client, v volumes.HeldVolume, plan, state *model, diags *diag.Diagnostics) (_ volumes.HeldVolume, err error) {
	if v.Holder.UID == "" {
		v.Name, v.Holder.UID = plan.Name.ValueString(), state.UID.ValueString()
		if v.Holder.UID == "" {
			v.Holder.UID = records.NewUID()
		}
		if v.Holder.UID, err = volumes.AdoptVolume(ctx, client, v); err != nil {
			return v, fmt.Errorf("cannot add a marker to the notes of the VM that owns the volume: %w", err)
		}
	}
	if v.IsMoving() {
		if v, err = volumes.UndoMove(ctx, client, v); err != nil {
			return v, err
		}
	}
	resizes := !plan.SizeGiB.Equal(state.SizeGiB)
	actual, err := volumes.ReadVolume(ctx, client, v)
	if err != nil && resizes {
		return v, err
	}
	if actual.Started {
		// A shutdown would let an operating system that booted from the volume write to it.
		if _, err := lifecycle.Power(ctx, client, v.Holder, nil, lifecycle.PowerStopped, lifecycle.PowerOptions{}); err != nil {
			return v, fmt.Errorf("cannot stop the VM that owns the volume: %w", err)
		}
	}
	if isSecured := err == nil && actual.Secured; !isSecured || v.Name != plan.Name.ValueString() {
		if err := volumes.SecureVolume(ctx, client, v, plan.Name.ValueString()); err != nil {
			return v, fmt.Errorf("cannot protect the VM that owns the volume: %w", err)
		}
	}
	v = actual.HeldVolume
	// The holder migrates while the volume is on a shared storage, which may be before or after a move.
	if moves(plan, state) && isOnSharedStorage(ctx, client, state) {
		if v.Holder, err = migrateHolder(ctx, client, v.Holder, plan, state); err != nil {
			return v, err
		}
	}
	if moves(plan, state) {
		if v, err = move(ctx, client, v, plan, diags); err != nil {
			return v, err
		}
	}
	if resizes {
		if err := volumes.GrowVolume(ctx, client, v, plan.size()); err != nil {
			return v, fmt.Errorf("grow it: %w", err)
		}
	}
	v.Holder, err = migrateHolder(ctx, client, v.Holder, plan, state)
	return v, err
}

// migrateHolder migrates a holder if the plan changes its node, and returns it.
func migrateHolder(ctx context.Context, client *proxmox.Client, holder proxmox.Guest, plan, state *model) (proxmox.Guest, error) {
	node := plan.Node.ValueString()
	if plan.Node.Equal(state.Node) || node == holder.Node {
		return holder, nil
	}
	_, err := lifecycle.Migrate(ctx, client, holder, nil, node, "", lifecycle.PowerOptions{})
	holder.Node = node
	return holder, err
}

// Delete deletes the volume unless a guest uses it. It succeeds if the volume is already gone.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	diags := &resp.Diagnostics
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, diags)
	if client == nil {
		return
	}
	destroyedNames.Delete(r.Data.Facts, state.String())
	r.Data.Run().RecordWork(ctx, int(state.HolderVMID.ValueInt64()))
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts.Delete, r.Data.Timeouts.Delete, diags)
	defer cancel()
	ref := state.reference(ctx, req.Private, diags)
	defer r.Data.Volumes().LockHolder(ref.holder.VMID)()
	wasMissing := plannedMissing.Get(ctx, req.Private, diags)
	v, err := locate(ctx, client, &state, ref)
	if errors.Is(err, errNoHolder) && !isUnusedLeftover(ctx, client, &state, ref.holder) {
		v, err = r.locateWithHolder(ctx, &state, ref, ref.holder.Node)
	} else if errors.Is(err, errNoHolder) {
		err = errGone
	}
	switch {
	case errors.Is(err, errGone):
		addDeleteError(diags, &state, finishDeletion(ctx, client, ref.holder))
		if !diags.HasError() {
			warnOfOrphans(ctx, client, &state, ref.holder, err, diags)
		}
		return
	case err == nil && v.Holder.UID == "":
		err = errUnmarked
	case err == nil && wasMissing:
		err = checkStillMissing(ctx, client, v)
	}
	if err == nil {
		err = volumes.DeleteVolume(ctx, client, v)
	}
	addDeleteError(diags, &state, err)
	if err == nil {
		warnOfRemainder(v, diags)
	}
}

// checkStillMissing returns an error if a volume that is replaced because it was missing is back.
func checkStillMissing(ctx context.Context, client *proxmox.Client, v volumes.HeldVolume) error {
	listed, err := client.View.Disk(ctx, v.Holder.Node, v.ID())
	if err == nil && !listed.Missing {
		return fmt.Errorf("%s was missing during the plan, but exists again. Nothing was deleted: plan again", v.ID())
	}
	return err
}
