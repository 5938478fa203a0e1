package container_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// runningOn returns a running container whose volumes are all on one storage.
func runningOn(t *testing.T, storage string, rootGiB, dataGiB int) object {
	t.Helper()
	return keeping(object{"power": "running", "root_volume": object{"storage": storage, "size_gib": rootGiB}}).
		With(t, "mount_points.mp0.storage", storage).With(t, "mount_points.mp0.size_gib", dataGiB).With(t, "mount_points.mp1.storage", storage)
}

// wantNoRoom checks that a reinstall fails for lack of room, and does not shut the container down.
func wantNoRoom(t *testing.T, lab *protocol.Lab, guest *protocol.Resource, config object) {
	t.Helper()
	before := lab.Contents(20000)
	guest.Run(t, protocol.Step{Config: config}).Applying.Errors().WantContains(t, "was not stopped", "has no room for its new volumes")
	wantData(t, lab, before)
	var status struct {
		Status string `json:"status"`
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, guestPath+"/status/current", nil, &status))
	if status.Status != "running" {
		t.Errorf("the container is %s, want it running", status.Status)
	}
}

// The storage has 400 GiB, of which the data takes 81.
func TestReinstallOnAThickStorageNeedsRoomOnce(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	storage := lab.DiskStorage("lvm")
	guest := lab.Manage(t, "proxmox_container")
	old := runningOn(t, storage, 50, 80)
	apply(t, guest, old)

	next := old.With(t, "template", newTemplate)
	wantNoRoom(t, lab, guest, next.With(t, "root_volume.size_gib", 318))
	if ids := vmids(t, lab); ids != "[{20000}]" {
		t.Errorf("got containers %s, want no holder", ids)
	}
	guest.WantSettled(t, protocol.Step{Config: old})

	next = next.With(t, "root_volume.size_gib", 250)
	for _, config := range []object{next, next.With(t, "reinstall.trigger", "again")} {
		before := lab.Contents(20000)
		apply(t, guest, config)
		wantRebuilt(t, lab, before)
		guest.WantSettled(t, protocol.Step{Config: config})
	}
}

func TestReinstallOnAThinStorageMeasuresTheHolder(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	lab := labWithVersion(t, "9.2")
	storage := lab.DiskStorage("dir")
	guest := lab.Manage(t, "proxmox_container")
	old := runningOn(t, storage, 8, 10000)
	apply(t, guest, old)
	fill := func(vmid int, slot string, bytes int64) {
		volid, _, _ := strings.Cut(configOf(t, lab, vmid)[slot], ",")
		protocol.Must(t, lab.FillVolume("pve1", volid, bytes))
	}

	// An interrupt leaves the holder, so that it can be given the size of a large system.
	next := old.With(t, "template", newTemplate)
	failReinstall(t, lab, guest, old, pvelab.Fault{Method: http.MethodPost, Path: guestPath + "/status/shutdown"})
	fill(20001, "rootfs", 5*gib)
	var status struct {
		Avail int64 `json:"avail"`
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/"+storage+"/status", nil, &status))
	fill(20000, "mp0", status.Avail-4*gib)
	wantNoRoom(t, lab, guest, next)

	// The same data in the old root volume is freed in time.
	fill(20000, "mp0", status.Avail-7*gib)
	fill(20000, "rootfs", 3*gib)
	before := lab.Contents(20000)
	apply(t, guest, next)
	wantRebuilt(t, lab, before)
}

// fleetOnNewTemplate creates a container for each value of privileged, and returns their plans for a new template.
func fleetOnNewTemplate(t *testing.T, lab *protocol.Lab, privileged ...bool) (saved []*protocol.Saved) {
	t.Helper()
	old := object{"node": "pve1", "template": oldTemplate, "reinstall": object{}, "root_volume": object{"storage": lab.DiskStorage("lvm"), "size_gib": 8}}
	config := func(i int) object {
		return old.With(t, "hostname", fmt.Sprint("web-", i)).With(t, "unprivileged", !privileged[i])
	}
	var fleet []*protocol.Resource
	for i := range privileged {
		fleet = append(fleet, lab.Manage(t, "proxmox_container"))
		apply(t, fleet[i], config(i))
	}
	lab.NextRun(t)
	for i, guest := range fleet {
		saved = append(saved, guest.Save(t, protocol.Step{Config: config(i).With(t, "template", newTemplate)}))
	}
	return saved
}

// wantHolders applies plans that reinstall containers, and expects that many holder containers beside them.
func wantHolders(t *testing.T, lab *protocol.Lab, saved []*protocol.Saved, want int) {
	t.Helper()
	before := lab.Counters().Snapshot()
	for _, each := range saved {
		if said := each.Apply(t); len(said.Errors()) > 0 || said.Contains("was not tried") {
			t.Fatalf("the apply reports: %s", said)
		}
	}
	if holders := lab.Counters().Snapshot().Sub(before).Requests["POST /nodes/{node}/lxc"] - len(saved); holders != want {
		t.Errorf("%d holder containers were created, want %d", holders, want)
	}
}

func TestFleetTriesItsNewTemplateOnce(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	wantHolders(t, lab, fleetOnNewTemplate(t, lab, false, false, false), 1)
}

func TestTrialOfAPrivilegedContainerProvesNothingForOthers(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	wantHolders(t, lab, fleetOnNewTemplate(t, lab, true, false, false), 2)

	lab = labWithVersion(t, "9.2")
	saved := fleetOnNewTemplate(t, lab, true, false)
	wantHolders(t, lab, saved[:1], 1)

	before := lab.Contents(20001)
	labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "vzcreate", Exit: "the template has device files"})
	saved[1].Apply(t).Errors().Single(t, "was not stopped", "the template has device files")
	if after := lab.Contents(20001); len(before) == 0 || !maps.Equal(before, after) {
		t.Errorf("the unprivileged container has the contents %v, want %v", after, before)
	}
}

func TestRejectedTrialFailsOnlyItsOwnContainer(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	saved := fleetOnNewTemplate(t, lab, false, false, false)
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/lxc", Times: 1, Status: http.StatusBadRequest, Text: "not this one"})
	saved[0].Apply(t).Errors().Single(t, "was not stopped", "not this one")
	wantHolders(t, lab, saved[1:], 1)
}

// thick returns a container whose root volume is on a thick storage of 400 GiB.
func thick(lab *protocol.Lab, name string, gib int) object {
	root := object{"storage": lab.DiskStorage("lvm"), "size_gib": gib}
	return object{"hostname": name, "node": "pve1", "template": oldTemplate, "reinstall": object{"trigger": "a"}, "root_volume": root}
}

// holdResponse withholds the response to the next such request, and returns the ID with which to release it.
func holdResponse(t *testing.T, lab *protocol.Lab, method, path string) int {
	t.Helper()
	id, err := lab.Faults().Add(pvelab.Fault{Method: method, Path: path, Times: 1, Hold: true})
	protocol.Must(t, err)
	return id
}

func TestTrialDoesNotTakeTheRoomThatADestroyHasFreed(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithVersion(t, "9.2")
		large, small := lab.Manage(t, "proxmox_container"), lab.Manage(t, "proxmox_container")
		apply(t, large, thick(lab, "large", 392))
		apply(t, small, thick(lab, "small", 8))
		lab.NextRun(t)
		rebuild := large.Save(t, protocol.Step{Config: thick(lab, "large", 392).With(t, "reinstall.trigger", "b")})
		upgrade := small.Save(t, protocol.Step{Config: thick(lab, "small", 8).With(t, "template", newTemplate)})

		// The small container starts while the large one is gone. A holder that it creates then is still there when
		// the large one is created.
		destroy := holdResponse(t, lab, http.MethodDelete, "/nodes/pve1/lxc/20000")
		create := holdResponse(t, lab, http.MethodPost, "/nodes/pve1/lxc")
		var applies sync.WaitGroup
		for _, saved := range []*protocol.Saved{rebuild, upgrade} {
			applies.Go(func() { saved.Apply(t) })
			time.Sleep(time.Second)
		}
		for _, held := range []int{destroy, create} {
			protocol.Must(t, lab.Faults().Reached(t.Context(), held))
			lab.Faults().Release(held)
			time.Sleep(time.Second)
		}
		applies.Wait()
		if failures := append(rebuild.Applying, upgrade.Applying...).Errors(); len(failures) > 0 {
			t.Errorf("the apply reports: %s", failures)
		}
	})
}

func TestReinstallWaitsForTheRoomOfATrial(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		oldGiB, newGiB int
		erase          []any
	}{
		"for its larger volume": {oldGiB: 8, newGiB: 391, erase: []any{"mp0"}},
		"for its own holder":    {oldGiB: 386, newGiB: 386},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := labWithVersion(t, "9.2")
				data := object{"mp0": object{"storage": lab.DiskStorage("lvm"), "size_gib": 1, "path": "/data"}}
				old := thick(lab, "large", test.oldGiB).With(t, "mount_points", data).With(t, "reinstall.erase", test.erase)
				large, small := lab.Manage(t, "proxmox_container"), lab.Manage(t, "proxmox_container")
				apply(t, large, old)
				apply(t, small, thick(lab, "small", 8))
				lab.NextRun(t)
				rebuild := large.Save(t, protocol.Step{Config: old.With(t, "root_volume.size_gib", test.newGiB).With(t, "reinstall.trigger", "b")})
				upgrade := small.Save(t, protocol.Step{Config: thick(lab, "small", 8).With(t, "template", newTemplate)})

				holder := holdResponse(t, lab, http.MethodPost, "/nodes/pve1/lxc")
				var applies sync.WaitGroup
				applies.Go(func() { upgrade.Apply(t) })
				protocol.Must(t, lab.Faults().Reached(t.Context(), holder))
				applies.Go(func() { rebuild.Apply(t) })
				time.Sleep(time.Second)
				lab.Faults().Release(holder)
				applies.Wait()
				if failures := slices.Concat(rebuild.Applying, upgrade.Applying).Errors(); len(failures) > 0 {
					t.Errorf("the apply reports: %s", failures)
				}
			})
		})
	}
}

func TestWaitOfATrialLeavesTimeForItsReinstall(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithVersion(t, "9.2")
		hurried := thick(lab, "small", 8).With(t, "timeouts", object{"update": "60s"})
		large, small := lab.Manage(t, "proxmox_container"), lab.Manage(t, "proxmox_container")
		apply(t, large, thick(lab, "large", 200))
		apply(t, small, hurried)
		lab.NextRun(t)
		rebuild := large.Save(t, protocol.Step{Config: thick(lab, "large", 391).With(t, "reinstall.trigger", "b")})
		upgrade := small.Save(t, protocol.Step{Config: hurried.With(t, "template", newTemplate)})

		shutdown := lab.Hold(t, pvelab.TaskFault{Type: "vzshutdown", ID: "20000"})
		var rebuilding sync.WaitGroup
		rebuilding.Go(func() { rebuild.Apply(t) })
		protocol.Must(t, lab.Faults().Reached(t.Context(), shutdown))
		upgrade.Apply(t)
		lab.Faults().Release(shutdown)
		rebuilding.Wait()
		if said := slices.Concat(rebuild.Applying, upgrade.Applying); len(said.Errors()) > 0 || !said.Contains("was not tried") {
			t.Errorf("the apply reports: %s", said)
		}
	})
}

// A reinstall that fills half of the storage hangs in its shutdown. It needs no room but that of its old volume.
func TestReinstallOfTheSameSizeHoldsUpNoTrial(t *testing.T) {
	t.Parallel()
	for name, template := range map[string]string{"nor a container that shares it": newTemplate, "nor one that needs none": oldTemplate} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := labWithVersion(t, "9.2")
				short := thick(lab, "hurried", 8).With(t, "timeouts", object{"update": "60s"})
				large, patient, hurried := lab.Manage(t, "proxmox_container"), lab.Manage(t, "proxmox_container"), lab.Manage(t, "proxmox_container")
				apply(t, large, thick(lab, "large", 200))
				apply(t, patient, thick(lab, "patient", 8))
				apply(t, hurried, short)
				lab.NextRun(t)
				rebuild := large.Save(t, protocol.Step{Config: thick(lab, "large", 200).With(t, "reinstall.trigger", "b")})
				upgrade := patient.Save(t, protocol.Step{Config: thick(lab, "patient", 8).With(t, "template", newTemplate)})
				next := protocol.Step{Config: short.With(t, "template", template).With(t, "reinstall.trigger", "b")}
				third := hurried.Save(t, next)
				before := lab.Counters().Snapshot()

				shutdown := lab.Hold(t, pvelab.TaskFault{Type: "vzshutdown", ID: "20000"})
				var applies sync.WaitGroup
				applies.Go(func() { rebuild.Apply(t) })
				protocol.Must(t, lab.Faults().Reached(t.Context(), shutdown))
				applies.Go(func() { upgrade.Apply(t) })
				time.Sleep(time.Second)
				third.Apply(t)
				lab.Faults().Release(shutdown)
				applies.Wait()

				if said := slices.Concat(rebuild.Applying, upgrade.Applying, third.Applying); len(said.Errors()) > 0 || said.Contains("was not tried") {
					t.Fatalf("the apply reports: %s", said)
				}
				if created := lab.Counters().Snapshot().Sub(before).Requests["POST /nodes/{node}/lxc"]; created != 4 {
					t.Errorf("%d containers were created, want the three and one holder container", created)
				}
				hurried.WantSettled(t, next)
			})
		})
	}
}

func TestReinstallGoesOnIfTheOldVolumesSizeCannotBeRead(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithVersion(t, "9.2")
		guest := lab.Manage(t, "proxmox_container")
		apply(t, guest, thick(lab, "web", 8))
		next := protocol.Step{Config: thick(lab, "web", 8).With(t, "reinstall.trigger", "b")}
		rebuild := guest.Save(t, next)

		lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: "/nodes/pve1/storage/.*/content/.*vm-20000.*", Times: -1, Hold: true})
		if failures := rebuild.Apply(t).Errors(); len(failures) > 0 {
			t.Fatalf("the apply reports: %s", failures)
		}
		guest.WantSettled(t, next)
	})
}

func TestReinstallsDuringASlowShutdown(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		slowStorage, storage, node string
		// The other container grows to this size, of the 400 GiB of its storage.
		newGiB   int
		template string
	}{
		"a trial on a storage with room":       {slowStorage: "lvm", storage: "lvm", node: "pve1", newGiB: 2, template: newTemplate},
		"a trial on another storage":           {slowStorage: "lvmthin", storage: "lvm", node: "pve1", newGiB: 8, template: newTemplate},
		"a trial on another node":              {slowStorage: "lvm", storage: "lvm", node: "pve2", newGiB: 8, template: newTemplate},
		"a volume that needs the trial's room": {slowStorage: "lvm", storage: "lvm", node: "pve1", newGiB: 392, template: oldTemplate},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := labWithVersion(t, "9.2")
				on := func(name, node, storage string) object {
					root := object{"storage": lab.DiskStorage(storage), "size_gib": 8}
					return object{"hostname": name, "node": node, "template": oldTemplate, "reinstall": object{"trigger": "a"}, "root_volume": root}
				}
				slow, other := lab.Manage(t, "proxmox_container"), lab.Manage(t, "proxmox_container")
				slowConfig, otherConfig := on("slow", "pve1", test.slowStorage), on("other", test.node, test.storage)
				apply(t, slow, slowConfig)
				apply(t, other, otherConfig)
				lab.NextRun(t)
				upgrade := slow.Save(t, protocol.Step{Config: slowConfig.With(t, "template", newTemplate)})
				otherConfig = otherConfig.With(t, "reinstall.trigger", "b").With(t, "template", test.template).With(t, "root_volume.size_gib", test.newGiB)
				rebuild := other.Save(t, protocol.Step{Config: otherConfig})

				shutdown := lab.Hold(t, pvelab.TaskFault{Type: "vzshutdown", ID: "20000"})
				var upgrading sync.WaitGroup
				upgrading.Go(func() { upgrade.Apply(t) })
				protocol.Must(t, lab.Faults().Reached(t.Context(), shutdown))
				rebuild.Apply(t)
				lab.Faults().Release(shutdown)
				upgrading.Wait()
				if said := slices.Concat(upgrade.Applying, rebuild.Applying); len(said.Errors()) > 0 || said.Contains("was not tried") {
					t.Errorf("the apply reports: %s", said)
				}
			})
		})
	}
}

// The holder that only tries a new template must not cost the room that the reinstall has without it.
func TestNewTemplateNeedsNoRoomForItsTrial(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		storage        string
		oldGiB, newGiB int
		isTried        bool
	}{
		"the holder does not fit":                {storage: "lvm", oldGiB: 399, newGiB: 399},
		"the new volume does not fit beside it":  {storage: "lvm", oldGiB: 300, newGiB: 399, isTried: true},
		"the holder would fill up the thin pool": {storage: "lvmthin", oldGiB: 500, newGiB: 500},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			storage := lab.DiskStorage(test.storage)
			guest := lab.Manage(t, "proxmox_container")
			old := object{"node": "pve1", "template": oldTemplate, "reinstall": object{"trigger": "a"}, "root_volume": object{"storage": storage, "size_gib": test.oldGiB}}
			apply(t, guest, old)
			if test.storage == "lvmthin" {
				var status struct{ Avail int64 }
				protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/"+storage+"/status", nil, &status))
				protocol.Must(t, lab.FillVolume("pve1", storage+":vm-20000-disk-0", status.Avail-100<<20))
			}
			lab.NextRun(t)

			next := old.With(t, "template", newTemplate).With(t, "root_volume.size_gib", test.newGiB)
			said := guest.Run(t, protocol.Step{Config: next}).Applying
			if len(said.Errors()) > 0 || said.Contains("was not tried") == test.isTried {
				t.Fatalf("the apply reports: %s", said)
			}
			if ids := vmids(t, lab); ids != "[{20000}]" {
				t.Errorf("got containers %s, want no holder", ids)
			}
			guest.WantSettled(t, protocol.Step{Config: next})
		})
	}
}
