package together

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// The storages that a test adds have 256 GiB, local-lvm and local-zfs 400 GiB, and shared-nfs 2000 GiB.

func sized(storage string, gib int) o { return o{"storage": storage, "size_gib": gib} }

func disksOf(firstGiB, secondGiB int) layout {
	return layout{"vm", func(first, second string) o {
		return o{"name": "user", "disks": o{"scsi0": sized(first, firstGiB), "scsi1": sized(second, secondGiB)}}
	}}
}

func mountsOf(firstGiB, secondGiB int) layout {
	return layout{"container", func(first, second string) o {
		data := objecttest.With(sized(second, secondGiB), o{"path": "/data", "backup": true})
		return objecttest.With(twoMounts.on(first, second), o{"root_volume": sized(first, firstGiB), "mount_points": o{"mp0": data}, "reboot": "auto"})
	}}
}

// fillVolumes gives each of a guest's volumes on pve1 a percentage of data.
func fillVolumes(t *testing.T, lab *protocol.Lab, vmid int, percent int64) {
	t.Helper()
	for _, v := range lab.Volumes() {
		if v.VMID == vmid {
			protocol.Must(t, lab.FillVolume("pve1", v.ID, v.Size/100*percent))
		}
	}
	lab.NextRun(t)
}

// occupy takes space on a storage with the disk of an unmanaged VM.
func occupy(t *testing.T, lab *protocol.Lab, node, storage string, vmid int, gib int64) {
	t.Helper()
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), node, vmid, byhand.Params{"scsi0": fmt.Sprint(storage, ":", gib)}))
	for _, v := range lab.Volumes() {
		if v.VMID == vmid {
			protocol.Must(t, lab.FillVolume(node, v.ID, v.Size))
		}
	}
	lab.NextRun(t)
}

// wantNoSpace shows that a refusal is true: the same copy through the API runs out of space, or loses data.
func wantNoSpace(t *testing.T, lab *protocol.Lab, path string, params byhand.Params) {
	t.Helper()
	var upid string
	var log []struct{ T string }
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, path, params, &upid))
	err := lab.Hand.Wait(t.Context(), upid)
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/"+strings.Split(upid, ":")[1]+"/tasks/"+upid+"/log", byhand.Params{"limit": 1000}, &log))
	hasFailed := err != nil && regexp.MustCompile("No space left|out of space|insufficient free space").MatchString(fmt.Sprint(log))
	if !hasFailed && !slices.ContainsFunc(lab.Volumes(), func(v pvelab.Volume) bool { return v.Damaged }) {
		t.Fatalf("%s ended with %v, want it to run out of space: %v", path, err, log)
	}
}

func TestMigrationTakesARouteWithRoom(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, each := range map[string]struct {
		guest           layout
		from, to, route string
	}{
		"the second disk's storage":      {disksOf(20, 300), "sata sata", "nvme local-lvm", "Those on sata go to local-lvm."},
		"a container":                    {mountsOf(20, 300), "sata sata", "nvme local-lvm", "Those on sata go to local-lvm."},
		"both count":                     {disksOf(200, 100), "sata sata", "nvme local-lvm", "Those on sata go to local-lvm."},
		"past the old storage":           {disksOf(20, 500), "local-lvm local-lvm", "nvme shared-nfs", "Those on local-lvm go to shared-nfs."},
		"an overcommitted storage":       {disksOf(300, 300), "sata sata", "nvme nvme", "Those on sata go to nvme."},
		"a small disk beside a huge one": {disksOf(300, 2), "sata sata", "nvme flash", "Those on sata go to nvme."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := twoNodes(t)
				guest := lab.Manage(t, "proxmox_"+each.guest.kind)
				settle(t, lab, guest, each.guest.at("pve1 "+each.from))
				settle(t, lab, guest, each.guest.at("pve2 "+each.to)).Without(losesSnapshots).Single(t, each.route)
			})
		})
	}
}

func TestMigrationWithoutRoomNamesItsSteps(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, each := range map[string]struct {
		guest             layout
		from, to, refusal string
		by, through       string
	}{
		"a VM":                         {disksOf(200, 200), "sata sata", "nvme flash", "nvme on pve2", "pve2 shared-nfs shared-nfs", "nvme"},
		"a container":                  {mountsOf(200, 200), "sata sata", "nvme flash", "flash on pve2", "pve1 shared-nfs shared-nfs", "flash"},
		"beside an overcommitted disk": {disksOf(300, 200), "sata sata", "nvme flash", "scsi1 (200 GiB)", "pve1 shared-nfs shared-nfs", "nvme"},
		"HA keeps the old storage":     {disksOf(500, 2).with(o{"ha": o{}}), "local-lvm local-lvm", "shared-nfs nvme", "local-lvm on pve2", "pve1 shared-nfs shared-nfs", ""},
		"zeros of a running VM":        {disksOf(500, 2), "local-lvm local-lvm", "shared-nfs local-lvm", "local-lvm on pve2", "pve1 shared-nfs shared-nfs", "local-lvm"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := twoNodes(t)
				guest := lab.Manage(t, "proxmox_"+each.guest.kind)
				settle(t, lab, guest, each.guest.at("pve1 "+each.from))
				occupy(t, lab, "pve2", "nvme", 501, 100)
				occupy(t, lab, "pve2", "flash", 502, 100)
				fillVolumes(t, lab, 20000, 40)
				guest.Save(t, each.guest.at("pve2 "+each.to)).Planning.Errors().Single(t, "has no room", each.refusal, "in a second apply")
				if each.through != "" {
					wantNoSpace(t, lab, each.guest.onFirstNode().Path()+"/migrate", map[string]byhand.Params{
						"vm":        {"target": "pve2", "targetstorage": each.through, "online": 1, "with-local-disks": 1},
						"container": {"target": "pve2", "target-storage": each.through, "restart": 1},
					}[each.guest.kind])
				}
				settle(t, lab, guest, each.guest.at(each.by))
				settle(t, lab, guest, each.guest.at("pve2 "+each.to))
			})
		})
	}
}

func discarding(firstGiB int) layout {
	return layout{"vm", func(first, second string) o {
		return o{"name": "user", "disks": o{"scsi0": objecttest.With(sized(first, firstGiB), o{"discard": true}), "scsi1": volume(second)}}
	}}
}

func TestLiveMigrationMayFillAThinPoolDespiteDiscard(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, guest := twoNodes(t), discarding(500)
		managed := lab.Manage(t, "proxmox_vm")
		settle(t, lab, managed, guest.at("pve1 local-lvm local-lvm"))
		for range 2 { // With -minimal-refresh, the CLI discards the first plan.
			saved := managed.Save(t, guest.at("pve2 nvme local-lvm"))
			if saved.Verb != protocol.Update {
				t.Fatalf("the plan is %s: %s", saved.Verb, saved.Planning)
			}
			saved.Planning.Warnings().WantContains(t, "A copy may fill a storage", "scsi0 (500 GiB)")
		}
		wantNoSpace(t, lab, guest.onFirstNode().Path()+"/migrate", byhand.Params{"target": "pve2", "online": 1, "with-local-disks": 1})
	})
}

func TestMigrationOfSparseVolumesFits(t *testing.T) {
	t.Parallel()
	for name, guest := range map[string]layout{"VM": discarding(200), "container": mountsOf(500, 2)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := twoNodes(t)
				managed := lab.Manage(t, "proxmox_"+guest.kind)
				settle(t, lab, managed, guest.at("pve1 local-lvm local-lvm"))
				fillVolumes(t, lab, 20000, 10)
				if said := settle(t, lab, managed, guest.at("pve2 nvme local-lvm")); said.Contains("may fill") {
					t.Errorf("a needless warning: %s", said)
				}
			})
		})
	}
}

func TestUnusedDiskNeedsRoomToo(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, path := twoNodes(t), twoDisks.onFirstNode().Path()
		guest := lab.Manage(t, "proxmox_vm")
		settle(t, lab, guest, twoDisks.at("pve1 sata sata"))
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, path+"/config", byhand.Params{"scsi5": "sata:300"}, nil))
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, path+"/config", byhand.Params{"delete": "scsi5"}, nil))
		occupy(t, lab, "pve2", "nvme", 501, 100)
		fillVolumes(t, lab, 20000, 50)
		guest.Save(t, twoDisks.at("pve2 nvme nvme")).Planning.Errors().Single(t, "has no room", "unused0 (300 GiB)", "delete an unused volume")
		wantNoSpace(t, lab, path+"/migrate", byhand.Params{"target": "pve2", "targetstorage": "nvme", "online": 1, "with-local-disks": 1})
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, path+"/config", byhand.Params{"delete": "unused0"}, nil))
		settle(t, lab, guest, twoDisks.at("pve2 nvme nvme"))
	})
}

func TestMigrationsOfOneRunShareTheRoom(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, said := twoNodes(t), protocol.Diagnostics{}
		guests := map[string]*protocol.Resource{"a": lab.Manage(t, "proxmox_vm"), "b": lab.Manage(t, "proxmox_vm")}
		named := func(name string) layout { return disksOf(2, 150).with(o{"name": name, "power": "stopped"}) }
		for name, guest := range guests {
			mustApply(t, lab, guest, named(name).at("pve1 sata sata"))
		}
		occupy(t, lab, "pve2", "nvme", 501, 60)
		fillVolumes(t, lab, 20000, 70)
		fillVolumes(t, lab, 20001, 70)
		for name, guest := range guests {
			said = slices.Concat(said, guest.Save(t, named(name).at("pve2 nvme flash")).Planning)
		}
		said.Single(t, "may fill a storage", "nvme on pve2", "-parallelism=1")
	})
}

// The template's disk is larger than its thin storage, which is nearly empty.
func TestCloneBesideItsSourceNeedsOnlyWhatTheStorageUses(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := twoNodes(t)
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 9100, byhand.Params{"scsi0": "local-lvm:500"}))
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/9100/template", nil))
		vm := layout{"vm", func(first, _ string) o { return o{"name": "user", "template": 9100, "storage": first} }}
		settle(t, lab, lab.Manage(t, "proxmox_vm"), vm.at("pve2 local-lvm local-lvm"))
	})
}

func TestTemporaryCloneOfAReinstallNeedsRoom(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := twoNodes(t)
		addSource(t, lab, "vm", lab.DiskStorage("dir"), 50)
		occupy(t, lab, "pve2", "nvme", 501, 100)
		release := func(trigger string) layout {
			return layout{"vm", func(first, second string) o {
				disks := o{"scsi0": o{"storage": first}, "scsi1": o{"storage": second}}
				return o{"name": "user", "template": 9100, "storage": "shared-nfs", "disks": disks, "reinstall": o{"trigger": trigger, "erase": []any{"scsi1"}}}
			}}
		}
		guest := lab.Manage(t, "proxmox_vm")
		settle(t, lab, guest, release("old").at("pve2 nvme shared-nfs"))
		guest.Save(t, release("new").at("pve2 nvme shared-nfs")).Planning.Errors().Single(t, "has no room", "nvme on pve2", "scsi1 (300 GiB)", "move the VM's system disk")
		settle(t, lab, guest, release("old").at("pve2 shared-nfs shared-nfs"))
		settle(t, lab, guest, release("new").at("pve2 shared-nfs shared-nfs"))
	})
}

func TestQcow2OnLVMMigratesOnlyInARunningVM(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := twoNodes(t)
		for name, nodes := range map[string]string{"chain": "pve1,pve2", "far": "pve3"} {
			objecttest.Post(t, lab, "/storage", byhand.Params{"storage": name, "type": "lvm", "vgname": name, "nodes": nodes, "content": "images", "snapshot-as-volume-chain": 1})
		}
		as := func(format, power string) layout {
			return layout{"vm", func(first, _ string) o {
				return o{"name": "user", "power": power, "disks": o{"scsi0": objecttest.With(volume(first), o{"format": format})}}
			}}
		}
		guest := lab.Manage(t, "proxmox_vm")
		settle(t, lab, guest, as("qcow2", "running").at("pve2 chain -"))
		settle(t, lab, guest, as("qcow2", "running").at("pve1 chain -"))
		for _, place := range []string{"pve2 chain -", "pve3 far -"} {
			guest.Save(t, as("qcow2", "stopped").at(place)).Planning.Errors().Single(t, "qcow2 volume on LVM", `format = "raw"`)
		}
		mustApply(t, lab, guest, as("raw", "stopped").at("pve1 chain -"))
		mustApply(t, lab, guest, as("raw", "stopped").at("pve2 chain -"))

		settle(t, lab, lab.Manage(t, "proxmox_vm"), clone.with(o{"name": "clone"}).at("pve2 chain -"))
	})
}
