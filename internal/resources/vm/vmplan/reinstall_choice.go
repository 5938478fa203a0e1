package vmplan

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// A reinstall replaces the system disk, each disk whose own image has changed, and those in reinstall.erase. Where a disk
// came from does not count, because that is unknown for an imported or restored VM.

// diskChoice has the data disks for which the configuration does not settle whether a reinstall replaces them.
type diskChoice struct {
	// possible are the slots for which that depends on an unknown value.
	possible []string
	// contested has the new source's volume for each slot that neither reinstall.keep nor reinstall.erase names.
	contested map[string]string
}

// chooseDisks decides which disks the reinstall replaces.
func (d *vmDraft) chooseDisks() {
	sources := vmmodel.DiskSources(d.Config, d.Plan, d.reinstalled, d.reinstallFrom)
	for _, slot := range slices.Concat(d.Removed("disks"), d.reinstalls.KeptBySwap) {
		delete(sources, slot)
	}
	swap, _ := vmreinstall.SwapOf(d.reinstalled)
	d.NewDisks, d.choice = map[string]string{}, diskChoice{contested: map[string]string{}}
	for slot, source := range sources {
		image, formerImage := vmmodel.ImageOf(d.Config, slot), vmmodel.ImageOf(d.State, slot)
		hadImage, wasSwapped := !settings.IsNull(formerImage), swap.New[slot]+swap.Originals[slot]+swap.Added[slot] != ""
		mayHaveOtherImage := swap.New[slot] != "" && swap.Source != vmmodel.SourceDigest(d.State) // A failed reinstall has put it there.
		switch {
		case slot == d.systemDisk(d.Change):
			if d.canReplaceSystemDisk(slot, source) {
				d.NewDisks[slot] = source
			}
		case d.reinstalls.HasSwapped(d.Plan): // The record decides, because the lists may have changed since.
			if wasSwapped {
				d.NewDisks[slot] = source
			}
		case slices.Contains(vmmodel.ErasedDisks(d.Plan), slot), hadImage && settings.IsKnown(image) && !image.Equal(formerImage):
			d.NewDisks[slot] = source
		case !vmmodel.KnowsErase(d.Plan), hadImage && settings.IsUnknown(image):
			d.NewDisks[slot], d.choice.possible = source, append(d.choice.possible, slot)
		case hadImage && source == settings.TextOf(formerImage) && !mayHaveOtherImage: // Its image is no new source.
		case source != "":
			d.choice.contested[slot] = source
		}
	}
}

// canReplaceSystemDisk reports whether the provider manages the system disk, and has a source or a size for the new one.
func (d *vmDraft) canReplaceSystemDisk(slot, source string) bool {
	given := settings.Fields(d.Config.Disks()[slot])
	isManaged := given != nil || slices.Contains(d.Known.Slots, slot)
	return isManaged && (source != "" || !settings.IsNull(given["size_gib"]))
}

// describeUnlisted returns the lines for the plan's warning about the disks that stay without being in reinstall.keep.
func (d *vmDraft) describeUnlisted(effects map[string]attr.Value) []string {
	unlisted := slices.DeleteFunc(slices.Sorted(maps.Keys(effects)), func(slot string) bool {
		isKept := settings.TextOf(effects[slot]) == vmmodel.DiskKept
		return !isKept || !vmmodel.HasOwnDisk(d.Config, d.reinstalled, slot) || slices.Contains(vmmodel.KeptDisks(d.Plan), slot)
	})
	if len(unlisted) == 0 || d.Decided.Rebuild.Returns() || d.reinstalls.HasSwapped(d.Plan) {
		return nil
	}
	line := "  The new system finds the old data on " + strings.Join(unlisted, ", ") + ". To have a disk replaced too, add it to reinstall.erase."
	if hasUnreadTemplate := !d.sourcesKnown && vmmodel.IsClone(d.Plan); hasUnreadTemplate || len(d.choice.contested) > 0 {
		line += " The reinstall fails if its source has data for a disk that neither reinstall.keep nor reinstall.erase names."
	}
	return []string{line}
}

// checkChoice rejects a reinstall if the configuration leaves the fate of a disk open, or asks for one that is impossible.
func (v *vmFacts) checkChoice(c *guestplan.Change, reject func(cause, remedy string)) {
	if contested := slices.Sorted(maps.Keys(v.choice.contested)); len(contested) > 0 && v.reinstalls.Wanted && vmmodel.KnowsKeep(c.Plan) {
		var lines strings.Builder
		for _, slot := range contested {
			lines.WriteString("\n  " + slot + ": " + v.choice.contested[slot])
		}
		reject("its new source has data for "+strings.Join(contested, ", "),
			"Add each of these slots to reinstall.keep, which keeps the disk's data, or to reinstall.erase, which replaces it with a copy of this volume:"+lines.String())
	}
	for _, slot := range vmmodel.ErasedDisks(c.Plan) {
		_, isConfigured := c.Config.Disks()[slot]
		switch {
		case slot == "", c.ReplacesDisk(slot), slices.Contains(c.Removed("disks"), slot):
		case c.Device(slot) == "" && !isConfigured && v.sourcesKnown:
			reject("there is no disk "+slot+" to erase", "Correct the slot in reinstall.erase.")
		case c.Device(slot) != "" && !vmmodel.HasOwnDisk(c.Config, v.reinstalled, slot):
			reject(slot+" cannot be erased", "A reinstall replaces only a volume of the VM's own, in a slot without attach. Remove "+slot+" from reinstall.erase.")
		}
	}
}

// checkKeptAndErased rejects a slot that is in both lists.
func checkKeptAndErased(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for _, slot := range vmmodel.ErasedDisks(c.Config) {
		if slot != "" && slices.Contains(vmmodel.KeptDisks(c.Config), slot) {
			f.AddAttributeError(settings.At(vmsettings.ReinstallGroup.Name).AtName("erase"), slot+" is in both reinstall.keep and reinstall.erase", "Remove it from one of the two lists.")
		}
	}
}
