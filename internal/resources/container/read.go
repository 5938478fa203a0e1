package container

import (
	"context"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/resources/container/ctplan"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Read refreshes the state. A deleted container is removed from it, unless a holder has its
// volumes. One that cannot be read right now keeps its prior state.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	ctx, f, cancel := r.resourceFor(req.State.Raw).BeginRead(ctx, req, resp)
	defer cancel()
	if f == nil {
		return
	}
	if f.Gone() {
		readGone(ctx, f, resp)
		return
	}
	state := f.Read(ctx)
	if hidesEnvironment(ctx, f) {
		state.Values["environment"] = f.State.Values["environment"]
	}
	if ctmodel.IsTemplate(state) {
		f.ReadTemplatePlace(ctx, state)
	}
	if f.Importing {
		// The empty string stands for the template, which PVE does not record.
		state.Values["template"] = types.StringValue("")
	}
	unprivileged := f.Inspection.Config.Get("unprivileged") == "1"
	isOmittedDefault := unprivileged && settings.IsNull(state.Values["unprivileged"])
	if !isOmittedDefault {
		state.Values["unprivileged"] = types.BoolValue(unprivileged)
	}
	if marker, _ := f.Inspection.Config.Marker(); awaitsVolumes(ctx, f) || marker.IsBuilding() {
		guests.SetUnprovisioned(state)
	}
	ctmodel.PrivateSetup.SetOrDrop(ctx, f.Private, ctmodel.SetupStageOf(f.Inspection.Config), f.Diags)
	f.RecordSnapshotted(ctx, state)
	f.Save(ctx, state)
}

// hidesEnvironment reports whether the environment in the state may be missing only because the token lacks the
// privilege to see it.
func hidesEnvironment(ctx context.Context, f *guests.Refresh) bool {
	if settings.IsNull(f.State.Values["environment"]) || f.Inspection.Config.Wanted("env") != "" {
		return false
	}
	granted, err := f.Client.View.Permissions(ctx)
	return err != nil || !granted.Holds("/vms/"+strconv.Itoa(f.Guest.VMID), "VM.Config.Options")
}

// awaitsVolumes reports whether a holder appears to have volumes of this container, so that its reinstall
// must be finished.
func awaitsVolumes(ctx context.Context, f *guests.Refresh) bool {
	guest := f.Guest
	guest.Node = f.Inspection.Node
	if named, _ := ctreinstall.MayHaveHolder(ctx, f.Client, guest); !named { // Without the node's list, the cluster's decides.
		return false
	}
	holders, _ := ctreinstall.Holders(ctx, f.Client, guest) // Another node being down must not fail the refresh.
	ctplan.WarnOfHeld(f.Client, f.State, holders, f.Diags)
	return len(holders) > 0
}

// readGone removes a deleted container from the state, unless a holder has its volumes, which means
// that a reinstall was not finished.
func readGone(ctx context.Context, f *guests.Refresh, resp *resource.ReadResponse) {
	holders, err := ctreinstall.Holders(ctx, f.Client, f.Guest)
	if err != nil {
		explain.AddError(f.Diags, "check whether an unfinished reinstall left volumes of "+ctmodel.Kind.Describe(f.State)+" in a temporary container", err)
		return
	}
	if len(holders) > 0 {
		operation := holders[0].Operation()
		being := " is being " + strings.TrimSuffix(operation, "e") + "ed"
		f.Diags.AddWarning("A container"+being,
			consequences.Capitalized(ctmodel.Kind.Describe(f.State))+being+", and does not exist at the moment. An earlier run did not finish the "+operation+". "+
				"Its volumes are in "+holders[0].Guest.String()+". The next apply resumes the "+operation+".")
		ctplan.WarnOfHeld(f.Client, f.State, holders, f.Diags)
		guests.SetUnprovisioned(f.State)
		f.State.Values["status"] = types.StringNull() // The status "gone" would force a replacement, which deletes the kept volumes.
		f.State.Save(ctx, &resp.State.Raw, f.Diags)
		return
	}
	if f.KeepForLeftovers(ctx) {
		return
	}
	f.Diags.AddWarning("A container is gone", f.GoneReason()+guests.RestoreRemedy)
	resp.State.RemoveResource(ctx)
}
