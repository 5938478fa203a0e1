package guestplan

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// A guest is its source with today's configuration written over it. So what leaves the configuration returns to that
// baseline. Nothing of it is stored: each plan with such a removal reads the source. The results are planned in the
// attribute "reverted", to which the CLI holds the plan that the apply repeats.

// Reverts is what becomes of the settings and devices that are no longer configured.
type Reverts struct {
	// Settings lacks those of removed devices, and those that Proxmox VE keeps.
	Settings []Revert
	// LostDevices are removed although a new guest would inherit them, and ExtraDevices stay although it would not.
	// If the source cannot be read, only the last network devices count as lost.
	LostDevices, ExtraDevices []settings.Omission
	Origin                    Origin
	// forgotten are the items that only leave the state.
	forgotten []string
}

// Revert is a setting that returns to the baseline.
type Revert struct {
	settings.Omission
	// Result may be null or unknown.
	Result attr.Value
}

// Changed returns the settings that get another value, or may.
func (r Reverts) Changed() []Revert {
	return slices.DeleteFunc(slices.Clone(r.Settings), func(each Revert) bool {
		if each.Result.IsNull() {
			return each.Row.Form.Print(each.Prior) == ""
		}
		return !each.Result.IsUnknown() && each.Row.Form.Same(each.Prior, each.Result)
	})
}

// Reverts returns what becomes of that which an update no longer configures. It must not be modified.
func (c *Change) Reverts() Reverts { return c.reverts }

// Stays reports whether a slot keeps its device although its entry is deleted.
func (c *Change) Stays(slot string) bool { return slices.Contains(c.Decided.Baseline.Staying, slot) }

// PlanReverts decides what the settings and devices return to that are no longer configured. It follows the plan of
// the settings and of the source, and makes no call unless there are any.
func (d *Draft) PlanReverts(ctx context.Context) {
	if !d.UpdatesInPlace() || !d.Changes() {
		return
	}
	omitted := d.Kind.Table.Omissions(d.Applied, d.Config, d.State)
	d.planUnlistedNames()
	if len(omitted.Settings)+len(omitted.Devices)+len(omitted.Entries) > 0 {
		d.reverts.Origin = d.readOrigin(ctx)
		d.planOmittedDevices(ctx, omitted.Devices)
		d.planOmittedSettings(omitted)
	}
	d.Plan.Values[guestschema.RevertedName] = d.reverted(omitted)
}

// planUnlistedNames finds the names that leave a set such as environment. Those that the state only reports stay.
func (d *Draft) planUnlistedNames() {
	unlisted := map[string][]string{}
	for i := range d.Kind.Table.Settings {
		s := &d.Kind.Table.Settings[i]
		if !s.ByName || !settings.IsFullyKnown(d.Plan.Values[s.Name]) {
			continue
		}
		for _, name := range settings.UnlistedNames(d.State.Values[s.Name], d.Plan.Values[s.Name]) {
			if d.Applied.Has(settings.At(s.Name)) {
				unlisted[s.Key] = append(unlisted[s.Key], name)
			} else {
				d.reverts.forgotten = append(d.reverts.forgotten, name+" in "+s.Name)
			}
		}
	}
	d.Decided.Baseline.Unlisted = unlisted
}

// planOmittedDevices keeps the boot disk, and an inherited network device beside which the guest has no other.
func (d *Draft) planOmittedDevices(ctx context.Context, devices []settings.Omission) {
	origin := d.reverts.Origin
	nics := slices.DeleteFunc(slices.Collect(maps.Keys(d.State.Devices())), func(slot string) bool {
		isTakenBack := slices.Contains(d.Removed(d.Kind.Network.Name), slot) && origin.values[slot] == ""
		return !d.Kind.Network.Has(slot) || isTakenBack
	})
	for _, device := range devices {
		isGone := device.Group.InDevices && d.State.Devices() != nil && d.Device(device.Key) == ""
		if d.Kind.OnlyTemplates || isGone {
			continue
		}
		isInherited, isLastNIC := origin.has(device), d.Kind.Network.Has(device.Key) && len(nics)+len(d.Config.Network()) == 0
		isOnlyNIC, isBootDisk := slices.Equal(nics, []string{device.Key}), device.Group.Name == "disks" && d.bootsFrom(ctx, device.Key)
		stays := isInherited && isOnlyNIC || isBootDisk
		if stays {
			d.Decided.Baseline.Staying = append(d.Decided.Baseline.Staying, device.Key)
		}
		switch {
		case isInherited && !stays, origin.Problem != "" && isLastNIC:
			d.reverts.LostDevices = append(d.reverts.LostDevices, device)
		case stays && !isInherited && origin.Problem == "" && !origin.isOpen:
			d.reverts.ExtraDevices = append(d.reverts.ExtraDevices, device)
		}
	}
}

// bootsFrom reports whether a VM boots from a disk now, at its next start, or with the boot order that it returns to.
func (d *Draft) bootsFrom(ctx context.Context, slot string) bool {
	all := []map[string]string{{guests.BootKey: d.hotplugInputs[guests.BootKey]}}
	maps.Copy(all[0], guests.DevicesIn(d.State))
	if d.Client != nil { // The state lacks the legacy key bootdisk.
		config, err := d.peek(ctx)
		if err != nil {
			explain.AddError(d.Diags, "read the VM's boot order", err)
			return true
		}
		all = []map[string]string{config.Current, config.WantedValues()}
	}
	if order := settings.At("boot_order"); d.Applied.Has(order) && settings.IsNull(d.Config.At(order)) {
		all = append(all, d.reverts.Origin.values)
	}
	return slices.ContainsFunc(all, func(values map[string]string) bool {
		boot, _ := (&guestconfig.Config{Current: values}).BootDisk()
		return boot == slot
	})
}

// peek returns the guest's configuration without caching it. Otherwise the plan that an apply repeats would reject
// what has changed since the first one, which the apply itself explains better.
func (c *Change) peek(ctx context.Context) (*guestconfig.Config, error) {
	if config, isCached := c.Client.View.CachedConfig(c.Kind.Kind, c.State.Node(), c.State.VMID()); isCached {
		return config, nil
	}
	return c.Client.Pending(ctx, c.Kind.Kind, c.State.Node(), c.State.VMID())
}

// baselineValues returns a new guest with the configuration, as far as its settings go.
func (d *Draft) baselineValues() predict.Values {
	values := predict.ValuesOf(d.reverts.Origin.values)
	d.predictor.WriteBaseline(d.Change, &values, func() {
		new(settings.Writer).Predict(d.Kind.Table, &values, d.Config.Object(), d.Config.Object(), func(g *settings.Group, slot string) predict.Value {
			if g.Volume != nil {
				return predict.NewVolume("") // Its storage does not matter here.
			}
			return d.predictor.NewDevice(d.Change, g, slot)
		})
	})
	return values
}

func (d *Draft) planOmittedSettings(omitted settings.Omissions) {
	values, baseline := d.baselineValues(), &d.Decided.Baseline
	baseline.Values, baseline.Returning = map[string]predict.Value{}, settings.Applied{}
	take := func(key string) {
		if baseline.Values[key] = values.Get(key); d.reverts.Origin.isOpen {
			baseline.Values[key] = predict.Value{Text: values.Get(key).Text, Open: true}
		}
	}
	for _, o := range omitted.Entries {
		take(o.Key)
	}
	for _, o := range omitted.Settings {
		isRemoved := !d.Stays(o.Key) && slices.ContainsFunc(omitted.Devices, func(device settings.Omission) bool { return device.Key == o.Key })
		if isRemoved {
			continue
		}
		take(o.Key)
		r := Revert{o, baseline.Of(o)}
		if !o.Row.Kept || d.planReturn(r) {
			d.reverts.Settings = append(d.reverts.Settings, r)
		}
	}
}

// planReturn reports whether a setting that Proxmox VE would keep has a value to return to, and plans that.
func (d *Draft) planReturn(r Revert) bool {
	_, isSet := r.Row.Place.Get(d.Decided.Baseline.Values[r.Key].Text)
	mayChange := r.Row.Returns && (d.mayReturn || d.Stays(r.Key))
	mayBeSame := r.Result.IsUnknown() || r.Result.Equal(r.Prior)
	isOwn := r.Row.Filled || r.Row.AlwaysRecorded // No copy has its source's MAC address or volume.
	if !isSet || isOwn || d.reverts.Origin.Problem != "" || !mayChange && !mayBeSame {
		return false
	}
	if mayChange {
		d.Decided.Baseline.Returning[r.At.String()] = true
	}
	if r.Plan(d.Plan, r.Row.Form.Null()); r.Result.IsUnknown() {
		r.Plan(d.Plan, r.Result)
	}
	return true
}

// keptDevice is the value in "reverted" of a device that stays.
const keptDevice = "(the device stays)"

// reverted returns the attribute of that name. An entry lasts until its setting is configured again, so that no
// later plan shows it as removed.
func (d *Draft) reverted(omitted settings.Omissions) attr.Value {
	unknown, results := types.MapUnknown(types.StringType), map[string]attr.Value{}
	configured := map[string]bool{}
	for at := range d.Kind.ConfiguredPaths(d.Config) {
		configured[dotted(at)] = true
	}
	for at, result := range settings.Entries(d.State.Values[guestschema.RevertedName]) {
		name, _, _ := strings.Cut(at, ".")
		if !settings.IsFullyKnown(d.Config.Values[name]) {
			return unknown
		}
		if !configured[at] || !d.Differs(name) {
			results[at] = result
		}
	}
	if omitted.IsUndecided || d.reverts.Origin.isOpen {
		return unknown
	}
	for _, device := range omitted.Devices {
		if d.Stays(device.Key) {
			results[dotted(device.At.String())] = types.StringValue(keptDevice)
		}
	}
	for _, r := range d.reverts.Settings {
		for _, o := range r.WithPartners(d.Config) {
			switch at, result := dotted(o.At.String()), d.Decided.Baseline.Of(o); {
			case result.IsUnknown():
				return unknown
			case result.IsNull() || o.Row.Form.Print(result) == "":
				delete(results, at)
			default:
				results[at] = types.StringValue(settings.Literal(result))
			}
		}
	}
	if len(results) == 0 {
		return types.MapNull(types.StringType)
	}
	return types.MapValueMust(types.StringType, results)
}

// dotted returns a path in the form of [Change.Predicted], which the CLI shows without escapes.
var dotted = strings.NewReplacer(`["`, ".", `"]`, "").Replace
