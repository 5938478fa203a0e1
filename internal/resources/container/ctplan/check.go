package ctplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/startcheck"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// checkSystemSource requires what a container is unpacked from, and to.
func checkSystemSource(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if template := c.Plan.Values["template"]; reinstalls(c) && !template.IsUnknown() && settings.TextOf(template) == "" {
		f.AddAttributeError(settings.At("template"), "There is no template to reinstall the container from", "The container is a clone, or the state does not record its OS template. Set template.")
	}
	root := c.Config.Values["root_volume"]
	lacksStorage := !settings.IsUnknown(root) && settings.IsNull(settings.Field(root, "storage")) && c.Defaults.Storage == ""
	if c.Creates() && !inherits(c.Config) && lacksStorage {
		f.AddAttributeError(settings.At("root_volume"), "No storage is configured for the root volume",
			"Set root_volume.storage, or the provider's defaults.storage.")
	}
}

// checkMounts checks each configured mount point against the one that the container has in its slot.
func checkMounts(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	var fresh []string
	for slot, mount := range c.Elements("mount_points") {
		checkMount(c, f, settings.At("mount_points").AtMapKey(slot), slot, mount)
		if isNewVolume(c, slot) && settings.IsNull(mount["volume"]) {
			fresh = append(fresh, slot)
		}
	}
	guestcheck.SwappedSlots(c, f, "mount_points", fresh)
}

// checkAddresses checks the addresses of the interfaces.
func checkAddresses(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for slot, device := range c.Elements("network") {
		here := settings.At("network").AtMapKey(slot)
		guestcheck.Address(c, f, here.AtName("ipv4"), device["ipv4"])
		guestcheck.Address(c, f, here.AtName("ipv6"), device["ipv6"])
	}
}

// checkDescription rejects a description that leaves no room for the marker.
func checkDescription(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	guestcheck.Description(c, f, ctmodel.LongestProgress(c.Plan))
}

// warnOfUnusedSource warns of a new source for a restored container.
func warnOfUnusedSource(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	guestcheck.WarnOfUnusedSource(c, f, "template", "clone_from", "linked_clone")
}

func checkMount(c *guestplan.Change, f *guestplan.Findings, at path.Path, slot string, mount map[string]attr.Value) {
	volume := mount["volume"]
	isNew := settings.IsNull(volume) && isNewVolume(c, slot)
	switch {
	case isNew && settings.IsNull(mount["size_gib"]):
		f.AddAttributeError(at.AtName("size_gib"), slot+" would be a new volume and needs a size", "Set size_gib, or set volume to an existing volume.")
	case isNew && settings.IsNull(mount["storage"]) && c.Defaults.Storage == "":
		f.AddAttributeError(at.AtName("storage"), slot+" would be a new volume and needs a storage", "Set storage, or the provider's defaults.storage.")
	case settings.IsKnown(volume) && ctmodel.IsHostPath(settings.TextOf(volume)) && settings.IsTrue(mount["backup"]):
		f.AddAttributeError(at.AtName("backup"), slot+" cannot be backed up: it is a bind mount or a device", "Proxmox VE never backs up directories or devices of the node. Remove the backup attribute.")
	}
}

// checkStart rejects the settings with which PVE would not start the container.
func checkStart(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	unprivileged := ctmodel.IsUnprivileged(c.Plan)
	switch {
	case c.Source != nil:
		unprivileged = c.Source.Get("unprivileged") == "1"
	case c.Creates() && inherits(c.Config):
		unprivileged = settings.IsTrue(c.Config.Values["unprivileged"])
	}
	startcheck.Check(ctx, c, f, startcheck.Facts{Unprivileged: unprivileged, Node: startcheck.NodeOf(ctx, c, f)}, ctmodel.IsTemplate(c.Config) && !mayRunSetup(c))
}

// checkSource checks a new container against its backup, the container that it is cloned from, or its OS template.
func checkSource(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	switch {
	case !c.Creates():
	case guests.IsRestored(c.Config):
		checkBackup(ctx, c, f)
	case ctmodel.IsClone(c.Config):
		if ctmodel.IsLinked(c.Config) {
			clustercheck.CheckPlannedTemplate(ctx, c.Client, ctmodel.Kind.Kind, "clone_from", c.Config.Integer("clone_from"), c.Node, &f.Diagnostics)
		}
		checkClone(ctx, c, f)
	case guestcheck.NodeOfNew(ctx, c, f):
		checkTemplate(ctx, c, f)
	}
}

// checkMovedVolumes rejects the move or renaming of a volume that a snapshot or another guest refers to.
func checkMovedVolumes(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Creates() {
		guestcheck.RejectSnapshotted(ctx, c, f, movesOf(c))
		guestcheck.RejectUsedElsewhere(ctx, c, f, renamedSlots(c))
	}
}

// warnOfMountsWithoutBackup warns of the volumes that no backup includes, unless their configuration says so.
func warnOfMountsWithoutBackup(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	var slots []string
	for slot, planned := range c.Plan.MountPoints() {
		isExcluded := settings.IsFalse(settings.Field(planned, "in_backup")) && !ctmodel.IsHostPath(settings.TextOf(settings.Field(planned, "volume")))
		if isExcluded && settings.IsNull(settings.Field(c.Config.MountPoints()[slot], "backup")) {
			slots = append(slots, slot)
		}
	}
	if len(slots) > 0 {
		slices.Sort(slots)
		f.AddAttributeWarning(settings.At("mount_points"), "No backup includes some mount points",
			fmt.Sprintf("Backups of %s succeed without the data of %s. Set backup = true in mount_points, or backup = false if you do not need that data.",
				ctmodel.Kind.Describe(c.State), strings.Join(slots, ", ")))
	}
}

// checkWaitHasAddress warns if a new container waits for an address but configures none. PVE does not
// bring up an interface without an address, unless the OS type is unmanaged.
func checkWaitHasAddress(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	waitsAfterCreation := c.Creates() && guests.Waits(c.Plan) && c.Plan.Power() != guests.PowerStopped
	if !waitsAfterCreation || settings.TextOf(c.Predicted("os_type")) == ctmodel.UnmanagedOS || !c.LacksAddress() {
		return
	}
	f.AddAttributeWarning(settings.At("wait_for"), "Cannot wait for an address: none is configured for the container",
		"No interface has a static address or DHCP, so most systems get no address and the apply would time out. "+
			`Set network = { net0 = { ipv4 = { method = "dhcp" } } }, or leave wait_for out.`)
}

// checkTemplate checks that the OS template exists.
func checkTemplate(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	here := settings.At("template")
	template := c.Config.Values["template"]
	if !settings.IsKnown(template) {
		return
	}
	volid := settings.TextOf(template)
	storage, name, err := codec.SplitVolID(volid)
	if err != nil || !strings.HasPrefix(name, "vztmpl/") {
		f.AddAttributeError(here, fmt.Sprintf("%q is not a container template", volid),
			"Use a volume with the content type vztmpl, such as local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst.")
		return
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		guestcheck.ExplainNode(ctx, c, f, forecast.Storage, err)
		return
	}
	if found, ok := clustercheck.FindStorage(ctx, c.Client, storages, c.Node, storage, "vztmpl", here, &f.Diagnostics); !ok || found.Awaits("vztmpl") {
		return
	}
	if _, planned := c.Client.View.PlannedFile(c.Node, volid); planned {
		return
	}
	_, exists, err := c.Client.View.File(ctx, c.Node, volid)
	if err == nil && !exists { // The file may be newer than the shared list.
		_, exists, err = c.Client.Storage.Volume(ctx, c.Node, volid)
	}
	switch {
	case err != nil:
		f.Forecast(forecast.File.CannotRead(here, "look up the template", err))
	case !exists:
		f.Forecast(forecast.File.Finds(here, "There is no template "+volid, "Node "+c.Node+" does not have it. Download it with proxmox_image or pveam."+c.Client.Facts.WhyNoPeers()))
	}
}

// renamedSlots returns the slots whose volumes do not keep their IDs in the update. A reinstall
// renames even those that it keeps.
func renamedSlots(c *guestplan.Change) []string {
	if c.Recreates() {
		return slices.Collect(maps.Keys(effectsOf(c)))
	}
	return slices.Collect(maps.Keys(movesOf(c)))
}

// warnOfLostImageSettings warns that removing a setting does not bring back the value of an OCI image.
func warnOfLostImageSettings(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	template := c.State.Text("template")
	isFromOtherBackup := guests.IsRestored(c.Plan) && !guests.IsFromOwnBackup(c.State, c.State.VMID())
	isCopy := ctmodel.IsClone(c.Plan) || isFromOtherBackup
	isFromOSTemplate := template != "" && !ctmodel.MayBeOCIImage(template)
	if isCopy || reinstalls(c) || isFromOSTemplate {
		return
	}
	for _, s := range ctmodel.ImageSettings {
		isLost := func(r guestplan.Revert) bool {
			if !r.Row.ByName {
				return r.At.Equal(s.At) && c.Decided.Baseline.Values[r.At.String()].Text == ""
			}
			// PATH is the one variable that every image has.
			returns := slices.ContainsFunc(settings.ItemsOf(r.Result), func(item string) bool { return strings.HasPrefix(item, "PATH=") })
			return r.At.Equal(s.At) && slices.Contains(c.Decided.Baseline.Unlisted[r.Key], "PATH") && !returns
		}
		if at := s.At; slices.ContainsFunc(c.Reverts().Settings, isLost) {
			f.AddAttributeWarning(at, fmt.Sprintf("Removing %s does not restore the value of an OCI image", at.String()),
				fmt.Sprintf("Proxmox VE reads an image's settings only when it creates a container. From its next start, %s %s. If it comes from an OCI image, "+
					"set %s to the image's value, or create the container again: change reinstall.trigger, or use -replace.", ctmodel.Kind.Describe(c.State), s.Without, at))
		}
	}
}

// checkSizes rejects shrinking a volume, and resizing another guest's volume.
func checkSizes(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for slot, want := range ctmodel.VolumeValues(c.Config, "size_gib") {
		actual, size, here := codec.ParseMount(deviceOf(c, slot)), settings.BytesOf(want), ctmodel.VolumeAt(slot).AtName("size_gib")
		prior := ctmodel.VolumeValues(c.State, "size_gib")[slot]
		stops := !c.KeepsRunning() || c.Decided.StopsToMove // Otherwise a size for a pending volume is rejected anyway.
		needsListedSize := stops && actual.Size == nil && settings.IsKnown(want)
		if needsListedSize && c.OwnVolume(slot) != "" && c.Before().IsIncoming(slot) {
			actual.Size = c.ListedSize(ctx, f, actual.Volume) // PVE writes the size of a pending mount point only when it takes effect.
		}
		changesSize := settings.IsKnown(want) && !want.Equal(prior)
		switch {
		case codec.RequestsVolume(deviceOf(c, slot)) && keepsVolume(c, slot) && changesSize:
			f.AddAttributeError(here, slot+" cannot be resized: its new volume is pending",
				fmt.Sprintf("Proxmox VE creates %s at the container's next start. Reboot the container first, or revert the pending change in Proxmox VE.", actual.Volume))
		case !settings.IsKnown(want), !keepsVolume(c, slot), actual.Size != nil && actual.Size.Satisfies(size):
		case !c.Creates() && guestcheck.RejectForeign(c, f, here, slot, "resize"), actual.Size == nil:
		case size < *actual.Size && c.Decided.TakenBack[slot] == "":
			guestcheck.RejectShrinking(c, f, here, slot, slot+" cannot shrink: it is larger than configured",
				fmt.Sprintf("The volume is %s, but %s is configured. PVE can neither shrink a volume nor remove its size limit: "+
					"configure at least size_gib = %v.",
					actual.Size, size, settings.InGiB(*actual.Size))+howToShrink(c, slot))
		}
	}
}

// howToShrink returns the way to a smaller volume with the same data. A restore unpacks files, and so fits any size that has room for them.
func howToShrink(c *guestplan.Change, slot string) string {
	if c.Device(slot) == "" || c.Decided.Rebuild.Runs() || c.Kind.IsTemplate(c.State) {
		return ""
	}
	steps := "shut the container down and back it up in Proxmox VE. Then apply the smaller size_gib with restore_from set to that backup, and a new restore_trigger."
	if backup, _ := (settings.Prop{Name: "backup"}).Get(c.Device(slot)); slot != guests.RootSlot && backup != "1" {
		steps = "first apply backup = true at its present size, because no backup has " + slot + " now. Next, " + steps
	}
	return " To shrink it and keep its data, " + steps
}
