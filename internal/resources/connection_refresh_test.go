package resources_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestConnectionKeepsItsStateWithoutQuorum(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocol.NewLabOf(t, pvelab.Options{}, provider.New("test")(), "full", nil)
		connection := lab.Manage(t, "proxmox_connection")
		if diagnostics := connection.Apply(t, protocol.Object{"require_ready": false}); len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		before := connection.State
		protocol.Must(t, lab.Faults().NodeOffline("pve2"))
		protocol.Must(t, lab.Faults().NodeOffline("pve3"))
		lab.NextRun(t)
		connection.Refresh(t).Single(t, "Refresh skipped")
		if changed := protocol.Differences(before, connection.State); len(changed) != 0 {
			t.Errorf("the refresh has changed %v", changed)
		}
	})
}

func TestConnectionIsCreatedAgainOnARebuiltCluster(t *testing.T) {
	t.Parallel()
	lab := newConnectionLab(t, pvelab.Options{})
	connection, step := lab.Manage(t, "proxmox_connection"), protocol.Step{Config: protocol.Object{"pool": "fresh"}}
	if diagnostics := connection.Run(t, step).Diagnostics(); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	lab.StartLab(t, pvelab.Options{NoTemplates: true}, "full", nil)
	if plan := connection.Save(t, step); plan.Verb != protocol.Create {
		t.Errorf("the plan is %s, want create: %s", plan.Verb, plan.Planning)
	}
}

func TestPoolIsComparedOnlyOnceItIsKnown(t *testing.T) {
	t.Parallel()
	lab := newConnectionLab(t, pvelab.Options{})
	connection := lab.Manage(t, "proxmox_connection")
	_, diagnostics := connection.Plan(t, protocol.Object{"pool": "other"})
	diagnostics.Single(t, "differs from the provider's defaults.pool")
	if _, diagnostics := connection.Plan(t, protocol.Object{"pool": protocol.Unknown}); len(diagnostics) != 0 {
		t.Errorf("with an unknown pool: %s", diagnostics)
	}
	lab.Configure(t, lab.Block().With(t, "endpoint", protocol.Unknown))
	if _, diagnostics := connection.Plan(t, protocol.Object{"pool": "other"}); len(diagnostics) != 0 {
		t.Errorf("with an unknown provider block: %s", diagnostics)
	}
}

func TestConnectionFollowsARenamedClusterWithTheSameCA(t *testing.T) {
	t.Parallel()
	cluster := clienttest.NewCluster()
	cluster.Add("/nodes/localhost/certificates/info", clienttest.Entry{"filename": "pve-root-ca.pem", "fingerprint": strings.Repeat("AB:", 31) + "AB"})
	server := protocol.New(t, provider.New("test")())
	server.Configure(t, cluster.Block(t))
	connection, step := server.Manage(t, "proxmox_connection"), protocol.Step{Config: protocol.Object{"require_ready": false}}
	for _, name := range []string{"lab", "renamed"} {
		cluster.Find("/cluster/status", "cluster")["name"] = name
		if diagnostics := connection.Run(t, step).Diagnostics(); len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		connection.State.Want(t, protocol.Object{"identity": name})
	}
}
