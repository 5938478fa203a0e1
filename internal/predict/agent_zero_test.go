package predict_test

import (
	"testing"

	"terraform-provider-proxmox/internal/predict"
)

func TestAgentOptionWaitsBesideABareZero(t *testing.T) {
	t.Parallel()
	for agent, want := range map[string]predict.Fact{"0": yes, "enabled=0": no} {
		got := predict.Apply(vm(yes, texts{"agent": agent}), writing("agent", text(agent+",fstrim_cloned_disks=1")))
		if got.Pending["agent"] != want {
			t.Errorf("with agent %q, pending is %v, want %v", agent, got.Pending["agent"], want)
		}
	}
}
