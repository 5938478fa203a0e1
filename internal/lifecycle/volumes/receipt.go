package volumes

import (
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

// If the provider is killed after the last API call of a volume's creation, the volume is in no Terraform state, but in
// PVE it looks like a volume that another state manages. So the creation writes a temporary local file, the receipt,
// before that call, and removes the file before it returns. Only the run that removes the receipt may put the volume
// into its state.

// takeReceipt removes the receipt, a temporary local file, for the holder VM with the given UID, and reports whether
// there was one. A receipt that still exists means that the holder's creation has not returned.
func takeReceipt(c *proxmox.Client, uid string) bool { return c.Notes().Take(notes.Receipt, uid) }

// withReceipt writes a receipt (a temporary local file) for uid, calls the function finish, which marks the holder VM
// as finished, and removes the receipt if finish succeeds. Without a temporary directory there is no receipt, so no
// later run can adopt the volume.
func withReceipt(c *proxmox.Client, uid string, finish func() error) error {
	written := c.Notes().Add(notes.Receipt, uid) == nil
	err := finish()
	if err == nil && written && !takeReceipt(c, uid) {
		return fmt.Errorf("another run took over the new volume with the uid %s: apply again", uid)
	}
	return err
}
