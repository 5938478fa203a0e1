package proxmox

// A read of the gate serves until this process changes the guest, and for a second at most. Others may change the guest at
// any time, so a caller holds a permission only while it prepares the call, and a call without a digest never shares one.

// heldLifetime is how long a read serves. The rest of [permissionLifetime] is for sending the call.
const heldLifetime = permissionLifetime / 2

// isCurrent reports whether the read behind a grant still serves.
func (g grant) isCurrent() bool {
	return g.gate != nil && g.gate.c.Clock.Now().Sub(g.read) <= heldLifetime && g.gate.c.View.changesOf(g.vmid) == g.changes
}

// IfCurrent returns a permission that the caller has held, or nil if the gate has to read the guest again. o may be nil.
func (o *Owned) IfCurrent() *Owned {
	if o == nil || o.Spent() || !o.permission.grant.isCurrent() {
		return nil
	}
	return o
}

// ForRule returns a permission from the read of a used one, to move, replace or remove one rule of the guest's firewall. It is
// nil if the gate has to read the guest again. o may be nil.
//
// The call must carry the digest of a list that the caller has begun to change, and has since compared as a whole with what it
// expects. PVE deletes a firewall with its guest, so another guest would need that very list. The permission expires
// despite the digest.
func (o *Owned) ForRule() FirewallPermission {
	if o == nil || !o.Spent() || !o.permission.grant.isCurrent() {
		return nil
	}
	seen := o.permission.grant
	seen.isForRule = true
	return permit(seen, o.config)
}

// changesOf returns a number that grows with each change that this process may have made to a guest.
func (v *View) changesOf(vmid int) int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.changes[vmid] + v.changes[anyGuest]
}

// anyGuest stands for the VMID of a change that names only a node.
const anyGuest = 0

func (v *View) countChange(vmid int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.changes[vmid]++
}
