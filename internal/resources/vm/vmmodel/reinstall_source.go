package vmmodel

import (
	"cmp"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// The marker names the sources of an unfinished reinstall by digests that include reinstall.keep. A change of that
// list is no new source, so a plan is also compared with those digests under the lists that it may have had.

// searchedSlots limits the search for a former reinstall.keep, whose cost doubles with each slot.
const searchedSlots = 12

// SourceDigest identifies what a reinstall creates the disks from, for the marker.
func SourceDigest(plan settings.Document) string {
	return digestKeeping(plan, KeptDisks(plan))
}

func digestKeeping(plan settings.Document, kept []string) string {
	return records.VMSource(plan.Integer("template"), settings.TextOf(TriggerOf(plan)), kept, imagesExcept(plan, kept))
}

// SourceOf returns the digest of the planned source, which is the marker's if only reinstall.keep differs.
func (r *ReinstallDecision) SourceOf(plan settings.Document) string {
	return cmp.Or(r.recognized, SourceDigest(plan))
}

// KnowsKeep reports whether every slot of reinstall.keep is known.
func KnowsKeep(d settings.Document) bool {
	isUnknown := settings.IsUnknown(d.Values[vmsettings.ReinstallGroup.Name]) || settings.IsUnknown(d.Reinstall()["keep"])
	return !isUnknown && !slices.Contains(KeptDisks(d), "")
}

// recognizeSource finds out whether the plan names the VM's current or old disks, apart from reinstall.keep.
func (r *ReinstallDecision) recognizeSource(plan, state settings.Document) {
	saved := r.Saved
	if exact := SourceDigest(plan); KnowsKeep(plan) && (exact == saved.Source || exact == saved.From) {
		return
	}
	kept, isCurrent := findFormerKeep(plan, state, saved.Source)
	_, isOld := findFormerKeep(plan, state, saved.From)
	// A failed reinstall is repeated with the new list. Without a way back, the current disks may be those that a revert has restored.
	isRepeated := saved.From != "" && digestKeeping(state, kept) != saved.Source
	// After a single swap, a state that does not name the old disks names the current ones, whatever has happened to kept disks since.
	wasSwappedOnce := saved.Kept && !saved.Again && saved.From != ""
	isInState := wasSwappedOnce && saved.From != SourceDigest(state) && !r.Wanted
	switch {
	case isOld && !isCurrent:
		r.recognized = saved.From
	case isCurrent && saved.Swapped && !isRepeated, isInState:
		r.recognized, r.KeptBySwap = saved.Source, kept
	}
}

// NamesFormerSource reports whether the plan reverts an unfinished reinstall, whether or not its old disks can return.
func (r *ReinstallDecision) NamesFormerSource(plan, state settings.Document) bool {
	namesBackup := records.IsBackupSource(r.recognized)
	return !r.Possible && !namesBackup && slices.ContainsFunc(r.Saved.Former, func(former string) bool {
		if former == r.SourceOf(plan) {
			return true
		}
		_, found := findFormerKeep(plan, state, former)
		return found
	})
}

// findFormerKeep returns the value of reinstall.keep that gives the plan a digest.
func findFormerKeep(plan, state settings.Document, digest string) (kept []string, found bool) {
	if digest == "" {
		return nil, false
	}
	images := ConfiguredImages(plan)
	for _, list := range possibleKeepLists(state) {
		if digestKeeping(plan, list) != digest {
			continue
		}
		// A digest omits the images of kept disks, so only a state of the same source tells them.
		return list, !slices.ContainsFunc(list, func(slot string) bool {
			image, hasImage := images[slot]
			return hasImage && (image != settings.TextOf(ImageOf(state, slot)) || SourceDigest(state) != digest)
		})
	}
	return nil, false
}

// possibleKeepLists returns the subsets of the VM's drives, and the reinstall.keep of the state.
func possibleKeepLists(state settings.Document) [][]string {
	slots := slices.DeleteFunc(slices.Sorted(maps.Keys(state.Devices())), func(slot string) bool { return !guestconfig.DiskSlots.Has(slot) })
	lists := [][]string{nil}
	for _, slot := range slots[:min(len(slots), searchedSlots)] {
		for _, list := range lists {
			lists = append(lists, slices.Concat(list, []string{slot}))
		}
	}
	return append(lists, KeptDisks(state))
}
