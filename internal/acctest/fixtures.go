package acctest

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/scripts"
)

// Own replaces each "acc-" in a name or configuration with a prefix that no other test has, such as
// "acc-20000-". Pools, users, groups, roles, USB mappings and empty security groups with that prefix
// are swept after the test.
func (target *Target) Own(text string) string {
	return strings.ReplaceAll(text, "acc-", fmt.Sprintf("acc-%d-", target.First))
}

// call sends a change that has to succeed. Clean-ups may use it too.
func (target *Target) call(t *testing.T, method, path string, params byhand.Params) {
	t.Helper()
	if err := target.Hand.Call(context.Background(), method, path, params, nil); err != nil {
		t.Fatalf("%s %s: %v", method, path, err)
	}
}

// NewUser creates a user without privileges, and returns its ID.
func (target *Target) NewUser(t *testing.T) string {
	t.Helper()
	user := target.Own("acc-user@pve")
	target.call(t, http.MethodPost, "/access/users", byhand.Params{"userid": user})

	return user
}

// WithBootstrapToken returns the target with a new token, and that token's pool. The token and its
// user have what the bootstrap script grants for the target's template, storages and bridges, and for
// the settings in more.
func (target *Target) WithBootstrapToken(t *testing.T, more scripts.Settings) (limited *Target, pool string) {
	t.Helper()
	user, pool, facts := target.NewUser(t), target.Own("acc-pool"), target.Facts(t)
	target.call(t, http.MethodPost, "/pools", byhand.Params{"poolid": pool})
	var token struct {
		ID    string `json:"full-tokenid"`
		Value string `json:"value"`
	}
	Must(t, target.Hand.Call(t.Context(), http.MethodPost, "/access/users/"+user+"/token/least", byhand.Params{"privsep": 1}, &token))

	settings := scripts.Settings{
		"POOL": pool, "TEMPLATE_VMID": strconv.Itoa(target.Template), "zone": "localnetwork", "BRIDGE": strings.Join(facts.Bridges, " "),
		"STORAGES": target.Translate("local-lvm shared-nfs ") + facts.Storage, "READ_STORAGES": "local", "SEED_STORAGE": target.SeedStorage(t),
	}
	maps.Copy(settings, more)
	created := map[string]bool{}
	for _, grant := range scripts.Grants("token", target.Release(t), settings) {
		role := grant.Role
		if grant.Privileges != nil {
			if role = target.Own("acc-" + role); !created[role] {
				target.call(t, http.MethodPost, "/access/roles", byhand.Params{"roleid": role, "privs": strings.Join(grant.Privileges, ",")})
				created[role] = true
			}
		}
		entry := byhand.Params{"path": grant.Path, "roles": role, "users": user, "tokens": token.ID, "propagate": 0}
		if grant.Propagate {
			entry["propagate"] = 1
		}
		target.call(t, http.MethodPut, "/access/acl", entry)
	}
	limited = new(*target)
	limited.TokenID, limited.TokenSecret = token.ID, token.Value

	return limited, pool
}

// CopyTemplate creates a template that is a full clone of the target's. [Target.Narrowed] gives a VMID for it.
func (target *Target) CopyTemplate(t *testing.T, vmid int, name string) {
	t.Helper()
	Must(t, target.Hand.Clone(t.Context(), target.Template, vmid, name, nil))
	target.convert(t, vmid)
}

// BlankTemplate creates a template with an empty disk. On a real node, its clones never boot.
func (target *Target) BlankTemplate(t *testing.T, vmid int) {
	t.Helper()
	Must(t, target.Hand.CreateVM(t.Context(), target.Node, vmid, byhand.Params{
		"name": "acc-blank", "memory": 512, "agent": 1, "scsi0": target.Translate("local-lvm:1"), "boot": "order=scsi0", "net0": "virtio,bridge=vmbr0",
	}))
	target.convert(t, vmid)
}

func (target *Target) convert(t *testing.T, vmid int) {
	t.Helper()
	node, err := target.Hand.Node(t.Context(), vmid)
	Must(t, err)
	Must(t, target.Hand.Task(t.Context(), http.MethodPost, fmt.Sprintf("/nodes/%s/qemu/%d/template", node, vmid), nil))
}

// BackUp backs up a guest of the target's node to the storage local, and returns the backup's volume
// ID. The backup is deleted after the test.
func (target *Target) BackUp(t *testing.T, vmid int) string {
	t.Helper()
	before := target.DeleteNewBackups(t, vmid)
	if len(before) > 0 {
		time.Sleep(time.Second) // A backup is named after its second.
	}
	Must(t, target.Hand.Task(t.Context(), http.MethodPost, "/nodes/"+target.Node+"/vzdump",
		byhand.Params{"vmid": vmid, "storage": "local", "compress": "zstd", "prune-backups": "keep-all=1"}))
	made := target.backupsExcept(t, vmid, before)
	if len(made) != 1 {
		t.Fatalf("guest %d has the new backups %v, want exactly one", vmid, made)
	}

	return made[0]
}

// DeleteNewBackups deletes, after the test, the backups that a guest gets on the storage local from
// now on. It returns those that exist already.
func (target *Target) DeleteNewBackups(t *testing.T, vmid int) (before []string) {
	t.Helper()
	target.NeedContent(t, "local", "backup")
	before = target.backupsExcept(t, vmid, nil)
	t.Cleanup(func() {
		for _, backup := range target.backupsExcept(t, vmid, before) {
			Must(t, target.Hand.Task(context.Background(), http.MethodDelete, target.localContent()+"/"+url.PathEscape(backup), nil))
		}
	})

	return before
}

func (target *Target) localContent() string {
	return "/nodes/" + target.Node + "/storage/local/content"
}

func (target *Target) backupsExcept(t *testing.T, vmid int, known []string) (volids []string) {
	t.Helper()
	var listed []struct{ VolID string }
	Must(t, target.Hand.List(context.Background(), target.localContent(), byhand.Params{"content": "backup", "vmid": vmid}, &listed))
	for _, backup := range listed {
		if !slices.Contains(known, backup.VolID) {
			volids = append(volids, backup.VolID)
		}
	}

	return volids
}

// DestroyAfterwards destroys a workspace's resources after a test on a real node. Use it for what is
// not swept, such as seeds and images.
func (target *Target) DestroyAfterwards(t *testing.T, workspace *cli.Workspace) {
	t.Helper()
	if target.Lab != nil {
		return
	}
	t.Cleanup(func() {
		workspace.RunAsPlugin() // The provider in this process ends with the test.
		Must(t, workspace.Write(target.ProviderWithTemplates()))
		MustRun(t, workspace, "destroy", "-auto-approve")
	})
}
