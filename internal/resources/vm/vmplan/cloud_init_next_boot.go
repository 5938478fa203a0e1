package vmplan

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/seedconfig"
)

// warnNextBoot warns of what cloud-init does with the update at the next boot of the VM's present system.
func (d *vmDraft) warnNextBoot(ctx context.Context) {
	if !d.Changes() || !d.State.Provisioned() || d.RunsReinstall || len(d.Replaces) > 0 {
		return
	}
	d.warnSharedSeedMACs(ctx)
	boot := seedconfig.NextBoot{Guest: vmmodel.Kind.Describe(d.State), At: settings.At("seed"), KeepHostKeys: seedconfig.KeepHostKeys}
	switch {
	case vmmodel.IsUnknown(d.Plan.Values["seed"]):
		boot.Instance = seedconfig.MaybeNewInstance
	case vmmodel.HasSeedImage(d.Plan) && vmmodel.HasSeedImage(d.State):
		change := d.seedChange(ctx)
		change.Warn(ctx, d.Diags)
		change.WarnFormerMACs(d.formerMACs(), d.Diags)
		return
	case vmmodel.HasSeedImage(d.Plan):
		d.describeFirstSeed(ctx, &boot)
	case d.insertsOtherSeed():
		boot.At, boot.Instance = settings.At(vmsettings.CDROMGroup.Name), seedconfig.MaybeNewInstance
	case vmmodel.DriveInState(d.State).Slot != "" || !settings.IsNull(d.Config.Values[vmsettings.CloudInitGroup.Name]):
		d.describeOwnDrive(&boot)
	}
	boot.Warn(d.Diags)
}

func (d *vmDraft) seedChange(ctx context.Context) seedconfig.Change {
	given, _ := vmmodel.SeedOf(ctx, d.Config.Values["seed"], d.Diags)
	prior, _ := vmmodel.SeedOf(ctx, d.State.Values["seed"], d.Diags)
	planned, _ := vmmodel.SeedOf(ctx, d.Plan.Values["seed"], d.Diags)
	return seedconfig.Change{
		Guest: vmmodel.Kind.Describe(d.State), At: settings.At("seed"), Config: given.Model, State: prior.Model, Plan: planned.Model,
		Prior:         seedconfig.Context{Scope: d.Plan.UID(), HostName: d.State.Name(), MACs: guestnet.MACs(d.State)},
		CurrentFormat: d.seed.CurrentFormat, OtherContents: d.changesSeed(ctx), Windows: d.plansWindows(),
		OtherMAC: d.changesFallbackMAC() || d.changesMAC(maps.Keys(given.Interfaces.Elements())),
	}
}

func loginIn(fields map[string]attr.Value) seedconfig.Login {
	return seedconfig.Login{User: fields["user"], Keys: fields["ssh_keys"]}
}

// describeFirstSeed describes the boot of a VM that had no seed.
func (d *vmDraft) describeFirstSeed(ctx context.Context, boot *seedconfig.NextBoot) {
	seed := d.Config.Seed()
	hasLogin := !settings.IsNull(seed["user"]) || !settings.IsNull(seed["ssh_keys"]) // Otherwise it may be in the user data.
	if vmmodel.DriveInState(d.State).Slot != "" && hasLogin {
		given, _ := vmmodel.SeedOf(ctx, d.Config.Values["seed"], d.Diags)
		boot.Before, boot.After = loginIn(settings.Fields(d.State.Values[vmmodel.EffectiveName])), given.Login()
	}
	if slices.ContainsFunc([]string{"instance_id", "meta_data", "meta_data_wo_version"}, func(name string) bool { return !settings.IsNull(seed[name]) }) {
		boot.Instance = seedconfig.MaybeNewInstance
		boot.KeepHostKeys += " With the guest's current id, which is in its /var/lib/cloud/data/instance-id, nothing runs again, and the seed's network arrives at the second boot."
		return
	}
	boot.Instance = seedconfig.NewInstance
	boot.KeepInstance = "To run nothing again, set seed.instance_id to the current one, which is in the guest's /var/lib/cloud/data/instance-id."
}

// formerMACs returns the MAC addresses that the update is known to replace.
func (d *vmDraft) formerMACs() []string {
	var macs []string
	for slot, mac := range guestnet.MACs(d.State) {
		if settings.IsKnown(settings.Fields(d.Plan.Network()[slot])["mac_address"]) && d.changesMAC(slices.Values([]string{slot})) {
			macs = append(macs, mac)
		}
	}
	slices.Sort(macs)
	return macs
}

// describeOwnDrive describes the boot of a VM with Proxmox VE's cloud-init drive. Its instance id is a
// digest of the user data and the network configuration, unless a snippet has the meta data.
func (d *vmDraft) describeOwnDrive(boot *seedconfig.NextBoot) {
	name := vmsettings.CloudInitGroup.Name
	boot.At, boot.Renew = settings.At(name), "change the instance-id in the snippet of cloud_init.custom.meta"
	boot.KeepHostKeys = "Proxmox VE derives the id from the VM's name, its MAC addresses and the settings of cloud_init. " +
		"To keep the host keys, set ssh_deletekeys: false in the guest's /etc/cloud/cloud.cfg.d."
	before := settings.Fields(d.State.Values[vmmodel.EffectiveName])
	after := before
	if d.Differs(name) {
		after = d.plannedEffective()
	}
	if before == nil || after == nil {
		if d.Differs(name, "name") {
			boot.Instance = seedconfig.MaybeNewInstance
		}
		return
	}
	differ := func(before, after map[string]attr.Value, names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return !settings.IsSame(before[name], after[name]) })
	}
	snippets, priorSnippets := settings.Fields(after["custom"]), settings.Fields(before["custom"])
	changes := differ(priorSnippets, snippets, "user", "network")
	if settings.IsNull(snippets["user"]) {
		boot.Before, boot.After = loginIn(before), loginIn(after)
		boot.NewPassword = d.changesPassword() && !settings.IsNull(settings.Fields(d.Config.Values[name])["password_wo"])
		changes = changes || d.Differs("name") || d.changesPassword() || differ(before, after, "user", "ssh_keys", "upgrade") ||
			differ(settings.Fields(before["dns"]), settings.Fields(after["dns"]), "domain")
	}
	if settings.IsNull(snippets["network"]) {
		changes = changes || differ(before, after, "interfaces", "dns") || d.changesMAC(maps.Keys(settings.Entries(after["interfaces"])))
	}
	switch {
	case vmmodel.DriveInState(d.State).Slot == "":
		boot.Before, boot.Instance = loginIn(d.State.Seed()), seedconfig.NewInstance
	case differ(priorSnippets, snippets, "meta") || settings.IsUnknown(after["custom"]):
		boot.Instance = seedconfig.MaybeNewInstance
	case !settings.IsNull(snippets["meta"]):
	case changes:
		boot.Instance = seedconfig.NewInstance
	case differ(before, after, "type"): // It may have been the default.
		boot.Instance = seedconfig.MaybeNewInstance
	}
}
