package recovery_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func removeWithDirectory(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	admin(t, lab, "DELETE", "/nodes/pve3/directory", http.StatusBadRequest) // The node is still a member.
	admin(t, lab, "DELETE", "/nodes/pve3", http.StatusOK)
	admin(t, lab, "DELETE", "/nodes/pve3/directory", http.StatusOK)
}

// admin calls the lab's admin endpoint.
func admin(t *testing.T, lab *protocol.Lab, method, route string, want int) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, lab.AdminURL()+route, nil)
	protocol.Must(t, err)
	req.Header.Set("Authorization", "Bearer "+lab.AdminToken())
	resp, err := http.DefaultClient.Do(req)
	protocol.Must(t, err)
	protocol.Must(t, resp.Body.Close())
	if resp.StatusCode != want {
		t.Fatalf("%s %s: got %s, want %d", method, route, resp.Status, want)
	}
}

func seedOn(storage string) object {
	return object{"storage": storage, "user_data": "#cloud-config\npackages: [git]\n"}
}

func imageOn(t *testing.T, storage string) object {
	t.Helper()
	file := filepath.Join(t.TempDir(), "tools.iso")
	protocol.Must(t, os.WriteFile(file, []byte(strings.Repeat("\x00", 32768)+"\x01CD001"+strings.Repeat("\x00", 2042)), 0o600))
	return object{"storage": storage, "content": "iso", "source_file": file}
}

func TestResourceOfRemovedNodeIsCreatedElsewhere(t *testing.T) {
	t.Parallel()
	for kind, config := range map[string]object{
		"vm":                vmOn("local-lvm").With(t, "seed", seedOn("local")),
		"container":         containerOn("local-lvm"),
		"template":          vmOn("local-lvm"),
		"volume":            {"name": "data", "storage": "local-lvm", "size_gib": 1},
		"image":             imageOn(t, "local"),
		"seed_iso":          seedOn("local"),
		"network_interface": {"name": "vmbr7", "bridge": object{}},
		"node_settings":     {"timezone": "Europe/Vienna"},
		"apt_repository":    {"handle": "no-subscription"},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab, verb := newLab(t, "full"), protocol.Create
			switch kind {
			case "template":
				delete(config, "power")
			case "seed_iso":
				verb = protocol.Update
			}
			r := create(t, lab, kind, config.With(t, "node", "pve3"))
			removeWithDirectory(t, lab)
			lab.NextRun(t)
			unrefreshed := *r
			if diagnostics := unrefreshed.DestroyUnplanned(t).Errors(); len(diagnostics) > 0 {
				t.Errorf("a destroy without a refresh fails: %s", diagnostics)
			}
			wantRejected(t, r, step{Config: config.With(t, "node", "pve3")}, "no node")
			settle(t, r, verb, config.With(t, "node", "pve2"))
			settle(t, r, protocol.Delete, nil)
		})
	}
}

func TestDependentsOfRemovedNodeLeaveTheState(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "full")
	vmid := create(t, lab, "vm", vmOn("local-lvm").With(t, "node", "pve3")).State["vmid"]
	rules := []any{object{"direction": "in", "action": "ACCEPT"}}
	all := []*protocol.Resource{
		create(t, lab, "snapshot", object{"vmid": vmid, "name": "before"}),
		create(t, lab, "firewall", object{"scope": object{"vm": vmid}, "rules": rules}),
		create(t, lab, "firewall", object{"scope": object{"node": "pve3"}, "foreign": true, "rules": rules}),
	}
	removeWithDirectory(t, lab)
	for _, r := range all {
		if saved := r.Run(t, step{}); r.State != nil {
			t.Errorf("%v is still in the state: %s", r.State, saved.Diagnostics())
		}
	}
}

func TestOfflineNodeIsNotRemoved(t *testing.T) {
	t.Parallel()
	lab, config := newLab(t, "full"), imageOn(t, "local").With(t, "node", "pve3")
	image := create(t, lab, "image", config)
	protocol.Must(t, lab.Faults().NodeOffline("pve3"))
	settle(t, image, protocol.NoOp, config).Planning.WantContains(t, "last known state is kept")
	protocol.Must(t, lab.Faults().BootWithoutCorosync("pve1")) // It lists only itself.
	settle(t, image, protocol.NoOp, config).Planning.WantContains(t, "last known state is kept")
}

func TestGuestInDirectoryOfRemovedNode(t *testing.T) {
	t.Parallel()
	for kind, config := range map[string]object{"vm": vmOn("shared-nfs").With(t, "seed", seedOn("local")), "container": containerOn("shared-nfs")} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab, config := newLab(t, "full"), config.With(t, "vmid", 20010).With(t, "node", "pve3")
			r, moved := create(t, lab, kind, config), config.With(t, "node", "pve2")
			uid := r.State["uid"]
			protocol.Must(t, lab.Faults().RemoveNode("pve3"))
			settle(t, r, protocol.NoOp, config).Planning.Single(t, "removed from the cluster", "/etc/pve/nodes/pve3")
			for _, each := range []step{{}, {Config: moved}, {Config: moved, Replace: true}} {
				wantRejected(t, r, each, "removed from the cluster", "move its file")
			}
			admin(t, lab, "PUT", "/nodes/pve2/directory/20010", http.StatusOK)
			settle(t, r, protocol.Update, moved.With(t, "power", "running"))
			r.State.Want(t, object{"uid": uid, "status": "running"})
			settle(t, r, protocol.Delete, nil)
		})
	}
}

func TestSharedDisksOfRemovedNodeAreNamed(t *testing.T) {
	t.Parallel()
	lab, config := newLab(t, "full"), vmOn("shared-nfs").With(t, "seed", seedOn("shared-nfs"))
	vm := create(t, lab, "vm", config.With(t, "node", "pve3"))
	removeWithDirectory(t, lab)
	settle(t, vm, protocol.Replace, config).Planning.WantContains(t, "vm-20000-disk-0")
}

func TestSharedFileIsReachedThroughAnyNode(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*pvelab.Faults, string) error{"offline": (*pvelab.Faults).NodeOffline, "removed": (*pvelab.Faults).RemoveNode} {
		for kind, config := range map[string]object{"image": imageOn(t, "shared-nfs"), "seed_iso": seedOn("shared-nfs")} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				t.Parallel()
				lab := newLab(t, "full")
				before := volumesOn(t, lab, "shared-nfs", "iso")
				r := create(t, lab, kind, config.With(t, "node", "pve3"))
				protocol.Must(t, lose(lab.Faults(), "pve3"))
				lab.NextRun(t)
				r.WantEmpty(t, config)
				settle(t, r, protocol.Delete, nil)
				if after := volumesOn(t, lab, "shared-nfs", "iso"); !slices.Equal(before, after) {
					t.Errorf("the storage has %v, want %v", after, before)
				}
			})
		}
	}
}

func TestVolumeOutlivesItsHolder(t *testing.T) {
	t.Parallel()
	for _, token := range []string{"full", "least"} {
		t.Run(token, func(t *testing.T) {
			t.Parallel()
			lab, config := newLab(t, token), object{"name": "data", "storage": "shared-nfs", "size_gib": 1}
			volume := create(t, lab, "volume", config.With(t, "node", "pve3"))
			volid := volume.State["volume_id"]
			user := vmOn("shared-nfs").With(t, `disks["scsi1"]`, object{"volume": volid})
			vm, before := create(t, lab, "vm", user), volumesOn(t, lab, "shared-nfs", "images")
			removeWithDirectory(t, lab)

			settle(t, volume, protocol.NoOp, config.With(t, "node", "pve3")).Planning.WantContains(t, "has lost its holder", "Set node to another node")
			vm.WantSettled(t, step{Config: user})
			labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "qmcreate", Exit: "no memory"})
			volume.Run(t, step{Config: config}).Applying.Errors().WantContains(t, "no memory")
			settle(t, volume, protocol.Update, config)
			volume.State.Want(t, object{"volume_id": volid, "protected": true, "node": "pve1"})
			vm.WantSettled(t, step{Config: user})
			if after := volumesOn(t, lab, "shared-nfs", "images"); !slices.Equal(before, after) {
				t.Errorf("the storage has %v, want %v", after, before)
			}
		})
	}
}

func TestVolumeWithoutHolderIsAttachedInTheSameApply(t *testing.T) {
	t.Parallel()
	lab, config := newLab(t, "full"), object{"name": "data", "storage": "shared-nfs", "size_gib": 1, "node": "pve2"}
	volume := create(t, lab, "volume", config.With(t, "node", "pve3"))
	user := vmOn("local-lvm").With(t, `disks["scsi1"]`, object{"volume": volume.State["volume_id"]})
	vm := create(t, lab, "vm", user.With(t, "node", "pve3"))
	removeWithDirectory(t, lab)
	lab.NextRun(t)
	plans := []*protocol.Saved{volume.Save(t, step{Config: config}), vm.Save(t, step{Config: user})}
	lab.NextRun(t)
	for _, plan := range plans {
		if plan.Verb == protocol.Refused || len(plan.Apply(t).Errors()) > 0 {
			t.Fatal(plan.Diagnostics())
		}
	}
	volume.WantSettled(t, step{Config: config})
	vm.WantSettled(t, step{Config: user})
}

func TestVolumeWithoutHolderIsDeletedOnceItsVMIDIsFree(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "full")
	volume := create(t, lab, "volume", object{"name": "data", "storage": "shared-nfs", "size_gib": 1, "node": "pve3"})
	volid := fmt.Sprint(volume.State["volume_id"])
	removeWithDirectory(t, lab)
	do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "20000")
	wantRejected(t, volume, step{}, "another guest has taken VMID 20000")
	do(t, lab, "DELETE", "/nodes/pve1/qemu/20000")
	settle(t, volume, protocol.Delete, nil)
	if slices.Contains(volumesOn(t, lab, "shared-nfs", "images"), volid) {
		t.Errorf("%s still exists", volid)
	}
}

func TestUnseenSharedDisksOfRemovedNodeAreNamed(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, _ object) {
		lab := newLab(t, "least")
		config := map[string]object{"vm": vmOn("shared-nfs"), "container": containerOn("shared-nfs")}[kind].With(t, "vmid", 20010)
		r := create(t, lab, kind, config.With(t, "node", "pve3"))
		protocol.Must(t, lab.Faults().RemoveNode("pve3"))
		protocol.Must(t, lab.Faults().DeleteNodeDirectory("pve3"))
		lab.NextRun(t)
		warnings := r.Save(t, step{Config: config}).Planning.Warnings()
		warnings.WantContains(t, "stay on their storage", "vm-20010-disk-0", "Choose another vmid", "delete each with `pvesm free`")
		settle(t, r, protocol.Create, config.With(t, "vmid", 20011))

		named := regexp.MustCompile(`shared-nfs:\S+`).FindAllString(warnings.String(), -1)
		for _, volid := range slices.Compact(slices.Sorted(slices.Values(named))) {
			do(t, lab, "DELETE", "/nodes/pve1/storage/shared-nfs/content/"+volid)
		}
		if left := fmt.Sprint(volumesOn(t, lab, "shared-nfs", "images"), volumesOn(t, lab, "shared-nfs", "rootdir")); strings.Contains(left, "20010") {
			t.Errorf("the warning does not name all volumes of VMID 20010: %s", left)
		}
		settle(t, r, protocol.Replace, config.With(t, "replace", "auto"))
	})
}

func TestVolumeSurvivesDestroyOfItsHolder(t *testing.T) {
	t.Parallel()
	for _, token := range []string{"full", "least"} {
		t.Run(token, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab, config := newLab(t, token), object{"name": "data", "storage": "shared-nfs", "size_gib": 1}
				volume := create(t, lab, "volume", config)
				volid := fmt.Sprint(volume.State["volume_id"])
				do(t, lab, "PUT", "/nodes/pve1/qemu/20000/config", "protection", "0")
				unlock := labtest.InjectStorageLock(t, lab.Lab, pvelab.StorageLockFault{Op: pvelab.StorageFree, Times: -1})
				protocol.Must(t, lab.Hand.Task(t.Context(), "DELETE", "/nodes/pve1/qemu/20000", nil)) // It uses the token "full".
				unlock()
				if token == "least" {
					lab.NextRun(t)
					planned := *volume
					planned.Refresh(t).Single(t, "Cannot tell whether", volid, "Datastore.Allocate on /storage/shared-nfs")
					grant(t, lab, "/storage/shared-nfs", "PVEDatastoreAdmin")
				}
				settle(t, volume, protocol.Update, config).Planning.WantContains(t, "has lost its holder")
				volume.State.Want(t, object{"volume_id": volid, "protected": true})
			})
		})
	}
}
