package guests

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
)

// A killed update saves no private state, so its record has the changes that wait for a boot. The next refresh takes
// them over, or the next update if its plan had no refresh.

// PrivateUnreadSince is the last [records.Update.UnreadSince] whose changes [PrivateCloudInit] has got.
// The record stays in the notes, so without this key a refresh would bring back what was forgotten since.
const PrivateUnreadSince tfbase.PrivateKey[int64] = "unread_since"

// UnreadInputs returns the value for [records.Update.Unread] of a running VM, whose configuration changes. It has the
// inputs of cloud-init in the form of [PendingCloudInit.Keys], but nothing that is derived from a password.
func UnreadInputs(before, after map[string]string, uid string) map[string]string {
	unread, hasDrive := map[string]string{}, false
	for slot, device := range after {
		disk := codec.Disk{Volume: codec.VolumeIn(device)}
		hasDrive = hasDrive || (guestconfig.IsDrive(slot) && disk.IsCloudInit())
		former := records.SeedDigest(codec.VolumeIn(before[slot]))
		if seed, isSeed := records.ParseSeed(disk.Volume); isSeed && seed.UID == uid && former != records.SeedDigest(disk.Volume) {
			unread[SeedKey] = hashOfInput(SeedKey, former)
		}
	}
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after)) {
		if hasDrive && CloudInitKey.MatchString(key) && hashOfInput(key, before[key]) != hashOfInput(key, after[key]) {
			unread[key] = hashOfInput(key, before[key]) // PVE masks the password.
		}
	}
	return unread
}

// LacksUnread reports whether an update's record has changes that wait for a boot, and the private state has not got them.
func LacksUnread(ctx context.Context, private tfbase.PrivateReader, update records.Update, diags *diag.Diagnostics) bool {
	return len(update.Unread) > 0 && PrivateUnreadSince.Get(ctx, private, diags) != update.UnreadSince
}

// TakeOver adds the changes in the record of a guest's last update. It reports false if the guest has booted since.
func (p *PendingCloudInit) TakeOver(k *Kind, config *guestconfig.Config, status proxmox.GuestStatus, now time.Time) bool {
	update := config.Update()
	if !status.Running() || now.Unix()-int64(status.Uptime) > update.UnreadSince {
		return false
	}
	p.Observe(config.Node, status)
	unread := maps.Clone(update.Unread)
	if k.Kind == guestconfig.KindContainer {
		maps.Copy(unread, p.Stale)
		p.Stale = unread
		return true
	}
	maps.Copy(unread, p.Keys)
	maps.DeleteFunc(unread, func(key, booted string) bool {
		isUnchanged := booted == hashOfInput(key, config.Wanted(key)) && key != SeedKey && key != "cipassword"
		return isUnchanged || (!k.IsCloudInitKey(key) && p.Keys[key] == "")
	})
	p.Keys = unread
	return true
}

// takeOverUnread adds the changes that wait for a boot to the private state, unless the guest has booted since.
func (f *Refresh) takeOverUnread(ctx context.Context) {
	update := f.Inspection.Config.Update()
	if f.Importing || !LacksUnread(ctx, f.Private, update, f.Diags) {
		return
	}
	pending := PrivateCloudInit.Get(ctx, f.Private, f.Diags)
	if pending.TakeOver(f.kind, f.Inspection.Config, f.Inspection.Status, f.Client.Clock.Now()) {
		pending.Save(ctx, f.Private, f.Diags)
		PrivateUnreadSince.Set(ctx, f.Private, update.UnreadSince, f.Diags)
	}
}
