package tfbase

import (
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"
)

// An unknown capability must not be treated as one that needs no privileges.
func TestUnknownCapabilityIsRejected(t *testing.T) {
	t.Parallel()
	var diags diag.Diagnostics
	if (Use{Capability: "vm.fly", Action: "fly"}).Check(t.Context(), nil, &diags) {
		t.Error("an unknown capability is allowed")
	}
	if !diags.HasError() || !strings.Contains(diags[0].Detail(), `"vm.fly" is not a capability`) {
		t.Errorf("got %v, want an error that names the capability", diags)
	}
}
