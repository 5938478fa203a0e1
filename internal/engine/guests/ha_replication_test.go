package guests_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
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

func TestRefusedChangeOfAServiceIsPlannedAgain(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	eachReplicatedKind(t, func(t *testing.T, g replicatedGuest) {
		disabled := protocol.Object{"replication": protocol.Object{"pve2": protocol.Object{"enabled": false}}}
		for _, c := range []struct {
			from, to     protocol.Object
			method, path string
		}{
			{unreplicated, nil, http.MethodPost, "/cluster/replication"},
			{disabled, nil, http.MethodPut, "/cluster/replication/.*"},
			{protocol.Object{"ha": protocol.Object{"comment": "old"}}, protocol.Object{"ha": protocol.Object{}}, http.MethodPut, "/cluster/ha/resources/.*"},
		} {
			g.converge(t, c.from)
			step := g.step(c.to)
			step.NoRefresh = true
			for range 2 {
				g.lab.InjectFault(t, pvelab.Fault{Method: c.method, Path: c.path, Status: http.StatusBadRequest})
				g.Run(t, step).Applying.Errors().Single(t, "Cannot update")
			}
			g.converge(t, c.to)
		}
	})
}

func TestContainerRunsUntilItsReplicationHasEnded(t *testing.T) {
	t.Parallel()
	lab := leftoversLab(t, "proxmox_container")
	r, config := lab.Manage(t, "proxmox_container"), withVolume("proxmox_container", "local-zfs").With(t, "power", "running").With(t, "reboot", "auto")
	applyAnew(t, lab, r, config.With(t, "replication", protocol.Object{"pve2": protocol.Object{}}))
	before := len(lab.PowerChanges())
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: "/cluster/replication/.*", Status: http.StatusBadRequest})
	r.Apply(t, config.With(t, "root_volume.storage", "local-lvm")).Errors().Single(t, "replication")
	if changes := lab.PowerChanges()[before:]; len(changes) > 0 {
		t.Errorf("its power has changed: %v", changes)
	}
}
