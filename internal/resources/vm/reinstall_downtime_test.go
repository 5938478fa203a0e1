package vm_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// callsBetween returns the calls after the last one with a suffix, up to the next one with another. It omits polls of tasks.
func callsBetween(requests []pvelab.Request, from, to string) (calls []string) {
	for _, r := range requests {
		if strings.HasSuffix(r.Path, from) {
			calls = nil
		} else if !strings.Contains(r.Path, "/tasks") {
			calls = append(calls, r.Method+" "+r.Path)
		}
	}
	return calls[:slices.IndexFunc(calls, func(call string) bool { return strings.HasSuffix(call, to) })]
}

func TestCallsWhileAReinstallHasTheVMDown(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const fixedCalls = 3 // The gate reads the VM before the swap and before the start.
	for kind, perDisk := range map[string]int{"lvm": 0, "lvmthin": 0, "dir": 1, "btrfs": 1, "zfspool": 1, "rbd": 1} {
		for count, disks := range map[int]block{1: {}, 3: {"scsi1": block{"size_gib": 1}, "scsi2": block{"size_gib": 1}}} {
			t.Run(fmt.Sprint(kind, "/", count), func(t *testing.T) {
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) {
					d := newDevice(t, "9.2")
					more := block{"storage": d.lab.DiskStorage(kind), "disks": disks, "erase": []any{"scsi0", "scsi1", "scsi2"}[:count]}
					config := func(trigger string) block { return awaitedVM(trigger, more).With(t, "reinstall.allow_old_data", true) }
					check := func(step string) {
						calls := callsBetween(d.lab.Requests(), "/status/shutdown", "/status/start")
						if want := fixedCalls + count*perDisk; len(calls) != want || slices.ContainsFunc(calls, isSlowCall) {
							t.Errorf("the %s makes these calls, want %d and no list:\n%s", step, want, strings.Join(calls, "\n"))
						}
					}
					d.apply(t, config("1"))
					d.applyUnready(t, config("2"))
					check("reinstall")
					d.converge(t, config("1")).WantContains(t, "replaced by its old disk")
					check("revert")
					d.wantUnused(t)
				})
			})
		}
	}
}

func isSlowCall(call string) bool {
	return strings.HasSuffix(call, "/content") || strings.HasSuffix(call, "/storage") || strings.HasSuffix(call, "/upload")
}

func TestReinstallUploadsItsSeedBeforeTheShutdown(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	for _, trigger := range []string{"1", "2"} {
		seeded := awaitedVM(trigger, block{"seed": block{"storage": "seeds", "user": "user" + trigger}, "disks": block{"scsi0": block{"size_gib": 20}}})
		if failed := d.Apply(t, seeded).Errors(); len(failed) > 0 {
			t.Fatal(failed)
		}
		d.WantEmpty(t, seeded)
	}
	if calls := callsBetween(d.lab.Requests(), "/status/shutdown", "/status/start"); slices.ContainsFunc(calls, isSlowCall) {
		t.Errorf("the VM is down during %v", calls)
	}
}

func TestTheUsedSpaceOfAFileStandsInForItsCTime(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	more := block{"storage": d.lab.DiskStorage("dir")}
	d.apply(t, awaitedVM("1", more))
	fix := d.lab.InjectFault(t, pvelab.Fault{Path: ".*/local-dir/content", Times: -1, Status: http.StatusBadRequest, Text: "injected"})
	d.applyUnready(t, awaitedVM("2", more))
	fix()
	d.converge(t, awaitedVM("2", more))
	d.wantUnused(t)
}

// thickStorage returns a storage that reserves whole disks, and its free GiB.
func (d *device) thickStorage(t *testing.T, kind string) (storage string, free int) {
	t.Helper()
	if storage = d.lab.DiskStorage(kind); kind == "zfspool" {
		protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPut, "/storage/"+storage, byhand.Params{"sparse": 0}, nil))
	}
	var status struct{ Avail int64 }
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/"+storage+"/status", nil, &status))
	return storage, int(status.Avail >> 30)
}

func TestVMKeepsRunningIfItsNewDiskHasNoRoomToGrow(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"lvm", "zfspool"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			storage, free := d.thickStorage(t, kind)
			on := func(storage string) block {
				return block{"disks": block{"scsi0": block{"size_gib": free * 6 / 10, "storage": storage}}}
			}
			d.apply(t, awaitedVM("1", on(storage)))
			changes := len(d.lab.PowerChanges())
			d.Apply(t, awaitedVM("2", on(storage))).Errors().WantContains(t, "need room beside them", "another storage")
			if len(d.lab.PowerChanges()) != changes || len(d.volumesOfVM(t, storage)) != 1 {
				t.Errorf("the VM has %v after %v, want it untouched", d.volumesOfVM(t, storage), d.lab.PowerChanges())
			}
			d.WantEmpty(t, awaitedVM("1", on(storage)))

			d.lab.Reconfigure(t, block{"ignore_checks": []any{"storage"}})
			d.Apply(t, awaitedVM("2", on(storage))).Errors().WantContains(t, "Task resize", "was rolled back")
			d.converge(t, awaitedVM("1", on(storage)))
			d.converge(t, awaitedVM("2", on("local-lvm")))
		})
	}
}

func TestReinstallsTakeTurnsIfTheirDisksDoNotFitTogether(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		d := newDevice(t, "9.2")
		storage, free := d.thickStorage(t, "lvm")
		var plans []*protocol.Plan
		for i := range 2 {
			vm := &device{d.lab.Manage(t, "proxmox_vm"), d.lab}
			more := block{"name": fmt.Sprint("vm", i), "vmid": 20000 + i, "storage": storage, "disks": block{"scsi0": block{"size_gib": free * 3 / 10}}}
			vm.apply(t, awaitedVM("1", more))
			plan, _ := vm.Plan(t, awaitedVM("2", more))
			plans = append(plans, plan)
		}
		var applies sync.WaitGroup
		for _, plan := range plans {
			applies.Go(func() {
				if failed := plan.Apply(t).Errors(); len(failed) > 0 {
					t.Error(failed)
				}
			})
		}
		applies.Wait()
	})
}

func TestDestroyReadsTheFingerprintsOfOldDisksOnce(t *testing.T) {
	t.Parallel()
	for want, onDestroy := range []any{block{"unknown_disks": "destroy"}, nil} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1}, provider.New("test")(), "full", idRange)
			d, more := &device{lab.Manage(t, "proxmox_vm"), lab}, merged(withScratchDisk("local-lvm"), block{"on_destroy": onDestroy})
			d.apply(t, awaitedVM("1", more))
			d.applyUnready(t, awaitedVM("2", more))
			plan, _ := d.Plan(t, nil)
			d.lab.InjectFault(t, pvelab.Fault{Path: ".*/local-lvm/content", Times: -1, Delay: 3 * time.Second})
			earlier := len(d.lab.Requests())
			if failed := plan.Apply(t).Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			var lists, beforeDestroy int
			for _, r := range d.lab.Requests()[earlier:] {
				if strings.HasSuffix(r.Path, "/local-lvm/content") {
					lists++
				} else if r.Method == http.MethodDelete {
					beforeDestroy = lists
				}
			}
			if left := d.volumesOfVM(t, "local-lvm"); beforeDestroy != want || len(left) > 0 {
				t.Errorf("the destroy follows %d lists and leaves %v, want %d and nothing", beforeDestroy, left, want)
			}
		})
	}
}

func TestReinstallBesideOneThatIsNotReadyYet(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		percent              int
		waits, isNeverServed bool
	}{
		"both fit":                  {percent: 23},
		"it waits past its timeout": {percent: 30, waits: true},
		"the other frees nothing":   {percent: 30, waits: true, isNeverServed: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				d := newDevice(t, "9.2")
				storage, free := d.thickStorage(t, "lvm")
				var plans []*protocol.Plan
				for i, timeout := range []string{"5m", "2m"} {
					vm := &device{d.lab.Manage(t, "proxmox_vm"), d.lab}
					more := block{"name": fmt.Sprint("vm", i), "vmid": 20000 + i, "storage": storage, "timeouts": block{"update": timeout}}
					more["disks"] = block{"scsi0": block{"size_gib": free * c.percent / 100}}
					vm.apply(t, awaitedVM("1", more))
					plan, _ := vm.Plan(t, awaitedVM("2", more))
					plans = append(plans, plan)
				}
				d.lab.Faults().MuteAgent(20000, true)
				var applies sync.WaitGroup
				var failed protocol.Diagnostics
				applies.Go(func() { plans[0].Apply(t) })
				time.Sleep(time.Minute)
				changes := len(d.lab.PowerChanges())
				applies.Go(func() { failed = plans[1].Apply(t).Errors() })
				time.Sleep(3 * time.Minute)
				if waits := len(d.lab.PowerChanges()) == changes; waits != c.waits {
					t.Errorf("the second VM waits: %t, want %t", waits, c.waits)
				}
				d.lab.Faults().MuteAgent(20000, c.isNeverServed)
				applies.Wait()
				if c.isNeverServed {
					failed.WantContains(t, "need room beside them")
				} else if len(failed) > 0 {
					t.Error(failed)
				}
			})
		})
	}
}

func TestMemberWithoutRoomStaysInService(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	storage, free := d.thickStorage(t, "lvm")
	more := block{"storage": storage, "disks": block{"scsi0": block{"size_gib": free * 6 / 10}}, "rolling_update": block{"group": "web"}}
	d.apply(t, awaitedVM("1", more))
	d.Apply(t, awaitedVM("2", more)).Errors().WantContains(t, "need room beside them")
	d.WantEmpty(t, awaitedVM("1", more))
}
