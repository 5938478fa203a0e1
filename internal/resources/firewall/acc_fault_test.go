package firewall_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
)

var (
	rulesFirst = []string{"in ACCEPT HTTPS # public", "in ACCEPT tcp 22 +admins", "in ACCEPT icmp monitor"}
	rulesAfter = []string{"in DROP +blocked", "in ACCEPT SSH +admins # administration", "in ACCEPT HTTPS # public", "| out DROP tcp 25 net0"}
)

// TestAccFirewall_killed kills the provider at some calls of a create and an update, and checks
// that the next apply finishes the work. The job's unit tests cover every call.
func TestAccFirewall_killed(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t)
	vmid := guest(t, target, filtered)
	at := firewallPath(target, vmid)
	for _, skip := range []int{0, 1, 3} {
		for _, method := range []string{http.MethodPost, http.MethodPut} {
			workspace := target.Workspace(t)
			for _, step := range []struct {
				body string
				want []string
			}{{first, rulesFirst}, {second, rulesAfter}} {
				acctest.Must(t, workspace.Write(firewall(target, vmid, step.body)))
				target.StopAt(t, workspace, proxy.Fault{Method: method, Path: ".*/firewall/.*", Skip: skip},
					(*cli.Process).KillProvider, "apply", "-auto-approve", "-lock=false")
				acctest.MustRun(t, workspace, "apply", "-auto-approve", "-lock=false")
				wantRules(t, target.Hand, at, step.want...)
				acctest.EmptyPlan(t, workspace)
			}
			acctest.MustRun(t, workspace, "destroy", "-auto-approve", "-lock=false")
			wantRules(t, target.Hand, at)
			wantOptions(t, target.Hand, at, map[string]string{})
		}
	}
}

// TestAccFirewall_twoWriters applies two configurations to one firewall concurrently, alongside
// manual changes. Both applies must finish, and the list must be complete.
func TestAccFirewall_twoWriters(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	vmid := guest(t, target, filtered)
	at := firewallPath(target, vmid)
	ctx := t.Context()

	one, two := target.Workspace(t), target.Workspace(t)
	for tag, workspace := range map[string]interface{ Write(string) error }{"one": one, "two": two} {
		body := "ownership = \"tagged\"\ntag = \"" + tag + "\"\n" + manyRules(12, -1, "")
		acctest.Must(t, workspace.Write(firewall(target, vmid, body)))
	}
	byHand(t, target.Hand, http.MethodPost, at+"/rules", byhand.Params{"type": "out", "action": "DROP", "comment": "first by hand"})
	results := make(chan error, 2)
	for _, apply := range []func(context.Context, ...string) (string, error){one.Apply, two.Apply} {
		go func() {
			_, err := apply(ctx)
			results <- err
		}()
	}
	for i := range 10 {
		time.Sleep(50 * time.Millisecond)
		byHand(t, target.Hand, http.MethodPost, at+"/rules", byhand.Params{"type": "out", "action": "DROP", "comment": "by hand"})
		if i%2 == 0 {
			// The first writer wins: PVE rejects a stale digest.
			_ = target.Hand.Call(ctx, http.MethodDelete, at+"/rules/0", byhand.Params{"digest": "0000"}, nil)
		}
	}
	for range 2 {
		acctest.Must(t, <-results)
	}
	acctest.EmptyPlan(t, one)
	acctest.EmptyPlan(t, two)
	counts := map[string]int{}
	for _, rule := range rulesOf(t, target.Hand, at) {
		_, comment, _ := strings.Cut(rule, "# ")
		counts[comment]++
	}
	for comment, want := range map[string]int{"[terraform:one]": 12, "[terraform:two]": 12, "by hand": 10, "first by hand": 1} {
		if counts[comment] != want {
			t.Errorf("got %d rules with the comment %q, want %d", counts[comment], comment, want)
		}
	}
	acctest.MustRun(t, one, "destroy", "-auto-approve")
	acctest.MustRun(t, two, "destroy", "-auto-approve")
	if left := rulesOf(t, target.Hand, at); len(left) != 11 {
		t.Errorf("the remaining rules are %v, want the 11 unmanaged ones", left)
	}
}

// TestAccFirewall_nodeOffline reads a guest's firewall while its node is offline, which works because
// the file is cluster-wide. The plan is empty and nothing is changed.
func TestAccFirewall_nodeOffline(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "a node must be offline")
	elsewhere := *target
	elsewhere.Node = "pve2"
	vmid := guest(t, &elsewhere, filtered)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(firewall(target, vmid, first)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.Must(t, target.Lab.Faults().NodeOffline("pve2"))
	acctest.EmptyPlan(t, workspace)
	acctest.Must(t, workspace.Write(firewall(target, vmid, second)))
	if output, err := workspace.Apply(context.Background()); err == nil {
		t.Errorf("the firewall of an unreachable guest was changed:\n%s", output)
	}
	acctest.Must(t, target.Lab.Faults().NodeOnline("pve2"))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	wantRules(t, target.Hand, firewallPath(&elsewhere, vmid), rulesAfter...)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}
