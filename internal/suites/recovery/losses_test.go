package recovery_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const notRestored = "does not bring back some volumes"

func wantWithout(t *testing.T, diagnostics protocol.Diagnostics, words ...string) {
	t.Helper()
	for _, each := range words {
		if diagnostics.Contains(each) {
			t.Errorf("want no %q, got: %s", each, diagnostics)
		}
	}
}

// eachKind runs a test with the configuration of a stopped VM, and of such a container.
func eachKind(t *testing.T, test func(t *testing.T, lab *protocol.Lab, kind string, config object)) {
	t.Helper()
	for kind, config := range map[string]object{"vm": vmOn("local-lvm"), "container": containerOn("local-lvm")} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) { test(t, newLab(t, "full"), kind, config.With(t, "vmid", 20010)) })
		})
	}
}

var apiOf = map[string]string{"vm": "/nodes/pve1/qemu/", "container": "/nodes/pve1/lxc/"}

func configOf(t *testing.T, lab *protocol.Lab, kind string, vmid int) map[string]string {
	t.Helper()
	values, _ := do(t, lab, "GET", apiOf[kind]+strconv.Itoa(vmid)+"/config").(map[string]any)
	config := map[string]string{}
	for key, value := range values {
		config[key] = fmt.Sprint(value)
	}
	return config
}

func TestRecoveryWarnsOnlyOfWhatItDoesNotRestore(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, lab *protocol.Lab, kind string, config object) {
		name, kept, lost := "disks", "scsi1", "scsi2"
		if kind == "container" {
			name, kept, lost = "mount_points", "mp1", "mp2"
		}
		for _, slot := range []string{kept, lost} {
			volume := object{"size_gib": 1, "storage": "local-lvm", "backup": slot == kept}
			if kind == "container" {
				volume["path"] = "/" + slot
			}
			config = config.With(t, fmt.Sprintf("%s[%q]", name, slot), volume)
		}
		guest, otherConfig := createRestored(t, lab, kind, config), object{"name": "other", "vmid": 20020, "template": 9000, "power": "stopped"}
		other := create(t, lab, "vm", otherConfig)
		do(t, lab, "POST", apiOf[kind]+"20010/firewall/rules", "type", "in", "action", "ACCEPT")
		config["restore_from"] = backUp(t, lab)

		for _, how := range []string{"restore_from", "-replace", "tainted"} {
			guest.Tainted = how == "tainted"
			lab.Restart(t)
			saved := guest.Save(t, step{Config: config, Replace: how == "-replace"})
			shown := slices.Concat(saved.Planning, other.Save(t, step{Config: otherConfig}).Planning) // A later plan shows the deferred warnings.
			shown.Single(t, notRestored, lost+": local-lvm:")
			wantWithout(t, shown, kept+":", "firewall")

			lab.Restart(t)
			if errors := saved.Apply(t).Errors(); saved.Verb != protocol.Replace || len(errors) > 0 {
				t.Fatalf("%s: %s %s", how, saved.Verb, errors)
			}
			if rules, _ := do(t, lab, "GET", apiOf[kind]+"20010/firewall/rules").([]any); len(rules) != 1 || configOf(t, lab, kind, 20010)[kept] == "" {
				t.Errorf("%s: the guest has the rules %v and %v", how, rules, configOf(t, lab, kind, 20010))
			}
			guest.WantSettled(t, step{Config: config})
		}

		copied := config.With(t, "vmid", 20011).With(t, map[string]string{"vm": "name", "container": "hostname"}[kind], "copy")
		drill := lab.Manage(t, "proxmox_"+kind)
		settle(t, drill, protocol.Create, copied).Planning.Single(t, "The backup has no data for "+lost+".")
		drill.Tainted = true
		drill.Run(t, step{Config: copied}).Planning.WantContains(t, "has data disks", kept+": local-lvm:", "only what is in its backup")
	})
}

// recoverWithVolume recovers VM 20010 with a proxmox_volume, and returns the backup's copy of that volume.
func recoverWithVolume(t *testing.T, lab *protocol.Lab, storage string) (vm *protocol.Resource, config object, copied string) {
	t.Helper()
	volume := create(t, lab, "volume", object{"name": "data", "storage": storage, "size_gib": 1})
	config = vmOn(storage).With(t, "vmid", 20010).With(t, `disks["scsi1"].volume`, volume.State["volume_id"]).With(t, `disks["scsi3"].size_gib`, 1)
	vm = create(t, lab, "vm", config)
	config["restore_from"], vm.Tainted = backUp(t, lab), true
	settle(t, vm, protocol.Replace, config).Planning.Single(t, "A proxmox_volume is not restored", "deleted with the VM")
	return vm, config, configOf(t, lab, "vm", 20010)["unused0"]
}

func TestCopyOfVolumeGoesWithItsVM(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t, "full")
		vm, config, copied := recoverWithVolume(t, lab, "local-lvm")
		config["description"] = "updated"
		settle(t, vm, protocol.Update, config)
		before := volumesOn(t, lab, "local-lvm", "images")
		if !slices.Contains(before, copied) {
			t.Fatalf("the update has deleted %q", copied)
		}

		for _, isTainted := range []bool{false, true} {
			vm.Tainted = isTainted
			if saved := vm.Run(t, step{Config: config, Replace: true}); saved.Verb != protocol.Replace || len(saved.Diagnostics().Errors()) > 0 {
				t.Fatal(saved.Verb, saved.Diagnostics())
			} else if isTainted {
				saved.Planning.WantContains(t, notRestored, "unused0: "+copied)
			}
			vm.WantSettled(t, step{Config: config})
		}
		if after := volumesOn(t, lab, "local-lvm", "images"); !slices.Equal(after, before) {
			t.Errorf("the volumes are %v, want %v", after, before)
		}
		destroyed := vm.Run(t, step{})
		destroyed.Planning.WantContains(t, "unused0: "+copied)
		if slices.Contains(volumesOn(t, lab, "local-lvm", "images"), copied) {
			t.Errorf("%s is left: %s", copied, destroyed.Diagnostics())
		}
	})
}

// ZFS lists no creation time, so a later disk of the same size cannot be told from the copy.
func TestCopyOnZFSIsLeftToTheUser(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		vm, config, copied := recoverWithVolume(t, lab, "local-zfs")
		for _, edit := range [][]string{{"delete", "unused0"}, {"scsi5", "local-zfs:1"}, {"delete", "scsi5"}} {
			do(t, lab, "PUT", "/nodes/pve1/qemu/20010/config", edit...)
		}
		wantRejected(t, vm, step{}, "disks that are not configured", "unused0="+copied)
		vm.DestroyUnplanned(t).Errors().WantContains(t, copied)

		do(t, lab, "PUT", "/nodes/pve1/qemu/20010/config", "delete", "unused0")
		if saved := vm.Run(t, step{Config: config, Replace: true}); saved.Verb != protocol.Replace || len(saved.Diagnostics().Errors()) > 0 {
			t.Fatal(saved.Verb, saved.Diagnostics())
		}
		vm.WantSettled(t, step{Config: config})
	})
}

func TestOtherVolumeIsNotTakenForTheCopy(t *testing.T) {
	t.Parallel()
	for name, edits := range map[string][][]string{
		"same name":       {{"delete", "unused0"}, {"scsi5", "local-lvm:1"}, {"delete", "scsi5"}},
		"copy was in use": {{"scsi5", "local-lvm:vm-20010-disk-1"}, nil, {"delete", "scsi5"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := newLab(t, "full")
				vm, config, copied := recoverWithVolume(t, lab, "local-lvm")
				time.Sleep(time.Minute)
				for _, edit := range edits {
					if edit == nil {
						vm.Run(t, step{Config: config})
					} else {
						do(t, lab, "PUT", "/nodes/pve1/qemu/20010/config", edit...)
					}
				}
				wantRejected(t, vm, step{}, "disks that are not configured", "unused0="+copied)
				vm.DestroyUnplanned(t).Errors().WantContains(t, copied)
			})
		})
	}
}
