package ctplan

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// rejectCutOff fails an update that leaves a running container without its address or default route until a restart.
func rejectCutOff(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	guestcheck.RejectCutOff(c, f, guestschema.RebootAuto, func() []string {
		return c.PendingCloudInit.Stale.CutOff(c.Before().Current.Texts(), c.After().Current.Texts(), ctmodel.GatewaysIn(c.Config))
	})
}
