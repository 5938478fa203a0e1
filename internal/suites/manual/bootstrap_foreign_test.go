package manual_test

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// byHand creates objects with the names that the script uses, but without its marker.
func (n *node) byHand(t *testing.T) {
	t.Helper()

	for _, made := range []struct {
		path   string
		params byhand.Params
	}{
		{"/access/roles", byhand.Params{"roleid": "BootstrapSeeds", "privs": "Datastore.Allocate,Datastore.AllocateTemplate,Datastore.Audit"}},
		{"/storage", byhand.Params{"storage": "terraform-seeds", "type": "dir", "path": "/srv/seeds", "content": "iso"}},
		{"/pools", byhand.Params{"poolid": "bootstrapped", "comment": "of others, not of terraform-bootstrap"}},
		{"/pools", byhand.Params{"poolid": "bootstrapped/id-20001"}},
		{"/access/users", byhand.Params{"userid": "bootstrap@pve", "comment": "of others"}},
		{"/access/users/bootstrap@pve/token/provider", byhand.Params{"comment": "of others"}},
		{"/nodes/pve1/qemu", byhand.Params{"vmid": "9000", "name": "others"}},
	} {
		if err := n.hand(t).Call(context.Background(), http.MethodPost, made.path, made.params, nil); err != nil {
			t.Fatalf("%s: %v", made.path, err)
		}
	}
}

// names lists the objects at an API path.
func (n *node) names(t *testing.T, path, key string) []string {
	t.Helper()

	var list []map[string]any
	if err := n.hand(t).Call(context.Background(), http.MethodGet, path, nil, &list); err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, each := range list {
		if name, ok := each[key].(string); ok {
			found = append(found, name)
		}
	}
	return found
}

// uninstall removes what the script created, and lists what it leaves.
func TestBootstrapUninstallKeepsUnmanagedObjects(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	n := newNode(t, "9.2")
	n.byHand(t)
	n.run(t, nil, "role", "seed", "token")
	for _, arguments := range [][]string{{"--dry-run", "uninstall"}, {"uninstall"}} {
		output, changes := n.run(t, nil, arguments...)
		for _, left := range []string{
			"the role BootstrapSeeds", "the storage terraform-seeds", "the pool bootstrapped", "the user bootstrap@pve, with its permissions,",
			"the token bootstrap@pve!provider", "guest 9000",
		} {
			if !strings.Contains(output, left+" is left alone") {
				t.Errorf("%v does not report that %s is left alone:\n%s", arguments, left, output)
			}
		}
		wanted := []string{"pveum role delete BootstrapGuests", "pveum role delete BootstrapView"}
		for _, change := range wanted {
			if !strings.Contains(output, "+ "+change) {
				t.Errorf("%v does not print %q:\n%s", arguments, change, output)
			}
		}
		if arguments[0] != "--dry-run" && !slices.Equal(changes, wanted) {
			t.Errorf("got the changes %v, want only the deletion of the script's two roles", changes)
		}
	}
	for _, there := range []struct{ path, key, name string }{
		{"/access/roles", "roleid", "BootstrapSeeds"},
		{"/storage", "storage", "terraform-seeds"},
		{"/pools", "poolid", "bootstrapped"},
		{"/pools", "poolid", "bootstrapped/id-20001"},
		{"/access/users", "userid", "bootstrap@pve"},
		{"/access/users/bootstrap@pve/token", "tokenid", "provider"},
	} {
		if found := n.names(t, there.path, there.key); !slices.Contains(found, there.name) {
			t.Errorf("%s was deleted from %s: %v", there.name, there.path, found)
		}
	}
}

// The script stops if an unmanaged role, token or file has a name that it uses.
func TestBootstrapStopsOnNameConflict(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	n := newNode(t, "9.2")
	ctx := context.Background()
	role := byhand.Params{"roleid": "BootstrapView", "privs": "VM.Audit"}
	if err := n.hand(t).Call(ctx, http.MethodPost, "/access/roles", role, nil); err != nil {
		t.Fatal(err)
	}
	if output, _, err := n.try(t, nil, "role"); err == nil || !strings.Contains(output, "choose another ROLE_PREFIX") {
		t.Errorf("unmanaged role: got %v, want a name conflict\n%s", err, output)
	}
	var held map[string]any
	if err := n.hand(t).Call(ctx, http.MethodGet, "/access/roles/BootstrapView", nil, &held); err != nil || len(held) != 1 {
		t.Errorf("the unmanaged role has %v (%v), want only VM.Audit", held, err)
	}
	if err := n.hand(t).Call(ctx, http.MethodDelete, "/access/roles/BootstrapView", nil, nil); err != nil {
		t.Fatal(err)
	}

	write(t, n.path("work"), "proxmox.auto.tfvars", []byte("mine = true\n"))
	if output, _, err := n.try(t, nil, "role", "seed", "token"); err == nil || !strings.Contains(output, "./proxmox.auto.tfvars was not created by this script") {
		t.Errorf("unmanaged file: got %v, want a name conflict\n%s", err, output)
	}
	if n.file(t, "proxmox.auto.tfvars") != "mine = true\n" {
		t.Error("the unmanaged file was overwritten")
	}

	token := byhand.Params{"comment": "of others"}
	if err := n.hand(t).Call(ctx, http.MethodPost, "/access/users/bootstrap@pve/token/provider", token, nil); err != nil {
		t.Fatal(err)
	}
	output, changes, err := n.try(t, []string{"FORCE_TOKEN=true"}, "token")
	if err == nil || len(changes) != 0 || !strings.Contains(output, "the token bootstrap@pve!provider was not created by this script") {
		t.Errorf("unmanaged token: got %v and the changes %v, want a name conflict and no changes\n%s", err, changes, output)
	}
}

// The script no longer manages an object that was recreated manually, or a user with a manually
// added token.
func TestBootstrapKeepsManuallyChangedObjects(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	n := newNode(t, "9.2")
	n.run(t, nil, "role", "seed", "token")
	other := byhand.Params{"comment": "of others"}
	if err := n.hand(t).Call(context.Background(), http.MethodPost, "/access/users/bootstrap@pve/token/other", other, nil); err != nil {
		t.Fatal(err)
	}
	if output, _ := n.run(t, nil, "uninstall"); !strings.Contains(output, "has other tokens and is left alone") {
		t.Errorf("the output does not report that the user with another token is kept:\n%s", output)
	}
	if found := n.names(t, "/access/users/bootstrap@pve/token", "tokenid"); !slices.Equal(found, []string{"other"}) {
		t.Errorf("the tokens are %v, want [other]", found)
	}
	storage := byhand.Params{"storage": "terraform-seeds", "type": "dir", "path": "/srv/seeds", "content": "iso"}
	if err := n.hand(t).Call(context.Background(), http.MethodPost, "/storage", storage, nil); err != nil {
		t.Fatal(err)
	}
	if output, changes := n.run(t, nil, "uninstall"); len(changes) != 0 || !strings.Contains(output, "the storage terraform-seeds is left alone") {
		t.Errorf("got the changes %v, want none and the storage left alone:\n%s", changes, output)
	}
}

// An unmanaged certificate is replaced only on request, and a copy is kept.
func TestBootstrapNeedsForceForUnmanagedCertificate(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	n := newNode(t, "9.2")
	// The CA's own certificate has no names, so it cannot be a valid one for this node.
	others, key, own := content(t, n.path("pve/pve-root-ca.pem")), []byte("the key of others"), n.path("pve/nodes/pve1")
	write(t, own, "pveproxy-ssl.pem", others)
	write(t, own, "pveproxy-ssl.key", key)
	for _, arguments := range [][]string{{"cert"}, {"--dry-run", "cert"}} {
		output, changes, err := n.try(t, nil, arguments...)
		if err == nil || len(changes) != 0 || !strings.Contains(output, "FORCE_CERT=true replaces it") {
			t.Errorf("%v: got %v and the changes %v, want an error that names FORCE_CERT and no changes:\n%s", arguments, err, changes, output)
		}
	}
	if output, changes := n.run(t, nil, "uninstall"); len(changes) != 0 || !strings.Contains(output, "pveproxy-ssl.pem is left alone") {
		t.Errorf("uninstall: got the changes %v, want none and the certificate left alone:\n%s", changes, output)
	}
	forced := []string{"FORCE_CERT=true"}
	if _, changes := n.run(t, forced, "--dry-run", "cert"); len(changes) != 0 || len(n.saved(t)) != 0 {
		t.Errorf("a dry run changed %v and saved %v", changes, n.saved(t))
	}
	if got := content(t, n.path("pve/nodes/pve1/pveproxy-ssl.pem")); !bytes.Equal(got, others) {
		t.Error("the unmanaged certificate was replaced without FORCE_CERT, or by a dry run")
	}

	n.run(t, forced, "cert")
	saved := n.saved(t)
	if len(saved) != 2 {
		t.Fatalf("the backups are %v, want a certificate and a key", saved)
	}
	for i, want := range [][]byte{key, others} {
		info, err := os.Stat(saved[i])
		if err != nil || info.Mode().Perm()&0o077 != 0 || !bytes.Equal(content(t, saved[i]), want) {
			t.Errorf("%s differs from the original, or is readable by other users: %v", saved[i], err)
		}
	}
	// The script replaces its own certificate without FORCE_CERT, and keeps no copy.
	if _, changes := n.run(t, []string{"EXTRA_SAN_DNS=pve.example.org"}, "cert"); len(changes) != 1 || len(n.saved(t)) != 2 {
		t.Errorf("got the changes %v and the backups %v, want one change and no new backup", changes, n.saved(t))
	}
}

func TestBootstrapSignsAgainAfterTheCAIsRotated(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	n := newNode(t, "9.2")
	n.run(t, nil, "cert")
	n.certificateAuthority(t)
	for _, want := range []int{1, 0} {
		if output, changes := n.run(t, nil, "cert"); len(changes) != want {
			t.Errorf("got the changes %v, want %d:\n%s", changes, want, output)
		}
	}
}

// saved lists the copies of certificates and keys, sorted.
func (n *node) saved(t *testing.T) []string {
	t.Helper()

	found, err := filepath.Glob(n.path("pve/priv/terraform-bootstrap/pve1-*"))
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// The script does not follow symlinks, because others may have write access to the directory.
func TestBootstrapDoesNotFollowSymlinks(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	n := newNode(t, "9.2")
	victim := n.path("victim")
	write(t, n.dir, "victim", []byte("mine"))
	for _, name := range []string{"proxmox-ca.pem", "proxmox.env"} {
		if err := os.Symlink(victim, filepath.Join(n.path("work"), name)); err != nil {
			t.Fatal(err)
		}
	}
	n.run(t, nil, "cert")
	if output, _, err := n.try(t, nil, "--env", "role", "seed", "token"); err == nil || !strings.Contains(output, "./proxmox.env was not created by this script") {
		t.Errorf("unmanaged symlink: got %v, want a name conflict\n%s", err, output)
	}
	if content, err := os.ReadFile(victim); err != nil || string(content) != "mine" {
		t.Errorf("the script wrote through a symlink: %q (%v)", content, err)
	}
	if output, _, err := n.try(t, []string{"BRIDGE=vmbr0'; id; '"}, "role"); err == nil || !strings.Contains(output, "invalid setting") {
		t.Errorf("setting with a shell command: got %v, want it rejected\n%s", err, output)
	}
}
