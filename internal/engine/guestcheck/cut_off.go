package guestcheck

import (
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
)

// RejectCutOff fails an update that leaves a running guest without an address or its default route until its next start,
// unless a written reboot attribute decides on that start. The value mode of that attribute restarts the guest for such
// a change, and the function lost names what the guest lacks. An unknown value is left to the plan that the apply repeats.
func RejectCutOff(c *guestplan.Change, f *guestplan.Findings, mode string, lost func() []string) {
	network, reboot := c.Kind.Network.Name, c.Config.Reboot()
	isUndecided := !settings.IsFullyKnown(c.Config.Values[network]) || c.HasUnknown(guestschema.RebootName)
	isChosen := reboot == mode || reboot == guestschema.RebootNever
	if isUndecided || isChosen || !c.UpdatesInPlace() || c.Unfinished() {
		return
	}
	before, after := c.Before(), c.After()
	restartsIfUnplugFails := after.Reboots == predict.Maybe && c.Config.IsFullyKnown()
	mayKeepRunning := after.GoesDown == predict.No || (after.GoesDown == predict.Maybe && restartsIfUnplugFails)
	if before.Up != predict.Yes || after.Up != predict.Yes || !mayKeepRunning {
		return
	}
	if lacks := lost(); len(lacks) > 0 {
		f.RejectLoss(c, settings.At(network), fmt.Sprintf("The %s would be cut off until it restarts", c.Kind),
			fmt.Sprintf(`The change of the network leaves %s without %s until its next start. To let the apply restart it, set reboot = %q. `+
				`To restart it yourself, set reboot = %q.`, c.Kind.Describe(c.State), strings.Join(lacks, " and "), mode, guestschema.RebootNever))
	}
}
