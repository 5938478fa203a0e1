package explain_test

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// TestAddMissingPrivileges checks that all missing privileges are listed at once, and that unconfirmed ones are
// left to the API call.
func TestAddMissingPrivileges(t *testing.T) {
	t.Parallel()

	clone := privileges.Lack{Path: "/vms/9000", Privilege: "VM.Clone", Capability: "vm.create", Need: privileges.Need{Why: "clone the template"}}
	space := privileges.Lack{Path: "/storage/x", Privilege: "Datastore.AllocateSpace", Need: privileges.Need{Why: "create disks on the storage"}}
	perhaps := privileges.Lack{Path: "/vms/{vmid}", Privilege: "VM.Audit", Proof: privileges.Inferred}
	some := proxmox.Permissions{"/": {"Sys.Audit": true}}

	for name, test := range map[string]struct {
		held            proxmox.Permissions
		lacks           []privileges.Lack
		summary, detail []string
	}{
		"none":          {some, []privileges.Lack{perhaps}, nil, nil},
		"one":           {some, []privileges.Lack{clone, perhaps}, []string{"Cannot make it", "lacks a privilege"}, []string{"VM.Clone on /vms/9000, to clone the template (vm.create)"}},
		"two":           {some, []privileges.Lack{clone, space}, []string{"lacks privileges"}, []string{"VM.Clone", "Datastore.AllocateSpace on /storage/x"}},
		"no privileges": {nil, []privileges.Lack{clone}, []string{"has no privileges"}, []string{"privilege separation", "--privsep 0", "VM.Clone on /vms/9000"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			var diags diag.Diagnostics
			if added := explain.AddMissingPrivileges(&diags, "make it", test.held, test.lacks); added != (test.summary != nil) || added != diags.HasError() {
				t.Fatalf("added %v: %v", added, diags)
			}
			if test.summary == nil {
				return
			}
			assertContains(t, "summary", diags[0].Summary(), test.summary)
			assertContains(t, "detail", diags[0].Detail(), test.detail)
		})
	}
}
