package destroying

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// TestAccDestroyDoesNotWarnOfItself fails if the CLI no longer plans a destroy after those of its dependents.
func TestAccDestroyDoesNotWarnOfItself(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+target.Own(`
resource "proxmox_usb_mapping" "stick" {
  name    = "acc-stick"
  devices = [{ node = "pve1", id = "0627:0001" }]
}
resource "proxmox_vm" "home" {
  name     = "home"
  template = 9000
  power    = "stopped"
  disks    = { scsi1 = { size_gib = 1 } }
  usb      = { usb0 = { mapping = proxmox_usb_mapping.stick.name } }
}
resource "proxmox_group" "family" {
  name = "acc-family"
}
resource "proxmox_acl" "family" {
  principal = "@${proxmox_group.family.name}"
  role      = "PVEAuditor"
  path      = "/vms/${proxmox_vm.home.vmid}"
}
`)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	warningsOf := func(command ...string) []string {
		output := acctest.Unwrap(acctest.MustRun(t, workspace, append(command, "-parallelism=1")...))
		acctest.OutputContains(t, output, "4 to destroy")
		return strings.Split(strings.ReplaceAll(output, "Warning: Provider development overrides", ""), "Warning: ")[1:]
	}
	if warnings := warningsOf("plan", "-destroy"); len(warnings) > 0 {
		t.Errorf("the destroy warns: %q", warnings)
	}

	// The CLI plans removed blocks in any order, so a warning has to say that it may not apply.
	acctest.Must(t, workspace.Write(target.Provider()))
	for _, warning := range warningsOf("apply", "-auto-approve") {
		if !strings.Contains(warning, "Ignore those that this plan also changes or destroys") {
			t.Errorf("the removal warns without a condition: %s", warning)
		}
	}
}

// TestAccRenamesTakeTheirUsersAlong replaces objects whose users refer to them, and one ACL entry that does not.
func TestAccRenamesTakeTheirUsersAlong(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.ProviderWithTemplates()+target.Own(`
variable "n" { default = 1 }
resource "proxmox_usb_mapping" "stick" {
  name    = "acc-stick${var.n}"
  devices = [{ node = "pve1", id = "0627:0001" }]
  lifecycle { create_before_destroy = true }
}
resource "proxmox_pool" "prod" {
  name = "acc-prod${var.n}"
  lifecycle { create_before_destroy = true }
}
resource "proxmox_vm" "home" {
  name     = "home"
  template = 9000
  power    = "stopped"
  pool     = proxmox_pool.prod.name
  usb      = { usb0 = { mapping = proxmox_usb_mapping.stick.name } }
}
resource "proxmox_template" "base" {
  name  = "base"
  disks = { scsi0 = { storage = "local-zfs", size_gib = 1 } }
  lifecycle { replace_triggered_by = [proxmox_group.ops] }
}
resource "proxmox_vm" "linked" {
  name         = "linked"
  vmid         = `+strconv.Itoa(target.First+20)+`
  template     = proxmox_template.base.vmid
  linked_clone = true
  replace      = "auto"
  power        = "stopped"
}
resource "proxmox_group" "ops" {
  name = "acc-ops${var.n}"
}
resource "proxmox_user" "ci" {
  user_id = "acc-ci@pve"
  groups  = [proxmox_group.ops.name]
}
resource "proxmox_user_token" "deploy" {
  user_id     = proxmox_user.ci.user_id
  name        = "deploy"
  rotate_when = var.n
}
resource "proxmox_acl" "audit" {
  for_each  = { token = proxmox_user_token.deploy.token_id, group = "@${proxmox_group.ops.name}" }
  principal = each.value
  role      = "PVEAuditor"
  path      = "/vms"
}
`)))
	workspace.RunAsPlugin()
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	workspace.Setenv("TF_VAR_n", "2")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "Ignore those that this plan also changes or destroys")
	acctest.EmptyPlan(t, workspace)

	acctest.Must(t, target.Hand.Call(t.Context(), http.MethodPut, "/access/acl", byhand.Params{"path": "/storage", "roles": "PVEAuditor", "groups": target.Own("acc-ops2")}, nil))
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "plan", "-json", "-var=n=3"), "PVEAuditor on /storage")
}
