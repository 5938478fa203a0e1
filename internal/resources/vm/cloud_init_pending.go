package vm

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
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
	if g.Waits(planned[g.Name], prior[g.Name], settings.WaitsForCloudInit) || d.changesPassword() {
		names = append(names, g.Name)
	}
	if d.Differs("name") && driveInState(d.State).slot != "" {
		names = append(names, "name")
	}
	if d.changesSeed(ctx) {
		names = append(names, "seed")
	}
	return names
}

// changesPassword reports whether the update sets or deletes the password.
func (d *vmDraft) changesPassword() bool {
	name := vmsettings.CloudInitGroup.Name
	given, prior := settings.Fields(d.Config.Values[name]), settings.Fields(d.State.Values[name])
	if !d.Applied.Has(settings.At(name).AtName("password_wo")) {
		return !d.Imported && !settings.IsNull(given["password_wo"])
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
	return !had || !hasSeedImage(d.State) || otherID || !planned.SameInputs(prior.Model) || otherHostName
}

// instanceInputs are the attributes of a seed from which its instance id is derived.
var instanceInputs = []string{
	"user_data", "user_data_wo_version", "user_data_base64", "user", "ssh_keys", "password_wo_version", "vendor_data", "vendor_data_wo_version",
}

// warnNewInstance warns that a changed seed makes cloud-init treat the VM as a new machine.
func (d *vmDraft) warnNewInstance() {
	planned, prior := d.Plan.Seed(), d.State.Seed()
	id, had := planned["instance_id"], prior["instance_id"]
	if id == nil || !settings.IsKnown(had) || id.Equal(had) || d.RunsReinstall || len(d.Replaces) > 0 {
		return
	}
	if id.IsUnknown() && !slices.ContainsFunc(instanceInputs, func(name string) bool { return !planned[name].Equal(prior[name]) }) {
		return
	}
	d.Diags.AddAttributeWarning(settings.At("seed"), "The next boot runs the user data again, and creates new SSH host keys",
		fmt.Sprintf("The seed of %s gets a new instance id, so cloud-init treats the VM as a new machine. To keep the host keys, add ssh_deletekeys: false "+
			"to the user data. To run nothing again, set seed.instance_id = %q.", kind.Describe(d.State), settings.TextOf(had)))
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
	a.RecordCloudInit(ctx, changes)
}

// seedUpdate returns what the update changes in the seed.
func (a *vmApply) seedUpdate() guests.CloudInitChanges {
	planned, prior := a.Plan.Seed(), a.State.Seed()
	image := guests.CloudInitChange{Before: settings.TextOf(prior["sha256"]), After: a.seed.wanted.SHA256.ValueString()}
	restored := prior != nil && image.Before == "" && !slices.ContainsFunc(slices.Collect(maps.Keys(prior)), func(name string) bool {
		return !planned[name].IsUnknown() && !planned[name].Equal(prior[name])
	})
	if image.Before == image.After || restored {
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
