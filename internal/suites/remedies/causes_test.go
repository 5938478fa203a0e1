package remedies

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestEachStepWaitsForTheVolumesOfAClone(t *testing.T) {
	t.Parallel()
	const late = "volume 'shared-nfs:20000/vm-20000-disk-0.raw' does not exist"
	rejectsConfig := func(text string) action {
		return func(u *user) {
			u.lab.InjectFault(u.t, pvelab.Fault{Method: http.MethodPut, Path: "/nodes/pve./qemu/20000/config", Status: http.StatusInternalServerError, Text: text, Times: 10})
		}
	}
	isInterruptedAtTheStart := func(u *user) {
		labtest.InjectTask(u.t, u.lab.Lab, pvelab.TaskFault{Type: "qmstart", Exit: late, Times: 10})
	}
	onNFS := set("storage", "shared-nfs", "disks.scsi0.ssd", true)
	for _, fault := range []action{rejectsConfig(late), rejectsConfig(strings.ReplaceAll(late, "'", "")), isInterruptedAtTheStart} {
		story(t, vm, onNFS, set("node", "pve2"), fault, appliesQuietly, has("status", "running"))
		story(t, vm, onNFS, fault, failsInApply("does not exist"))
	}
}

func TestABindMountPreventsASnapshot(t *testing.T) {
	t.Parallel()
	const cause = "it has a bind mount or a host device"
	ofContainer := subject{"proxmox_snapshot", "", object{"vmid": 20000, "name": "before"}}
	mounted := byRoot(http.MethodPut, container.path+"/config", map[string]string{"mp0": "/srv,mp=/srv"})
	unmounted := byRoot(http.MethodPut, container.path+"/config", map[string]string{"delete": "mp0"})
	story(t, ofContainer, beside(container, stopped), mounted, planSays(cause, "mp0 is /srv"), isNotTold("its storage"), unmounted, ends)
	story(t, ofContainer, func(u *user) {
		guest := u.another(container, stopped)
		do(mounted, set("on_boot", true))(guest)
		saved := u.planAfter(guest)
		u.must(saved.Planning)
		u.finish(saved).Errors().WantContains(u.t, cause, "mp0 is /srv")
	})
}

func TestAVNetThatIsNotApplied(t *testing.T) {
	t.Parallel()
	staged := do(post("/cluster/sdn/zones", params{"zone": "lan", "type": "simple"}), post("/cluster/sdn/vnets", params{"vnet": "inner", "zone": "lan"}))
	for _, s := range []subject{vm, template, container} {
		story(t, s, staged, set("network.net0.bridge", "inner"), planSays(`VNet "inner" is not applied on node pve1`, "proxmox_sdn_apply"),
			inPVE(http.MethodPut, "/cluster/sdn", nil), later, ends)
	}
}

func TestATemplateImportsTheDiskOfAManagedVM(t *testing.T) {
	t.Parallel()
	story(t, template, beside(vm, set("storage", "local-zfs")), set("disks.scsi0", object{"storage": "local-zfs", "import_from": "local-zfs:vm-20000-disk-0"}),
		planSays("Copying a disk interrupts the running VM"), ends)
}

func TestTheDiskOfAnotherVMIsReassigned(t *testing.T) {
	t.Parallel()
	for _, owner := range []int{500, 20050} {
		volid, path := fmt.Sprintf("local-zfs:vm-%d-disk-0", owner), fmt.Sprint("/nodes/pve1/qemu/", owner)
		unused := do(stopped, apply, unmanagedVM(params{"vmid": owner, "scsi0": "local-zfs:2"}), inPVE(http.MethodPut, path+"/config", params{"delete": "scsi0"}))
		reassigned := do(post(path+"/move_disk", params{"disk": "unused0", "target-vmid": 20000, "target-disk": "unused0"}), set("disks.scsi1", object{"attach": "local-zfs:vm-20000-disk-0"}))
		for _, name := range []string{"volume", "attach"} {
			story(t, vm, unused, set("disks.scsi1."+name, volid), planSays("Reassign Owner", "set attach"), reassigned, ends)
		}
	}
}

func TestARemovedTemplateKeepsNoLinkedClone(t *testing.T) {
	t.Parallel()
	const refusal = "this plan keeps a linked clone of it"
	for name, test := range map[string]struct {
		edit      action
		isRefused bool
	}{
		"stays":       {do(), true},
		"is updated":  {set("on_boot", true), true},
		"is moved":    {set("disks.scsi0.storage", "local-lvm"), false},
		"is removed":  {remove, false},
		"is replaced": {set("replace", "auto", "template", 9000), false},
		"reinstalls":  {set("reinstall", object{}, "template", 9000), false},
	} {
		t.Run(name, func(t *testing.T) {
			story(t, template, apply, later, func(u *user) {
				clone := u.another(vm, stopped, set("template", 9100, "linked_clone", true))
				do(later, remove)(u)
				test.edit(clone)
				for _, said := range []protocol.Diagnostics{planTogether(u, clone), planTogether(clone, u)} {
					if test.isRefused {
						said.Errors().Single(u.t, refusal, "VM 20000", "full copies")
					} else {
						u.must(said)
					}
				}
				if name == "is moved" {
					apply(clone)
					apply(u)
				}
			})
		})
	}
}

func TestADataVolumeIsReplacedByASmallerOne(t *testing.T) {
	t.Parallel()
	const remedy = "add a new volume in a free slot"
	eachGuest(t, func(t *testing.T, g guest) {
		other := strings.NewReplacer("scsi1", "scsi2", "mp0", "mp1").Replace(g.disk)
		story(t, g.subject, stopped, applied(g.disk, g.data), set(g.disk+".size_gib", 1), planSays(remedy),
			set(g.disk+".size_gib", 2, other, g.data.With(t, "size_gib", 1)), func(u *user) {
				if g.data["path"] != nil {
					set(other+".path", "/small")(u)
				}
			}, apply, omit(g.disk), ends)
	})
	story(t, vm, stopped, apply, set("disks.scsi0.size_gib", 1), planSays("larger than configured"), isNotTold(remedy))
	story(t, container, stopped, apply, set("root_volume.size_gib", 1), planSays("larger than configured"), isNotTold(remedy))
}

func TestANewVMIDAdvisesABackup(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, apply, later, set("vmid", 20005), planSays("back it up, and set restore_from"), isNotTold("reinstall"))
	})
}

func TestAnUnknownVMIDIsSilentUnlessItMayReplace(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, applied("vmid", 20005), later, unknown("vmid"), announces())
	})
}

func TestTheFirstPlanListsAllMissingPrivileges(t *testing.T) {
	t.Parallel()
	auditor := func(u *user) { u.lab.Restrict(u.t, map[string]string{"/": "Sys.Audit VM.Audit Datastore.Audit"}) }
	for _, s := range []subject{vm, template, container} {
		story(t, s, auditor, set("network.net0.bridge", "vmbr0"), planSays("VM.Allocate", "VM.Config.Network", "SDN.Use on /sdn/zones/localnetwork/vmbr0"))
	}
}

func TestARequestThatIsTooLarge(t *testing.T) {
	t.Parallel()
	story(t, vm, stopped, apply, set("on_boot", true), func(u *user) {
		u.lab.InjectFault(u.t, pvelab.Fault{Method: http.MethodPut, Path: u.path + "/config", Status: http.StatusNotImplemented, Text: "for data too large"})
	}, failsInApply("at most 512 KiB"), ends)
}

func TestABackupNeedsItsContentType(t *testing.T) {
	t.Parallel()
	story(t, vm, stopped, apply, func(u *user) {
		u.lab.PlanAction(u.t, "proxmox_backup", object{"vmid": 20000, "storage": "local-zfs"}).WantContains(u.t, "does not allow backups", "backups need the content type backup")
	})
}

func TestAnEmptyKeyFileWarns(t *testing.T) {
	t.Parallel()
	const warning, key = "The SSH keys are empty", "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA me"
	for at, s := range map[string]subject{"cloud_init.ssh_keys": vm, "seed.ssh_keys": vm, "ssh_keys": container} {
		story(t, s, set(at, list{""}), planSays(warning), set(at, list{"# nobody\r\n", "\n"}), planSays(warning),
			set(at, list{key, ""}), isNotTold(warning), set(at, list{}), isNotTold(warning))
	}
}

func TestARestartOnABridgeThatHasBecomeVLANAware(t *testing.T) {
	t.Parallel()
	const warning = "has no network after the restart"
	bridge := subject{"proxmox_network_interface", "", object{"node": "pve1", "name": "vmbr5", "bridge": object{"ports": list{"eth1"}}}}
	for resource, edit := range map[*subject]action{&vm: set("memory.mib", 4096), &container: set("console.tty_count", 4)} {
		story(t, *resource, func(u *user) {
			protocol.Must(u.t, u.lab.Faults().PlugNIC("pve1", "eth1"))
			network := u.another(bridge)
			do(onPort("vmbr5", "vlan"), applied("reboot", "auto"), later, edit)(u)
			do(set("bridge.vlan_aware", true), planSays("no network after their next start"))(network)
			isNotTold(warning)(u)
			apply(network)
			do(planSays(warning, "ip link delete eth1.20"), inPVE(http.MethodPost, "status/stop", nil), inPVE(http.MethodPost, "status/start", nil), later, isNotTold(warning))(u)
		})
	}
}

func TestAnObjectWarnsOnlyOfGuestsThatStayOnIt(t *testing.T) {
	t.Parallel()
	const warning = "may lose their gateway"
	subnet := subject{"proxmox_sdn_subnet", "", object{"vnet": "inner", "cidr": "10.30.0.0/24"}}
	story(t, subnet, withVNet(), apply, beside(template, set("network.net0.bridge", "inner")), later, remove, isNotTold(warning), func(u *user) {
		guest := u.another(vm, stopped, set("network.net0.bridge", "inner"))
		later(u)
		u.planAfter(guest).Planning.Single(u.t, warning, ": 20000 (web).")
		set("network.net0.bridge", "vmbr0")(guest)
		if said := u.planAfter(guest).Planning; len(said) > 0 {
			u.t.Error(said)
		}
	})
}
