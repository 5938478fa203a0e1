package run

import (
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

func TestDeferredWarningDisownsTheAddress(t *testing.T) {
	t.Parallel()
	var deferred Deferred
	deferred.Add(diag.Diagnostics{diag.NewAttributeWarningDiagnostic(path.Root("vmid"), "A guest has snapshots", "VM 20000: before")})
	shown := deferred.Take()[0]
	if _, hasPath := shown.(diag.DiagnosticWithPath); hasPath || !strings.HasPrefix(shown.Detail(), "VM 20000: before\n\nThis warning belongs to a guest that -replace") {
		t.Errorf("got %+v, want a warning without a path that disowns the address", shown)
	}
}
