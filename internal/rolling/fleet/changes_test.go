package fleet_test

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// shortly is the update timeout of a lone member that never becomes ready.
var shortly = object{"update": "8s"}

// unused returns the unused disks of a VM that has at most two.
func unused(config map[string]string) string { return config["unused0"] + config["unused1"] }

func TestRenamedGroupKeepsItsMembers(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 2, nil)
		renamed := merged(moreCores, object{"rolling_update": object{"group": "store"}})
		protocol.Must(t, f.lab.Hand.Power(t.Context(), firstVMID+1, "stop"))
		downtime := f.watch()
		f.apply(t, 1, renamed)[0].Applying.WantContains(t, halted, "20001", "it is stopped")
		downtime().want(t, 0, 0)
		f.mustApply(t, merged(renamed, object{"power": "running"}))
		downtime().want(t, 1, 1)
	})
}

func TestOthersWaitForANewMember(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 1, object{"rolling_update": object{"group": "etcd", "ready_command": []any{"systemctl", "is-active", "etcd"}}})
		f.lab.Faults().SetService(firstVMID, "etcd", "active")
		f.members = append(f.members, f.lab.Manage(t, "proxmox_vm"))
		plans := f.plan(t, moreCores)
		f.lab.Restart(t)
		plans[1].Apply(t)
		const longerThanTheGrace = 13 * time.Second
		becomeReady := time.AfterFunc(longerThanTheGrace, func() { f.lab.Faults().SetService(firstVMID+1, "etcd", "active") })
		downtime := f.watch()
		if problems := plans[0].Apply(t).Errors(); len(problems) != 0 {
			t.Fatal(problems)
		}
		if becomeReady.Stop() {
			t.Error("the update did not wait for the new member")
		}
		downtime().want(t, 1, 1)
	})
}

func TestFailedApplyThatAddsTheGroup(t *testing.T) {
	t.Parallel()
	broken := object{"template": 9001, "timeouts": shortly, "reinstall": object{}, "rolling_update": object{"group": "etcd"}}
	for name, next := range map[string]object{"repaired": merged(broken, object{"timeouts": nil}), "reverted": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				f := newVMs(t, 1, object{"rolling_update": nil, "reinstall": nil})
				old := f.config(t, 0)["scsi0"]
				f.breakTemplate()
				f.apply(t, 1, broken)[0].Applying.WantContains(t, "timed out")
				f.lab.Faults().BreakSystem(f.lab.Contents(9001)["virtio0"], false)
				f.mustApply(t, next)
				if now := f.config(t, 0); (now["scsi0"] == old) != (next == nil) || unused(now) != "" || strings.Contains(now["tags"], "not-ready") {
					t.Errorf("the VM had %s, and is %v", old, now)
				}
			})
		})
	}
}

func TestRevertAfterTwoBrokenImagesNeedsNoTemplate(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 1, object{"reinstall": object{"trigger": "1"}})
		before := f.config(t, 0)
		f.breakTemplate()
		for _, trigger := range []string{"2", "3"} {
			f.apply(t, 1, object{"template": 9001, "timeouts": shortly, "reinstall": object{"trigger": trigger}})[0].Applying.WantContains(t, "timed out")
		}
		protocol.Must(t, f.lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/qemu/9000", nil))
		f.mustApply(t, nil)
		if now := f.config(t, 0); !maps.Equal(now, before) {
			t.Errorf("the VM is %v, want %v", now, before)
		}
	})
}

func TestRollbackKeepsTheDisksOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 1, nil)
		f.breakTemplate()
		broken := object{"template": 9001, "timeouts": shortly}
		f.apply(t, 1, broken)
		left := f.config(t, 0)
		record := regexp.MustCompile(`-from-\w+:scsi0=`).ReplaceAllString(left["description"], ":")
		if record == left["description"] {
			t.Fatalf("the marker does not name the old disk: %s", record)
		}
		protocol.Must(t, f.lab.Hand.Configure(t.Context(), firstVMID, byhand.Params{"description": record}))
		f.apply(t, 1, merged(broken, object{"reinstall": object{"rollback": true}}))[0].Applying.WantContains(t, "timed out")
		if now := f.config(t, 0); unused(now) != unused(left) || unused(now) == "" {
			t.Errorf("the VM is %v, want it to keep its old disk", now)
		}
	})
}

func TestReinstallAndRollbackOnAnotherNode(t *testing.T) {
	t.Parallel()
	for token, more := range map[string]object{"least": nil, "full": {"ha": object{}, "seed": object{"storage": "shared-nfs", "user_data": "#cloud-config\n"}}} {
		t.Run(token, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := protocol.NewLabOf(t, pvelab.Options{Speed: speed}, provider.New("test")(), token, object{
					"vmid_range": object{"first": firstVMID, "last": firstVMID + 99}, "defaults": object{"pool": "terraform", "storage": "shared-nfs"},
				})
				f := newFleet(t, lab, "proxmox_vm", 1, func(int) object {
					return merged(object{
						"name": "a", "vmid": firstVMID, "template": 9000, "node": "pve2", "agent": object{"enabled": true}, "anti_affinity": "a",
						"reinstall": object{"rollback": true}, "rolling_update": object{"group": "a"}, "wait_for": "agent",
					}, more)
				})
				f.mustApply(t, object{"reinstall": object{"trigger": "1"}})
				if f.wantNoCopies(t); token == "least" {
					return // It may not migrate, which the clone of a local template needs.
				}
				f.mustApply(t, nil)
				old := strings.Replace(f.config(t, 0)["scsi0"], ",shared=0", "", 1) // A rollback drops the mark of a new disk.
				f.breakTemplate()
				f.apply(t, 1, object{"template": 9001, "timeouts": object{"update": "20s"}})[0].Applying.WantContains(t, "was rolled back")
				f.mustApply(t, nil)
				if now := f.config(t, 0); now["scsi0"] != old || unused(now) != "" {
					t.Errorf("the VM is %v, want %s and nothing else", now, old)
				}
				f.mustApply(t, object{"node": "pve3", "reinstall": object{"trigger": "2"}})
				f.wantNoCopies(t)
			})
		})
	}
}

// newContainers creates containers with a ready_url each, which responds with the status.
func newContainers(t *testing.T, size int) (_ *fleet, status *atomic.Int64) {
	t.Helper()
	status = new(atomic.Int64)
	status.Store(http.StatusOK)
	lab := newLab(t)
	url := lab.Serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) })
	return newFleet(t, lab, "proxmox_container", size, func(i int) object {
		return object{
			"hostname": fmt.Sprint("dns-", i), "vmid": firstVMID + i, "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": object{"size_gib": 1},
			"reinstall": object{"trigger": "1"}, "rolling_update": object{"group": "dns", "ready_url": fmt.Sprint(url, "/", i)},
		}
	}), status
}

func TestRevertReinstallsAContainerThatIsNotReady(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f, status := newContainers(t, 1)
		status.Store(http.StatusServiceUnavailable)
		f.apply(t, 1, object{"reinstall": object{"trigger": "2"}, "timeouts": briefly})[0].Applying.WantContains(t, "status 503")
		status.Store(http.StatusOK)
		f.plan(t, nil)[0].Planning.WantContains(t, "is reinstalled by this apply")
		downtime := f.watch()
		f.mustApply(t, nil)
		downtime().want(t, 1, 1)
	})
}

func TestContainerThatWasMissingIsChecked(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f, status := newContainers(t, 2)
		next := object{"reinstall": object{"trigger": "2"}, "timeouts": briefly}
		heal := f.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/lxc", Skip: 1, Times: -1, Status: http.StatusBadRequest, Text: "refused"})
		f.apply(t, 1, next)[1].Applying.WantContains(t, halted)
		heal()
		status.Store(http.StatusServiceUnavailable)
		downtime := f.watch()
		f.apply(t, 1, next)[0].Applying.WantContains(t, "status 503")
		downtime().want(t, 0, 0)
		status.Store(http.StatusOK)
		f.mustApply(t, merged(next, object{"timeouts": nil}))
		f.wantNoCopies(t)
	})
}

func TestContainersMoveTheirVolumesInTurns(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f, _ := newContainers(t, 2)
		downtime := f.watch()
		f.mustApply(t, object{"reboot": "auto", "root_volume": object{"size_gib": 1, "storage": "local-lvm"}, "rolling_update": object{"group": "dns", "pause": "100ms"}})
		downtime().want(t, 2, 1)
	})
}

func TestFailedMemberUnderIgnoredAndUnknownValues(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 1, object{"anti_affinity": "apart", "node": "pve1"})
		tags := f.config(t, 0)["tags"]
		for _, step := range []protocol.Step{
			{Ignore: []string{"rolling_update", "anti_affinity"}}, {Unknown: []string{"rolling_update", "anti_affinity"}}, {Unknown: []string{"rolling_update.group"}},
		} {
			protocol.Must(t, f.lab.Hand.Configure(t.Context(), firstVMID, byhand.Params{"tags": tags + ";tf-rolling-not-ready"}))
			step.Config = f.base(0)
			if saved := f.members[0].Run(t, step); len(saved.Diagnostics().Errors()) != 0 || f.config(t, 0)["tags"] != tags {
				t.Errorf("%v: the tags are %s, want %s: %s", step, f.config(t, 0)["tags"], tags, saved.Diagnostics())
			}
		}
		f.members[0], _ = f.lab.Import(t, "proxmox_vm", fmt.Sprint(firstVMID), nil)
		downtime := f.watch()
		f.mustApply(t, nil)
		if downtime().want(t, 0, 0); f.config(t, 0)["tags"] != tags {
			t.Errorf("after the import the tags are %s, want %s", f.config(t, 0)["tags"], tags)
		}
	})
}
