package vmplan

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/seed"
)

// warnNextBoot reports what cloud-init does with the update at the next boot of the VM's present system.
func (v *vmFacts) warnNextBoot(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	v.rejectKeyRemoval(ctx, c, f)
	updatesPresentSystem := c.Changes() && c.State.Provisioned() && !c.Decided.Rebuild.Runs()
	if !updatesPresentSystem || f.HasError() || v.undoesCloudInitChanges(c, c.Before()) {
		return
	}
	warnSharedSeedMACs(ctx, c, f)
	boot := seedconfig.NextBoot{Guest: vmmodel.Kind.Describe(c.State), At: settings.At("seed"), KeepHostKeys: seedconfig.KeepHostKeys}
	switch {
	case settings.IsUnknown(c.Plan.Values["seed"]):
		boot.Instance = seedconfig.MaybeNewInstance
	case staysOnOwnSeed(c):
		change := v.seedChange(ctx, c, f)
		change.Warn(ctx, &f.Diagnostics)
		change.WarnFormerMACs(formerMACs(c), &f.Diagnostics)
		return
	case vmmodel.HasSeedImage(c.Plan):
		describeFirstSeed(ctx, c, f, &boot)
	case insertsOtherSeed(c):
		boot.At, boot.Instance = settings.At(vmsettings.CDROMGroup.Name), seedconfig.MaybeNewInstance
	case vmmodel.DriveInState(c.State).Slot != "" || !settings.IsNull(c.Config.Values[vmsettings.CloudInitGroup.Name]):
		v.describeOwnDrive(ctx, c, &boot)
	case losesSeed(c):
		warnOfRemovedSeed(ctx, c, f)
	}
	v.addUnrevokedKeys(c, &boot)
	boot.Warn(&f.Diagnostics)
}

// staysOnOwnSeed reports whether the VM reads a seed of its own both before and after the update.
func staysOnOwnSeed(c *guestplan.Change) bool {
	return vmmodel.HasSeedImage(c.Plan) && vmmodel.HasSeedImage(c.State) && !vmmodel.HasDriveAgain(c.State)
}

// losesSeed reports whether the update removes the VM's own seed or a shared one, and inserts no other.
func losesSeed(c *guestplan.Change) bool {
	mayGetSeed := slices.ContainsFunc(plannedDrives(c), func(slot string) bool { return expectsSeed(c, slot) })
	return vmmodel.HasSeed(c.State) && !vmmodel.HasSeed(c.Plan) && !mayGetSeed
}

// warnOfRemovedSeed warns of a boot without a datasource. That is harmless once the user data has disabled cloud-init.
func warnOfRemovedSeed(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	prior, _ := vmmodel.SeedOf(ctx, c.State.Values["seed"], &f.Diagnostics)
	if prior.IsOnlyForSetup() || plansWindows(c) {
		return
	}
	guest := vmmodel.Kind.Describe(c.State)
	isUnread := slices.Contains(c.State.RebootRequired(), guests.SeedKey)
	if !prior.DisablesCloudInit() || isUnread {
		f.AddWarning("Without its seed, a VM may lose its address and SSH host keys",
			"If "+guest+" uses cloud-init, keep the seed, or make sure that the VM has the file "+seed.DisablingFile+" before its next boot. Otherwise, depending on the image, "+
				"cloud-init either stays off, or creates new host keys and the default user, and replaces a static address with DHCP. "+
				"See "+failover.SeedRecipe+".")
	}
}

func (v *vmFacts) seedChange(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) seedconfig.Change {
	given, _ := vmmodel.SeedOf(ctx, c.Config.Values["seed"], &f.Diagnostics)
	prior, _ := vmmodel.SeedOf(ctx, c.State.Values["seed"], &f.Diagnostics)
	planned, _ := vmmodel.SeedOf(ctx, c.Plan.Values["seed"], &f.Diagnostics)
	if v.hasUndecidedData {
		given = withPriorData(ctx, c, &f.Diagnostics)
		if !v.getsOtherSeed {
			planned = prior
		}
	}
	return seedconfig.Change{
		Guest: vmmodel.Kind.Describe(c.State), At: settings.At("seed"), Config: given.Model, State: v.seed.Former(c.State, prior), Plan: planned.Model,
		Scope: c.Plan.UID(), OtherContents: v.getsOtherSeed, IsDisplaced: v.seed.IsDisplaced(c.State), Windows: plansWindows(c),
		IsUnread: slices.Contains(c.State.RebootRequired(), guests.SeedKey),
		OtherMAC: changesFallbackMAC(c) || changesMAC(c, maps.Keys(given.Interfaces.Elements())),
	}
}

// describeFirstSeed describes the boot of a VM that had no seed.
func describeFirstSeed(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, boot *seedconfig.NextBoot) {
	configured := c.Config.Seed()
	hasLogin := !settings.IsNull(configured["user"]) || !settings.IsNull(configured["ssh_keys"]) // Otherwise it may be in the user data.
	if vmmodel.DriveInState(c.State).Slot != "" && hasLogin {
		given, _ := vmmodel.SeedOf(ctx, c.Config.Values["seed"], &f.Diagnostics)
		boot.Before, boot.After = readOwnDrive(ctx, c).loginBefore(), given.Login()
	}
	if slices.ContainsFunc([]string{"instance_id", "meta_data", "meta_data_wo_version"}, func(name string) bool { return !settings.IsNull(configured[name]) }) {
		boot.Instance = seedconfig.MaybeNewInstance
		boot.KeepHostKeys += " With the guest's current id, which is in its /var/lib/cloud/data/instance-id, nothing runs again, and the seed's network arrives at the second boot."
		return
	}
	boot.Instance, boot.KeepInstance = seedconfig.NewInstance, seedconfig.KeepCurrentInstance(boot.At)
	if keepsOwnDriveIfSame(ctx, c, &f.Diagnostics) {
		boot.Instance = seedconfig.MaybeNewInstance
	}
}

// formerMACs returns the MAC addresses that the update is known to replace.
func formerMACs(c *guestplan.Change) []string {
	var macs []string
	for slot, mac := range guestnet.MACs(c.State) {
		if settings.IsKnown(settings.Fields(c.Plan.Network()[slot])["mac_address"]) && changesMAC(c, slices.Values([]string{slot})) {
			macs = append(macs, mac)
		}
	}
	slices.Sort(macs)
	return macs
}
