package proxmox

import (
	"context"
	"errors"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Mark writes our marker into the description of a guest that lacks it: one that
// was ours and lost it, or one that is adopted. The guest is known by its smbios1
// UUID and its creation time ([Damaged]), and its id is in the client's range;
// nothing else is marked, and a guest that carries the marker already is left
// alone. This and [Client.Claim] are the only changes of a guest without a marker.
func (c *Client) Mark(ctx context.Context, guest Guest) error {
	return c.MarkNoting(ctx, guest, func(description string) string { return description })
}

// MarkNoting is [Client.Mark] that changes the rest of the description in the same write.
func (c *Client) MarkNoting(ctx context.Context, guest Guest, note func(description string) string) error {
	return c.Retry(ctx, func() (again bool, _ error) {
		own, err := c.Gate.unmarked(ctx, guest)
		if err != nil || own == nil {
			return false, err
		}
		description, err := codec.JoinDescription(note(codec.SplitDescription(own.Config().Description())), codec.Marker{UID: guest.UID, VMID: guest.VMID})
		if err != nil {
			return false, err
		}
		err = c.Guests(guest.GuestKind()).Update(ctx, own, ConfigUpdate{Set: map[string]string{"description": description}})
		return apierrors.CanRetryGuardedChange(err), err
	})
}

// errTemplate says that a template is not to be adopted.
var errTemplate = errors.New("it is a template, not a machine")

// unmarked permits the write of the marker into a guest without one; nil where
// it has ours.
func (g *Gate) unmarked(ctx context.Context, guest Guest) (*Owned, error) {
	if err := g.CheckRange(guest); err != nil {
		return nil, err
	}
	s, err := g.Look(ctx, guest)
	switch {
	case err != nil:
		return nil, err
	case s.ownership == Ours:
		return nil, nil
	case s.ownership != Damaged:
		return nil, g.Refusal(guest, s)
	case s.config.Template() && !g.c.ofTemplates:
		return nil, errTemplate
	}
	return permit(s.seen, s.config), nil
}

// Claim writes our marker, as an unfinished guest's, into what PVE has left of a VM that it
// could not restore, for that to be destroyed. It has nothing else ([guestconfig.Config.IsBlank]),
// and the caller's own task made it.
func (c *Client) Claim(ctx context.Context, guest Guest) error {
	if err := c.Gate.CheckRange(guest); err != nil {
		return err
	}
	return c.Retry(ctx, func() (again bool, _ error) {
		s, err := c.Gate.Look(ctx, guest)
		switch {
		case err != nil || s.ownership == Unfinished:
			return false, err
		case s.ownership != Stub || s.config.Lock() != "" || !s.config.IsBlank():
			return false, c.Gate.Refusal(guest, s)
		}
		marker := codec.Marker{UID: guest.UID, VMID: guest.VMID, Creating: true}
		err = c.Guests(guest.GuestKind()).Update(ctx, permit(s.seen, s.config), ConfigUpdate{Set: map[string]string{"description": marker.String()}})
		return apierrors.CanRetryGuardedChange(err), err
	})
}

// Completion permits the write that ends a creation: "creating" goes from the
// marker, and nothing else changes. It is granted together with the start of
// the guest, on one read of the gate, and is the only permission that outlives
// another call: PVE does not change a configuration when it starts a guest, and
// the write carries that read's digest.
type Completion struct{ own *Owned }

// Config is the configuration that the gate read before the start.
func (c *Completion) Config() *guestconfig.Config { return c.own.Config() }

// Completion permits the end of a creation after the start of its guest, for which the
// permission was used.
func (o *Owned) Completion() *Completion {
	seen := o.permission.grant
	seen.read = time.Time{} // The write carries the digest.
	return &Completion{own: permit(seen, o.config)}
}

// Complete ends a creation: it has to be the last call of all. Until then a run
// that was killed leaves a guest that names itself as unfinished. Without a
// completion, or when somebody has changed the configuration since, the gate is
// asked anew. It returns what the gate read before.
func (c *Client) Complete(ctx context.Context, guest Guest, completion *Completion) (*guestconfig.Config, error) {
	var own *Owned
	if completion != nil {
		own = completion.own
	}
	used, err := c.Gate.Perform(ctx, guest, own, func(own *Owned) error {
		config := own.Config()
		if marker, _ := config.Marker(); !marker.Creating {
			return nil // The answer to an earlier try was lost.
		}
		description, err := codec.JoinDescription(codec.SplitDescription(config.Description()), codec.Marker{UID: guest.UID, VMID: guest.VMID})
		if err != nil {
			return err
		}
		return c.Guests(guest.GuestKind()).Update(ctx, own, ConfigUpdate{Set: map[string]string{"description": description}})
	})
	return used.Config(), err
}
