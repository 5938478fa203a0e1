package fenceaction_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// fencePlanner plans new fences on a fake cluster whose VM 102 runs on pve2. The token may shut down only that node.
func fencePlanner(t *testing.T, cluster clienttest.Cluster) func(protocol.Object) protocol.Diagnostics {
	t.Helper()
	cluster["/access/permissions"] = clienttest.Entry{
		"/":           clienttest.Entry{"Sys.Audit": 1, "VM.Audit": 1, "VM.PowerMgmt": 1},
		"/nodes/pve2": clienttest.Entry{"Sys.Audit": 1, "Sys.PowerMgmt": 1},
	}
	server := serverOn(t, cluster)
	return func(config protocol.Object) protocol.Diagnostics {
		_, diagnostics := server.Manage(t, "proxmox_fence_action").Plan(t, config)
		return diagnostics
	}
}

func serverOn(t *testing.T, cluster clienttest.Cluster) *protocol.Server {
	t.Helper()
	block := cluster.Block(t)
	block["fence_scope"] = scope["fence_scope"]
	block["vmid_range"] = protocol.Object{"first": 102, "last": 102}
	server := protocol.New(t, provider.New("test")())
	ok(t, server.Configure(t, block))
	return server
}

var (
	plannedStop     = protocol.Object{"action": "vm.stop", "node": "pve2", "vmid": 102, "foreign": true}
	plannedShutdown = protocol.Object{"action": "node.shutdown", "node": "pve2", "foreign": true}
)

func TestUnknownTargetIsNotRejected(t *testing.T) {
	t.Parallel()
	plan := fencePlanner(t, clienttest.NewCluster())
	for _, config := range []protocol.Object{plannedStop, plannedShutdown} {
		for name := range config {
			if diagnostics := plan(config.With(t, name, protocol.Unknown)); len(diagnostics) != 0 {
				t.Errorf("%s with an unknown %s: %s", config["action"], name, diagnostics)
			}
		}
	}
	plan(plannedStop.With(t, "vmid", 103)).Single(t, "fence_scope = { vmids = [103] }")
	plan(plannedShutdown.With(t, "node", "pve3")).Single(t, `fence_scope = { nodes = ["pve3"] }`)

	attested := plannedStop.With(t, "attestation", attestation)
	plan(attested).Single(t, "its target can be reached")
	if diagnostics := plan(attested.With(t, "node", protocol.Unknown)); len(diagnostics) != 0 {
		t.Errorf("an attestation with an unknown node: %s", diagnostics)
	}
}

func TestNullActionIsTheOnlyError(t *testing.T) {
	t.Parallel()
	plan := fencePlanner(t, clienttest.NewCluster())
	plan(plannedShutdown.With(t, "action", nil)).Single(t, "Missing Configuration for Required Attribute")
}

func TestAttestationIsCheckedOnceItsTargetIsKnown(t *testing.T) {
	t.Parallel()
	cluster := clienttest.NewCluster()
	cluster.Lose("pve2")
	cluster.Find("/cluster/resources", 102)["hastate"] = "started"
	plan, attested := fencePlanner(t, cluster), plannedStop.With(t, "attestation", attestation)
	plan(attested).Errors().Single(t, "ha-manager set vm:102")
	for _, name := range []string{"action", "node", "vmid"} {
		if diagnostics := plan(attested.With(t, name, protocol.Unknown)).Errors(); len(diagnostics) != 0 {
			t.Errorf("with an unknown %s: %s", name, diagnostics)
		}
	}
}

func TestAttestationIsSuggestedOnlyForAListedTarget(t *testing.T) {
	t.Parallel()
	cluster := clienttest.NewCluster() // Its token may stop nothing.
	cluster.Lose("pve2")
	cluster.Find("/cluster/resources", 101)["vmid"] = 104
	server := serverOn(t, cluster)
	for vmid, want := range map[int]string{102: "set the fence's attestation", 101: "VM.PowerMgmt"} {
		_, diagnostics := server.Manage(t, "proxmox_fence_action").Plan(t, plannedStop.With(t, "vmid", vmid))
		diagnostics.Errors().Single(t, want)
	}
}

func TestFenceIsPlannedBeforeTheEndpointIsKnown(t *testing.T) {
	t.Parallel()
	server := protocol.New(t, provider.New("test")())
	ok(t, server.Configure(t, protocol.Object{"endpoint": protocol.Unknown}))
	if plan, diagnostics := server.Manage(t, "proxmox_fence_action").Plan(t, plannedStop); plan == nil || len(diagnostics) != 0 {
		t.Errorf("want a plan without diagnostics, got: %s", diagnostics)
	}
}

func TestFailedProofFailsTheRefresh(t *testing.T) {
	t.Parallel()
	cluster := clienttest.NewCluster()
	cluster["/nodes/pve2/qemu/102/status/current"] = pvetest.On("").Fail(http.StatusBadRequest, "injected failure")
	fence, _ := serverOn(t, cluster).Open(t, "proxmox_fence_action", `{"action": "vm.stop", "node": "pve2", "vmid": 102, "state": "fenced"}`)
	fence.Refresh(t).Errors().Single(t, "verify the fence: stop VM 102", "injected failure")
}

func TestFirstFenceChecksItsPreconditionDespiteRefence(t *testing.T) {
	t.Parallel()
	b := newBench(t, "9.2")
	config := stopOf(protocol.Object{"refence": true, "precondition": protocol.Object{"replication": protocol.Object{"job": "101-0"}}})
	b.Manage(t, "proxmox_fence_action").Apply(t, config).Errors().Single(t, "no replication job 101-0")
	b.wantPower(t, "after the rejection", 101, "running")
}
