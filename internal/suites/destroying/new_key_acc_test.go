package destroying

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
)

// asPlugin returns a workspace whose provider the CLI starts, so that it sees the files and the command.
func asPlugin(t *testing.T, target *acctest.Target, blocks string) *cli.Workspace {
	t.Helper()
	workspace := target.Workspace(t)
	workspace.RunAsPlugin()
	acctest.Must(t, workspace.Write(target.Provider()+blocks))
	return workspace
}

func TestAccThirtyVMsGetNewKeys(t *testing.T) {
	t.Parallel()
	target := *acctest.OnlyLab(t, "It runs sixty VMs.")
	target.Last = target.First + 99
	workspace := asPlugin(t, &target, `
variable "generation" { default = "a" }
resource "proxmox_vm" "web" {
  for_each = toset([for i in range(30) : "${var.generation}${i}"])
  name     = "web-${each.key}"
  template = 9000
  wait_for = "agent"
  lifecycle { create_before_destroy = true }
}`)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	workspace.Setenv("TF_VAR_generation", "b")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "30 added, 0 changed, 30 destroyed")
	if all := strings.Join(guestsOf(t, &target), " "); strings.Count(all, "web-b") != 30 || strings.Contains(all, "web-a") {
		t.Errorf("want thirty new VMs, got %s", all)
	}
	acctest.EmptyPlan(t, workspace)
}

// TestAccNewKeyInTwoApplies follows the guide's safe way, with a new guest that is broken at first.
func TestAccNewKeyInTwoApplies(t *testing.T) {
	t.Parallel()
	target, broken := withBrokenTemplate(t)
	workspace := asPlugin(t, target, fmt.Sprintf(`
variable "releases" { type = map(number) }
resource "proxmox_vm" "app" {
  for_each        = var.releases
  name            = "app-${each.key}"
  template        = each.value
  agent           = { enabled = true }
  wait_for        = "agent"
  on_wait_timeout = "fail"
  timeouts        = { create = each.value == %d ? %q : "5m" }
}`, broken, brokenTimeout(target, "5s")))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", fmt.Sprintf("-var=releases={blue=%d}", target.Template))
	if output, err := workspace.Apply(t.Context(), fmt.Sprintf("-var=releases={blue=%d,green=%d}", target.Template, broken)); err == nil {
		t.Fatalf("the apply succeeds with a broken guest:\n%s", output)
	}
	target.One(t, "app-blue")
	acctest.MustRun(t, workspace, "apply", "-auto-approve", fmt.Sprintf("-var=releases={blue=%d,green=%[1]d}", target.Template))
	workspace.Setenv("TF_VAR_releases", fmt.Sprintf("{green=%d}", target.Template))
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "0 added, 0 changed, 1 destroyed")
	acctest.EmptyPlan(t, workspace)
}

func TestAccReplacementWarnsOnceOfItsFirewall(t *testing.T) {
	t.Parallel()
	target, second := acctest.New(t).Narrowed()
	target.CopyTemplate(t, second, "acc-second")
	workspace := asPlugin(t, target, fmt.Sprintf(`
variable "template" { default = %d }
resource "proxmox_vm" "db" {
  name     = "db"
  vmid     = %d
  template = var.template
  replace  = "auto"
  power    = "stopped"
  network  = { net0 = { bridge = "vmbr0", firewall = true } }
}
resource "proxmox_firewall" "db" {
  scope = { vm = proxmox_vm.db.vmid }
  rules = [{ direction = "in", action = "ACCEPT", macro = "SSH" }]
}`, target.Template, target.First))
	for _, flags := range []string{"-replace=proxmox_vm.db", "-replace=proxmox_vm.db -target=proxmox_vm.db", fmt.Sprint("-target=proxmox_vm.db -var=template=", second)} {
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		output := acctest.MustRun(t, workspace, strings.Fields("apply -auto-approve -json "+flags)...)
		if strings.Count(output, "Warning: A replaced guest may lose its firewall") != 1 {
			t.Errorf("%s: want the warning once:\n%s", flags, output)
		}
	}
	workspace.Setenv("TF_VAR_template", fmt.Sprint(second))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, workspace)
}

func TestAccDeposedGuestWarnsOfItsFirewallUnderTarget(t *testing.T) {
	t.Parallel()
	workspace := asPlugin(t, acctest.New(t), `
resource "proxmox_vm" "db" {
  name     = "db"
  template = 9000
  power    = "stopped"
  network  = { net0 = { bridge = "vmbr0", firewall = true } }
  lifecycle { create_before_destroy = true }
}
resource "proxmox_firewall" "db" {
  scope = { vm = proxmox_vm.db.vmid }
  rules = [{ direction = "in", action = "ACCEPT", macro = "SSH" }]
}`)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace=proxmox_vm.db", "-target=proxmox_vm.db"), "loses its firewall")
}

func TestAccLostStateIsWarnedOfWithCreateBeforeDestroy(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := asPlugin(t, target, target.Own(`
resource "proxmox_vm" "db" {
  name     = "acc-db"
  template = 9000
  lifecycle { create_before_destroy = true }
}`))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "state", "rm", "proxmox_vm.db")
	acctest.Eventually(t, "the plan warns", func() bool {
		return strings.Contains(acctest.MustRun(t, workspace, "plan"), "Another VM has the same name")
	})
}
