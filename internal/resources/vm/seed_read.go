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

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/seedconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// readSeed looks whether the seed is in its drive and on the guest's node. One
// that is not is made again by the next apply.
func readSeed(ctx context.Context, f *guests.Refresh, state settings.Document) {
	values := guests.Wanted(f.Look.Config)
	held, ok := seedOf(ctx, state.Values["seed"], f.Diags)
	if !ok && f.Importing {
		findSeed(ctx, f, state, values)
		return
	}
	volid := held.VolumeID.ValueString()
	if !ok || volid == "" {
		return
	}
	image, err := seedconfig.Look(ctx, f.Client, f.Look.Node, volid)
	size, ctime := int64(image.Size), int64(image.CTime)
	note, problem := loadSeedNote(ctx, f.Private, f.Diags), ""
	unmoved := note.Node == f.Look.Node && note.CTime != 0
	switch {
	case err != nil:
		explain.AddWarning(f.Diags, "read the seed "+volid+"; its last known state is kept", err)
	case size == 0 && note.Node != "" && note.Node != f.Look.Node:
		problem = fmt.Sprintf("The VM moved from %s to %s, away from its seed", note.Node, f.Look.Node)
	case size == 0:
		problem = "The seed " + volid + " was deleted"
	case size != held.Size.ValueInt64(), unmoved && ctime != note.CTime:
		problem = "The seed " + volid + " was changed outside Terraform"
	case mediumIn(values[held.Slot.ValueString()]) != volid:
		problem = "The seed " + volid + " is not in its drive any more"
	}
	if problem == "" {
		if size != 0 && !unmoved {
			// On a shared storage it is wherever the guest is; the node that it was
			// uploaded to may be down when it is to be deleted.
			note.Node, note.CTime = f.Look.Node, ctime
			tfbase.SetPrivate(ctx, f.Private, privateSeed, note, f.Diags)
		}
		return
	}
	f.Diags.AddWarning(problem, "The next apply restores it.")
	// The state forgets the image, which may still be there: it is on the list of
	// what is to go.
	lost := seedImage{cmp.Or(note.Node, f.Look.Node), volid}
	if !slices.Contains(note.Outdated, lost) {
		note.Outdated = append(note.Outdated, lost)
		tfbase.SetPrivate(ctx, f.Private, privateSeed, note, f.Diags)
	}
	held.Lose()
	state.Values["seed"] = seedValue(ctx, state, held, f.Diags)
}

// checkDrives warns of configured images that are not on the guest's node: it
// would not start.
func checkDrives(ctx context.Context, f *guests.Refresh, state settings.Document) {
	drives := settings.Entries(state.Values["cdrom"])
	for _, slot := range slices.Sorted(maps.Keys(drives)) {
		volid := settings.TextOf(settings.Fields(drives[slot])["volume_id"])
		if volid == "" || volid == vmsettings.NoMedium {
			continue
		}
		size, err := seedconfig.Size(ctx, f.Client, f.Look.Node, volid)
		if err != nil || size != 0 {
			continue // What cannot be told is no reason to warn.
		}
		f.Diags.AddAttributeWarning(settings.At("cdrom").AtMapKey(slot), fmt.Sprintf("%s is not on node %s", volid, f.Look.Node),
			kind.Describe(state)+" refers to it and cannot start there. It was deleted, or the VM was migrated: "+
				"an image on a storage that is not shared has to be on the VM's own node.")
	}
}

// findSeed finds the seed of an imported guest. What is in it cannot be read,
// but its name tells: an unchanged configuration uploads nothing.
func findSeed(ctx context.Context, f *guests.Refresh, state settings.Document, values map[string]string) {
	for _, slot := range vmsettings.CDROMGroup.Slots.Found(values) {
		name, ok := seedconfig.ParseName(mediumIn(values[slot]))
		if !ok || name.UID != f.Guest.UID {
			continue
		}
		size, err := seedconfig.Size(ctx, f.Client, f.Look.Node, name.String())
		if err != nil || size == 0 {
			continue
		}
		found := seedModel{Model: seedconfig.NullModel(seedType(state)), Slot: types.StringValue(slot)}
		found.Storage = types.StringValue(name.Storage)
		found.Settle(name, "", size)
		state.Values["seed"] = seedValue(ctx, state, found, f.Diags)
		drives := settings.Entries(state.Values[vmsettings.CDROMGroup.Name])
		delete(drives, slot)
		state.Values[vmsettings.CDROMGroup.Name] = vmsettings.CDROMGroup.Mapping(drives)
		// What the template brought has no drive any more, and cannot be configured beside a seed.
		state.Values[vmsettings.CloudInitGroup.Name] = types.ObjectNull(vmsettings.CloudInitGroup.ObjectType().AttrTypes)
		return
	}
}

// heldSeed is the image that a state names. It is on the guest's node, unless another is
// noted.
func heldSeed(ctx context.Context, state settings.Document, node string, note seedNote, diags *diag.Diagnostics) (seedImage, bool) {
	held, ok := seedOf(ctx, state.Values["seed"], diags)
	return seedImage{cmp.Or(note.Node, node), held.VolumeID.ValueString()}, ok && held.VolumeID.ValueString() != ""
}

// seedsOf are the images of the guest of a state: the one in its drive, and those
// that were replaced.
func seedsOf(ctx context.Context, state settings.Document, node string, note seedNote, diags *diag.Diagnostics) []seedImage {
	held, ok := heldSeed(ctx, state, node, note, diags)
	if !ok || slices.Contains(note.Outdated, held) {
		return note.Outdated
	}
	return append(slices.Clip(note.Outdated), held)
}

// deleteSeeds deletes the images of a guest that is gone. One that another VM
// came to hold, as a copy of the guest does, is refused with its name.
func deleteSeeds(ctx context.Context, client *proxmox.Client, state settings.Document, note seedNote, diags *diag.Diagnostics) {
	known := seedsOf(ctx, state, state.Text("node"), note, diags)
	for _, each := range append(known, straysOf(ctx, client, state, known, diags)...) {
		users, err := otherUsers(ctx, client, each)
		if err == nil && len(users) > 0 {
			seedconfig.AddInUse(diags, each.VolID, users)
			continue
		}
		if err == nil {
			err = client.Storage.Delete(ctx, each.Node, each.VolID)
		}
		explain.AddError(diags, "delete the seed "+each.VolID+" of "+kind.Describe(state), err)
	}
}

// straysOf are images of the guest that no state knows: of a run that was killed
// before its upload was written into one, or of a tainted guest, whose private state
// the CLI keeps from its destruction. Their names have the guest's own uid.
func straysOf(ctx context.Context, client *proxmox.Client, state settings.Document, known []seedImage, diags *diag.Diagnostics) []seedImage {
	var strays []seedImage
	for _, place := range seedPlaces(ctx, state, known, diags) {
		images, err := client.Storage.Content(ctx, place.Node, place.Storage, "iso")
		if err != nil && !apierrors.IsNoStorage(err) {
			explain.AddWarning(diags, "look for seeds of "+kind.Describe(state)+" that an interrupted run left", err)
		}
		for _, image := range images {
			found, ok := seedconfig.ParseName(image.VolID)
			stray := seedImage{place.Node, image.VolID}
			if ok && found.UID == state.Text("uid") && !slices.Contains(known, stray) {
				strays = append(strays, stray)
			}
		}
	}
	return strays
}

type seedPlace struct{ Node, Storage string }

// seedPlaces are the storages where a guest's seeds are or were.
func seedPlaces(ctx context.Context, state settings.Document, known []seedImage, diags *diag.Diagnostics) []seedPlace {
	var places []seedPlace
	if held, ok := seedOf(ctx, state.Values["seed"], diags); ok && held.Storage.ValueString() != "" {
		places = append(places, seedPlace{state.Text("node"), held.Storage.ValueString()})
	}
	for _, each := range known {
		name, ok := seedconfig.ParseName(each.VolID)
		if place := (seedPlace{each.Node, name.Storage}); ok && !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	return places
}

// otherUsers are the VMs that hold an image of a guest that does not. The image
// is meant for nobody else, so that VMs on a node that is away do not keep it.
func otherUsers(ctx context.Context, client *proxmox.Client, held seedImage) ([]proxmox.VolumeUser, error) {
	users, err := seedconfig.Users(ctx, client, held.Node, held.VolID)
	if proxmox.IsUnasked(err) {
		err = nil
	}
	return users, err
}

// leavesSeeds reports whether a guest that is gone without this provider left
// images behind. They stay in the state, and with them the guest: the next apply
// or destroy deletes them. One that went along with the guest, to whoever has it
// now, is none.
func leavesSeeds(ctx context.Context, f *guests.Refresh) bool {
	known := seedsOf(ctx, f.State, f.State.Text("node"), loadSeedNote(ctx, f.Private, f.Diags), f.Diags)
	left := slices.DeleteFunc(append(known, straysOf(ctx, f.Client, f.State, known, f.Diags)...), func(each seedImage) bool {
		if f.Look.Config != nil && f.Look.Config.SlotOf(each.VolID) != "" {
			return true
		}
		_, exists, err := f.Client.Storage.Volume(ctx, each.Node, each.VolID)
		return err == nil && !exists || apierrors.IsNoStorage(err)
	})
	if len(left) == 0 {
		return false
	}
	var names []string
	for _, each := range left {
		names = append(names, each.VolID+" on "+each.Node)
	}
	f.Diags.AddWarning(kind.Describe(f.State)+" was deleted, but its seed still exists",
		strings.Join(names, "; ")+".\n\nThe VM stays in the state with the status \"gone\" until an apply replaces or destroys it, which deletes the seed.")
	return true
}
