package storage

import (
	"cmp"
	"context"
	"path"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// lossOfStorage returns what an update, or a replacement under the same name, takes from guests and backup jobs.
// Disabling a storage takes all of it, and gives them up.
func lossOfStorage(ctx context.Context, c *objects.Change) objects.Loss {
	enabled := c.Plan.Values["enabled"]
	mayBeDisabledLater := settings.IsUnknown(enabled) && !c.Deletes // The apply repeats the plan of an update.
	return objects.Loss{
		Object: isEnabled(c.State) && settings.IsFalse(enabled), Data: isRelocated(c), Content: removedContent(ctx, c),
		Nodes:      c.RemovedNodes(ctx, c.State.List("nodes"), c.Plan.List("nodes")),
		Snapshots:  c.Deletes && changesVolumeChains(ctx, c),
		IsAccepted: settings.IsFalse(enabled) || mayBeDisabledLater || !isEnabled(c.State),
	}
}

func isEnabled(d settings.Document) bool { return !settings.IsFalse(d.Values["enabled"]) }

// keepsUsers reports whether guests and backup jobs block the change.
func keepsUsers(c *objects.Change) bool { return isEnabled(c.State) && !c.Loss().IsAccepted }

// isReachableFor reports whether a guest can still move and delete its volumes after the change. A VM can if an update only
// removes content types. PVE mounts a container's volume to move it, which needs its content type.
func isReachableFor(c *objects.Change, guest *guestconfig.Config) bool {
	return guest.Kind == guestconfig.KindVM && !c.Deletes && !c.Loss().TakesAnywhere("")
}

// howToGiveUp returns the way out of the error about a storage that is in use.
func howToGiveUp(c *objects.Change) string {
	if c.Loss().Object {
		return "To delete the storage anyway, apply enabled = false to it first."
	}
	return "To change the storage anyway, as when its data has moved too, set enabled = false with the change, and enable it in the next apply."
}

// locations has, by type, the attributes that determine which volumes and files a storage has.
var locations = map[string][]string{
	"dir": {"path"}, "btrfs": {"path"}, "nfs": {"server", "export"}, "cifs": {"server", "share", "folder"}, "cephfs": {"folder", "file_system"},
	"lvm": {"volume_group"}, "lvmthin": {"volume_group", "thin_pool"}, "zfspool": {"pool"}, "rbd": {"pool", "namespace"}, "iscsi": {"target"},
}

// isRelocated reports whether the storage gets another type or location. An unknown value counts only in a replacement,
// which deletes the storage before the value is known.
func isRelocated(c *objects.Change) bool {
	kind := storageTypeOf(c.State)
	if storageTypeOf(c.Plan) != kind {
		return c.Deletes
	}
	before, after := settings.Fields(c.State.Values[kind]), settings.Fields(c.Plan.Values[kind])
	return slices.ContainsFunc(locations[kind], func(key string) bool {
		if settings.IsUnknown(after[key]) {
			return c.Deletes
		}
		return locationIn(before, key) != locationIn(after, key)
	})
}

// locationIn returns an attribute of [locations] in one spelling. Only an RBD storage can omit its pool.
func locationIn(fields map[string]attr.Value, key string) string {
	text := settings.TextOf(fields[key])
	if key == "pool" {
		return cmp.Or(text, "rbd")
	}
	return path.Clean(text)
}

// neededContent has the content types that guests and backup jobs depend on.
var neededContent = []string{"images", "rootdir", "iso", "snippets", "backup"}

// removedContent returns those of [neededContent] that the storage stops offering.
func removedContent(ctx context.Context, c *objects.Change) []string {
	planned := plannedStorage(c)["content"]
	isSame := !c.Deletes && settings.IsSame(c.Plan.Values["content"], c.State.Values["content"])
	if planned == "" || isSame {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(neededContent), func(each string) bool {
		return proxmox.AllowsContent(codec.SplitList(planned), each) || !offers(ctx, c, each)
	})
}

// offers reports whether the storage has a content type before the change.
func offers(ctx context.Context, c *objects.Change, content string) bool {
	current := c.State.List("content")
	if len(current) == 0 {
		found, _ := c.Current(ctx) // The update or deletion reports an error.
		current = codec.SplitList(found["content"])
	}
	return proxmox.AllowsContent(current, content)
}

// losesFiles reports whether the change takes files of a content type that guests can use until then.
func losesFiles(ctx context.Context, c *objects.Change, content string) bool {
	return c.Loss().TakesAnywhere(content) && isEnabled(c.State) && offers(ctx, c, content)
}
