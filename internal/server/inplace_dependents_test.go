package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// unknownName makes local.name unknown whenever the name or the revision changes.
const unknownName = `
resource "terraform_data" "name" {
  input = { name = %q, revision = %d }
}

locals {
  name = terraform_data.name.output.name
}
`

// family is an object that is named by local.name, with its dependents. Each of the lists shows that name.
type family struct {
	config string
	lists  []string
	// mayStay is set if the name can also turn out unchanged.
	mayStay bool
}

var families = map[string]family{
	"a user and a role with one grant": {mayStay: true, lists: []string{"/access/users", "/access/roles", "/access/acl"}, config: `
resource "proxmox_role" "role" {
  name       = local.name
  privileges = ["VM.Audit"]
}

resource "proxmox_user" "user" {
  user_id    = "${local.name}@pve"
  depends_on = [proxmox_role.role]
}

resource "proxmox_acl" "grant" {
  principal = proxmox_user.user.user_id
  role      = proxmox_role.role.name
  path      = "/vms"
}`},
	"a pool with a guest": {lists: []string{"/pools", "/cluster/resources"}, config: `
resource "proxmox_pool" "pool" {
  name = local.name
  lifecycle { create_before_destroy = true }
}

resource "proxmox_vm" "member" {
  name     = "member"
  template = 9000
  power    = "stopped"
  pool     = proxmox_pool.pool.name
}`},
	"a pool with a pool, a storage and a grant": {mayStay: true, lists: []string{"/pools", "/access/acl"}, config: `
resource "proxmox_pool" "pool" {
  name = local.name
}

resource "proxmox_pool" "nested" {
  name = "${proxmox_pool.pool.name}/web"
}

resource "proxmox_pool_storage" "member" {
  pool    = proxmox_pool.pool.name
  storage = "local"
}

resource "proxmox_group" "team" {
  name = "acc-team"
}

resource "proxmox_acl" "grant" {
  principal = "@${proxmox_group.team.name}"
  role      = "PVEAuditor"
  path      = "/pool/${proxmox_pool.pool.name}"
}`},
}

var vnetWithSubnet = family{mayStay: true, lists: []string{"/cluster/sdn/vnets"}, config: `
resource "proxmox_sdn_apply" "last" {}

resource "proxmox_sdn_zone" "zone" {
  name       = "lab"
  vlan       = { bridge = "vmbr0" }
  depends_on = [proxmox_sdn_apply.last]
}

resource "proxmox_sdn_vnet" "vnet" {
  name = local.name
  zone = proxmox_sdn_zone.zone.name
  tag  = 20
}

resource "proxmox_sdn_subnet" "subnet" {
  vnet = proxmox_sdn_vnet.vnet.name
  cidr = "10.5.0.0/24"
}

resource "proxmox_sdn_apply" "all" {
  triggers = [proxmox_sdn_zone.zone, proxmox_sdn_vnet.vnet, proxmox_sdn_subnet.subnet]
}`}

var securityGroupInUse = family{lists: []string{"/cluster/firewall/groups", "/nodes/pve1/firewall/rules"}, config: `
resource "proxmox_firewall" "group" {
  scope   = { security_group = local.name }
  foreign = true
  rules   = [{ direction = "in", action = "DROP", source = "10.1.1.1" }]
  lifecycle { create_before_destroy = true }
}

resource "proxmox_firewall" "node" {
  scope   = { node = "pve1" }
  foreign = true
  rules   = [{ direction = "group", action = proxmox_firewall.group.scope.security_group }]
}`}

func TestAccUnknownNameWithDependentsIsOneApply(t *testing.T) {
	t.Parallel()
	for name, family := range families {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := acctest.New(t)
			family.rename(t, target, target.Own("acc-"))
		})
	}
}

func TestAccUnknownNameOfAVNetIsOneApply(t *testing.T) {
	vnetWithSubnet.rename(t, acctest.WithSDN(t), "") // The name of a VNet has at most eight characters.
}

func TestAccUnknownNameOfASecurityGroupIsOneApply(t *testing.T) {
	securityGroupInUse.rename(t, acctest.WithFirewall(t), "acc-")
}

func (f family) rename(t *testing.T, target *acctest.Target, prefix string) {
	t.Helper()
	workspace := target.Workspace(t)
	apply := func(name string, revision int) {
		t.Helper()
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(unknownName, prefix+name, revision)+target.Own(f.config)))
		if output := acctest.MustRun(t, workspace, "apply", "-auto-approve"); strings.Contains(acctest.Unwrap(output), "has deleted these ACL entries") {
			t.Errorf("the apply reports an ACL entry that it restores:\n%s", output)
		}
	}
	wantRenamed := func() {
		t.Helper()
		acctest.EmptyPlan(t, workspace)
		for _, path := range f.lists {
			var list any
			acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, target.Translate(path), nil, &list))
			if text := fmt.Sprint(list); strings.Contains(text, prefix+"oldname") || !strings.Contains(text, prefix+"newname") {
				t.Errorf("%s has the old name, or lacks the new one: %s", path, text)
			}
		}
	}
	apply("oldname", 1)
	apply("newname", 1)
	wantRenamed()
	if f.mayStay {
		apply("newname", 2)
		wantRenamed()
	}
}

// TestEntryThatAnEarlierDeletionTookIsNotNew has an ACL entry that no resource manages.
func TestEntryThatAnEarlierDeletionTookIsNotNew(t *testing.T) {
	t.Parallel()
	lab := newInPlaceLab(t)
	config := o{"name": "one", "privileges": []any{"VM.Audit"}}
	role, user := created(t, lab, "proxmox_role", config), created(t, lab, "proxmox_user", o{"user_id": "bob@pve"})
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/access/acl", byhand.Params{"path": "/vms", "roles": "one", "users": "bob@pve"}, nil))

	lab.NextRun(t)
	plans := []*protocol.Saved{
		role.Save(t, protocol.Step{Config: config.With(t, "name", "two"), Unknown: []string{"name"}}),
		user.Save(t, protocol.Step{Config: o{"user_id": "rob@pve"}, Unknown: []string{"user_id"}}),
	}
	lab.Restart(t)
	for _, saved := range plans {
		if said := saved.Apply(t).Errors(); len(said) != 0 {
			t.Error(said)
		}
	}
	if exists(t, lab, "/access/users/bob@pve") || !exists(t, lab, "/access/users/rob@pve") {
		t.Error("the user is not renamed")
	}
}

func TestPoolKeepsItsReplacement(t *testing.T) {
	t.Parallel()
	pool := created(t, newInPlaceLab(t), "proxmox_pool", o{"name": "web"})
	saved := pool.Run(t, protocol.Step{Config: o{"name": "web"}, Unknown: []string{"name"}})
	if saved.Planning.Single(t, "An unknown value forces replacement", "name", "-target"); saved.Verb != protocol.Replace {
		t.Errorf("the plan is %s", saved.Verb)
	}
}
