package guestapply

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Permission keeps an unused proof of ownership ([proxmox.Owned]) for the next change, to save API calls. Every change
// of a guest needs such a proof, and obtaining it costs a read of the guest. The proof is dropped in [Permission.Wait],
// and once the apply has changed the guest in another way, such as by a reboot or through HA.
type Permission struct {
	*Shared

	// held is a proof of ownership that no request has used yet.
	held *proxmox.Owned
	// writesBefore is the number of writes that the apply had sent to the guest when that proof was obtained.
	writesBefore int
	// unspent is the proof of ownership that was meant for the last write of the guest's PVE configuration, if that
	// write had nothing to change and so did not use it.
	unspent *proxmox.Owned
	// completion is the proof of ownership for the last write of a create, which marks the guest as finished. It is
	// obtained at the guest's first start, and stays valid during the wait for the guest. It is nil if there was no
	// start.
	completion *proxmox.Completion
	// marked is set once the apply has written the ownership marker to a guest that had none.
	marked bool
}

// Obtain runs the ownership check for the next change, unless an unused proof of ownership is available. It returns the
// guest's configuration as the check has read it.
func (p *Permission) Obtain(ctx context.Context) (_ *guestconfig.Config, err error) {
	own := p.Take()
	if own == nil {
		if own, err = p.Client.Gate.Own(ctx, p.Guest); err != nil {
			return nil, err
		}
	}
	p.hold(own)
	p.recordIdentity(own.Config())
	return own.Config(), nil
}

func (p *Permission) hold(own *proxmox.Owned) { p.held, p.writesBefore = own, len(p.writes()) }

// Take returns the unused proof of ownership for the API call that is about to use it, and forgets the proof. It
// returns nil if there is none, or if the apply has written to the guest since the proof was obtained.
func (p *Permission) Take() *proxmox.Owned {
	held := p.held
	if p.held = nil; len(p.writes()) != p.writesBefore {
		return nil
	}
	return held
}

// Wait runs a step that waits for something other than its own change. It drops the unused proof of ownership, whose
// copy of the guest's configuration is outdated after the wait. The client does not do this whenever it waits for a
// task, because the upload of a VM's seed image would then cost another API call.
func (p *Permission) Wait(step func() error) error {
	p.held = nil
	return step()
}

// Forget drops all proofs of ownership, with the PVE configurations in them, because a step has changed the guest
// without using them.
func (p *Permission) Forget() { p.held, p.unspent, p.completion = nil, nil, nil }

// recordWrite remembers the proof of ownership that was passed to a write of the guest's PVE configuration, if the
// write has not used it.
func (p *Permission) recordWrite(own *proxmox.Owned) {
	if p.unspent = nil; own != nil && !own.Spent() {
		p.unspent = own
	}
}

// holdCompletion keeps the proof of ownership for the last write of a create.
func (p *Permission) holdCompletion(completion *proxmox.Completion) { p.completion = completion }

// mark writes the ownership marker to a guest that lacks it, if the plan has decided so.
func (p *Permission) mark(ctx context.Context) error {
	restores := !settings.IsTrue(p.State.Values["marked"]) && settings.IsTrue(p.Plan.Values["marked"])
	needsMarker := !p.marked && (restores || guests.IsAdopting(p.State))
	if !needsMarker {
		return nil
	}
	if err := p.Client.Mark(ctx, p.Guest); err != nil {
		return fmt.Errorf("write the marker: %w", err)
	}
	p.marked = true
	return nil
}

// readLatest reads the guest's configuration from PVE into Latest, from which the new state is built.
func (p *Permission) readLatest(ctx context.Context) error {
	config, err := p.Client.Pending(ctx, p.Kind.Kind, p.Guest.Node, p.Guest.VMID)
	if apierrors.IsNotFound(err) { // HA may have moved the guest to another node.
		p.Take()
		config, err = p.Obtain(ctx)
		p.Take()
	}
	if err != nil {
		return err
	}
	p.recordIdentity(config)
	p.RecordLatest(config)
	return nil
}
