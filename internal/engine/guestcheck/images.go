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
// so far, the image's own warning is enough: the image resource may have moved to a new address, and the file may belong to the old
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
	losesGuest := c.OldVMID() != 0 || c.Data.Run().DestroysAnyGuest()
	if !exists || !losesGuest || c.Data.Run().Await(ctx, file.MayBeDeleted) {
		return
	}
	cause, remedy := clustercheck.ExplainExistingFile(file.Exists)
	f.AddAttributeError(at, "Cannot create the image of a new guest: "+cause, remedy+clustercheck.MovedImageAdvice)
}

// ReplacedImages warns if the run replaces an image that the guest refers to, and the guest's diff does not show
// what that means for it.
func ReplacedImages(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client == nil || !c.UpdatesInPlace() {
		return
	}
	warnOfReloadedMedia(c, f)
	if c.Decided.Rebuild.Runs() {
		return
	}
	warnReplacedSource(c, f, settings.At("template"), c.Config.Values["template"], c.State.Values["template"])
	for slot, disk := range c.Elements("disks") {
		prior := settings.Fields(c.State.Disks()[slot])
		warnReplacedSource(c, f, settings.At("disks").AtMapKey(slot).AtName("import_from"), disk["import_from"], prior["import_from"])
	}
}

// warnOfReloadedMedia announces the change of a running VM's medium that its diff does not show.
func warnOfReloadedMedia(c *guestplan.Change, f *guestplan.Findings) {
	if !c.KeepsRunning() || c.Kind.IsTemplate(c.State) {
		return
	}
	media := c.ReloadedMedia()
	for _, slot := range slices.Sorted(maps.Keys(media)) {
		f.AddAttributeWarning(settings.At("cdrom").AtMapKey(slot).AtName("volume_id"), "A running VM gets another image in its drive",
			fmt.Sprintf("This plan replaces %s under the same name, so %s of %s is empty until the new file is complete.", media[slot], slot, c.Kind.Describe(c.State)))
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
