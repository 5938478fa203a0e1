package proxmox

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// Perform makes one mutation of a guest of ours: it asks the gate, makes the call, and
// does both again while PVE's refusal is one that passes, as long as the context lives. A
// permission that the caller holds already saves the first question; nil does not. It
// returns the permission that was used last, for what the gate read; nil where that
// refused.
func (g *Gate) Perform(ctx context.Context, guest Guest, own *Owned, call func(*Owned) error) (*Owned, error) {
	return g.PerformAt(ctx, limiter.Site{}, guest, own, call)
}

// PerformAt is [Gate.Perform] for a heavy task, which waits until there is room for it. A
// permission that grew old meanwhile is not used.
func (g *Gate) PerformAt(ctx context.Context, at limiter.Site, guest Guest, own *Owned, call func(*Owned) error) (*Owned, error) {
	var used *Owned
	err := g.c.Retry(ctx, func() (again bool, err error) {
		used = nil
		err = g.c.Heavy(ctx, at, func(ctx context.Context) (err error) {
			permit := own
			own = nil // It is good for one call.
			if permit == nil || permit.config == nil || at.Node != "" && permit.isLate(g.c.Clock.Now()) {
				if permit, err = g.Own(ctx, guest); err != nil {
					return err
				}
			}
			used = permit
			return call(permit)
		})
		return used != nil && apierrors.CanRetryGuardedChange(err), err
	})
	return used, err
}

// Power permits one power operation, or a change of the links: on a guest of ours, under
// whatever marker of ours where its uid is not given, or, with foreign, on one in the fence
// scope.
func (g *Gate) Power(ctx context.Context, guest Guest, foreign bool) (PowerPermission, error) {
	if foreign {
		target, err := g.FenceTarget(ctx, guest)
		if err != nil {
			return nil, err
		}
		return target, nil
	}
	own, err := g.ownMarked(ctx, guest)
	if err != nil {
		return nil, err
	}
	return own, nil
}

// ownMarked is [Gate.Own] for a guest whose uid need not be known: any marker of
// ours will do.
func (g *Gate) ownMarked(ctx context.Context, guest Guest) (*Owned, error) {
	if err := g.CheckRange(guest); err != nil {
		return nil, err
	}
	s, err := g.Look(ctx, guest)
	if err != nil {
		return nil, err
	}
	if marker, marked := markOf(s.config); marked && guest.UID == "" {
		guest.UID = marker.UID
		read := s.read
		s = judge(guest, s.config)
		s.read = read
	}
	return g.Grant(guest, s)
}

func markOf(config *guestconfig.Config) (codec.Marker, bool) {
	if config == nil {
		return codec.Marker{}, false
	}
	return config.Marker()
}

// PerformPower makes one call with a permission, and again with another one of
// [Gate.Power] while the refusal is one that passes.
func (g *Gate) PerformPower(ctx context.Context, guest Guest, foreign bool, permit PowerPermission, call func(PowerPermission) error) error {
	return g.c.Retry(ctx, func() (again bool, err error) {
		if permit == nil {
			if permit, err = g.Power(ctx, guest, foreign); err != nil {
				return false, err
			}
		}
		err = call(permit)
		permit = nil // It is good for one call.
		return apierrors.CanRetryGuardedChange(err), err
	})
}
