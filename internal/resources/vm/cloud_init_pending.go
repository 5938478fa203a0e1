package vm

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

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
		changes, a.seed.isRecorded = a.seed.changes(), true
	} else if vmmodel.DriveLocationOf(before).Slot == "" && settings.IsNull(a.Plan.Values[vmsettings.CloudInitGroup.Name]) {
		changes = guests.CloudInitChanges{}
	}
	for _, slot := range vmmodel.SharedSeedSlots(a.Plan) {
		// A proxmox_seed_iso that is replaced has ejected its former image by now.
		former := cmp.Or(records.SeedDigest(vmmodel.MediumIn(before.Wanted(slot))), records.SeedDigest(guests.Medium(a.State, slot)))
		image := a.withFallbackMAC(guests.CloudInitChange{Before: former, After: records.SeedDigest(guests.Medium(a.Plan, slot))})
		if image.Before != image.After {
			changes.Keys = maps.Collect(maps.All(changes.Keys)) // It may be nil.
			changes.Keys[guests.SeedKey] = image
		}
	}
	a.RecordCloudInit(ctx, changes)
}

// changes returns what the update changes in the seed.
func (s *seedWork) changes() guests.CloudInitChanges {
	planned, prior := s.Plan.Seed(), s.State.Seed()
	image := guests.CloudInitChange{Before: seedconfig.Identity(settings.TextOf(prior["sha256"])), After: seedconfig.Identity(s.wanted.SHA256.ValueString())}
	restored := prior != nil && image.Before == "" && !vmmodel.HasDriveAgain(s.State) && !slices.ContainsFunc(slices.Collect(maps.Keys(prior)), func(name string) bool {
		return !planned[name].IsUnknown() && !planned[name].Equal(prior[name])
	})
	if (restored || s.isRepeated) && !s.wasDisplaced {
		image.Before = image.After
	}
	image = s.withFallbackMAC(image)
	if image.Before == image.After {
		return guests.CloudInitChanges{}
	}
	changes := guests.CloudInitChanges{Keys: map[string]guests.CloudInitChange{guests.SeedKey: image}, Addresses: map[string]guests.CloudInitChange{}}
	before, after := settings.Entries(prior["interfaces"]), settings.Entries(planned["interfaces"])
	for _, interfaces := range []map[string]attr.Value{before, after} {
		for slot := range interfaces {
			changes.Addresses[slot] = guests.CloudInitChange{Before: fmt.Sprint(vmmodel.SeededAddressing(before[slot])), After: fmt.Sprint(vmmodel.SeededAddressing(after[slot]))}
		}
	}
	return changes
}

// withFallbackMAC adds the MAC address of the [vmmodel.FallbackDevice] to the digests of a seed.
func (a *vmApply) withFallbackMAC(image guests.CloudInitChange) guests.CloudInitChange {
	if slot := vmmodel.FallbackDevice(a.Plan, a.State); slot != "" {
		mac := guestnet.MACs(a.State)[slot]
		image.Before += strings.ToUpper(mac)
		image.After += strings.ToUpper(cmp.Or(settings.TextOf(settings.Fields(a.Plan.Network()[slot])["mac_address"]), mac))
	}
	return image
}
