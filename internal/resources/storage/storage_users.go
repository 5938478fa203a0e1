package storage

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// ownersOfVolumes returns the guests that lose their own volumes on a storage.
func ownersOfVolumes(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	effect := objects.Effect{
		Summary: summaryOfLoss(c), Consequence: "These guests have volumes on storage " + c.State.Text("name"),
		Remedy: "Move their volumes to another storage first. No data on the storage is deleted.",
		IfBlocked: "Without it, they could neither start nor move their volumes, so move those to another storage in an earlier apply. " +
			"A cloud-init drive moves with cloud_init.drive_storage. Unused volumes count too: move or delete those in Proxmox VE. " + howToGiveUp(c),
	}
	if c.Plan.Exists() && c.Plan.Text("name") != c.State.Text("name") {
		effect.Remedy = "Proxmox VE cannot rename a storage. Add a second storage, and move their volumes there in an earlier apply. No data on the storage is deleted."
	}
	if storageTypeOf(c.State) == "iscsi" {
		effect.IfBlocked = "Without it, they could not start. Remove their disks that have its LUNs. " + howToGiveUp(c)
	}
	if !c.Deletes && !takesVolumes(c.Loss()) { // A ZFS pool's deletion needs the list of each deleted storage.
		return nil, effect
	}
	return ownersOf(ctx, c), effect
}

func takesVolumes(loss objects.Loss) bool {
	return loss.TakesAnywhere("images") || loss.TakesAnywhere("rootdir")
}

func summaryOfLoss(c *objects.Change) string {
	if c.Deletes && !c.IsRecreated() {
		return "Guests cannot start or be destroyed without a deleted storage"
	}
	return "Guests lose access to their volumes on a changed storage"
}

// guestsWithFiles returns the guests of a use, which block the change unless the configuration gives them up.
func guestsWithFiles(ctx context.Context, c *objects.Change, use inuse.GuestUse, files, advice string) ([]objects.User, objects.Effect) {
	files += " on storage " + c.State.Text("name")
	advice = "Without those, they could not start. " + advice
	if keepsUsers(c) {
		return use.Blockers(ctx, c, files, "They use "+files+". "+advice+" "+howToGiveUp(c))
	}
	return use.Find(ctx, c, summaryOfLoss(c), files, advice)
}

// usersOfISOImages returns the VMs that lose an image or a seed in a drive. A VM could no longer delete its own seed.
func usersOfISOImages(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	if !losesFiles(ctx, c, "iso") {
		return nil, objects.Effect{}
	}
	name := c.State.Text("name")
	use := inuse.WithVolumes(name+isoDirectory).Losing(c.Loss(), "iso")
	use.OnlyVMs = true
	use.MustLeaveFirst = func(config *guestconfig.Config) bool {
		marker, _ := config.Marker()
		storages, _ := c.Client.View.Storages(ctx, config.Node) // A storage that cannot be read may be dead.
		return !isReachableFor(c, config) && bool(storages.Usable(name).Active) && slices.ContainsFunc(slices.Collect(maps.Values(config.CDROMs())), func(drive codec.Disk) bool {
			seed, isSeed := records.ParseSeed(drive.Volume)
			return isSeed && seed.Storage == name && seed.UID == marker.UID
		})
	}
	return guestsWithFiles(ctx, c, use, "ISO images", "Eject them, and give a seed another seed.storage.")
}

const isoDirectory = ":iso/"

// borrowersOfFiles returns the guests that lose a snippet of the storage, or a volume with another VMID in its name.
func borrowersOfFiles(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	loss, name := c.Loss(), c.State.Text("name")
	losesVolumes := takesVolumes(loss) && isEnabled(c.State) && mayHaveGuestVolumes(c)
	if !losesVolumes && !losesFiles(ctx, c, "snippets") {
		return nil, objects.Effect{}
	}
	use := volumeUse(c)
	isVolume := use.Refers
	hasSnippet := func(value string) bool { return strings.Contains("="+value, "="+name+":snippets/") }
	use.Refers = func(each run.Reference) bool {
		return (losesVolumes && isVolume(each)) || (each.Device == inuse.Snippets && loss.TakesAnywhere("snippets") && hasSnippet(each.Name))
	}
	use.Matches = func(config *guestconfig.Config) bool {
		isBorrowed := func(volid string) bool {
			return strings.HasPrefix(volid, name+":") && !codec.MayBelongTo(volid, config.VMID)
		}
		hasSnippets := hasSnippet(config.Current["cicustom"]) || hasSnippet(config.Current["hookscript"])
		hasVolumes := slices.ContainsFunc(slices.Collect(maps.Values(config.Volumes())), isBorrowed)
		return (hasSnippets && loss.TakesOn(config.Node, "snippets")) || (hasVolumes && losesItsVolumes(loss, config))
	}
	return guestsWithFiles(ctx, c, use, "snippets or the volumes of others", "Take them out of their configurations in an earlier apply.")
}

// hasGuestVolumes has, by storage, whether [ownersOf] has last found any. Each check of the dependents calls that first.
var hasGuestVolumes runfacts.Map[string, bool]

// mayHaveGuestVolumes saves reading all guests.
func mayHaveGuestVolumes(c *objects.Change) bool {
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

// ownersOf returns the guests whose volumes the change takes.
func ownersOf(ctx context.Context, c *objects.Change) []objects.User {
	name, loss := c.State.Text("name"), c.Loss()
	volumes, unlistedOn, err := usedVolumes(ctx, c)
	if !takesVolumes(loss) {
		return nil
	}
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check whether guests have volumes on storage "+name, err)
	hasGuestVolumes.Put(c.Client.Facts, name, len(volumes) > 0)
	var guests []objects.User
	twinned := c.Rechecks || (len(volumes) > 0 && hasTwin(ctx, c.Client, name)) // The apply may have deleted the twin.
	for _, volume := range volumes {
		if isTaken(ctx, c, volume) && (!twinned || mayReferTo(ctx, c.Client, volume)) {
			owner := ownerOf(volume)
			if keepsUsers(c) {
				owner.Blocker = blockerOf(ctx, c, volume)
			}
			guests = append(guests, owner)
		}
	}
	if err == nil && len(unlistedOn) > 0 && (offers(ctx, c, "images") || offers(ctx, c, "rootdir")) {
		guests = append(guests, guestsWithoutList(ctx, c, unlistedOn)...)
	}
	return guests
}

// isTaken reports whether the owner of a volume loses it. Some storages list every volume with the same content type, so
// the type of the owner decides.
func isTaken(ctx context.Context, c *objects.Change, volume proxmox.Volume) bool {
	if c.Loss().TakesEverywhere("") {
		return true
	}
	owner, isListed, _ := c.Client.View.Guest(ctx, int(volume.VMID))
	if !isListed {
		return c.Loss().TakesEverywhere(volume.Content)
	}
	return c.Loss().TakesOn(owner.Node, contentFor(guestconfig.Kind(owner.Type)))
}

// contentFor returns the content type that the volumes of a type of guest need.
func contentFor(kind guestconfig.Kind) string {
	if kind == guestconfig.KindVM {
		return "images"
	}
	return "rootdir"
}

func losesItsVolumes(loss objects.Loss, config *guestconfig.Config) bool {
	return loss.TakesOn(config.Node, contentFor(config.Kind))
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
	name := c.State.Text("name")
	use := inuse.WithVolumes(name + ":")
	isOnStorage := use.Refers
	use.Refers = func(each run.Reference) bool {
		return isOnStorage(each) && !strings.HasPrefix(each.Name, name+isoDirectory)
	}
	use.IsOfNode = len(c.Loss().Nodes) > 0
	use.MustLeaveFirst = func(config *guestconfig.Config) bool {
		return storageTypeOf(c.State) != "iscsi" && !isReachableFor(c, config)
	}
	return use
}

// referringOwner returns the configuration of the guest that is known to own a volume and to refer to it, or nil.
func referringOwner(ctx context.Context, client *proxmox.Client, volume proxmox.Volume) *guestconfig.Config {
	if config := configOfOwner(ctx, client, volume); config != nil && config.RefersTo(volume.VolID) {
		return config
	}
	return nil
}

// blockerOf returns the owner of a volume if it is known to refer to that volume, or else nil.
func blockerOf(ctx context.Context, c *objects.Change, volume proxmox.Volume) *objects.Blocker {
	config := referringOwner(ctx, c.Client, volume)
	if config == nil {
		return nil
	}
	return volumeUse(c).Losing(c.Loss(), contentFor(config.Kind)).BlockerOf(config)
}

// guestsWithoutList returns the guests on some nodes whose configurations refer to a volume that the change takes.
func guestsWithoutList(ctx context.Context, c *objects.Change, nodes []string) []objects.User {
	name, use := c.State.Text("name"), volumeUse(c)
	use.OnNode = func(node string) bool { return slices.Contains(nodes, node) }
	use.Matches = func(config *guestconfig.Config) bool {
		isOnStorage := func(volid string) bool { return strings.HasPrefix(volid, name+":") }
		return losesItsVolumes(c.Loss(), config) && slices.ContainsFunc(slices.Collect(maps.Values(config.Volumes())), isOnStorage)
	}
	guests, _ := guestsWithFiles(ctx, c, use, "volumes", "")
	return guests
}
