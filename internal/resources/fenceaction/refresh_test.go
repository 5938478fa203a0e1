package fenceaction_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// clusterWithFence returns a cluster on which the fence of VM 102 is in a state.
func clusterWithFence(state string) clienttest.Cluster {
	cluster := clienttest.NewCluster()
	status := clienttest.Entry{"vmid": 102, "status": "stopped"}
	cluster["/nodes/pve2/qemu/102/status/current"] = status
	switch state {
	case "transient":
		cluster["/nodes/pve2/qemu/102/pending"] = pvetest.PendingOf(map[string]string{"digest": "d1", "onboot": "1"})
	case "lapsed":
		status["status"] = "running"
	case "unknown":
		cluster.Lose("pve2")
	}
	return cluster
}

func TestRefreshWarnsOfAFenceThatChangedOrIsTooWeak(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		stored, found string
		durable       bool
		warning       string
	}{
		{stored: "fenced", found: "transient", warning: "may not last"},
		{stored: "transient", found: "transient"},
		{stored: "transient", found: "transient", durable: true, warning: "may not last"},
		{stored: "lapsed", found: "lapsed", warning: "has lapsed"},
		{stored: "fenced", found: "unknown", warning: "Cannot verify"},
		{stored: "unknown", found: "unknown", durable: true},
	} {
		t.Run(fmt.Sprint(test.stored, " to ", test.found, ", durable ", test.durable), func(t *testing.T) {
			stored := fmt.Sprintf(`{"action": "vm.stop", "node": "pve2", "vmid": 102, "state": %q, "require_durable": %t}`, test.stored, test.durable)
			fence, _ := serverOn(t, clusterWithFence(test.found)).Open(t, "proxmox_fence_action", stored)
			diagnostics := fence.Refresh(t)
			fence.State.Want(t, protocol.Object{"state": test.found})
			if test.warning != "" {
				diagnostics.Warnings().Single(t, test.warning)
			} else if len(diagnostics) != 0 {
				t.Error(diagnostics)
			}
		})
	}
}

func TestAttestationDoesNotRepeatAVerifiedFence(t *testing.T) {
	t.Parallel()
	const stored = `{"action": "vm.stop", "node": "pve2", "vmid": 102, "foreign": true, "state": "fenced"}`
	fence, _ := serverOn(t, clusterWithFence("fenced")).Open(t, "proxmox_fence_action", stored)
	plan := fence.Save(t, protocol.Step{Config: plannedStop.With(t, "attestation", attestation)})
	plan.Planning.Single(t, "its target can be reached")
	plan.After.Want(t, protocol.Object{"state": "fenced"})
}
