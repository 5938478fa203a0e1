package guestplan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Origin has the values that a guest had before a setting or device was added to its Terraform configuration. They come
// from the inherited values that are recorded in the guest's private state. If they are not recorded, they come from
// the guest's template or backup as it is today.
type Origin struct {
	// IsNone is set for a guest that is neither cloned nor restored, and so inherits nothing.
	IsNone bool
	// Source names the template or backup for a message. It is "" if the values come from the guest's private state.
	Source string
	// Problem is a clause for messages that explains why the template or backup is gone or unknown, or "".
	Problem string
	// IsRebuilt is set if the template was rebuilt after the guest was cloned from it.
	IsRebuilt bool
	// isPresent is set if the guest's current values stand in for the inherited ones, because the template cannot be
	// read.
	isPresent bool
	// values are the PVE settings that a new guest would inherit from the origin, by key.
	values map[string]string
	// isOpen is set if the inherited values are not final yet, for example because the run changes the template.
	isOpen bool
	// err is the error from reading a source that may still exist.
	err error
}

// The method has reports whether a new guest would inherit a device from the origin.
func (o *Origin) has(device settings.Omission) bool {
	value := o.values[device.Key]
	if value == "" || device.Group.Slots == nil {
		return value != ""
	}
	_, isOfGroup := device.Group.Slots.SlotOf(device.Key, value)
	return isOfGroup
}

// origins finds the [Origin] of each setting or device that was removed from the Terraform configuration. This file
// calls such a setting or device a deleted line.
type origins struct {
	c     *Change
	diags *diag.Diagnostics
	// record has the inherited values that are recorded in the guest's private state, or is nil if there are none.
	record *settings.Inheritance
	// lines are the settings that were removed from the Terraform configuration.
	lines []settings.Omission
	// isReinstalled specifies whether the VM's operating system comes from a reinstall from the planned template, in
	// this apply or an earlier one.
	isReinstalled predict.Fact
	// These fields cache the four possible origins: the private state, the template or backup that the guest was copied
	// from, the planned template, and the guest's current values. Each is nil until it is first needed.
	recorded, lookedUp, template, present *Origin
	// blocked has the removed settings and devices whose result depends on a template or backup that cannot be read.
	blocked []settings.Omission
}

// The method of returns the inherited values for a setting or device that was removed from the Terraform configuration.
// It makes API calls only if the values that are recorded in the private state do not suffice.
func (all *origins) of(ctx context.Context, line settings.Omission) *Origin {
	r, unit := all.record, line.Unit()
	if all.followsTemplate(line) {
		if origin := all.ofTemplate(ctx, line); origin != nil {
			all.c.Decided.Baseline.Corrected[unit] = true
			return origin
		}
	}
	isUnrecorded := r == nil || r.Unrecorded[unit]
	// If a device stays in the guest although it was removed from the Terraform configuration, the user has not asked
	// to unset its imported options.
	if isUnrecorded || (r.Repeated[unit] && !all.c.Stays(line.Key)) {
		if all.lookedUp == nil {
			all.lookedUp = all.lookUp(ctx, all.c.Kind.SourceName(all.c.Config, all.c.Plan))
		}
		return all.lookedUp
	}
	if all.recorded == nil {
		all.recorded = &Origin{IsNone: r.Start == settings.AtCreation, values: all.withoutDropped(r.Values)}
	}
	value, isReplaced := r.Replaced[unit]
	if !isReplaced {
		return all.recorded
	}
	replaced := *all.recorded
	replaced.values = maps.Clone(replaced.values)
	if replaced.values[line.Key] = value; line.Row == nil {
		replaced.values = all.withoutDropped(replaced.values)
	}
	return &replaced
}

// followsTemplate reports whether a setting that was removed from the Terraform configuration returns to the template's
// value, instead of the value in the private state or in a backup. Those can be wrong in two cases. After a reinstall,
// they have the boot hardware of the erased operating system. After a restore from the guest's own backup, they have
// the value that the removed setting itself had written.
func (all *origins) followsTemplate(line settings.Omission) bool {
	r, unit := all.record, line.Unit()
	switch {
	case line.Row == nil, line.Row.Policy.AlwaysKeeps():
		return false
	case line.Row.BootHardware && all.isReinstalled != predict.No:
		return true
	case !guests.IsFromOwnBackup(all.c.State, all.c.State.VMID()):
		return false
	case r == nil, r.Unrecorded[unit], line.Row.ByName:
		return true
	case line.Row.IsMasked():
		_, hasReplaced := r.Replaced[unit]
		return hasReplaced
	}
	return !slices.ContainsFunc(all.lines, func(each settings.Omission) bool { return each.Unit() == unit && !each.Repeats(r.Before(each)) })
}

// ofTemplate returns the template's values, for a setting that was removed from the Terraform configuration. If the
// template cannot be read, the guest keeps its current value. It returns nil for a network device that stays although
// the template lacks it.
func (all *origins) ofTemplate(ctx context.Context, line settings.Omission) *Origin {
	if all.template == nil {
		all.template = all.lookUpTemplate(ctx)
	}
	switch origin := all.template; {
	case origin.isOpen, line.Row.ByName: // If a NAME=value item of a set were kept, no edit could ever delete it.
		return origin
	case origin.Problem == "":
		isStayingNIC := all.c.Kind.Network.Has(line.Key) && all.c.Stays(line.Key)
		if isStayingNIC && origin.values[line.Key] == "" {
			return nil
		}
		return origin
	}
	if all.present == nil {
		all.present = &Origin{Source: all.template.Source, Problem: all.template.Problem, isPresent: true}
		guest, err := all.readUncached(ctx)
		if explain.AddError(all.diags, "read the guest's present settings", err); err == nil {
			all.present.values = guests.EffectiveValues(guest)
		}
	}
	return all.present
}

// lookUpTemplate reads the template of a guest that was reinstalled, or restored from its own backup. It never reads
// the backup.
func (all *origins) lookUpTemplate(ctx context.Context) *Origin {
	origin := all.lookUp(ctx, all.c.Kind.SourceAttribute)
	if origin.IsNone && !all.isFromImage() { // restore_from may have taken the template's place in the configuration.
		origin = &Origin{Source: "template", Problem: "its template is not known"}
	}
	if origin.err != nil {
		origin.Problem, origin.err = fmt.Sprintf("its %s cannot be read: %v", origin.Source, origin.err), nil
	}
	origin.isOpen = origin.isOpen || all.isReinstalled == predict.Maybe || all.c.Client == nil
	return origin
}

// isFromImage reports whether the state names the OS template of a container, or the image of a VM's boot disk.
func (all *origins) isFromImage() bool {
	boot, _ := (&guestconfig.Config{Current: all.c.bootValues()}).BootDisk()
	return all.c.State.Text("template") != "" || !settings.IsNull(settings.Field(all.c.State.Disks()[boot], "import_from"))
}

// isOpen reports whether a template or backup that was read may still change before the apply.
func (all *origins) isOpen() bool {
	mayChange := func(origin *Origin) bool { return origin != nil && origin.isOpen }
	return mayChange(all.lookedUp) || mayChange(all.template)
}

// require is like [origins.of], for a removed setting or device that cannot be planned without its inherited value. If
// the template or backup cannot be read, [reverter.rejectBlocked] fails the plan.
func (all *origins) require(ctx context.Context, line settings.Omission) *Origin {
	origin := all.of(ctx, line)
	if origin.err != nil {
		all.blocked = append(all.blocked, line)
	}
	return origin
}

// lookUp reads the template or backup of an existing guest. name is the attribute that specifies it.
func (all *origins) lookUp(ctx context.Context, name string) *Origin {
	planned := all.c.Plan.Values[name]
	switch {
	case settings.IsNull(planned):
		return &Origin{IsNone: true}
	case all.c.Client == nil:
		return &Origin{isOpen: true}
	}
	origin, named := &Origin{isOpen: planned.IsUnknown() || settings.IsUnknown(all.c.Config.Values[name])}, all.c.Plan
	if planned.IsUnknown() {
		named = all.c.State // The new template most likely has the same devices as the old one.
	}
	origin.isOpen = origin.isOpen || all.c.Data.Run().Guest(named.Integer(name)).Template.AwaitsChange
	var guest *guestconfig.Config
	if named.Integer(name) != 0 && all.isReinstalled == predict.No {
		guest, _ = all.readUncached(ctx) // The refresh or the apply reports a guest that cannot be read.
	}
	source, err := all.c.Kind.ReadSource(ctx, all.c.Client, named, name, all.c.State.Node(), all.c.Kind.ValuesSharedWithSource(guest, all.c.State, all.c.Applied))
	origin.Source, origin.Problem, origin.values, origin.err = source.Name, source.Loss, all.withoutDropped(source.Values), err
	origin.values = all.c.Kind.MovedValues(all.c.Kind.MovesOfCopy(all.c.Config, origin.values), origin.values)
	origin.IsRebuilt = source.IsRebuilt
	return origin
}

// withoutDropped returns the values of a template or backup without the devices in drop_inherited.
func (all *origins) withoutDropped(source map[string]string) map[string]string {
	dropped, values := all.c.Kind.Dropped(all.c.Config, source), map[string]string{}
	maps.Copy(values, source)
	maps.DeleteFunc(values, func(key, _ string) bool { return slices.Contains(dropped, key) })
	return values
}

// rejectBlocked fails the plan if a removed setting has to return to its value in a template or backup that cannot be
// read. The plan would otherwise have to guess that value.
func (p reverter) rejectBlocked() {
	if len(p.origins.blocked) == 0 {
		return
	}
	var lines []string
	for _, line := range p.origins.blocked {
		lines = append(lines, line.String())
	}
	p.Diags.AddError(fmt.Sprintf("Cannot revert removed settings of %s: its %s cannot be read", p.Kind.Describe(p.State), p.origins.lookedUp.Source),
		fmt.Sprintf("Keep these lines until the source can be read, or set each to the value that you want:\n%s\n\n"+
			"The state has no record of what they have replaced, so the plan has to read that from the source.\n\n%v", losses.Bullets(lines), p.origins.lookedUp.err))
}
