package ctplan

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/seed"
	"terraform-provider-proxmox/internal/textfile"
)

// rejectRehashedPassword fails a plan that sets a password whose hash Proxmox VE would hash again.
func rejectRehashedPassword(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if (c.Creates() || reinstalls(c)) && seed.IsNewerHash(textfile.Decode(settings.TextOf(c.Config.Values["password_wo"]))) {
		f.RejectLoss(c, settings.At("password_wo"), "Proxmox VE would take the hash for the password itself",
			"The intended password would not log in, and anybody who knows the hash could. Give a hash from `openssl passwd -6`, or the password itself.")
	}
}
