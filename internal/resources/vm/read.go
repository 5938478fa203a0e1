package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// Read refreshes the state. A deleted VM is removed from the state once its volumes, its seed and a reinstall's
// temporary clone are gone too. A VM that cannot be read at the moment keeps its previous state.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	ctx, f, cancel := r.BeginRead(ctx, req, resp)
	defer cancel()
	if f == nil {
		return
	}
	if f.Gone() {
		readGone(ctx, f, resp)
		return
	}
	state := f.Read(ctx)
	if f.Importing {
		fillImported(state, f.Inspection.Config)
	}
	state.SetStatus(shownStatus(state.Status(), state))
	unproven := warnOfUnprovenOldDisks(ctx, f)
	saveReinstallPrivate(ctx, f.Private, f.Inspection.Config, f.State, f.Diags, unproven...)
	saveImportedPassword(ctx, f)
	readInherited(ctx, f, state)
	readCloudInitDrive(state, f.Inspection.Config)
	readSeed(ctx, f, state)
	findStraySeeds(ctx, f, state)
	readDeferredSeeds(ctx, f)
	findReplacedCloudInitDrive(ctx, f, state)
	checkDrives(ctx, f, state)
	f.Save(ctx, state)
}

// readGone removes a deleted VM from the state, unless it has left something for a destroy to delete.
func readGone(ctx context.Context, f *guests.Refresh, resp *resource.ReadResponse) {
	if f.KeepForLeftovers(ctx) {
		return
	}
	f.Diags.AddWarning("A VM no longer exists", f.GoneReason()+guests.RestoreRemedy)
	needsDestroy := leavesSeeds(ctx, f) || vmmodel.LoadReinstalls(ctx, f.Private, f.Diags).Saved.Copies
	if !needsDestroy {
		resp.State.RemoveResource(ctx)
		return
	}
	f.State.SetStatus(guests.StatusGone)
	f.State.Save(ctx, &resp.State.Raw, f.Diags)
}

// shownStatus distinguishes a guest in which cloud-init is still working from one that is just
// running. The provider's default for wait_for does not count, because a refresh cannot know that it applies.
func shownStatus(status string, d settings.Document) string {
	if status == guests.PowerRunning && !d.Provisioned() && d.Text("wait_for") == vmsettings.WaitCloudInit {
		return vmsettings.StatusInstalling
	}
	return status
}

// findReplacedCloudInitDrive makes a leftover of the cloud-init drive that a killed apply has replaced
// with a seed. PVE does not delete it when a running VM's medium changes.
func findReplacedCloudInitDrive(ctx context.Context, f *guests.Refresh, state settings.Document) {
	slot := vmmodel.DriveInState(f.State).Slot
	hasNewSeed := settings.IsNull(f.State.Values["seed"]) && !settings.IsNull(state.Values["seed"])
	if slot != "" && hasNewSeed && vmmodel.DriveLocationOf(f.Inspection.Config).Slot == "" {
		f.AddLeftover(ctx, state, codec.VolumeIn(settings.TextOf(f.State.Devices()[slot])))
	}
}
