package recovery_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestPlanNamesExactlyThePrunedBackups(t *testing.T) {
	t.Parallel()
	lab, random := newLab(t, "full"), rand.New(rand.NewPCG(1, 2))
	create(t, lab, "vm", vmOn("local-lvm").With(t, "vmid", 20010))
	now, pruned := time.Now().Truncate(time.Hour), 0
	advance := func() {
		now = now.Add(time.Duration(1+random.IntN(1<<random.IntN(10))) * time.Hour)
		lab.Clock().Skew(time.Until(now) + time.Minute)
	}
	for round := range 20 {
		for range 5 {
			advance()
			backUp(t, lab)
		}
		advance()
		config := object{"vmid": 20010, "storage": "local", "protected": round%7 == 6, "prune": true}
		do(t, lab, "PUT", "/storage/local", "prune-backups", fmt.Sprintf("keep-last=%d,keep-daily=%d,keep-weekly=2,keep-monthly=%d", random.IntN(3), random.IntN(3), random.IntN(3)))
		if round%4 == 0 {
			config["keep"] = object{"hourly": 2, "yearly": 1}
		}
		lab.NextRun(t)
		before := volumesOn(t, lab, "local", "backup")
		planned := lab.PlanAction(t, "proxmox_backup", config)
		progress, _ := lab.InvokeAction(t, "proxmox_backup", config)
		after := volumesOn(t, lab, "local", "backup")
		pruned += len(before) + 1 - len(after)
		for _, volid := range before {
			if isGone := !slices.Contains(after, volid); isGone != planned.Contains(volid) || isGone != strings.Contains(fmt.Sprint(progress), volid) {
				t.Fatalf("round %d: %s is gone: %t. The plan: %s The apply: %q", round, volid, isGone, planned, progress)
			}
		}
	}
	if pruned < 50 {
		t.Errorf("only %d backups were pruned", pruned)
	}
}

func TestBackupWithoutPruning(t *testing.T) {
	t.Parallel()
	lab, config := newBackupLab(t), object{"vmid": 20010, "storage": "local", "prune": false}
	create(t, lab, "vm", vmOn("local-lvm").With(t, "vmid", 20010))
	do(t, lab, "PUT", "/storage/local", "prune-backups", "keep-last=1")
	wantBackups := func(want int, config object) {
		t.Helper()
		lab.Clock().Skew(time.Duration(want) * time.Hour)
		lab.NextRun(t)
		_, diagnostics := lab.InvokeAction(t, "proxmox_backup", config)
		if got := volumesOn(t, lab, "local", "backup"); len(got) != want || len(diagnostics) > 0 {
			t.Fatalf("got the backups %v, want %d: %s", got, want, diagnostics)
		}
	}
	wantBackups(1, config)
	lab.PlanAction(t, "proxmox_backup", config.With(t, "keep.last", 1)).Single(t, "conflicts")
	lab.PlanAction(t, "proxmox_backup", config).Errors().Single(t, "protected = true", "Datastore.Allocate on /storage/local")
	lab.PlanAction(t, "proxmox_backup", config.With(t, "prune", protocol.Unknown)).Single(t, "The backup prunes older backups")
	wantBackups(2, config.With(t, "protected", true))
	grant(t, lab, "/storage/local", "PVEDatastoreAdmin")
	wantBackups(3, config)
}

func wantQuiet(t *testing.T, diagnostics protocol.Diagnostics) {
	t.Helper()
	if len(diagnostics) > 0 {
		t.Errorf("want no diagnostics, got: %s", diagnostics)
	}
}

func poolJob(id string) object {
	return object{"id": id, "schedule": "02:30", "storage": "local", "pool": "terraform"}
}

func TestJobsThatPruneEachOther(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "full")
	nightly := poolJob("nightly").With(t, "pool", nil).With(t, "all", true).With(t, "retention.keep_daily", 30)
	hourly := poolJob("hourly").With(t, "retention.keep_hourly", 24)
	plan := func(config object) protocol.Diagnostics {
		return lab.Manage(t, "proxmox_backup_job").Save(t, step{Config: config}).Planning
	}
	wantQuiet(t, plan(nightly))
	plan(hourly).Single(t, "hourly (keep-hourly=24) and nightly (keep-daily=30)")

	first := create(t, lab, "backup_job", nightly)
	for name, value := range map[string]any{"storage": "shared-nfs", "enabled": false, "retention": nightly["retention"]} {
		lab.NextRun(t)
		wantQuiet(t, plan(hourly.With(t, name, value)))
	}
	second := lab.Manage(t, "proxmox_backup_job")
	settle(t, second, protocol.Create, hourly.With(t, "retention.keep_daily", 30)).Planning.Single(t, "prunes the backups of another job")
	wantQuiet(t, settle(t, first, protocol.Update, nightly.With(t, "retention.keep_hourly", 24)).Planning)
}

func TestOnlyNewPruningIsAnnounced(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "full")
	config := poolJob("daily").With(t, "pool", nil).With(t, "guests", []any{101, 102}).With(t, "retention.keep_last", 7)
	other := config.With(t, "id", "weekly").With(t, "guests", []any{101, 102, 103})
	daily, weekly := create(t, lab, "backup_job", config), create(t, lab, "backup_job", other)
	for name, value := range map[string]any{"schedule": "03:00", "comment": "Edited", "enabled": true, "guests": []any{101}} {
		lab.NextRun(t)
		wantQuiet(t, daily.Save(t, step{Config: config.With(t, name, value)}).Planning)
	}
	const warning = "prunes the backups of another job"
	for name, value := range map[string]any{"retention.keep_last": 9, "guests": []any{101, 103}} {
		lab.NextRun(t)
		wantQuiet(t, weekly.Save(t, step{Config: other.With(t, "schedule", "03:00")}).Planning)
		daily.Save(t, step{Config: config.With(t, name, value)}).Planning.Single(t, warning)
	}
	for _, name := range []string{"enabled", "prune"} {
		wantQuiet(t, settle(t, daily, protocol.Update, config.With(t, name, false)).Planning)
		settle(t, daily, protocol.Update, config).Planning.WantContains(t, warning)
	}
}

func TestGuestLeavesPoolOfItsJob(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLab(t, "full")
		do(t, lab, "POST", "/pools", "poolid", "databases")
		create(t, lab, "backup_job", poolJob("nightly"))
		r, moved := create(t, lab, kind, config), config.With(t, "pool", "databases")
		_, replaced := r.Plan(t, moved.With(t, "vmid", 20011).With(t, "replace", "auto"))
		replaced.WantContains(t, "these backup jobs: nightly")
		_, unknown := r.Plan(t, config.With(t, "pool", protocol.Unknown))
		unknown.WantContains(t, "may leave the pool of its backup job")
		settle(t, r, protocol.Update, moved).Planning.Single(t, "these backup jobs: nightly")
		wantQuiet(t, settle(t, r, protocol.Update, config.With(t, "pool", "terraform")).Planning)

		create(t, lab, "backup_job", poolJob("databases").With(t, "pool", "databases"))
		wantQuiet(t, settle(t, r, protocol.Update, moved).Planning)
	})
}

func TestStopModeUnderHA(t *testing.T) {
	t.Parallel()
	const warning, interrupts = "stop mode fails", "interrupts its guests"
	lab, cold := newLab(t, "full"), poolJob("cold").With(t, "mode", "stop")
	config := vmOn("shared-nfs").With(t, "vmid", 20010).With(t, "power", "running").With(t, "ha", object{})
	vm, job := lab.Manage(t, "proxmox_vm"), lab.Manage(t, "proxmox_backup_job")
	vm.Save(t, step{Config: config})
	job.Save(t, step{Config: cold}).Planning.Without(interrupts).Single(t, warning, "20010")
	settle(t, job, protocol.Create, cold).Planning.Single(t, interrupts)
	settle(t, vm, protocol.Create, config).Planning.WantContains(t, warning, "job cold")
	lab.PlanAction(t, "proxmox_backup", object{"vmid": 20010, "storage": "local", "mode": "stop"}).Single(t, warning)
	settle(t, job, protocol.Update, cold.With(t, "schedule", "03:00")).Planning.Single(t, warning, "20010")
	wantQuiet(t, settle(t, job, protocol.Update, cold.With(t, "mode", "snapshot")).Planning)
}

func TestUnknownBackupsAreNotNone(t *testing.T) {
	t.Parallel()
	lab, query := newBackupLab(t), object{"vmid": 20010, "storage": "local"}
	_, missing := lab.ReadDataSource(t, "proxmox_backups", object{"storage": "locla"})
	missing.Warnings().Single(t, `no storage "locla"`)
	wantQuiet(t, missing.Errors())
	config := vmOn("local-lvm").With(t, "vmid", 20010)
	vm := create(t, lab, "vm", config)
	config["restore_from"] = backUp(t, lab)
	settle(t, vm, protocol.Delete, nil)
	_, diagnostics := lab.ReadDataSource(t, "proxmox_backups", query)
	diagnostics.Single(t, "VM.Backup on /vms/20010")
	wantRejected(t, vm, step{Config: config}, "VM.Backup", "/vms/20010")

	grant(t, lab, "/vms/20010", "Backups")
	lab.NextRun(t)
	_, diagnostics = lab.ReadDataSource(t, "proxmox_backups", object{"storage": "local"})
	diagnostics.Single(t, "lacks VM.Backup on /vms.")
	state, diagnostics := lab.ReadDataSource(t, "proxmox_backups", query)
	wantQuiet(t, diagnostics)
	settle(t, vm, protocol.Create, config.With(t, "restore_from", state.Get(t, `latest["20010"]`)))
}
