package rolling

import (
	"testing"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The digest is in the tags of guests that release 41e721be created.
func TestReleasedDigestOfChecks(t *testing.T) {
	t.Parallel()

	checks := Checks{WaitFor: "agent", Command: []string{"systemctl", "is-active"}, URL: "http://web/health"}
	for kind, want := range map[guestconfig.Kind]string{guestconfig.KindVM: "38644f49", guestconfig.KindContainer: "7c7631cb"} {
		if got := checks.Digest(kind); got != want {
			t.Errorf("%s: got %q, want %q", kind, got, want)
		}
	}
}
