package recovery_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// upgradedLab starts a lab whose nodes run PVE 9.3, except for the given ones.
func upgradedLab(t *testing.T, token string, except ...string) *protocol.Lab {
	t.Helper()
	lab := newLabOn(t, "9.2", token)
	protocol.Must(t, lab.Faults().UpgradeTo93(except...))
	return lab
}

// removeRemainder follows the remedy for the locked entry that a failed creation of guest 20010 leaves.
func removeRemainder(t *testing.T, lab *protocol.Lab, kind string) {
	t.Helper()
	do(t, lab, "DELETE", "/nodes/pve1/storage/local-lvm/content/local-lvm:vm-20010-disk-0")
	lab.Faults().Unlock(20010)
	do(t, lab, "DELETE", "/nodes/pve1/"+map[string]string{"vm": "qemu", "container": "lxc"}[kind]+"/20010")
}

func withSecondVolume(t *testing.T, kind string, config object) object {
	t.Helper()
	if kind == "vm" {
		return config.With(t, `disks["scsi1"]`, object{"size_gib": 1})
	}
	return config.With(t, "mount_points", object{"mp0": object{"storage": "local-lvm", "size_gib": 1, "path": "/data", "backup": true}})
}

func TestLockedRemainderOfFailedRestore(t *testing.T) {
	t.Parallel()
	for _, token := range []string{"full", "least"} {
		eachGuest(t, func(t *testing.T, kind string, config object) {
			lab := withBackupGrants(t, upgradedLab(t, token))
			grant(t, lab, "/vms", "Backups")
			config = withSecondVolume(t, kind, config)
			r := create(t, lab, kind, config)
			restored, data := restoring(t, config, backUp(t, lab)), lab.Contents(20010)

			// The second volume is not created, and the first is not deleted.
			labtest.InjectStorageLock(t, lab.Lab, pvelab.StorageLockFault{Task: "qmrestore|vzrestore", Skip: 1, Times: 2})
			r.Run(t, step{Config: restored, Replace: true}).Applying.Errors().WantContains(t, "empty, locked entry", "pvesm free", "unlock 20010 && ")
			removeRemainder(t, lab, kind)
			settle(t, r, protocol.Create, restored)
			if got := lab.Contents(20010); !maps.Equal(got, data) {
				t.Errorf("the guest contains %v, want %v", got, data)
			}
		})
	}
}

func TestLockedRemainderOfFailedReinstall(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := upgradedLab(t, "full")
		config := withSecondVolume(t, "container", containerOn("local-lvm")).With(t, "vmid", 20010).
			With(t, `mount_points["mp1"]`, object{"storage": "local-lvm", "size_gib": 1, "path": "/cache", "backup": true}).
			With(t, "reinstall", object{"trigger": "1", "erase": []any{"mp1"}})
		r := create(t, lab, "container", config)
		data, reinstalled := lab.Contents(20010)["mp0"], config.With(t, "reinstall.trigger", "2")

		// The first volume is that of the container that holds the kept one.
		labtest.InjectStorageLock(t, lab.Lab, pvelab.StorageLockFault{Task: "vzcreate", Skip: 2, Times: 2})
		r.Run(t, step{Config: reinstalled}).Applying.Errors().WantContains(t, "local-lvm:vm-20010-disk-0", "pct unlock 20010 && ", "are safe in container")
		r.Run(t, step{Config: reinstalled}).Applying.Errors().WantContains(t, "pct unlock 20010")
		removeRemainder(t, lab, "container")
		settle(t, r, protocol.Update, reinstalled)
		if got := lab.Contents(20010)["mp0"]; got != data {
			t.Errorf("the kept volume has %q, want %q", got, data)
		}
	})
}

func TestNodeThatIsNotUpgradedTakesNoGuest(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := upgradedLab(t, "full", "pve2")
		r, clone := create(t, lab, kind, config), lab.Manage(t, "proxmox_"+kind)
		moved, cloned := config.With(t, "node", "pve2"), object{"name": "b", "template": 9000, "node": "pve2", "power": "stopped"}
		if kind == "container" {
			do(t, lab, "POST", "/nodes/pve1/lxc/20010/clone", "newid", "100")
			cloned = object{"hostname": "b", "clone_from": 100, "node": "pve2", "power": "stopped"}
		}
		wantRejected(t, clone, step{Config: cloned}, "Cannot clone", "9.2.33", "Upgrade the target node")
		wantRejected(t, r, step{Config: moved}, "Cannot migrate", "9.2.33", "Upgrade the target node")

		protocol.Must(t, lab.Faults().UpgradeTo93())
		settle(t, clone, protocol.Create, cloned)
		settle(t, r, protocol.Update, moved)
	})
}

// beforeCreation is a transport that runs a function before it passes on the creation of a VM.
type beforeCreation struct {
	nodes http.RoundTripper
	run   func()
}

func (b beforeCreation) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method == http.MethodPost && strings.HasSuffix(req.URL.Path, "/qemu") {
		b.run()
	}
	return b.nodes.RoundTrip(req)
}

func TestPoolTokenSkipsVMIDThatIsTakenFirst(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := upgradedLab(t, "least")
		take := sync.OnceFunc(func() { do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "20000") })
		lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { return beforeCreation{nodes, take} })
		create(t, lab, "vm", vmOn("local-lvm"))
		if len(lab.Contents(20001)) != 1 {
			t.Error("the VM does not have the next VMID")
		}
	})
}

func TestVMWithRemovedWatchdogIsNotReplaced(t *testing.T) {
	t.Parallel()
	lab, config := newLabOn(t, "9.2", "full"), vmOn("local-lvm").With(t, "watchdog", object{"model": "ib700"})
	vm := create(t, lab, "vm", config)
	protocol.Must(t, lab.Faults().UpgradeTo93())
	wantRejected(t, vm, step{Config: config, Replace: true}, "ib700", "i6300esb")
	settle(t, vm, protocol.Update, config.With(t, "watchdog.model", "i6300esb"))
}

func TestGuestWithoutAnIdentityMovesToANodeThatIsNotUpgraded(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLabOn(t, "9.2", "full")
		running := config.With(t, "power", "running").With(t, "reboot", "auto")
		r := create(t, lab, kind, running)
		protocol.Must(t, lab.Faults().UpgradeTo93("pve2"))
		settle(t, r, protocol.Update, running.With(t, "node", "pve2"))
	})
}

func TestContainerWithPendingChangesStaysOnUpgradedNodes(t *testing.T) {
	t.Parallel()
	lab := newLabOn(t, "9.2", "full")
	running := containerOn("local-lvm").With(t, "vmid", 20010).With(t, "power", "running").With(t, "reboot", "auto")
	r := create(t, lab, "container", running)
	do(t, lab, "PUT", "/nodes/pve1/lxc/20010/config", "tty", "4")
	protocol.Must(t, lab.Faults().UpgradeTo93("pve2"))
	wantRejected(t, r, step{Config: running.With(t, "node", "pve2")}, "Cannot migrate", "Upgrade the target node")
}

func TestSyncTimeOnResumeNeedsNoRestart(t *testing.T) {
	t.Parallel()
	lab := newLabOn(t, "9.3", "full")
	config := object{"name": "app", "template": 9000, "reboot": "auto", "agent": object{"enabled": true, "sync_time_on_resume": true}}
	r := create(t, lab, "vm", config)
	before := len(lab.PowerChanges())
	saved := settle(t, r, protocol.Update, config.With(t, "agent.sync_time_on_resume", false))
	if len(saved.Diagnostics()) > 0 || len(lab.PowerChanges()) != before || fmt.Sprint(r.State["reboot_required"]) != "[]" {
		t.Errorf("the VM has %d more changes of power, and reboot_required is %v: %s", len(lab.PowerChanges())-before, r.State["reboot_required"], saved.Diagnostics())
	}
}

func TestBackupOfMountPointNeedsRestartBefore93(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		config := withSecondVolume(t, "container", containerOn("local-lvm")).With(t, "power", "running").With(t, "reboot", "auto")
		r := create(t, newLabOn(t, version, "full"), "container", config)
		saved := settle(t, r, protocol.Update, config.With(t, `mount_points["mp0"].backup`, false))
		if restarts := saved.Planning.Contains("restart"); restarts == (version == "9.3") {
			t.Errorf("the plan announces a restart: %t: %s", restarts, saved.Planning)
		}
	})
}

func TestTimeoutOfVMIDLockIsRetried(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := upgradedLab(t, "full")
		do(t, lab, "PUT", "/cluster/options", "next-id", "unique=1,enforce=1")
		configs := []object{config}
		if kind == "vm" { // A clone fails in its task.
			configs = append(configs, object{"name": "b", "template": 9000, "vmid": 20011, "power": "stopped"})
		}
		for _, each := range configs {
			lab.Faults().TimeOutVMIDLock(2)
			r := create(t, lab, kind, each)
			lab.Faults().TimeOutVMIDLock(2)
			if failed := r.Run(t, step{}).Diagnostics().Errors(); len(failed) > 0 {
				t.Error(failed)
			}
		}
	})
}
