package releases

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// TestAccModulesKeepTheirCPUs plans today's example modules with the states of a release in which they set no CPU type.
func TestAccModulesKeepTheirCPUs(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	for _, module := range []string{"first-fleet", "flatcar", "from-nothing", "rolling-update"} {
		t.Run(module, func(t *testing.T) {
			t.Parallel()
			e := exampleOf(t, "cf7fba03", module+"/main.tf")
			e.Configuration = string(checkout.Read(t, "examples/"+e.Name))
			target, workspace := e.open(t)
			// The state may get the module's replace, and outputs may change, because each lab has other SSH host keys.
			acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "Resources: 0 added", " 0 destroyed")
			wantOnlyReads(t, target)
		})
	}
}
