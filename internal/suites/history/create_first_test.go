package history

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// deposedInfix separates the address of a deposed object in a [state] from its VMID.
const deposedInfix = " deposed "

const succeededGuests = "guests destroyed after their successors"

// deposedBy returns the resource whose old guest the change of an address destroys with
// create_before_destroy, or "".
func (p *plan) deposedBy(address string) string {
	current, _, isDeposed := strings.Cut(address, deposedInfix)
	if isDeposed || p.createsFirst && p.is(protocol.Replace)(address) {
		return current
	}
	return ""
}

// deposedAddress returns where the state keeps that old guest.
func (p *plan) deposedAddress(address string) string {
	return p.deposedBy(address) + deposedInfix + strconv.Itoa(number(p.changes[address].Before, "vmid"))
}

// keepDeposed moves the old guest of a replacement to an address of its own. The caller holds the lock.
func (a *walk) keepDeposed(address string) {
	if current := a.plan.prior[address]; current.Deposed != nil {
		deposed := a.plan.deposedAddress(address)
		a.state[deposed], a.inForce[deposed] = instance{Resource: current.Deposed, seen: current.seen}, a.inForce[address]
		current.Deposed = nil
	}
}

// destroyDeposed plans the destroy of a deposed object again, and applies it.
func (a *walk) destroyDeposed(address string) {
	change, deposed := a.plan.changes[address], a.plan.deposedAddress(address)
	a.mu.Lock()
	old := a.state[deposed].clone()
	a.mu.Unlock()
	output := old.Apply(a.t.within(context.WithValue(a.network.alive, addressKey{}, address)), nil)

	a.mu.Lock()
	defer a.mu.Unlock()
	if a.plan.failed[address] = a.network.isKilled(); a.plan.failed[address] {
		a.network.cutShort(address)
		return
	}
	change.Applying = append(change.Applying, output...)
	a.state[deposed], a.plan.failed[address] = old, len(output.Errors()) > 0
}

// checkSuccessors checks that a deposed guest goes down only for a successor that works.
func (r *run) checkSuccessors() {
	changes := r.lab.PowerChanges()
	for _, address := range keys(r.plan.changes) {
		current, old := r.plan.deposedBy(address), r.before.guestOf(r.plan.changes[address].Before)
		block := r.config[current]
		if old == nil || block == nil {
			continue
		}
		stop := slices.IndexFunc(changes[r.before.powerChanges:], func(c pvelab.PowerChange) bool { return c.VMID == old.vmid && !c.Running })
		if stop < 0 {
			continue
		}
		stop += r.before.powerChanges
		r.counts[succeededGuests]++
		successor := r.now.guestOf(r.state.values(current))
		isNew := r.plan.destroys(current) || get(r.plan.changes[current].Before, "provisioned") != true
		switch {
		case successor == nil, get(r.state.values(current), "provisioned") != true:
			r.failGravely("a guest is destroyed for an unfinished successor", "%s", address)
		case isNew && block["wait_for"] == "agent" && r.step.SilentAgent,
			isNew && get(block, "rolling_update.ready_url") != nil && !serves(changes[:stop], successor.vmid, changes[stop].Time):
			r.failGravely("a guest is destroyed for a successor that is not ready", "%s", address)
		}
	}
}
