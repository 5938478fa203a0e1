package storage_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const stopsServers = "stops metadata servers"

var filesStorage = protocol.Object{"name": "files", "content": []any{"iso"}, "cephfs": protocol.Object{"file_system": "files"}}

func TestCephFSIsCheckedAgainAfterItsServersStop(t *testing.T) {
	t.Parallel()
	for want, happen := range map[string]func(*pvelab.Faults) error{
		"contains 1 objects":          func(f *pvelab.Faults) error { return f.WriteToCephPool("files_data", 1) },
		"its data pools have changed": func(f *pvelab.Faults) error { return f.AddCephDataPool("files", "late") },
		"": func(f *pvelab.Faults) error { // The autoscaler splits a pool.
			time.AfterFunc(time.Second, func() { _ = f.LoseCephGroups("other_data", 0) })
			return f.LoseCephGroups("other_data", 1)
		},
	} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := labWithServers(t)
			saved := objecttest.Created(t, lab, fsKind, filesConfig).Save(t, protocol.Step{})
			held := labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvstop", Hold: true})
			go func() {
				defer lab.Faults().Release(held)
				if lab.Faults().Reached(t.Context(), held) != nil || happen(lab.Faults()) != nil {
					t.Error("nothing has happened while the servers stopped")
				}
			}()
			said := saved.Apply(t)
			if want == "" {
				wantListed(t, lab, "fs", "name", "other")
				return
			}
			said.Single(t, want)
			wantListed(t, lab, "mds", "fs_name", "other", "files", "<nil>")
		})
	}
}

// The placement groups of a new pool, and those that the autoscaler splits, are unknown for some seconds.
func TestPlanOfADestroyWaitsForNewPlacementGroups(t *testing.T) {
	t.Parallel()
	for kind, config := range map[string]protocol.Object{fsKind: filesConfig, "proxmox_ceph_pool": {"name": "fast", "pg_num": 8}} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := labWithServers(t)
			object := objecttest.Created(t, lab, kind, config)
			protocol.Must(t, lab.Faults().LoseCephGroups("other_data", 1))
			secondRead, err := lab.Faults().Add(pvelab.Fault{Path: "/nodes/[^/]+/ceph/status", Skip: 1, Hold: true})
			protocol.Must(t, err)
			go func() {
				defer lab.Faults().Release(secondRead)
				if lab.Faults().Reached(t.Context(), secondRead) == nil {
					_ = lab.Faults().LoseCephGroups("other_data", 0)
				}
			}()
			if errors := object.Run(t, protocol.Step{}).Diagnostics().Errors(); len(errors) > 0 {
				t.Errorf("%s: %s", kind, errors)
			}
		})
	}
}

func TestCephFSDestroyNamesFurtherPoolsAndStoppedServers(t *testing.T) {
	t.Parallel()
	lab := labWithServers(t)
	fs := objecttest.Created(t, lab, fsKind, filesConfig)
	saved := fs.Save(t, protocol.Step{})
	protocol.Must(t, lab.Faults().AddCephDataPool("files", "extra"))
	lab.Restart(t)
	saved.Apply(t).Single(t, "changed since the plan", "Ceph pool extra")

	for _, server := range []string{"mds.c", "mds.b"} { // A killed destroy leaves this.
		objecttest.Creating("/nodes/pve2/ceph/stop", byhand.Params{"service": server}).Send(t, lab)
	}
	said := fs.Run(t, protocol.Step{}).Diagnostics()
	said.Without("Further pools").Single(t, "stay stopped", "b on pve2, c on pve2")
	said.Without("stay stopped").Single(t, "Further pools are deleted", "files: extra.", "rm_data_pool")
	wantPools(t, lab, "other_data", "other_metadata")
}

// slowCephReads delays each read of Ceph, so that the provider's cached lists expire during a plan.
type slowCephReads struct{ nodes http.RoundTripper }

func (s slowCephReads) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method == http.MethodGet && strings.Contains(req.URL.Path, "/ceph/") {
		time.Sleep(16 * time.Second)
	}
	return s.nodes.RoundTrip(req)
}

// TestCephFSDestroyIsNotPlannedWithoutItsFurtherPools fails the second list of the file systems, which alone
// would announce the deletion of the pool extra.
func TestCephFSDestroyIsNotPlannedWithoutItsFurtherPools(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithServers(t)
		fs := objecttest.Created(t, lab, fsKind, filesConfig)
		protocol.Must(t, lab.Faults().AddCephDataPool("files", "extra"))
		lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { return slowCephReads{nodes} })
		lab.InjectFault(t, pvelab.Fault{Path: "/nodes/[^/]+/ceph/fs", Status: http.StatusBadRequest, Text: "not now", Skip: 1})
		objecttest.PlanOf(t, lab, fs, nil).Errors().Single(t, "read the pools of Ceph file system files", "not now")
	})
}

func TestCephFSDestroyKeepsSystemdsStartLimit(t *testing.T) {
	t.Parallel()
	for way, takeWayOut := range map[string]func(*protocol.Lab) error{
		"ceph fs fail files": func(lab *protocol.Lab) error { return lab.Faults().FailCephFS("files") },
		"Try again after": func(*protocol.Lab) error {
			time.Sleep(31 * time.Minute)
			return nil
		},
	} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := labWithServers(t)
			fs := objecttest.Created(t, lab, fsKind, filesConfig)
			saved := fs.Save(t, protocol.Step{})
			for range 2 {
				destroyFS(t, objecttest.Created(t, lab, fsKind, filesConfig.With(t, "name", "second")))
			}
			lab.Restart(t)
			saved.Apply(t).Single(t, "server c on node pve2", "only 3 starts", way)
			wantListed(t, lab, "mds", "state", "up:active", "up:active", "up:standby")
			fs.Run(t, protocol.Step{}).Planning.Single(t, "only 3 starts", way)

			protocol.Must(t, takeWayOut(lab))
			if failed := fs.Run(t, protocol.Step{}).Diagnostics().Errors(); len(failed) != 0 {
				t.Error(failed)
			}
			wantListed(t, lab, "fs", "name", "other")
			wantListed(t, lab, "mds", "state", "up:active", "up:standby", "up:standby")
		})
	}
}

func TestRecreatedCephServerHasNoEarlierStarts(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.NewLab(t)
		for range 3 {
			server := objecttest.Created(t, lab, mdsKind, protocol.Object{"node": "pve1", "name": "a"})
			destroyFS(t, objecttest.Created(t, lab, fsKind, filesConfig))
			lab.NextRun(t)
			objecttest.Settle(t, lab, server, nil)
			lab.NextRun(t)
		}
	})
}

func TestCephFSIsNotReplacedUnderAnEnabledStorage(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		const unmount = "`umount -f -l /mnt/pve/files` on each node"
		lab := labWithServers(t)
		fs := objecttest.Created(t, lab, fsKind, filesConfig)
		storage := objecttest.Created(t, lab, "proxmox_storage", filesStorage)
		renamed := protocol.Step{Config: filesConfig.With(t, "name", "media")}
		refused := fs.Run(t, renamed)
		refused.Planning.Without(stopsServers).Single(t, "WARNING", "Storage files uses", "enabled = false", unmount)
		refused.Applying.Errors().Single(t, "the enabled storage files", "enabled = false", unmount)
		wantListed(t, lab, "fs", "name", "files", "other")

		objecttest.Settle(t, lab, storage, filesStorage.With(t, "enabled", false))
		lab.Faults().UnmountCephFS("files")
		fs.Run(t, renamed).Diagnostics().Without(stopsServers).Single(t, "WARNING", unmount+" first")
		fs.WantSettled(t, renamed)
		moved := protocol.Step{Config: filesStorage.With(t, "cephfs.file_system", "media")}
		storage.Run(t, moved)
		storage.WantSettled(t, moved)
	})
}

func TestCephFSStorageWithoutANameMayMountAnyFileSystem(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithServers(t)
		fs := objecttest.Created(t, lab, fsKind, filesConfig)
		objecttest.Creating("/storage", byhand.Params{"storage": "default", "type": "cephfs", "path": "/mnt/ceph"}).Send(t, lab)
		objecttest.Creating("/storage", byhand.Params{"storage": "far", "type": "cephfs", "fs-name": "files", "monhost": "192.0.2.1"}).Send(t, lab)
		fs.Run(t, protocol.Step{}).Diagnostics().Without(stopsServers).Single(t, "WARNING", "Ceph's default", "umount -f -l /mnt/ceph")

		only, _ := lab.Import(t, fsKind, "other", nil)
		only.Run(t, protocol.Step{}).Applying.Single(t, "the enabled storage default")
		objecttest.Call{Method: http.MethodDelete, Path: "/storage/default"}.Send(t, lab)
		destroyFS(t, only)
	})
}

func TestCephFSStorageWarnsOfItsMount(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := filesStorage.With(t, "cephfs.monitors", []any{"192.0.2.1", "192.0.2.2"})
	storage := objecttest.Created(t, lab, "proxmox_storage", config)
	const old, deleted = "keep the old mount", "keep the mount of a deleted"
	for _, test := range []struct {
		step protocol.Step
		want string
	}{
		{protocol.Step{Config: config.With(t, "cephfs.file_system", "other")}, old},
		{protocol.Step{Config: config.With(t, "cephfs.folder", "/pve")}, old},
		{protocol.Step{Config: config.With(t, "cephfs.monitors", []any{"192.0.2.9"})}, old},
		{protocol.Step{Config: protocol.Object{"name": "files", "content": []any{"iso"}, "dir": protocol.Object{"path": "/mnt/pve/files"}}}, old},
		{protocol.Step{Config: config.With(t, "name", "renamed")}, deleted},
		{protocol.Step{}, deleted},
		{protocol.Step{Config: config.With(t, "cephfs.monitors", []any{"192.0.2.1", "192.0.2.9"})}, ""},
		{protocol.Step{Config: config.With(t, "content", []any{"backup"})}, ""},
		{protocol.Step{Config: config, Replace: true}, ""},
	} {
		lab.NextRun(t)
		said := storage.Save(t, test.step).Planning.Without("erases its credentials")
		if test.want != "" {
			said.Single(t, "WARNING", test.want, "`umount -f -l /mnt/pve/files` on each node")
		} else if len(said) != 0 {
			t.Errorf("%v: %s", test.step, said)
		}
	}
}

// TestCephFSWithAStorageIsLeftToTheApplyOnlyForItsFiles expects a destroy to count on the same run to delete files, and on nothing else.
func TestCephFSWithAStorageIsLeftToTheApplyOnlyForItsFiles(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithServers(t)
		fs := objecttest.Created(t, lab, fsKind, filesConfig)
		storage := objecttest.Created(t, lab, "proxmox_storage", filesStorage)
		protocol.Must(t, lab.Faults().WriteToCephPool("files_data", 1))
		objecttest.PlanOf(t, lab, fs, filesConfig.With(t, "name", "media")).Errors().Single(t, "a file system with data is never destroyed")

		lab.NextRun(t)
		storage.Save(t, protocol.Step{})
		fs.Save(t, protocol.Step{}).Planning.Single(t, "WARNING", stopsServers)

		protocol.Must(t, lab.Faults().WriteToCephPool("files_data", 0))
		protocol.Must(t, lab.Faults().LoseCephGroups("other_data", 1))
		objecttest.PlanOf(t, lab, fs, nil).Errors().Single(t, "usage is unknown")
	})
}

func TestCephFSThatIsGoneNeedsNoDestroy(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithServers(t)
		fs := objecttest.Created(t, lab, fsKind, filesConfig)
		second, _ := lab.Import(t, fsKind, "files", nil)
		destroyFS(t, second)
		if said := fs.Run(t, protocol.Step{NoRefresh: true}).Diagnostics(); len(said) != 0 {
			t.Error(said)
		}
	})
}

func TestFailedCephFSDestroyIsNotReportedAsDoneIfAServerStaysStopped(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithServers(t)
		fs := objecttest.Created(t, lab, fsKind, filesConfig)
		labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "cephdestroyfs", Exit: "no quorum of monitors"})
		labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvstart", Exit: "unit failed"})
		said := fs.Run(t, protocol.Step{}).Applying
		if !said.Contains("no quorum of monitors") || said.Contains("is deleted") || fs.State == nil {
			t.Errorf("the state is %v after: %s", fs.State, said)
		}
		said.WantContains(t, "server b may still be stopped")
	})
}

// TestCephFSWithALateFileGetsItsServersBackAtOnce expects no wait for a purge, which only a running server can do.
func TestCephFSWithALateFileGetsItsServersBackAtOnce(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithServers(t)
		saved := objecttest.Created(t, lab, fsKind, filesConfig).Save(t, protocol.Step{})
		held := labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvstop", Hold: true})
		atStop := make(chan pvelab.Count, 1)
		go func() {
			defer lab.Faults().Release(held)
			if lab.Faults().Reached(t.Context(), held) != nil || lab.Faults().WriteToCephPool("files_data", 1) != nil {
				t.Error("no file was written while the servers stopped")
			}
			atStop <- lab.Counters().Snapshot()
		}()
		saved.Apply(t).Single(t, "contains 1 objects")
		if reads := lab.Counters().Snapshot().Sub(<-atStop).Requests["GET /nodes/{node}/ceph/pool/{name}/status"]; reads != 1 {
			t.Errorf("the usage was read %d times while the servers were stopped", reads)
		}
	})
}
