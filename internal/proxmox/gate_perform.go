package proxmox

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Perform makes one mutation of a managed guest. It gets a permission from the gate and makes the
// call, and repeats both on transient errors until the context ends. If own is not nil, it is used
// for the first attempt. Perform returns the last permission used, which has the configuration that
// the gate read, or nil if the gate denied it.
func (g *Gate) Perform(ctx context.Context, guest Guest, own *Owned, call func(*Owned) error) (*Owned, error) {
	return g.PerformAt(ctx, limiter.Site{}, guest, own, call)
}

// PerformAt is [Gate.Perform] for a heavy task, which waits for the limiter. A permission that
// expires during the wait is replaced.
func (g *Gate) PerformAt(ctx context.Context, at limiter.Site, guest Guest, own *Owned, call func(*Owned) error) (*Owned, error) {
	var used *Owned
	err := g.c.Retry(ctx, func() (again bool, err error) {
		used = nil
		err = g.c.RunHeavy(ctx, at, func(ctx context.Context) (err error) {
			permit := own
			own = nil // A permission is valid for one call.
			isMissing := permit == nil || permit.config == nil
			if isMissing || (at.Node != "" && permit.expired(g.c.Clock.Now())) {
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

// Power permits one power operation or link change on a managed guest. If the guest's UID is empty,
// any of our markers is accepted. With foreign, the guest must be in the fence scope instead.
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

// ownMarked is like [Gate.Own], but accepts any of our markers if the guest's UID is empty.
func (g *Gate) ownMarked(ctx context.Context, guest Guest) (*Owned, error) {
	if err := g.CheckRange(guest); err != nil {
		return nil, err
	}
	s, err := g.Observe(ctx, guest)
	if err != nil {
		return nil, err
	}
	if marker, marked := markerOf(s.config); marked && guest.UID == "" {
		guest.UID = marker.UID
		s = s.of(guest)
	}
	return g.Grant(ctx, guest, s)
}

func markerOf(config *guestconfig.Config) (records.Marker, bool) {
	if config == nil {
		return records.Marker{}, false
	}
	return config.Marker()
}

// PerformPower makes one call with a permission, and on transient errors repeats it with a new one
// from [Gate.Power].
func (g *Gate) PerformPower(ctx context.Context, guest Guest, foreign bool, permit PowerPermission, call func(PowerPermission) error) error {
	return g.c.Retry(ctx, func() (again bool, err error) {
		if permit == nil {
			if permit, err = g.Power(ctx, guest, foreign); err != nil {
				return false, err
			}
		}
		err = call(permit)
		permit = nil // A permission is valid for one call.
		return apierrors.CanRetryGuardedChange(err), err
	})
}
