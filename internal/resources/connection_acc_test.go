package resources_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
)

func write(t *testing.T, workspace *cli.Workspace, target *acctest.Target, pool, body string) {
	t.Helper()
	provider := strings.Replace(target.Provider(), "defaults     = { ", fmt.Sprintf("defaults     = { pool = %q, ", pool), 1)
	acctest.Must(t, workspace.Write(provider+fmt.Sprintf(`
resource "proxmox_connection" "test" {
  pool = %q
  %s
}

output "ready" { value = proxmox_connection.test.ready }
`, pool, body)))
}

func removePool(t *testing.T, target *acctest.Target, pool string) {
	t.Helper()
	t.Cleanup(func() {
		acctest.Must(t, target.Hand.Call(context.Background(), http.MethodDelete, "/pools", byhand.Params{"poolid": pool}, nil))
	})
}

// TestAccConnection creates a connection, checks that the next plan is empty, and that the pool
// survives the destroy.
func TestAccConnection(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	facts := target.Facts(t)
	workspace := target.Workspace(t)
	removePool(t, target, "acc-connection")
	body := fmt.Sprintf(`
  capabilities    = ["cluster.identity", "vm.create", "id-ledger"]
  storage_classes = { standard = { storage = %q, content = ["images"] } }
  network_classes = { mgmt = { bridge = %q } }
  templates       = [%d]
`, facts.Storage, facts.Bridges[0], target.Template)
	write(t, workspace, target, "acc-connection", body)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	found := acctest.Resource(t, workspace, "proxmox_connection.test").Values
	if found["ready"] != true || found["answering_node"] == nil || found["version"] == nil || found["identity"] == nil {
		t.Errorf("state: %v", found)
	}
	for name, each := range found["privileges"].(map[string]any) {
		if state := each.(map[string]any)["state"]; state != "proven" {
			t.Errorf("%s is %v", name, each)
		}
	}
	if changes, output, err := workspace.Plan(ctx); err != nil || changes {
		t.Errorf("the second plan is not empty: %v\n%s", err, output)
	}

	// The import ID is the identity.
	acctest.MustRun(t, workspace, "state", "rm", "proxmox_connection.test")
	identity := fmt.Sprint(found["identity"])
	write(t, workspace, target, "acc-connection", body+fmt.Sprintf("cluster = %q\n", identity))
	acctest.MustRun(t, workspace, "import", "proxmox_connection.test", identity)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	var pools []struct {
		ID string `json:"poolid"`
	}
	acctest.Must(t, target.Hand.Call(ctx, http.MethodGet, "/pools", nil, &pools))
	if !strings.Contains(fmt.Sprint(pools), "acc-connection") {
		t.Errorf("the pool was deleted with the connection: %v", pools)
	}
}

// TestAccConnection_notReady checks that all unmet conditions are listed together, as an error or
// only in conditions.
func TestAccConnection_notReady(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	workspace := target.Workspace(t)
	removePool(t, target, "acc-unready")
	const body = `
  storage_classes = { a = { storage = "no-such-storage", content = ["images"] } }
  network_classes = { b = { bridge = "no-such-bridge" } }
  templates       = [999999]
`
	write(t, workspace, target, "acc-unready", body)
	output, err := workspace.Apply(ctx)
	if err == nil {
		t.Errorf("the apply succeeded, want the connection not to be ready:\n%s", output)
	}
	acctest.OutputContains(t, output, "The connection is not ready", "no-such-storage", "no-such-bridge", "template 999999: there is no such guest")

	write(t, workspace, target, "acc-unready", body+"require_ready = false\n")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "ready = false")
	if changes, output, err := workspace.Plan(ctx); err != nil || changes {
		t.Errorf("the second plan is not empty: %v\n%s", err, output)
	}

	write(t, workspace, target, "acc-unready", body)
	if output, err := workspace.Apply(ctx); err == nil {
		t.Errorf("the apply succeeded, want the connection not to be ready:\n%s", output)
	}
	write(t, workspace, target, "acc-unready", "")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "ready = true")
	write(t, workspace, target, "acc-unready", `cluster = "another"`)
	output, err = workspace.Apply(ctx)
	if err == nil {
		t.Errorf("the apply succeeded with another cluster, want an error:\n%s", output)
	}
	acctest.OutputContains(t, output, "The endpoint belongs to an unexpected cluster", `"another"`)
}

// TestAccConnection_drift checks that changes made outside Terraform show in the plan.
func TestAccConnection_drift(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	workspace := target.Workspace(t)
	removePool(t, target, "acc-drift")
	acctest.Must(t, target.Hand.Call(ctx, http.MethodPost, "/storage",
		byhand.Params{"storage": "acc-drift", "type": "dir", "path": "/var/tmp/acc-drift", "content": "images"}, nil))
	t.Cleanup(func() { acctest.Must(t, target.Hand.Call(ctx, http.MethodDelete, "/storage/acc-drift", nil, nil)) })
	write(t, workspace, target, "acc-drift", `storage_classes = { a = { storage = "acc-drift", content = ["images"] } }`)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")

	acctest.Must(t, target.Hand.Call(ctx, http.MethodPut, "/storage/acc-drift", byhand.Params{"disable": 1}, nil))
	changes, output, err := workspace.Plan(ctx)
	if err != nil || !changes {
		t.Errorf("the plan shows no change for a disabled storage: %v\n%s", err, output)
	}
	output, err = workspace.Apply(ctx)
	if err == nil {
		t.Errorf("the apply succeeded, want the connection not to be ready:\n%s", output)
	}
	acctest.OutputContains(t, output, "storage a:", `"acc-drift" is disabled`)
	acctest.Must(t, target.Hand.Call(ctx, http.MethodPut, "/storage/acc-drift", byhand.Params{"disable": 0}, nil))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	if changes, output, err := workspace.Plan(ctx); err != nil || changes {
		t.Errorf("the plan is not empty: %v\n%s", err, output)
	}
}

// TestAccConnection_andGuests creates the pool and a guest in it in one apply.
func TestAccConnection_andGuests(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	provider := strings.Replace(target.Provider(), "defaults     = { ", `defaults     = { pool = "acc-both", `, 1)
	acctest.Must(t, workspace.Write(provider+fmt.Sprintf(`
resource "proxmox_connection" "test" {
  pool         = "acc-both"
  capabilities = ["vm.create", "id-ledger"]
}

resource "proxmox_vm" "test" {
  name       = "acc-both"
  template   = %d
  power      = "stopped"
  depends_on = [proxmox_connection.test]
}
`, target.Template)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	vmid, _ := acctest.Resource(t, workspace, "proxmox_vm.test").Values["vmid"].(float64)
	if pool, err := target.Hand.Pool(t.Context(), int(vmid)); err != nil || pool != "acc-both" {
		t.Errorf("the VM is in pool %q, %v", pool, err)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}
