package proxmox

import (
	"context"
	"errors"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Mark writes our marker into the description of a guest that lost it or is being adopted. The
// guest must match its fallback identity ([Damaged]) and be in the client's range. A guest that
// already has the marker is left unchanged. This and [Client.Claim] are the only changes to a guest
// without a marker.
func (c *Client) Mark(ctx context.Context, guest Guest) error {
	return c.MarkAndEdit(ctx, guest, func(description string) string { return description })
}

// MarkAndEdit is like [Client.Mark], but also changes the rest of the description in the same write.
func (c *Client) MarkAndEdit(ctx context.Context, guest Guest, note func(description string) string) error {
	return c.Retry(ctx, func() (again bool, _ error) {
		own, err := c.Gate.unmarked(ctx, guest)
		if err != nil || own == nil {
			return false, err
		}
		old := own.Config().Description()
		description, err := records.JoinDescription(note(records.SplitDescription(old)), records.Marker{UID: guest.UID, VMID: guest.VMID}.Succeeding(old))
		if err != nil {
			return false, err
		}
		err = c.Guests(guest.GuestKind()).Update(ctx, own, ConfigUpdate{Set: map[string]string{"description": description}})
		return apierrors.CanRetryGuardedChange(err), err
	})
}

// errTemplate reports that a template cannot be adopted.
var errTemplate = errors.New("it is a template, not a regular guest")

// unmarked permits writing the marker to a guest that has none. It returns nil if the guest already
// has our marker.
func (g *Gate) unmarked(ctx context.Context, guest Guest) (*Owned, error) {
	if err := g.CheckRange(guest); err != nil {
		return nil, err
	}
	s, err := g.Observe(ctx, guest)
	switch {
	case err != nil:
		return nil, err
	case s.ownership == Ours:
		return nil, nil
	case s.ownership != Damaged:
		return nil, g.Refusal(guest, s)
	case s.config.Template() && !g.c.managesTemplates:
		return nil, errTemplate
	}
	if err := compareWithPlan(ctx, s.config); err != nil {
		return nil, err
	}
	return permit(s.seen, s.config), nil
}

// Claim marks the leftover of a failed VM restore as an unfinished guest, so that it can be
// destroyed. The VM must be empty ([guestconfig.Config.IsBlank]) and must have been created by the
// caller's own task.
func (c *Client) Claim(ctx context.Context, guest Guest) error {
	if err := c.Gate.CheckRange(guest); err != nil {
		return err
	}
	return c.Retry(ctx, func() (again bool, _ error) {
		s, err := c.Gate.Observe(ctx, guest)
		switch {
		case err != nil || s.ownership == Unfinished:
			return false, err
		case s.ownership != Stub || s.config.Lock() != "" || !s.config.IsBlank():
			return false, c.Gate.Refusal(guest, s)
		}
		marker := records.Marker{UID: guest.UID, VMID: guest.VMID, Creating: true}
		err = c.Guests(guest.GuestKind()).Update(ctx, permit(s.seen, s.config), ConfigUpdate{Set: map[string]string{"description": marker.String()}})
		return apierrors.CanRetryGuardedChange(err), err
	})
}

// Completion permits the write that finishes a create, which only removes "creating" from the
// marker. It comes from the same gate read as the permission to start the guest, and is the only
// permission that outlives another call. That is safe because starting a guest does not change its
// configuration, and the write includes that read's digest.
type Completion struct{ own *Owned }

// Config returns the configuration that the gate read before the start.
func (c *Completion) Config() *guestconfig.Config { return c.own.Config() }

// Completion returns the permission to finish a create, after o was used to start the guest.
func (o *Owned) Completion() *Completion {
	seen := o.permission.grant
	seen.read = time.Time{} // The write includes the digest.
	return &Completion{own: permit(seen, o.config)}
}

// Complete finishes a create and must be its last call. Until then, a killed run leaves a guest
// that is marked as unfinished. It gets a new permission from the gate if completion is nil or the
// configuration has changed since. It returns the configuration that the gate read before the
// write. It also closes the record of an update that owes a start or a wait.
func (c *Client) Complete(ctx context.Context, guest Guest, completion *Completion) (*guestconfig.Config, error) {
	return c.CompleteWith(ctx, guest, completion, records.Ending{})
}

// CompleteWith is like [Client.Complete] for a guest that may have been rebuilt.
func (c *Client) CompleteWith(ctx context.Context, guest Guest, completion *Completion, end records.Ending) (*guestconfig.Config, error) {
	var own *Owned
	if completion != nil {
		own = completion.own
	}
	used, err := c.Gate.Perform(Recovering(ctx), guest, own, func(own *Owned) error {
		config := own.Config()
		if marker, _ := config.Marker(); !marker.Creating && !config.Update().IsOpen() {
			return nil // The response to an earlier attempt was lost.
		}
		description, err := records.Finished(config.Description(), records.Marker{UID: guest.UID, VMID: guest.VMID}, end)
		if err != nil {
			return err
		}
		return c.Guests(guest.GuestKind()).Update(ctx, own, ConfigUpdate{Set: map[string]string{"description": description}})
	})
	return used.Config(), err
}
