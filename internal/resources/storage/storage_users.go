package storage

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

const haveVolumesOn = "These guests have volumes on storage "

// blocksDeletion reports whether guests keep a storage from being deleted. Disabling it gives their volumes up.
func blocksDeletion(c *objects.Change) bool {
	return !c.IsRecreated() && !settings.IsFalse(c.State.Values["enabled"])
}

const giveUpStorage = "To delete the storage anyway, apply enabled = false to it first."

// ownersOfVolumes returns the guests with volumes on a storage that is deleted.
func ownersOfVolumes(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	effect := objects.Effect{
		Summary: "Guests cannot start or be destroyed without a deleted storage", Consequence: haveVolumesOn + c.State.Text("name"),
		Remedy: "Move their volumes to another storage first.",
		IfBlocked: "Without it, they could neither start nor move their volumes, so move those to another storage in an earlier apply. " +
			"A cloud-init drive moves with cloud_init.drive_storage. Unused volumes count too: move or delete those in Proxmox VE. " + giveUpStorage,
	}
	switch {
	case c.IsRecreated():
		effect.Summary = "Guests may not find their volumes on a replaced storage"
		effect.Remedy = "Add a second storage and move the disks there first, unless the new storage has the volumes under the same names, " +
			"as when only the server's address changes. No volume is copied."
	case c.Plan.Exists():
		effect.Remedy = "Proxmox VE cannot rename a storage. Add a second storage, and move their volumes there in an earlier apply."
	}
	effect.Remedy += " No data on the storage is deleted."
	if storageTypeOf(c.State) == "iscsi" {
		effect.IfBlocked = "Without it, they could not start. Remove their disks that have its LUNs. " + giveUpStorage
	}
	return ownersOf(ctx, c, blocksDeletion(c), func(proxmox.Volume) bool { return true }), effect
}

// usersOfISOImages returns the VMs that have an image or a seed of the storage in a drive. A VM could no longer delete its own seed.
func usersOfISOImages(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	name := c.State.Text("name")
	if found, _ := c.Current(ctx); !blocksDeletion(c) || !slices.Contains(strings.Split(found["content"], ","), "iso") { // The deletion reports an error.
		return nil, objects.Effect{}
	}
	use := inuse.WithVolumes(name + ":iso/")
	use.OnlyVMs = true
	use.MustLeaveFirst = func(config *guestconfig.Config) bool {
		marker, _ := config.Marker()
		storages, _ := c.Client.View.Storages(ctx, config.Node) // A storage that cannot be read may be dead.
		return bool(storages.Usable(name).Active) && slices.ContainsFunc(slices.Collect(maps.Values(config.CDROMs())), func(drive codec.Disk) bool {
			seed, isSeed := records.ParseSeed(drive.Volume)
			return isSeed && seed.Storage == name && seed.UID == marker.UID
		})
	}
	return use.Blockers(ctx, c, "ISO images on storage "+name, "Without its ISO images, they could not start. Eject those, and give a seed another seed.storage. "+giveUpStorage)
}

// borrowersOfFiles returns the guests that use a snippet of the storage, or a volume with another VMID in its name.
func borrowersOfFiles(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	if !blocksDeletion(c) || !mayHaveBorrowedFiles(ctx, c) {
		return nil, objects.Effect{}
	}
	name, use := c.State.Text("name"), volumeUse(c)
	isVolume := use.Refers
	hasSnippet := func(value string) bool { return strings.Contains("="+value, "="+name+":snippets/") }
	use.Refers = func(each run.Reference) bool {
		return isVolume(each) || (each.Device == inuse.Snippets && hasSnippet(each.Name))
	}
	use.Matches = func(config *guestconfig.Config) bool {
		isBorrowed := func(volid string) bool {
			return strings.HasPrefix(volid, name+":") && !codec.MayBelongTo(volid, config.VMID)
		}
		hasSnippets := hasSnippet(config.Current["cicustom"]) || hasSnippet(config.Current["hookscript"])
		return hasSnippets || slices.ContainsFunc(slices.Collect(maps.Values(config.Volumes())), isBorrowed)
	}
	return use.Blockers(ctx, c, "storage "+name, "Without its snippets or volumes, they could not start. Take those out of their configurations in an earlier apply. "+giveUpStorage)
}

// hasGuestVolumes has, by storage, whether [ownersOf] has last found any. Each check of a deletion calls that first.
var hasGuestVolumes runfacts.Map[string, bool]

// mayHaveBorrowedFiles saves reading all guests. The other checks of the deletion report the errors.
func mayHaveBorrowedFiles(ctx context.Context, c *objects.Change) bool {
	if found, _ := c.Current(ctx); slices.Contains(strings.Split(found["content"], ","), "snippets") {
		return true
	}
	has, isListed := hasGuestVolumes.Get(c.Client.Facts, c.State.Text("name"))
	return has || !isListed
}

func aclEntriesOfStorage(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	return inuse.ACLEntriesOf(ctx, c, "storage", func(line proxmox.Object) bool { return line["path"] == "/storage/"+c.State.Text("name") })
}

func poolsOfStorage(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	name := c.State.Text("name")
	pools, err := poolsWith(ctx, c.Client, name)
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check which pools have storage "+name, err)
	memberships := objects.Users("pool_storage", "pool", pools)
	for i := range memberships {
		memberships[i].Resource.ID += ":" + name
	}
	return memberships, objects.Effect{
		Summary:     "A deleted storage leaves its pools",
		Consequence: "Proxmox VE removes storage " + name + " from these pools",
		Remedy: "Add a new storage of the same name to them again, so that their users keep their access. " +
			"A proxmox_pool_storage does that in the next apply, or in this one if its replace_triggered_by names the storage.",
	}
}

func jobsOfStorage(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	if c.IsRecreated() {
		return nil, objects.Effect{}
	}
	name := c.State.Text("name")
	jobs, err := inuse.NamesWhere(ctx, c.Client, "/cluster/backup", "id", func(job proxmox.Object) bool { return job["storage"] == name })
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check which backup jobs use storage "+name, err)
	return objects.Users("backup_job", "backup job", jobs), objects.Effect{
		Summary: "Backup jobs fail without a deleted storage" + inuse.UnlessChanged, Consequence: "These jobs use storage " + name, Remedy: "Give them another storage.",
	}
}

// storagesOn returns the LVM storages whose base is on the storage.
func storagesOn(ctx context.Context, c *objects.Change) ([]objects.User, error) {
	names, err := inuse.NamesWhere(ctx, c.Client, storagesPath, "storage", func(other proxmox.Object) bool {
		return strings.HasPrefix(other["base"], c.State.Text("name")+":")
	})
	return objects.Users("storage", "storage", names), err
}

// poolsWith returns the pools that contain a storage and that the token can see. PVE returns
// members for one pool at a time.
func poolsWith(ctx context.Context, client *proxmox.Client, storage string) ([]string, error) {
	all, err := inuse.NamesWhere(ctx, client, "/pools", "poolid", func(each proxmox.Object) bool { return !records.IsReservation(each["poolid"]) })
	if err != nil {
		return nil, err
	}
	pools, err := proxmox.ReadAll(all, func(id string) (string, error) {
		found, err := client.View.List(ctx, "/pools", nil, url.Values{"poolid": {id}, "type": {"storage"}})
		switch {
		case apierrors.IsNotFound(err):
			return "", nil
		case len(found) == 1 && slices.ContainsFunc(proxmox.NestedObjects(found[0]["members"]), func(member proxmox.Object) bool { return member["storage"] == storage }):
			return id, nil
		}
		return "", err
	})
	return slices.DeleteFunc(pools, func(id string) bool { return id == "" }), err
}

// ownersOf returns the guests that own affected volumes on the storage. blocks is set if they keep it from being deleted.
func ownersOf(ctx context.Context, c *objects.Change, blocks bool, affected func(proxmox.Volume) bool) []objects.User {
	name := c.State.Text("name")
	volumes, unlistedOn, err := usedVolumes(ctx, c)
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check whether guests have volumes on storage "+name, err)
	hasGuestVolumes.Put(c.Client.Facts, name, len(volumes) > 0)
	var guests []objects.User
	twinned := c.Rechecks || (len(volumes) > 0 && hasTwin(ctx, c.Client, name)) // The apply may have deleted the twin.
	for _, volume := range volumes {
		if affected(volume) && (!twinned || mayReferTo(ctx, c.Client, volume)) {
			owner := ownerOf(volume)
			if blocks {
				owner.Blocker = blockerOf(ctx, c, volume)
			}
			guests = append(guests, owner)
		}
	}
	if c.Deletes && err == nil && len(unlistedOn) > 0 && holdsGuestVolumes(ctx, c) {
		guests = append(guests, guestsWithoutList(ctx, c, unlistedOn, blocks)...)
	}
	return guests
}

// ownerOf returns the guest that owns a volume. That of a proxmox_volume is its holder.
func ownerOf(volume proxmox.Volume) objects.User {
	owner := objects.Guest(int(volume.VMID), "")
	owner.Part = run.ResourceID{Type: "volume", ID: volume.VolID}
	return owner
}

// hasTwin reports whether another storage is built on the same directory, volume group or pool, and
// so may list the same volumes.
func hasTwin(ctx context.Context, client *proxmox.Client, name string) bool {
	configs, _ := client.View.StorageConfigs(ctx) // Without the list, all volumes count.
	at := slices.IndexFunc(configs, func(s proxmox.StorageConfig) bool { return s.Storage == name })
	return at >= 0 && slices.ContainsFunc(configs, func(s proxmox.StorageConfig) bool {
		own := configs[at]
		hasSameLocation := s.Path == own.Path && s.VolumeGroup == own.VolumeGroup && s.Pool == own.Pool
		return s.Storage != name && s.Type == own.Type && hasSameLocation
	})
}

// configOfOwner returns the configuration of a volume's owner, or nil if it cannot be read.
func configOfOwner(ctx context.Context, client *proxmox.Client, volume proxmox.Volume) *guestconfig.Config {
	owner, listed, err := client.View.Guest(ctx, int(volume.VMID))
	if err != nil || !listed {
		return nil
	}
	config, err := client.View.GuestConfig(ctx, guestconfig.Kind(owner.Type), owner.Node, owner.VMID)
	if err != nil {
		return nil
	}
	return config
}

// mayReferTo reports false if the owner of a volume is known not to name it by this storage.
func mayReferTo(ctx context.Context, client *proxmox.Client, volume proxmox.Volume) bool {
	config := configOfOwner(ctx, client, volume)
	return config == nil || config.RefersTo(volume.VolID)
}

// volumeUse describes the guests with volumes on the storage. A guest gives up a LUN without its storage.
func volumeUse(c *objects.Change) inuse.GuestUse {
	use := inuse.WithVolumes(c.State.Text("name") + ":")
	use.MustLeaveFirst = func(*guestconfig.Config) bool { return storageTypeOf(c.State) != "iscsi" }
	return use
}

// blockerOf returns the owner of a volume if it is known to refer to that volume, or else nil.
func blockerOf(ctx context.Context, c *objects.Change, volume proxmox.Volume) *objects.Blocker {
	config := configOfOwner(ctx, c.Client, volume)
	if config == nil || !config.RefersTo(volume.VolID) {
		return nil
	}
	return volumeUse(c).BlockerOf(config)
}

// holdsGuestVolumes reports whether the storage's content types allow the disks of VMs or the volumes of containers.
func holdsGuestVolumes(ctx context.Context, c *objects.Change) bool {
	found, _ := c.Current(ctx) // The deletion reports an error.
	content := strings.Split(found["content"], ",")
	return proxmox.AllowsContent(content, "images") || proxmox.AllowsContent(content, "rootdir")
}

// guestsWithoutList returns the guests on some nodes whose configurations refer to a volume on the storage.
func guestsWithoutList(ctx context.Context, c *objects.Change, nodes []string, blocks bool) []objects.User {
	name, use := c.State.Text("name"), volumeUse(c)
	use.OnNode = func(node string) bool { return slices.Contains(nodes, node) }
	use.Matches = func(config *guestconfig.Config) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(config.Volumes())), func(volid string) bool { return strings.HasPrefix(volid, name+":") })
	}
	if blocks {
		guests, _ := use.Blockers(ctx, c, "storage "+name, "")
		return guests
	}
	guests, _ := use.Find(ctx, c, "", "storage "+name, "")
	return guests
}
