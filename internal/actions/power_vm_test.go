package actions_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// newPowerLab returns a lab with the managed VM 20000, and the unmanaged VM 101 in the fence scope.
func newPowerLab(t *testing.T, version string) *protocol.Lab {
	t.Helper()

	lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 100}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "fence_scope": protocol.Object{"vmids": []any{101}},
	})
	for vmid, params := range map[int]byhand.Params{101: {}, 20000: {"description": "terraform-proxmox-uid=" + uid + "/20000"}} {
		if err := lab.Hand.CreateVM(t.Context(), "pve2", vmid, params); err != nil {
			t.Fatal(err)
		}
	}
	return lab
}

func qmpStatus(t *testing.T, lab *protocol.Lab, vmid string) string {
	t.Helper()

	var status struct {
		QMPStatus string `json:"qmpstatus"`
	}
	if err := lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve2/qemu/"+vmid+"/status/current", nil, &status); err != nil {
		t.Fatal(err)
	}
	return status.QMPStatus
}

func TestPower(t *testing.T) {
	t.Parallel()

	protocol.EachLab(t, newPowerLab, func(t *testing.T, lab *protocol.Lab) {
		lab.Faults().IgnoreShutdown(20000, true)
		for _, step := range []struct{ command, want string }{
			{"start", "running"}, {"start", "running"}, {"pause", "paused"}, {"resume", "running"}, {"shutdown", "stopped"}, {"stop", "stopped"},
		} {
			progress, diagnostics := lab.InvokeAction(t, "proxmox_vm_power", protocol.Object{
				"command": step.command, "vmid": 20000, "uid": uid, "shutdown_timeout": "5s", "force_stop": true,
			})
			if len(diagnostics) != 0 || !slices.Contains(progress, step.command+" VM 20000 on pve2") || progress[len(progress)-1] != "VM 20000 is "+step.want {
				t.Fatalf("%s: unexpected progress %q or diagnostics: %s", step.command, progress, diagnostics)
			}
			if got := qmpStatus(t, lab, "20000"); got != step.want {
				t.Errorf("after %s the VM is %s, want %s", step.command, got, step.want)
			}
		}
		for _, step := range []struct{ command, want string }{{"start", "running"}, {"stop", "stopped"}} {
			if _, diagnostics := lab.InvokeAction(t, "proxmox_vm_power", protocol.Object{"command": step.command, "vmid": 101, "foreign": true}); len(diagnostics) != 0 {
				t.Fatal(diagnostics)
			}
			if got := qmpStatus(t, lab, "101"); got != step.want {
				t.Errorf("after %s the unmanaged VM is %s, want %s", step.command, got, step.want)
			}
		}
	})
}

// TestPowerUnderHA checks that a command waits for the HA manager, which treats it as a request.
func TestPowerUnderHA(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := newPowerLab(t, version)
			err := lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": "vm:20000", "state": "stopped"}, nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, step := range []struct{ command, want string }{{"start", "running"}, {"stop", "stopped"}} {
				if _, diagnostics := lab.InvokeAction(t, "proxmox_vm_power", protocol.Object{"command": step.command, "vmid": 20000}); len(diagnostics) != 0 {
					t.Fatal(diagnostics)
				}
				if got := qmpStatus(t, lab, "20000"); got != step.want {
					t.Errorf("after %s the VM is %s, want %s", step.command, got, step.want)
				}
			}
		})
	})
}

func TestPowerRejectsInvalidCommands(t *testing.T) {
	t.Parallel()

	protocol.EachLab(t, newPowerLab, func(t *testing.T, lab *protocol.Lab) {
		before := lab.Counters().Snapshot()
		for want, config := range map[string]protocol.Object{
			"is not possible for this guest": {"command": "pause", "vmid": 101, "foreign": true},
			"is not running":                 {"command": "reboot", "vmid": 20000},
			"is not possible in this state":  {"command": "pause", "vmid": 20000},
			"is not paused":                  {"command": "resume", "vmid": 20000},
			"not in the fence scope":         {"command": "start", "vmid": 20000, "foreign": true},
			"outside the range":              {"command": "start", "vmid": 101},
			"another guest's marker":         {"command": "start", "vmid": 20000, "uid": "00000000-0000-4000-8000-000000000000"},
			"explode":                        {"command": "explode", "vmid": 20000},
		} {
			if _, diagnostics := lab.InvokeAction(t, "proxmox_vm_power", config); !strings.Contains(diagnostics.Errors().String(), want) {
				t.Errorf("%v: want an error with %q, got: %s", config, want, diagnostics)
			}
		}
		for call, n := range lab.Counters().Snapshot().Sub(before).Requests {
			if !strings.HasPrefix(call, "GET ") {
				t.Errorf("got %d × %s, want only GET requests", n, call)
			}
		}
	})
}

// TestPowerPlanChecksRangeAndScope checks that the plan rejects a guest outside the range or the fence scope, without
// any request.
func TestPowerPlanChecksRangeAndScope(t *testing.T) {
	t.Parallel()

	lab := newPowerLab(t, "9.2")
	before := lab.Counters().Snapshot()
	for _, test := range []struct {
		says, action string
		config       protocol.Object
	}{
		{"not in the fence scope", "proxmox_vm_power", protocol.Object{"command": "start", "vmid": 20000, "foreign": true}},
		{"outside the range", "proxmox_vm_power", protocol.Object{"command": "start", "vmid": 101}},
		{"outside the range", "proxmox_container_power", protocol.Object{"command": "start", "vmid": 101}},
	} {
		if diagnostics := lab.PlanAction(t, test.action, test.config); !strings.Contains(diagnostics.Errors().String(), test.says) {
			t.Errorf("%v: want an error with %q, got: %s", test.config, test.says, diagnostics)
		}
	}
	if requests := lab.Counters().Snapshot().Sub(before).Requests; len(requests) != 0 {
		t.Errorf("got requests %v, want none", requests)
	}
}

// TestPowerReportsFailures has a command fail, time out, and be interrupted.
func TestPowerReportsFailures(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		protocol.OnFakeClock(t, func(t *testing.T) {
			var progress []string
			var diagnostics protocol.Diagnostics
			start := func(fault pvelab.TaskFault, timeout string) {
				lab := newPowerLab(t, version)
				_, err := lab.Faults().AddTask(fault)
				protocol.Must(t, err)
				progress, diagnostics = lab.InvokeAction(t, "proxmox_vm_power", protocol.Object{"command": "start", "vmid": 20000, "timeout": timeout})
			}
			failed := func(wanted ...string) {
				t.Helper()
				if !slices.Contains(progress, "start VM 20000 on pve2") {
					t.Errorf("progress is %q, want a line for the start", progress)
				}
				diagnostics.Errors().WantContains(t, wanted...)
			}
			start(pvelab.TaskFault{Type: "qmstart", Exit: "start failed: QEMU exited with code 1", Log: []string{"kvm: no such bridge"}}, "5m")
			failed("QEMU exited", "no such bridge")
			start(pvelab.TaskFault{Type: "qmstart", Hold: true}, protocol.ShortTimeout)
			failed("may still be running", "deadline")
		})
	})
	lab := newPowerLab(t, "9.2")
	// The interrupt may come before the task starts. If it comes later, the task must still be
	// running.
	_, err := lab.Faults().AddTask(pvelab.TaskFault{Type: "qmstart", Hold: true})
	protocol.Must(t, err)
	start := protocol.Object{"command": "start", "vmid": 20000}
	if _, diagnostics := lab.InterruptAction(t, "proxmox_vm_power", start, func(string) bool { return true }); !strings.Contains(diagnostics.Errors().String(), "context canceled") {
		t.Errorf("want an error about the interrupt, got: %s", diagnostics)
	}
}

// TestPowerMinimumPrivileges checks a command's minimum privileges, and that the error names a missing one.
func TestPowerMinimumPrivileges(t *testing.T) {
	t.Parallel()

	protocol.EachLab(t, newPowerLab, func(t *testing.T, lab *protocol.Lab) {
		start := protocol.Object{"command": "start", "vmid": 101, "foreign": true}
		lab.Restrict(t, map[string]string{"/vms/101": "VM.Audit"})
		if _, diagnostics := lab.InvokeAction(t, "proxmox_vm_power", start); !strings.Contains(diagnostics.Errors().String(), "VM.PowerMgmt") {
			t.Errorf("want an error that names VM.PowerMgmt, got: %s", diagnostics)
		}
		lab.Restrict(t, map[string]string{"/vms/101": "VM.Audit VM.PowerMgmt"})
		if _, diagnostics := lab.InvokeAction(t, "proxmox_vm_power", start); len(diagnostics) != 0 {
			t.Error(diagnostics)
		}
		if got := qmpStatus(t, lab, "101"); got != "running" {
			t.Errorf("the VM is %s, want running", got)
		}
	})
}
