package network

import (
	"context"
	"errors"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/netreload"
)

// inTurn runs an edit that needs allow_lockout while no other such edit runs, and any other at once.
func (e *networkEdit) inTurn(ctx context.Context, edit func() error) error {
	risk, isRisky := e.riskOfLockout(ctx)
	if !isRisky {
		return edit()
	}
	end, err := netreload.TakeTurn(ctx, e.data.Client, risk)
	if err != nil {
		return err
	}
	err = edit()
	if isApplied := err == nil && !e.diags.HasError(); isApplied && risk.HasCorosync {
		if err = netreload.ConfirmMembership(ctx, e.data.Client, e.node); err != nil {
			err = remainsError{err}
		}
	}
	end(errors.As(err, new(remainsError)))
	return err
}

// riskOfLockout reports whether the edit would fail without allow_lockout. What cannot be read counts as a risk.
func (e *networkEdit) riskOfLockout(ctx context.Context) (_ netreload.Risk, isRisky bool) {
	if !e.allowsLockout {
		return netreload.Risk{}, false
	}
	strict := *e
	strict.allowsLockout, strict.diags = false, new(diag.Diagnostics)
	if network, isRead := strict.readInPlan(ctx); isRead {
		strict.refuseLockout(ctx, network)
		if current := layoutOf(network); !strict.diags.HasError() {
			strict.checkAddresses(ctx, current, current.with(strict.changesOf(current)), nil)
		}
	}
	if !strict.diags.HasError() {
		return netreload.Risk{}, false
	}
	vitals, _ := netmodel.ReadVitals(ctx, e.data.Client, e.node) // allow_lockout also serves a token that cannot read them.
	return netreload.Risk{Node: e.node, ServesEndpoint: vitals.ServesEndpoint, HasCorosync: vitals.HasCorosync()}, true
}
