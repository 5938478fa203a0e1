package lifecycle

import (
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
)

func TestExitStatusDecidesOnWarnings(t *testing.T) {
	t.Parallel()
	for counted := range 2 {
		result := proxmox.TaskResult{Log: proxmox.TaskLog{"WARNING: a line of another program"}, Warnings: counted}
		if got := warningsOf(result); len(got) != counted {
			t.Errorf("with %d warnings in the exit status: %q", counted, got)
		}
	}
}
