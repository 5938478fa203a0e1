package ctplan

import (
	"context"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// rejectCutOff fails an update that leaves a running container without its address or default route until a restart,
// unless reboot is configured. A network with unknown values is left to the plan that the apply repeats.
func rejectCutOff(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	isUndecided := !settings.IsFullyKnown(c.Config.Values[ctmodel.NetworkGroup.Name]) //nolint:contextcheck // It makes no call.
	hasReboot := !settings.IsNull(c.Config.Values[guestschema.RebootName])
	if isUndecided || hasReboot || !c.UpdatesInPlace() {
		return
	}
	before, after := c.Before(), c.After()
	keepsRunning := before.Up == predict.Yes && after.Up == predict.Yes && after.GoesDown == predict.No
	if !keepsRunning || c.Unfinished() {
		return
	}
	lost := c.PendingCloudInit.Stale.CutOff(before.Current.Texts(), after.Current.Texts(), ctmodel.GatewaysIn(c.Config))
	if len(lost) > 0 {
		f.RejectLoss(c, settings.At(ctmodel.NetworkGroup.Name), "The container would be cut off until it restarts",
			fmt.Sprintf(`The change of the network leaves %s without %s until its next start. To let the apply restart it, set reboot = "auto". `+
				`To restart it yourself, set reboot = "never".`, c.Kind.Describe(c.State), strings.Join(lost, " and ")))
	}
}
