package container_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// foreignVolumes creates container 100 with three mount points, and returns their volume ids.
func foreignVolumes(t *testing.T, lab *protocol.Lab, storage string) (volids []string) {
	t.Helper()
	do(t, lab, "POST", "/nodes/pve1/lxc", "vmid", "100", "ostemplate", oldTemplate, "rootfs", storage+":1",
		"mp0", storage+":1,mp=/a", "mp1", storage+":1,mp=/b", "mp2", storage+":1,mp=/c")
	for _, slot := range []string{"mp0", "mp1", "mp2"} {
		volid, _, _ := strings.Cut(configOf(t, lab, 100)[slot], ",")
		volids = append(volids, volid)
	}
	return volids
}

func statusOf(t *testing.T, lab *protocol.Lab) any {
	t.Helper()
	status, _ := do(t, lab, "GET", guestPath+"/status/current").(map[string]any)
	return status["status"]
}

func TestForeignVolumeIsNeitherResizedNorMovedNorLost(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"dir", "lvmthin", "zfspool"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			volids := foreignVolumes(t, lab, lab.DiskStorage(kind))
			owned, lines := lab.Contents(100), configOf(t, lab, 100)
			guest := lab.Manage(t, "proxmox_container")
			with := func(mp0, extra object) object {
				mp0["path"] = "/a"
				config := placed(object{
					"node": "pve1", "power": "stopped", "reinstall": object{"keep": []any{"mp0"}},
					"mount_points": object{"mp0": mp0, "mp1": object{"volume": volids[1], "path": "/b"}},
				})
				maps.Copy(config, extra)
				return config
			}
			apply(t, guest, with(object{"volume": volids[0]}, nil))
			do(t, lab, "PUT", guestPath+"/config", "mp2", volids[2]+",mp=/c")
			refresh(t, lab, guest)

			wantRefused(t, guest, with(object{"size_gib": 2.0}, nil), "mount_points.mp0.size_gib", "the volume belongs to another guest")
			wantRefused(t, guest, with(object{"storage": "shared-nfs"}, nil), "mount_points.mp0.storage", "the volume belongs to another guest")
			wantRefused(t, guest, with(object{}, object{"node": "pve2"}), "node", "belongs to VMID 100 and is on a local storage")

			changed := with(object{}, object{"template": newTemplate})
			plan, diagnostics := guest.Plan(t, changed)
			if plan == nil {
				t.Fatal(diagnostics)
			}
			plan.After.At(t, "reinstallation").Want(t, object{"mp0": "kept", "mp1": "kept", "mp2": "kept"})
			lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: guestPath + "/config", Status: http.StatusInternalServerError, Text: "not now"})
			plan.Apply(t).Errors().WantContains(t, "not now")
			refresh(t, lab, guest)
			apply(t, guest, changed)
			if real := configOf(t, lab, 20000); !strings.HasPrefix(real["mp0"], volids[0]+",") || !strings.HasPrefix(real["mp1"], volids[1]+",") {
				t.Errorf("configuration after the reinstall is %v, want the other guest's volumes in mp0 and mp1", real)
			}
			wantEmpty(t, lab, guest, changed)

			do(t, lab, "PUT", guestPath+"/config", "mp2", volids[2]+",mp=/c")
			refresh(t, lab, guest)
			apply(t, guest, nil)
			if !maps.Equal(lab.Contents(100), owned) || !maps.Equal(configOf(t, lab, 100), lines) {
				t.Errorf("the owner was changed: its volumes contain %v, before %v", lab.Contents(100), owned)
			}
		})
	}
}

func TestGrowthSurvivesAPendingOption(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	with := func(size float64, options any) object {
		return placed(object{"node": "pve1", "root_volume": object{"storage": "local-lvm", "size_gib": size, "mount_options": options}})
	}
	apply(t, guest, with(1, nil))
	apply(t, guest, with(1, []any{"noatime"}))
	apply(t, guest, with(2, []any{"noatime"}))
	wantEmpty(t, lab, guest, with(2, []any{"noatime"}))
	do(t, lab, "POST", guestPath+"/status/reboot")
	if root := configOf(t, lab, 20000)["rootfs"]; !strings.Contains(root, "size=2G") || !strings.Contains(root, "noatime") {
		t.Errorf("rootfs after the reboot is %s, want size=2G and noatime", root)
	}
	wantEmpty(t, lab, guest, with(2, []any{"noatime"}))
}

func TestGrowthAfterAZFSRollbackOnPVE8(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "8.4")
	guest := lab.Manage(t, "proxmox_container")
	with := func(size float64) object {
		return placed(object{"node": "pve1", "reboot": "auto", "root_volume": object{"storage": "local-zfs", "size_gib": size}})
	}
	apply(t, guest, with(1))
	do(t, lab, "POST", guestPath+"/snapshot", "snapname", "small")
	apply(t, guest, with(2))
	do(t, lab, "POST", guestPath+"/snapshot/small/rollback", "start", "1")
	refresh(t, lab, guest)
	guest.State.At(t, "root_volume").Want(t, object{"size_gib": 1.0})
	apply(t, guest, with(2))
	wantEmpty(t, lab, guest, with(2))
}

func TestSizeRoundedByLVM(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	with := func(path string) object {
		return placed(object{"node": "pve1", "power": "stopped", "mount_points": object{"mp0": data(object{"size_gib": 2250.0 / 1024, "path": path})}})
	}
	for _, path := range []string{"/a", "/b", "/c"} {
		apply(t, guest, with(path))
		wantEmpty(t, lab, guest, with(path))
	}
	if line := configOf(t, lab, 20000)["mp0"]; !strings.Contains(line, "size=2252M") {
		t.Errorf("mp0 is %s, want the size rounded to 2252M", line)
	}
}

func TestSubvolumeWithoutASizeLimit(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	with := func(storage string, size float64) object {
		return placed(object{"node": "pve1", "power": "stopped", "mount_points": object{"mp0": data(object{"storage": storage, "size_gib": size})}})
	}
	wantRefused(t, guest, with("local-lvm", 0), "mount_points.mp0.size_gib", "without a size")
	apply(t, guest, with("local-zfs", 0))
	wantEmpty(t, lab, guest, with("local-zfs", 0))
	wantRefused(t, guest, with("local-lvm", 0), "mount_points.mp0.size_gib", "without a size")
	apply(t, guest, with("local-zfs", 1))
	wantEmpty(t, lab, guest, with("local-zfs", 1))
	wantRefused(t, guest, with("local-zfs", 0), "mount_points.mp0.size_gib", "nor remove its size limit")
}

func TestSnapshotBlocksMigrationAndMove(t *testing.T) {
	t.Parallel()
	for kind, migrates := range map[string]bool{"lvmthin": false, "zfspool": true, "rbd": true} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			storage := lab.DiskStorage(kind)
			guest := lab.Manage(t, "proxmox_container")
			with := func(node, storage string) object {
				return placed(object{"node": node, "reboot": "auto", "root_volume": object{"storage": storage, "size_gib": 1.0}})
			}
			apply(t, guest, with("pve1", storage))
			do(t, lab, "POST", guestPath+"/snapshot", "snapname", "s1")
			refresh(t, lab, guest)
			wantRefused(t, guest, with("pve1", "shared-nfs"), "root_volume.storage", "a snapshot refers to the volume")
			if !migrates {
				wantRefused(t, guest, with("pve2", storage), "node", "delete s1 first")
				return
			}
			apply(t, guest, with("pve2", storage))
			wantEmpty(t, lab, guest, with("pve2", storage))
		})
	}
}

func TestLinkedCloneOnLocalStorageDoesNotMigrate(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	do(t, lab, "POST", "/nodes/pve1/lxc", "vmid", "100", "ostemplate", oldTemplate, "rootfs", "local-zfs:1", "net0", "name=eth0,bridge=vmbr0")
	protocol.Must(t, lab.Hand.MakeContainerTemplate(t.Context(), "pve1", 100))
	do(t, lab, "POST", "/nodes/pve1/lxc/100/clone", "newid", "20000", "hostname", "db")
	guest, diagnostics := lab.Import(t, "proxmox_container", "adopt:20000", nil)
	if guest == nil {
		t.Fatal(diagnostics)
	}
	wantRefused(t, guest, object{"hostname": "db", "node": "pve2"}, "node", "is a linked clone on a local storage")
}

func TestBindMountMigratesOnlyIfShared(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	on := func(node string) object { return placed(object{"node": node, "power": "stopped"}) }
	apply(t, guest, on("pve1"))
	do(t, lab, "PUT", guestPath+"/config", "mp0", "/mnt/shared/bind,mp=/x")
	refresh(t, lab, guest)
	wantRefused(t, guest, on("pve2"), "node", "not marked as shared")
	do(t, lab, "PUT", guestPath+"/config", "mp0", "/mnt/shared/bind,mp=/x,shared=1")
	refresh(t, lab, guest)
	apply(t, guest, on("pve2"))
	wantEmpty(t, lab, guest, on("pve2"))
}

func TestFailedMigrationRestartsTheContainer(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	apply(t, guest, placed(object{"node": "pve1"}))
	// The task dies after the shutdown, without PVE's own cleanup.
	held := lab.Hold(t, pvelab.TaskFault{Type: "vzmigrate", Exit: "unexpected status"})
	stopped := make(chan error, 1)
	go func() {
		defer lab.Faults().Release(held)
		err := lab.Faults().Reached(t.Context(), held)
		if err == nil {
			_, err = lab.Do("POST", guestPath+"/status/stop", nil)
		}
		stopped <- err
	}()
	guest.Apply(t, placed(object{"node": "pve2"})).Errors().WantContains(t, "unexpected status")
	protocol.Must(t, <-stopped)
	if status := statusOf(t, lab); status != "running" {
		t.Errorf("status is %v, want running", status)
	}
}

func TestChangesThatWouldEndReplication(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	lab.LoginAsRoot(t)
	guest := lab.Manage(t, "proxmox_container")
	with := func(storage string, mounts any) object {
		return placed(object{
			"node": "pve1", "power": "stopped", "replication": object{"pve2": object{}},
			"root_volume": object{"storage": storage, "size_gib": 1.0}, "mount_points": mounts,
		})
	}
	apply(t, guest, with("local-zfs", nil))
	wantRefused(t, guest, with("local-lvm", nil), "root_volume", "cannot be replicated")
	wantRefused(t, guest, with("local-zfs", object{"mp0": object{"volume": "/srv", "path": "/srv"}}), "mount_points.mp0.replicate", "Cannot replicate mp0")
	apply(t, guest, with("local-zfs", object{"mp0": object{"volume": "/srv", "path": "/srv", "replicate": false}}))
}

func TestRestoringAPrivilegedContainerNeedsSysModify(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := labWithVersion(t, version)
		do(t, lab, "POST", "/nodes/pve1/lxc", "vmid", "100", "ostemplate", oldTemplate, "rootfs", "local-lvm:1", "unprivileged", "0")
		do(t, lab, "POST", "/nodes/pve1/vzdump", "vmid", "100", "storage", "local")
		listed, _ := do(t, lab, "GET", "/nodes/pve1/storage/local/content", "content", "backup", "vmid", "100").([]any)
		backup, _ := listed[0].(map[string]any)
		lab.Restrict(t, map[string]string{
			"/": "VM.Allocate VM.Audit VM.Backup VM.PowerMgmt VM.Config.Options VM.Config.Network VM.Config.Disk Datastore.Audit Datastore.AllocateSpace SDN.Use",
		})
		_, diagnostics := lab.Manage(t, "proxmox_container").Plan(t, object{"hostname": "db", "node": "pve1", "restore_from": backup["volid"]})
		if refused := diagnostics.Errors().Contains("Sys.Modify"); refused != (version != "8.4") || len(diagnostics.Errors()) > 0 != refused {
			t.Errorf("want an error about Sys.Modify on PVE 9 and none on other versions, got: %s", diagnostics)
		}
	})
}

func TestNonASCIIPathsAndVariables(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	lab.LoginAsRoot(t)
	guest := lab.Manage(t, "proxmox_container")
	with := func(extra object) object {
		config := placed(object{
			"node": "pve1", "reboot": "auto", "reinstall": object{"keep": []any{"mp0"}},
			"entrypoint": "/bin/start 日本", "environment": []any{"CITY=Köln ", "MOTTO=voilà – ça"},
			"mount_points": object{"mp0": data(object{"path": "/srv/Fotos – alt"}), "mp1": object{"volume": "/mnt/Büro – à", "path": "/Büro"}},
		})
		maps.Copy(config, extra)
		return config
	}
	for _, config := range []object{with(nil), with(object{"template": newTemplate})} {
		apply(t, guest, config)
		wantEmpty(t, lab, guest, config)
		if reboots := fmt.Sprint(do(t, lab, "GET", "/nodes/pve1/tasks", "typefilter", "vzreboot")); reboots != "[]" {
			t.Errorf("got reboot tasks %s, want none", reboots)
		}
	}
	wantRefused(t, guest, with(object{"entrypoint": "/bin/start\n-v"}), "entrypoint", "line break")
	if _, diagnostics := guest.Plan(t, with(object{"environment": []any{"no value"}})); !diagnostics.Errors().Contains("must be NAME=value") {
		t.Errorf("want an error about the NAME=value format, got: %s", diagnostics)
	}
}

func TestReinstallIsCheckedOnTheStoragesOfItsVolumes(t *testing.T) {
	t.Parallel()
	for _, byDefault := range []string{"local-lvm", "missing"} {
		lab := protocolLab(t, object{"node": "pve1", "storage": byDefault})
		guest := lab.Manage(t, "proxmox_container")
		with := func(trigger string, storage any) object {
			return placed(object{
				"power": "stopped", "replication": object{"pve2": object{}}, "reinstall": object{"trigger": trigger},
				"root_volume": object{"storage": storage, "size_gib": 1.0},
			})
		}
		apply(t, guest, with("1", "local-zfs"))
		wantRefused(t, guest, with("2", "local-lvm"), "root_volume", "cannot be replicated")
		apply(t, guest, with("2", nil))
	}
}
