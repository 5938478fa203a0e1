package guests_test

import (
	"fmt"
	"maps"
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const backedUp = 20000

var backedUpKinds = map[string]protocol.Object{
	"proxmox_vm": {"name": "a", "template": 9000},
	"proxmox_container": {
		"hostname": "a", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": protocol.Object{"storage": "local-lvm", "size_gib": 1},
	},
}

// backedUpGuest is a guest whose backup a test pauses.
type backedUpGuest struct {
	*protocol.Resource

	lab  *protocol.Lab
	kind string
}

func newBackedUpGuest(t *testing.T, kind, power string) backedUpGuest {
	t.Helper()

	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20099}})
	g := backedUpGuest{lab.Manage(t, kind), lab, kind}
	g.apply(t, protocol.Object{"power": power})
	return g
}

func (g backedUpGuest) config(more protocol.Object) protocol.Object {
	config := protocol.Object{"vmid": backedUp, "node": "pve1"}
	maps.Copy(config, backedUpKinds[g.kind])
	maps.Copy(config, more)
	return config
}

func (g backedUpGuest) apply(t *testing.T, more protocol.Object) {
	t.Helper()
	if d := g.Apply(t, g.config(more)); len(d.Errors()) != 0 {
		t.Fatal(d)
	}
}

// wantStatus checks the status of the resource and of its data source, in a new run.
func (g backedUpGuest) wantStatus(t *testing.T, want string) {
	t.Helper()

	g.lab.NextRun(t)
	if d := g.Refresh(t); len(d) != 0 {
		t.Fatal(d)
	}
	read, d := g.lab.ReadDataSource(t, g.kind, protocol.Object{"vmid": backedUp})
	if g.State["status"] != want || read["status"] != want {
		t.Errorf("the resource is %v, the data source %v, want %s: %s", g.State["status"], read["status"], want, d)
	}
}

func TestStatusDuringBackup(t *testing.T) {
	t.Parallel()

	for _, each := range []struct {
		kind, power string
		phases      []pvelab.BackupPhase
	}{
		{"proxmox_vm", "stopped", []pvelab.BackupPhase{pvelab.BackupLocked, pvelab.BackupLaunching, pvelab.BackupCopying, pvelab.BackupQuitting}},
		{"proxmox_vm", "running", []pvelab.BackupPhase{pvelab.BackupStopped, pvelab.BackupLaunching, pvelab.BackupPrelaunch}},
		{"proxmox_container", "stopped", []pvelab.BackupPhase{pvelab.BackupCopying}},
		{"proxmox_container", "running", []pvelab.BackupPhase{pvelab.BackupCopying, pvelab.BackupUnlocked}},
	} {
		t.Run(each.kind+" "+each.power, func(t *testing.T) {
			t.Parallel()

			g, enforced := newBackedUpGuest(t, each.kind, each.power), protocol.Object{"power": each.power, "enforce_power": true}
			g.apply(t, enforced)
			for _, phase := range each.phases {
				backup := labtest.Backup{VMID: backedUp, Mode: "stop", Phase: phase}.Hold(t, g.lab.Lab)
				g.wantStatus(t, each.power)
				g.WantEmpty(t, g.config(enforced))
				if list, _ := g.lab.ReadDataSource(t, "proxmox_guests", protocol.Object{}); phase != pvelab.BackupUnlocked {
					all, _ := list["guests"].([]any)
					last, _ := all[len(all)-1].(protocol.Object)
					if last["status"] != each.power && last["status"] != "unknown" {
						t.Errorf("%s: proxmox_guests lists %v", phase, last)
					}
				}
				backup.Finish(t)
			}

			g.lab.NextRun(t)
			before := g.lab.Counters().Snapshot()
			g.Refresh(t)
			if calls := g.lab.Counters().Snapshot().Sub(before).Requests; calls["GET /nodes/{node}/tasks"] != 0 {
				t.Errorf("a refresh without a backup lists tasks: %v", calls)
			}
		})
	}
}

func TestPowerStoppedDuringStopModeBackup(t *testing.T) {
	t.Parallel()

	for kind, phases := range map[string][]pvelab.BackupPhase{
		"proxmox_vm":        {pvelab.BackupStopped, pvelab.BackupUnlocked},
		"proxmox_container": {pvelab.BackupCopying, pvelab.BackupUnlocked},
	} {
		for _, phase := range phases {
			t.Run(fmt.Sprint(kind, " ", phase), func(t *testing.T) {
				t.Parallel()

				g := newBackedUpGuest(t, kind, "running")
				backup := labtest.Backup{VMID: backedUp, Mode: "stop", Phase: phase}.Hold(t, g.lab.Lab)
				backup.ReleaseWhenAwaited(t)
				g.apply(t, protocol.Object{"power": "stopped", "stop": protocol.Object{"force": true}})
				backup.Finish(t)
				g.wantStatus(t, "stopped")
			})
		}
	}
}

// PVE reports a VM as running while the QEMU of its backup does not respond.
func TestPowerRunningDuringBackupOfStoppedVM(t *testing.T) {
	t.Parallel()

	for _, phase := range []pvelab.BackupPhase{pvelab.BackupLaunching, pvelab.BackupQuitting} {
		for _, seesTasks := range []bool{true, false} {
			t.Run(fmt.Sprint(phase, " ", seesTasks), func(t *testing.T) {
				t.Parallel()

				protocol.OnFakeClock(t, func(t *testing.T) {
					g := newBackedUpGuest(t, "proxmox_vm", "stopped")
					if !seesTasks {
						g.lab.Restrict(t, map[string]string{"/vms": "VM.Audit VM.PowerMgmt VM.Config.Options"})
					}
					backup := labtest.Backup{VMID: backedUp, Phase: phase}.Hold(t, g.lab.Lab)
					g.Refresh(t)
					g.State.Want(t, protocol.Object{"status": "stopped"})
					time.AfterFunc(time.Minute, backup.Release)
					g.apply(t, protocol.Object{"power": "running"})
					backup.Finish(t)
					if status, err := g.lab.Hand.Status(t.Context(), backedUp); status != "running" {
						t.Errorf("the VM is %s, want running: %v", status, err)
					}
					g.WantEmpty(t, g.config(protocol.Object{"power": "running"}))
				})
			})
		}
	}
}

func TestVMThatIsResumedDuringItsBackupRuns(t *testing.T) {
	t.Parallel()

	g := newBackedUpGuest(t, "proxmox_vm", "stopped")
	backup := labtest.Backup{VMID: backedUp, Phase: pvelab.BackupCopying}.Hold(t, g.lab.Lab)
	protocol.Must(t, g.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/status/resume", nil))
	g.wantStatus(t, "running")
	backup.Finish(t)
	g.wantStatus(t, "running")
}

// A power change waits even if the token cannot see the backup's task.
func TestPowerChangeTimesOutDuringBackup(t *testing.T) {
	t.Parallel()

	protocol.OnFakeClock(t, func(t *testing.T) {
		g := newBackedUpGuest(t, "proxmox_container", "running")
		g.lab.Restrict(t, map[string]string{"/vms": "VM.Audit VM.PowerMgmt VM.Config.Options"})
		labtest.Backup{VMID: backedUp, Mode: "stop", Phase: pvelab.BackupCopying}.Hold(t, g.lab.Lab)
		g.Refresh(t)
		d := g.Apply(t, g.config(protocol.Object{"power": "stopped", "timeouts": protocol.Object{"update": protocol.ShortTimeout}})).Errors()
		if len(d) == 0 {
			t.Fatal("the apply succeeded, want a timeout")
		}
		g.State.Want(t, protocol.Object{"power": "running", "status": "running"})
		d.WantContains(t, "waiting for the backup to end", "Sys.Audit on /nodes/pve1")
	})
}

func TestFirstHAStateDuringBackup(t *testing.T) {
	t.Parallel()

	for kind, want := range map[string]struct{ power, sid, state string }{
		"proxmox_vm":        {"stopped", "vm:20000", "stopped"},
		"proxmox_container": {"running", "ct:20000", "started"},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()

			g := newBackedUpGuest(t, kind, want.power)
			backup := labtest.Backup{VMID: backedUp, Mode: "stop", Phase: pvelab.BackupCopying}.Hold(t, g.lab.Lab)
			g.wantStatus(t, want.power)
			backup.ReleaseWhenAwaited(t)
			g.apply(t, protocol.Object{"power": want.power, "ha": protocol.Object{}})
			backup.Finish(t)
			var resource struct {
				State string `json:"state"`
			}
			protocol.Must(t, g.lab.Hand.Call(t.Context(), http.MethodGet, "/cluster/ha/resources/"+want.sid, nil, &resource))
			if resource.State != want.state {
				t.Errorf("the requested HA state is %q, want %q", resource.State, want.state)
			}
			g.wantStatus(t, want.power)
		})
	}
}
