package storage_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestESXiServerForcesReplacementSince93(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		config := o{"name": "old", "esxi": o{"server": "a.example.com", "username": "root", "password_wo": "secret"}}
		storage := objecttest.Created(t, objecttest.LabOf(t, version), "proxmox_storage", config)
		moved := protocol.Step{Config: config.With(t, "esxi.server", "b.example.com")}
		saved := storage.Run(t, moved)
		if isUpdated := saved.Verb == protocol.Update; isUpdated == (version == "9.3") || len(saved.Diagnostics().Errors()) > 0 {
			t.Fatalf("got %s: %s", saved.Verb, saved.Diagnostics())
		}
		storage.WantSettled(t, moved)
	})
}

func TestReplacedReplicationJobNamesItsOption(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	objecttest.After(objecttest.UnmanagedZFSGuest...)(t, lab)
	job := objecttest.Created(t, lab, "proxmox_replication_job", o{"id": "110-0", "target": "pve2"})
	objecttest.Put(t, lab, "/cluster/replication/110-0", byhand.Params{"skip-freeze-fs": 1})
	objecttest.PlanOf(t, lab, job, o{"id": "110-0", "target": "pve3"}).Single(t, "drops options", "skip-freeze-fs: 1")
}

func TestUnknownESXiServer(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		config := o{"name": "old", "esxi": o{"server": "a.example.com", "username": "root", "password_wo": "secret"}}
		storage := objecttest.Created(t, objecttest.LabOf(t, version), "proxmox_storage", config)
		for _, server := range []string{"a.example.com", "b.example.com"} {
			known := config.With(t, "esxi.server", server)
			saved := storage.Run(t, protocol.Step{Config: known, Unknown: []string{"esxi.server"}})
			if version == "9.3" {
				saved.Planning.Single(t, "may force replacement", "esxi.server", "-target")
			}
			isReplaced := version == "9.3" && server == "b.example.com"
			if saved.Verb != protocol.Update || (len(saved.Applying.Errors()) != 0) != isReplaced {
				t.Errorf("got %s, want an update: %s", saved.Verb, saved.Applying)
			}
			if isReplaced {
				saved.Applying.Errors().Single(t, protocol.UnplannedReplacement)
				storage.Run(t, protocol.Step{Config: known})
			}
			storage.WantSettled(t, protocol.Step{Config: known})
		}
	})
}
