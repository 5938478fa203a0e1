package storage_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const fsKind, mdsKind = "proxmox_ceph_fs", "proxmox_ceph_mds"

var filesConfig = protocol.Object{"name": "files", "pg_num": 8}

// labWithServers has the metadata servers a, b and c, and the file system other, which a serves.
func labWithServers(t *testing.T) *protocol.Lab {
	t.Helper()
	return withServers(t, objecttest.NewLab(t))
}

func withServers(t *testing.T, lab *protocol.Lab) *protocol.Lab {
	t.Helper()
	for _, path := range []string{"pve1/ceph/mds/a", "pve2/ceph/mds/b", "pve2/ceph/mds/c"} {
		objecttest.Creating("/nodes/"+path, nil).Send(t, lab)
	}
	objecttest.Creating("/nodes/pve1/ceph/fs/other", byhand.Params{"pg_num": 8}).Send(t, lab)
	return lab
}

// wantListed compares one key of the entries of a list of Ceph.
func wantListed(t *testing.T, lab *protocol.Lab, list, key string, want ...string) {
	t.Helper()
	var all []protocol.Object
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/ceph/"+list, nil, &all))
	var got []string
	for _, each := range all {
		got = append(got, fmt.Sprint(each[key]))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the %s of each %s is %v, want %v", key, list, got, want)
	}
}

// destroyFS expects that a destroy only warns of the servers that it stops.
func destroyFS(t *testing.T, fs *protocol.Resource) {
	t.Helper()
	fs.Run(t, protocol.Step{}).Diagnostics().Single(t, "WARNING", stopsServers)
}

func TestCephFSDestroyStopsOnlyItsServersAndTheStandbys(t *testing.T) {
	t.Parallel()
	lab := labWithServers(t)
	fs := objecttest.Created(t, lab, fsKind, filesConfig)
	if err := lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/ceph/fs/files", nil); err == nil {
		t.Fatal("the lab has destroyed a file system that a server has")
	}
	before := lab.Counters().Snapshot()
	fs.Run(t, protocol.Step{}).Diagnostics().Single(t, "WARNING", stopsServers, "c on pve2, b on pve2.", "no standby meanwhile: other.")
	if stops := lab.Counters().Snapshot().Sub(before).Requests["POST /nodes/{node}/ceph/stop"]; stops != 2 {
		t.Errorf("the destroy has stopped %d servers, want b and c", stops)
	}
	wantListed(t, lab, "mds", "state", "up:active", "up:standby", "up:standby")
	wantListed(t, lab, "pool", "pool_name", "other_data", "other_metadata")
}

// TestTwoCephFSAreDestroyedInOneRun fails if the servers that the first destroy has restarted join during the second.
func TestTwoCephFSAreDestroyedInOneRun(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		// On a faster lab, a server has joined before the provider sees the end of its task.
		lab := withServers(t, protocol.NewLabOf(t, pvelab.Options{Speed: 1}, provider.New("test")(), "full", protocol.Object{}))
		first := objecttest.Created(t, lab, fsKind, filesConfig)
		second := objecttest.Created(t, lab, fsKind, filesConfig.With(t, "name", "second"))
		for _, saved := range []*protocol.Saved{first.Save(t, protocol.Step{}), second.Save(t, protocol.Step{})} {
			if diagnostics := saved.Apply(t); len(diagnostics) != 0 {
				t.Fatal(diagnostics)
			}
		}
		wantListed(t, lab, "fs", "name", "other")
		wantListed(t, lab, "mds", "state", "up:active", "up:standby", "up:standby")
	})
}

// TestCephServersChangeOneAtATime holds the task of a creation, and expects that another change waits for it.
func TestCephServersChangeOneAtATime(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		kind, task string
		config     protocol.Object
		// next is a second creation, or nil for the destroy of a file system.
		next protocol.Object
	}{
		"two servers":                 {mdsKind, "cephcreatemds", protocol.Object{"node": "pve1", "name": "d"}, protocol.Object{"node": "pve2", "name": "e"}},
		"a server and a destroy":      {mdsKind, "cephcreatemds", protocol.Object{"node": "pve1", "name": "d"}, nil},
		"a file system and a destroy": {fsKind, "cephfscreate", filesConfig.With(t, "name", "second"), nil},
	} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := labWithServers(t)
			other := objecttest.Created(t, lab, fsKind, filesConfig)
			if test.next != nil {
				other = lab.Manage(t, test.kind)
			}
			first, second := lab.Manage(t, test.kind).Save(t, protocol.Step{Config: test.config}), other.Save(t, protocol.Step{Config: test.next})
			lab.Restart(t)
			held := labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: test.task, Hold: true})
			var applies sync.WaitGroup
			running, end := context.WithCancel(t.Context())
			applies.Go(func() {
				defer end()
				first.Apply(t)
			})
			if lab.Faults().Reached(running, held) != nil {
				t.Fatalf("%s: the creation has ended without its task: %s", name, first.Diagnostics())
			}
			before := lab.Counters().Snapshot()
			applies.Go(func() { second.Apply(t) })
			protocol.Must(t, lab.Clock().Sleep(t.Context(), 30*time.Second))
			sent := lab.Counters().Snapshot().Sub(before).Requests
			if early := sent["POST /nodes/{node}/ceph/mds/{name}"] + sent["POST /nodes/{node}/ceph/stop"]; early != 0 {
				t.Errorf("%s: %d changes were sent during the first", name, early)
			}
			lab.Faults().Release(held)
			applies.Wait()
			if len(first.Applying)+len(second.Applying) != 0 {
				t.Errorf("%s: %s%s", name, first.Applying, second.Applying)
			}
		})
	}
}

func TestCephFSWithDataIsNotDestroyed(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithServers(t)
		fs := objecttest.Created(t, lab, fsKind, filesConfig)
		saved := fs.Save(t, protocol.Step{})
		protocol.Must(t, lab.Faults().WriteToCephPool("files_data", 5000))
		before := lab.Counters().Snapshot()
		saved.Apply(t).Single(t, "files_data contains 1 objects", "a file system with data is never destroyed")
		for _, step := range []protocol.Step{{}, {Config: filesConfig, Replace: true}, {Config: filesConfig.With(t, "name", "renamed")}} {
			fs.Run(t, step).Planning.Single(t, "a file system with data is never destroyed")
		}
		protocol.Must(t, lab.Faults().LoseCephGroups("files_data", 1))
		fs.Run(t, protocol.Step{}).Planning.Single(t, "usage is unknown")
		if stops := lab.Counters().Snapshot().Sub(before).Requests["POST /nodes/{node}/ceph/stop"]; stops != 0 {
			t.Errorf("the failed destroys have stopped %d servers", stops)
		}

		protocol.Must(t, lab.Faults().LoseCephGroups("files_data", 0))
		protocol.Must(t, lab.Faults().WriteToCephPool("files_data", 0))
		lab.NextRun(t)
		destroyFS(t, fs)
		wantListed(t, lab, "fs", "name", "other")
	})
}

func TestCephFSKeepsTheFilesOfItsStorage(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithServers(t)
		fs := objecttest.Created(t, lab, fsKind, filesConfig)
		storage := objecttest.Created(t, lab, "proxmox_storage", protocol.Object{"name": "files", "content": []any{"iso"}, "cephfs": protocol.Object{"file_system": "files"}})
		objecttest.Creating("/nodes/pve1/storage/files/download-url", byhand.Params{"content": "iso", "filename": "a.iso", "url": "https://images.example.com/a.iso"}).Send(t, lab)
		lab.Restart(t)
		saved := fs.Save(t, protocol.Step{})
		if failed := saved.Planning.Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
		if failed := storage.Apply(t, nil).Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
		saved.Apply(t).Single(t, "a file system with data is never destroyed")
	})
}

func TestFailedCephFSDestroyStartsTheServersAgain(t *testing.T) {
	t.Parallel()
	lab := labWithServers(t)
	fs := objecttest.Created(t, lab, fsKind, filesConfig)
	labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "cephdestroyfs", Exit: "no quorum of monitors"})
	fs.Run(t, protocol.Step{}).Applying.Single(t, "no quorum of monitors")
	wantListed(t, lab, "mds", "fs_name", "other", "files", "<nil>")

	labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvstart", Exit: "unit failed"})
	fs.Run(t, protocol.Step{}).Applying.Single(t, "Cannot finish deleting", "the file system is deleted", "server b may still be stopped", "node pve2")
	wantListed(t, lab, "mds", "state", "up:active", "stopped", "up:standby")
	server, _ := lab.Import(t, mdsKind, "pve2/b", nil)
	server.Refresh(t).Single(t, "is not running", "Start b")
}

func TestCephFSNeedsAStandby(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.NewLab(t)
		fs := lab.Manage(t, fsKind)
		fs.Apply(t, filesConfig).Single(t, "no metadata server is in standby", "proxmox_ceph_mds")
		server := objecttest.Created(t, lab, mdsKind, protocol.Object{"node": "pve1", "name": "a"})
		objecttest.Settle(t, lab, fs, filesConfig)
		server.Save(t, protocol.Step{}).Planning.Single(t, "unavailable without a metadata server", "files")
		objecttest.Created(t, lab, mdsKind, protocol.Object{"node": "pve2", "name": "b"})
		objecttest.Settle(t, lab, server, nil)
		wantListed(t, lab, "mds", "fs_name", "files")
	})
}

func TestCephServerMovesToAnotherNode(t *testing.T) {
	t.Parallel()
	lab := labWithServers(t)
	config := protocol.Object{"node": "pve1", "name": "d"}
	server := objecttest.Created(t, lab, mdsKind, config)
	moved := protocol.Step{Config: config.With(t, "node", "pve2")}
	if diagnostics := server.Run(t, moved).Diagnostics(); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	server.WantSettled(t, moved)
	wantListed(t, lab, "mds", "host", "pve1", "pve2", "pve2", "pve2")
}

func TestCephFSPlanChecks(t *testing.T) {
	t.Parallel()
	lab := labWithServers(t)
	objecttest.Creating("/nodes/pve1/ceph/pool", byhand.Params{"name": "taken_data", "pg_num": 8}).Send(t, lab)
	fs := objecttest.Created(t, lab, fsKind, filesConfig)
	for want, config := range map[string]protocol.Object{
		"taken_data is in use by another Ceph pool": filesConfig.With(t, "name", "taken"),
		"50 is not a multiple of 4":                 filesConfig.With(t, "name", "new").With(t, "pg_num", 50),
		"min_size is 4, and size is 3":              filesConfig.With(t, "data_pool.min_size", 4),
		"Cannot reduce a Ceph pool to one replica":  filesConfig.With(t, "metadata_pool.size", 1),
		"Ceph has no CRUSH rule ssd":                filesConfig.With(t, "metadata_pool.crush_rule", "ssd"),
		"pg_num does not change an existing":        filesConfig.With(t, "pg_num", 16),
	} {
		lab.Restart(t)
		said := fs.Save(t, protocol.Step{Config: config}).Planning
		if config["name"] != "files" { // A replacement also warns of the servers.
			said = said.Errors()
		}
		said.Single(t, want)
	}
	lab.Manage(t, mdsKind).Save(t, protocol.Step{Config: protocol.Object{"node": "pve1", "name": "b"}}).Planning.Single(t, "The apply fails unless", "pve2 has a metadata server b")
}

func TestRecreatedCephFSIsLeftAlone(t *testing.T) {
	t.Parallel()
	lab := labWithServers(t)
	first := objecttest.Created(t, lab, fsKind, filesConfig)
	second, _ := lab.Import(t, fsKind, "files", nil)
	destroyFS(t, second)
	objecttest.Created(t, lab, fsKind, filesConfig)
	first.Run(t, protocol.Step{}).Diagnostics().Single(t, "another has its name")
	wantListed(t, lab, "fs", "name", "files", "other")
}

func TestCephFSOnPVE8IsDestroyedByHand(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "8.4")
	objecttest.Created(t, lab, mdsKind, protocol.Object{"node": "pve1", "name": "a"})
	objecttest.Created(t, lab, fsKind, filesConfig).Run(t, protocol.Step{}).Planning.Single(t, "only since Proxmox VE 9.2", "pveceph fs destroy")
}

func TestCephFSNamesTheHotStandbyThatTookItsServer(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.NewLab(t)
		objecttest.Created(t, lab, mdsKind, protocol.Object{"node": "pve1", "name": "a"})
		objecttest.Created(t, lab, fsKind, filesConfig.With(t, "name", "other"))
		protocol.Must(t, lab.Faults().AllowCephHotStandby("other"))
		objecttest.Created(t, lab, mdsKind, protocol.Object{"node": "pve1", "name": "b"})
		fs := lab.Manage(t, fsKind)
		fs.Apply(t, filesConfig).Single(t, "hot standbys of other file systems: b of other", "one more proxmox_ceph_mds")

		objecttest.Created(t, lab, mdsKind, protocol.Object{"node": "pve1", "name": "c"})
		objecttest.Settle(t, lab, fs, filesConfig)
		if said := fs.Run(t, protocol.Step{}).Diagnostics(); !said.Contains("now: c on pve1.") || said.Contains("no standby") {
			t.Error(said)
		}
	})
}

func TestFailedCephFSCreationNamesThePoolThatItLeaves(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithServers(t)
		fs := lab.Manage(t, fsKind)
		saved := fs.Save(t, protocol.Step{Config: filesConfig})
		lab.Restart(t)
		held := labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "cephfscreate", Hold: true, Exit: "Could not set: application"})
		go func() {
			defer lab.Faults().Release(held)
			if lab.Faults().Reached(t.Context(), held) == nil {
				objecttest.Creating(cephPools, byhand.Params{"name": "files_metadata", "pg_num": 8}).Send(t, lab)
			}
		}()
		saved.Apply(t).Single(t, "Could not set: application", "pools are left: files_metadata.")
		fs.Run(t, protocol.Step{Config: filesConfig}).Planning.Single(t, "If a failed creation has left that pool, destroy it")

		objecttest.Call{Method: http.MethodDelete, Path: cephPools + "/files_metadata"}.Send(t, lab)
		lab.NextRun(t)
		objecttest.Settle(t, lab, fs, filesConfig)
	})
}
