package container_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

func TestArchiveThatIsCutShortIsNotRestored(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(nil))
	// The size of a compressed archive is no whole number of tar's records.
	do(t, lab, "POST", "/nodes/pve1/vzdump", "vmid", "20000", "storage", "local", "mode", "snapshot", "compress", "zstd", "remove", "0")
	const file = "vzdump-lxc-20000-2021_01_01-00_00_00.tar"
	for _, volume := range lab.Volumes() {
		if strings.HasSuffix(volume.ID, ".tar.zst") && volume.Content == "backup" {
			protocol.Must(t, lab.RenameBackup("pve1", volume.ID, file))
		}
	}
	r.write(t)
	r.guest.Run(t, protocol.Step{Config: r.config.With(t, "restore_from", "local:backup/"+file).With(t, "restore_trigger", file)}).Applying.Errors().WantContains(t, "is cut short", "another backup")
	r.wantUntouched(t)
	run(t, r.guest, r.step(t))
	r.wantRestored(t)
}

func TestFailedTrialChangesNothing(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(object{"ha": object{}, "protection": true}))
	changes := len(lab.PowerChanges())
	_, err := lab.Faults().AddTask(pvelab.TaskFault{Type: "vzrestore", Exit: "unable to restore CT 20001 - command 'tar xpf -' failed: exit code 2"})
	protocol.Must(t, err)
	step := protocol.Step{Config: r.step(t).Config.With(t, "protection", false)}
	r.guest.Run(t, step).Applying.Errors().WantContains(t, "the container was not changed", "exit code 2")
	r.wantUntouched(t)
	r.guest.WantSettled(t, protocol.Step{Config: r.config})
	if len(lab.PowerChanges()) != changes || vmids(t, lab) != "[{20000}]" {
		t.Errorf("got containers %s, and the power changes %v", vmids(t, lab), lab.PowerChanges()[changes:])
	}
	run(t, r.guest, step)
	r.wantRestored(t)
}

func TestRestoreThatFailsBeforeTheDestroyIsUndone(t *testing.T) {
	t.Parallel()
	for name, at := range map[string]pvelab.Fault{
		"emptying the trial": {Method: http.MethodPut, Path: holderPath + "/config"},
		"stopping":           {Method: http.MethodPost, Path: guestPath + "/status/shutdown"},
		"moving out":         movingToHolder,
		"destroying":         destroyingOld,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			r := newRecovery(t, lab, recoverable(object{"ha": object{}}))
			r.fail(t, at)
			r.wantUntouched(t)
			r.guest.WantSettled(t, protocol.Step{Config: r.config})
			if ids := vmids(t, lab); ids != "[{20000}]" {
				t.Errorf("got containers %s", ids)
			}
		})
	}
}

// unfinishedRestores are calls at which a restore and its undo both end. The first ones leave the old container intact.
var unfinishedRestores = map[string]struct {
	at       pvelab.Fault
	isIntact bool
}{
	"with the trial":        {pvelab.Fault{Path: holderPath + "(/config)?", Times: -1}, true},
	"with the held volume":  {pvelab.Fault{Path: "(" + guestPath + "|" + holderPath + "/move_volume)", Times: -1}, true},
	"without the container": {creatingNew, false},
	"moving back":           {pvelab.Fault{Method: http.MethodPost, Path: holderPath + "/move_volume"}, false},
	"starting":              {startingNew, false},
}

func TestUnfinishedRestoreIsFinished(t *testing.T) {
	t.Parallel()
	for name, test := range unfinishedRestores {
		for _, noRefresh := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				r := newRecovery(t, labWithVersion(t, "9.2"), recoverable(nil))
				r.fail(t, test.at)
				step := r.step(t)
				step.NoRefresh = noRefresh
				failed := r.guest.Run(t, step).Diagnostics().Errors()
				if noRefresh && failed.Contains("it has changed since the plan") {
					failed = r.guest.Run(t, r.step(t)).Diagnostics().Errors()
				}
				if len(failed) > 0 {
					t.Fatal(failed)
				}
				r.guest.WantSettled(t, r.step(t))
				r.wantRestored(t)
			})
		}
	}
}

func TestRevertedRestoreIsUndoneOrFinished(t *testing.T) {
	t.Parallel()
	for name, test := range unfinishedRestores {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRecovery(t, labWithVersion(t, "9.2"), recoverable(object{"reinstall": object{}}))
			r.fail(t, test.at)
			run(t, r.guest, protocol.Step{Config: r.config})
			if test.isIntact {
				r.wantUntouched(t)
			} else {
				r.wantRestored(t)
			}
		})
	}
}

func TestAnotherBackupIsTriedBeforeTheDestroy(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"with the trial", "with the held volume"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			r := newRecovery(t, lab, recoverable(nil))
			first := r.backup
			r.backUp(t)
			r.write(t)
			second := r.backup
			r.backup = first
			r.fail(t, unfinishedRestores[name].at)

			r.backup = second
			_, err := lab.Faults().AddTask(pvelab.TaskFault{Type: "vzrestore", Exit: "truncated"})
			protocol.Must(t, err)
			r.guest.Run(t, r.step(t)).Applying.Errors().WantContains(t, "truncated")
			r.wantUntouched(t)
			run(t, r.guest, r.step(t))
			r.wantRestored(t)
		})
	}
}

func TestRestoreAfterAFailedReinstallKeepsTheHeldVolume(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(object{"reinstall": object{}}))
	failReinstall(t, lab, r.guest, r.config, creatingNew)
	saved := r.guest.Run(t, r.step(t))
	saved.Planning.WantContains(t, "mp0: restored (the volume that an earlier apply has kept stays as an unused volume)")
	r.guest.WantSettled(t, r.step(t))
	wantOnlyLost(t, lab, r.volumes, r.values, "rootfs")
	if got := contentsOf(lab.Volumes(), configOf(t, lab, 20000)["mp0"]); got != contentsOf(r.saved, r.savedValues["mp0"]) {
		t.Errorf("mp0 contains %v", got)
	}
}

func TestRevertedRestoreOfAnUnprovisionedContainerIsUndone(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(object{"reinstall": object{}}))
	failReinstall(t, lab, r.guest, r.config, startingNew)
	r.config = r.config.With(t, "template", newTemplate)
	r.write(t)
	r.fail(t, unfinishedRestores["with the held volume"].at)
	run(t, r.guest, protocol.Step{Config: r.config})
	wantOnlyLost(t, lab, r.volumes, nil)
	r.guest.State.Want(t, object{"provisioned": true, "status": "running"})
}

func TestRestoreIsFinishedWithPrivilegesThroughAPool(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	do(t, lab, "POST", "/pools", "poolid", "ours")
	r := newRecovery(t, lab, recoverable(object{"pool": "ours"}))
	lab.Restrict(t, map[string]string{
		"/pool/ours": operatorPrivileges + " VM.Backup VM.Config.CPU Pool.Audit", "/storage": "Datastore.Audit Datastore.AllocateSpace", "/sdn": "SDN.Use", "/nodes": "Sys.Audit",
	})
	r.fail(t, creatingNew)
	run(t, r.guest, r.step(t))
	r.wantRestored(t)
}

func TestRestoreKeepsHAAndReplication(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	config := recoverable(object{"ha": object{}, "replication": object{"pve2": object{"schedule": "*/5"}}, "rolling_update": object{"group": "db"}})
	for _, at := range []string{"root_volume", "mount_points.mp0", "mount_points.mp1"} {
		config = config.With(t, at+".storage", "local-zfs")
	}
	r := newRecovery(t, lab, config)
	r.fail(t, destroyingOld)
	refresh(t, lab, r.guest)
	if r.guest.State["ha"] == nil || r.guest.State["replication"] == nil || statusOf(t, lab) != "running" {
		t.Errorf("the container is %s, with the state %v", statusOf(t, lab), r.guest.State)
	}
	r.write(t)
	run(t, r.guest, r.step(t))
	r.wantRestored(t)
}

func TestLockOfAFailedTrialBlocksNothing(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(nil))
	_, err := lab.Faults().AddTask(pvelab.TaskFault{Type: "vzrestore", Exit: "unexpected status", Killed: true})
	protocol.Must(t, err)
	r.guest.Run(t, r.step(t)).Applying.Errors().WantContains(t, "pct unlock 20001")
	r.wantUntouched(t)
	r.config = r.config.With(t, "cpu.cores", 2)
	run(t, r.guest, protocol.Step{Config: r.config})
	run(t, r.guest, r.step(t))
}
