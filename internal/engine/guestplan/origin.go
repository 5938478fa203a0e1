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

// Origin has the values that a guest had before a setting or device was configured. They come from the guest's record
// of inherited values. If that record lacks them, they come from the guest's template or backup as it is today.
type Origin struct {
	// IsNone is set for a guest that is created without a source.
	IsNone bool
	// Source names the template or backup for a message. It is "" if the values come from the record.
	Source string
	// Problem is a clause that explains why the source is gone or unknown, or "".
	Problem string
	// IsRebuilt is set if the source is another build of the guest's template.
	IsRebuilt bool
	// isPresent is set if the values are the guest's current values, because Problem prevents reading the source.
	isPresent bool
	// values are the PVE settings that a new guest would inherit from the origin, by key.
	values map[string]string
	// isOpen is set if the values may be different by the time of the apply.
	isOpen bool
	// err is the error from reading a source that may still exist.
	err error
}

// has reports whether a new guest would inherit a device.
func (o *Origin) has(device settings.Omission) bool {
	value := o.values[device.Key]
	if value == "" || device.Group.Slots == nil {
		return value != ""
	}
	_, isOfGroup := device.Group.Slots.SlotOf(device.Key, value)
	return isOfGroup
}

// origins finds the [Origin] of each line that was deleted from the configuration. A line is a setting or a device's
// entry.
type origins struct {
	c     *Change
	diags *diag.Diagnostics
	// record is the guest's record of inherited values, or nil if it has none.
	record *settings.Inheritance
	// lines are the settings that were deleted from the configuration.
	lines []settings.Omission
	// isReinstalled specifies whether the VM's operating system comes from a reinstall from the planned template, in
	// this apply or an earlier one.
	isReinstalled predict.Fact
	// These cache the origins from the record, the guest's source, its template and its current values. Each is nil
	// until a deleted line needs it.
	recorded, lookedUp, template, present *Origin
	// blocked are the deleted lines whose result depends on a source that cannot be read.
	blocked []settings.Omission
}

// of returns the origin of a deleted line. It makes API calls only if the guest's record does not decide the line.
func (all *origins) of(ctx context.Context, line settings.Omission) *Origin {
	r, unit := all.record, line.Unit()
	if all.followsTemplate(line) {
		if origin := all.ofTemplate(ctx, line); origin != nil {
			all.c.Decided.Baseline.Corrected[unit] = true
			return origin
		}
	}
	isUnrecorded := r == nil || r.Unrecorded[unit]
	// If a device stays although its entry is deleted, the user has not asked to unset its imported options.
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

// followsTemplate reports whether a deleted line returns to the template's value, although the guest's record or a
// backup has a value too. After a reinstall, the record and the backup have the boot hardware of the erased system.
// After a restore from the guest's own backup, they have the value that the deleted line itself had set.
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

// ofTemplate returns the origin of a deleted line that returns to the template's value. If the template cannot be read,
// the guest keeps its current value. It returns nil for a network device that stays although the template lacks it.
func (all *origins) ofTemplate(ctx context.Context, line settings.Omission) *Origin {
	if all.template == nil {
		all.template = all.lookUpTemplate(ctx)
	}
	switch origin := all.template; {
	case origin.isOpen, line.Row.ByName: // If a named item of a set stayed, no edit of the configuration could delete it.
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

// isOpen reports whether a source that was read may be different by the time of the apply.
func (all *origins) isOpen() bool {
	mayChange := func(origin *Origin) bool { return origin != nil && origin.isOpen }
	return mayChange(all.lookedUp) || mayChange(all.template)
}

// require is like [origins.of] for a deleted line whose result cannot be planned without its origin. If the source
// cannot be read, [reverter.rejectBlocked] fails the plan.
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
	origin.IsRebuilt = source.IsRebuilt
	return origin
}

// withoutDropped returns the values of a source without the devices in drop_inherited.
func (all *origins) withoutDropped(source map[string]string) map[string]string {
	dropped, values := all.c.Kind.Dropped(all.c.Config, source), map[string]string{}
	maps.Copy(values, source)
	maps.DeleteFunc(values, func(key, _ string) bool { return slices.Contains(dropped, key) })
	return values
}

// rejectBlocked fails the plan if a deleted line returns to a value of a source that cannot be read. The plan would
// otherwise have to guess that value.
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
