package guestplan

import (
	"slices"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// HasDefaultWait reports whether the guest is waited for because of the provider's defaults.
func (c *Change) HasDefaultWait() bool { return c.Plan.Defaulted.WaitFor != "" && guests.Waits(c.Plan) }

// planDefaultWait exempts a guest from the provider's default wait if it could never pass it. The apply does the same
// for a guest whose settings the plan does not know.
func (d *Draft) planDefaultWait() {
	if !d.HasDefaultWait() || d.isReplaced() {
		return
	}
	c := d.copied()
	c.prediction = &prediction{} // The plan is not finished, so this prediction must not be reused.
	isVM := d.Kind.Kind == guestconfig.KindVM
	if (isVM && c.LacksAgent()) || (!isVM && c.LacksAddress()) {
		d.IgnoreDefaultWait()
	}
}

// IgnoreDefaultWait plans the guest as if the provider's default for wait_for were "none".
func (d *Draft) IgnoreDefaultWait() {
	for _, each := range []*settings.Document{&d.Config, &d.Plan, &d.State} {
		if each.Defaulted.WaitFor != "" {
			each.Defaulted.WaitFor = guestschema.WaitNone
		}
	}
}

// LacksAgent reports whether a VM's guest agent is known to be disabled after the apply.
func (c *Change) LacksAgent() bool { return settings.IsFalse(c.Predicted("agent.enabled")) }

// LacksAddress reports whether it is known that no interface of a container configures an address after the apply.
func (c *Change) LacksAddress() bool {
	after := c.After().Wanted
	mayHaveAddress := func(slot string) bool {
		device := after.Get(slot)
		how := guestnet.AddressingOf(device.Text)
		knowsAddressing := device.Knows("ip") && device.Knows("ip6")
		return !knowsAddressing || how.Dynamic || len(how.Static) > 0
	}
	return after.KnowsSlots(guestconfig.NetworkSlots) && !slices.ContainsFunc(after.Keys(guestconfig.NetworkSlots), mayHaveAddress)
}
