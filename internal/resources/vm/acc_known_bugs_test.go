package vm_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

// starts counts the tasks that started or stopped a VM.
func starts(t *testing.T, target *acctest.Target, vmid int) int {
	t.Helper()
	number := 0
	for _, typ := range []string{"qmstart", "qmreboot", "qmshutdown", "qmstop"} {
		var tasks []struct {
			UPID string `json:"upid"`
		}
		path := fmt.Sprintf("/nodes/%s/tasks", target.Node)
		acctest.Must(t, target.Hand.Call(context.Background(), http.MethodGet, path, byhand.Params{"typefilter": typ, "vmid": vmid, "source": "all"}, &tasks))
		number += len(tasks)
	}

	return number
}

// TestAccVM_unresponsiveAgent checks that an unresponsive agent blocks nothing. The last known addresses
// are kept and marked as stale.
func TestAccVM_unresponsiveAgent(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	config := func(body string) string {
		return target.Provider() + vmBlock("test", target, "acc-silent", "agent = { enabled = true }\nnetwork = { net0 = {} }\ncloud_init = { interfaces = { net0 = { ipv4 = { address = \"10.0.0.7/24\" } } } }\n"+body)
	}
	workspace, _ := applied(t, target, config(`wait_for = "agent"`))
	addresses := func() any {
		devices, _ := acctest.Resource(t, workspace, address).Values["addresses"].(map[string]any)
		device, _ := devices["net0"].(map[string]any)

		return fmt.Sprint(device["ipv4"])
	}
	known := addresses()
	if known == "[]" {
		t.Fatal("the agent reported no address: the test proves nothing")
	}
	target.Proxy.Inject(proxy.Fault{Path: ".*/agent/.*", Status: http.StatusInternalServerError, Text: "QEMU guest agent is not running", Times: -1})
	count := counted(t, target, workspace, "plan", "-detailed-exitcode")
	if asked := count.Requests["GET /nodes/{node}/qemu/{vmid}/agent/network-get-interfaces"]; asked != 1 {
		t.Errorf("the plan queried the agent %d times, want 1", asked)
	}
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-refresh-only")
	if addresses() != known || acctest.Resource(t, workspace, address).Values["addresses_stale"] != true {
		t.Errorf("the addresses were %s and are %s, stale: %v; want them unchanged and stale", known, addresses(), acctest.Resource(t, workspace, address).Values["addresses_stale"])
	}
	acctest.EmptyPlan(t, workspace)
	count = counted(t, target, workspace, destroyArgs...)
	if asked := count.Requests["GET /nodes/{node}/qemu/{vmid}/agent/network-get-interfaces"]; asked > 1 {
		t.Errorf("the destroy queried the agent %d times, want at most 1", asked)
	}
}

// TestAccVM_changedWhileRunning checks that a change that cannot be applied live is reported as
// pending, or restarts the VM as planned. Other changes restart nothing: tags, an address, or
// reordering unordered values.
func TestAccVM_changedWhileRunning(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	target.NeedCloudInit(t)
	config := func(host int, body string) string {
		return target.Provider() + vmBlock("test", target, "acc-changed", fmt.Sprintf(`
  agent      = { enabled = true }
  wait_for   = "agent"
  network    = { net1 = { bridge = "vmbr1" }, net0 = {} }
  cloud_init = { interfaces = { net0 = { ipv4 = { address = "10.0.0.%d/24" } } } }
  %s
`, host, body))
	}
	workspace, vm := applied(t, target, config(5, "tags = [\"a\", \"b\"]\ncpu = { cores = 1 }"))
	// A guest that still boots would take the next address at once.
	acctest.Eventually(t, "the guest has its first address", func() bool {
		var interfaces any
		path := fmt.Sprintf("/nodes/%s/qemu/%d/agent/network-get-interfaces", target.Node, vmidOf(vm))
		return target.Hand.Call(t.Context(), http.MethodGet, path, nil, &interfaces) == nil && strings.Contains(fmt.Sprint(interfaces), "ip-address:10.0.0.5 ")
	})
	began := starts(t, target, vmidOf(vm))
	waits := func(want string) {
		t.Helper()
		if got := fmt.Sprint(acctest.Resource(t, workspace, address).Values["reboot_required"]); got != want {
			t.Errorf("reboot_required is %s, want %s", got, want)
		}
		acctest.EmptyPlan(t, workspace)
	}

	acctest.Must(t, workspace.Write(strings.Replace(config(5, "tags = [\"b\", \"a\"]\ncpu = { cores = 1 }"), `net1 = { bridge = "vmbr1" }, net0 = {}`, `net0 = {}, net1 = { bridge = "vmbr1" }`, 1)))
	acctest.EmptyPlan(t, workspace)
	output := apply(t, workspace, config(6, "tags = [\"c\"]\ncpu = { cores = 1 }"))
	wantInOutput(t, output, "10.0.0.6/24", "1 changed", "0 destroyed")
	waits("[ipconfig0]")
	apply(t, workspace, config(6, "tags = [\"c\"]\ncpu = { cores = 2 }\nmemory = { mib = 1024 }"))
	waits("[cores ipconfig0 memory]")
	if now := starts(t, target, vmidOf(vm)); now != began {
		t.Errorf("the VM was restarted: %d tasks, then %d", began, now)
	}
	output = apply(t, workspace, config(6, "tags = [\"c\"]\ncpu = { cores = 2 }\nmemory = { mib = 4096 }\nreboot = \"auto\""))
	wantInOutput(t, output, "is restarted by this apply", "memory")
	waits("[]")
	if now := starts(t, target, vmidOf(vm)); now == began {
		t.Error("the VM was not restarted")
	}
	acctest.MustRun(t, workspace, destroyArgs...)
}

// TestAccVM_badToken checks that the plan reports a token that PVE does not know.
func TestAccVM_badToken(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	wrong := *target
	wrong.TokenSecret = "00000000-0000-0000-0000-000000000000"
	acctest.Must(t, workspace.Write(plain(&wrong, "acc-token", "")))
	planFails(t, workspace, "the API token is not accepted", "Check token_id")
	wrong.TokenID = "terraform@pve"
	acctest.Must(t, workspace.Write(plain(&wrong, "acc-token", "")))
	planFails(t, workspace, "token_id", "!")
	acctest.Must(t, target.CheckGone("acc-token")(nil))
}

// TestAccVM_destroyedAfterStart checks that a destroy right after a start does not rely on the
// guest list, which lags.
func TestAccVM_destroyedAfterStart(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace, _ := applied(t, target, target.Provider()+vmBlock("test", target, "acc-brief", ""))
	acctest.MustRun(t, workspace, append(destroyArgs, "-refresh=false")...)
	onlyTemplatesLeft(t, target)
}

// TestAccVM_unreadableIsNotGone checks that a guest that the token can no longer see is not treated as gone.
func TestAccVM_unreadableIsNotGone(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	unseeing := restricted(t, target, "Unseeing", "Datastore.Audit,SDN.Use")
	config := plain(target, "acc-unreadable", "")
	workspace, vm := applied(t, target, config)
	acctest.Must(t, workspace.Write(strings.ReplaceAll(config, providerSecret(target), providerSecret(unseeing))))
	planFails(t, workspace, "VM.Audit", fmt.Sprint(vmidOf(vm)))
	acctest.Must(t, workspace.Write(config))
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, destroyArgs...)
}

// TestAccVM_on84 covers what differs on PVE 8: guest agent privileges, HA groups, and settings that
// were added later.
func TestAccVM_on84(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "it is about PVE 8.4", pvelab.Options{Version: "8.4"})
	ctx := context.Background()
	config := func(body string) string {
		return target.Provider() + vmBlock("test", target, "acc-eight", "agent = { enabled = true }\ncloud_init = { user = \"ops\", upgrade = false }\nwait_for = \"cloud-init\"\n"+body)
	}
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(config("memory = { allow_ksm = false }")))
	planFails(t, workspace, "PVE 8.4 does not support memory.allow_ksm")
	blind := restricted(t, target, "Blind", privilegesWithoutAgent)
	acctest.Must(t, workspace.Write(strings.ReplaceAll(config(""), providerSecret(target), providerSecret(blind))))
	planFails(t, workspace, "VM.Monitor", "cloud-init")

	apply(t, workspace, config(""))
	vm := acctest.Resource(t, workspace, address)
	if vm.Values["status"] != "running" || vm.Values["provisioned"] != true || vm.Values["addresses_stale"] != false {
		t.Errorf("got status %v, provisioned %v, stale %v; want running, true, false", vm.Values["status"], vm.Values["provisioned"], vm.Values["addresses_stale"])
	}
	acctest.EmptyPlan(t, workspace)
	acctest.Must(t, target.Hand.Call(ctx, http.MethodPost, "/cluster/ha/groups", byhand.Params{"group": "first", "nodes": "pve1"}, nil))
	acctest.Must(t, target.Hand.Call(ctx, http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": fmt.Sprintf("vm:%d", vmidOf(vm)), "group": "first"}, nil))
	acctest.Eventually(t, "HA manages the VM", func() bool {
		output, err := workspace.Run(ctx, "plan", "-destroy")
		return err != nil && strings.Contains(acctest.Unwrap(output), "HA manager")
	})
	acctest.Must(t, target.Hand.Call(ctx, http.MethodDelete, fmt.Sprintf("/cluster/ha/resources/vm:%d", vmidOf(vm)), nil, nil))
	apply(t, workspace, config("on_destroy = { purge = true }"))
	acctest.MustRun(t, workspace, destroyArgs...)
	onlyTemplatesLeft(t, target)
}
