package storage_test

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	debian       = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
	undecided    = "The apply fails unless the users of an object leave it first"
	accessIsLost = "Guests lose access to their volumes on a changed storage"
)

var (
	allContent  = []any{"backup", "images", "iso", "rootdir", "snippets"}
	wideStorage = o{"name": "extra", "content": allContent, "dir": o{"path": "/srv/extra"}}
)

// storageUser needs one content type of the storage on node pve1.
type storageUser struct {
	content, label string
	// kind and config are those of a managed user, which leaves the storage with the attributes in off.
	kind        string
	config, off o
	// byHand creates an unmanaged one.
	byHand func(*testing.T, *protocol.Lab)
}

func (u storageUser) isJob() bool { return u.label == "nightly" }

func storageUsers() map[string]storageUser {
	disk := func(storage string) o { return o{"disks": o{"scsi0": o{"storage": storage, "size_gib": 1}}} }
	root := func(storage string) o { return o{"root_volume": o{"storage": storage, "size_gib": 2}} }
	seed := func(storage string) o { return o{"seed": o{"storage": storage, "user_data": "#cloud-config\n"}} }
	vm := objecttest.With(o{"name": "web", "node": "pve1", "power": "stopped"}, disk("local-lvm"))
	container := o{"hostname": "web", "node": "pve1", "template": debian, "power": "stopped"}
	job := o{"id": "nightly", "schedule": "02:00", "storage": "extra", "all": true, "prune": false}
	fleecing := o{"storage": "local", "fleecing": o{"enabled": true, "storage": "extra"}}
	vmWith := func(params byhand.Params) func(*testing.T, *protocol.Lab) {
		return func(t *testing.T, lab *protocol.Lab) {
			objecttest.Post(t, lab, "/nodes/pve1/storage/extra/download-url", byhand.Params{"content": "iso", "filename": "a.iso", "url": "https://images.example.com/a.iso"})
			objecttest.Post(t, lab, "/nodes/pve1/storage/extra/content", byhand.Params{"vmid": 999, "filename": "vm-999-disk-0.raw", "size": "1G"})
			protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, params))
		}
	}
	posted := func(path string, params byhand.Params) func(*testing.T, *protocol.Lab) {
		return func(t *testing.T, lab *protocol.Lab) { objecttest.Post(t, lab, path, params) }
	}
	return map[string]storageUser{
		"VM":        {content: "images", label: "20000", kind: "vm", config: objecttest.With(vm, disk("extra")), off: disk("local-lvm")},
		"template":  {content: "images", label: "21000", kind: "template", config: objecttest.With(o{"name": "web", "node": "pve1"}, disk("extra"))},
		"container": {content: "rootdir", label: "20000", kind: "container", config: objecttest.With(container, root("extra")), off: root("local-lvm")},
		"seed":      {content: "iso", label: "20000", kind: "vm", config: objecttest.With(vm, seed("extra")), off: seed("local")},
		"job":       {content: "backup", label: "nightly", kind: "backup_job", config: job, off: o{"storage": "local"}},
		"fleecing":  {content: "images", label: "nightly", kind: "backup_job", config: objecttest.With(job, fleecing), off: o{"fleecing": o{"enabled": false}}},

		"unmanaged VM":        {content: "images", label: "101", byHand: vmWith(byhand.Params{"scsi0": "extra:1"})},
		"unmanaged container": {content: "rootdir", label: "101", byHand: posted("/nodes/pve1/lxc", byhand.Params{"vmid": 101, "ostemplate": debian, "rootfs": "extra:2"})},
		"borrowed volume":     {content: "images", label: "101", byHand: vmWith(byhand.Params{"scsi0": "extra:999/vm-999-disk-0.raw"})},
		"ISO image":           {content: "iso", label: "101", byHand: vmWith(byhand.Params{"ide2": "extra:iso/a.iso,media=cdrom"})},
		"snippet":             {content: "snippets", label: "101", byHand: vmWith(byhand.Params{"cicustom": "user=extra:snippets/a.yaml"})},
		"unmanaged job":       {content: "backup", label: "nightly", byHand: posted("/cluster/backup", byhand.Params{"id": "nightly", "schedule": "02:00", "storage": "extra", "all": 1})},
	}
}

// create returns no resource for an unmanaged user.
func (u storageUser) create(t *testing.T) (lab *protocol.Lab, storage, user *protocol.Resource) {
	t.Helper()
	lab = objecttest.GuestLab(t)
	lab.Reconfigure(t, o{"template_range": o{"first": 21000, "last": 21099}})
	storage = objecttest.Created(t, lab, "proxmox_storage", wideStorage)
	if u.byHand != nil {
		u.byHand(t, lab)
	} else {
		user = lab.Manage(t, "proxmox_"+u.kind)
		wantNoError(t, user.Run(t, protocol.Step{Config: u.config}).Diagnostics())
	}
	lab.NextRun(t)
	return lab, storage, user
}

// ways returns the steps that take the storage from the user.
func (u storageUser) ways(t *testing.T) map[string]protocol.Step {
	t.Helper()
	others := slices.DeleteFunc(slices.Clone(allContent), func(each any) bool { return each == u.content })
	narrow := wideStorage.With(t, "content", others)
	ways := map[string]protocol.Step{
		"deletion": {}, "new name": {Config: wideStorage.With(t, "name", "other")},
		"content": {Config: narrow}, "nodes": {Config: wideStorage.With(t, "nodes", []any{"pve2"})},
		"replaced with less content": {Config: narrow, Replace: true},
	}
	if !u.isJob() {
		ways["path"] = protocol.Step{Config: wideStorage.With(t, "dir.path", "/mnt/extra")}
		ways["type"] = protocol.Step{Config: o{"name": "extra", "content": allContent, "btrfs": o{"path": "/srv/extra"}}}
	}
	return ways
}

func eachStorageUser(t *testing.T, test func(*testing.T, storageUser)) {
	t.Helper()
	for name, user := range storageUsers() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) { test(t, user) })
		})
	}
}

func wantNoError(t *testing.T, said protocol.Diagnostics) {
	t.Helper()
	if failed := said.Errors(); len(failed) > 0 {
		t.Error(failed)
	}
}

func TestStorageKeepsWhatItsUserNeeds(t *testing.T) {
	t.Parallel()
	eachStorageUser(t, func(t *testing.T, u storageUser) {
		lab, storage, _ := u.create(t)
		before, ways := objecttest.StoredObject(t, lab, "/storage/extra"), u.ways(t)
		for _, name := range slices.Sorted(maps.Keys(ways)) {
			t.Log(name)
			saved := storage.Run(t, ways[name]) // A managed user belongs to another state.
			saved.Diagnostics().Errors().Single(t, "storage extra: it is in use", u.label, "enabled = false")
			if isCertain := u.byHand != nil && !u.isJob(); isCertain != (saved.Verb == protocol.Refused) {
				t.Errorf("the plan is %s: %s", saved.Verb, saved.Planning)
			}
			if after := objecttest.StoredObject(t, lab, "/storage/extra"); after["digest"] != before["digest"] {
				t.Fatalf("the storage has changed to %v", after)
			}
		}
	})
}

func TestPlanThatLeavesAUserOnANarrowedStorageFails(t *testing.T) {
	t.Parallel()
	eachStorageUser(t, func(t *testing.T, u storageUser) {
		if u.byHand != nil {
			return
		}
		lab, storage, user := u.create(t)
		for _, name := range []string{"content", "nodes", "deletion"} {
			step, stays := u.ways(t)[name], protocol.Step{Config: u.config}
			lab.NextRun(t)
			user.Save(t, stays)
			storage.Save(t, step).Planning.Errors().Single(t, "it is in use", u.label)

			lab.NextRun(t)
			if said := storage.Save(t, step).Planning; name != "deletion" {
				said.Single(t, "WARNING", undecided, u.label)
			}
			user.Save(t, stays).Planning.Errors().Single(t, "it is in use", u.label)
		}
	})
}

func TestUserThatLeavesDoesNotKeepTheStorage(t *testing.T) {
	t.Parallel()
	eachStorageUser(t, func(t *testing.T, u storageUser) {
		if u.off == nil {
			return
		}
		leaves := protocol.Step{Config: objecttest.With(u.config, u.off)}
		for _, each := range []struct {
			way            string
			step           protocol.Step
			isStorageFirst bool
		}{{"content", leaves, false}, {"content", leaves, true}, {"content", protocol.Step{}, false}, {"nodes", leaves, false}} {
			lab, storage, user := u.create(t)
			narrows := u.ways(t)[each.way]
			plans := []*protocol.Saved{user.Save(t, each.step), storage.Save(t, narrows)}
			if said := plans[1].Planning; len(said) > 0 {
				t.Errorf("%s: %s", each.way, said)
			}
			if lab.NextRun(t); each.isStorageFirst {
				slices.Reverse(plans)
			}
			if each.isStorageFirst && u.kind == "container" { // PVE could not mount its volume for the move.
				plans[0].Apply(t).Errors().Single(t, "it is in use", "two applies")
				lab.NextRun(t)
				plans = []*protocol.Saved{user.Save(t, each.step), storage.Save(t, narrows)}
			}
			for _, saved := range plans {
				wantNoError(t, saved.Apply(t))
			}
			storage.WantSettled(t, narrows)
			if each.step.Config != nil {
				user.WantSettled(t, each.step)
			}
			storage.Run(t, protocol.Step{Config: wideStorage})
			if left, err := lab.Hand.Images(t.Context(), "pve1", "extra"); err != nil || len(left) > 0 {
				t.Errorf("%s: the storage still has %v, %v", each.way, left, err)
			}
		}
	})
}

func TestStorageLosesWhatNoUserNeeds(t *testing.T) {
	t.Parallel()
	eachStorageUser(t, func(t *testing.T, u storageUser) {
		_, storage, _ := u.create(t)
		steps := []protocol.Step{
			{Config: wideStorage.With(t, "dir.path", "/srv/extra/")},
			{Config: wideStorage, Replace: true},
			{Config: wideStorage.With(t, "content", []any{u.content})},
		}
		if u.isJob() {
			steps = append(steps, protocol.Step{Config: wideStorage.With(t, "dir.path", "/mnt/extra")})
		} else {
			steps = append(steps, protocol.Step{Config: wideStorage.With(t, "nodes", []any{"pve1"})})
		}
		for _, step := range steps {
			said := storage.Run(t, step).Diagnostics()
			if wantNoError(t, said); said.Contains(u.label) {
				t.Errorf("%v: %s", step, said)
			}
			storage.WantSettled(t, step)
		}
	})
}

func TestDisablingAStorageNamesItsUsersAndAllowsTheChange(t *testing.T) {
	t.Parallel()
	eachStorageUser(t, func(t *testing.T, u storageUser) {
		lab, storage, _ := u.create(t)
		summary := accessIsLost
		if u.isJob() {
			summary = "Backup jobs fail without their storage"
		}
		moved := wideStorage.With(t, "dir.path", "/mnt/extra").With(t, "nodes", []any{"pve2"})
		for _, config := range []o{wideStorage, moved} {
			saved := storage.Run(t, protocol.Step{Config: config.With(t, "enabled", false)})
			saved.Planning.Warnings().WantContains(t, summary, u.label)
			wantNoError(t, saved.Diagnostics())
			wantNoError(t, storage.Run(t, protocol.Step{Config: config}).Diagnostics())
			objecttest.WantSettled(t, lab, storage, config)
		}
	})
}

func TestDisablingAStorageNamesAllGuestsInOneWarning(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, storage, _ := storageUsers()["seed"].create(t)
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"scsi0": "extra:1"}))
		objecttest.PlanOf(t, lab, storage, wideStorage.With(t, "enabled", false)).Single(t, accessIsLost, "101", "20000")
	})
}

func TestTaintedStorageKeepsItsLocationUnderAGuest(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, storage, _ := storageUsers()["VM"].create(t)
		storage.Tainted = true
		storage.Run(t, protocol.Step{Config: wideStorage.With(t, "dir.path", "/mnt/extra")}).Applying.Errors().Single(t, "another location", "guest 20000")
		if path := objecttest.StoredObject(t, lab, "/storage/extra")["path"]; path != "/srv/extra" {
			t.Errorf("the path is %v", path)
		}
	})
}

func TestStorageIsCheckedOnceItsContentIsKnown(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		u := storageUsers()["unmanaged VM"]
		_, storage, _ := u.create(t)
		for name, step := range map[string]protocol.Step{"content": u.ways(t)["content"], "nodes": u.ways(t)["nodes"]} {
			step.Unknown = []string{name}
			saved := storage.Run(t, step)
			if len(saved.Planning) > 0 {
				t.Error(saved.Planning)
			}
			saved.Applying.Errors().Single(t, "it is in use", "101")
		}
	})
}

func TestStorageIsCheckedOnceItsPathIsKnown(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"VM", "unmanaged VM"} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			u := storageUsers()[name]
			lab, storage, _ := u.create(t)
			wantNoError(t, storage.Run(t, protocol.Step{Config: wideStorage, Unknown: []string{"dir.path"}}).Diagnostics())
			moves := u.ways(t)["path"]
			moves.Unknown = []string{"dir.path"}
			refusal := map[string]string{"VM": protocol.UnplannedReplacement, "unmanaged VM": "another location"}[name]
			storage.Run(t, moves).Applying.Errors().Single(t, refusal)
			moves.Unknown = nil
			storage.Run(t, moves).Diagnostics().Errors().Single(t, "another location", u.label)
			objecttest.WantSettled(t, lab, storage, wideStorage)
		})
	}
}

func TestSeedOnAStorageThatAnOperatorHasNarrowedIsNotCalledDeleted(t *testing.T) {
	t.Parallel()
	for _, edit := range []byhand.Params{{"content": "backup"}, {"nodes": "pve2"}} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			u := storageUsers()["seed"]
			lab, _, vm := u.create(t)
			objecttest.Put(t, lab, "/storage/extra", edit)
			leaves := protocol.Step{Config: objecttest.With(u.config, u.off)}
			saved := vm.Run(t, leaves)
			saved.Planning.Warnings().WantContains(t, "storage extra offers no ISO images on node pve1")
			wantNoError(t, saved.Diagnostics())
			vm.WantSettled(t, leaves)
		})
	}
}

func TestStorageIsKeptForAJobWhoseUpdateHasFailed(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		u := storageUsers()["job"]
		lab, storage, job := u.create(t)
		leaves, narrows := job.Save(t, protocol.Step{Config: objecttest.With(u.config, u.off)}), storage.Save(t, u.ways(t)["content"])
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: "/cluster/backup/nightly", Status: http.StatusInternalServerError, Text: "not now", Times: -1})
		lab.NextRun(t)
		leaves.Apply(t).Errors().WantContains(t, "not now")
		narrows.Apply(t).Errors().Single(t, "it is in use", "backup job nightly")
	})
}

// TestJobNeedsItsStorageOnTheNodesOfItsGuests plans and applies the storage first, as the CLI does if the job refers to it.
func TestJobNeedsItsStorageOnTheNodesOfItsGuests(t *testing.T) {
	t.Parallel()
	vm := o{"name": "web", "node": "pve1", "template": 9000, "storage": "shared-nfs", "power": "stopped"}
	job := o{"id": "nightly", "schedule": "02:00", "storage": "extra", "guests": []any{20000}, "prune": false}
	for name, each := range map[string]struct {
		node      string
		vm, job   o
		isRefused bool
	}{
		"the guest stays":           {node: "pve2", isRefused: true},
		"its node stays":            {node: "pve1"},
		"the guest migrates":        {node: "pve2", vm: o{"node": "pve2"}},
		"the job gets another node": {node: "pve2", job: o{"node": "pve2"}},
		"the job is disabled":       {node: "pve2", job: o{"enabled": false}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := objecttest.GuestLab(t)
				storage := objecttest.Created(t, lab, "proxmox_storage", wideStorage)
				guest, nightly := objecttest.Created(t, lab, "proxmox_vm", vm), objecttest.Created(t, lab, "proxmox_backup_job", job)
				lab.NextRun(t)
				narrows := protocol.Step{Config: wideStorage.With(t, "nodes", []any{each.node})}
				saved := storage.Save(t, narrows)
				guest.Save(t, protocol.Step{Config: objecttest.With(vm, each.vm)})
				said := nightly.Save(t, protocol.Step{Config: objecttest.With(job, each.job)}).Planning
				if each.isRefused {
					said.Errors().Single(t, "it is in use", "backup job nightly")
					return
				}
				lab.NextRun(t)
				wantNoError(t, append(said, saved.Apply(t)...))
				storage.WantSettled(t, narrows)
			})
		})
	}
}

// TestPoolOfAnRBDStorageStaysUnderAGuest has a location that PVE updates in place.
func TestPoolOfAnRBDStorageStaysUnderAGuest(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.NewLab(t)
		config := o{"name": "far", "rbd": o{"monitors": []any{"192.0.2.1"}}}
		storage := objecttest.Created(t, lab, "proxmox_storage", config)
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"scsi0": "far:1"}))
		objecttest.Settle(t, lab, storage, config.With(t, "rbd.pool", "rbd"))
		for _, attribute := range []string{"rbd.pool", "rbd.namespace"} {
			objecttest.PlanOf(t, lab, storage, config.With(t, attribute, "other")).Single(t, "ERROR", "another location", "101")
		}
	})
}
