package firewall_test

import (
	"context"
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// fast shortens the lab's delays so that the remaining time is the provider's.
const fast = 1000

// counted runs a command and returns the requests that it caused.
func counted(t *testing.T, target *acctest.Target, workspace *cli.Workspace, args ...string) proxy.Count {
	t.Helper()
	return target.Proxy.During(func() { acctest.MustRun(t, workspace, args...) })
}

const inForce = "options = { enabled = true, policy_in = \"DROP\" }\n"

// TestAccFirewall_budget counts the calls for a list of 200 rules.
func TestAccFirewall_budget(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	number := target.UpTo(200)
	vmid := guest(t, target, filtered)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(firewall(target, vmid, inForce+manyRules(number, -1, ""))))
	count := counted(t, target, workspace, "apply", "-auto-approve")
	// One call for each rule, and one for the options.
	if n := mutations(count.Requests); n != number+1 {
		t.Errorf("creating %d rules took %d mutating calls, want one per rule and one for the options: %v", number, n, count.Requests)
	}

	// A security group is always active, but that costs nothing extra if all rules have the same
	// action. One more call creates the group.
	group := target.Workspace(t)
	acctest.Must(t, group.Write(target.Provider()+`resource "proxmox_firewall" "group" {
  scope   = { security_group = "acc-many" }
  foreign = true
`+manyRules(number, -1, "")+"}\n"))
	acctest.MustRun(t, group, "plan", "-out", "group.plan")
	count = counted(t, target, group, "apply", "group.plan")
	if n := mutations(count.Requests); n != number+1 || count.Total > number+11 { // Two calls look for a node outside the cluster.
		t.Errorf("creating a group of %d rules took %d calls, %d of them mutating: %v", number, count.Total, n, count.Requests)
	}

	acctest.MustRun(t, group, "destroy", "-auto-approve")

	count = counted(t, target, workspace, "plan", "-detailed-exitcode")
	// All resources share five: the login, the cluster's name, CA and firewall options, and its list of guests. One
	// reads the devices of the guest, which is in no state here.
	if count.Total > 8 {
		t.Errorf("the refresh took %d calls, want at most 8: %v", count.Total, count.Requests)
	}

	for what, extra := range map[string]string{
		"inserting a rule": `{ direction = "in", action = "DROP", protocol = "udp" }`,
		"replacing a rule": `{ direction = "in", action = "ACCEPT", source = "10.0.0.0/8" }`,
		"changing a rule":  `{ direction = "in", action = "ACCEPT", source = "10.7.0.0/16" }`,
	} {
		acctest.Must(t, workspace.Write(firewall(target, vmid, inForce+manyRules(number, number/2, extra))))
		acctest.MustRun(t, workspace, "plan", "-out", "change.plan")
		count = counted(t, target, workspace, "apply", "change.plan")
		if n := mutations(count.Requests); n == 0 || n > 3 {
			t.Errorf("%s took %d mutating calls, want 1 to 3: %v", what, n, count.Requests)
		}
		if changes, output, err := workspace.Plan(context.Background()); err != nil || changes {
			t.Errorf("the plan after %s is not empty: %v\n%s", what, err, output)
		}
	}
}

// TestAccFirewall_tagged shares a list with manually created rules.
func TestAccFirewall_tagged(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	vmid := guest(t, target, filtered)
	at := firewallPath(target, vmid)
	for _, comment := range []string{"hand b", "hand a"} {
		byHand(t, target.Hand, "POST", at+"/rules", map[string]any{"type": "in", "action": "ACCEPT", "enable": 1, "comment": comment})
	}
	config := func(rules string) string {
		return firewall(target, vmid, fmt.Sprintf("ownership = \"tagged\"\n tag = \"web\"\n rules = [%s]", rules))
	}
	const https = `{ direction = "in", action = "ACCEPT", macro = "HTTPS", comment = "public" },`
	const ssh = `{ direction = "in", action = "ACCEPT", macro = "SSH" },`
	workspace := target.Workspace(t)
	for _, step := range []struct {
		rules string
		want  []string
	}{
		{https, []string{"in ACCEPT HTTPS # public [terraform:web]", "in ACCEPT # hand a", "in ACCEPT # hand b"}},
		{ssh + https, []string{"in ACCEPT SSH # [terraform:web]", "in ACCEPT HTTPS # public [terraform:web]", "in ACCEPT # hand a", "in ACCEPT # hand b"}},
		{ssh, []string{"in ACCEPT SSH # [terraform:web]", "in ACCEPT # hand a", "in ACCEPT # hand b"}},
	} {
		acctest.Must(t, workspace.Write(config(step.rules)))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		wantRules(t, target.Hand, at, step.want...)
		acctest.EmptyPlan(t, workspace)
	}

	// Moving an unmanaged rule before the managed ones is not drift.
	byHand(t, target.Hand, "PUT", at+"/rules/2", map[string]any{"moveto": 0})
	if changes, output, err := workspace.Plan(context.Background()); err != nil || changes {
		t.Errorf("the plan after moving an unmanaged rule is not empty: %v\n%s", err, output)
	}
	acctest.Must(t, workspace.Write(config(ssh+https)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	wantRules(t, target.Hand, at, "in ACCEPT # hand b", "in ACCEPT SSH # [terraform:web]", "in ACCEPT HTTPS # public [terraform:web]", "in ACCEPT # hand a")

	acctest.MustRun(t, workspace, "state", "rm", address)
	acctest.MustRun(t, workspace, "import", address, fmt.Sprintf("vm/%d:web", vmid))
	if changes, output, err := workspace.Plan(context.Background()); err != nil || changes {
		t.Errorf("the plan after an import is not empty: %v\n%s", err, output)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	wantRules(t, target.Hand, at, "in ACCEPT # hand b", "in ACCEPT # hand a")
}
