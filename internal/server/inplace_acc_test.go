package server_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// roster takes a revision, a token's name and its rotation. Its output is unknown whenever one of them changes.
const roster = `
resource "terraform_data" "roster" {
  input = { revision = %d, user = "acc-unknown@pve", token = %q, rotation = %q, snapshot = "late", vmid = proxmox_vm.db.vmid }
}

resource "proxmox_user" "admin" {
  user_id = terraform_data.roster.output.user
}

resource "proxmox_user_token" "ci" {
  user_id     = proxmox_user.admin.user_id
  name        = terraform_data.roster.output.token
  rotate_when = terraform_data.roster.output.rotation
}

resource "proxmox_acl" "ci" {
  path      = "/pool"
  role      = "PVEAuditor"
  principal = proxmox_user_token.ci.token_id
}

resource "proxmox_snapshot" "late" {
  vmid       = terraform_data.roster.output.vmid
  name       = terraform_data.roster.output.snapshot
  depends_on = [proxmox_snapshot.before]
}
`

func TestAccUnknownValuesReplaceOnlyWhatDiffers(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	workspace.RunAsPlugin() // The CLI then starts the provider, which sees that it applies a saved plan.
	guest := target.Provider() + target.VMWithSnapshot(t, "acc-unknown")
	value := func(address, name string) any { return acctest.Resource(t, workspace, address).Values[name] }
	write := func(revision int, token, rotation string) {
		acctest.Must(t, workspace.Write(target.Translate(guest+fmt.Sprintf(roster, revision, token, rotation))))
	}
	write(1, "one", "a")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	secret, taken := value("proxmox_user_token.ci", "secret"), value("proxmox_snapshot.late", "created")

	write(2, "one", "a")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "may force replacement", "0 added", "0 destroyed")
	if value("proxmox_user_token.ci", "secret") != secret || value("proxmox_snapshot.late", "created") != taken {
		t.Error("values that have turned out unchanged have replaced the token or the snapshot")
	}

	for _, rotation := range []struct{ name, when string }{{"two", "a"}, {"two", "b"}} {
		write(2, rotation.name, rotation.when)
		acctest.MustRun(t, workspace, "plan", "-out=saved")
		if output := acctest.MustRun(t, workspace, "apply", "saved"); strings.Contains(acctest.Unwrap(output), "has deleted these ACL entries") {
			t.Errorf("the apply reports an ACL entry that it restores:\n%s", output)
		}
		acctest.EmptyPlan(t, workspace)
		if value("proxmox_user_token.ci", "secret") == secret {
			t.Errorf("the token is not rotated to %v", rotation)
		}
		secret = value("proxmox_user_token.ci", "secret")
	}

	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace=proxmox_vm.db")
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}
