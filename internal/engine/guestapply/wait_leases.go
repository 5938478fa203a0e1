package guestapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// leaseLimit is how long a creation without wait_for waits for the guest's addresses from DHCP.
const leaseLimit = 2 * time.Minute

// awaitLeases gives a new guest without wait_for time to get its addresses from DHCP, so that the first apply can pass
// them on. Nobody has asked for this wait, so a guest that gets none is finished all the same.
func (r *Readiness) awaitLeases(ctx context.Context) error {
	isFirstStart := r.isCreation() && r.IsAsCopied() && !r.Decided.Rebuild.Runs()
	config := cmp.Or(r.Latest, r.lastRead())
	if !isFirstStart || r.Managed.WaitFor() != "" || config == nil {
		return nil
	}
	expected, hasLease := r.Kind.ExpectedAtCreation(config, r.Plan, r.Managed).Leases()
	if !hasLease {
		return nil
	}
	if r.Latest == nil { // HA has started the guest.
		if err := r.Permission.readLatest(ctx); err != nil {
			return err
		}
	}
	return r.Permission.Wait(func() error { return r.pollLeases(ctx, expected) })
}

// pollLeases reads the guest's addresses until it has the expected ones. It fails only if the apply is interrupted.
func (r *Readiness) pollLeases(ctx context.Context, expected guestnet.Expected) error {
	clock, limit := r.Client.Clock, r.Client.Paced(leaseLimit)
	if deadline, isLimited := ctx.Deadline(); isLimited { // The creation still has to be finished afterwards.
		limit = min(limit, time.Until(deadline)/2)
	}
	end := clock.Now().Add(limit)
	var watch lifecycle.StopWatch
	for {
		isLast := !clock.Now().Before(end)
		config := *r.Latest
		config.Node = r.Guest.Node
		found := r.Kind.Addresses(ctx, r.Client, &config, r.Plan, true)
		r.found, r.hasAwaitedLeases = &found, true
		missing := expected.Missing(found)
		if missing == "" {
			return nil
		}
		cause := cmp.Or(watch.Check(ctx, r.Client, r.Guest), found.Err)
		isHopeless := errors.Is(cause, lifecycle.ErrStopped) || apierrors.IsPermission(cause) || apierrors.IsAgentRefusal(cause)
		if ctx.Err() == nil && (isLast || isHopeless) {
			r.warnOfMissingLease(missing, cause)
			return nil
		}
		if err := clock.Sleep(ctx, r.Client.Paced(pollInterval)); err != nil {
			return &WaitError{What: fmt.Sprintf("the %s's addresses", r.Kind), Err: err, last: missing}
		}
	}
}

// warnOfMissingLease has one summary for all guests, so that the CLI folds the warnings.
func (r *Readiness) warnOfMissingLease(missing string, err error) {
	var cause string
	switch {
	case errors.Is(err, lifecycle.ErrStopped):
		cause = "It has stopped: check its console and task log in Proxmox VE."
	case r.Kind.Kind == guestconfig.KindVM && apierrors.IsAgentUnavailable(err):
		cause = "Its guest agent has not responded. Check that qemu-guest-agent is installed, which most cloud images lack."
	case err != nil:
		cause = fmt.Sprintf("Its addresses could not be read: %s.", err)
	default:
		cause = "So far, " + missing + ". Check that its bridge and VLAN have a DHCP server, and that its firewall allows DHCP."
	}
	who := proxmox.NameGuest(r.Kind.Kind, r.Guest.VMID, r.Plan.Text(r.Kind.NameAttribute), "")
	r.Diags.AddAttributeWarning(settings.At(guestschema.WaitForName), "A new guest has reported no address from DHCP",
		fmt.Sprintf("The apply has created %s, but the state lacks its address until a later refresh finds one. %s\n\n"+
			"To wait longer, set wait_for = %q. To create guests without this wait, set wait_for = %q.", who, cause, guestschema.WaitAddresses, guestschema.WaitNone))
}
