package lifecycle

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
)

// In PVE, a volume whose creation was killed after its last call looks like one in another state.
// So a creation keeps a receipt, an empty temporary file, from before that call until it returns.
// Only the run that removes the receipt gets the volume.

func receiptOf(uid string) string {
	return filepath.Join(os.TempDir(), "terraform-provider-proxmox-volume-"+url.PathEscape(uid))
}

// takeReceipt reports whether the creation of the holder with the UID never returned.
func takeReceipt(uid string) bool { return os.Remove(receiptOf(uid)) == nil }

// withReceipt calls finish, which writes a finished marker with the UID. Without a temporary
// directory there is no receipt, and so no later takeover.
func withReceipt(uid string, finish func() error) error {
	written := os.WriteFile(receiptOf(uid), nil, 0o600) == nil
	err := finish()
	if err == nil && written && !takeReceipt(uid) {
		return fmt.Errorf("another run took over the new volume with the uid %s: apply again", uid)
	}
	return err
}
