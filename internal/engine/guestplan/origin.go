package guestplan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Origin is the guest from before a line: what its record has or, for an unrecorded line, what its source has today.
type Origin struct {
	// IsNone is set for a guest that is created without a source.
	IsNone bool
	// Source names the source for a message, if the values are not from the record.
	Source string
	// Problem is a clause on why the source is gone or not known, or "".
	Problem string
	// values is what a new guest would keep of it.
	values map[string]string
	// isOpen is set if it may be different by the time of the apply.
	isOpen bool
	// err is why a source that may still exist cannot be read.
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

// origins finds the [Origin] of each deleted line of one plan.
type origins struct {
	c *Change
	// record is nil for a guest without one.
	record *settings.Inheritance
	// recorded and lookedUp are nil until a line needs them.
	recorded, lookedUp *Origin
	// blocked are the lines whose result depends on a source that cannot be read.
	blocked []settings.Omission
}

// of returns the origin of a line. It makes calls only for one that the record lacks.
func (all *origins) of(ctx context.Context, line settings.Omission) *Origin {
	r, unit := all.record, line.Unit()
	// Deleting the entry of a device that stays is no request to unset its imported options.
	if r == nil || r.Unrecorded[unit] || r.Repeated[unit] && !all.c.Stays(line.Key) {
		if all.lookedUp == nil {
			all.lookedUp = all.lookUp(ctx)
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

// require is [origins.of] for a line whose result cannot be planned without its origin.
func (all *origins) require(ctx context.Context, line settings.Omission) *Origin {
	origin := all.of(ctx, line)
	if origin.err != nil {
		all.blocked = append(all.blocked, line)
	}
	return origin
}

// lookUp reads the source of an existing guest.
func (all *origins) lookUp(ctx context.Context) *Origin {
	name := all.c.Kind.SourceName(all.c.Config, all.c.Plan)
	planned := all.c.Plan.Values[name]
	switch {
	case settings.IsNull(planned):
		return &Origin{IsNone: true}
	case all.c.Client == nil:
		return &Origin{isOpen: true}
	}
	origin, named := &Origin{isOpen: planned.IsUnknown() || settings.IsUnknown(all.c.Config.Values[name])}, all.c.Plan
	if planned.IsUnknown() {
		named = all.c.State // Its successor most likely has the same devices.
	}
	origin.isOpen = origin.isOpen || all.c.Data.Run().Guest(named.Integer(name)).Template.AwaitsChange
	var guest *guestconfig.Config
	if mayReinstall := !settings.IsNull(all.c.Plan.Values["reinstall"]) && all.c.Differs(name, "reinstall"); named.Integer(name) != 0 && !mayReinstall {
		guest, _ = all.peek(ctx) // The refresh or the apply reports a guest that cannot be read.
	}
	source, err := all.c.Kind.ReadSource(ctx, all.c.Client, named, name, all.c.State.Node(), all.c.Kind.Resembling(guest, all.c.State, all.c.Applied))
	origin.Source, origin.Problem, origin.values, origin.err = source.Name, source.Loss, all.withoutDropped(source.Values), err
	return origin
}

// withoutDropped returns the values of a source without the devices in drop_inherited.
func (all *origins) withoutDropped(source map[string]string) map[string]string {
	dropped, values := all.c.Kind.Dropped(all.c.Config, source), map[string]string{}
	maps.Copy(values, source)
	maps.DeleteFunc(values, func(key, _ string) bool { return slices.Contains(dropped, key) })
	return values
}

// rejectBlocked fails a plan that would have to guess what a deleted line returns to.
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
