package recovery_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	deletesBackups  = "A backup job would delete existing backups: nightly"
	inheritsBackups = "A new guest inherits the backups of an earlier guest"
)

// withOldBackups starts a lab whose storage local keeps the last two backups, and has three of VM 20010.
func withOldBackups(t *testing.T, lab *protocol.Lab) *protocol.Lab {
	t.Helper()
	create(t, lab, "vm", vmOn("local-lvm").With(t, "vmid", 20010))
	do(t, lab, "PUT", "/storage/local", "prune-backups", "keep-last=2")
	for i := range 3 {
		backUp(t, lab)
		lab.Clock().Skew(time.Duration(i+1) * time.Minute)
	}
	lab.NextRun(t)
	return lab
}

func TestTheActionPrunesOnlyIfThatIsWritten(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		key   string
		value any
		left  int
	}{
		"nothing":    {"notes", "by hand", 4},
		"empty keep": {"keep", object{}, 4},
		"prune":      {"prune", true, 2},
		"keep":       {"keep.last", 3, 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab, config := withOldBackups(t, newLab(t, "full")), object{"vmid": 20010, "storage": "local"}.With(t, test.key, test.value)
			if planned := lab.PlanAction(t, "proxmox_backup", config); (len(planned) > 0) != (test.left < 4) {
				t.Errorf("the plan says: %s", planned)
			}
			_, diagnostics := lab.InvokeAction(t, "proxmox_backup", config)
			if left := volumesOn(t, lab, "local", "backup"); len(left) != test.left || len(diagnostics.Errors()) > 0 {
				t.Errorf("got the backups %v, want %d: %s", left, test.left, diagnostics)
			}
		})
	}
}

func TestAFullRetentionNamesTheWaysOut(t *testing.T) {
	t.Parallel()
	lab, config := withOldBackups(t, newBackupLab(t)), object{"vmid": 20010, "storage": "local"}
	ways := []string{"as many backups as the retention allows", "protected = true", "Datastore.Allocate on /storage/local", "prune = true"}
	lab.PlanAction(t, "proxmox_backup", config).Errors().Single(t, ways...)
	_, failure := lab.InvokeAction(t, "proxmox_backup", config)
	failure.Errors().Single(t, ways[1:]...)
	wantQuiet(t, lab.PlanAction(t, "proxmox_backup", config.With(t, "protected", protocol.Unknown)))
	lab.PlanAction(t, "proxmox_backup", config.With(t, "keep", protocol.Unknown)).Single(t, "Cannot tell which older backups")
	_, diagnostics := lab.InvokeAction(t, "proxmox_backup", config.With(t, "prune", true))
	wantQuiet(t, diagnostics.Errors())
}

func TestThePlanOfAProtectedBackupNamesTheLimit(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, guest object) {
		const full, allocate = "as many protected backups as the storage allows", "Datastore.Allocate on /storage/local"
		lab, config := newBackupLab(t), object{"vmid": 20010, "storage": "local", "protected": true}
		create(t, lab, kind, guest)
		plan := func() protocol.Diagnostics {
			lab.NextRun(t)
			return lab.PlanAction(t, "proxmox_backup", config)
		}
		succeeds := func() {
			t.Helper()
			lab.Clock().Skew(time.Duration(len(volumesOn(t, lab, "local", "backup"))+1) * time.Minute)
			wantQuiet(t, plan())
			_, diagnostics := lab.InvokeAction(t, "proxmox_backup", config)
			wantQuiet(t, diagnostics)
		}
		for range 5 {
			succeeds()
		}
		plan().Errors().Single(t, full, "allows 5", "has 5", allocate, "max_protected_backups")
		wantQuiet(t, lab.PlanAction(t, "proxmox_backup", config.With(t, "protected", false)))

		do(t, lab, "PUT", "/nodes/pve1/storage/local/content/"+volumesOn(t, lab, "local", "backup")[0], "protected", "0")
		succeeds()
		grant(t, lab, "/storage/local", "PVEDatastoreAdmin")
		succeeds()

		// A storage's own limit also applies with Datastore.Allocate.
		do(t, lab, "PUT", "/storage/local", "max-protected-backups", "6")
		plan().Errors().Single(t, full, "allows 6", "in Proxmox VE, or raise the storage's max-protected-backups")
		for _, limit := range []string{"7", "-1"} {
			do(t, lab, "PUT", "/storage/local", "max-protected-backups", limit)
			succeeds()
		}
	})
}

func TestAProtectedBackupSeesThePlannedLimitOfItsStorage(t *testing.T) {
	t.Parallel()
	lab, backup := newLab(t, "full"), object{"vmid": 20010, "storage": "local", "protected": true}
	create(t, lab, "vm", vmOn("local-lvm").With(t, "vmid", 20010))
	do(t, lab, "PUT", "/storage/local", "max-protected-backups", "0")
	storage, _ := lab.Import(t, "proxmox_storage", "local", nil)
	lab.NextRun(t)
	lab.PlanAction(t, "proxmox_backup", backup).Errors().Single(t, "allows 0 protected backups")
	config := object{"name": "local", "dir": object{"path": "/var/lib/vz"}, "content": storage.State["content"], "max_protected_backups": 1}
	wantQuiet(t, storage.Save(t, step{Config: config}).Planning.Errors())
	wantQuiet(t, lab.PlanAction(t, "proxmox_backup", backup))
}

func TestThePlanWarnsOfALimitThatTheBackupServerIgnores(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		const ignored = "bandwidth_kib does not limit a restore from Proxmox Backup Server"
		lab := newLab(t, "full")
		do(t, lab, "POST", "/storage", "storage", "pbs", "type", "pbs", "server", "192.0.2.9", "datastore", "main", "username", "lab@pbs")
		guest, onFile := create(t, lab, kind, config), backUp(t, lab)
		do(t, lab, "POST", "/nodes/pve1/vzdump", "vmid", "20010", "storage", "pbs")
		onServer := volumesOn(t, lab, "pbs", "backup")[0]
		for _, test := range []struct {
			backup   string
			limit    any
			warnings int
		}{{onServer, 1000, 1}, {onServer, nil, 0}, {onFile, 1000, 0}} {
			restored := restoring(t, config, test.backup).With(t, "bandwidth_kib", test.limit)
			for r, planned := range map[*protocol.Resource]object{guest: restored, lab.Manage(t, "proxmox_"+kind): restored.With(t, "vmid", 20011)} {
				lab.NextRun(t)
				found := r.Save(t, step{Config: planned}).Planning
				if len(found)-len(found.Without(ignored)) != test.warnings || len(found.Errors()) > 0 {
					t.Errorf("want %d warnings of the limit for %v, got: %s", test.warnings, planned, found)
				}
			}
		}

		limited := restoring(t, config, onServer).With(t, "bandwidth_kib", 1000)
		settle(t, guest, protocol.Update, limited)
		wantQuiet(t, guest.Save(t, step{Config: limited}).Planning)
	})
}

func TestANewJobDeletesNoExistingBackups(t *testing.T) {
	t.Parallel()
	lab, config := withOldBackups(t, newLab(t, "full")), poolJob("nightly")
	job, anywhere := lab.Manage(t, "proxmox_backup_job"), config.With(t, "pool", nil)
	for _, rejected := range []object{config, config.With(t, "enabled", false), anywhere.With(t, "all", true), anywhere.With(t, "guests", []any{20010})} {
		wantRejected(t, job, step{Config: rejected}, deletesBackups, "keep-last=2", "They have 3 there", "keep_all = true", "prune = true")
	}
	for _, accepted := range []object{
		config.With(t, "retention.keep_all", true), config.With(t, "retention.keep_daily", 1), config.With(t, "prune", true), config.With(t, "prune", false),
		config.With(t, "node", "pve2"), anywhere.With(t, "guests", []any{20011}), anywhere.With(t, "all", true).With(t, "exclude", []any{20010}),
	} {
		wantQuiet(t, settle(t, job, protocol.Create, accepted).Planning)
		settle(t, job, protocol.Delete, nil)
	}

	late := job.Run(t, step{Config: config, Unknown: []string{"pool"}})
	wantQuiet(t, late.Planning)
	late.Diagnostics().Errors().Single(t, deletesBackups)
	lab.Destroys = true
	lab.NextRun(t)
	wantQuiet(t, job.Save(t, step{Config: config}).Planning)
	lab.Destroys = false

	settle(t, job, protocol.Create, config.With(t, "storage", "shared-nfs"))
	wantRejected(t, job, step{Config: config}, deletesBackups)
	for _, volid := range volumesOn(t, lab, "local", "backup") {
		do(t, lab, "PUT", "/nodes/pve1/storage/local/content/"+volid, "protected", "1")
	}
	wantQuiet(t, settle(t, job, protocol.Update, config).Planning)
}

func TestAnExistingJobGoesOnPruning(t *testing.T) {
	t.Parallel()
	lab, config := newLab(t, "full"), poolJob("nightly")
	do(t, lab, "PUT", "/storage/local", "prune-backups", "keep-last=2")
	job := create(t, lab, "backup_job", config)
	withOldBackups(t, lab)
	job.WantSettled(t, step{Config: config})
	wantQuiet(t, settle(t, job, protocol.Update, config.With(t, "schedule", "03:00")).Planning)
	wantQuiet(t, job.Run(t, step{Config: config, Replace: true}).Diagnostics())
	job.WantSettled(t, step{Config: config})
}

func TestAJobThatStartsToPruneOtherBackups(t *testing.T) {
	t.Parallel()
	lab, config := withOldBackups(t, newLab(t, "full")), poolJob("nightly").With(t, "pool", nil).With(t, "guests", []any{20011})
	job, both := create(t, lab, "backup_job", config), config.With(t, "guests", []any{20010, 20011})
	wantRejected(t, job, step{Config: both}, deletesBackups)

	do(t, lab, "PUT", "/cluster/backup/nightly", "prune-backups", "keep-daily=30")
	wantQuiet(t, settle(t, job, protocol.Update, both).Planning)
	wantRejected(t, job, step{Config: both, Replace: true}, deletesBackups)
	wantQuiet(t, job.Run(t, step{Config: both.With(t, "retention.keep_daily", 30), Replace: true}).Diagnostics().Errors())
}

func TestAGuestThatJoinsThePoolOfANewJob(t *testing.T) {
	t.Parallel()
	lab, config := newLab(t, "full"), vmOn("local-lvm").With(t, "vmid", 20010)
	do(t, lab, "POST", "/pools", "poolid", "other")
	vm, job := create(t, lab, "vm", config), lab.Manage(t, "proxmox_backup_job")
	do(t, lab, "PUT", "/storage/local", "prune-backups", "keep-last=2")
	backUp(t, lab)
	plans := []func() protocol.Diagnostics{
		func() protocol.Diagnostics { return vm.Save(t, step{Config: config.With(t, "pool", "other")}).Planning },
		func() protocol.Diagnostics {
			return job.Save(t, step{Config: poolJob("nightly").With(t, "pool", "other")}).Planning
		},
	}
	for first := range plans {
		lab.NextRun(t)
		wantQuiet(t, plans[first]().Errors())
		plans[1-first]().Errors().Single(t, deletesBackups)
	}
}

func TestANewJobSeesThePlannedRetentionOfItsStorage(t *testing.T) {
	t.Parallel()
	lab := withOldBackups(t, newLab(t, "full"))
	storage, _ := lab.Import(t, "proxmox_storage", "local", nil)
	config := object{"name": "local", "dir": object{"path": "/var/lib/vz"}, "content": storage.State["content"], "retention": object{"keep_all": true}}
	wantQuiet(t, storage.Save(t, step{Config: config}).Planning.Errors())
	wantQuiet(t, lab.Manage(t, "proxmox_backup_job").Save(t, step{Config: poolJob("nightly")}).Planning)
}

func TestANewJobNeedsAListOfTheBackups(t *testing.T) {
	t.Parallel()
	lab, config := withOldBackups(t, newLab(t, "full")), poolJob("nightly")
	labtest.Inject(t, lab.Lab, pvelab.Fault{Path: "/nodes/pve1/storage/local/content", Times: -1, Status: http.StatusInternalServerError, Text: "storage 'local' is not online"})
	job := lab.Manage(t, "proxmox_backup_job")
	wantRejected(t, job, step{Config: config}, "Cannot tell whether a backup job would delete", "is not online", "keep_all = true")
	settle(t, job, protocol.Create, config.With(t, "retention.keep_all", true))
}

func TestANewJobDeletesNoBackupsOfAnotherJob(t *testing.T) {
	t.Parallel()
	const rejected = "A backup job would delete the backups of another job: nightly"
	lab, nightly, monthly := newLab(t, "full"), poolJob("nightly"), poolJob("monthly").With(t, "retention.keep_monthly", 12)
	do(t, lab, "PUT", "/storage/local", "prune-backups", "keep-last=2")
	for _, order := range [][2]object{{nightly, monthly}, {monthly, nightly}} {
		lab.NextRun(t)
		wantQuiet(t, lab.Manage(t, "proxmox_backup_job").Save(t, step{Config: order[0]}).Planning)
		lab.Manage(t, "proxmox_backup_job").Save(t, step{Config: order[1]}).Planning.Errors().Single(t, rejected)
	}
	create(t, lab, "backup_job", monthly)
	job := lab.Manage(t, "proxmox_backup_job")
	wantRejected(t, job, step{Config: nightly}, rejected, "monthly (keep-monthly=12)")
	settle(t, job, protocol.Create, nightly.With(t, "retention.keep_all", true))
}

// leaveBackups creates a backup on pve2 under each VMID, and no guest.
func leaveBackups(t *testing.T, lab *protocol.Lab, vmids ...string) {
	t.Helper()
	for _, vmid := range vmids {
		do(t, lab, "POST", "/nodes/pve2/qemu", "vmid", vmid)
		do(t, lab, "POST", "/nodes/pve2/vzdump", "vmid", vmid, "storage", "local")
		do(t, lab, "DELETE", "/nodes/pve2/qemu/"+vmid)
	}
}

func withoutReservations(t *testing.T, last int) *protocol.Lab {
	t.Helper()
	lab := newLab(t, "full")
	lab.Reconfigure(t, object{"defaults": object{"node": "pve1"}, "vmid_range": object{"first": 20000, "last": last}})
	return lab
}

func wantVMID(t *testing.T, r *protocol.Resource, want int) {
	t.Helper()
	if got := fmt.Sprint(r.State["vmid"]); got != fmt.Sprint(want) {
		t.Errorf("the guest has the VMID %s, want %d", got, want)
	}
}

func TestANewGuestGetsNoVMIDWithBackups(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := withoutReservations(t, 20003)
		config = config.With(t, "vmid", nil)
		leaveBackups(t, lab, "20000", "20002")
		labtest.Inject(t, lab.Lab, pvelab.Fault{Path: "/nodes/pve3/storage/local/content", Times: -1, Status: 596, Text: "Connection timed out"})
		wantVMID(t, create(t, lab, kind, config), 20001)
		last := create(t, lab, "vm", vmOn("local-lvm").With(t, "name", "b"))
		wantVMID(t, last, 20003)
		third, other := lab.Manage(t, "proxmox_vm"), vmOn("local-lvm").With(t, "name", "c")
		wantRejected(t, third, step{Config: other}, "backups of a former guest", "2 free ones from 20000 on", "raise the upper end")

		// In a full range, a replacement gets the VMID of its predecessor.
		do(t, lab, "POST", "/nodes/pve1/vzdump", "vmid", "20003", "storage", "local")
		wantQuiet(t, last.Run(t, step{Config: vmOn("local-lvm").With(t, "name", "b"), Replace: true}).Diagnostics().Errors())
		wantVMID(t, last, 20003)

		lab.Reconfigure(t, object{"vmid_range": object{"first": 20000, "last": 20004}})
		settle(t, third, protocol.Create, other)
		wantVMID(t, third, 20004)
	})
}

func TestEachBackupStorageIsListedOnceInARun(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "full")
	leaveBackups(t, lab, "20000")
	lab.NextRun(t)
	lists, err := lab.Faults().Add(pvelab.Fault{Path: "/nodes/pve2/storage/local/content", Times: -1, Delay: time.Millisecond})
	protocol.Must(t, err)
	for i := range 5 {
		vm := lab.Manage(t, "proxmox_vm")
		plan, diagnostics := vm.Plan(t, vmOn("local-lvm").With(t, "name", fmt.Sprint("vm", i)))
		wantQuiet(t, append(diagnostics, plan.Apply(t)...))
		wantVMID(t, vm, 20001+i)
	}
	if got := lab.Faults().Hits(lists); got != 1 {
		t.Errorf("the storage was listed %d times", got)
	}
}

func TestAConfiguredVMIDWithBackupsWarns(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLab(t, "full")
		r := create(t, lab, kind, config)
		backup := backUp(t, lab)
		if said := r.Run(t, step{Config: config, Replace: true}).Diagnostics(); said.Contains(inheritsBackups) {
			t.Errorf("a replacement warns: %s", said)
		}
		settle(t, r, protocol.Delete, nil)
		wantQuiet(t, settle(t, r, protocol.Create, config.With(t, "restore_from", backup)).Planning)
		settle(t, r, protocol.Delete, nil)
		settle(t, r, protocol.Create, config).Planning.Single(t, inheritsBackups, backup)
		wantRejected(t, r, step{Config: restoring(t, config, backup)}, "the backup of another guest")
	})
}

func TestTemplatesAvoidVMIDsWithBackupsUntilNoOtherIsLeft(t *testing.T) {
	t.Parallel()
	lab, config := newLab(t, "full"), vmOn("local-lvm").With(t, "power", nil)
	lab.Reconfigure(t, object{"template_range": object{"first": 21000, "last": 21001}})
	leaveBackups(t, lab, "21000")
	lab.NextRun(t)
	lab.Manage(t, "proxmox_template").Save(t, step{Config: config.With(t, "vmid", 21000)}).Planning.Single(t, inheritsBackups)
	lab.Elsewhere(t)
	wantVMID(t, create(t, lab, "template", config), 21001)
	wantVMID(t, create(t, lab, "template", config.With(t, "name", "b")), 21000)
}
