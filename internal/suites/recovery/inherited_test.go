package recovery_test

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const twoDrives = "the VM also has a cloud-init drive"

func onLab(t *testing.T, test func(*testing.T, *protocol.Lab)) {
	t.Helper()
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) { test(t, newLab(t, "full")) })
}

func cloneWith(more object) object {
	config := object{"name": "a", "vmid": 20010, "template": 9000}
	maps.Copy(config, more)
	return config
}

func seedIn(slot string) object {
	return object{"seed": object{"storage": "seeds", "slot": slot, "user": "ops"}}
}

// wantCloudInitDrive checks whether VM 20010 has Proxmox VE's drive, and its volume.
func wantCloudInitDrive(t *testing.T, lab *protocol.Lab, want bool) {
	t.Helper()
	config, volumes := configOf(t, lab, "vm", 20010), volumesOn(t, lab, "shared-nfs", "images")
	delete(config, "description") // The record of an update names the drive that it has replaced.
	if strings.Contains(fmt.Sprint(config), "20010-cloudinit") != want || strings.Contains(fmt.Sprint(volumes), "20010-cloudinit") != want {
		t.Errorf("want a cloud-init drive: %t, got %v and %v", want, config, volumes)
	}
}

func TestSeedReplacesInheritedCloudInitDrive(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		do(t, lab, "PUT", "/nodes/pve1/qemu/9000/config", "ipconfig0", "ip=10.0.0.5/24", "protection", "1")
		inDrive := func(more object) object {
			image := object{"storage": "seeds", "node": "pve1", "user_data": "#cloud-config\n"}
			maps.Copy(image, more)
			return object{"cdrom": object{"ide0": object{"volume_id": create(t, lab, "seed_iso", image).State["volume_id"]}}}
		}
		shared, vm := inDrive(nil), lab.Manage(t, "proxmox_vm")
		config := cloneWith(object{"protection": false})
		settle(t, vm, protocol.Create, config)
		backup := backUp(t, lab)
		vm.Run(t, step{})

		for name, test := range map[string]struct {
			more         object
			unknown      []string
			keeps, warns bool
		}{
			"another slot":       {more: seedIn("scsi1")},
			"unknown slot":       {more: seedIn("scsi1"), unknown: []string{"seed.slot"}},
			"shared seed":        {more: shared},
			"unknown image":      {more: shared, unknown: []string{`cdrom["ide0"].volume_id`}},
			"restore":            {more: seedIn("scsi1").With(t, "restore_from", backup)},
			"restore and shared": {more: shared.With(t, "restore_from", backup)},
			"another label":      {more: inDrive(object{"label": "other"}), keeps: true},
			"cloud_init":         {more: shared.With(t, "cloud_init.user", "ops"), keeps: true, warns: true},
		} {
			t.Log(name)
			config := cloneWith(test.more).With(t, "protection", false)
			saved := vm.Run(t, step{Config: config, Unknown: test.unknown})
			if len(saved.Diagnostics().Errors()) > 0 || saved.Planning.Contains(twoDrives) != test.warns {
				t.Fatal(saved.Diagnostics())
			}
			wantCloudInitDrive(t, lab, test.keeps)
			next := vm.Run(t, step{Config: config})
			if next.Verb != protocol.NoOp || next.Planning.Contains(twoDrives) {
				t.Error(next.Verb, next.Planning)
			}
			vm.Run(t, step{})
		}
	})
}

func TestExistingVMWithTwoSeedDrives(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		for _, power := range []string{"running", "stopped"} {
			vm, config := create(t, lab, "vm", cloneWith(object{"power": power})), cloneWith(seedIn("scsi1")).With(t, "power", power)
			vm.Run(t, step{Config: config}).Planning.WantContains(t, twoDrives)
			next := vm.Run(t, step{Config: config})
			next.Planning.WantContains(t, twoDrives, `add ide2 = { volume_id = "none" } to cdrom`)
			if wantCloudInitDrive(t, lab, true); next.Verb != protocol.NoOp {
				t.Errorf("the plan is %s", next.Verb)
			}
			config = config.With(t, `cdrom["ide2"].volume_id`, "none")
			wantWithout(t, settle(t, vm, protocol.Update, config).Diagnostics(), twoDrives)
			wantCloudInitDrive(t, lab, false)
			wantWithout(t, vm.Run(t, step{Config: config}).Planning, twoDrives)
			vm.Run(t, step{})
		}
	})
}

// cloning has the privileges for a clone with a seed, except the one for cloud-init drives.
const cloning = "VM.Allocate VM.Audit VM.Clone VM.PowerMgmt VM.Config.CDROM VM.Config.Disk VM.Config.Options VM.Config.Network VM.Config.HWType SDN.Use Pool.Audit Sys.Audit"

func TestTokenThatCannotRemoveTheCloudInitDrive(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		const all = cloning + " Datastore.Audit Datastore.Allocate Datastore.AllocateSpace Datastore.AllocateTemplate"
		lab.Restrict(t, map[string]string{"/": all})
		vm, config := lab.Manage(t, "proxmox_vm"), cloneWith(seedIn("scsi1"))
		settle(t, vm, protocol.Create, config).Planning.WantContains(t, twoDrives, "Grant the token VM.Config.Cloudinit")
		wantCloudInitDrive(t, lab, true)
		vm.Run(t, step{})
		wantRejected(t, vm, step{Config: config.With(t, "drop_inherited", []any{"cloud_init"})}, "VM.Config.Cloudinit")

		roles, _ := do(t, lab, "GET", "/access/roles").([]any)
		for _, each := range roles {
			if role, _ := each.(map[string]any); fmt.Sprint(role["special"]) != "1" {
				do(t, lab, "PUT", fmt.Sprint("/access/roles/", role["roleid"]), "privs", "VM.Config.Cloudinit", "append", "1")
			}
		}
		wantWithout(t, settle(t, vm, protocol.Create, config).Diagnostics(), twoDrives)
		wantCloudInitDrive(t, lab, false)
	})
}

func TestInheritedImageThatIsGone(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		const image, missing = "local:iso/packer.iso", "an inherited ISO image is missing"
		protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", image, []byte("image")))
		do(t, lab, "PUT", "/nodes/pve1/qemu/9000/config", "ide0", image+",media=cdrom")
		vm := lab.Manage(t, "proxmox_vm")
		wantWithout(t, settle(t, vm, protocol.Create, cloneWith(nil)).Diagnostics(), missing)
		restored := cloneWith(object{"restore_from": backUp(t, lab)})
		vm.Run(t, step{})
		protocol.Must(t, lab.Hand.DeleteImage(t.Context(), "pve1", image))

		for _, config := range []object{cloneWith(nil), restored} {
			wantRejected(t, vm, step{Config: config}, missing, `add ide0 = { volume_id = "none" } to cdrom`)
			vm.Run(t, step{Config: config.With(t, "power", "stopped")}).Planning.Without(inheritsBackups).Single(t, missing)
			if err := lab.Hand.Power(t.Context(), 20010, "start"); err == nil {
				t.Error("the VM starts without its image")
			}
			emptied := config.With(t, `cdrom["ide0"].volume_id`, "none").With(t, "power", "running")
			settle(t, vm, protocol.Update, emptied)
			vm.Run(t, step{})
			wantWithout(t, settle(t, vm, protocol.Create, emptied).Diagnostics(), missing)
			vm.Run(t, step{})
			wantWithout(t, settle(t, vm, protocol.Create, config.With(t, "drop_inherited", []any{"ide0"})).Diagnostics(), missing)
			vm.Run(t, step{})
		}

		mend := lab.InjectFault(t, pvelab.Fault{Method: "GET", Path: ".*/storage/local/content", Status: 500, Text: "out of order", Times: -1})
		lab.Restart(t)
		vm.Save(t, step{Config: cloneWith(nil)}).Planning.Without("may inherit the backups").Single(t, "could not be made", "whether the inherited ISO image "+image+" exists", "out of order")
		mend()
		wantRejected(t, vm, step{Config: cloneWith(nil)}, missing)

		lab.Restrict(t, map[string]string{"/": cloning, "/storage/shared-nfs": "Datastore.Audit Datastore.AllocateSpace"})
		saved := vm.Save(t, step{Config: cloneWith(nil)})
		if wantWithout(t, saved.Planning, missing, "could not be made"); saved.Verb != protocol.Create {
			t.Error(saved.Planning)
		}
	})
}

func TestInheritedSnippetThatIsGone(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		const gone, missing = "local:snippets/vendor.yaml", "an inherited snippet is missing"
		do(t, lab, "PUT", "/nodes/pve1/qemu/9000/config", "cicustom", "user="+gone)
		vm := lab.Manage(t, "proxmox_vm")
		wantWithout(t, vm.Save(t, step{Config: cloneWith(nil)}).Planning, missing)
		do(t, lab, "DELETE", "/nodes/pve1/storage/local/content/"+gone)

		saved := vm.Run(t, step{Config: cloneWith(nil)})
		saved.Planning.Single(t, missing, gone, "set cloud_init.custom.user")
		saved.Applying.Errors().WantContains(t, "does not exist")
		wantWithout(t, settle(t, vm, protocol.Replace, cloneWith(nil).With(t, "cloud_init.custom.user", "local:snippets/user.yaml")).Diagnostics(), missing)
		vm.Run(t, step{})
		wantWithout(t, settle(t, vm, protocol.Create, cloneWith(seedIn("scsi1"))).Diagnostics(), missing)
	})
}

func TestCopyWithItsOwnDataEjectsTheOriginalsSeed(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		original := create(t, lab, "vm", cloneWith(seedIn("ide2")))
		seed, _ := original.State.Get(t, "seed.volume_id").(string)
		shared := create(t, lab, "seed_iso", object{"storage": "seeds", "node": "pve1", "user_data": "#cloud-config\n"}).State["volume_id"]
		restored := object{"name": "copy", "vmid": 20011, "restore_from": backUp(t, lab), "power": "stopped"}
		for name, config := range map[string]object{
			"nothing":     restored,
			"shared seed": restored.With(t, `cdrom["ide0"].volume_id`, shared),
			"cloud_init":  restored.With(t, "cloud_init.user", "ops"),
		} {
			copied := create(t, lab, "vm", config)
			if drives := fmt.Sprint(configOf(t, lab, "vm", 20011)); strings.Contains(drives, seed) != (name == "nothing") {
				t.Errorf("with %s, the copy has %s; the original's seed is %s", name, drives, seed)
			}
			copied.Run(t, step{})
		}
	})
}

func TestClonesInheritOneAddress(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		do(t, lab, "PUT", "/nodes/pve1/qemu/9000/config", "ipconfig0", "ip=10.0.0.5/24")
		first, second := create(t, lab, "vm", cloneWith(nil)), lab.Manage(t, "proxmox_vm")
		plan := func(config object) *protocol.Saved {
			lab.Restart(t)
			first.Save(t, step{Config: cloneWith(nil)})
			return second.Save(t, step{Config: config})
		}
		config := cloneWith(object{"name": "b", "vmid": 20011})
		wantWithout(t, plan(config.With(t, `cloud_init.interfaces["net0"].ipv4.address`, "10.0.0.6/24")).Planning, sameAddress)
		plan(config).Planning.Single(t, sameAddress, "10.0.0.5")

		lab.Restart(t)
		lab.Manage(t, "proxmox_vm").Save(t, step{Config: cloneWith(object{"name": "c", "vmid": 20012})})
		saved := second.Save(t, step{Config: config})
		saved.Planning.Single(t, sameAddress, "10.0.0.5")
		saved.Apply(t)
		if a, b := configOf(t, lab, "vm", 20010)["ipconfig0"], configOf(t, lab, "vm", 20011)["ipconfig0"]; a != b {
			t.Errorf("the clones have %q and %q", a, b)
		}

		do(t, lab, "PUT", "/nodes/pve1/qemu/9000/config", "cicustom", "network=local:snippets/network.yaml")
		lab.Restart(t)
		first.Save(t, step{Config: cloneWith(nil)})
		wantWithout(t, lab.Manage(t, "proxmox_vm").Save(t, step{Config: cloneWith(object{"name": "c", "vmid": 20012})}).Planning, sameAddress)
	})
}

func TestInheritedHotplugWithoutDisks(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		do(t, lab, "PUT", "/nodes/pve1/qemu/9000/config", "hotplug", "network,usb")
		for _, isRefreshed := range []bool{true, false} {
			vm := create(t, lab, "vm", cloneWith(object{"disks": object{"scsi1": object{"size_gib": 1}}}))
			config := cloneWith(nil)
			saved := vm.Run(t, step{Config: config, NoRefresh: !isRefreshed})
			planned := saved.After.At(t, "devices")
			if len(saved.Diagnostics().Errors()) > 0 || planned["scsi1_until_reboot"] == nil || planned["unused0"] != nil {
				t.Fatalf("the planned devices are %v: %s", planned, saved.Diagnostics())
			}
			applied := vm.State.At(t, "devices")
			vm.WantSettled(t, step{Config: config})
			if changes := protocol.Differences(applied, vm.State.At(t, "devices")); len(changes) > 0 || configOf(t, lab, "vm", 20010)["unused0"] != "" {
				t.Errorf("the refresh finds %v in %v", changes, configOf(t, lab, "vm", 20010))
			}
			protocol.Must(t, lab.Hand.Power(t.Context(), 20010, "stop"))
			protocol.Must(t, lab.Hand.Destroy(t.Context(), 20010))
		}
	})
}

func TestPlanTellsARestartFromNone(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		config := cloneWith(object{"reboot": "auto"})
		vm := create(t, lab, "vm", config)
		change := func(at string, to any) (shown protocol.Diagnostics, wasRestarted bool) {
			time.Sleep(time.Minute)
			config = config.With(t, at, to)
			shown = settle(t, vm, protocol.Update, config).Planning
			status, _ := do(t, lab, "GET", "/nodes/pve1/qemu/20010/status/current").(map[string]any)
			uptime, err := strconv.ParseFloat(fmt.Sprint(status["uptime"]), 64)
			protocol.Must(t, err)
			return shown, uptime < time.Minute.Seconds()
		}
		if shown, wasRestarted := change(`disks["scsi1"].size_gib`, 1); wasRestarted || len(shown) > 0 {
			t.Errorf("a new disk restarts the VM: %t, with %s", wasRestarted, shown)
		}
		shown, wasRestarted := change("memory.mib", 4096)
		if shown.Single(t, "is restarted by this apply", "memory"); !wasRestarted {
			t.Error("more memory does not restart the VM")
		}
	})
}

// Each case changes a running clone with reboot = "auto", and ends with an empty plan.
func TestRestartFollowsInheritedValues(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		inherits []string
		change   object
		want     string
	}{
		"hot-plugged memory":    {inherits: []string{"hotplug", "memory", "numa", "1", "memory", "2048"}, change: object{"memory": object{"mib": 4096}}},
		"a balloon":             {inherits: []string{"memory", "2048"}, change: object{"memory": object{"balloon_mib": 1024}}},
		"the inherited cores":   {inherits: []string{"cores", "2"}, change: object{"cpu": object{"cores": 2}}},
		"an option of agent":    {inherits: []string{"agent", "1"}, change: object{"agent": object{"fstrim_cloned_disks": true}}},
		"other cores":           {inherits: []string{"cores", "2"}, change: object{"cpu": object{"cores": 3}}, want: "is restarted by this apply"},
		"a drive that can boot": {inherits: []string{"boot", "order=scsi0"}, change: object{"cdrom": object{"scsi4": object{"volume_id": "none"}}}},
	} {
		t.Run(name, func(t *testing.T) {
			onLab(t, func(t *testing.T, lab *protocol.Lab) {
				do(t, lab, "PUT", "/nodes/pve1/qemu/9000/config", test.inherits...)
				config := cloneWith(object{"reboot": "auto"})
				vm := create(t, lab, "vm", config)
				maps.Copy(config, test.change)
				if saved := settle(t, vm, protocol.Update, config); test.want != "" {
					saved.Planning.Single(t, test.want)
				} else if shown := saved.Diagnostics(); len(shown) > 0 {
					t.Error(shown)
				}
			})
		})
	}
}

func TestContainerKeepsNet10UntilItsNextStart(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		config := containerOn("local-lvm").With(t, "power", "running")
		ct := create(t, lab, "container", config.With(t, `network["net10"]`, object{"name": "eth10", "bridge": "vmbr0"}))
		ct.Run(t, step{Config: config}).Planning.WantContains(t, "pending until")
		ct.State.Want(t, object{"reboot_required": []any{"net10"}})
	})
}

func TestPendingNetworkChangeThatIsTakenBackIsSilent(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		do(t, lab, "PUT", "/nodes/pve1/qemu/9000/config", "hotplug", "disk")
		config := cloneWith(object{"network": object{"net0": object{"bridge": "vmbr0"}}})
		vm := create(t, lab, "vm", config)
		vm.Run(t, step{Config: config.With(t, `network["net0"].mtu`, 1400)}).Planning.WantContains(t, "pending until")
		if shown := settle(t, vm, protocol.Update, config).Diagnostics(); len(shown) > 0 {
			t.Error(shown)
		}
	})
}

func TestPendingChangeThatIsTakenBackIsSilent(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		config := cloneWith(object{"cpu": object{"cores": 2}})
		vm := create(t, lab, "vm", config)
		vm.Run(t, step{Config: config.With(t, "cpu.cores", 4)}).Planning.WantContains(t, "pending until")
		if shown := settle(t, vm, protocol.Update, config).Diagnostics(); len(shown) > 0 {
			t.Error(shown)
		}
		if pending := fmt.Sprint(do(t, lab, "GET", "/nodes/pve1/qemu/20010/pending")); strings.Contains(pending, "pending:") {
			t.Error(pending)
		}
	})
}
