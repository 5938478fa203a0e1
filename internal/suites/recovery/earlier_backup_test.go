package recovery_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// restoreInPVE restores a backup as the web interface does, over the guest that has the VMID.
func restoreInPVE(t *testing.T, lab *protocol.Lab, kind, vmid, backup string) {
	t.Helper()
	overwrite := []string{"vmid", vmid, "force", "1"}
	if labtest.Version() == "9.3" {
		overwrite = append(overwrite, "allow-identity-mismatch", "1")
	}
	if kind == "vm" {
		do(t, lab, "POST", "/nodes/pve1/qemu", append(overwrite, "archive", backup)...)
		return
	}
	do(t, lab, "POST", "/nodes/pve1/lxc", append(overwrite, "ostemplate", backup, "restore", "1", "storage", "local-lvm")...)
}

// writeAndBackUp writes to the disk of guest 20010 and backs it up. It returns the backup and the data.
func writeAndBackUp(t *testing.T, lab *protocol.Lab) (string, string) {
	t.Helper()
	time.Sleep(time.Minute) // On the fake clock.
	for _, volume := range lab.Volumes() {
		if volume.VMID == 20010 && volume.Content == "images" {
			protocol.Must(t, lab.WriteVolume("pve1", volume.ID))
		}
	}
	return backUp(t, lab), dataOf(lab)
}

func dataOf(lab *protocol.Lab) string {
	var data []any
	for _, volume := range lab.Volumes() {
		if strings.Contains(volume.ID, "vm-20010-disk") {
			data = append(data, volume.Contents)
		}
	}
	return fmt.Sprint(data)
}

func TestBackupFromBeforeARecoveryIsRestoredInPVE(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLab(t, "full")
		r := create(t, lab, kind, config)
		var backups, data []string
		var uids []any
		// The second recovery uses the first backup again, so only the destroyed guest tells of the second uid.
		for _, from := range []int{0, 0, 2, -1} {
			backup, written := writeAndBackUp(t, lab)
			backups, data, uids = append(backups, backup), append(data, written), append(uids, r.State["uid"])
			if from >= 0 {
				wantQuiet(t, r.Run(t, step{Config: config.With(t, "restore_from", backups[from]).With(t, "restore_trigger", backup), Replace: true}).Diagnostics().Errors())
			}
		}
		for _, i := range []int{1, 0, 3, 2} {
			restoreInPVE(t, lab, kind, "20010", backups[i])
			r.LosePrivate()
			config = config.With(t, "description", backups[i])
			wantQuiet(t, settle(t, r, protocol.Update, config).Diagnostics())
			if got := dataOf(lab); got != data[i] || r.State["uid"] != uids[i] || r.Identity(t)["uid"] != uids[i] {
				t.Errorf("backup %d: the guest has %s and the uid %v, want %s and %v", i, got, r.State["uid"], data[i], uids[i])
			}
		}
		restoreInPVE(t, lab, kind, "20010", backups[0])
		settle(t, r, protocol.Delete, nil)
		if got := dataOf(lab); got != "[]" {
			t.Errorf("the destroy has left %s", got)
		}
	})
}

func TestEarlierBackupOfADeletedGuestIsRestoredInPVE(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLab(t, "full")
		r := create(t, lab, kind, config)
		older, data := writeAndBackUp(t, lab)
		config["restore_from"], _ = writeAndBackUp(t, lab)
		do(t, lab, "DELETE", "/nodes/pve1/"+map[string]string{"vm": "qemu", "container": "lxc"}[kind]+"/20010")
		settle(t, r, protocol.Create, config)
		restoreInPVE(t, lab, kind, "20010", older)
		r.WantSettled(t, step{Config: config})
		if got := dataOf(lab); got != data {
			t.Errorf("the guest has %s, want %s", got, data)
		}
	})
}

func TestVMWithSeedIsRestoredFromBeforeItsRecovery(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, config := newLab(t, "full"), vmOn("local-lvm").With(t, "vmid", 20010).With(t, "seed", seedOn("shared-nfs"))
		images := volumesOn(t, lab, "shared-nfs", "iso")
		vm := create(t, lab, "vm", config)
		backup, data := writeAndBackUp(t, lab)
		instance := vm.State.At(t, "seed")["instance_id"]
		replaceFromBackup(t, vm, restoring(t, config, backup))
		protocol.Must(t, lab.WriteVolume("pve1", "local-lvm:vm-20010-disk-0"))
		restoreInPVE(t, lab, "vm", "20010", backup)
		settle(t, vm, protocol.Update, config).Diagnostics().Single(t, "The next apply restores the VM's cloud-init seed")
		if got, now := dataOf(lab), volumesOn(t, lab, "shared-nfs", "iso"); got != data || len(now) != len(images)+1 {
			t.Errorf("the VM has %s, want %s, and one seed among %v", got, data, now)
		}
		vm.State.At(t, "seed").Want(t, object{"instance_id": instance})

		// The seed has changed since the backup, and the state no longer knows the backup's instance id.
		config = config.With(t, "seed.user_data", "#cloud-config\n")
		newer, _ := writeAndBackUp(t, lab)
		replaceFromBackup(t, vm, restoring(t, config, newer))
		restoreInPVE(t, lab, "vm", "20010", backup)
		settle(t, vm, protocol.Update, config.With(t, "power", "running")).Planning.WantContains(t, "cannot compare the instance ids")
		vm.State.Want(t, object{"status": "running"})
	})
}

// An import knows no earlier uid, so the guide asks for another import.
func TestImportedGuestIsRestoredFromBeforeItsRecovery(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLab(t, "full")
		r := create(t, lab, kind, config)
		backup, data := writeAndBackUp(t, lab)
		replaceFromBackup(t, r, restoring(t, config, backup))
		r, _ = lab.Import(t, "proxmox_"+kind, "20010", nil)
		restoreInPVE(t, lab, kind, "20010", backup)
		r.Save(t, step{Config: config}).Planning.WantContains(t, "no longer in the cluster", "another guest's marker")
		r, _ = lab.Import(t, "proxmox_"+kind, "20010", nil)
		r.Run(t, step{Config: config})
		r.WantSettled(t, step{Config: config})
		if got := dataOf(lab); got != data {
			t.Errorf("the guest has %s, want %s", got, data)
		}
	})
}

func TestOtherGuestIsNotTakenForAnEarlierOne(t *testing.T) {
	t.Parallel()
	wantLeftAlone := func(t *testing.T, lab *protocol.Lab, r *protocol.Resource, vmid int) {
		t.Helper()
		data := lab.Contents(vmid)
		r.Run(t, step{})
		if got := lab.Contents(vmid); len(got) == 0 || !maps.Equal(got, data) || r.State != nil {
			t.Errorf("guest %d contains %v, want %v, and no state: %v", vmid, got, data, r.State)
		}
	}
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLab(t, "full")
		stranger := create(t, lab, kind, config)
		strangers, _ := writeAndBackUp(t, lab)
		settle(t, stranger, protocol.Delete, nil)

		r := create(t, lab, kind, config)
		config["restore_from"], _ = writeAndBackUp(t, lab)
		backup := fmt.Sprint(config["restore_from"])
		config["restore_trigger"] = "1"
		copied := create(t, lab, kind, config.With(t, "vmid", 20020))
		restoreInPVE(t, lab, kind, "20020", backup)
		wantLeftAlone(t, lab, copied, 20020)

		stale := *r // Another state, which has not seen the recovery.
		replaceFromBackup(t, r, config)
		wantLeftAlone(t, lab, &stale, 20010)
		restoreInPVE(t, lab, kind, "20010", strangers)
		wantLeftAlone(t, lab, r, 20010)
	})
}
