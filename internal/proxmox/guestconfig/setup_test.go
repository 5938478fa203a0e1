package guestconfig

import (
	"testing"

	"terraform-provider-proxmox/internal/proxmox/records"
)

func TestHideSetupHidesACurrentOrPendingScript(t *testing.T) {
	t.Parallel()
	uid := records.NewUID()
	script := func() map[string]string {
		return map[string]string{EntrypointKey: records.SetupCommand("true", uid, "script")}
	}
	for name, config := range map[string]*Config{
		"current":       {Current: script()},
		"being deleted": {Current: script(), PendingDelete: []string{EntrypointKey}},
		"pending":       {Pending: script()},
	} {
		config.HideSetup()
		if left := len(config.Current) + len(config.Pending) + len(config.PendingDelete); left != 0 || config.SetupUID != uid {
			t.Errorf("%s: got %d keys and the uid %q, want no key and %s", name, left, config.SetupUID, uid)
		}
	}
}
