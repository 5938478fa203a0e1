package vm

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// leftSeeds has the images that destroyed VMs have left on offline nodes, by the VMs' names. The CLI
// passes nothing from a destroyed VM to its replacement.
var leftSeeds runfacts.Map[string, []vmmodel.SeedImage]

// deleteSeeds deletes the images of a deleted guest. If another VM uses an image, such as a copy of
// the guest, it fails with an error that names that VM. An image on an offline node stays.
func deleteSeeds(ctx context.Context, d *guestapply.Deletion, saved vmmodel.SeedPrivate) {
	known := seedsOf(ctx, d.State, d.State.Node(), saved, d.Diags)
	var left []vmmodel.SeedImage
	for _, each := range append(known, orphanedSeeds(ctx, d.Client, d.State, known, d.Diags)...) {
		users, err := deleteIfUnused(ctx, d.Client, each)
		switch {
		case len(users) > 0:
			seedconfig.AddInUse(d.Diags, each.VolID, users)
		case apierrors.OfflineNode(err) != "":
			left = append(left, each)
			seedconfig.WarnLeft(d.Diags, each.Node, each.VolID,
				" If this apply goes on to create a VM with the same name, you need not do that: the first apply after the node is back deletes the seed.")
		case apierrors.IsDeletedStorage(err):
			d.Diags.AddWarning("A seed stays on a deleted storage", "If the storage's files still exist, delete "+each.VolID+" there, because it may contain secrets.")
		default:
			explain.AddError(d.Diags, "delete the seed "+each.VolID+" of "+vmmodel.Kind.Describe(d.State), err,
				"The VM is already destroyed. Apply again, which deletes the seed and creates any replacement.")
		}
	}
	if len(left) > 0 {
		earlier, _ := leftSeeds.Get(d.Client.Facts, d.State.Name())
		leftSeeds.Put(d.Client.Facts, d.State.Name(), slices.Concat(earlier, left))
	}
}

// inheritLeftoverSeedImages records the seed images that the replaced VM has left as leftovers of the new VM.
func (s *seedWork) inheritLeftoverSeedImages() {
	left, _ := leftSeeds.Get(s.Client.Facts, s.Plan.Name())
	for _, each := range left {
		s.saved.Defer(each)
	}
}

// deleteIfUnused deletes an image which its own guest no longer uses, or returns the other VMs that use
// it.
func deleteIfUnused(ctx context.Context, client *proxmox.Client, image vmmodel.SeedImage) ([]proxmox.VolumeUser, error) {
	if users, err := otherUsers(ctx, client, image); err != nil || len(users) > 0 {
		return users, err
	}
	return nil, client.Storage.Delete(ctx, image.Node, image.VolID)
}

// otherUsers returns the other VMs that use an image which its own guest no longer uses. The image
// is not meant for any other VM, so VMs on an unreachable node are ignored.
func otherUsers(ctx context.Context, client *proxmox.Client, prior vmmodel.SeedImage) ([]proxmox.VolumeUser, error) {
	users, err := seedconfig.Users(ctx, client, prior.Node, prior.VolID)
	if proxmox.IsUncheckedVMs(err) {
		err = nil
	}
	return users, err
}

// deleteInheritedSeeds deletes the images that were kept only for a restored VM that is now deleted. Such
// an image has the uid of another managed VM; that of a proxmox_seed_iso does not.
func deleteInheritedSeeds(ctx context.Context, d *guestapply.Deletion) {
	if !guests.IsRestored(d.State) {
		return
	}
	drives := map[string]string{}
	for slot, device := range d.State.Devices() {
		drives[slot] = settings.TextOf(device)
	}
	for _, name := range vmmodel.InheritedSeeds(drives, d.State.UID(), d.State) {
		err := deleteInheritedSeed(ctx, d.Client, name.UID, vmmodel.SeedImage{Node: d.State.Node(), VolID: name.String()})
		explain.AddWarningAs(d.Diags, "Cannot delete the outdated seed", "delete the outdated seed "+name.String(), err)
	}
}

func deleteInheritedSeed(ctx context.Context, client *proxmox.Client, uid string, image vmmodel.SeedImage) error {
	owner, found, err := client.View.VMWithUID(ctx, uid)
	if !found {
		return err
	}
	snapshots, err := client.VMs.SnapshotsByVolume(ctx, owner.Node, owner.VMID)
	if err != nil || len(snapshots[image.VolID]) > 0 {
		return err
	}
	_, err = deleteIfUnused(ctx, client, image)
	return err
}

// readDeferredSeeds finds out which deferred images can be deleted now, and forgets those that are gone.
func readDeferredSeeds(ctx context.Context, f *guests.Refresh) {
	saved := vmmodel.PrivateSeed.Get(ctx, f.Private, f.Diags)
	if len(saved.Deferred) == 0 {
		return
	}
	var gone []vmmodel.SeedImage
	for i := range saved.Deferred {
		each := &saved.Deferred[i]
		each.Due = false
		if seedconfig.IsOffline(ctx, f.Client, each.Node) || isStillUsed(ctx, f.Client, *each) {
			continue
		}
		size, err := seedconfig.Size(ctx, f.Client, each.Node, each.VolID)
		if each.Due = size > 0; err == nil && size == 0 {
			gone = append(gone, each.SeedImage)
		}
	}
	for _, each := range gone {
		saved.Forget(each)
	}
	vmmodel.PrivateSeed.Set(ctx, f.Private, saved, f.Diags)
}

// isStillUsed reports whether the VM that kept an image from being deleted has it in a drive, or may.
func isStillUsed(ctx context.Context, client *proxmox.Client, image vmmodel.DeferredSeed) bool {
	user, listed, err := client.View.Guest(ctx, image.User)
	if err != nil || !listed {
		return err != nil
	}
	config, err := client.View.GuestConfig(ctx, vmmodel.Kind.Kind, user.Node, user.VMID)
	return err != nil || config.SlotOf(image.VolID) != ""
}
