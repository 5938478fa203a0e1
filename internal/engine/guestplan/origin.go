package guestplan

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Origin is the template, container or backup that an existing guest would be copied from today.
type Origin struct {
	// IsNone is set for a guest that is created without one.
	IsNone bool
	// Problem is a clause on why it cannot be read, or "".
	Problem string
	// values is what a new guest would keep of it.
	values map[string]string
	// isOpen is set if it may be different by the time of the apply.
	isOpen bool
}

// has reports whether a new guest would inherit a device.
func (o Origin) has(device settings.Omission) bool {
	value := o.values[device.Key]
	if value == "" || device.Group.Slots == nil {
		return value != ""
	}
	_, isOfGroup := device.Group.Slots.SlotOf(device.Key, value)
	return isOfGroup
}

// readOrigin reads the source of an existing guest. The clones of a template share the call.
func (c *Change) readOrigin(ctx context.Context) Origin {
	name := c.Kind.SourceAttribute
	if guests.IsRestored(c.Config) || settings.IsNull(c.Plan.Values[name]) && guests.IsRestored(c.Plan) {
		name = guestschema.RestoreFromName
	}
	planned := c.Plan.Values[name]
	switch {
	case settings.IsNull(planned):
		return Origin{IsNone: true}
	case c.Client == nil:
		return Origin{isOpen: true}
	}
	origin, named := Origin{isOpen: planned.IsUnknown() || settings.IsUnknown(c.Config.Values[name])}, c.Plan
	if planned.IsUnknown() {
		named = c.State // Its successor most likely has the same devices.
	}
	var source *guestconfig.Config
	if name == guestschema.RestoreFromName {
		source, origin.Problem = c.readOriginalBackup(ctx, named.Text(name))
	} else {
		source, origin.Problem = c.readOriginalGuest(ctx, named.Integer(name))
		origin.isOpen = origin.isOpen || c.Client.Facts.Guest(named.Integer(name)).Template.AwaitsChange
	}
	if source == nil {
		return origin
	}
	// A copy gets no pending changes.
	origin.values = guests.EffectiveValues(&guestconfig.Config{Kind: source.Kind, Current: source.Current})
	for _, key := range c.Kind.Dropped(c.Config, source.Current) {
		delete(origin.values, key)
	}
	return origin
}

func (c *Change) readOriginalBackup(ctx context.Context, volid string) (source *guestconfig.Config, problem string) {
	source, err := guests.ReadBackup(ctx, c.Client, c.State.Node(), volid)
	if err != nil {
		return nil, fmt.Sprintf("its backup %s cannot be read: %v", volid, err)
	}
	return source, ""
}

func (c *Change) readOriginalGuest(ctx context.Context, vmid int) (source *guestconfig.Config, problem string) {
	if vmid == 0 {
		return nil, "its template is not known"
	}
	listed, exists, err := c.Client.View.Guest(ctx, vmid)
	if err == nil && exists && listed.Type == string(c.Kind.Kind) {
		source, err = c.Client.View.GuestConfig(ctx, c.Kind.Kind, listed.Node, vmid)
	}
	switch {
	case err != nil:
		return nil, fmt.Sprintf("its template %d cannot be read: %v", vmid, err)
	case source == nil, c.Kind.Kind == guestconfig.KindVM && !source.Template():
		return nil, fmt.Sprintf("its template %d is gone, or the token lacks VM.Audit on it", vmid)
	}
	return source, ""
}
