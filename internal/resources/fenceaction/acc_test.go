package fenceaction_test

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/knownvalue"
	"github.com/hashicorp/terraform-plugin-testing/plancheck"
	"github.com/hashicorp/terraform-plugin-testing/statecheck"
	"github.com/hashicorp/terraform-plugin-testing/tfjsonpath"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

func TestMain(m *testing.M) { acctest.Main(m) }

const (
	address = "proxmox_fence_action.test"
	// unmanagedVMID is the VMID of the unmanaged VM that is fenced in the lab.
	unmanagedVMID = 101
)

// site is a target with a running, unmanaged VM. In a cluster, the VM is not on the endpoint's
// node.
type site struct {
	*acctest.Target
	vmid int
	node string
}

func newSite(t *testing.T, target *acctest.Target) site {
	t.Helper()

	nodes := target.Nodes(t)
	s := site{Target: target, vmid: unmanagedVMID, node: nodes[min(1, len(nodes)-1)]}
	if target.Lab == nil {
		s.Target, s.vmid = target.Narrowed()
	}
	s.run(t, s.vmid, nil)
	return s
}

// labSite returns a site for a test that cannot run on a real node.
func labSite(t *testing.T, reason, version string) site {
	t.Helper()
	return newSite(t, acctest.OnlyLab(t, reason, pvelab.Options{Version: version, Speed: 200}))
}

func (s site) run(t *testing.T, vmid int, params byhand.Params) {
	t.Helper()

	ctx := context.Background()
	acctest.Must(t, s.Hand.CreateVM(ctx, s.node, vmid, params))
	acctest.Must(t, s.Hand.Power(ctx, vmid, "start"))
}

func (s site) fence(body string) string {
	return s.Provider(fmt.Sprintf("fence_scope = { vmids = [%d], nodes = [%q] }", s.vmid, s.node)) + fmt.Sprintf(`
resource "proxmox_fence_action" "test" {
  node    = %q
  foreign = true
  %s
}
`, s.node, body)
}

// stop returns the configuration of a fence that stops the VM.
func (s site) stop(more string) string {
	return s.fence(fmt.Sprintf("action = \"vm.stop\"\nvmid = %d\n%s", s.vmid, more))
}

func is(attribute, value string) statecheck.StateCheck {
	return statecheck.ExpectKnownValue(address, tfjsonpath.New(attribute), knownvalue.StringExact(value))
}

// power waits for a VM's power state, because HA acts with a delay.
func power(t *testing.T, hand *byhand.Hand, vmid int, want string) {
	t.Helper()

	for range 6000 {
		status, err := hand.Status(context.Background(), vmid)
		acctest.Must(t, err)
		if status == want {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatalf("timed out waiting for VM %d to be %s", vmid, want)
}

func awaits(t *testing.T, target site, want string) func() {
	t.Helper()
	return func() { power(t, target.Hand, target.vmid, want) }
}

func empty() resource.ConfigPlanChecks {
	return resource.ConfigPlanChecks{PreApply: []plancheck.PlanCheck{plancheck.ExpectEmptyPlan()}}
}

// TestAccFence_stop covers a fence that is performed, verified, lapsed, repeated and undone.
func TestAccFence_stop(t *testing.T) {
	t.Parallel()

	acctest.EachVersion(t, func(t *testing.T, on *acctest.Target) {
		target := newSite(t, on)
		start := func() { acctest.Must(t, target.Hand.Power(context.Background(), target.vmid, "start")) }
		updated := resource.ConfigPlanChecks{PreApply: []plancheck.PlanCheck{
			plancheck.ExpectResourceAction(address, plancheck.ResourceActionUpdate),
		}}
		resource.Test(t, resource.TestCase{
			ProtoV6ProviderFactories: target.Factories(t, "proxmox_fence_action"),
			Steps: []resource.TestStep{
				{Config: target.stop(""), ConfigStateChecks: []statecheck.StateCheck{is("state", "fenced")}},
				{PreConfig: awaits(t, target, "stopped"), Config: target.stop(""), ConfigPlanChecks: empty()},
				{PreConfig: start, Config: target.stop(""), ConfigPlanChecks: empty(), ConfigStateChecks: []statecheck.StateCheck{is("state", "lapsed")}},
				{
					PreConfig: awaits(t, target, "running"), Config: target.stop("triggers = { reason = \"second\" }"),
					ConfigPlanChecks: updated, ConfigStateChecks: []statecheck.StateCheck{is("state", "fenced")},
				},
				{
					PreConfig: start, Config: target.stop("triggers = { reason = \"second\" }\nrefence = true\nunfence_on_destroy = true"),
					ConfigPlanChecks: updated, ConfigStateChecks: []statecheck.StateCheck{is("state", "fenced")},
				},
			},
		})
		power(t, target.Hand, target.vmid, "running")
	}, pvelab.Options{Speed: 200})
}

// TestAccFence_ha checks that the fence lapses when HA restarts the VM, and that the plan shows it.
func TestAccFence_ha(t *testing.T) {
	t.Parallel()

	acctest.EachVersion(t, func(t *testing.T, on *acctest.Target) {
		on.NeedHA(t)
		target := newSite(t, on)
		sid := fmt.Sprint("vm:", target.vmid)
		request := func(method, path, state string) func() {
			params := byhand.Params{"state": state}
			if method == http.MethodPost {
				params["sid"] = sid
			}
			return func() { acctest.Must(t, target.Hand.Call(context.Background(), method, path, params, nil)) }
		}
		request(http.MethodPost, "/cluster/ha/resources", "started")()
		resource.Test(t, resource.TestCase{
			ProtoV6ProviderFactories: target.Factories(t, "proxmox_fence_action"),
			Steps: []resource.TestStep{
				{Config: target.stop(""), ConfigStateChecks: []statecheck.StateCheck{is("state", "fenced")}},
				{
					PreConfig: func() {
						request(http.MethodPut, "/cluster/ha/resources/"+sid, "started")()
						power(t, target.Hand, target.vmid, "running")
					},
					Config: target.stop(""), ConfigPlanChecks: empty(), ConfigStateChecks: []statecheck.StateCheck{is("state", "lapsed")},
				},
			},
		})
	}, pvelab.Options{Speed: 200})
}

// TestAccFence_links takes a running VM's link down and brings it up again.
func TestAccFence_links(t *testing.T) {
	t.Parallel()

	target := newSite(t, acctest.New(t, pvelab.Options{Speed: 200}))
	const net0 = "virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=1"
	acctest.Must(t, target.Hand.Configure(context.Background(), target.vmid, byhand.Params{"net0": net0}))
	device := func(want string) {
		t.Helper()
		config, err := target.Hand.Config(context.Background(), target.vmid)
		acctest.Must(t, err)
		if config["net0"] != want {
			t.Errorf("net0 is %s", config["net0"])
		}
	}
	config := target.fence(fmt.Sprintf("action = \"vm.link-down\"\nvmid = %d\nnics = [\"net0\"]\nunfence_on_destroy = true", target.vmid))
	resource.Test(t, resource.TestCase{
		ProtoV6ProviderFactories: target.Factories(t, "proxmox_fence_action"),
		Steps: []resource.TestStep{
			{Config: config, ConfigStateChecks: []statecheck.StateCheck{is("state", "fenced")}},
			{PreConfig: func() { device(net0 + ",link_down=1") }, Config: config, ConfigPlanChecks: empty()},
		},
	})
	device(net0)
	power(t, target.Hand, target.vmid, "running")
}

// TestAccFence_node shuts a node down. The state is then unknown, never fenced.
func TestAccFence_node(t *testing.T) {
	t.Parallel()
	acctest.NeedLab(t, "a node is shut down")

	labtest.EachVersion(t, func(t *testing.T, version string) {
		target := newSite(t, acctest.New(t, pvelab.Options{Version: version, Speed: 200}))
		target.run(t, 102, byhand.Params{"onboot": 1})
		resource.Test(t, resource.TestCase{
			ProtoV6ProviderFactories: target.Factories(t, "proxmox_fence_action"),
			Steps: []resource.TestStep{
				{Config: target.fence(`action = "node.stop-guests"`), ConfigStateChecks: []statecheck.StateCheck{is("state", "transient")}},
				{Config: target.fence(`action = "node.shutdown"`), ConfigStateChecks: []statecheck.StateCheck{is("state", "unknown")}},
				{Config: target.fence(`action = "node.shutdown"`), ConfigPlanChecks: empty()},
			},
		})
	})
}

// TestAccFence_rejectionLeavesVMRunning checks that a rejection gives the reason and leaves the VM running.
func TestAccFence_rejectionLeavesVMRunning(t *testing.T) {
	t.Parallel()

	target := labSite(t, "a missed rejection would stop all guests of a node", labtest.Version())
	step := func(config, want string) resource.TestStep {
		return resource.TestStep{Config: config, ExpectError: regexp.MustCompile(want)}
	}
	other := func(body string) string {
		return target.Provider() + "resource \"proxmox_fence_action\" \"test\" {\n" + body + "\n}\n"
	}
	resource.Test(t, resource.TestCase{
		ProtoV6ProviderFactories: target.Factories(t, "proxmox_fence_action"),
		Steps: []resource.TestStep{
			step(target.fence(`action = "vm.stop"`), `vm.stop requires\s+vmid`),
			step(target.fence("action = \"node.stop-guests\"\nvmid = 101"), `does not accept\s+vmid`),
			step(other("action = \"vm.stop\"\nvmid = 101\nnode = \"pve2\"\nforeign = true"), `fence_scope`),
			step(other("action = \"vm.stop\"\nvmid = 101\nnode = \"pve2\""), `outside\s+the\s+VMID\s+range`),
			step(other("action = \"node.stop-guests\"\nnode = \"pve2\""), `foreign = true`),
			step(target.Provider(`fence_scope = { nodes = ["pve1"] }`)+
				"resource \"proxmox_fence_action\" \"test\" {\naction = \"node.stop-guests\"\nnode = \"pve1\"\nforeign = true\n}", `endpoint-not-on-node`),
			step(target.stop("precondition = { replication = { job = \"101-0\" } }"), `no\s+replication\s+job`),
		},
	})
	power(t, target.Hand, target.vmid, "running")
}

// TestAccFence_resumesAfterTimeout times a fence out partway. It stays in the state, tainted; the next apply
// replaces it without starting the VM; and the VM is restored in the end. Meanwhile, every plan
// reports a lapse.
func TestAccFence_resumesAfterTimeout(t *testing.T) {
	t.Parallel()

	target := labSite(t, "a task has to be held", "8.4")
	ctx := context.Background()
	workspace := target.Workspace(t)
	const unfence = "unfence_on_destroy = true\ntimeout = %q"
	acctest.Must(t, workspace.Write(target.stop(fmt.Sprintf(unfence, "20s")))) // Long enough for a busy machine to reach the stop.
	held, err := target.Lab.Faults().AddTask(pvelab.TaskFault{Type: "qmstop", Hold: true})
	acctest.Must(t, err)
	output, err := workspace.Apply(ctx)
	if err == nil || !strings.Contains(acctest.Unwrap(output), "Nothing has been stopped so far") {
		t.Fatalf("got %v, want an error that reports what was stopped\n%s", err, output)
	}
	if !acctest.Resource(t, workspace, address).Tainted {
		t.Error("the failed fence is not tainted")
	}
	target.Lab.Faults().Release(held)
	power(t, target.Hand, target.vmid, "stopped")

	acctest.Must(t, workspace.Write(target.stop(fmt.Sprintf(unfence, "1m"))))
	before := target.Lab.Counters().Snapshot()
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	if starts := target.Lab.Counters().Snapshot().Sub(before).Requests["POST /nodes/{node}/qemu/{vmid}/status/start"]; starts != 0 {
		t.Errorf("the VM was started %d times in between", starts)
	}

	acctest.Must(t, target.Hand.Power(ctx, unmanagedVMID, "start"))
	for range 2 {
		changes, output, err := workspace.Plan(ctx)
		if err != nil || changes || !strings.Contains(acctest.Unwrap(output), "The fence has lapsed") {
			t.Errorf("got %v, want an empty plan with a warning about the lapse\n%s", err, output)
		}
	}
	acctest.Must(t, target.Hand.Power(ctx, unmanagedVMID, "stop"))
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	power(t, target.Hand, target.vmid, "running")
}
