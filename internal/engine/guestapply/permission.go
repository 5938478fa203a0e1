package guestapply

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Permission saves calls: it holds what the gate has read until a change uses it. It forgets that by itself once
// the apply has changed the guest in another way, such as by a reboot or through HA, and in [Permission.Wait].
type Permission struct {
	*Apply
	// held has been granted and not yet used, when the journal had writesBefore calls to the guest.
	held         *proxmox.Owned
	writesBefore int
	// unspent is the permission of the last configuration write, if that had nothing to change.
	unspent *proxmox.Owned
	// completion is prepared by the first start, and survives the wait for the guest. It is nil if there was no start.
	completion *proxmox.Completion
}

// Obtain obtains a permission for the next change, unless an unused one is held, and returns the
// configuration that the gate read.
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

// Take hands the unused permission, or nil, to the call that uses it.
func (p *Permission) Take() *proxmox.Owned {
	held := p.held
	if p.held = nil; len(p.writes()) != p.writesBefore {
		return nil
	}
	return held
}

// Wait runs a step that waits for something else than its own change, and forgets the unused permission, whose configuration is
// outdated afterwards. The client does not do that in the wait for every task, because the upload of a VM's seed
// would then cost another call.
func (p *Permission) Wait(step func() error) error {
	p.held = nil
	return step()
}

// Forget drops all that the gate has read, because a step has changed the guest without using it.
func (p *Permission) Forget() { p.held, p.unspent, p.completion = nil, nil, nil }

// recordWrite remembers the permission that a configuration write was given, if the write has not used it.
func (p *Permission) recordWrite(own *proxmox.Owned) {
	if p.unspent = nil; own != nil && !own.Spent() {
		p.unspent = own
	}
}
