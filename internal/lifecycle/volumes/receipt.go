package volumes

import (
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

// In PVE, a volume whose creation was killed after its last call looks like one in another state.
// So a creation keeps a receipt, a local note, from before that call until it returns.
// Only the run that removes the receipt gets the volume.

// takeReceipt reports whether the creation of the holder with the UID never returned.
func takeReceipt(c *proxmox.Client, uid string) bool { return c.Notes().Take(notes.Receipt, uid) }

// withReceipt calls finish, which writes a finished marker with the UID. Without a temporary
// directory there is no receipt, and so no later takeover.
func withReceipt(c *proxmox.Client, uid string, finish func() error) error {
	written := c.Notes().Add(notes.Receipt, uid) == nil
	err := finish()
	if err == nil && written && !takeReceipt(c, uid) {
		return fmt.Errorf("another run took over the new volume with the uid %s: apply again", uid)
	}
	return err
}
