package main

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/convert"
)

const bpgRoot = `-- from bpg/proxmox
== provider
-- old
terraform {
  required_providers {
    proxmox = { source = "bpg/proxmox" }
  }
}
variable "endpoint" {}
variable "token" {}
provider "proxmox" {
  endpoint  = var.endpoint
  api_token = var.token
  insecure  = true
}
`

// ofWorkspace has the objects of the workspace NAME, whose node is NODE.
const ofWorkspace = bpgRoot + `== main
-- cluster
POST /cluster/firewall/groups group=NAME-web
POST /cluster/firewall/groups/NAME-web type=in&action=ACCEPT&proto=tcp&dport=443&enable=1
POST /access/groups groupid=acc-NAME-0
POST /access/groups groupid=acc-NAME-inner
PUT /access/acl path=/vms&roles=PVEAuditor&groups=acc-NAME-0,acc-NAME-inner&propagate=0
PUT /nodes/NODE/firewall/options enable=0
-- state
@@cluster_firewall_security_group.web {"id": "NAME-web", "name": "NAME-web"}
@@group.team[0] {"id": "acc-NAME-0", "group_id": "acc-NAME-0", "acl": [{"path": "/vms", "role_id": "PVEAuditor"}]}
@@node_firewall.own["NODE"] {"id": "NODE", "node_name": "NODE"}
module.m["NAME-m"].@@group.inner {"id": "acc-NAME-inner", "group_id": "acc-NAME-inner", "acl": [{"path": "/vms", "role_id": "PVEAuditor"}]}
-- old
resource "@@cluster_firewall_security_group" "web" {
  name = "${terraform.workspace}-web"
  rule {
    type   = "in"
    action = "ACCEPT"
    proto  = "tcp"
    dport  = "443"
  }
}
resource "@@group" "team" {
  count    = 1
  group_id = "acc-${terraform.workspace}-${count.index}"
  acl {
    path    = "/vms"
    role_id = "PVEAuditor"
  }
}
resource "@@node_firewall" "own" {
  for_each  = toset([terraform.workspace == "prod" ? "pve1" : "pve2"])
  node_name = each.key
  enabled   = false
}
module "m" {
  source   = "./m"
  for_each = toset(["${terraform.workspace}-m"])
}
-- in m/main.tf
-- old
terraform {
  required_providers {
    proxmox = { source = "bpg/proxmox" }
  }
}
resource "@@group" "inner" {
  group_id = "acc-${terraform.workspace}-inner"
  acl {
    path    = "/vms"
    role_id = "PVEAuditor"
  }
}
`

func TestAccEachWorkspaceTakesOverItsOwnObjects(t *testing.T) {
	target := acctest.WithFirewall(t)
	target.NeedNodes(t, 2)
	prod := target.Own(target.Translate(strings.NewReplacer("NAME", "prod", "NODE", "pve1").Replace(ofWorkspace)))
	asTest := strings.NewReplacer("prod-", "test-", target.Node, target.Translate("pve2"))
	fixture := parseScript(prod).fixture(t)
	buildCluster(t, target.Hand, filepath.Join(fixture, "cluster.txt"))
	buildCluster(t, target.Hand, filepath.Join(parseScript(asTest.Replace(prod)).fixture(t), "cluster.txt"))
	workspace := oldWorkspace(t, target, fixture)
	at := func(name string) string { return filepath.Join(workspace.Dir(), name) }
	state := readText(t, at("terraform.tfstate"))
	writeText(t, at("terraform.tfstate.d/prod/terraform.tfstate"), state)
	writeText(t, at("terraform.tfstate.d/test/terraform.tfstate"), asTest.Replace(state))
	calls := len(target.Proxy.Calls())

	const switched = "4 imported, 0 added, 0 changed, 0 destroyed"
	follow(t, workspace, "terraform workspace select prod\nterraform state pull > before.json\npveconvert -state before.json -write .")
	acctest.OutputContains(t, follow(t, workspace, "terraform apply"), switched)

	// The root module cannot compute the id of the module's entry, which has another address in each workspace.
	follow(t, workspace, "terraform workspace select test")
	if output, err := workspace.Run(t.Context(), "plan"); err == nil || !strings.Contains(output, "Add each workspace's own id") {
		t.Fatalf("the plan ends with %v:\n%s", err, output)
	}
	writeText(t, at(convert.HandoverFile), strings.Replace(readText(t, at(convert.HandoverFile)), `"prod" =`, `test = [], prod =`, 1)+target.Own(`
import {
  for_each = toset({ test = ["@acc-test-inner:PVEAuditor:/vms"], prod = [] }[terraform.workspace])
  to       = module.m["test-m"].proxmox_acl.inner
  id       = each.value
}
`))
	acctest.OutputContains(t, follow(t, workspace, "terraform apply"), switched)
	acctest.EmptyPlan(t, workspace)
	for _, call := range target.Proxy.Calls()[calls:] {
		if call.Method != http.MethodGet {
			t.Errorf("the switch called %s", call)
		}
	}
}

const countedBySecret = bpgRoot + `== main
-- cluster
POST /access/groups groupid=acc-static
POST /access/groups groupid=acc-dynamic
PUT /access/acl path=/vms&roles=PVEAuditor&groups=acc-static,acc-dynamic&propagate=0
PUT /nodes/pve1/firewall/options enable=0
-- state
@@group.static[0] {"id": "acc-static", "group_id": "acc-static", "acl": [{"path": "/vms", "role_id": "PVEAuditor"}]}
@@group.dynamic[0] {"id": "acc-dynamic", "group_id": "acc-dynamic", "acl": [{"path": "/vms", "role_id": "PVEAuditor"}]}
@@node_firewall.on[0] {"id": "pve1", "node_name": "pve1"}
-- old
variable "secret" {
  default   = "x"
  sensitive = true
}
resource "@@group" "static" {
  count    = var.secret != "" ? 1 : 0
  group_id = "acc-static"
  acl {
    path    = "/vms"
    role_id = "PVEAuditor"
  }
}
resource "@@group" "dynamic" {
  count    = var.secret != "" ? 1 : 0
  group_id = "acc-dynamic"
  dynamic "acl" {
    for_each = ["/vms"]
    content {
      path    = acl.value
      role_id = "PVEAuditor"
    }
  }
}
resource "@@node_firewall" "on" {
  count     = var.secret != "" ? 1 : 0
  node_name = "pve1"
  enabled   = false
}
resource "@@node_firewall" "off" {
  count     = var.secret == "" ? 1 : 0
  node_name = "pve2"
  enabled   = false
}
`

func TestAccResourcesWithASensitiveCountAreImported(t *testing.T) {
	target := acctest.WithFirewall(t)
	fixture := parseScript(target.Own(target.Translate(countedBySecret))).fixture(t)
	buildCluster(t, target.Hand, filepath.Join(fixture, "cluster.txt"))
	workspace := oldWorkspace(t, target, fixture)
	follow(t, workspace, "terraform state pull > before.json\npveconvert -state before.json -write .")
	acctest.OutputContains(t, follow(t, workspace, "terraform apply"), "3 imported, 0 added, 0 changed, 0 destroyed")
	acctest.EmptyPlan(t, workspace)
}

const teams = bpgRoot + `== main
-- cluster
POST /cluster/firewall/groups group=acc-dev
-- state
@@cluster_firewall_security_group.team["acc-dev"] {"id": "acc-dev", "name": "acc-dev"}
-- old
variable "teams" { default = ["acc-dev", "acc-ops"] }
resource "@@cluster_firewall_security_group" "team" {
  for_each = toset(var.teams)
  name     = each.key
}
`

func TestAccNewInstanceIsLeftOutOfItsImportBlock(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	fixture := parseScript(target.Own(teams)).fixture(t)
	buildCluster(t, target.Hand, filepath.Join(fixture, "cluster.txt"))
	workspace := oldWorkspace(t, target, fixture)
	follow(t, workspace, "terraform state pull > before.json\npveconvert -state before.json -write .")

	const failure = "Cannot import"
	if output, err := workspace.Run(t.Context(), "plan"); err == nil || !strings.Contains(output, failure) {
		t.Fatalf("the plan ends with %v:\n%s", err, output)
	}
	file := filepath.Join(workspace.Dir(), convert.HandoverFile)
	acctest.OutputContains(t, readText(t, file), failure)
	writeText(t, file, strings.Replace(readText(t, file), "toset(var.teams)", target.Own(`{ for key, value in toset(var.teams) : key => value if key != "acc-ops" }`), 1))
	acctest.OutputContains(t, follow(t, workspace, "terraform apply"), "1 imported, 1 added, 0 changed, 0 destroyed")
	acctest.EmptyPlan(t, workspace)
}

const groupWithSet = bpgRoot + `== main
-- old
resource "@@firewall_ipset" "office" {
  name = "office"
  cidr { name = "10.1.0.0/24" }
}
resource "@@cluster_firewall_security_group" "ssh" {
  name = "ssh"
  rule {
    type   = "in"
    action = "ACCEPT"
    source = "+${@@firewall_ipset.office.name}"
    proto  = "tcp"
    dport  = "22"
  }
}
`

func TestAccConvertedGroupFollowsItsSet(t *testing.T) {
	target := acctest.WithFirewall(t)
	workspace := oldWorkspace(t, target, parseScript(groupWithSet).fixture(t))
	follow(t, workspace, "pveconvert -write .\nterraform apply")
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	for _, list := range []string{"ipset", "groups"} {
		var left []any
		if acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/cluster/firewall/"+list, nil, &left)); len(left) > 0 {
			t.Errorf("the destroy leaves %v", left)
		}
	}
}
