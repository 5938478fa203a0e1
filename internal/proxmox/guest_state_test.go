package proxmox

import "testing"

func TestListedGuestIsUp(t *testing.T) {
	t.Parallel()
	for listed, want := range map[Resource]bool{
		{Status: "running"}: true, {Status: "paused"}: true, {Status: "io-error"}: true, {Status: "prelaunch"}: true,
		{Status: "paused", Lock: "backup"}: true, {Status: "prelaunch", Lock: "backup"}: false,
		{Status: "stopped"}: false, {Status: "unknown"}: false, {}: false,
	} {
		if listed.IsUp() != want {
			t.Errorf("with the status %q and the lock %q, IsUp is %t", listed.Status, listed.Lock, !want)
		}
	}
}
