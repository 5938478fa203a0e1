package lifecycles_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

type lock = pvelab.StorageLockFault

// secondVolumeAndCleanUp fails a creation at its second volume, and the deletion of the first.
var secondVolumeAndCleanUp = lock{Skip: 1, Times: 2}

func TestDestroyDeletesWhatItsTaskLeft(t *testing.T) {
	t.Parallel()
	eachSetup(t, func(t *testing.T, c *cluster) {
		for resource, config := range map[string]object{
			"proxmox_vm": c.clone("vm"), "proxmox_template": c.template("template"), "proxmox_volume": {"name": "data", "storage": c.storage, "size_gib": 1},
		} {
			r := c.create(t, resource, config)
			// The destroy leaves every volume, and the provider's first deletion times out too.
			unlock := c.lock(t, lock{Op: pvelab.StorageFree, Times: len(c.volumes(t)) + 1})
			c.apply(t, r, protocol.Step{})
			unlock()
		}
	})
}

// TestContainerDestroyThatFailsHalfway covers storages on which deleting a missing volume fails.
func TestContainerDestroyThatFailsHalfway(t *testing.T) {
	t.Parallel()
	eachSetup(t, func(t *testing.T, c *cluster) {
		r := c.create(t, "proxmox_container", c.container("ct"))
		c.lock(t, lock{Op: pvelab.StorageFree, Skip: 1})
		c.apply(t, r, protocol.Step{})
	})
}

func TestDestroyWhoseResponseIsLost(t *testing.T) {
	t.Parallel()
	eachSetup(t, func(t *testing.T, c *cluster) {
		r := c.create(t, "proxmox_vm", c.newVM("vm"))
		c.lock(t, lock{Op: pvelab.StorageFree})
		c.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: `/nodes/pve1/qemu/\d+`, Drop: pvelab.DropAfter})
		c.apply(t, r, protocol.Step{})
	})
}

func TestDestroyDeletesSavedMemory(t *testing.T) {
	t.Parallel()
	eachSetup(t, func(t *testing.T, c *cluster) {
		r := c.create(t, "proxmox_vm", c.newVM("vm").With(t, "power", "running").With(t, "stop", object{"shutdown_timeout": "0s"}))
		protocol.Must(t, c.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/snapshot", byhand.Params{"snapname": "saved", "vmstate": 1}))
		c.lock(t, lock{Op: pvelab.StorageFree, Task: "qmdestroy", Times: -1})
		c.apply(t, r, protocol.Step{})
	})
}

// TestReplacementUnderTheSameVMID needs the name of the old VM's cloud-init drive.
func TestReplacementUnderTheSameVMID(t *testing.T) {
	t.Parallel()
	eachSetup(t, func(t *testing.T, c *cluster) {
		config := c.clone("vm").With(t, "vmid", vmid)
		r := c.create(t, "proxmox_vm", config)
		c.lock(t, lock{Op: pvelab.StorageFree})
		c.apply(t, r, protocol.Step{Config: config, Replace: true})
	})
}

func TestRetriedCreationDeletesFirstAttempt(t *testing.T) {
	t.Parallel()
	eachSetup(t, func(t *testing.T, c *cluster) {
		for _, guest := range []struct {
			resource string
			config   object
		}{
			{"proxmox_vm", c.newVM("new")},
			{"proxmox_vm", c.clone("clone").With(t, "vmid", vmid+10)},
			{"proxmox_template", c.template("template")},
			{"proxmox_container", c.container("ct")},
		} {
			unlock := c.lock(t, secondVolumeAndCleanUp)
			c.create(t, guest.resource, guest.config)
			unlock()
		}
	})
}

func TestFailedCreationWhoseResponseIsLost(t *testing.T) {
	t.Parallel()
	eachSetup(t, func(t *testing.T, c *cluster) {
		c.lock(t, secondVolumeAndCleanUp)
		c.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: `/nodes/pve1/lxc`, Drop: pvelab.DropAfter})
		c.create(t, "proxmox_container", c.container("ct"))
	})
}

// TestRetriedCreationOnStorageForContainers covers a storage that lists no volumes of a VMID that
// no container has.
func TestRetriedCreationOnStorageForContainers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{"9.2", zfs, "least"}, nil)
	protocol.Must(t, c.Hand.Call(t.Context(), http.MethodPut, "/storage/"+c.storage, byhand.Params{"content": "rootdir"}, nil))
	c.lock(t, secondVolumeAndCleanUp)
	c.create(t, "proxmox_container", c.container("ct"))
}

// TestOlderVolumesWithTheVMIDAreKept creates and destroys guests under a VMID that was used before.
func TestOlderVolumesWithTheVMIDAreKept(t *testing.T) {
	t.Parallel()
	eachSetup(t, func(t *testing.T, c *cluster) {
		c.allocate(t, vmid, "vm-20000-disk-0")
		config := c.newVM("vm").With(t, "vmid", vmid)
		c.lock(t, lock{Skip: 2, Times: 3})
		r := c.create(t, "proxmox_vm", config)
		c.lock(t, lock{Op: pvelab.StorageFree, Times: 3})
		c.apply(t, r, protocol.Step{})

		c.allocate(t, vmid, "vm-20000-cloudinit")
		r.Run(t, protocol.Step{Config: config}).Applying.Errors().Single(t, "a volume of an earlier guest has its VMID", "pvesm free")
		c.wantExactVolumes(t)
	})
}

// TestUnnamedLeftoverBesideOlderVolume covers a log that does not name the volume that it left.
func TestUnnamedLeftoverBesideOlderVolume(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{"9.2", rbd, "least"}, nil)
	c.allocate(t, vmid, "vm-20000-disk-0")
	c.lock(t, secondVolumeAndCleanUp)
	saved := c.manage(t, "proxmox_container").Run(t, protocol.Step{Config: c.container("ct").With(t, "vmid", vmid)})
	saved.Applying.Single(t, "ceph:vm-20000-disk-0, ceph:vm-20000-disk-1", "left alone")
	c.foreign = append(c.foreign, "ceph:vm-20000-disk-1")
	c.wantExactVolumes(t)
}

func TestTemplateConversionIsFinished(t *testing.T) {
	t.Parallel()
	eachSetup(t, func(t *testing.T, c *cluster) {
		for skip := range 2 {
			c.lock(t, lock{Op: pvelab.StorageConvert, Skip: skip, Times: 2})
			c.wantConverted(t, c.create(t, "proxmox_template", c.template(fmt.Sprint("template-", skip))))
		}
		c.lock(t, lock{Op: pvelab.StorageConvert})
		c.wantConverted(t, c.create(t, "proxmox_container", c.container("ct").With(t, "as_template", true).With(t, "power", nil)))
	})
}

// TestHalfConvertedContainerIsReplaced covers a conversion that PVE offers no way to finish.
func TestHalfConvertedContainerIsReplaced(t *testing.T) {
	t.Parallel()
	eachSetup(t, func(t *testing.T, c *cluster) {
		step := protocol.Step{Config: c.container("ct").With(t, "as_template", true).With(t, "power", nil)}
		r := c.manage(t, "proxmox_container")
		c.lock(t, lock{Op: pvelab.StorageConvert, Skip: 1})
		r.Run(t, step).Applying.Errors().Single(t, "9100-disk-0 could be converted", "must be replaced")
		c.apply(t, r, step)
		c.wantConverted(t, r)
	})
}

func TestMoveDeletesItsSource(t *testing.T) {
	t.Parallel()
	eachSetup(t, func(t *testing.T, c *cluster) {
		for _, guest := range []struct {
			resource, moved string
			config          object
		}{
			{"proxmox_vm", `disks["scsi1"].storage`, c.newVM("stopped")},
			{"proxmox_vm", `disks["scsi1"].storage`, c.newVM("running").With(t, "power", "running")},
			{"proxmox_container", "root_volume.storage", c.container("ct")},
		} {
			r := c.create(t, guest.resource, guest.config)
			unlock := c.lock(t, lock{Op: pvelab.StorageFree, Times: 2})
			c.apply(t, r, protocol.Step{Config: guest.config.With(t, guest.moved, otherStorage)})
			unlock()
		}
	})
}

func TestRemovedDisksAreDeleted(t *testing.T) {
	t.Parallel()
	eachSetup(t, func(t *testing.T, c *cluster) {
		config := c.clone("vm").With(t, `disks["scsi1"].on_removal`, "destroy").With(t, "reinstall", object{"trigger": "1"})
		r := c.create(t, "proxmox_vm", config)
		for _, change := range []struct {
			path  string
			value any
		}{
			{`disks["scsi1"]`, protocol.Omitted}, {"reinstall.trigger", "2"}, {"cloud_init", object{"drive_storage": otherStorage}},
		} {
			config = config.With(t, change.path, change.value)
			unlock := c.lock(t, lock{Op: pvelab.StorageFree})
			c.apply(t, r, protocol.Step{Config: config})
			unlock()
		}
	})
}

// TestTenInParallelUnderContention lets tasks queue for the storage's lock until some time out.
func TestTenInParallelUnderContention(t *testing.T) {
	t.Parallel()
	for _, s := range []setup{{"9.2", thin, "least"}, {"8.4", zfs, "least"}, {"9.2", rbd, "full"}} {
		t.Run(s.storageType, func(t *testing.T) {
			t.Parallel()
			c := newClusterAt(t, s, nil, 100)
			var guests, templates []*protocol.Resource
			for i := range 10 {
				guests = append(guests, c.manage(t, []string{"proxmox_vm", "proxmox_vm", "proxmox_container"}[i%3]))
				templates = append(templates, c.manage(t, "proxmox_template"))
			}
			guest := func(i int) object {
				return []func(string) object{c.newVM, c.clone, c.container}[i%3](fmt.Sprint("guest-", i))
			}
			moved := func(i int) object {
				return guest(i).With(t, []string{`disks["scsi1"].storage`, `disks["scsi1"].storage`, "root_volume.storage"}[i%3], otherStorage)
			}
			none := func(int) object { return nil }
			run := func(what string, all []*protocol.Resource, config func(int) object) {
				before := c.Faults().StorageLockTimeouts(c.storage)
				if errs := c.applyAll(t, all, config); len(errs) > 0 {
					t.Fatalf("%s: %s", what, errs)
				}
				t.Logf("%s: %d lock timeouts", what, c.Faults().StorageLockTimeouts(c.storage)-before)
				c.wantExactVolumes(t)
			}
			c.Faults().ContendStorage(c.storage, 6*time.Second)
			run("create", guests, guest)
			run("move", guests, moved)
			run("destroy", guests, none)
			run("create templates", templates, func(i int) object { return c.template(fmt.Sprint("template-", i)) })
			for _, template := range templates {
				c.wantConverted(t, template)
			}
			run("destroy templates", templates, none)
			if c.Faults().StorageLockTimeouts(c.storage) == 0 {
				t.Error("no lock timed out")
			}
		})
	}
}

// tenVMs creates ten VMs.
func (c *cluster) tenVMs(t *testing.T) (all []*protocol.Resource) {
	t.Helper()

	for range 10 {
		all = append(all, c.manage(t, "proxmox_vm"))
	}
	if errs := c.applyAll(t, all, func(i int) object { return c.newVM(fmt.Sprint("vm-", i)) }); len(errs) > 0 {
		t.Fatal(errs)
	}
	return all
}

// TestDestroysOpenNoOtherImages counts lists, because a shared one makes PVE open every image file.
func TestDestroysOpenNoOtherImages(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{"9.2", "dir", "full"}, nil)
	all := c.tenVMs(t)
	before := c.Counters().Snapshot()
	if errs := c.applyAll(t, all, func(int) object { return nil }); len(errs) > 0 {
		t.Fatal(errs)
	}
	if lists := c.Counters().Snapshot().Sub(before).Requests["GET /nodes/{node}/storage/{storage}/content"]; lists != len(all) {
		t.Errorf("got %d lists, want one for each of the %d VMs", lists, len(all))
	}
	c.wantExactVolumes(t)
}

func TestDestroysCountAgainstTasksPerStorage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{"9.2", rbd, "full"}, object{"tasks_per_storage": 1})
	all := c.tenVMs(t)
	before := len(c.Requests())
	if errs := c.applyAll(t, all, func(int) object { return nil }); len(errs) > 0 {
		t.Fatal(errs)
	}
	// Each destroy ends with the storage's list.
	var calls []string
	for _, request := range c.Requests()[before:] {
		if request.Method == http.MethodDelete || strings.HasSuffix(request.Path, "/content") {
			calls = append(calls, request.Method)
		}
	}
	if want := slices.Repeat([]string{http.MethodDelete, http.MethodGet}, 10); !slices.Equal(calls, want) {
		t.Errorf("got %v, want %v", calls, want)
	}
}
