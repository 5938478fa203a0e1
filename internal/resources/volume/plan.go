package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// plannedPredecessor passes the volume's ID from the first plan of a replacement to the second, which has no
// state but the first plan's private state.
const plannedPredecessor tfbase.PlanField[string] = "predecessor"

// plannedMissing is set by the plan that replaces a missing volume, for the delete.
const plannedMissing tfbase.PlanField[bool] = "missing"

// ModifyPlan plans the computed attributes, and rejects changes that would fail or endanger data. A
// plan without changes makes no API call.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	diags := &resp.Diagnostics
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	var config, state model
	if !req.State.Raw.IsNull() {
		state = tfbase.Get[model](ctx, req.State, diags)
	}
	if !req.Plan.Raw.IsNull() {
		config = tfbase.Get[model](ctx, req.Config, diags)
	}
	switch {
	case diags.HasError():
	case req.Plan.Raw.IsNull():
		r.RecordDestroyed("volume", state.VolumeID.ValueString())
		r.rejectNewAddress(&state, &destroyedNames, &createdNames, diags)
		if r.Ready() && r.Data.RequireQuorum(ctx, diags) {
			r.checkDelete(ctx, &state, state.reference(ctx, req.Private, diags), diags)
		}
	case req.State.Raw.IsNull():
		plan := r.planCreate(ctx, config, req, diags)
		setPlan(ctx, resp, plan)
	default:
		plan := r.planUpdate(ctx, config, &state, req, resp)
		setPlan(ctx, resp, plan)
	}
}

// setPlan stores a plan. A format that is still null there is left to the storage.
func setPlan(ctx context.Context, resp *resource.ModifyPlanResponse, plan model) {
	if plan.Format.IsNull() && plan.VolumeID.IsUnknown() {
		plan.Format = types.StringUnknown()
	}
	resp.Diagnostics.Append(resp.Plan.Set(ctx, &plan)...)
}

// The names of the volumes that the run has yet to destroy, and to create or rename at another address.
var destroyedNames, createdNames runfacts.Set[string]

// rejectNewAddress adds a volume's name to one of these sets, and fails if the other has it. The CLI plans the two
// addresses in either order, and also in the refresh before a destroy.
func (r *Resource) rejectNewAddress(m *model, own, other *runfacts.Set[string], diags *diag.Diagnostics) {
	if !r.Ready() || !settings.IsKnown(m.Name) || r.Data.Command.Destroys {
		return
	}
	if own.Add(r.Data.Facts, m.String()); other.Has(r.Data.Facts, m.String()) {
		diags.AddError(fmt.Sprintf("Cannot give %s a new address without a moved block", m),
			"This plan destroys the volume with its data, and gives its name to a new or another volume. To keep the data, or before a destroy, add:\n\n"+
				"  moved {\n    from = <the old address>\n    to   = <the new address>\n  }\n\n"+
				"If a shorter list has shifted the indexes of count, move the volumes to keys of for_each. "+
				"To give up the data, choose another name, or remove the old volume in a separate apply first.")
	}
}

// claimName rejects a name that another volume in the configuration has.
func (r *Resource) claimName(m *model, claim run.VolumeClaim, diags *diag.Diagnostics) {
	if settings.IsKnown(m.Name) && r.Data.Volumes().Claim(m.String(), claim) != "" {
		diags.AddAttributeError(path.Root("name"), fmt.Sprintf("Two volumes have the name %q", m.Name.ValueString()),
			"The name identifies a volume after an interrupted apply. Give each volume its own name, for example with count.index or each.key.")
	}
}

// A new volume has nothing that identifies it, so each plan of one claims its name under a random ID.
// The CLI may plan a tainted volume twice, with a refresh in between.
var (
	// claimants has the ID of the last such plan by name.
	claimants runfacts.Map[string, string]
	// refreshedNames has the names whose volume was refreshed since.
	refreshedNames runfacts.Set[string]
)

// newClaimant returns the ID under which a new volume claims its name.
func (r *Resource) newClaimant(plan *model) string {
	facts, name := r.Data.Facts, plan.String()
	id, isPlanned := claimants.Get(facts, name)
	if !isPlanned || !refreshedNames.Has(facts, name) {
		id = records.NewUID()
	}
	claimants.Put(facts, name, id)
	refreshedNames.Delete(facts, name)
	return id
}

func (r *Resource) planCreate(ctx context.Context, plan model, req resource.ModifyPlanRequest, diags *diag.Diagnostics) model {
	plan.VolumeID, plan.HolderVMID, plan.UID, plan.Protected = types.StringUnknown(), types.Int64Unknown(), types.StringUnknown(), types.BoolValue(true)
	placed := !plan.Node.IsNull()
	if !placed {
		plan.Node = types.StringUnknown()
	}
	if !r.Ready() || !r.Data.RequireSetup(ctx, tfbase.NewGuest{}, diags) || !r.Data.RequireQuorum(ctx, diags) {
		return plan
	}
	old := plannedPredecessor.Get(ctx, req.Private, diags)
	r.claimName(&plan, run.VolumeClaim{By: cmp.Or(old, r.newClaimant(&plan))}, diags)
	if old != "" {
		r.checkReplaced(ctx, old, diags)
	} else {
		r.rejectNewAddress(&plan, &createdNames, &destroyedNames, diags)
	}
	if !placed {
		plan.Node = r.defaultNode(ctx, plan.Storage, diags)
	}
	storage, ok := r.checkStorage(ctx, &plan, diags)
	if ok && storage.Type != "" {
		r.warnUnguarded(ctx, &plan, diags)
	}
	r.Data.Volumes().Create(plan.Name.ValueString(), placeOn(storage, &plan))
	r.Data.PlanVMID(ctx, 0, diags)
	ids := r.Data.Client.IDs
	explain.AddError(diags, "find a VMID for the helper VM that will own "+plan.String(), cmp.Or(ids.CheckAvailable(ctx), ids.CheckAllowed(ctx)))
	if !placed && r.isStandIn(ctx, plan.Node.ValueString()) {
		plan.Node = types.StringUnknown()
	}
	return plan
}

// isStandIn reports whether [Resource.defaultNode] would choose another node if all were online. The apply then
// chooses again, because a node that the plan named would not hold if the other one were back.
func (r *Resource) isStandIn(ctx context.Context, node string) bool {
	if preferred := r.Data.Defaults.Node; preferred != "" {
		return node != preferred
	}
	nodes, _ := r.Data.Client.View.Nodes(ctx) // The choice has reported an error.
	return slices.ContainsFunc(nodes, func(other proxmox.Node) bool { return other.Node < node && !other.Online() })
}

// warnUnguarded warns if the token cannot keep bulk actions from a new holder.
func (r *Resource) warnUnguarded(ctx context.Context, plan *model, diags *diag.Diagnostics) {
	spec := volumes.VolumeSpec{Node: plan.Node.ValueString(), Storage: plan.Storage.ValueString(), Pool: r.Data.Defaults.Pool}
	if _, complete, err := volumes.NewGuards(ctx, r.Data.Client.Planned(), spec); err == nil && !complete {
		diags.AddWarning("A bulk action can start or migrate the holder VM of a volume",
			fmt.Sprintf("That can corrupt %s, or take it from the VM that uses it. To prevent it, the API token needs VM.Config.HWType on the holder VM "+
				"and, for a local storage, Mapping.Use on %s.", plan, records.GuardMappingPath))
	}
}

// defaultNode returns the provider's default node, or else the only node, or else the first node
// that has the storage if that is shared.
func (r *Resource) defaultNode(ctx context.Context, storage types.String, diags *diag.Diagnostics) types.String {
	if r.Data.Defaults.Node != "" {
		return types.StringValue(r.Data.NodeFor(ctx, r.Data.Defaults.Node, storage.ValueString()))
	}
	nodes, err := r.Data.Client.View.Nodes(ctx)
	explain.AddError(diags, "list the nodes", err)
	if err != nil || storage.IsUnknown() {
		return types.StringUnknown()
	}
	for _, node := range slices.SortedFunc(slices.Values(nodes), func(a, b proxmox.Node) int { return cmp.Compare(a.Node, b.Node) }) {
		if !node.Online() {
			continue
		}
		storages, _ := r.Data.Client.View.Planned().Storages(ctx, node.Node) // Another node may respond.
		if status := storages.Named(storage.ValueString()); len(nodes) == 1 || bool(status.Shared && status.Active) {
			return types.StringValue(node.Node)
		}
	}
	diags.AddAttributeError(path.Root("node"), "The volume needs a node",
		fmt.Sprintf("Storage %q is not shared or does not exist, so the provider cannot choose a node. Set node to the node of the VM that uses the volume, or set the provider's defaults.node.", storage.ValueString()))
	return types.StringUnknown()
}

// checkStorage checks the planned node, storage and format, and the token's privileges.
func (r *Resource) checkStorage(ctx context.Context, plan *model, diags *diag.Diagnostics) (proxmox.NodeStorage, bool) {
	client, node := r.Data.Client.Planned(), plan.Node.ValueString()
	if node == "" || plan.Storage.IsUnknown() || !clustercheck.CheckNode(ctx, client, node, path.Root("node"), diags) {
		return proxmox.NodeStorage{}, false
	}
	storages, err := client.View.Storages(ctx, node)
	if err != nil {
		explain.AddError(diags, "list the storages of node "+node, err)
		return proxmox.NodeStorage{}, false
	}
	storage, ok := clustercheck.FindStorage(ctx, client, storages, node, plan.Storage.ValueString(), "images", path.Root("storage"), diags)
	if !ok {
		return storage, false
	}
	if format := plan.Format.ValueString(); format != "" && storage.Type != "" && !slices.Contains(storage.Formats.Supported(), format) {
		diags.AddAttributeError(path.Root("format"), fmt.Sprintf("Storage %s does not support the format %s", storage.Storage, format),
			fmt.Sprintf("It is of type %s and supports %s. Remove the format attribute, or choose another storage.", storage.Type, strings.Join(storage.Formats.Supported(), ", ")))
	}
	use := tfbase.Use{Capability: "volume", Action: "manage " + plan.String(), Scope: privileges.Scope{"images": {storage.Storage}}}
	if settings.IsKnown(plan.HolderVMID) {
		use.Scope["vmid"] = []string{plan.HolderVMID.String()}
	} else if pool := r.Data.Defaults.Pool; pool != "" {
		use.Scope["pool"] = []string{pool}
	}
	return storage, use.Check(ctx, client, diags)
}

// updated returns the planned values of an existing volume.
func updated(config, state *model) model {
	plan := *state
	plan.Name, plan.Storage, plan.SizeGiB, plan.Timeouts, plan.Protected = config.Name, config.Storage, config.SizeGiB, config.Timeouts, types.BoolValue(true)
	if !config.Node.IsNull() {
		plan.Node = config.Node
	}
	if !config.Format.IsNull() || !config.Storage.Equal(state.Storage) { // Another storage has its own default.
		plan.Format = config.Format
	}
	if moves(&plan, state) {
		plan.VolumeID = types.StringUnknown()
	}
	if state.UID.IsNull() {
		plan.UID = types.StringUnknown()
	}
	return plan
}

func (r *Resource) planUpdate(ctx context.Context, config model, state *model, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) model {
	diags := &resp.Diagnostics
	plan := updated(&config, state)
	keepOutgrown(ctx, req.Private, &plan, state, diags)
	plannedPredecessor.Set(ctx, resp.Private, state.VolumeID.ValueString(), diags)
	if !r.Ready() {
		return plan
	}
	r.claimName(&plan, run.VolumeClaim{By: state.VolumeID.ValueString(), Held: plan.Name.Equal(state.Name)}, diags)
	if !plan.Name.Equal(state.Name) {
		r.rejectNewAddress(&plan, &createdNames, &destroyedNames, diags)
	}
	run.Managed.Add(r.Data.Facts, state.VolumeID.ValueString())
	r.keepImmovableHolder(ctx, &plan, state, diags)
	if updates := changesVolume(&plan, state) || !state.Protected.ValueBool(); updates && r.Data.RequireQuorum(ctx, diags) {
		r.planInPlace(ctx, &plan, state, state.reference(ctx, req.Private, diags), !config.Node.IsNull(), resp)
	}
	return plan
}

// keepImmovableHolder leaves the holder of a shared volume on its node if the token cannot migrate it.
// The volume works from any node, and after a bulk migration an error would block every plan.
func (r *Resource) keepImmovableHolder(ctx context.Context, plan, state *model, diags *diag.Diagnostics) {
	client, node := r.Data.Client.Planned(), state.Node.ValueString()
	if plan.Node.IsUnknown() || plan.Node.Equal(state.Node) {
		return
	}
	staysShared := plan.Storage.Equal(state.Storage) && isOnSharedStorage(ctx, client, state)
	if _, err := client.View.Permissions(ctx); err != nil || !staysShared || holderMigration(state).IsGranted(ctx, client) {
		return
	}
	diags.AddAttributeWarning(path.Root("node"), "The holder VM of a volume is not migrated",
		fmt.Sprintf("VM %d, which owns %s, is on %s, perhaps after a bulk migration, and the API token lacks VM.Migrate to move it to %s. "+
			"The storage is shared, so the volume stays usable. Remove node or set it to %[3]q, or grant that privilege.",
			state.HolderVMID.ValueInt64(), state, node, plan.Node.ValueString()))
	plan.Node = state.Node
}

func isOnSharedStorage(ctx context.Context, client *proxmox.Client, state *model) bool {
	storages, _ := client.View.Storages(ctx, state.Node.ValueString()) // The checks of the update report what cannot be read.
	return bool(storages.Named(state.Storage.ValueString()).Shared)
}

func holderMigration(state *model) tfbase.Use {
	return tfbase.Use{Capability: "vm.migrate", Action: "migrate the helper VM that owns " + state.String(), Scope: privileges.Scope{"vmid": {state.HolderVMID.String()}}}
}

// planInPlace reads the volume. It plans the replacement of one that is missing or has only
// leftovers, and otherwise checks the update.
func (r *Resource) planInPlace(ctx context.Context, plan, state *model, ref reference, isPlaced bool, resp *resource.ModifyPlanResponse) {
	diags := &resp.Diagnostics
	v, err := locate(ctx, r.Data.Client, state, ref)
	if errors.Is(err, errNoHolder) {
		r.planHolder(ctx, plan, state, isPlaced, diags)
		return
	}
	if errors.Is(err, errGone) {
		if left, _ := leftovers(ctx, r.Data.Client, ref.holder); len(left) > 0 { // Otherwise err is reported.
			plan.VolumeID = types.StringUnknown()
			resp.RequiresReplace.Append(path.Root("volume_id"))
			return
		}
	}
	if err == nil {
		err = r.Data.Client.Gate.CheckRange(ref.holder)
	}
	if err != nil {
		explain.AddError(diags, "update "+state.String(), err)
		return
	}
	actual, err := volumes.ReadVolume(ctx, r.Data.Client, v)
	switch {
	case actual.Missing && state.Protected.ValueBool(): // A refresh that finds it missing clears that.
		diags.AddError("Cannot update "+state.String()+": it has changed since the plan",
			fmt.Sprintf("The storage no longer has %s. If the storage is not mounted, mount it. Otherwise plan again, without -refresh=false or -minimal-refresh, "+
				"to replace the volume with an empty one.", state.VolumeID.ValueString()))
	case actual.Missing:
		plan.VolumeID = types.StringUnknown()
		resp.RequiresReplace.Append(path.Root("volume_id"))
		plannedMissing.Set(ctx, resp.Private, true, diags)
	case err != nil && !plan.SizeGiB.Equal(state.SizeGiB):
		explain.AddAttributeError(diags, path.Root("size_gib"), "read the size of "+state.String(), err)
	default:
		r.checkUpdate(ctx, plan, state, actual, diags)
	}
}

// checkUpdate checks an in-place update.
func (r *Resource) checkUpdate(ctx context.Context, plan, state *model, actual volumes.VolumeState, diags *diag.Diagnostics) {
	client, v := r.Data.Client.Planned(), actual.HeldVolume
	if actual.Started {
		tfbase.Use{Capability: "vm.stop", Action: "stop the holder VM of " + state.String(), Scope: privileges.Scope{"vmid": {state.HolderVMID.String()}}}.Check(ctx, client, diags)
	}
	if backup, _ := v.Disk.Get("backup"); v.Holder.UID == "" || backup != "0" {
		diags.AddWarning("The VM that owns the volume is marked and protected by this apply",
			fmt.Sprintf("%s becomes the holder VM of %s: a protected VM that only owns the volume and never starts. From then on, the holder's backups exclude the volume: back up the "+
				"VM that uses the volume instead.", v.Holder, v.ID()))
	}
	storage, ok := r.checkStorage(ctx, plan, diags)
	if ok && !plan.Node.Equal(state.Node) {
		if !bool(storage.Shared) && !isOnSharedStorage(ctx, client, state) {
			diags.AddAttributeError(path.Root("node"), fmt.Sprintf("Cannot move %s to another node: its storage is local", state),
				fmt.Sprintf("Its data is on storage %s of node %s. Set node = %[2]q, or move the volume to a shared storage. If its holder, VM %d, was migrated outside Terraform, migrate it "+
					"back to %s instead; a running VM there may still have the deleted volume open, so first copy the data that it wrote since.",
					state.Storage.ValueString(), state.Node.ValueString(), v.Holder.VMID, plan.Node.ValueString()))
		}
		holderMigration(state).Check(ctx, client, diags)
	}
	if moves(plan, state) && !diags.HasError() {
		r.planMove(ctx, plan, state, v, storage, diags)
	}
	if settings.IsKnown(plan.SizeGiB) && !plan.SizeGiB.Equal(state.SizeGiB) {
		checkGrowth(ctx, client, v, plan, state, diags)
	}
}

// checkGrowth rejects shrinking a volume, and resizing one that another running guest has open.
func checkGrowth(ctx context.Context, client *proxmox.Client, v volumes.HeldVolume, plan, state *model, diags *diag.Diagnostics) {
	here, actual := path.Root("size_gib"), state.size()
	if v.Disk.Size != nil {
		actual = *v.Disk.Size
	}
	if plan.size() < actual && !actual.Satisfies(plan.size()) {
		diags.AddAttributeError(here, fmt.Sprintf("Cannot shrink %s", state),
			fmt.Sprintf("Its size is %s, and Proxmox VE cannot shrink a volume. Set size_gib to at least %v. "+
				"For a smaller one, also add a new proxmox_volume, and copy the data inside the guest.", actual, settings.InGiB(actual))+explain.TaintRemedy("volume"))
		return
	}
	_, err := volumes.ResizingUser(ctx, client, v)
	explain.AddAttributeError(diags, here, "grow "+state.String(), err)
	clustercheck.WarnUnseenUsers(ctx, client, v.ID(), "growing it while that guest runs can corrupt its data", diags)
}

var errUnmarked = errors.New("its holder VM, the stopped VM that owns it, has no marker in its notes. Apply once with the volume in the configuration, which writes " +
	"the marker, or remove the volume from the Terraform state")

// checkDelete rejects deleting a volume that a guest uses and will keep using.
func (r *Resource) checkDelete(ctx context.Context, state *model, ref reference, diags *diag.Diagnostics) {
	v, err := locate(ctx, r.Data.Client, state, ref)
	switch {
	case errors.Is(err, errGone):
		return
	case errors.Is(err, errNoHolder):
		err = r.checkUsers(ctx, volumes.HeldVolume{Holder: ref.holder, Disk: codec.Disk{Volume: state.VolumeID.ValueString()}}, diags)
	case err == nil && v.Holder.UID == "":
		err = errUnmarked
	case err == nil:
		err = r.checkUsers(ctx, v, diags)
		if copies := v.OldCopies(); len(copies) > 0 {
			diags.AddWarning("Old copies of a volume are deleted with it: "+state.String(),
				fmt.Sprintf("Moving %s left these unused disks of its holder VM: %s.", state, strings.Join(copies, ", ")))
		}
		warnOfRemainder(v, diags)
	}
	addDeleteError(diags, state, err)
}

// warnOfRemainder warns of a holder that outlives its last volume.
func warnOfRemainder(v volumes.HeldVolume, diags *diag.Diagnostics) {
	if others := v.VolumesKeepingHolder(); len(others) > 0 {
		diags.AddWarning("The holder VM of a deleted volume is kept",
			fmt.Sprintf("%s also owns %s, which Terraform does not manage. If you do not need that data, turn off the VM's protection and remove it in Proxmox VE.",
				v.Holder, strings.Join(others, ", ")))
	}
}

// checkReplaced is [Resource.checkDelete] for a replacement that the user requested.
func (r *Resource) checkReplaced(ctx context.Context, volid string, diags *diag.Diagnostics) {
	v, err := volumes.LookUpVolume(ctx, r.Data.Client, volid)
	if err == nil { // Otherwise it is already gone, or the deletion reports the error.
		addDeleteError(diags, &model{Name: types.StringValue(v.Name)}, r.checkUsers(ctx, v, diags))
	}
}

// checkUsers fails if the volume has users that this run is certain to keep. A managed guest may be
// destroyed first. If it is not, its own plan fails, or the apply if the guest has no plan.
func (r *Resource) checkUsers(ctx context.Context, v volumes.HeldVolume, diags *diag.Diagnostics) error {
	users, err := volumes.VolumeUsers(ctx, r.Data.Client, v)
	if err != nil {
		return err
	}
	clustercheck.WarnUnseenUsers(ctx, r.Data.Client, v.ID(), "that guest loses the volume and its data", diags)
	kept := r.Data.Volumes().Delete(v.ID())
	users = slices.DeleteFunc(users, func(user volumes.VolumeUser) bool { return r.Data.Run().Guest(user.Guest.VMID).IsRemoved })
	isUnmanaged := func(user volumes.VolumeUser) bool { return user.Guest.UID == "" }
	hasKeptUser := kept && len(users) > 0
	if hasKeptUser || slices.ContainsFunc(users, isUnmanaged) {
		return &volumes.VolumeInUseError{Volume: v.ID(), Users: users}
	}
	return nil
}

func addDeleteError(diags *diag.Diagnostics, state *model, err error) {
	inUse, isInUse := errors.AsType[*volumes.VolumeInUseError](err)
	if !isInUse {
		explain.AddError(diags, "delete "+state.String(), err)
		return
	}
	diags.AddError(fmt.Sprintf("Cannot delete %s: it is in use", state),
		inUse.Error()+". Detach the volume and delete the snapshots that refer to it in a separate apply first, or destroy the guest that uses it too.")
}

// changesVolume reports whether the plan renames, resizes or moves the volume.
func changesVolume(plan, state *model) bool {
	isRelocated := !plan.Node.Equal(state.Node) || moves(plan, state)
	return !plan.Name.Equal(state.Name) || !plan.SizeGiB.Equal(state.SizeGiB) || isRelocated
}
