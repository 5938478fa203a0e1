package fleet_test

import (
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const halted = "its rolling update group is halted"

var (
	moreCores = object{"cpu": object{"cores": 2, "sockets": 2}}
	// briefly is the update timeout of a member that never becomes ready.
	briefly = object{"update": "12s"}
)

func TestMembersAreTagged(t *testing.T) {
	t.Parallel()
	f := newVMs(t, 1, object{"tags": []any{"db"}, "anti_affinity": "apart", "node": "pve1"})
	wantTags := func(want ...string) {
		t.Helper()
		got := slices.DeleteFunc(strings.Split(f.config(t, 0)["tags"], ";"), func(tag string) bool { return tag == "" || strings.HasPrefix(tag, "tf-rolling-checks.") })
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("the tags are %v, want %v", got, want)
		}
	}
	wantTags("db", "tf-anti-affinity.apart", "tf-rolling.etcd")
	f.members[0].State.Want(t, object{"tags": []any{"db"}})

	protocol.Must(t, f.lab.Hand.Configure(t.Context(), firstVMID, byhand.Params{"tags": "db"}))
	f.mustApply(t, nil)
	wantTags("db", "tf-anti-affinity.apart", "tf-rolling.etcd")
	f.mustApply(t, object{"tags": []any{"web"}, "power": "stopped"})
	wantTags("tf-anti-affinity.apart", "web")
	f.mustApply(t, object{"tags": nil, "power": "running", "rolling_update": nil, "anti_affinity": nil})
	wantTags()
	f.plan(t, object{"tags": []any{"tf-rolling.x"}})[0].Planning.WantContains(t, "is reserved")
}

// breakTemplate makes the agent of every copy of template 9001 silent.
func (f *fleet) breakTemplate() { f.lab.Faults().BreakSystem(f.lab.Contents(9001)["virtio0"], true) }

func TestBrokenImageAffectsOneMember(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 3, nil)
		f.breakTemplate()
		var configs, contents []map[string]string
		for i := range f.members {
			configs, contents = append(configs, f.config(t, i)), append(contents, f.lab.Contents(firstVMID+i))
		}
		downtime := f.watch()
		for range 2 {
			plans := f.apply(t, 10, object{"template": 9001, "timeouts": briefly})
			if failures(plans, halted) != 2 || failures(plans, "timed out") != 1 || strings.Contains(said(plans), "was lost") {
				t.Fatalf("want one timeout and two members that are halted, got:\n%s", said(plans))
			}
		}
		downtime().want(t, 1, 1)
		broken := downtime().stopped[0] - firstVMID
		for i := range f.members {
			if i != broken && !maps.Equal(f.config(t, i), configs[i]) {
				t.Errorf("member %d was %v and is %v, want it untouched", i, configs[i], f.config(t, i))
			}
		}

		plans := f.plan(t, nil)
		plans[broken].Planning.WantContains(t, "scsi0: replaced by its old disk")
		f.mustApply(t, nil)
		downtime().want(t, 1, 1)
		if now := f.config(t, broken); now["scsi0"] != configs[broken]["scsi0"] || !maps.Equal(f.lab.Contents(firstVMID+broken), contents[broken]) || now["tags"] != configs[broken]["tags"] {
			t.Errorf("after the revert the member is %v, want its old disk and tags and nothing else: %v", now, configs[broken])
		}
	})
}

func TestSeveralMembersGoDownTogether(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 4, object{"rolling_update": object{"group": "etcd", "max_unavailable": 3}})
		f.breakTemplate()
		downtime := f.watch()
		if plans := f.apply(t, 10, object{"template": 9001, "timeouts": object{"update": "25s"}}); failures(plans, halted) != 1 {
			t.Errorf("want three members with a turn and one that is halted, got:\n%s", said(plans))
		}
		downtime().want(t, 3, 3)
	})
}

func TestRollback(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 3, object{"reinstall": object{"rollback": true}})
		f.breakTemplate()
		downtime := f.watch()
		for range 2 {
			if plans := f.apply(t, 10, object{"template": 9001, "timeouts": briefly}); failures(plans, "was rolled back") != 3 || failures(plans, halted) != 2 {
				t.Fatalf("want one rollback and two members that are halted, got:\n%s", said(plans))
			}
			for i := range f.members {
				config := f.config(t, i)
				_, err := f.lab.Do("POST", fmt.Sprintf("/nodes/pve1/qemu/%d/agent/ping", firstVMID+i), nil)
				if err != nil || config["unused0"] != "" || strings.Contains(config["description"], "creating") || strings.Contains(config["tags"], "not-ready") {
					t.Errorf("member %d does not serve as before: %v %v", i, err, config)
				}
			}
		}
		downtime().want(t, 1, 1)
		f.lab.Faults().BreakSystem(f.lab.Contents(9001)["virtio0"], false)
		f.mustApply(t, object{"template": 9001})
		downtime().want(t, 3, 1)
	})
}

func TestLeftoversOfAReinstallDoNotBlockADestroy(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 1, object{"rolling_update": nil, "on_wait_timeout": "fail"})
		f.breakTemplate()
		f.apply(t, 1, object{"template": 9001, "timeouts": briefly})[0].Applying.WantContains(t, "timed out", "the guest agent")
		if saved := f.members[0].Run(t, protocol.Step{}); len(saved.Diagnostics().Errors()) != 0 || f.members[0].State != nil {
			t.Errorf("the destroy failed: %s", saved.Diagnostics())
		}
	})
}

func TestMembersThatAreDownCount(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 3, nil)
		protocol.Must(t, f.lab.Hand.Power(t.Context(), firstVMID+2, "stop"))
		// A copy has the group's tag, but is no member.
		protocol.Must(t, f.lab.Hand.Clone(t.Context(), firstVMID+2, firstVMID+50, "copy", byhand.Params{"full": 1}))
		before, downtime := f.config(t, 0), f.watch()
		plans := f.apply(t, 1, moreCores)
		if failures(plans, `20002`) != 2 || failures(plans, "it is stopped") != 2 || strings.Contains(said(plans), "20050") || !maps.Equal(f.config(t, 0), before) {
			t.Fatalf("want two untouched members that name the stopped one, got:\n%s", said(plans))
		}
		downtime().want(t, 0, 0)

		base := f.base
		f.base = func(i int) object {
			if i == 2 {
				return merged(base(i), object{"power": "stopped"})
			}
			return base(i)
		}
		f.mustApply(t, moreCores)
		downtime().want(t, 2, 1)
	})
}

func TestMemberOnANodeThatIsDownCounts(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newFleet(t, newLab(t), "proxmox_vm", 2, func(i int) object {
			return object{"name": fmt.Sprint("a", i), "vmid": firstVMID + i, "template": 9000, "node": fmt.Sprint("pve", i+1), "reboot": "auto", "rolling_update": object{"group": "a"}}
		})
		protocol.Must(t, f.lab.Faults().NodeOffline("pve2"))
		f.members = f.members[:1]
		f.apply(t, 1, moreCores)[0].Applying.WantContains(t, halted, "20001", "cannot be read")
	})
}

func TestReadyCommand(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		checked := object{"group": "etcd", "ready_command": []any{"systemctl", "is-active", "etcd"}, "pause": "1s"}
		f := newVMs(t, 3, object{"rolling_update": checked})
		f.lab.Faults().SetService(firstVMID, "etcd", "active")
		f.lab.Faults().SetService(firstVMID+1, "etcd", "active")
		downtime := f.watch()

		// The member whose service is down may go, and the others may not.
		plans := f.apply(t, 1, merged(moreCores, object{"timeouts": briefly}))
		if failures(plans, "ready_command exited with 3") != 3 || failures(plans, halted) != 2 || !slices.Equal(downtime().stopped, []int{firstVMID + 2}) {
			t.Fatalf("%v were stopped, want only the last:\n%s", downtime().stopped, said(plans))
		}
		f.members[2].Refresh(t)
		f.members[2].State.At(t, "rolling_update").Want(t, object{"ready": false})

		// The others find out for themselves that it has recovered, before its own update starts.
		f.lab.Faults().SetService(firstVMID+2, "etcd", "active")
		if plans = f.apply(t, 1, moreCores); strings.Contains(said(plans), "ERROR") {
			t.Fatal(said(plans))
		}
		f.mustApply(t, moreCores)
		downtime().want(t, 3, 1)
	})
}

// A mistake in the checks makes every member look unavailable.
func TestWrongCheckTakesOnlyOneMemberDown(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 3, object{"rolling_update": object{"group": "etcd", "ready_command": []any{"systemctl", "is-active", "typo"}}})
		downtime := f.watch()
		for range 2 {
			f.apply(t, 10, merged(moreCores, object{"timeouts": briefly}))
		}
		downtime().want(t, 1, 1)
	})
}

func TestWaitingDoesNotCountAgainstTheTimeout(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 3, object{"rolling_update": object{"group": "etcd", "pause": "7s"}})
		downtime := f.watch()
		f.mustApply(t, merged(moreCores, object{"timeouts": briefly}))
		downtime().want(t, 3, 1)
	})
}

func TestUnforeseenPendingChangeIsRevertedInAHaltedGroup(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 2, object{"network": object{"net0": object{"bridge": "vmbr0"}}})
		protocol.Must(t, f.lab.Hand.Power(t.Context(), firstVMID+1, "stop"))
		f.members = f.members[:1]
		f.mustApply(t, object{"description": "needs no turn", "network": object{"net0": object{"bridge": "vmbr0", "rate_mbps": 5}}})

		// Without the VM's configuration, the repeated plan cannot tell what will be pending.
		saved := f.plan(t, moreCores)[0]
		f.lab.InjectFault(t, pvelab.Fault{Method: "GET", Path: ".*/20000/pending", Status: 400, Text: "unreadable"})
		f.lab.Restart(t)
		saved.Apply(t).WantContains(t, halted)
		f.members[0].Refresh(t)
		f.members[0].State.Want(t, object{"reboot_required": []any{}})
	})
}

func TestContainersWithAReadyURL(t *testing.T) {
	t.Parallel()
	var healthy atomic.Bool
	var requests atomic.Int64
	healthy.Store(true)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1); r.Header.Get("Authorization") != "" || r.Header.Get("Cookie") != "" {
			t.Error("ready_url got credentials")
		}
		if !healthy.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(server.Close)
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	f := newFleet(t, newLab(t), "proxmox_container", 3, func(i int) object {
		return object{
			"hostname": fmt.Sprint("dns-", i), "vmid": firstVMID + i, "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": object{"size_gib": 1},
			"network": object{"net0": object{"bridge": "vmbr0"}}, "reinstall": object{"trigger": "1"},
			"rolling_update": object{"group": "dns", "ready_url": fmt.Sprintf("%s/%d?token=hunter2", server.URL, i), "ready_ca_pem": ca, "pause": "100ms"},
		}
	})
	for _, change := range []object{{"reinstall": object{"trigger": "2"}}, {"reinstall": object{"trigger": "2"}, "node": "pve2"}} {
		downtime := f.watch()
		f.mustApply(t, change)
		downtime().want(t, 3, 1)
	}
	if requests.Load() == 0 {
		t.Error("ready_url was never requested")
	}

	healthy.Store(false)
	downtime := f.watch()
	for range 2 {
		plans := f.apply(t, 10, object{"node": "pve1", "reinstall": object{"trigger": "2"}, "timeouts": briefly})
		if failures(plans, "ready_url responded with status 503") == 0 || failures(plans, halted) != 2 || strings.Contains(said(plans), "hunter2") {
			t.Fatalf("want one member that is not ready and two that are halted, without the URL:\n%s", said(plans))
		}
	}
	downtime().want(t, 1, 1)
}

// Every turn checks all other members twice, with at most three calls for each check.
func TestCallsOfATurnAreLinear(t *testing.T) {
	t.Parallel()
	perTurn := func(size int) (count int) {
		protocol.OnFakeClock(t, func(t *testing.T) {
			f := newVMs(t, size, nil)
			before := f.lab.Counters().Snapshot()
			f.apply(t, 10, moreCores)
			for route, n := range f.lab.Counters().Snapshot().Sub(before).Requests {
				if !strings.Contains(route, "/tasks") {
					count += n
				}
			}
		})
		return count / size
	}
	if few, many := perTurn(3), perTurn(15); many > few+12*7 {
		t.Errorf("a turn takes %d calls among 3 members and %d among 15, want at most 7 more for each member", few, many)
	}
}
