package vm

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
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
	if settings.IsNull(before) && driveInState(d.State).slot != "" {
		// The drive exists and has no settings, so only a configured one changes it.
		before, after = g.Object(settings.Document{Types: g.ObjectType().AttrTypes}.Nulls()), d.Plan.Values[g.Name]
	}
	if d.Differs(g.Name) && g.Waits(after, before, settings.WaitsForCloudInit) || d.changesPassword() {
		names = append(names, g.Name)
	}
	if d.Differs("name") && driveInState(d.State).slot != "" {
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
	planned, ok := seedOf(ctx, d.Plan.Values["seed"], d.Diags)
	if !ok {
		return isUnknown(d.Plan.Values["seed"])
	}
	prior, had := seedOf(ctx, d.State.Values["seed"], d.Diags)
	otherID := settings.IsKnown(planned.InstanceID) && !planned.InstanceID.Equal(prior.InstanceID)
	if !planned.VolumeID.IsUnknown() {
		return false
	}
	otherHostName := d.Differs("name") && planned.HostName.IsNull()
	otherMAC := d.changesMAC(maps.Keys(planned.Interfaces.Elements()))
	return !had || !hasSeedImage(d.State) || otherID || !planned.SameInputs(prior.Model) || otherHostName || otherMAC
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

// changesFallbackMAC is [vmDraft.changesMAC] for the [fallbackDevice].
func (d *vmDraft) changesFallbackMAC() bool {
	return d.changesMAC(slices.Values([]string{fallbackDevice(d.Plan, d.State)}))
}

// fallbackDevice returns the network device on which cloud-init uses DHCP because the seed configures
// no network, or "". The guest ties that to the MAC address until its next boot. A shared seed counts
// as one without a network, since the apply does not know its contents.
func fallbackDevice(plan, state settings.Document) string {
	seed, slots := plan.Seed(), guestnet.SortedSlots(state.Addresses())
	hasNetwork := slices.ContainsFunc([]string{"interfaces", "network_config", "network_config_wo_version"}, func(name string) bool { return !settings.IsNull(seed[name]) })
	hasSeed := hasSeedImage(plan) || len(sharedSeedSlots(plan)) > 0
	if !hasSeed || hasNetwork || len(slots) == 0 {
		return ""
	}
	return slots[0]
}

// cloudInitUpdate returns what an update changes in the settings of PVE's cloud-init drive.
func cloudInitUpdate(config *guestconfig.Config, update proxmox.ConfigUpdate) guests.CloudInitChanges {
	changes := guests.CloudInitChanges{Keys: map[string]guests.CloudInitChange{}, Addresses: map[string]guests.CloudInitChange{}}
	for _, key := range slices.AppendSeq(slices.Clone(update.Delete), maps.Keys(update.Set)) {
		if !guests.CloudInitKey.MatchString(key) {
			continue
		}
		before, after := config.Wanted(key), update.Set[key]
		changes.Keys[key] = guests.CloudInitChange{Before: before, After: after}
		if number, ok := strings.CutPrefix(key, vmsettings.InterfaceSlots.Key); ok {
			changes.Addresses["net"+number] = guests.CloudInitChange{Before: fmt.Sprint(guestnet.AddressingOf(before)), After: fmt.Sprint(guestnet.AddressingOf(after))}
		}
	}
	return changes
}

// recordCloudInit records what the update has changed for cloud-init. before is the VM's configuration
// before the update.
func (a *vmApply) recordCloudInit(ctx context.Context, before *guestconfig.Config) {
	changes := a.cloudInitWritten
	if a.seed.wanted != nil {
		changes = a.seedUpdate()
	} else if driveLocationOf(before).slot == "" && settings.IsNull(a.Plan.Values[vmsettings.CloudInitGroup.Name]) {
		changes = guests.CloudInitChanges{}
	}
	for _, slot := range sharedSeedSlots(a.Plan) {
		// A proxmox_seed_iso that is replaced has ejected its former image by now.
		former := cmp.Or(records.SeedDigest(mediumIn(before.Wanted(slot))), records.SeedDigest(guests.Medium(a.State, slot)))
		image := a.withFallbackMAC(guests.CloudInitChange{Before: former, After: records.SeedDigest(guests.Medium(a.Plan, slot))})
		if image.Before != image.After {
			changes.Keys = maps.Collect(maps.All(changes.Keys)) // It may be nil.
			changes.Keys[guests.SeedKey] = image
		}
	}
	a.RecordCloudInit(ctx, changes)
}

// seedUpdate returns what the update changes in the seed.
func (a *vmApply) seedUpdate() guests.CloudInitChanges {
	planned, prior := a.Plan.Seed(), a.State.Seed()
	image := guests.CloudInitChange{Before: settings.TextOf(prior["sha256"]), After: a.seed.wanted.SHA256.ValueString()}
	restored := prior != nil && image.Before == "" && !slices.ContainsFunc(slices.Collect(maps.Keys(prior)), func(name string) bool {
		return !planned[name].IsUnknown() && !planned[name].Equal(prior[name])
	})
	if restored || a.seed.isRepeated {
		image.Before = image.After
	}
	image = a.withFallbackMAC(image)
	if image.Before == image.After {
		return guests.CloudInitChanges{}
	}
	changes := guests.CloudInitChanges{Keys: map[string]guests.CloudInitChange{guests.SeedKey: image}, Addresses: map[string]guests.CloudInitChange{}}
	before, after := settings.Entries(prior["interfaces"]), settings.Entries(planned["interfaces"])
	for _, interfaces := range []map[string]attr.Value{before, after} {
		for slot := range interfaces {
			changes.Addresses[slot] = guests.CloudInitChange{Before: fmt.Sprint(seededAddressing(before[slot])), After: fmt.Sprint(seededAddressing(after[slot]))}
		}
	}
	return changes
}

// withFallbackMAC adds the MAC address of the [fallbackDevice] to the digests of a seed.
func (a *vmApply) withFallbackMAC(image guests.CloudInitChange) guests.CloudInitChange {
	if slot := fallbackDevice(a.Plan, a.State); slot != "" {
		mac := guestnet.MACs(a.State)[slot]
		image.Before += strings.ToUpper(mac)
		image.After += strings.ToUpper(cmp.Or(settings.TextOf(settings.Fields(a.Plan.Network()[slot])["mac_address"]), mac))
	}
	return image
}
