package recovery_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/scripts"
)

// backUp backs up guest 20010 to the storage local, and returns the backup's ID.
func backUp(t *testing.T, lab *protocol.Lab) string {
	t.Helper()
	do(t, lab, "POST", "/nodes/pve1/vzdump", "vmid", "20010", "storage", "local", "prune-backups", "keep-all=1")
	return slices.Max(volumesOn(t, lab, "local", "backup"))
}

// grant gives the token "least" and its user a role.
func grant(t *testing.T, lab *protocol.Lab, where, role string) {
	t.Helper()
	token, _ := lab.Token("least")
	user, _, _ := strings.Cut(token, "!")
	do(t, lab, "PUT", "/access/acl", "path", where, "roles", role, "users", user, "tokens", token)
}

// newBackupLab starts a lab whose token has what the guide's call of the bootstrap script grants.
func newBackupLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return withBackupGrants(t, newLab(t, "least"))
}

func withBackupGrants(t *testing.T, lab *protocol.Lab) *protocol.Lab {
	t.Helper()
	do(t, lab, "POST", "/access/roles", "roleid", "Backups", "privs", "VM.Backup")
	for _, each := range scripts.Grants("token", "9.2", scripts.Settings{"POOL": "terraform", "EXTRA_GUEST_PRIVS": "VM.Backup", "BACKUP_STORAGES": "local"}) {
		if slices.Contains(each.Privileges, "VM.Backup") {
			grant(t, lab, each.Path, "Backups")
		} else if each.Path == "/storage/local" {
			grant(t, lab, each.Path, each.Role)
		}
	}
	return lab
}

// eachGuest runs a test for a VM and a container with the VMID 20010.
func eachGuest(t *testing.T, test func(t *testing.T, kind string, config object)) {
	t.Helper()
	for kind, config := range map[string]object{"vm": vmOn("local-lvm"), "container": containerOn("local-lvm")} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) { test(t, kind, config.With(t, "vmid", 20010)) })
		})
	}
}

func TestRecoveryWithBootstrapToken(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newBackupLab(t)
		r := create(t, lab, kind, config)
		backup, data := backUp(t, lab), lab.Contents(20010)
		restored := restoring(t, config, backup)
		elsewhere := step{Config: restored.With(t, "vmid", nil), Replace: true}
		r.Run(t, elsewhere).Applying.Errors().WantContains(t, "the guest is kept", "Set vmid = 20010", "VM.Backup on /vms with")
		replaceFromBackup(t, r, restored)
		if got := lab.Contents(20010); len(got) == 0 || !maps.Equal(got, data) {
			t.Errorf("the guest contains %v, want %v", got, data)
		}
		grant(t, lab, "/vms", "Backups")
		if saved := r.Run(t, elsewhere); len(saved.Diagnostics().Errors()) > 0 {
			t.Fatal(saved.Diagnostics())
		}
		do(t, lab, "DELETE", "/nodes/pve1/storage/local/content/"+backup)
		settle(t, r, protocol.Delete, nil)
	})
}

func TestGuestIsKeptIfItsBackupIsPrunedAfterThePlan(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLab(t, "full")
		r := createRestored(t, lab, kind, config)
		backup := backUp(t, lab)
		saved := r.Save(t, step{Config: config.With(t, "restore_from", backup)})
		do(t, lab, "DELETE", "/nodes/pve1/storage/local/content/"+backup)
		lab.NextRun(t)
		saved.Apply(t).Errors().WantContains(t, "the guest is kept")
		settle(t, r, protocol.Replace, config.With(t, "restore_from", backUp(t, lab)))
	})
}

func TestGuestIsKeptIfItsRestoreIsUnknown(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLab(t, "full")
		r := createRestored(t, lab, kind, config)
		config["restore_from"], config["node"] = backUp(t, lab), "pve1"
		for _, unknown := range []string{"restore_from", "node"} {
			saved := r.Run(t, step{Config: config, Unknown: []string{unknown}, Replace: true})
			if unknown == "node" { // The warnings of a replacement that only -replace causes come with a later resource.
				saved.Planning.Warnings().WantContains(t, "The restore cannot be checked")
			}
			saved.Applying.Errors().WantContains(t, "the guest is kept", "known in the plan", "create_before_destroy")
		}
		spread := config.With(t, "node", nil).With(t, "placement", "spread").With(t, "allowed_nodes", []any{"pve1"})
		saved := r.Run(t, step{Config: spread, Unknown: []string{"allowed_nodes"}})
		saved.Planning.Warnings().WantContains(t, "The restore cannot be checked")
		saved.Applying.Errors().WantContains(t, "the guest is kept", "allowed_nodes")
		settle(t, r, protocol.Replace, config)

		// The first replacement restores the guest under another VMID, so the second one replaces a copy.
		delete(config, "vmid")
		for _, createsFirst := range []bool{true, false} {
			s := step{Config: config, Unknown: []string{"restore_from"}, Replace: true, CreateFirst: createsFirst}
			wantQuiet(t, r.Run(t, s).Diagnostics().Errors())
			r.WantSettled(t, step{Config: config})
		}
	})
}

func TestRecoveryOfVMWithHostDevice(t *testing.T) {
	t.Parallel()
	lab, config := newLab(t, "full"), vmOn("local-lvm").With(t, "vmid", 20010)
	vm := createRestored(t, lab, "vm", config)
	do(t, lab, "PUT", "/nodes/pve1/qemu/20010/config", "usb0", "host=10c4:ea60")
	backup := backUp(t, lab)
	wantRejected(t, vm, step{Config: config.With(t, "restore_from", backup)}, "Only root@pam can restore", "usb0")
	do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "20010", "archive", backup, "force", "1")
	vm.WantSettled(t, step{Config: config})
	lab.LoginAsRoot(t)
	settle(t, vm, protocol.Replace, config.With(t, "restore_from", backup))
}

func TestRecoveryOfVMWithMappedDevice(t *testing.T) {
	t.Parallel()
	lab, config := newBackupLab(t), vmOn("local-lvm").With(t, "vmid", 20010)
	vm := createRestored(t, lab, "vm", config)
	do(t, lab, "PUT", "/nodes/pve1/qemu/20010/config", "usb0", "mapping=stick")
	config["restore_from"] = backUp(t, lab)
	wantRejected(t, vm, step{Config: config}, "Mapping.Use", "/mapping/usb/stick")
	grant(t, lab, "/mapping/usb/stick", "PVEMappingUser")
	settle(t, vm, protocol.Replace, config)
}

func TestPlanNamesWhatRestoreDrops(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "full")
	config := containerOn("local-lvm").With(t, "vmid", 20010).With(t, `mount_points["mp0"]`, object{"path": "/data", "storage": "local-lvm", "size_gib": 1, "backup": false})
	ct, lines := createRestored(t, lab, "container", config), []string{"lxc.idmap: u 0 100000 65536", "lxc.idmap: g 0 100000 65536", "lxc.init.uid: 1000"}
	protocol.Must(t, lab.SetLXCLines(20010, lines...))
	config["restore_from"] = backUp(t, lab)
	_, first := ct.Plan(t, config) // The CLI shows only the warnings of a replacement's first plan.
	first.WantContains(t, append(lines, "has no data for them:\n  - mp0")...)
	settle(t, ct, protocol.Replace, config).Applying.WantContains(t, "as root:\n"+strings.Join(lines, "\n"))
}

func TestVMWithVolumeRestoredByOperator(t *testing.T) {
	t.Parallel()
	for _, keep := range []string{"volume", "copy as disk", "copy as volume"} {
		t.Run(keep, func(t *testing.T) {
			t.Parallel()
			const copied = "local-lvm:vm-20010-disk-1"
			lab, data := newLab(t, "full"), object{"name": "data", "storage": "local-lvm", "size_gib": 1}
			volume := create(t, lab, "volume", data)
			want := fmt.Sprint(volume.State["volume_id"])
			config := vmOn("local-lvm").With(t, "vmid", 20010).With(t, `disks["scsi1"].volume`, want)
			vm := create(t, lab, "vm", config)
			do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "20010", "archive", backUp(t, lab), "force", "1")
			wantRejected(t, vm, step{Config: config}, want+" still exists", copied)
			switch keep {
			case "volume":
				do(t, lab, "PUT", "/nodes/pve1/qemu/20010/config", "delete", "scsi1")
			case "copy as disk":
				config, want = config.With(t, `disks["scsi1"].volume`, nil), copied
			default:
				want = "local-lvm:vm-20020-disk-0"
				do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "20020")
				do(t, lab, "POST", "/nodes/pve1/qemu/20010/move_disk", "disk", "scsi1", "target-vmid", "20020")
				settle(t, adopt(t, lab, "volume", want), protocol.Update, data.With(t, "name", "restored"))
				config = config.With(t, `disks["scsi1"].volume`, want)
			}
			settle(t, vm, protocol.Update, config)
			volume.WantSettled(t, step{Config: data})
			if got := fmt.Sprint(vm.State.Get(t, `devices["scsi1"]`)); !strings.HasPrefix(got, want) {
				t.Errorf("scsi1 is %s, want %s", got, want)
			}
		})
	}
}

func adopt(t *testing.T, lab *protocol.Lab, kind, id string) *protocol.Resource {
	t.Helper()
	lab.NextRun(t)
	r, diagnostics := lab.Import(t, "proxmox_"+kind, "adopt:"+id, nil)
	if len(diagnostics.Errors()) > 0 {
		t.Fatal(diagnostics)
	}
	return r
}

func TestGuestRestoredUnderNewVMID(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLab(t, "full")
		old := create(t, lab, kind, config)
		if kind == "vm" {
			do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "20050", "archive", backUp(t, lab))
		} else {
			do(t, lab, "POST", "/nodes/pve1/lxc", "vmid", "20050", "ostemplate", backUp(t, lab), "restore", "1", "storage", "local-lvm")
		}
		config["vmid"], config["replace"] = 20050, "auto"
		wantRejected(t, old, step{Config: config}, "adopt:20050", "rename the resource")
		renamed := adopt(t, lab, kind, "20050")
		settle(t, old, protocol.Delete, nil)
		settle(t, renamed, protocol.Update, config)
	})
}

func TestRecoveryToAnotherVMIDRestoresFirst(t *testing.T) {
	t.Parallel()
	for _, each := range []struct {
		tainted bool
		vmid    any
	}{{false, nil}, {false, 20011}, {true, nil}, {true, 20011}} {
		t.Run(fmt.Sprint(each), func(t *testing.T) {
			t.Parallel()
			eachGuest(t, func(t *testing.T, kind string, config object) {
				lab := newBackupLab(t)
				r := createRestored(t, lab, kind, config)
				s := step{Config: config.With(t, "vmid", each.vmid).With(t, "restore_from", backUp(t, lab))}
				r.Tainted = each.tainted
				saved := r.Run(t, s)
				saved.Applying.Errors().WantContains(t, "the guest is kept", "Or set create_before_destroy")
				s.CreateFirst = true
				wantQuiet(t, r.Run(t, s).Diagnostics().Errors())
				r.WantSettled(t, s)
			})
		})
	}
}

func TestRecoveryOfTaintedGuest(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newBackupLab(t)
		r := create(t, lab, kind, config)
		config["restore_from"], r.Tainted = backUp(t, lab), true
		wantRejected(t, r, step{Config: config}, "terraform untaint", "vmid = 20010")
		r.Tainted = false
		replaceFromBackup(t, r, config.With(t, "restore_trigger", "1"))
	})
}

func TestRecoveryThatWouldLoseVMAllocate(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newBackupLab(t)
		r := createRestored(t, lab, kind, config)
		config["restore_from"] = backUp(t, lab)
		do(t, lab, "POST", "/pools", "poolid", "other")
		grant(t, lab, "/pool/other", "PVEPoolAdmin")
		grant(t, lab, "/vms/20010", "PVEVMAdmin")
		wantRejected(t, r, step{Config: config.With(t, "pool", "other")}, "VM.Allocate on /vms/20010 only", "Set pool to")
		settle(t, r, protocol.Replace, config.With(t, "pool", "terraform"))
	})
}

func TestFailedRestoreIsRepeated(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := withBackupGrants(t, newLabOn(t, "9.2", "least")) // 9.3 removes the empty VM itself.
		config := vmOn("local-lvm").With(t, "vmid", 20010)
		vm, steps := createRestored(t, lab, "vm", config), []string{"qm destroy 20010", "grant VM.Backup on /vms/20010"}
		config["restore_from"] = backUp(t, lab)
		lab.Faults().FillStorage("local-lvm", true)
		vm.Run(t, step{Config: config}).Applying.Errors().WantContains(t, steps...)
		lab.Faults().FillStorage("local-lvm", false)
		wantRejected(t, vm, step{Config: config}, steps...)
		do(t, lab, "DELETE", "/nodes/pve1/qemu/20010")
		grant(t, lab, "/vms/20010", "Backups")
		settle(t, vm, protocol.Create, config)
	})
}

func TestPlanNamesBootDiskThatRestoreDrops(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t, "full")
		config := vmOn("local-lvm").With(t, "vmid", 20010).With(t, `disks["scsi0"].backup`, false).With(t, `disks["scsi1"].size_gib`, 1)
		vm := createRestored(t, lab, "vm", config)
		_, first := vm.Plan(t, config.With(t, "restore_from", backUp(t, lab)))
		first.WantContains(t, "has no data for them:\n  - scsi0")
	})
}
