package vm

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// readSeed checks that the seed is in its drive and on the guest's node. If it is not, the next
// apply recreates it.
func readSeed(ctx context.Context, f *guests.Refresh, state settings.Document) {
	values := guests.EffectiveValues(f.Inspection.Config)
	prior, ok := vmmodel.SeedOf(ctx, state.Values["seed"], f.Diags)
	if !ok && (f.Importing || state.Provisioned() || f.Inspection.Config.Update().IsOpen()) {
		findSeed(ctx, f, state, values)
		return
	}
	volid := prior.VolumeID.ValueString()
	if !ok || volid == "" {
		return
	}
	image, err := seedconfig.Lookup(ctx, f.Client, f.Inspection.Node, volid)
	size, ctime := int64(image.Size), int64(image.CTime)
	saved, problem := vmmodel.PrivateSeed.Get(ctx, f.Private, f.Diags), ""
	builtFor, unrevoked := saved.WasBuiltFor(f.State, prior), saved.UnrevokedIn(f.State, guests.PrivateCloudInit.Get(ctx, f.Private, f.Diags))
	if builtFor != saved.BuiltFor || len(unrevoked) != len(saved.Unrevoked) {
		saved.BuiltFor, saved.Unrevoked = builtFor, unrevoked
		vmmodel.PrivateSeed.Set(ctx, f.Private, saved, f.Diags)
	}
	unmoved := saved.Node == f.Inspection.Node && saved.CTime != 0
	switch {
	case err != nil:
		explain.AddWarningAs(f.Diags, "Cannot read the seed; its last known state is kept", "read the seed "+volid, err)
	case size == 0 && saved.Node != "" && saved.Node != f.Inspection.Node:
		problem = fmt.Sprintf("The VM moved from %s to %s, where its seed is not available", saved.Node, f.Inspection.Node)
	case size == 0:
		problem = whyUnlisted(ctx, f, prior.Storage.ValueString(), volid)
	case size != prior.Size.ValueInt64(), unmoved && ctime != saved.CTime:
		problem = "The seed " + volid + " was changed outside Terraform"
	case vmmodel.MediumIn(values[prior.Slot.ValueString()]) != volid:
		problem = "The seed " + volid + " is no longer in its drive"
	case len(vmmodel.SeedDrives(values, f.Guest.UID, state)) > 1:
		problem = "The VM has a seed in each of the drives " + strings.Join(vmmodel.SeedDrives(values, f.Guest.UID, state), ", ")
	}
	if problem == "" {
		if size != 0 && !unmoved {
			// On a shared storage, the image is available on the guest's current node. The node
			// that it was uploaded to may be down when it has to be deleted. On a local one, the
			// guest is back at an earlier copy.
			if saved.Node != "" && saved.Node != f.Inspection.Node && isLocal(ctx, f, prior.Storage.ValueString()) {
				saved.Defer(vmmodel.SeedImage{Node: saved.Node, VolID: volid})
			}
			saved.Forget(vmmodel.SeedImage{Node: f.Inspection.Node, VolID: volid})
			saved.Node, saved.CTime = f.Inspection.Node, ctime
			vmmodel.PrivateSeed.Set(ctx, f.Private, saved, f.Diags)
		}
		return
	}
	f.Diags.AddWarning("The VM's seed is missing or was changed",
		problem+". The next apply restores the VM's cloud-init seed.")
	// The image is dropped from the state but may still exist, so list it for deletion.
	lost := vmmodel.SeedImage{Node: cmp.Or(saved.Node, f.Inspection.Node), VolID: volid}
	if !slices.Contains(saved.Outdated, lost) {
		saved.Outdated = append(saved.Outdated, lost)
	}
	saved.LostDigest = prior.SHA256.ValueString()
	vmmodel.PrivateSeed.Set(ctx, f.Private, saved, f.Diags)
	prior.ClearImage()
	if name, ok := records.ParseSeed(volid); ok && name.UID != f.Guest.UID && !saved.Given {
		prior.InstanceID = restoredInstanceID(prior, state, values)
	}
	state.Values["seed"] = vmmodel.SeedValue(ctx, state, prior, f.Diags)
}

// whyUnlisted returns the reason that the VM's node does not list its seed.
func whyUnlisted(ctx context.Context, f *guests.Refresh, storage, volid string) string {
	config, isVisible, _ := f.Client.View.StorageConfig(ctx, storage) // The seed is missing either way.
	isOnNode := len(config.Nodes) == 0 || slices.Contains(config.Nodes, f.Inspection.Node)
	if isVisible && (!isOnNode || !slices.Contains(config.Content, "iso")) {
		return fmt.Sprintf("The seed %s is out of reach, because storage %s offers no ISO images on node %s. Undo that, or choose another seed.storage", volid, storage, f.Inspection.Node)
	}
	return "The seed " + volid + " was deleted"
}

// findStraySeeds makes the next apply delete the images that a killed update has uploaded, and that the VM does not have.
// They are on the storage of the state's seed, which the refresh has just listed, or on the one in the update's record.
func findStraySeeds(ctx context.Context, f *guests.Refresh, state settings.Document) {
	config := f.Inspection.Config
	storages := []string{config.Update().SeedStorage}
	if settings.TextOf(f.State.Seed()["volume_id"]) != "" {
		storages = append(storages, settings.TextOf(f.State.Seed()["storage"]))
	}
	if f.Inspection.Ownership != proxmox.Ours && !config.Update().OwesStart {
		return
	}
	for _, storage := range slices.Compact(storages) {
		if storage == "" || f.Importing || guests.PrivateImported.Get(ctx, f.Private, f.Diags) {
			continue
		}
		images, _ := f.Client.View.Files(ctx, config.Node, storage, "iso") // The next refresh searches again.
		for _, image := range seedsAmong(images, config.Node, f.Guest.UID) {
			saved := vmmodel.PrivateSeed.Get(ctx, f.Private, f.Diags)
			isListed := slices.ContainsFunc(saved.Outdated, func(each vmmodel.SeedImage) bool { return each.VolID == image.VolID })
			if !isListed && config.SlotOf(image.VolID) == "" && image.VolID != settings.TextOf(state.Seed()["volume_id"]) {
				saved.Defer(image)
				vmmodel.PrivateSeed.Set(ctx, f.Private, saved, f.Diags)
			}
		}
	}
}

// restoredInstanceID returns the instance ID of a VM that a restore has taken back to an earlier uid, from which the
// ID is derived. It is null unless the state's values give the seed that the VM's drive refers to.
func restoredInstanceID(prior vmmodel.SeedModel, state settings.Document, values map[string]string) types.String {
	prior.InstanceID = types.StringNull()
	for _, slot := range vmmodel.SeedDrives(values, state.UID(), state) {
		name, _ := records.ParseSeed(vmmodel.MediumIn(values[slot]))
		image, err := prior.Image(seedconfig.Context{
			Owner: name.UID, Scope: name.UID, HostName: state.Name(), MACs: guestnet.MACs(state), Former: seedconfig.Former{Model: prior.Model, Digest: name.Digest},
		})
		if err == nil && image.Digest == name.Digest {
			return tfbase.TextOrNull(image.InstanceID)
		}
	}
	return types.StringNull()
}

// isLocal reports whether a storage is known not to be shared.
func isLocal(ctx context.Context, f *guests.Refresh, storage string) bool {
	shared, err := f.Client.View.IsShared(ctx, f.Inspection.Node, storage)
	return err == nil && !shared
}

// checkDrives warns about configured images that are not on the guest's node, because the guest
// would not start.
func checkDrives(ctx context.Context, f *guests.Refresh, state settings.Document) {
	drives := state.CDROMs()
	for _, slot := range slices.Sorted(maps.Keys(drives)) {
		volid := settings.TextOf(settings.Fields(drives[slot])["volume_id"])
		if volid == "" || !vmsettings.IsImage(volid) {
			continue
		}
		size, err := seedconfig.Size(ctx, f.Client, f.Inspection.Node, volid)
		if err != nil || size != 0 {
			continue // Do not warn if the check fails.
		}
		f.Diags.AddAttributeWarning(settings.At("cdrom").AtMapKey(slot), "An image in a CD-ROM drive is not on the VM's node",
			fmt.Sprintf("%s is not on node %s. ", volid, f.Inspection.Node)+
				vmmodel.Kind.Describe(state)+" refers to this image and cannot start on that node. The image was deleted, or the VM was migrated: "+
				"an image on a storage that is not shared has to be on the VM's own node.")
	}
}

// findSeed finds a seed that the state lacks: that of an imported guest, or one that a failed apply has
// inserted. Its contents cannot be read, but its name identifies them, so an unchanged configuration
// uploads nothing.
func findSeed(ctx context.Context, f *guests.Refresh, state settings.Document, values map[string]string) {
	for _, slot := range vmsettings.CDROMGroup.Slots.Found(values) {
		name, ok := records.ParseSeed(vmmodel.MediumIn(values[slot]))
		isConfiguredImage := !f.Importing && state.CDROMs()[slot] != nil
		if !ok || name.UID != f.Guest.UID || isConfiguredImage {
			continue
		}
		size, err := seedconfig.Size(ctx, f.Client, f.Inspection.Node, name.String())
		if err != nil || size == 0 {
			continue
		}
		found := vmmodel.SeedModel{Model: seedconfig.NullModel(vmmodel.SeedType(state)), Slot: types.StringValue(slot)}
		found.Storage = types.StringValue(name.Storage)
		found.SetImage(name, "", size)
		state.Values["seed"] = vmmodel.SeedValue(ctx, state, found, f.Diags)
		if !f.Importing {
			// The private state may still have the node and time of a seed that was removed.
			saved := vmmodel.PrivateSeed.Get(ctx, f.Private, f.Diags)
			saved.Node, saved.CTime = f.Inspection.Node, 0
			vmmodel.PrivateSeed.Set(ctx, f.Private, saved, f.Diags)
			return
		}
		drives := settings.Entries(state.Values[vmsettings.CDROMGroup.Name])
		delete(drives, slot)
		state.Values[vmsettings.CDROMGroup.Name] = vmsettings.CDROMGroup.Mapping(drives)
		// The template's cloud-init settings no longer have a drive, and cannot be configured
		// together with a seed.
		state.Values[vmsettings.CloudInitGroup.Name] = types.ObjectNull(vmsettings.CloudInitGroup.ObjectType().AttrTypes)
		return
	}
}

// seedInState returns the image in a state. It is on the guest's node, unless the private state names
// another.
func seedInState(ctx context.Context, state settings.Document, node string, saved vmmodel.SeedPrivate, diags *diag.Diagnostics) (vmmodel.SeedImage, bool) {
	prior, ok := vmmodel.SeedOf(ctx, state.Values["seed"], diags)
	return vmmodel.SeedImage{Node: cmp.Or(saved.Node, node), VolID: prior.VolumeID.ValueString()}, ok && prior.VolumeID.ValueString() != ""
}

// seedsOf returns the images of the guest in a state: the one in its drive, and those that were
// replaced.
func seedsOf(ctx context.Context, state settings.Document, node string, saved vmmodel.SeedPrivate, diags *diag.Diagnostics) []vmmodel.SeedImage {
	prior, ok := seedInState(ctx, state, node, saved, diags)
	if !ok || slices.Contains(saved.Outdated, prior) {
		return saved.Outdated
	}
	return append(slices.Clip(saved.Outdated), prior)
}

// leavesSeeds reports whether a guest that was deleted outside Terraform left images behind. They
// stay in the state together with the guest, and the next apply or destroy deletes them. An image
// that the guest still uses under its new owner does not count.
func leavesSeeds(ctx context.Context, f *guests.Refresh) bool {
	known := seedsOf(ctx, f.State, f.State.Node(), vmmodel.PrivateSeed.Get(ctx, f.Private, f.Diags), f.Diags)
	left := slices.DeleteFunc(append(known, orphanedSeeds(ctx, f.Client, f.State, known, f.Diags)...), func(each vmmodel.SeedImage) bool {
		if f.Inspection.Config != nil && f.Inspection.Config.SlotOf(each.VolID) != "" {
			return true
		}
		_, exists, err := f.Client.Storage.Volume(ctx, each.Node, each.VolID)
		isDeleted := err == nil && !exists
		return isDeleted || apierrors.IsNoStorage(err)
	})
	if len(left) == 0 {
		return false
	}
	var names []string
	for _, each := range left {
		names = append(names, each.VolID+" on "+each.Node)
	}
	f.Diags.AddWarning("A VM was deleted, but its seed still exists",
		vmmodel.Kind.Describe(f.State)+" was deleted, but its seed still exists, or is on a storage that cannot be read: "+
			strings.Join(names, "; ")+".\n\nThe VM stays in the state with the status \"gone\" until an apply replaces or destroys it, which deletes the seed.")
	return true
}
