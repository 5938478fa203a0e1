package arm

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// eachWay tests an ARM VM on an ARM node, and emulated on an x86 node. own is what makes it an ARM VM.
func eachWay(t *testing.T, test func(t *testing.T, c cluster, own o)) {
	t.Helper()
	for name, own := range map[string]o{"native": {"node": "pve3"}, "emulated": emulated} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newCluster(t, "pve3"), own)
		})
	}
}

func (c cluster) wantDrive(guest *protocol.Resource, slot, medium string) {
	c.t.Helper()
	if keys := c.keys(guest); !strings.Contains(keys[slot], medium) {
		c.t.Errorf("want %s in %s, got %v", medium, slot, keys)
	}
}

func TestReadmeVMOnAnARMNode(t *testing.T) {
	t.Parallel()
	c := cluster{newLab(t, pvelab.Options{ARMNodes: []string{"pve1"}}), t}
	vm := c.create("proxmox_vm", with(clone, o{
		"memory": o{"mib": 2048}, "disks": o{"scsi0": o{"size_gib": 20}}, "wait_for": "agent",
		"cloud_init": o{"user": "ops", "interfaces": o{"net0": o{"ipv4": o{"method": "dhcp"}}}},
	}))
	c.wantDrive(vm, "scsi2", "cloudinit")
}

func TestVMFromAnImageWithASeed(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c cluster, own o) {
		config := with(armVM, seed, own, o{"wait_for": "cloud-init"})
		vm := c.create("proxmox_vm", config)
		c.wantDrive(vm, "scsi30", ":iso/")

		c.apply(vm, with(config, o{"bios": "ovmf"}))
		c.apply(vm, config)
		if keys := c.keys(vm); keys["bios"] != "ovmf" || len(vm.State["reboot_required"].([]any)) > 0 {
			t.Errorf("spelling out the firmware has changed the VM: %v", keys)
		}
	})
}

func TestClonesOfATemplateFromAnImage(t *testing.T) {
	t.Parallel()
	eachWay(t, func(_ *testing.T, c cluster, own o) {
		template := c.create("proxmox_template", with(fromImage(armImage), own, o{
			"cloud_init": o{}, "customize": o{"storage": "seeds", "user_data": "#cloud-config\npackages: [git]\n"},
		}))
		c.wantDrive(template, "scsi30", "cloudinit")
		vm := c.create("proxmox_vm", with(clone, seed, o{"template": vmidOf(template), "node": template.State["node"], "wait_for": "cloud-init"}))
		c.wantDrive(vm, "scsi30", ":iso/")
	})
}

// The state has no inherited architecture, yet the plan has to list the slot in devices.
func TestDriveThatIsAddedToAClone(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for medium, added := range map[string]o{":iso/": seed, "cloudinit": {"cloud_init": o{"user": "ops"}}} {
		t.Run(strings.Trim(medium, ":/"), func(t *testing.T) {
			t.Parallel()
			eachWay(t, func(t *testing.T, c cluster, own o) {
				template := c.create("proxmox_template", with(fromImage(armImage), own))
				config := with(clone, o{"template": vmidOf(template), "node": template.State["node"], "power": "stopped"})
				vm := c.create("proxmox_vm", config)
				c.apply(vm, with(config, added, o{"power": "running"}))
				c.wantDrive(vm, "scsi30", medium)
				if _, isListed := vm.State.At(t, "devices")["scsi30"]; !isListed {
					t.Errorf("devices is %v", vm.State["devices"])
				}
			})
		})
	}
}

func TestX86VMOnAnARMNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "pve1")
	vm := c.create("proxmox_vm", with(fromImage(x86Image), quickStop, seed, o{"vmid": 20000, "architecture": "x86_64", "efi_disk": nil}))
	c.wantDrive(vm, "ide2", ":iso/")
	if bios := c.keys(vm)["bios"]; bios != "" {
		t.Errorf("bios is %s", bios)
	}
}

// Earlier releases have put the seed of an ARM VM into ide2.
func TestExistingVMKeepsItsSlot(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	config := with(fromImage(x86Image), seed, o{"vmid": 20000, "bios": "ovmf", "power": "stopped"})
	vm := c.create("proxmox_vm", config)
	protocol.Must(t, c.Faults().SetArchitecture("pve1", "aarch64"))
	vm.WantSettled(t, protocol.Step{Config: config})
	c.apply(vm, with(config, o{"seed": o{"storage": "shared-nfs", "user_data": "#cloud-config\npackages: [vim]\n"}}))
	c.wantDrive(vm, "ide2", ":iso/")

	_, err := c.Do("PUT", "/nodes/pve1/qemu/20000/config", map[string]string{"delete": "vmgenid,cpu"}) // A VM that is created on ARM gets neither.
	protocol.Must(t, err)
	running := with(config, quickStop, o{"power": "running"})
	c.refuses(vm, running, "cannot have IDE drives", "seed.slot", "qm set VMID --delete ide2")
	moved := with(running, o{"seed": with(seed["seed"].(o), o{"slot": "scsi30"})})
	c.refuses(vm, moved, "qm set VMID --delete ide2")
	protocol.Must(t, c.Hand.Configure(t.Context(), 20000, byhand.Params{"delete": "ide2"}))
	c.apply(vm, moved)
	c.wantDrive(vm, "scsi30", ":iso/")
	vm.State.Want(t, o{"status": "running"})
}

func TestInheritedIDEDrive(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, "pve1")
	protocol.Must(t, c.Hand.Configure(t.Context(), 9000, byhand.Params{"delete": "scsi2"}))
	protocol.Must(t, c.Hand.Configure(t.Context(), 9000, byhand.Params{"ide2": "shared-nfs:cloudinit"}))
	c.refuses(c.Manage(t, "proxmox_vm"), clone, "cannot have IDE drives", "cloud_init.drive_slot", "add ide2 to drop_inherited")
	for i, remedy := range []o{{"cloud_init": o{"drive_slot": "scsi1"}}, {"drop_inherited": list{"ide2"}}, seed} {
		c.create("proxmox_vm", with(clone, remedy, o{"vmid": 20000 + i, "name": "web" + strings.Repeat("x", i)}))
	}
}

func TestDefaultsAreReported(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	eachWay(t, func(t *testing.T, c cluster, own o) {
		config := with(armVM, own)
		vm, isNative := c.create("proxmox_vm", config), own["architecture"] == nil
		model := map[bool]string{true: "host", false: "max"}[isNative]
		read, diagnostics := c.ReadDataSource(t, "proxmox_vm", o{"vmid": 20000})
		if len(diagnostics) > 0 || read.Get(t, "cpu.type") != model || read.Get(t, "vga.type") != "virtio" || read["kvm"] != isNative {
			t.Errorf("got the CPU %v, the display %v and kvm = %v: %s", read.Get(t, "cpu.type"), read.Get(t, "vga.type"), read["kvm"], diagnostics)
		}

		c.apply(vm, with(config, o{"machine": o{"type": "virt"}}))
		if pending := vm.State["reboot_required"].([]any); len(pending) > 0 {
			t.Errorf("a default that is spelled out leaves %v pending", pending)
		}
		// std is the default only on x86, so it has to be written.
		c.apply(vm, with(config, o{"vga": o{"type": "std"}, "cpu": o{"type": "cortex-a57"}, "power": "stopped"}))
		if vga := c.keys(vm)["vga"]; vga != "std" {
			t.Errorf("vga is %q", vga)
		}
		c.apply(vm, with(config, o{"power": "stopped"}))
		vm.State.At(t, "reverted").Want(t, o{"cpu.type": model, "vga.type": "virtio"})
	})
}

func TestNodesReportTheirArchitecture(t *testing.T) {
	t.Parallel()
	for version, want := range map[string]o{"9.2": {"pve1": "x86_64", "pve2": "aarch64", "pve3": "aarch64"}, "8.4": {"pve1": nil, "pve2": nil, "pve3": nil}} {
		c := newLab(t, pvelab.Options{Version: version, ARMNodes: []string{"pve2", "pve3"}})
		protocol.Must(t, c.Faults().NodeOffline("pve3"))
		c.Restrict(t, map[string]string{"/vms": "VM.Audit"})
		all, diagnostics := c.ReadDataSource(t, "proxmox_nodes", o{})
		for node, architecture := range want {
			one, _ := c.ReadDataSource(t, "proxmox_node", o{"name": node})
			if listed := all.At(t, "nodes", node)["architecture"]; listed != architecture || one["architecture"] != architecture {
				t.Errorf("%s on %s is %v and %v, want %v: %s", node, version, listed, one["architecture"], architecture, diagnostics)
			}
		}
	}
}

// Unofficial builds of PVE 8 run on ARM, and do not report that.
func TestUnknownArchitectureIsNotX86(t *testing.T) {
	t.Parallel()
	c := newClusterOf(t, pvelab.Options{Version: "8.4", ARMNodes: []string{"pve1"}})
	c.create("proxmox_vm", with(armVM, emulated, o{"kvm": true, "cpu": o{"type": "host"}}))
	c.create("proxmox_vm", with(armVM, o{"vmid": 20001, "name": "db", "bios": "ovmf", "machine": o{"type": "virt"}}))
	c.create("proxmox_container", with(container, o{"vmid": 20002, "hostname": "ct", "template": armTemplate}))
}

func TestPlansShareOneListOfResources(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "pve1")
	c.Restart(t)
	c.Counters().Reset()
	for vmid := 20000; vmid < 20005; vmid++ {
		if plan, diagnostics := c.Manage(t, "proxmox_vm").Plan(t, with(armVM, seed, o{"vmid": vmid})); plan == nil {
			t.Fatal(diagnostics)
		}
	}
	if calls := c.Counters().Snapshot().Requests["GET /cluster/resources"]; calls != 1 {
		t.Errorf("got %d lists", calls)
	}
}

func TestVolumeOnAnARMNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "pve1")
	volume, config := c.Manage(t, "proxmox_volume"), o{"name": "data", "storage": "local-zfs", "size_gib": 2}
	if diagnostics := volume.Apply(t, config); len(diagnostics) > 0 {
		t.Fatal(diagnostics)
	}
	volume.WantSettled(t, protocol.Step{Config: config})
}

func TestReinstallOnAnARMNode(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, "pve1")
	config := with(clone, seed, o{"reinstall": o{"trigger": "1"}, "wait_for": "agent"})
	vm := c.create("proxmox_vm", config)
	c.apply(vm, with(config, o{"reinstall": o{"trigger": "2"}})).WantContains(t, "is reinstalled")

	x86 := c.create("proxmox_template", with(fromImage(x86Image), o{"name": "x86", "node": "pve2"}))
	c.refuses(vm, with(config, o{"template": vmidOf(x86)}), "is for x86_64, but the VM on pve1 is an aarch64 VM")
}

func TestReinstallWithoutAFreeSATASlot(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, drives := newCluster(t, "pve1"), o{}
	for _, slot := range []string{"sata0", "sata1", "sata2", "sata3", "sata4", "sata5"} {
		drives[slot] = o{"volume_id": "none"}
	}
	config := with(clone, o{"cdrom": drives, "reinstall": o{"trigger": "1"}})
	vm := c.create("proxmox_vm", config)
	c.apply(vm, with(config, o{"reinstall": o{"trigger": "2"}})).WantContains(t, "cannot start while its reinstall copies the disks")
	vm.State.Want(t, o{"status": "running"})
}

func TestNodesAreListedWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := newLab(t, pvelab.Options{})
	protocol.Must(t, c.Faults().NodeOffline("pve2"))
	protocol.Must(t, c.Faults().NodeOffline("pve3"))
	c.Restart(t)
	all, diagnostics := c.ReadDataSource(t, "proxmox_nodes", o{})
	if len(diagnostics.Errors()) > 0 || all.At(t, "nodes", "pve2")["status"] != "offline" {
		t.Errorf("got %v: %s", all, diagnostics)
	}
}

// Earlier releases have generated the defaults of x86 for an imported ARM VM.
func TestDefaultsOfX86InTheConfiguration(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "pve1")
	vm := c.create("proxmox_vm", armVM)
	c.refuses(vm, with(armVM, o{"cpu": o{"type": "kvm64"}, "kvm": true}), "Remove cpu.type to keep")
	c.apply(vm, with(armVM, o{"kvm": true}))
	if keys := c.keys(vm); keys["cpu"] != "" || keys["kvm"] != "" || len(vm.State["reboot_required"].([]any)) > 0 {
		t.Errorf("the VM has changed: %v", keys)
	}
}
