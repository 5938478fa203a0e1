package vm_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// twentyVMApply is an apply of twenty VMs with its own provider block.
type twentyVMApply struct {
	target    *acctest.Target
	workspace *cli.Workspace
	number    int
	held      *proxy.InjectedFault
	process   *cli.Process
}

// startTwenty starts an apply and holds one of its clones midway, so that the test can act while
// the others continue.
func startTwenty(t *testing.T, target *acctest.Target, connection string) *twentyVMApply {
	t.Helper()
	a := &twentyVMApply{target: target, workspace: target.Workspace(t), number: target.UpTo(20)}
	acctest.Must(t, a.workspace.Write(fmt.Sprintf(`
terraform {
  required_providers {
    proxmox = { source = %q }
  }
}

provider "proxmox" {
  ca_file    = %q
  vmid_range = { first = %d, last = %d }
  defaults   = { node = %q }
  %s
}

resource "proxmox_vm" "many" {
  count    = %d
  name     = "acc-many-${count.index}"
  template = %d
  power    = "stopped"
}
`, acctest.Source, target.CAFile, target.First, target.Last, target.Node, connection, a.number, target.Template)))
	a.held = target.Proxy.Inject(proxy.Fault{Path: proxy.Polls("qmclone"), Hold: true})
	process, err := a.workspace.Start(context.Background(), "apply", "-auto-approve")
	acctest.Must(t, err)
	a.process = process
	acctest.Must(t, a.held.Reached(t.Context()))

	return a
}

// succeeds releases the apply, and expects twenty VMs and an empty plan.
func (a *twentyVMApply) succeeds(t *testing.T) {
	t.Helper()
	ctx := context.Background()
	a.held.Remove()
	output, err := a.process.Wait()
	if err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	wantInOutput(t, output, fmt.Sprintf("%d added", a.number))
	guests, err := a.target.Hand.LiveVMs(ctx)
	acctest.Must(t, err)
	made := 0
	for _, guest := range guests {
		if guest.VMID >= a.target.First && guest.VMID <= a.target.Last {
			made++
		}
	}
	if made != a.number {
		t.Errorf("PVE has %d VMs, want %d", made, a.number)
	}
	if changes, output, err := a.workspace.Plan(ctx); err != nil || changes {
		t.Errorf("the plan is not empty: %v\n%s", err, output)
	}
}

// TestAccVM_ticketExpires invalidates all tickets in the middle of an apply.
func TestAccVM_ticketExpires(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.OnlyLab(t, "tickets have to expire")
	file := filepath.Join(t.TempDir(), "password")
	acctest.Must(t, os.WriteFile(file, []byte(target.Lab.RootPassword()+"\n"), 0o600))
	signedIn := func() int { return target.Proxy.Count().Requests["POST /access/ticket"] }

	a := startTwenty(t, target, fmt.Sprintf("endpoint = %q\nusername = \"root@pam\"\npassword_file = %q", target.Endpoint, file))
	before := signedIn()
	acctest.Must(t, target.Lab.Faults().ExpireTickets())
	a.succeeds(t)
	// One process applies, and another plans afterwards.
	if again := signedIn() - before; again != 2 {
		t.Errorf("logged in %d times, want 2: once after the expiry and once for the next plan", again)
	}
}

// TestAccVM_tokenRotated rotates the token's secret during an apply, and then revokes the token.
func TestAccVM_tokenRotated(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	// Since PVE 9.3, no token may manage the tokens of root.
	const user = "acc-rotated@pve"
	const path = "/access/users/" + user + "/token/rotated"
	acctest.Must(t, target.Hand.Call(ctx, http.MethodPost, "/access/users", byhand.Params{"userid": user}, nil))
	t.Cleanup(func() { acctest.Must(t, target.Hand.Call(ctx, http.MethodDelete, "/access/users/"+user, nil, nil)) })
	acctest.Must(t, target.Hand.Call(ctx, http.MethodPut, "/access/acl", byhand.Params{"path": "/", "roles": "Administrator", "users": user}, nil))
	file := filepath.Join(t.TempDir(), "secret")
	issue := func() {
		t.Helper()
		var response struct {
			Value string `json:"value"`
		}
		acctest.Must(t, target.Hand.Call(ctx, http.MethodPost, path, byhand.Params{"privsep": 0}, &response))
		acctest.Must(t, os.WriteFile(file, []byte(response.Value), 0o600))
	}
	revoke := func() { acctest.Must(t, target.Hand.Call(ctx, http.MethodDelete, path, nil, nil)) }
	connection := fmt.Sprintf("endpoint = %q\ntoken_id = %q\ntoken_secret_file = %q", target.Endpoint, user+"!rotated", file)

	issue()
	a := startTwenty(t, target, connection)
	// Pause, so that no call arrives while there is no token.
	target.Proxy.Paused(func() {
		revoke()
		issue()
	})
	a.succeeds(t)
	acctest.MustRun(t, a.workspace, "destroy", "-auto-approve")

	b := startTwenty(t, target, connection)
	revoke()
	b.held.Remove()
	output, err := b.process.Wait()
	if err == nil {
		t.Errorf("the apply succeeded with a revoked token, want an error:\n%s", output)
	}
	wantInOutput(t, output, "the API token is not accepted", "deleted or has expired")
	issue()
	acctest.MustRun(t, b.workspace, "apply", "-auto-approve")
}

// TestAccVM_endpointFails makes the API endpoint unreachable during an apply on another node.
func TestAccVM_endpointFails(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t)
	a := startTwenty(t, target, fmt.Sprintf("endpoint = %q\nfallback_endpoints = [%q]\ntoken_id = %q\ntoken_secret = %q",
		target.Endpoint, target.Direct, target.TokenID, target.TokenSecret))
	target.Proxy.SetOffline(true)
	a.succeeds(t)
}
