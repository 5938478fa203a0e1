package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// checkDrives rejects CD-ROM drives in slots that are used for something else.
func checkDrives(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if slot := settings.TextOf(c.Config.Seed()["slot"]); !settings.IsNull(c.Config.CDROMs()[slot]) {
		f.AddAttributeError(settings.At("seed").AtName("slot"), slot+" is configured for both a CD-ROM drive and the seed", "Remove this slot from the cdrom attribute, or set seed.slot to another slot.")
	}
	for _, slot := range driveSlots(c) {
		if _, isDisk := c.Config.Disks()[slot]; isDisk {
			f.AddAttributeError(driveAt(c, slot), "Cannot add a CD-ROM drive: "+slot+" is a disk", "The slot is configured in disks, too. A drive needs another slot.")
			continue
		}
		device, exists := diskInState(c, slot)
		switch {
		case !exists:
		case device.IsCloudInit():
			keepCloudInitDrive(c, f, slot)
		case !device.IsCDROM():
			f.AddAttributeError(driveAt(c, slot), "Cannot add a CD-ROM drive: "+slot+" is a disk", "The VM has "+slot+"="+device.Text()+". A drive needs another slot.")
		}
	}
}

// checkRoomForSeed rejects a seed without a slot if all that it could get are configured for something else.
func (v *vmFacts) checkRoomForSeed(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if seed := c.Config.Values["seed"]; !settings.IsKnown(seed) || !settings.IsNull(settings.Field(seed, "slot")) {
		return
	}
	for _, isARM := range []bool{false, true} {
		slots := vmmodel.CloudInitSlots(isARM)
		if slices.ContainsFunc(slots, func(slot string) bool { return isUnclaimed(c, slot) }) {
			continue
		}
		// If the architecture is not known yet, IDE drives tell that it is x86.
		if isARM == (v.isARM(c, c.After().Wanted) == predict.Yes) {
			f.AddAttributeError(settings.At("seed"), "There is no free drive for the seed",
				"Drives or disks are configured in all of "+strings.Join(slots, ", ")+". Leave one of them free, or set seed.slot.")
		}
	}
}

// checkMedia rejects a volume that is no ISO image, unless it is in that drive already.
func checkMedia(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for slot, drive := range c.Elements("cdrom") {
		volume, prior := drive["volume_id"], settings.Fields(c.State.CDROMs()[slot])["volume_id"]
		if !settings.IsKnown(volume) || vmsettings.IsInsertable(settings.TextOf(volume)) || volume.Equal(prior) {
			continue
		}
		f.AddAttributeError(settings.At("cdrom").AtMapKey(slot).AtName("volume_id"), "Only an ISO image can be inserted into a CD-ROM drive",
			settings.TextOf(volume)+" is not the volume id of an ISO image, such as local:iso/debian.iso. Another volume can only stay in a drive that "+
				"already has it. Set an image or none, or configure a disk in disks.")
	}
}

// warnOfEjectedVolumes names the VM's own volumes that leave a drive. PVE does not list them as unused.
func warnOfEjectedVolumes(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for _, slot := range slices.Sorted(maps.Keys(c.State.Devices())) {
		drive, _ := diskInState(c, slot)
		if !drive.IsCDROM() || drive.IsCloudInit() || !codec.MayBelongTo(drive.Volume, c.State.VMID()) {
			continue
		}
		configured := c.Config.CDROMs()[slot]
		isManaged := !settings.IsNull(configured) || slices.Contains(c.Applied.Slots(settings.At("cdrom")), slot)
		if isManaged && settings.TextOf(settings.Fields(configured)["volume_id"]) != drive.Volume {
			f.AddAttributeWarning(settings.At("cdrom"), "An ejected volume stays on its storage",
				fmt.Sprintf("%s leaves %s, and Proxmox VE does not list it as an unused disk. To get it back, run `qm disk rescan --vmid %d` "+
					"on the node. To delete it, use `pvesm free`.", drive.Volume, slot, c.State.VMID()))
		}
	}
}

// isUnclaimed reports whether neither a drive nor a disk is configured in a slot.
func isUnclaimed(c *guestplan.Change, slot string) bool {
	return c.Config.CDROMs()[slot] == nil && c.Config.Disks()[slot] == nil
}

// keepCloudInitDrive rejects a drive that would displace the cloud-init drive while cloud_init is
// configured.
func keepCloudInitDrive(c *guestplan.Change, f *guestplan.Findings, slot string) {
	if settings.IsNull(c.Config.Values["cloud_init"]) || vmmodel.DriveLocationIn(c.Config).Slot != "" {
		return
	}
	f.AddAttributeError(driveAt(c, slot), slot+" is the cloud-init drive and cannot be removed",
		"PVE uses this drive to pass cloud_init to the VM, and the configured CD-ROM drive would replace it. Give the CD-ROM drive "+
			"another slot, or use seed instead of cloud_init.")
}

// driveSlots returns the sorted slots of the configured drives, including the seed's.
func driveSlots(c *guestplan.Change) []string {
	slots := slices.Collect(maps.Keys(c.Config.CDROMs()))
	if slot := settings.TextOf(c.Config.Seed()["slot"]); slot != "" {
		slots = append(slots, slot)
	}
	slices.Sort(slots)
	return slots
}

func driveAt(c *guestplan.Change, slot string) path.Path {
	if _, isDrive := c.Config.CDROMs()[slot]; isDrive {
		return settings.At("cdrom").AtMapKey(slot)
	}
	return settings.At("seed").AtName("slot")
}

// checkTemplateDrives refuses drives in slots that are disks of the template.
func checkTemplateDrives(c *guestplan.Change, f *guestplan.Findings, template *guestconfig.Config) {
	disks, drives := template.Disks(), template.CDROMs()
	for _, slot := range driveSlots(c) {
		if drives[slot].IsCloudInit() {
			keepCloudInitDrive(c, f, slot)
		}
		if _, isDisk := disks[slot]; isDisk {
			f.AddAttributeError(driveAt(c, slot), "Cannot add a CD-ROM drive: "+slot+" is a disk",
				fmt.Sprintf("In %s it is %s=%s. A drive needs another slot.", origin(template), slot, template.Get(slot)))
		}
	}
}

// checkImages checks that newly inserted images exist on the VM's node.
func checkImages(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for slot, drive := range c.Elements("cdrom") {
		volume := drive["volume_id"]
		prior := settings.Fields(c.State.CDROMs()[slot])["volume_id"]
		if !vmsettings.IsImage(settings.TextOf(volume)) || volume.Equal(prior) {
			continue
		}
		checkImage(ctx, c, f, settings.At("cdrom").AtMapKey(slot).AtName("volume_id"), settings.TextOf(volume))
	}
}

func checkImage(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, here path.Path, volid string) {
	storage, _, err := codec.SplitVolID(volid)
	if err != nil {
		explain.AddAttributeError(&f.Diagnostics, here, "use the image "+volid, err)
		return
	}
	found, ok := findStorage(ctx, c, f, storage, "iso", here)
	if !ok || found.Awaits("iso") {
		return
	}
	if _, planned := c.Client.View.PlannedFile(c.Node, volid); planned {
		return
	}
	images, err := c.Client.View.Files(ctx, c.Node, storage, "iso")
	if err != nil {
		f.Forecast(forecast.File.CannotRead(here, fmt.Sprintf("list the images of storage %q on node %s", storage, c.Node), err))
		return
	}
	if slices.ContainsFunc(images, func(v proxmox.Volume) bool { return v.VolID == volid }) {
		return
	}
	rejectMissingImage(c, f, here, volid, bool(found.Shared))
}

// checkInheritedImages reports the ISO images of a new VM's source that its node lacks. The apply ejects a seed that is gone.
func checkInheritedImages(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Creates() || f.HasError() {
		return
	}
	after, here := c.After(), settings.At("cdrom")
	for _, slot := range after.Wanted.Keys(guestconfig.DiskSlots) {
		volid := after.Volume(slot)
		isInherited := c.Config.CDROMs()[slot] == nil && volid == c.Before().Volume(slot)
		if !isInherited || !vmsettings.IsImage(volid) || !lacksImage(ctx, c, f, volid) {
			continue
		}
		detail := fmt.Sprintf("The VM %q cannot start with the image %s, which it inherits in %s from %s. "+
			`To empty that drive, add %[3]s = { volume_id = "none" } to cdrom. Otherwise upload the image to node %[5]s. `+
			"If a proxmox_image creates it, add that resource to depends_on.", c.Plan.Name(), volid, slot, origin(c.Source), c.Node)
		if after.Up == predict.Yes {
			f.Forecast(forecast.File.Finds(here, "The VM would not start: an inherited ISO image is missing", detail))
		} else {
			f.AddAttributeWarning(here, "A VM cannot be started: an inherited ISO image is missing", detail)
		}
	}
}

// lacksImage reports whether the VM's node is proven not to have an ISO image, which this run does not create either.
func lacksImage(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, volid string) bool {
	if _, isPlanned := c.Client.View.PlannedFile(c.Node, volid); isPlanned {
		return false
	}
	images, err := c.Client.View.Files(ctx, c.Node, codec.Disk{Volume: volid}.Storage(), "iso")
	return !f.CouldNotCheck("whether the inherited ISO image "+volid+" exists", err) && !slices.ContainsFunc(images, func(v proxmox.Volume) bool { return v.VolID == volid })
}
