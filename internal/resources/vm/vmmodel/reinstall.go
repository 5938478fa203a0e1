package vmmodel

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
)

// DiskSources returns the disks that a reinstall can replace, by slot, each with the volume that it would be copied
// from: its image, the template's disk, or "" for an empty disk. The plan chooses among them. template may be nil.
func DiskSources(config, plan settings.Document, vm, template *guestconfig.Config) map[string]string {
	sources := map[string]string{}
	for slot := range vm.Disks() {
		if !HasOwnDisk(config, vm, slot) || slices.Contains(KeptDisks(plan), slot) {
			continue
		}
		image, formerImage := settings.TextOf(ImageOf(config, slot)), settings.TextOf(ImageOf(plan, slot))
		sources[slot] = cmp.Or(image, templateDisk(vm, template, BootDisk(vm, plan), slot), formerImage)
	}
	return sources
}

// HasOwnDisk reports whether a slot has a volume of the VM's own that the configuration does not name by its ID.
func HasOwnDisk(config settings.Document, vm *guestconfig.Config, slot string) bool {
	disk := vm.Disks()[slot]
	belongsToVM := disk.Storage() != "" && codec.MayBelongTo(disk.Volume, vm.VMID)
	return belongsToVM && !vmreinstall.IsStaged(vm.Get(slot)) && settings.IsNull(settings.Field(config.Disks()[slot], "attach"))
}

// templateDisk returns the template's volume for a slot of the VM, or "". The VM's boot disk maps
// to the template's boot disk, whatever its slot, unless both have disks in both slots.
func templateDisk(vm, template *guestconfig.Config, boot, slot string) string {
	if template == nil {
		return ""
	}
	switch theirs, _ := template.BootDisk(); {
	case template.Volumes()[boot] != "" && vm.Volumes()[theirs] != "":
	case slot == boot:
		slot = theirs
	case slot == theirs:
		return ""
	}
	return template.Volumes()[slot]
}

// ReinstallTemplate reads the template that the VM is reinstalled from, with its disks in the slots that they move to.
// It returns nil if the VM has none, or now configures an image instead of a template.
func ReinstallTemplate(ctx context.Context, client *proxmox.Client, config, plan settings.Document) (*guestconfig.Config, error) {
	usesImage := settings.IsNull(config.Values["template"]) && len(ConfiguredImages(config)) > 0
	if plan.Integer("template") == 0 || usesImage {
		return nil, nil
	}
	if HasUnknownSource(config) {
		return nil, errTemplateNotFound // The old VMID may belong to another template by now.
	}
	template, err := ReadTemplate(ctx, client, plan.Integer("template"))
	return Kind.AsCopied(config, template), err
}

// ConfiguredImages returns the values of import_from, by slot.
func ConfiguredImages(d settings.Document) map[string]string {
	return imagesExcept(d, KeptDisks(d))
}

func imagesExcept(d settings.Document, kept []string) map[string]string {
	images := map[string]string{}
	for slot, disk := range d.Disks() {
		if image := settings.Fields(disk)["import_from"]; !settings.IsNull(image) && !slices.Contains(kept, slot) {
			images[slot] = settings.TextOf(image)
		}
	}
	return images
}

// CopyRoute is how the temporary clone of a template on another node gets to a VM's node.
type CopyRoute struct {
	CloneRoute
	// Linked is set if the clone shares the template's disks, so that only the reinstall copies them.
	Linked bool
	// Landing is the storage that a migration copies the clone to.
	Landing string
}

// FindCopyRoute returns the route to a node, or why there is none. A template on shared storage is
// cloned there, and any other as a new VM on the storage of vm's system disk would be.
func FindCopyRoute(ctx context.Context, client *proxmox.Client, template, vm *guestconfig.Config, node string) (CopyRoute, error) {
	if direct, err := FindCloneRoute(ctx, client, template, node, ""); err == nil && direct.Local == "" {
		isFull := func(volid string) bool {
			return !codec.Disk{Volume: volid}.IsBase() && !codec.Disk{Volume: volid}.IsCloudInit()
		}
		return CopyRoute{CloneRoute: direct, Linked: !slices.ContainsFunc(slices.Collect(maps.Values(template.Volumes())), isFull)}, nil
	}
	way, err := FindCloneRoute(ctx, client, template, node, BootStorage(vm))
	return CopyRoute{CloneRoute: way, Landing: BootStorage(vm)}, err
}

// ReinstallationName is the attribute that reports what a reinstall does to each disk.
const ReinstallationName = "reinstallation"

// The values of the reinstallation attribute.
const (
	DiskKept     = "kept"
	DiskReplaced = "replaced"
	DiskRestored = "restored"
	DiskCopied   = "copied"
	DiskAdded    = "added"
	DiskRemoved  = "removed"
)

// IsReplaced reports whether a value of the reinstallation attribute means that a slot gets another volume.
func IsReplaced(effect attr.Value) bool {
	return settings.TextOf(effect) == DiskReplaced || settings.TextOf(effect) == DiskRestored
}

// KeptDisks returns the slots in reinstall.keep.
func KeptDisks(d settings.Document) []string {
	return settings.ItemsOf(d.Reinstall()["keep"])
}

// ErasedDisks returns the slots in reinstall.erase. An unknown slot is "".
func ErasedDisks(d settings.Document) []string {
	return settings.ItemsOf(d.Reinstall()["erase"])
}

// KnowsErase reports whether every slot of reinstall.erase is known.
func KnowsErase(d settings.Document) bool {
	isUnknown := settings.IsUnknown(d.Values[vmsettings.ReinstallGroup.Name]) || settings.IsUnknown(d.Reinstall()["erase"])
	return !isUnknown && !slices.Contains(ErasedDisks(d), "")
}

// HasSystem reports whether a VM has got its settings, and so may have run. It need not be provisioned: a start or a
// wait may have failed.
func HasSystem(state settings.Document) bool {
	return state.Provisioned() || settings.BookkeepingIn(state).WasConfigured
}

// TriggerOf returns reinstall.trigger.
func TriggerOf(d settings.Document) attr.Value {
	return d.Reinstall()["trigger"]
}

// PrivateReinstall contains the details of an unfinished reinstall. The refresh writes it,
// [LoadReinstalls] reads it, and the apply that finishes the reinstall drops it.
const PrivateReinstall tfbase.PrivateKey[ReinstallPrivate] = "reinstall"

// ReinstallPrivate records what a refresh found out about an unfinished reinstall.
type ReinstallPrivate struct {
	Source string `json:"source"`
	// Swapped is set once the VM has the new disks.
	Swapped bool `json:"swapped,omitempty"`
	// Again is set if the VM's previous disks came from another unfinished reinstall.
	Again bool `json:"again,omitempty"`
	// From is the source of the VM's old disks, if it can get them back.
	From string `json:"from,omitempty"`
	// Originals lists those disks.
	Originals []string `json:"originals,omitempty"`
	// Replaced has the old disks by the slot that they were in. It is empty once the VM has lost one of them.
	Replaced map[string]string `json:"replaced,omitempty"`
	// Copies is set if a temporary clone of the template may be left.
	Copies bool `json:"copies,omitempty"`
	// Detached lists the old disks that are unused.
	Detached []string `json:"detached,omitempty"`
	// Unused has those disks by slot.
	Unused map[string]string `json:"unused,omitempty"`
	// Unproven lists those without a fingerprint, which may return, but are never deleted.
	Unproven []string `json:"unproven,omitempty"`
	// Irreplaceable lists the volumes that a plan with one of the Former sources does not delete.
	Irreplaceable []string `json:"irreplaceable,omitempty"`
	Former        []string `json:"former,omitempty"`
	// Returned is set if the VM has its old disks back, and the detached ones are those of a failed reinstall.
	Returned bool `json:"returned,omitempty"`
	// Stopped is set if the VM was not running before.
	Stopped bool `json:"stopped,omitempty"`
	// Kept is set if nothing is left to do but to delete the old disks.
	Kept bool `json:"kept,omitempty"`
}

// ReinstallDecision describes whether an update reinstalls the VM.
type ReinstallDecision struct {
	// Wanted is set if disks are replaced, and possible if that depends on unknown values.
	Wanted, Possible bool
	// Unfinished is set if an earlier run started a reinstall.
	Unfinished bool
	Saved      ReinstallPrivate
	// KeptBySwap is the reinstall.keep with which an earlier run swapped in the planned disks, if it has changed since.
	KeptBySwap []string
	// AwaitsUndo is set if the plan has a new source for a VM whose unfinished restore has to be undone first.
	AwaitsUndo bool
	// recognized is the marker's digest of the planned source, if reinstall.keep has changed since.
	recognized string
	// awaitsStart is set if the VM is not provisioned, so that the update starts it in any case.
	awaitsStart bool
}

// LoadReinstalls returns what the private state has of an unfinished reinstall.
func LoadReinstalls(ctx context.Context, private tfbase.PrivateReader, diags *diag.Diagnostics) ReinstallDecision {
	saved, unfinished := PrivateReinstall.Lookup(ctx, private, diags)
	return ReinstallDecision{Saved: saved, Unfinished: unfinished}
}

// Decide compares the VM's configured source with its previous one. Only a VM that has a system and
// sets reinstall is reinstalled. If its source is unknown because it was imported, only the trigger
// causes a reinstall.
func (r *ReinstallDecision) Decide(config, plan, state settings.Document) {
	if !HasSystem(state) {
		return
	}
	r.awaitsStart = !state.Provisioned()
	reinstall := config.Values[vmsettings.ReinstallGroup.Name]
	if !settings.IsNull(reinstall) {
		r.compareSources(config, state)
	}
	if r.HasUnfinishedRestore() && r.Saved.Swapped && !r.decideAbandonedRestore() {
		return
	}
	if r.Unfinished && !r.Possible && !settings.IsUnknown(reinstall) {
		r.recognizeSource(plan, state)
	}
	if settings.IsNull(reinstall) {
		// Reverting the change that also added reinstall brings the old disks back too.
		r.Wanted = r.Reverts(plan)
		return
	}
	// If a reinstall was killed after its swap, the disks do not match the state.
	swappedToOther := r.Saved.Swapped && !r.HasSwapped(plan)
	awaitsSecondSwap := r.Saved.Again && !r.Saved.Swapped
	r.Wanted = r.Wanted || swappedToOther || awaitsSecondSwap
}

// Step returns how much of a rebuild is left to the update, or 0 if none is due.
func (r *ReinstallDecision) Step() guests.RebuildStep {
	switch {
	case r.Wanted && r.Unfinished:
		return guests.Resumes
	case r.Wanted:
		return guests.Begins
	case r.Possible:
		return guests.MayBegin
	case r.Unfinished:
		return guests.Finishes
	}
	return 0
}

// Rebuild returns the result of [ReinstallDecision.Decide].
func (r *ReinstallDecision) Rebuild(plan settings.Document) guests.Rebuild {
	rebuild := guests.Rebuild{Step: r.Step()}
	if r.Wanted {
		rebuild.Digest = r.SourceOf(plan)
	}
	if r.Wanted && r.Reverts(plan) {
		rebuild.Source = guests.FromOldVolumes
	}
	return rebuild
}

// HasUnfinishedRestore reports whether the unfinished reinstall is a restore.
func (r *ReinstallDecision) HasUnfinishedRestore() bool {
	return records.IsBackupSource(r.Saved.Source)
}

// decideAbandonedRestore undoes a restore that has swapped its disks in, and is no longer configured. If that is
// impossible, the VM keeps those disks. It reports whether the VM has a new source, and is reinstalled from there.
func (r *ReinstallDecision) decideAbandonedRestore() (hasNewSource bool) {
	hasNewSource = r.Wanted || r.Possible
	if r.Saved.From == "" {
		return hasNewSource
	}
	r.AwaitsUndo, r.Wanted, r.Possible, r.recognized = hasNewSource, true, false, r.Saved.From
	return false
}

// DecideRestore is [ReinstallDecision.Decide] for a VM that is restored from the planned backup.
func (r *ReinstallDecision) DecideRestore(plan, state settings.Document) {
	r.Wanted, r.awaitsStart = true, !state.Provisioned()
	r.recognized = records.BackupSource(plan.Text(guestschema.RestoreFromName), guests.RestoreHistoryEntry(plan))
	if records.IsSameRestore(r.Saved.Source, r.recognized) {
		r.recognized = r.Saved.Source
	}
}

// BlocksRestore reports whether the VM has the disks of another unfinished reinstall or restore, and its old ones too.
func (r *ReinstallDecision) BlocksRestore(plan settings.Document) bool {
	hasOtherDisks := (r.Saved.Swapped || r.Saved.Again) && !r.Saved.Returned
	return hasOtherDisks && !r.HasSwapped(plan)
}

// compareSources compares the template, the trigger and the images.
func (r *ReinstallDecision) compareSources(config, state settings.Document) {
	if KnowsTemplate(config, state) && !HasUnknownSource(config) {
		r.compare(config.Values["template"], state.Values["template"])
	}
	if had := TriggerOf(state); had != nil {
		r.Possible = r.Possible || settings.IsUnknown(config.Values[vmsettings.ReinstallGroup.Name])
		r.compare(TriggerOf(config), had)
	}
	r.compareImages(config, state)
}

// compareImages compares the image of each disk that has a source and is not kept.
func (r *ReinstallDecision) compareImages(config, state settings.Document) {
	leavesTemplate := KnowsTemplate(config, state) && IsClone(state) && settings.IsNull(config.Values["template"])
	for slot := range state.Devices() {
		had := ImageOf(state, slot)
		wasTemplateDisk := leavesTemplate && guestconfig.DiskSlots.Has(slot) && strings.HasSuffix(slot, "0")
		hasSource := !settings.IsNull(had) || wasTemplateDisk
		mayRevert := r.Saved.From != "" && settings.IsUnknown(ImageOf(config, slot)) // The old source may not have kept the disk.
		if hasSource && (mayRevert || !slices.Contains(KeptDisks(config), slot)) {
			r.compare(ImageOf(config, slot), had)
		}
	}
}

// compare records whether one part of the source changes, or may change.
func (r *ReinstallDecision) compare(want, had attr.Value) {
	switch {
	case settings.IsUnknown(want):
		r.Possible = true
	case settings.IsKnown(want) && !want.Equal(had):
		r.Wanted = true
	}
}

// StartsAgain reports whether the next apply starts the VM, because an unfinished reinstall found it running, or it is
// not provisioned.
func (r *ReinstallDecision) StartsAgain() bool { return r.OwesStart() || r.awaitsStart }

// OwesStart reports whether an unfinished reinstall found the VM running.
func (r *ReinstallDecision) OwesStart() bool {
	return r.Unfinished && !r.Saved.Stopped && !r.Saved.Kept
}

// HasSwapped reports whether an earlier run already swapped in the planned disks.
func (r *ReinstallDecision) HasSwapped(plan settings.Document) bool {
	isCertain := r.recognized != "" || KnowsKeep(plan)
	return r.Saved.Swapped && isCertain && r.Saved.Source == r.SourceOf(plan)
}

// Reverts reports whether the plan names the source of the disks from before an unfinished reinstall.
func (r *ReinstallDecision) Reverts(plan settings.Document) bool {
	namesOldSource := r.Saved.From != "" && !r.Possible && r.Saved.From == r.SourceOf(plan)
	return namesOldSource && !r.HasSwapped(plan)
}

// ReplacesDisks reports whether the apply may swap in other disks.
func (r *ReinstallDecision) ReplacesDisks(plan settings.Document) bool {
	awaitsSwap := r.Wanted && !r.HasSwapped(plan)
	return r.Possible || awaitsSwap
}
