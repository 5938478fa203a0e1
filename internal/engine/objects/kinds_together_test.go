package objects_test

import (
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// TestDeleteUserAfterItsGroup deletes a user after its group, which PVE has removed from the user's groups.
func TestDeleteUserAfterItsGroup(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	group, user := lab.Manage(t, "proxmox_group"), lab.Manage(t, "proxmox_user")
	objecttest.Settle(t, lab, group, protocol.Object{"name": "ops"})
	objecttest.Settle(t, lab, user, protocol.Object{"user_id": "ann@pve", "groups": []any{"ops"}})
	group.Run(t, protocol.Step{}).Diagnostics().Single(t, "Users lose the permissions of a deleted group", "ann@pve")
	objecttest.Settle(t, lab, user, nil)
}

// TestHiddenACLEntryStaysInState keeps an ACL entry in the state when the token may no longer see it.
func TestHiddenACLEntryStaysInState(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	objecttest.Settle(t, lab, lab.Manage(t, "proxmox_user"), protocol.Object{"user_id": "ann@pve"})
	line := lab.Manage(t, "proxmox_acl")
	objecttest.Settle(t, lab, line, protocol.Object{"path": "/vms/101", "role": "PVEAuditor", "principal": "ann@pve"})
	lab.Restrict(t, map[string]string{"/storage": "Datastore.Audit"})
	line.Refresh(t).Warnings().Single(t, "Cannot tell whether")
	if line.State == nil {
		t.Error("the hidden ACL entry was removed from the state")
	}
	lab.NextRun(t)
	objecttest.Settle(t, lab, line, nil)
}

// TestSecretFileDoesNotOverwrite checks that secret_file never overwrites an unrelated file.
func TestSecretFileDoesNotOverwrite(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	file := filepath.Join(t.TempDir(), "notes")
	protocol.Must(t, os.WriteFile(file, []byte("mine"), 0o600))
	config := protocol.Object{"user_id": "root@pam", "name": "ci", "secret_file": file}
	_, diagnostics := lab.Manage(t, "proxmox_user_token").Plan(t, config)
	diagnostics.Single(t, "secret_file would overwrite an unrelated file")
	protocol.Must(t, os.Remove(file))
	for _, when := range []string{"2026", "2027"} {
		config["rotate_when"] = when
		token := lab.Manage(t, "proxmox_user_token")
		objecttest.Settle(t, lab, token, config)
		objecttest.Settle(t, lab, token, nil)
	}
}
