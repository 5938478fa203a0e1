package ctplan

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// planAsTemplate plans whether the container is a template.
func (d *containerDraft) planAsTemplate() {
	config := d.Config.Values[ctmodel.AsTemplate]
	d.Plan.Values[ctmodel.AsTemplate] = config
	switch {
	case config.IsUnknown():
		d.Diags.AddAttributeError(settings.At(ctmodel.AsTemplate), "as_template must be known in the plan", "It decides whether the container's VMID comes from vmid_range or template_range. Set it to true or false.")
	case d.State.Exists() && ctmodel.IsTemplate(d.Config) != ctmodel.IsTemplate(d.State):
		d.Replaces.Append(settings.At(ctmodel.AsTemplate))
	}
}

// planTemplateVolumes forces replacement of a template whose volumes would change, because its
// linked clones share them.
func (d *containerDraft) planTemplateVolumes() {
	if !ctmodel.IsTemplate(d.State) || d.Unfinished() {
		return
	}
	if d.HasUnknown("root_volume") || d.HasUnknown(ctmodel.MountGroup.Name) {
		d.Diags.AddWarning("A value is unknown until apply, and may force replacement",
			"A volume of "+ctmodel.Kind.Describe(d.State)+" is unknown, and this plan keeps the template. If it turns out to differ, the apply fails, and the next plan replaces the template.")
	}
	if len(d.Removed(ctmodel.MountGroup.Name)) > 0 {
		d.Replaces.Append(settings.At(ctmodel.MountGroup.Name))
	}
	for slot, size := range ctmodel.VolumeValues(d.Config, "size_gib") {
		actual := codec.ParseMount(deviceOf(d.Change, slot))
		resizes := settings.IsKnown(size) && actual.Size != nil && !actual.Size.Satisfies(settings.BytesOf(size))
		if resizes || changesStorage(d.Change, slot) || deviceOf(d.Change, slot) == "" {
			d.Replaces.Append(ctmodel.VolumeAt(slot))
		}
	}
}

// expectsTemplate reports whether this run creates a template with the VMID.
func expectsTemplate(c *guestplan.Change, vmid int) bool {
	return c.Data.Run().Guest(vmid).Template.IsExpected
}

// checkAsTemplate rejects settings that a template cannot have.
func checkAsTemplate(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !ctmodel.IsTemplate(c.Config) {
		return
	}
	refuse := func(name, reason string) {
		f.AddAttributeError(settings.At(name), fmt.Sprintf("A container template cannot have %s", name), reason+" Remove the attribute, or set it on the clones.")
	}
	for _, name := range []string{"ha", "replication", "wait_for", "reinstall", "linked_clone", "rolling_update", "anti_affinity"} {
		if value := c.Config.Values[name]; !settings.IsNull(value) && !value.Equal(types.BoolValue(false)) && !value.Equal(types.StringValue(guestschema.WaitNone)) {
			refuse(name, "A template never runs, and its volumes are full copies that never change.")
		}
	}
	if c.Config.Power() == guests.PowerRunning {
		refuse("power", "A template never runs.")
	}
	for slot, mount := range c.Elements(ctmodel.MountGroup.Name) {
		isMounted := !c.Creates() && settings.TextOf(mount["volume"]) == codec.VolumeIn(deviceOf(c, slot))
		if !settings.IsNull(mount["volume"]) && !isMounted {
			f.AddAttributeError(ctmodel.VolumeAt(slot).AtName("volume"), "A container template cannot mount an existing volume or a path of the node",
				"Proxmox VE converts all of a template's volumes, and cannot clone a bind mount. Mount it in the clones.")
		}
	}
}

// checkTemplateStorages rejects storages on which Proxmox VE cannot create a template.
func checkTemplateStorages(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !ctmodel.IsTemplate(c.Config) {
		return
	}
	wanted := storagesOf(c)
	storages, _ := c.Client.View.Storages(ctx, c.Node) // The storage check reports any error.
	for _, storage := range storages {
		if at, used := wanted[storage.Storage]; used && storage.Features().Thick && !mayBeSince93(ctx, c) {
			f.Forecast(forecast.Storage.Finds(at, fmt.Sprintf("Storage %s cannot hold a container template", storage.Storage),
				fmt.Sprintf("It is of type %s. Choose LVM-thin, ZFS, Ceph or a directory, or upgrade the node to 9.3, where such a template has full clones.", storage.Type)))
		}
	}
}

// checkLinked rejects a linked clone that Proxmox VE cannot create on the planned node and storage.
func checkLinked(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	refuse := func(reason string) {
		f.Forecast(forecast.Storage.Finds(settings.At("linked_clone"), fmt.Sprintf("Cannot create a linked clone of container %d", c.Source.VMID), reason+", or remove linked_clone for a full copy."))
	}
	if !c.Source.Template() {
		refuse("The source is not a template. Convert it to a template")
		return
	}
	storages, err := c.Client.View.Storages(ctx, c.Source.Node)
	if err != nil {
		f.Forecast(forecast.Storage.CannotRead(path.Empty(), "list the storages of node "+c.Source.Node, err))
		return
	}
	configured := ctmodel.VolumeValues(c.Config, "storage")
	for slot, mount := range c.Source.Mounts() {
		storage, listed := storages.Lookup(mount.Storage())
		switch {
		case !listed: // checkClone reports it.
		case storage.LacksLinkedClones(ctmodel.Kind.Kind, ""):
			refuse(fmt.Sprintf("The source's %s is on storage %s, of type %s. Put the template on LVM-thin, ZFS or Ceph", slot, mount.Storage(), storage.Type))
		case mount.IsDirectorySubvolume():
			refuse(fmt.Sprintf("The source's %s is a subvolume on Btrfs. Create the template's volumes with a size_gib above 0", slot))
		case ctmodel.IsElsewhere(mount, configured[slot]):
			refuse(fmt.Sprintf("A linked clone's %s must stay on the template's storage, %s. Remove that volume's storage attribute", slot, mount.Storage()))
		case !bool(storage.Shared) && c.Node != c.Source.Node:
			refuse(fmt.Sprintf("The template's storage %s is local, so a linked clone must be on the same node. Set node = %q", mount.Storage(), c.Source.Node))
		}
	}
}
