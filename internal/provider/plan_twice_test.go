package provider

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestRenamedObjectIsPlannedTwiceInOneRun makes the calls of Terraform's -minimal-refresh.
func TestRenamedObjectIsPlannedTwiceInOneRun(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, New("test")(), "full", nil)
	renamed, other, wanted := lab.Manage(t, "proxmox_pool"), lab.Manage(t, "proxmox_pool"), protocol.Object{"name": "new"}
	renamed.Run(t, protocol.Step{Config: protocol.Object{"name": "one"}})
	other.Run(t, protocol.Step{Config: protocol.Object{"name": "two"}})
	lab.NextRun(t)
	for _, step := range []protocol.Step{{Config: wanted, NoRefresh: true}, {Config: wanted}} {
		if saved := renamed.Save(t, step); saved.Verb != protocol.Replace {
			t.Errorf("refresh %t: %s: %s", !step.NoRefresh, saved.Verb, saved.Planning)
		}
	}
	other.Save(t, protocol.Step{Config: wanted}).Planning.Errors().Single(t, "Two resources would create the same pool")
}
