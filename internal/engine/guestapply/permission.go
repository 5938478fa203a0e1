package guestapply

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Permission saves API calls. Every change of a guest needs a permission from the client's ownership check, which reads
// the guest. This type keeps an unused permission until a change uses it. It drops the permission in [Permission.Wait],
// and once the apply has changed the guest in another way, such as by a reboot or through HA.
type Permission struct {
	*Apply
	// held is a permission that was granted and not yet used. writesBefore is the number of the apply's writes to the
	// guest at the time of the grant.
	held         *proxmox.Owned
	writesBefore int
	// unspent is the permission of the last configuration write, if that write had nothing to change.
	unspent *proxmox.Owned
	// completion is what the guest's first start has prepared for marking the guest as finished. It stays valid during
	// the wait for the guest, and is nil if there was no start.
	completion *proxmox.Completion
}

// Obtain runs the ownership check for the next change, unless an unused permission is available. It returns the guest's
// configuration as the check has read it.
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

// Take returns the unused permission for the API call that is about to use it, and forgets the permission. It returns
// nil if there is none, or if the apply has written to the guest since the grant.
func (p *Permission) Take() *proxmox.Owned {
	held := p.held
	if p.held = nil; len(p.writes()) != p.writesBefore {
		return nil
	}
	return held
}

// Wait runs a step that waits for something other than its own change. It drops the unused permission, whose copy of
// the guest's configuration is outdated after the wait. The client does not do this whenever it waits for a task,
// because the upload of a VM's seed image would then cost another API call.
func (p *Permission) Wait(step func() error) error {
	p.held = nil
	return step()
}

// Forget drops all permissions and what they have read, because a step has changed the guest without using them.
func (p *Permission) Forget() { p.held, p.unspent, p.completion = nil, nil, nil }

// recordWrite remembers the permission that a configuration write was given, if the write has not used it.
func (p *Permission) recordWrite(own *proxmox.Owned) {
	if p.unspent = nil; own != nil && !own.Spent() {
		p.unspent = own
	}
}
