package vmplan

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// undoesCloudInitChanges reports whether the update gives cloud-init back what the running VM has booted with.
// Nothing is pending then, and the next boot finds an instance ID whose user data has already run.
func (v *vmFacts) undoesCloudInitChanges(c *guestplan.Change, before predict.Guest) bool {
	pending := slices.DeleteFunc(c.PendingCloudInit.SortedKeys(), func(key string) bool { return !c.Kind.IsCloudInitKey(key) })
	hasOtherPassword := v.changesPassword(c) || slices.Contains(pending, vmmodel.PasswordKey) // No state has a password to compare.
	if len(pending) == 0 || c.Decided.Rebuild.Runs() {
		return false
	}
	if hasOtherPassword || changesSharedSeed(c) || c.MACsChange() {
		return false
	}
	if vmmodel.HasSeedImage(c.Plan) {
		mac := strings.ToUpper(guestnet.MACs(c.State)[vmmodel.FallbackDevice(c.Plan, c.State)])
		return len(pending) == 1 && v.seedDraft != nil && c.PendingCloudInit.BootedWith(guests.SeedKey, v.seedDraft.Digest+mac)
	}
	if !settings.IsFullyKnown(c.Config.Values[vmsettings.CloudInitGroup.Name]) || c.HasUnknown("name") {
		return false
	}
	if slot := before.CloudInitDrive(); slot != "" && before.Pending[slot] == predict.Yes && (predict.Guest{Wanted: before.Current}).CloudInitDrive() == "" {
		return false // The VM has booted without a drive, and the pending one stays.
	}
	after := before.Wanted.Clone()
	c.WriteSettings(&after, nil)
	return !slices.ContainsFunc(slices.Concat(pending, after.Changed(before.Wanted)), func(key string) bool {
		return c.Kind.IsCloudInitKey(key) && !c.PendingCloudInit.BootedWith(key, after.Get(key).Text)
	})
}
