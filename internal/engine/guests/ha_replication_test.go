package guests_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestReplicationEndsBeforeVolumesAreWritten(t *testing.T) {
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		g.converge(t)
		g.converge(t, g.data(), unreplicated)
		g.converge(t, g.data(excluded))
		g.converge(t, g.data(), unreplicated, protocol.Object{"node": "pve2"})
		var jobs []struct{ ID string }
		protocol.Must(t, g.lab.Hand.Call(t.Context(), http.MethodGet, "/cluster/replication", nil, &jobs))
		if len(jobs) != 0 {
			t.Errorf("the jobs %v are left", jobs)
		}
	})
}

func TestHostPathNeedsExclusionFromReplication(t *testing.T) {
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		g.lab.LoginAsRoot(t)
		device := protocol.Object{g.hostPath: "/dev/sdb", "storage": nil, "size_gib": nil}
		g.refusal(t, g.data(device)).Single(t, "Cannot replicate "+g.slot)
		g.converge(t, g.data(device, excluded))
		g.refusal(t, g.data(device)).Single(t, "Cannot replicate "+g.slot)
		g.converge(t, g.data(device), unreplicated)
	})
}
