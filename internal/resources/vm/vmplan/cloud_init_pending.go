package vmplan

import (
	"context"
	"iter"
	"maps"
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

// noteCloudInitChanges finds the attributes that change what cloud-init reads at the VM's next boot.
func (v *vmFacts) noteCloudInitChanges(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	var names []string
	if name := vmsettings.CloudInitGroup.Name; c.Changes() && !c.Creates() && !v.undoesCloudInitChanges(c, c.Before()) {
		before, after := c.Before(), c.After()
		changes := len(c.Kind.Table.ChangedAttributes(before.Wanted, after.Wanted, settings.AtCloudInit)) > 0 || before.CloudInitDrive() != after.CloudInitDrive()
		changesDriveData := c.Differs(name) && changes && !vmmodel.HasSeedImage(c.Plan)
		if changesDriveData || v.getsOtherPassword(c) {
			names = append(names, name)
		}
		if c.Differs("name") && before.CloudInitDrive() != "" {
			names = append(names, "name")
		}
		if v.getsOtherSeed || changesFallbackMAC(c) || changesSharedSeed(c) {
			names = append(names, "seed")
		}
		for slot := range after.Disconnected {
			if changesNetwork(c, slot) && awaitsAddress(c, slot) {
				f.CutOff = append(f.CutOff, slot)
			}
		}
	}
	f.CloudInitChanges, f.MayHaveReadSeed = names, v.getsOtherSeed && v.seed.IsDisplaced(c.State)
	f.ChangesSharedSeed = slices.ContainsFunc(plannedDrives(c), func(slot string) bool {
		change, _ := sharedSeedPlan(c, slot)
		return change.OtherContents
	})
}

// changesNetwork reports whether a network device stays, and gets another bridge or VLAN.
func changesNetwork(c *guestplan.Change, slot string) bool {
	before, after := c.Before().Current.Get(slot), c.After().Wanted.Get(slot)
	return after.Exists() == predict.Yes && slices.ContainsFunc([]string{"bridge", "tag"}, func(property string) bool {
		prior, _ := before.Property(property)
		planned, _ := after.Property(property)
		return prior != planned
	})
}

// awaitsAddress reports whether cloud-init may configure a network device differently at the next boot.
func awaitsAddress(c *guestplan.Change, slot string) bool {
	if vmmodel.HasSeedImage(c.Plan) {
		return awaitsSeededAddress(c, slot)
	}
	if mayAwaitSharedAddress(c) {
		return true
	}
	key := vmsettings.InterfaceSlots.Key + strings.TrimPrefix(slot, "net")
	planned := c.After().Wanted.Get(key)
	if slices.Contains(c.PendingCloudInit.SortedKeys(), key) {
		return !c.PendingCloudInit.BootedWith(key, planned.Text)
	}
	return c.Differs(vmsettings.CloudInitGroup.Name) && !planned.IsSame(c.Before().Wanted.Get(key))
}

// awaitsSeededAddress is [awaitsAddress] for a VM with its own seed. Nothing records whether an unread seed has
// another network_config.
func awaitsSeededAddress(c *guestplan.Change, slot string) bool {
	prior, planned := c.State.Seed(), c.Plan.Seed()
	hasNetworkConfig := !settings.IsNull(planned["network_config"]) || !settings.IsNull(c.Config.Seed()["network_config_wo"])
	changesNetworkConfig := !settings.IsSame(prior["network_config"], planned["network_config"]) ||
		!settings.IsSame(prior["network_config_wo_version"], planned["network_config_wo_version"])
	if changesNetworkConfig || (hasNetworkConfig && hasUnreadSeed(c)) {
		return true
	}
	device := settings.Entries(planned["interfaces"])[slot]
	if c.PendingCloudInit.Addresses[slot] != "" {
		return !c.PendingCloudInit.BootedWithAddress(slot, vmmodel.SeededAddressing(device))
	}
	return !settings.IsSame(settings.Entries(prior["interfaces"])[slot], device)
}

// hasUnreadSeed reports whether an earlier apply has given the running VM a seed that it has not booted with.
func hasUnreadSeed(c *guestplan.Change) bool { return c.PendingCloudInit.Keys[guests.SeedKey] != "" }

// changesBootData reports whether cloud-init reads something else at the next boot that no key of the configuration shows.
func (v *vmFacts) changesBootData(c *guestplan.Change) bool {
	return v.getsOtherSeed || v.changesPassword(c) || changesSharedSeed(c)
}

// changesPassword reports whether the update sets or deletes the password.
func (v *vmFacts) changesPassword(c *guestplan.Change) bool {
	name := vmsettings.CloudInitGroup.Name
	given, prior := settings.Fields(c.Config.Values[name]), settings.Fields(c.State.Values[name])
	if !c.Applied.Has(settings.At(name).AtName("password_wo")) {
		return !v.keepsPassword && !settings.IsNull(given["password_wo"])
	}
	if settings.IsNull(given["password_wo"]) {
		return c.Differs(name) // Only then is it deleted.
	}
	return !settings.IsSame(given["password_wo_version"], prior["password_wo_version"])
}

// getsOtherPassword is [vmFacts.changesPassword] for warnings, which omit the deletion of a password that is already gone.
func (v *vmFacts) getsOtherPassword(c *guestplan.Change) bool {
	isConfigured := !settings.IsNull(settings.Fields(c.Config.Values[vmsettings.CloudInitGroup.Name])["password_wo"])
	return v.changesPassword(c) && (isConfigured || c.Before().Wanted.Get(vmmodel.PasswordKey).Exists() != predict.No)
}

// changesSeed reports whether the VM gets a seed with other contents, rather than the same one again.
func (d *vmDraft) changesSeed(ctx context.Context) bool {
	planned, ok := vmmodel.SeedOf(ctx, d.Plan.Values["seed"], d.Diags)
	if !ok {
		return settings.IsUnknown(d.Plan.Values["seed"])
	}
	prior, had := vmmodel.SeedOf(ctx, d.State.Values["seed"], d.Diags)
	otherID := settings.IsKnown(planned.InstanceID) && !planned.InstanceID.Equal(prior.InstanceID)
	if !planned.VolumeID.IsUnknown() {
		return false
	}
	if d.hasUndecidedData {
		planned = withPriorData(ctx, d.Change, d.Diags)
	}
	otherHostName := d.Differs("name") && planned.HostName.IsNull()
	otherMAC := changesMAC(d.Change, maps.Keys(planned.Interfaces.Elements()))
	readsOther := vmmodel.HasDriveAgain(d.State) || d.seed.IsDisplaced(d.State)
	if !had || !vmmodel.HasSeedImage(d.State) || readsOther {
		return true
	}
	otherIdentity := otherID || otherHostName || otherMAC
	return otherIdentity || !planned.SameInputs(prior.Model)
}

// changesMAC reports whether one of these existing network devices may get another MAC address.
func changesMAC(c *guestplan.Change, slots iter.Seq[string]) bool {
	for slot := range slots {
		mac, prior := settings.Fields(c.Plan.Network()[slot])["mac_address"], guestnet.MACs(c.State)[slot]
		if prior != "" && !settings.IsNull(mac) && !strings.EqualFold(settings.TextOf(mac), prior) {
			return true
		}
	}
	return false
}

// changesFallbackMAC is [changesMAC] for the [vmmodel.FallbackDevice].
func changesFallbackMAC(c *guestplan.Change) bool {
	return changesMAC(c, slices.Values([]string{vmmodel.FallbackDevice(c.Plan, c.State)}))
}
