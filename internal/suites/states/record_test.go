package states

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// The tests of this file have what an update's record owes, and the ways in which a user ends that.

// inLateShutdown fails an update whose guest powers off only after its shutdown has timed out.
func inLateShutdown(t *testing.T, test func(w *world, powerOff func())) {
	t.Helper()
	forBothKinds(t, o{"power": nil}, func(w *world) {
		const takes = 10 * time.Minute
		w.Faults().SlowShutdown(vmid, takes)
		w.set(needsRestart(w))
		if said := w.try(); len(said.Errors()) == 0 || !w.isUp() {
			w.t.Fatalf("the shutdown has not timed out: %s", said)
		}
		w.Faults().SlowShutdown(vmid, 0)
		test(w, func() { time.Sleep(takes) })
	})
}

func TestGuestThatPowersOffLateIsStarted(t *testing.T) {
	t.Parallel()
	inLateShutdown(t, func(w *world, powerOff func()) {
		w.guest.Refresh(w.t)
		powerOff()
		if w.apply(); !w.isUp() {
			w.t.Error("the guest stays down")
		}
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestGuestThatSomebodyStopsAfterALateShutdownStaysDown(t *testing.T) {
	t.Parallel()
	inLateShutdown(t, func(w *world, powerOff func()) {
		w.do("POST", w.path("status/stop"), nil)
		powerOff()
		if w.apply(); w.isUp() {
			w.t.Error("the apply has started the guest")
		}
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestGuestThatIgnoresItsShutdownNeedsNoRestartAfterAll(t *testing.T) {
	t.Parallel()
	inLateShutdown(t, func(w *world, _ func()) {
		changes := len(w.powerChanges())
		w.set(o{"reboot": "never"})
		if w.apply(); len(w.powerChanges()) != changes || strings.Contains(w.current("description"), "changing") {
			w.t.Errorf("the guest was restarted, or is still owed a start: %s", w.current("description"))
		}
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestFailedWaitFailsAgain(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(w *world, earlier o){
		"ready":           func(w *world, _ o) { w.Faults().MuteAgent(vmid, false) },
		"stopped":         func(w *world, _ o) { w.do("POST", w.path("status/stop"), nil); time.Sleep(round) },
		"power":           func(w *world, _ o) { w.set(o{"power": "stopped"}) },
		"wait_for":        func(w *world, _ o) { w.set(o{"wait_for": nil}) },
		"on_wait_timeout": func(w *world, _ o) { w.set(o{"on_wait_timeout": "warn"}) },
		"reverted":        func(w *world, earlier o) { w.config = earlier; w.set(o{"reboot": "never"}) },
		"rolled back": func(w *world, earlier o) {
			w.set(o{"on_wait_timeout": "rollback"})
			w.muteUntilUndone()
			w.try().Single(w.t, "rolled back", "cores")
			w.Faults().MuteAgent(vmid, false)
			w.config = earlier
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, vm, o{"power": nil, "agent": o{"enabled": true}, "wait_for": "agent", "timeouts": o{"update": "70s"}}, func(w *world) {
				earlier := w.config
				w.set(needsRestart(w))
				w.Faults().MuteAgent(vmid, true)
				w.try().Single(w.t, "timed out waiting")
				changes := len(w.powerChanges())
				if w.try().Single(w.t, "timed out waiting"); len(w.powerChanges()) != changes {
					w.t.Error("the second apply has restarted the VM")
				}
				end(w, earlier)
				if w.apply(); w.isUp() == (name == "stopped" || name == "power") {
					w.t.Errorf("the VM runs: %t", w.isUp())
				}
				w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
			})
		})
	}
}

func TestGuestThatCrashesAfterAFailedWaitIsBroughtBack(t *testing.T) {
	t.Parallel()
	for name, crash := range map[string]func(w *world, earlier o){
		"before the next plan": func(w *world, _ o) {
			w.Faults().Crash(vmid)
			w.Faults().MuteAgent(vmid, false)
		},
		"before a revert": func(w *world, earlier o) {
			w.Faults().Crash(vmid)
			w.Faults().MuteAgent(vmid, false)
			w.config = earlier
		},
		"during the next wait": func(w *world, earlier o) {
			time.AfterFunc(10*time.Second, func() {
				w.Faults().Crash(vmid)
				w.Faults().MuteAgent(vmid, false)
			})
			w.try().Single(w.t, "rolled back", "cores")
			w.config = earlier
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, vm, o{"power": nil, "agent": o{"enabled": true}, "wait_for": "agent", "timeouts": o{"update": "70s"}}, func(w *world) {
				earlier := w.config
				w.set(needsRestart(w))
				w.Faults().MuteAgent(vmid, true)
				w.try().Single(w.t, "timed out waiting")
				crash(w, earlier)
				if w.apply(); !w.isUp() {
					w.t.Error("the VM is down")
				}
				w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
			})
		})
	}
}

func TestRevertOfAHalfWrittenUpdateRestartsNothing(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"reboot": "auto", "timeouts": o{"update": "20s"}}, func(w *world) {
		earlier, changes := w.config, len(w.powerChanges())
		_, added := w.volumes(o{"size_gib": 1})
		w.set(added)
		w.set(o{"description": "new"})
		_, err := w.Faults().AddStorageLock(pvelab.StorageLockFault{Storage: "shared-nfs", Op: "alloc", Times: -1})
		protocol.Must(w.t, err)
		if len(w.try()) == 0 {
			w.t.Fatal("the update has succeeded")
		}
		w.Faults().Clear()
		time.Sleep(time.Minute)
		w.config = earlier
		w.apply()
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
		if len(w.powerChanges()) != changes || strings.HasPrefix(w.current("description"), "new") {
			w.t.Errorf("the VM has the notes %q after %v, want its old ones and no restart", w.current("description"), w.powerChanges())
		}
	})
}

func TestFailedWaitAfterAStartFailsAgain(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"power": "stopped", "timeouts": o{"update": "70s"}}, func(w *world) {
		w.set(w.waitsInVain())
		w.set(o{"power": "running"})
		w.try().Single(w.t, "timed out waiting")
		w.try().Single(w.t, "timed out waiting")
	})
}

func TestWithdrawnRemovalOfAVolumeIsPlannedAgain(t *testing.T) {
	t.Parallel()
	inWorld(t, container, o{"reboot": "never"}, func(w *world) {
		slot, added := w.volumes(o{"size_gib": 1})
		_, removed := w.volumes(nil)
		for _, edit := range []o{added, removed, {"tags": []any{"later"}}} {
			w.set(edit)
			w.apply()
		}
		w.set(o{"reboot": "auto"})
		w.failReboot()
		w.try().Single(w.t, "was rolled back", slot)
		if w.apply(); w.current(slot) != "<nil>" {
			w.t.Errorf("the container still has %s", w.current(slot))
		}
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

// killer ends an apply once PVE has received a write of the guest's configuration.
type killer struct {
	nodes http.RoundTripper
	kill  context.CancelCauseFunc
}

// RoundTrip implements [http.RoundTripper].
func (k *killer) RoundTrip(req *http.Request) (*http.Response, error) {
	if k.kill != nil && req.Method != http.MethodGet && strings.HasSuffix(req.URL.Path, "/config") {
		defer k.kill(protocol.ErrKilled)
	}
	return k.nodes.RoundTrip(req)
}

// killAfterWrite applies the configuration up to its first write of the guest's.
func (w *world) killAfterWrite() {
	k := &killer{}
	w.Intercept(func(nodes http.RoundTripper) http.RoundTripper { k.nodes = nodes; return k })
	w.Restart(w.t)
	var ctx context.Context
	ctx, k.kill = context.WithCancelCause(w.t.Context())
	w.guest.Run(protocol.WithContext(ctx, w.t), protocol.Step{Config: w.config})
	if k.kill = nil; ctx.Err() == nil {
		w.t.Fatal("the apply has written nothing")
	}
	time.Sleep(round)
}

func TestRevertAfterAKillRestoresAnOperatorsValue(t *testing.T) {
	t.Parallel()
	forBothKinds(t, nil, func(w *world) {
		w.do("PUT", w.path("config"), params{"cpuunits": "70"})
		earlier, lines := w.config, w.lines()
		w.set(o{"cpu": o{"units": 50}, "on_boot": true})
		w.killAfterWrite()
		w.config = earlier
		w.apply()
		w.wantRunningWith(lines)
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestRecordIsTakenOverOnlyOnce(t *testing.T) {
	t.Parallel()
	forBothKinds(t, nil, func(w *world) {
		earlier := w.config
		w.set(o{"cpu": o{"units": 50}})
		w.apply()
		notes := w.current("description")
		w.config = earlier
		w.apply()
		w.do("PUT", w.path("config"), params{"cpuunits": "50", "description": notes}) // As the restore of a backup does.
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestNextUpdateDropsTheRecord(t *testing.T) {
	t.Parallel()
	forBothKinds(t, nil, func(w *world) {
		notes := w.current("description")
		for _, units := range []int{50, 60} {
			w.set(o{"cpu": o{"units": units}})
			w.apply()
		}
		if w.current("description") != notes {
			w.t.Errorf("the notes are %s", w.current("description"))
		}
	})
}

func TestImportedDiskIsKeptAfterAKill(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, nil, func(w *world) {
		slot, added := w.volumes(o{"import_from": "local:import/debian-13-genericcloud-amd64.qcow2"})
		w.set(added)
		w.killAfterWrite()
		disk := w.current(slot)
		if w.apply(); w.current(slot) != disk || disk == "<nil>" {
			w.t.Errorf("%s was %s, and is %s", slot, disk, w.current(slot))
		}
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestRevertAfterAKillKeepsInheritedDevices(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"reboot": "never"}, func(w *world) {
		w.do("PUT", w.path("config"), params{"net1": "virtio,bridge=vmbr0", "scsi3": "shared-nfs:1"})
		earlier, lines := w.config, w.lines()
		w.set(o{"network": o{"net0": o{"vlan": 5}, "net1": o{"rate_mbps": 5}}, "disks": o{"scsi3": o{"backup": false}}})
		w.killAfterWrite()
		w.config = earlier
		w.apply()
		w.wantRunningWith(lines)
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestRecordOfAnAdditionHasNoConfidentialValue(t *testing.T) {
	t.Parallel()
	inWorld(t, container, o{"reboot": "never"}, func(w *world) {
		w.do("PUT", w.path("config"), params{"entrypoint": "/sbin/init first-secret"})
		w.set(o{"entrypoint": "/sbin/init second-secret", "environment": []any{"TOKEN=third-secret"}})
		w.apply()
		if notes := w.current("description"); !strings.Contains(notes, "added=") || strings.Contains(notes, "secret") {
			w.t.Errorf("the notes lack the record, or have a secret: %s", notes)
		}
	})
}

func TestUpdateNeedsNoPrivilegeForItsRecord(t *testing.T) {
	t.Parallel()
	forBothKinds(t, nil, func(w *world) {
		w.InjectFault(w.t, pvelab.Fault{Method: "PUT", Path: ".*/config", Status: 403, Text: "Permission check failed (/vms/20000, VM.Config.Options)"})
		w.set(o{"cpu": o{"units": 50}})
		if w.apply(); w.current("cpuunits") != "50" || strings.Contains(w.current("description"), "added=") {
			w.t.Errorf("the guest has %s units and the notes %s", w.current("cpuunits"), w.current("description"))
		}
	})
}

func TestRevertAfterAKillRemovesAnAddedPasswordAndSetting(t *testing.T) {
	t.Parallel()
	for _, isTemplate := range []bool{false, true} {
		inWorld(t, vm, o{"reboot": "never"}, func(w *world) {
			if isTemplate {
				disk := o{"import_from": "local:import/debian-13-genericcloud-amd64.qcow2"}
				w.guest, w.config = w.Manage(w.t, "proxmox_template"), o{"name": "golden", "vmid": vmid + 100, "node": home, "storage": "shared-nfs", "disks": o{"scsi0": disk}}
			}
			w.set(o{"cloud_init": o{"user": "ops"}})
			w.apply()
			count := func() (added int) {
				config, _ := w.do("GET", fmt.Sprintf("/nodes/%s/qemu/%d/config", home, w.config["vmid"]), nil).(map[string]any)
				for _, key := range []string{"cipassword", "cpuunits"} {
					if config[key] != nil {
						added++
					}
				}
				return added
			}
			earlier := w.config
			edit := o{"cpu": o{"units": 50}, "cloud_init": o{"user": "ops", "password_wo": "secret", "password_wo_version": 1}}
			w.set(edit)
			w.killAfterWrite()
			written := count()
			w.config = earlier
			if w.apply(); written != 2 || count() != 0 {
				w.t.Errorf("the killed apply has added %d settings, and %d are left", written, count())
			}
			w.set(edit)
			w.apply()
			w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
		})
	}
}

func TestRevertAfterAKillRemovesAnAddedVariable(t *testing.T) {
	t.Parallel()
	for name, listed := range map[string]any{"first": nil, "further": []any{"A=1"}} {
		for _, reverts := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/reverts=%t", name, reverts), func(t *testing.T) {
				t.Parallel()
				inWorld(t, container, nil, func(w *world) {
					w.do("PUT", w.path("config"), params{"env": "BY_HAND=1"})
					w.set(o{"environment": listed})
					w.apply()
					earlier := w.config
					w.set(o{"environment": []any{"A=1", "DEBUG=secret"}})
					w.killAfterWrite()
					if lines, notes := fmt.Sprint(w.lines()), w.current("description"); !strings.Contains(lines, "DEBUG=") || strings.Contains(notes, "secret") {
						w.t.Fatalf("the container has %s, and the notes %s", lines, notes)
					}
					if reverts {
						w.config = earlier
					}
					w.apply()
					for item, want := range map[string]bool{"BY_HAND=1": true, "A=1": listed != nil || !reverts, "DEBUG=": !reverts} {
						if strings.Contains(w.current("env"), item) != want {
							w.t.Errorf("%s is wanted: %t, and the container has %q", item, want, w.current("env"))
						}
					}
					w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
				})
			})
		}
	}
}

func TestRevertAfterAKillWritesThePasswordAgain(t *testing.T) {
	t.Parallel()
	login := func(password, version any) o {
		return o{"user": "ops", "password_wo": password, "password_wo_version": version}
	}
	for name, edit := range map[string]o{"changed": login("second-secret", 2), "deleted": login(nil, nil)} {
		for _, power := range []string{"running", "stopped"} {
			t.Run(name+"/"+power, func(t *testing.T) {
				t.Parallel()
				// Only for Windows does the user data have the password as it was given.
				inWorld(t, vm, o{"os_type": "win11", "power": power, "reboot": "auto-cloud-init", "cloud_init": login("first-secret", 1)}, func(w *world) {
					hasFirst := func() bool {
						return strings.Contains(fmt.Sprint(w.do("GET", w.path("cloudinit/dump"), params{"type": "user"})), "first-secret")
					}
					earlier := w.config
					w.set(o{"cloud_init": edit})
					if w.killAfterWrite(); hasFirst() || strings.Contains(w.current("description"), "secret") {
						w.t.Fatalf("the password is unchanged, or in the notes: %s", w.current("description"))
					}
					w.config = earlier
					if w.apply(); !hasFirst() {
						w.t.Error("the VM lacks the configured password")
					}
					w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
				})
			})
		}
	}
}
