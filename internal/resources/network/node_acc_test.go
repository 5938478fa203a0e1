package network_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
)

func TestMain(m *testing.M) { acctest.Main(m) }

// TestAccNodeNetwork uses only bridges without ports, so that it cannot cut a real node off. It moves an
// address to a VLAN in a run that is killed, and completes, imports, reverts and destroys that.
func TestAccNodeNetwork(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := workspaceForBridges(t, target)
	write := func(interfaces string) {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_node_network" "test" {
  node       = %q
  interfaces = { %s }
}`, target.Node, interfaces)))
	}
	const address = `ipv4 = { address = "198.51.100.1/24" }`
	const plain = `accbr0 = { bridge = {}, ` + address + ` }, accbr1 = null`
	const tagged = `accbr0 = { bridge = { vlan_aware = true } }, "accbr0.10" = { vlan = { interface = "accbr0", id = 10 }, ` + address + ` }`
	apply := func() {
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		acctest.EmptyPlan(t, workspace)
	}
	write(plain)
	apply()

	write(tagged)
	target.StopAt(t, workspace, proxy.Fault{Method: http.MethodPost, Path: "/nodes/" + target.Node + "/network"}, (*cli.Process).KillProvider, "apply", "-auto-approve", "-lock=false")
	apply()

	acctest.MustRun(t, workspace, "state", "rm", "proxmox_node_network.test")
	acctest.MustRun(t, workspace, "import", "proxmox_node_network.test", target.Node+"/accbr0,accbr0.10")
	acctest.EmptyPlan(t, workspace)

	write(plain)
	apply()
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace=proxmox_node_network.test")
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	if hasInterface(t, target, "accbr0") {
		t.Error("the bridge still exists")
	}
}

// workspaceForBridges returns a workspace that is destroyed if the test fails. Later tests would attach their guests
// to a bridge that is left on a real node.
func workspaceForBridges(t *testing.T, target *acctest.Target) *cli.Workspace {
	t.Helper()
	workspace := target.Workspace(t)
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		if output, err := workspace.Destroy(context.Background()); err != nil {
			t.Errorf("removing the test's bridges: %v\n%s", err, output)
		}
	})
	return workspace
}

func hasInterface(t *testing.T, target *acctest.Target, name string) bool {
	t.Helper()
	type listed struct {
		Name string `json:"iface"`
	}
	var all []listed
	acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/nodes/"+target.Node+"/network", nil, &all))
	return slices.Contains(all, listed{name})
}

// TestAccNodeNetwork_nullEntries makes a bridge optional, also by a value that is unknown in the plan. It runs
// alone, because a node has one set of pending changes.
func TestAccNodeNetwork_nullEntries(t *testing.T) {
	target := acctest.New(t)
	workspace := workspaceForBridges(t, target)
	for _, step := range []struct {
		condition string
		on        bool
	}{{"output", false}, {"output", true}, {"input", false}, {"input", true}, {"output", false}} {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "terraform_data" "dmz" { input = %t }

resource "proxmox_node_network" "test" {
  node = %q
  interfaces = {
    accbr2 = { bridge = {} }
    accbr3 = terraform_data.dmz.%s ? { bridge = {} } : null
  }
}`, step.on, target.Node, step.condition)))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		if exists := hasInterface(t, target, "accbr3"); exists != step.on {
			t.Fatalf("the optional bridge exists: %t, want %t", exists, step.on)
		}
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}
