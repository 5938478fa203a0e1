package resources_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
)

// TestAccSDN_renameZone follows the advice of the plan's warnings, on the shipped example.
func TestAccSDN_renameZone(t *testing.T) {
	target := acctest.WithSDN(t)
	workspace := target.Workspace(t)
	configuration := target.Provider() + objecttest.Examples(t, "", []string{"sdn_subnet"})
	acctest.Must(t, workspace.Write(configuration))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.Must(t, workspace.Write(strings.Replace(configuration, `name   = "nat"`, "name = \"nat2\"\n  lifecycle { create_before_destroy = true }", 1)))
	if output := acctest.MustRun(t, workspace, "apply", "-auto-approve"); !strings.Contains(output, "2 added, 1 changed, 2 destroyed") {
		t.Errorf("want the zone and the subnet replaced, and the VNet updated:\n%s", output)
	}
	acctest.EmptyPlan(t, workspace)
}
