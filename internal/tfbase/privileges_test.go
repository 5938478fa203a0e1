package tfbase

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
)

// An unknown capability must not be treated as one that needs no privileges.
func TestUnknownCapabilityIsRejected(t *testing.T) {
	t.Parallel()
	_, err := Use{Capability: "vm.fly", Action: "fly"}.lacksIn(t.Context(), nil, proxmox.Permissions{})
	if err == nil || !strings.Contains(err.Error(), `"vm.fly" is not a capability`) {
		t.Errorf("got %v, want an error that names the capability", err)
	}
}
