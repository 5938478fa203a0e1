package guestplan

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
)

// A guest consists of its template or backup, with today's configuration written over it. This is called the baseline.
// A setting that is removed from the configuration returns to its value in the baseline, which starts from the guest's
// record of inherited values (origin.go). The resulting values are planned in the attribute reverted, so the CLI
// rejects a different result when it repeats the plan during the apply.
//
// The resulting values are not planned in the settings' own attributes. They would have to stay in the state, where a
// later manual change would be drift, and ignore_changes would pass them on as configured. Also, an entry that is
// removed from a map cannot show any value.

// Reverts is what becomes of the settings and devices that are no longer configured.
type Reverts struct {
	// Settings are the settings that return to an inherited value. It lacks the settings of removed devices, and the
	// settings that Proxmox VE keeps.
	Settings []Revert
	// LostDevices are the devices that the update removes although the guest has inherited them. If its template or
	// backup is gone, only its last network devices count. ExtraDevices are the devices that stay although they are
	// neither configured nor inherited.
	LostDevices, ExtraDevices []Revert
	// forgotten are the items of a set that are dropped from the state, but stay in the guest.
	forgotten []string
	// hasOpenDevices is set if an unknown value decides whether a device stays. isOpen is set if the guest's template
	// or backup may change before the apply.
	hasOpenDevices, isOpen bool
}

// Revert is a setting or device that was removed from the Terraform configuration. Such a setting returns to its
// inherited value.
type Revert struct {
	settings.Omission
	// Result is the value that the setting returns to. It may be null or unknown, and is nil for a device.
	Result attr.Value
	Origin *Origin
}

// Changed returns the removed settings whose values change, or may change.
func (r Reverts) Changed() []Revert {
	return slices.DeleteFunc(slices.Clone(r.Settings), Revert.isUnchanged)
}

func (r Revert) isUnchanged() bool {
	if r.Result.IsNull() {
		return r.Row.Form.Print(r.Prior) == ""
	}
	return !r.Result.IsUnknown() && r.Row.Form.Same(r.Prior, r.Result)
}

// IsKept reports whether a setting that was removed from the Terraform configuration keeps its value, although it
// should return to the template's value, because the plan cannot use that template.
func (r Revert) IsKept() bool {
	if r.Origin.isPresent {
		return true
	}
	isBootHardwareOfSource := r.Row.BootHardware && r.Origin.Source != ""
	return isBootHardwareOfSource && r.isUnchanged() && !r.Repeats(r.Origin.values[r.Key])
}

// Reverts returns what becomes of the settings and devices that are no longer configured. The result must not be
// modified.
func (c *Change) Reverts() Reverts { return c.reverts }

// Stays reports whether a slot keeps its device although the device was removed from the Terraform configuration.
func (c *Change) Stays(slot string) bool { return slices.Contains(c.Decided.Baseline.Staying, slot) }

// reverter plans what becomes of the settings and devices that one update removes from the configuration.
type reverter struct {
	*Draft
	omitted settings.Omissions
	origins *origins
}

// PlanReverts decides what becomes of the settings and devices that are no longer configured. Call it after the
// settings and the guest's source are planned. It reads the source only if the guest's record of inherited values lacks
// a removed setting. isReinstalled specifies whether a VM's operating system comes from a reinstall from the planned
// template, in this apply or an earlier one.
func (d *Draft) PlanReverts(ctx context.Context, isReinstalled predict.Fact) {
	if !d.UpdatesInPlace() || !d.Changes() {
		return
	}
	p := reverter{Draft: d, omitted: d.Kind.Table.Omissions(d.Applied, d.Config, d.State)}
	p.omitted.Settings = slices.DeleteFunc(p.omitted.Settings, p.isOfUnmanagedDevice)
	p.planUnlistedNames()
	if len(p.omitted.Settings)+len(p.omitted.Devices) > 0 {
		d.LoadARMNodes(ctx)
		p.origins = &origins{c: d.Change, diags: d.Diags, record: d.inheritance(), lines: p.omitted.Settings, isReinstalled: isReinstalled}
		d.Decided.Baseline.Corrected = settings.Units{}
		p.planOmittedDevices(ctx)
		p.planOmittedSettings(ctx)
		p.rejectBlocked()
		d.reverts.isOpen = p.origins.isOpen()
	}
	d.Plan.Values[guestschema.RevertedName] = p.reverted()
}

// isOfUnmanagedDevice reports whether a state of an earlier release has an option as applied, but not its device, which
// the configuration no longer lists. The apply leaves such a device as it is.
func (p reverter) isOfUnmanagedDevice(o settings.Omission) bool {
	return slices.ContainsFunc(p.Kind.Table.Groups, func(g *settings.Group) bool {
		if g.Slots == nil || !g.Has(o.Key) {
			return false
		}
		device := g.PathOf(o.Key)
		return strings.HasPrefix(o.At.String(), device.String()) && !p.Applied.Has(device) && settings.IsNull(p.Config.At(device))
	})
}

// planUnlistedNames finds the items that were removed from a set of NAME=value items, such as environment. The apply
// deletes them, unless no apply has ever written the set. In that case they are only dropped from the state.
func (p reverter) planUnlistedNames() {
	unlisted := map[string][]string{}
	for i := range p.Kind.Table.Settings {
		s := &p.Kind.Table.Settings[i]
		if !s.ByName || !settings.IsFullyKnown(p.Plan.Values[s.Name]) {
			continue
		}
		for _, name := range settings.UnlistedNames(p.State.Values[s.Name], p.Plan.Values[s.Name]) {
			if p.Applied.Has(settings.At(s.Name)) {
				unlisted[s.Key] = append(unlisted[s.Key], name)
			} else {
				p.reverts.forgotten = append(p.reverts.forgotten, name+" in "+s.Name)
			}
		}
	}
	p.Decided.Baseline.Unlisted = unlisted
}

// baselineValues returns the settings that a new guest would have if it inherited the values in origin, and had the
// current Terraform configuration.
func (p reverter) baselineValues(origin *Origin) predict.Values {
	values := predict.ValuesOf(origin.values)
	p.predictor.WriteBaseline(p.Change, origin, &values, func() {
		(&settings.Writer{IsOnARMNode: p.IsOnARMNode()}).Predict(p.Kind.Table, &values, p.Config.Object(), p.Config.Object(), func(g *settings.Group, slot string) predict.Value {
			if g.Volume != nil {
				return predict.NewVolume("") // Its storage does not matter here.
			}
			return p.predictor.NewDevice(p.Change, g, slot)
		})
	})
	return values
}

func (p reverter) planOmittedSettings(ctx context.Context) {
	baseline, guestsBy := &p.Decided.Baseline, map[*Origin]predict.Values{}
	baseline.Values, baseline.Returning = map[string]predict.Value{}, settings.Applied{}
	for _, o := range p.omitted.Settings {
		isRemoved := !p.Stays(o.Key) && slices.ContainsFunc(p.omitted.Devices, func(device settings.Omission) bool { return device.Key == o.Key })
		// A clone never has the MAC address or the volume of its source.
		if isRemoved || o.Row.Filled || o.Row.Policy == settings.KeepAttached {
			continue
		}
		originOf := p.origins.require
		// The guest keeps this value, so the plan does not fail if the source cannot be read.
		if o.Row.Policy.AlwaysKeeps() {
			originOf = p.origins.of
		}
		origin := originOf(ctx, o)
		if _, isKnown := guestsBy[origin]; !isKnown {
			guestsBy[origin] = p.baselineValues(origin)
		}
		value := guestsBy[origin].Get(o.Key)
		if origin.isOpen {
			value = predict.Value{Text: value.Text, Open: true}
		}
		for _, each := range o.WithPartners(p.Config) {
			baseline.Values[each.At.String()] = value
		}
		if r := (Revert{o, baseline.In(guestsBy[origin], o, p.IsOnARMNode()), origin}); !o.Row.Policy.MayKeep() || p.planReturnToBaseline(r, value) {
			p.reverts.Settings = append(p.reverts.Settings, r)
		}
	}
}

// planReturnToBaseline handles a setting, such as a bridge, that would keep its value in PVE when it is removed from
// the Terraform configuration. If the setting can return to an inherited value, it plans that and reports true.
func (p reverter) planReturnToBaseline(r Revert, baseline predict.Value) bool {
	_, isSet := r.Row.Place.Get(baseline.Text)
	mayChange := r.Row.Policy == settings.RevertIfKnown && (p.mayReturn || p.Stays(r.Key))
	mayBeSame := r.Result.IsUnknown() || r.Result.Equal(r.Prior)
	hasBaseline := isSet && r.Origin.Problem == ""
	canReturn := mayChange || mayBeSame
	if !hasBaseline || !canReturn {
		return false
	}
	if mayChange {
		p.Decided.Baseline.Returning[r.At.String()] = true
	}
	if r.Plan(p.Plan, r.Row.Form.Null()); r.Result.IsUnknown() {
		r.Plan(p.Plan, r.Result)
	}
	return true
}

// keptDevice is the value that the attribute "reverted" shows for a device that stays in the guest although it was
// removed from the Terraform configuration.
const keptDevice = "(the device stays)"

// reverted returns the planned value of the map attribute "reverted", which shows the values that removed settings
// return to. An entry stays in the map until its setting is configured again, so that later plans show no diff for it.
func (p reverter) reverted() attr.Value {
	unknown, results := types.MapUnknown(types.StringType), map[string]attr.Value{}
	configured := map[string]bool{}
	for at := range p.Kind.ConfiguredPaths(p.Config) {
		configured[dotted(at)] = true
	}
	for at, result := range settings.Entries(p.State.Values[guestschema.RevertedName]) {
		name, _, _ := strings.Cut(at, ".")
		if !settings.IsFullyKnown(p.Config.Values[name]) {
			return unknown
		}
		if !configured[at] || !p.Differs(name) {
			results[at] = result
		}
	}
	if p.omitted.IsUndecided || p.reverts.isOpen || p.reverts.hasOpenDevices {
		return unknown
	}
	for _, device := range p.omitted.Devices {
		if p.Stays(device.Key) {
			results[dotted(device.At.String())] = types.StringValue(keptDevice)
		}
	}
	for _, r := range p.reverts.Settings {
		for _, o := range r.WithPartners(p.Config) {
			result := r.Result
			if isPartner := o.Row != r.Row; isPartner {
				result = p.Decided.Baseline.Of(o)
			}
			switch at := dotted(o.At.String()); {
			case result.IsUnknown():
				return unknown
			case result.IsNull() || o.Row.Form.Print(result) == "":
				delete(results, at)
			case o.Row.IsMasked():
				results[at] = types.StringValue(settings.MaskedValue)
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

// dotted converts an attribute path to the form that [Change.Predicted] takes, such as disks.scsi0. The CLI shows this
// form without escapes.
var dotted = strings.NewReplacer(`["`, ".", `"]`, "").Replace
