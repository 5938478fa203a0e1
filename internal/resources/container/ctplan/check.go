package ctplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/startcheck"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkSettings runs the checks that need no API call.
func (d *containerDraft) checkSettings() {
	d.CheckTexts()
	d.CheckDropped()
	d.checkCloned()
	d.checkAsTemplate()
	if template := d.Plan.Values["template"]; d.RunsReinstall && !template.IsUnknown() && settings.TextOf(template) == "" {
		d.Diags.AddAttributeError(settings.At("template"), "There is no template to reinstall the container from", "The container is a clone, or the state does not record its OS template. Set template.")
	}
	if d.Creates() && !inherits(d.Config) && settings.IsNull(d.Config.Values["root_volume"]) && d.Defaults.Storage == "" {
		d.Diags.AddAttributeError(settings.At("root_volume"), "No storage is configured for the root volume",
			"Set root_volume.storage, or the provider's defaults.storage.")
	}
	var fresh []string
	for slot, mount := range d.Elements("mount_points") {
		d.checkMount(settings.At("mount_points").AtMapKey(slot), slot, mount)
		if d.isNewVolume(slot) && settings.IsNull(mount["volume"]) {
			fresh = append(fresh, slot)
		}
	}
	d.CheckSwapped("mount_points", fresh, `volume = "…"`)
	d.checkStart(d.Actual, startcheck.Node{})
	d.checkSizes()
	d.checkMoves()
	d.CheckProtection()
	for slot, device := range d.Elements("network") {
		here := settings.At("network").AtMapKey(slot)
		d.CheckAddress(here.AtName("ipv4"), device["ipv4"])
		d.CheckAddress(here.AtName("ipv6"), device["ipv6"])
	}
	d.CheckDescription(ctmodel.SourceDigest(d.Plan))
	d.checkBackups()
	d.checkCreateOnly()
	d.WarnOfUnusedSource("template", "clone_from", "linked_clone")
	d.warnOfLostImageSettings()
	d.checkWaitHasAddress()
}

func (d *containerDraft) checkMount(at path.Path, slot string, mount map[string]attr.Value) {
	volume := mount["volume"]
	isNew := settings.IsNull(volume) && d.isNewVolume(slot)
	switch {
	case isNew && d.Applied.Has(at) && !d.Creates() && !d.Unfinished() && !d.RunsReinstall:
		d.Diags.AddAttributeError(at, slot+" was removed from the container outside Terraform",
			"The provider does not replace it with an empty volume. Attach its volume again in Proxmox VE. To get a new, empty volume instead, "+
				"remove the mount point from the configuration, apply, and add it again.")
	case isNew && settings.IsNull(mount["size_gib"]):
		d.Diags.AddAttributeError(at.AtName("size_gib"), slot+" would be a new volume and needs a size", "Set size_gib, or set volume to an existing volume.")
	case isNew && settings.IsNull(mount["storage"]) && d.Defaults.Storage == "":
		d.Diags.AddAttributeError(at.AtName("storage"), slot+" would be a new volume and needs a storage", "Set storage, or the provider's defaults.storage.")
	case settings.IsKnown(volume) && ctmodel.IsHostPath(settings.TextOf(volume)) && settings.IsTrue(mount["backup"]):
		d.Diags.AddAttributeError(at.AtName("backup"), slot+" cannot be backed up: it is a bind mount or a device", "Proxmox VE never backs up directories or devices of the node. Remove the backup attribute.")
	}
}

// checkStart rejects the settings with which PVE would not start the container. It runs again once its
// node is known and a backup has been read.
func (d *containerDraft) checkStart(actual attr.Value, node startcheck.Node) {
	unprivileged := ctmodel.IsUnprivileged(d.Plan)
	switch {
	case d.source != nil:
		unprivileged = d.source.Get("unprivileged") == "1"
	case d.Creates() && inherits(d.Config):
		unprivileged = settings.IsTrue(d.Config.Values["unprivileged"])
	case d.Creates():
		actual = ctmodel.Kind.AllSettings(map[string]string{})
	}
	startcheck.Check(d.Draft, actual, startcheck.Facts{Unprivileged: unprivileged, AwaitsTemplate: d.AwaitsTemplate("clone_from"), Node: node}, ctmodel.IsTemplate(d.Config))
}

// checkBackups warns about new mount points that do not set backup.
func (d *containerDraft) checkBackups() {
	var open []string
	for slot, mount := range d.Elements("mount_points") {
		_, before := d.State.MountPoints()[slot]
		if !before && d.isNewVolume(slot) && settings.IsNull(mount["backup"]) && !ctmodel.IsHostPath(settings.TextOf(mount["volume"])) {
			open = append(open, slot)
		}
	}
	if len(open) > 0 {
		d.Diags.AddAttributeWarning(settings.At("mount_points"), "No backup will include some mount points",
			"No backup will include "+strings.Join(open, ", ")+". Unlike a VM's disks, mount points are excluded from backups by default. Set backup = true, or backup = false to silence this warning.")
	}
}

// checkWaitHasAddress warns if a new container waits for an address but configures none. PVE does not
// bring up an interface without an address, unless the OS type is unmanaged.
func (d *containerDraft) checkWaitHasAddress() {
	if !d.Creates() || !guests.Waits(d.Plan) || d.Plan.Power() == guests.PowerStopped || d.HasUnknown("network") || d.Plan.Text("os_type") == ctmodel.UnmanagedOS {
		return
	}
	for _, device := range d.Elements("network") {
		if !settings.IsNull(device["ipv4"]) || !settings.IsNull(device["ipv6"]) {
			return
		}
	}
	mayInheritAddress := d.source == nil || d.source.Get("ostype") == ctmodel.UnmanagedOS || len(ctmodel.Addressing(d.source)) > 0
	if ctmodel.IsClone(d.Config) && mayInheritAddress {
		return
	}
	d.Diags.AddAttributeWarning(settings.At("wait_for"), "Cannot wait for an address: none is configured for the container",
		"No interface has a static address or DHCP, so most systems get no address and the apply would time out. "+
			`Set network = { net0 = { ipv4 = { method = "dhcp" } } }, or leave wait_for out.`)
}

// checkCreateOnly warns about changes to settings that only apply at creation.
func (d *containerDraft) checkCreateOnly() {
	isFirstRecorded := settings.IsNull(d.State.Values["ssh_keys"]) && (d.Imported || d.Adopting != "") // Proxmox VE does not report the keys.
	if d.Creates() || d.RunsReinstall || len(d.Replaces) > 0 || isFirstRecorded || !d.Differs("ssh_keys") {
		return
	}
	d.Diags.AddAttributeWarning(settings.At("ssh_keys"), "Changing ssh_keys does not update the keys inside the container",
		"Proxmox VE sets them only when a container is created or reinstalled. Change the keys inside the container, or change reinstall.trigger to reinstall the container.")
}

// checkTemplate checks that the OS template exists.
func (d *containerDraft) checkTemplate(ctx context.Context, c *guestplan.Checker) {
	here := settings.At("template")
	template := d.Config.Values["template"]
	if !settings.IsKnown(template) {
		return
	}
	volid := settings.TextOf(template)
	storage, name, err := codec.SplitVolID(volid)
	if err != nil || !strings.HasPrefix(name, "vztmpl/") {
		d.Diags.AddAttributeError(here, fmt.Sprintf("%q is not a container template", volid),
			"Use a volume with the content type vztmpl, such as local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst.")
		return
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		c.ExplainNode(ctx, err)
		return
	}
	if _, ok := tfbase.FindStorage(ctx, c.Client, storages, c.Node, storage, "vztmpl", here, d.Diags); !ok {
		return
	}
	if _, planned := c.Client.View.PlannedFile(c.Node, volid); planned {
		return
	}
	_, exists, err := c.Client.Storage.Volume(ctx, c.Node, volid)
	switch {
	case err != nil:
		explain.AddAttributeError(d.Diags, here, "look up the template", err)
	case !exists:
		d.Diags.AddAttributeError(here, "There is no template "+volid, "Node "+c.Node+" does not have it. Download it with proxmox_image or pveam.")
	}
}

// renamedSlots returns the slots whose volumes do not keep their IDs in the update. A reinstall
// renames even those that it keeps.
func (d *containerDraft) renamedSlots() []string {
	if d.RunsReinstall {
		return slices.Collect(maps.Keys(d.effects()))
	}
	return slices.Collect(maps.Keys(d.moves()))
}

// warnOfLostImageSettings warns that removing a setting does not bring back the value of an OCI image.
func (d *containerDraft) warnOfLostImageSettings() {
	template := d.State.Text("template")
	if d.Creates() || d.RunsReinstall || len(d.Replaces) > 0 || template != "" && !ctmodel.MayBeOCIImage(template) {
		return
	}
	for _, s := range ctmodel.ImageSettings {
		if at := s.At; d.Applied.Has(at) && settings.IsKnown(d.State.At(at)) && settings.IsNull(d.Plan.At(at)) && !d.HasUnknown(at.Steps()[0].String()) {
			d.Diags.AddAttributeWarning(at, fmt.Sprintf("Removing %s does not restore the value of an OCI image", at.String()),
				fmt.Sprintf("Proxmox VE reads an image's settings only when it creates a container. From its next start, %s %s. If it comes from an OCI image, "+
					"set %s to the image's value, or create the container again: change reinstall.trigger, or use -replace.", ctmodel.Kind.Describe(d.State), s.Without, at))
		}
	}
}

// checkSizes rejects shrinking a volume, and resizing another guest's volume.
func (d *containerDraft) checkSizes() {
	if len(d.Replaces) > 0 {
		return
	}
	for slot, want := range ctmodel.VolumeValues(d.Config, "size_gib") {
		actual, size, here := codec.ParseMount(d.Device(slot)), settings.BytesOf(want), ctmodel.VolumeAt(slot).AtName("size_gib")
		prior := ctmodel.VolumeValues(d.State, "size_gib")[slot]
		switch {
		case codec.RequestsVolume(d.Device(slot)) && d.keepsVolume(slot) && settings.IsKnown(want) && !want.Equal(prior):
			d.Diags.AddAttributeError(here, slot+" cannot be resized: its new volume is pending",
				fmt.Sprintf("Proxmox VE creates %s at the container's next start. Reboot the container first, or revert the pending change in Proxmox VE.", actual.Volume))
		case !settings.IsKnown(want), !d.keepsVolume(slot), actual.Size != nil && actual.Size.Satisfies(size):
		case !d.Creates() && d.RejectForeign(here, slot, "resize"), actual.Size == nil:
		case size < *actual.Size:
			d.Diags.AddAttributeError(here, slot+" cannot shrink: it is larger than configured",
				fmt.Sprintf("The volume is %s, but %s is configured. PVE can neither shrink a volume nor remove its size limit: "+
					"configure at least size_gib = %v.",
					actual.Size, size, settings.InGiB(*actual.Size)))
		}
	}
}
