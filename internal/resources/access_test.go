package resources_test

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// manager returns a lab whose provider may manage access control and nothing else. It is the token
// test of few1@pve, with the role few1-0 on /.
func manager(t *testing.T, version string) *protocol.Lab {
	t.Helper()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 100, Version: version}, provider.New("test")(), "full", protocol.Object{})
	lab.Restrict(t, map[string]string{"/": "Sys.Audit Sys.Modify Permissions.Modify User.Modify Group.Allocate Realm.AllocateUser"})
	return lab
}

// TestLockout rejects changes that the provider could not revert.
func TestLockout(t *testing.T) {
	t.Parallel()
	lab := manager(t, "9.2")
	refused := func(object *protocol.Resource, config protocol.Object) {
		t.Helper()
		_, diagnostics := object.Plan(t, config)
		diagnostics.Errors().Single(t, "lock the provider out")
	}
	role := objecttest.Imported(t, lab, "proxmox_role", "few1-0")
	refused(role, nil)
	refused(role, protocol.Object{"name": "few1-0", "privileges": []any{"Sys.Audit", "Permissions.Modify"}})
	if _, diagnostics := role.Plan(t, protocol.Object{"name": "few1-0", "privileges": []any{"Sys.Modify"}}); len(diagnostics) != 0 {
		t.Errorf("a change that keeps Sys.Modify can be reverted, want no diagnostics: %s", diagnostics)
	}
	line := objecttest.Imported(t, lab, "proxmox_acl", "few1@pve:few1-0:/")
	refused(line, nil)
	refused(line, protocol.Object{"principal": "few1@pve", "role": "PVEAuditor", "path": "/"})
	refused(lab.Manage(t, "proxmox_acl"), protocol.Object{"principal": "few1@pve", "role": "PVEAuditor", "path": "/access"})
	refused(lab.Manage(t, "proxmox_acl"), protocol.Object{"principal": "few1@pve", "role": "NoAccess", "path": "/"})
	user := objecttest.Imported(t, lab, "proxmox_user", "few1@pve")
	refused(user, nil)
	refused(user, protocol.Object{"user_id": "few1@pve", "enabled": false})
	refused(user, protocol.Object{"user_id": "few1@pve", "expires_at": "2020-01-01T00:00:00Z"})
	token := objecttest.Imported(t, lab, "proxmox_user_token", "few1@pve!test")
	refused(token, nil)
	refused(token, protocol.Object{"user_id": "few1@pve", "name": "test"})
	refused(token, protocol.Object{"user_id": "few1@pve", "name": "test", "privilege_separation": false, "rotate_when": "now"})
}

// TestRedundantACLEntryIsNoLockout deletes an ACL entry of the provider if another entry grants the same privileges.
func TestRedundantACLEntryIsNoLockout(t *testing.T) {
	t.Parallel()
	lab := manager(t, "8.4")
	objecttest.Call{Method: http.MethodPut, Path: "/access/acl", Params: byhand.Params{"path": "/", "roles": "Administrator", "users": "few1@pve"}}.Send(t, lab)
	if diagnostics := objecttest.Imported(t, lab, "proxmox_acl", "few1@pve:few1-0:/").Apply(t, nil); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
}

// TestUnknownPrivileges expects an error that names the privileges a version lacks.
func TestUnknownPrivileges(t *testing.T) {
	t.Parallel()
	lab := manager(t, "8.4")
	_, diagnostics := lab.Manage(t, "proxmox_role").Plan(t, protocol.Object{"name": "r", "privileges": []any{"VM.Audit", "VM.GuestAgent.Audit"}})
	diagnostics.Single(t, "does not know", "Unknown privileges: VM.GuestAgent.Audit.", "VM.Monitor")
	_, diagnostics = lab.Manage(t, "proxmox_role").Plan(t, protocol.Object{"name": "PveMine", "privileges": []any{}})
	diagnostics.Single(t, "not begin with PVE")
}

// TestDeletionNamesACLEntries expects a warning that names the entries deleted with a role, group,
// user or token.
func TestDeletionNamesACLEntries(t *testing.T) {
	t.Parallel()
	lab := manager(t, "9.2")
	for _, each := range []objecttest.Call{
		{Method: http.MethodPost, Path: "/access/groups", Params: byhand.Params{"groupid": "ops"}},
		{Method: http.MethodPost, Path: "/access/users", Params: byhand.Params{"userid": "ann@pve"}},
		{Method: http.MethodPost, Path: "/access/users/ann@pve/token/ci", Params: nil},
		{Method: http.MethodPost, Path: "/access/roles", Params: byhand.Params{"roleid": "Ops", "privs": "VM.Audit"}},
		{Method: http.MethodPut, Path: "/access/acl", Params: byhand.Params{"path": "/vms", "roles": "Ops", "groups": "ops"}},
		{Method: http.MethodPut, Path: "/access/acl", Params: byhand.Params{"path": "/vms", "roles": "Ops", "tokens": "ann@pve!ci"}},
	} {
		each.Send(t, lab)
	}
	for _, each := range [][3]string{
		{"proxmox_role", "Ops", "@ops has Ops on /vms, ann@pve!ci has Ops on /vms"},
		{"proxmox_group", "ops", "@ops has Ops on /vms"},
		{"proxmox_user", "ann@pve", "ann@pve!ci has Ops on /vms"},
		{"proxmox_user_token", "ann@pve!ci", "ann@pve!ci has Ops on /vms"},
	} {
		_, diagnostics := objecttest.Imported(t, lab, each[0], each[1]).Plan(t, nil)
		diagnostics.Single(t, "ACL entries are deleted", each[2])
	}
}

// TestDuplicateACLEntryFailsThePlan rejects two new resources for the same ACL entry, which reading PVE cannot detect.
func TestDuplicateACLEntryFailsThePlan(t *testing.T) {
	t.Parallel()
	lab := manager(t, "9.2")
	line := protocol.Object{"principal": "@ops", "role": "PVEAuditor", "path": "/vms"}
	if _, diagnostics := lab.Manage(t, "proxmox_acl").Plan(t, line); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	_, diagnostics := lab.Manage(t, "proxmox_acl").Plan(t, line)
	diagnostics.Single(t, "Two resources", "@ops:PVEAuditor:/vms")
}

// TestTokenSecretFileAndRotation saves a token's secret to a file, and rotates it.
func TestTokenSecretFileAndRotation(t *testing.T) {
	t.Parallel()
	lab := manager(t, "9.2")
	objecttest.Call{Method: http.MethodPost, Path: "/access/users", Params: byhand.Params{"userid": "ann@pve"}}.Send(t, lab)
	file := filepath.Join(t.TempDir(), "secret")
	config := protocol.Object{"user_id": "ann@pve", "name": "ci", "secret_file": file}
	token := lab.Manage(t, "proxmox_user_token")
	objecttest.Settle(t, lab, token, config)
	first, err := os.ReadFile(file)
	protocol.Must(t, err)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 || len(first) != 37 || token.State["secret"] != nil {
		t.Errorf("got the file %v with %d bytes and the secret %v in the state, want mode 0600, 37 bytes and null", info, len(first), token.State["secret"])
	}
	delete(config, "secret_file")
	plan, _ := token.Plan(t, objecttest.With(config, protocol.Object{"rotate_when": "2027"}))
	if len(plan.Replace) == 0 {
		t.Errorf("changing rotate_when does not replace the token: %v", plan.Changes(t))
	}
	_, diagnostics := lab.Manage(t, "proxmox_user_token").Plan(t, protocol.Object{"user_id": "ann@pve", "name": "other", "secret_file": file + "/none/x"})
	diagnostics.Single(t, "directory of secret_file does not exist")

	// A token is deleted with its user, although PVE responds with "permission denied".
	objecttest.Call{Method: http.MethodDelete, Path: "/access/users/ann@pve", Params: nil}.Send(t, lab)
	lab.NextRun(t)
	if diagnostics := token.Refresh(t); len(diagnostics) != 0 || token.State != nil {
		t.Errorf("%s%v", diagnostics, token.State)
	}
}

// TestTokenComment expects an error on PVE 8, which cannot remove a token's comment.
func TestTokenComment(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := manager(t, version)
		objecttest.Call{Method: http.MethodPost, Path: "/access/users", Params: byhand.Params{"userid": "ann@pve"}}.Send(t, lab)
		token := lab.Manage(t, "proxmox_user_token")
		config := protocol.Object{"user_id": "ann@pve", "name": "ci"}
		objecttest.Settle(t, lab, token, objecttest.With(config, protocol.Object{"comment": "CI"}))
		if version != "8.4" {
			objecttest.Settle(t, lab, token, config)
			return
		}
		_, diagnostics := token.Plan(t, config)
		diagnostics.Single(t, "cannot be emptied", "9.1 or later")
	})
}

// TestPassword changes a password as root, and expects an error with a token.
func TestPassword(t *testing.T) {
	t.Parallel()
	lab := manager(t, "9.2")
	config := protocol.Object{"user_id": "ann@pve", "password_wo": "Test12345!", "password_wo_version": 1}
	user := lab.Manage(t, "proxmox_user")
	objecttest.Settle(t, lab, user, config)
	_, diagnostics := objecttest.Imported(t, lab, "proxmox_user", "ann@pve").Plan(t, config)
	diagnostics.Single(t, "stays as it is")
	next := objecttest.With(config, protocol.Object{"password_wo": "Other12345!", "password_wo_version": 2})
	_, diagnostics = user.Plan(t, next)
	diagnostics.Single(t, "cannot be changed with the provider's credentials", "pveum passwd ann@pve")
	if _, diagnostics = user.Plan(t, protocol.Object{"user_id": "ann@pve"}); len(diagnostics) != 0 {
		t.Errorf("removing the password: got %s, want no diagnostics", diagnostics)
	}
	lab.LoginAsRoot(t)
	objecttest.Settle(t, lab, user, next)

	open := func(config protocol.Object) (protocol.Object, protocol.Diagnostics) {
		return lab.OpenEphemeral(t, "proxmox_ticket", config)
	}
	ticket, diagnostics := open(protocol.Object{"username": "ann@pve", "password": "Other12345!"})
	if len(diagnostics) != 0 || ticket["ticket"] == nil || ticket["csrf_prevention_token"] == nil {
		t.Errorf("%s%v", diagnostics, ticket)
	}
	_, diagnostics = open(protocol.Object{"username": "ann@pve", "password": "Test12345!"})
	diagnostics.Single(t, "rejected the login of ann@pve")
	if own, diagnostics := open(nil); own["username"] != "root@pam" || own["ticket"] == nil {
		t.Errorf("%s%v", diagnostics, own)
	}
	lab.Faults().SecondFactor("ann@pve", true)
	_, diagnostics = open(protocol.Object{"username": "ann@pve", "password": "Other12345!"})
	diagnostics.Single(t, "second factor")
}

// TestDataSources lists all objects, including built-in roles.
func TestDataSources(t *testing.T) {
	t.Parallel()
	lab := manager(t, "9.2")
	read := func(kind string) protocol.Object {
		t.Helper()
		state, diagnostics := lab.ReadDataSource(t, "proxmox_"+kind, protocol.Object{})
		if len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		return state.At(t, kind)
	}
	read("users").At(t, "few1@pve").Want(t, protocol.Object{"enabled": true, "user_id": "few1@pve", "comment": nil})
	if held, _ := read("roles").At(t, "PVEAuditor")["privileges"].([]any); len(held) < 5 {
		t.Errorf("PVEAuditor has %v", held)
	}
	lab.NextRun(t)
	read("pools").At(t, "terraform").Want(t, protocol.Object{"name": "terraform"})
}

func TestRootIsNeverDeleted(t *testing.T) {
	t.Parallel()
	lab := manager(t, "9.2")
	objecttest.Creating("/access/users/root@pam/token/kept", nil).Send(t, lab)
	root := objecttest.Imported(t, lab, "proxmox_user", "root@pam")
	config := o{"user_id": "root@pam", "email": "root@example.com"}
	if diagnostics := root.Apply(t, config); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	for _, other := range []o{nil, {"user_id": "admin@pam"}} {
		_, diagnostics := root.Plan(t, other)
		diagnostics.Single(t, "Cannot delete user root@pam", "removed block")
	}
	root.Refresh(t)
	_, diagnostics := lab.Manage(t, "proxmox_user").Plan(t, config)
	diagnostics.Errors().Single(t, "Cannot delete user root@pam") // This is how the CLI plans a tainted resource.
	root.DestroyUnplanned(t).Single(t, "Cannot delete user root@pam")
	if user := objecttest.StoredObject(t, lab, "/access/users/root@pam"); user["email"] != "root@example.com" || user["tokens"] == nil {
		t.Errorf("root@pam is %v, want its email and tokens kept", user)
	}
}
