package guestcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// BlockedImages rejects a new guest if the proxmox_image that it uses cannot be created, because a file of that name
// exists. The CLI destroys old guests before it tries to create the image, so they would be gone without a replacement.
// That includes guests with other for_each keys, and the clones of an earlier template. If no destroy has been planned
// so far, it only warns: the image resource may have moved to a new address, and the file may belong to the old
// address, in a module that the CLI loads later.
func BlockedImages(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client == nil || !c.Creates() || c.FollowsDestroy {
		return
	}
	rejectBlockedImage(ctx, c, f, settings.At("template"), c.Config.Values["template"])
	for slot, disk := range c.Elements("disks") {
		rejectBlockedImage(ctx, c, f, settings.At("disks").AtMapKey(slot).AtName("import_from"), disk["import_from"])
	}
	for slot, drive := range c.Elements("cdrom") {
		rejectBlockedImage(ctx, c, f, settings.At("cdrom").AtMapKey(slot).AtName("volume_id"), drive["volume_id"])
	}
}

func rejectBlockedImage(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, configured attr.Value) {
	volid, _ := codec.OVAOf(settings.TextOf(configured))
	file, exists := clustercheck.ExistingFiles.Get(c.Client.Facts, volid)
	if !exists || c.Data.Run().Await(ctx, file.MayBeDeleted) {
		return
	}
	cause, remedy := clustercheck.ExplainExistingFile(file.Exists)
	remedy += " If the proxmox_image only has a new address, add a moved block."
	if c.OldVMID() == 0 && !c.Data.Run().DestroysAnyGuest() {
		f.AddAttributeWarning(at, "The image of a new guest may not be created",
			fmt.Sprintf("Unless this plan also destroys that image, the apply fails, because %s. %s", cause, remedy))
		return
	}
	f.AddAttributeError(at, "Cannot create the image of a new guest: "+cause, remedy)
}

// ReplacedImages warns if the run replaces an image that the guest refers to, and the replacement will fail or have no
// effect on the guest.
func ReplacedImages(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client == nil || !c.UpdatesInPlace() {
		return
	}
	warnOfReplacedISOs(c, f)
	if c.Decided.Rebuild.Runs() {
		return
	}
	warnReplacedSource(c, f, settings.At("template"), c.Config.Values["template"], c.State.Values["template"])
	for slot, disk := range c.Elements("disks") {
		prior := settings.Fields(c.State.Disks()[slot])
		warnReplacedSource(c, f, settings.At("disks").AtMapKey(slot).AtName("import_from"), disk["import_from"], prior["import_from"])
	}
}

// warnOfReplacedISOs warns of ISO images in the guest's drives that the run replaces under the same file name. The old
// image has to be deleted first, which fails while it is in a drive.
func warnOfReplacedISOs(c *guestplan.Change, f *guestplan.Findings) {
	drives := c.State.CDROMs()
	for _, slot := range slices.Sorted(maps.Keys(drives)) {
		prior := settings.Fields(drives[slot])["volume_id"]
		if _, isReplaced := replacedImage(c, prior, prior); isReplaced {
			f.AddAttributeWarning(settings.At("cdrom").AtMapKey(slot).AtName("volume_id"), "The apply will fail: an ISO image cannot be replaced while it is in a drive",
				fmt.Sprintf("Give the new image its own file_name, and set lifecycle { create_before_destroy = true } on it. "+
					"Otherwise Terraform deletes %s first, while %s has it in %s.", settings.TextOf(prior), c.Kind.Describe(c.State), slot))
		}
	}
}

func warnReplacedSource(c *guestplan.Change, f *guestplan.Findings, at path.Path, configured, prior attr.Value) {
	volid, replaced := replacedImage(c, configured, prior)
	if !replaced {
		return
	}
	f.AddAttributeWarning(at, "The image is replaced, but guests that were created from it are not",
		fmt.Sprintf("This plan replaces %s under the same volume id, so %s keeps the operating system from the old image. "+
			`To roll out a new image, put its version into the image's file_name, and set reinstall or replace = "auto" on a VM or container. `+
			"Or name the image in the guest's lifecycle { replace_triggered_by }.", volid, c.Kind.Describe(c.State)))
}

// replacedImage returns the image that an unchanged attribute names, and whether this run replaces that image.
func replacedImage(c *guestplan.Change, configured, prior attr.Value) (volid string, replaced bool) {
	if settings.TextOf(configured) == "" || !configured.Equal(prior) { // A VM's template is a number.
		return "", false
	}
	volid, _ = codec.OVAOf(settings.TextOf(configured))
	file, _ := c.Client.View.PlannedFile(c.State.Node(), volid)
	return file.VolID, file.Replaces
}
