package vmplan

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// cloudInitChanges returns the attributes that change what cloud-init reads at the VM's next boot.
func (d *vmDraft) cloudInitChanges(ctx context.Context) []string {
	if !d.Changes() {
		return nil
	}
	var names []string
	g, planned, prior := vmsettings.CloudInitGroup, d.Plan.Values, d.State.Values
	if d.Actual != nil {
		planned, prior = d.PlannedSettings(), settings.Fields(d.Actual)
	}
	before, after := prior[g.Name], planned[g.Name]
	if settings.IsNull(before) && vmmodel.DriveInState(d.State).Slot != "" {
		// The drive exists and has no settings, so only a configured one changes it.
		before, after = g.Object(settings.Document{Types: g.ObjectType().AttrTypes}.Nulls()), d.Plan.Values[g.Name]
	}
	if d.Differs(g.Name) && g.Waits(after, before, settings.WaitsForCloudInit) || d.changesPassword() {
		names = append(names, g.Name)
	}
	if d.Differs("name") && vmmodel.DriveInState(d.State).Slot != "" {
		names = append(names, "name")
	}
	if d.changesSeed(ctx) || d.changesFallbackMAC() || d.changesSharedSeed() {
		names = append(names, "seed")
	}
	return names
}

// changesPassword reports whether the update sets or deletes the password.
func (d *vmDraft) changesPassword() bool {
	name := vmsettings.CloudInitGroup.Name
	given, prior := settings.Fields(d.Config.Values[name]), settings.Fields(d.State.Values[name])
	if !d.Applied.Has(settings.At(name).AtName("password_wo")) {
		return !d.keepsPassword && !settings.IsNull(given["password_wo"])
	}
	if settings.IsNull(given["password_wo"]) {
		return d.Differs(name) // Only then is it deleted.
	}
	return !settings.IsSame(given["password_wo_version"], prior["password_wo_version"])
}

// changesSeed reports whether the VM gets a seed with other contents, rather than the same one again.
func (d *vmDraft) changesSeed(ctx context.Context) bool {
	planned, ok := vmmodel.SeedOf(ctx, d.Plan.Values["seed"], d.Diags)
	if !ok {
		return vmmodel.IsUnknown(d.Plan.Values["seed"])
	}
	prior, had := vmmodel.SeedOf(ctx, d.State.Values["seed"], d.Diags)
	otherID := settings.IsKnown(planned.InstanceID) && !planned.InstanceID.Equal(prior.InstanceID)
	if !planned.VolumeID.IsUnknown() {
		return false
	}
	otherHostName := d.Differs("name") && planned.HostName.IsNull()
	otherMAC := d.changesMAC(maps.Keys(planned.Interfaces.Elements()))
	return !had || !vmmodel.HasSeedImage(d.State) || otherID || !planned.SameInputs(prior.Model) || otherHostName || otherMAC
}

// changesMAC reports whether one of these existing network devices may get another MAC address.
func (d *vmDraft) changesMAC(slots iter.Seq[string]) bool {
	for slot := range slots {
		mac, prior := settings.Fields(d.Plan.Network()[slot])["mac_address"], guestnet.MACs(d.State)[slot]
		if prior != "" && !settings.IsNull(mac) && !strings.EqualFold(settings.TextOf(mac), prior) {
			return true
		}
	}
	return false
}

// changesFallbackMAC is [vmDraft.changesMAC] for the [vmmodel.FallbackDevice].
func (d *vmDraft) changesFallbackMAC() bool {
	return d.changesMAC(slices.Values([]string{vmmodel.FallbackDevice(d.Plan, d.State)}))
}
