package vmplan

import (
	"context"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// warnOfIgnoredIOThreads warns of SCSI disks whose configured iothread PVE stores but ignores, because they share
// their controller. It is silent unless the plan chooses the thread or the controller.
func warnOfIgnoredIOThreads(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	const single = vmsettings.ThreadedController
	var slots []string
	for slot, disk := range c.Elements("disks") {
		isChosen := c.Differs("scsi_controller") || !settings.IsTrue(settings.Fields(c.State.Disks()[slot])["iothread"])
		if strings.HasPrefix(slot, "scsi") && settings.IsTrue(disk["iothread"]) && isChosen {
			slots = append(slots, slot)
		}
	}
	if len(slots) == 0 {
		return
	}
	if controller := settings.TextOf(c.Predicted("scsi_controller")); controller != "" && controller != single {
		f.AddAttributeWarning(settings.At("disks").AtMapKey(slots[0]).AtName("iothread"), "iothread has no effect with this SCSI controller",
			fmt.Sprintf("Set scsi_controller = %q, or remove iothread from %s. VM %q has the controller %s, with which Proxmox VE gives a disk no I/O thread.",
				single, strings.Join(slots, ", "), c.Plan.Name(), controller))
	}
}
