package together

import (
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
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
				settle(t, lab, guest, each.guest.at("pve2 "+each.to)).Single(t, each.route)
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
		by                string
	}{
		"a VM":                         {disksOf(200, 200), "sata sata", "nvme flash", "nvme on pve2", "pve2 shared-nfs shared-nfs"},
		"a container":                  {mountsOf(200, 200), "sata sata", "nvme flash", "flash on pve2", "pve1 shared-nfs shared-nfs"},
		"beside an overcommitted disk": {disksOf(300, 200), "sata sata", "nvme flash", "scsi1 (200 GiB)", "pve1 shared-nfs shared-nfs"},
		"HA keeps the old storage":     {disksOf(500, 2).with(o{"ha": o{}}), "local-lvm local-lvm", "nvme nvme", "local-lvm on pve2", "pve1 shared-nfs shared-nfs"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := twoNodes(t)
				guest := lab.Manage(t, "proxmox_"+each.guest.kind)
				settle(t, lab, guest, each.guest.at("pve1 "+each.from))
				guest.Save(t, each.guest.at("pve2 "+each.to)).Planning.Errors().Single(t, "has no room", each.refusal, "in a second apply")
				settle(t, lab, guest, each.guest.at(each.by))
				settle(t, lab, guest, each.guest.at("pve2 "+each.to))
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
		lab.NextRun(t)
		guest.Save(t, twoDisks.at("pve2 nvme nvme")).Planning.Errors().Single(t, "has no room", "unused0 (300 GiB)", "delete an unused volume")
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
		lab.NextRun(t)
		for name, guest := range guests {
			said = slices.Concat(said, guest.Save(t, named(name).at("pve2 nvme flash")).Planning)
		}
		said.Single(t, "may fill a storage", "nvme on pve2", "-parallelism=1")
	})
}

// withLargeSources adds the VM template 9100 and the container template 9101, whose second volumes have 300 GiB.
func withLargeSources(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	ctx := t.Context()
	protocol.Must(t, lab.Hand.CreateVM(ctx, "pve1", 9100, byhand.Params{"scsi0": "local-lvm:2", "scsi1": "local-lvm:300"}))
	protocol.Must(t, lab.Hand.Task(ctx, http.MethodPost, "/nodes/pve1/qemu/9100/template", nil))
	protocol.Must(t, lab.Hand.Task(ctx, http.MethodPost, "/nodes/pve1/lxc", byhand.Params{
		"vmid": 9101, "ostemplate": osTemplate, "rootfs": "local-lvm:2", "mp0": "local-lvm:300,mp=/data,backup=1", "unprivileged": 1,
	}))
	objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "small", "type": "dir", "path": "/mnt/small", "content": "images,rootdir"})
}

func TestCloneForAnotherNodeNeedsRoomOnItsWay(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	vm := layout{"vm", func(first, second string) o {
		return o{"name": "user", "template": 9100, "storage": first, "disks": o{"scsi1": o{"storage": second}}}
	}}
	container := layout{"container", func(first, second string) o {
		return o{"hostname": "user", "clone_from": 9101, "root_volume": o{"storage": first}, "mount_points": o{"mp0": o{"storage": second, "path": "/data", "backup": true}}}
	}}
	for name, each := range map[string]struct {
		guest               layout
		to, refusal, wayOut string
	}{
		"a VM beside its template":      {vm, "small small", "small on pve1", "shared-nfs small"},
		"a VM on its node":              {vm, "nvme shared-nfs", "nvme on pve2", "nvme nvme"},
		"a container beside its source": {container, "small small", "small on pve1", "shared-nfs small"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := twoNodes(t)
				withLargeSources(t, lab)
				guest := lab.Manage(t, "proxmox_"+each.guest.kind)
				guest.Save(t, each.guest.at("pve2 "+each.to)).Planning.Errors().Single(t, "has no room", each.refusal, "(300 GiB)")
				settle(t, lab, guest, each.guest.at("pve2 "+each.wayOut))
			})
		})
	}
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
		withLargeSources(t, lab)
		release := func(trigger string) layout {
			return layout{"vm", func(first, second string) o {
				disks := o{"scsi0": o{"storage": first}, "scsi1": o{"storage": second}}
				return o{"name": "user", "template": 9100, "storage": "shared-nfs", "disks": disks, "reinstall": o{"trigger": trigger}}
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
