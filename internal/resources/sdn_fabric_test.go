package resources_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const fabricKind, memberKind, membersPath = "proxmox_sdn_fabric", "proxmox_sdn_fabric_node", "/cluster/sdn/fabrics/node/"

func TestInvalidFabricsFailThePlan(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.Post(t, lab, objecttest.FabricsPath, byhand.Params{"id": "spine", "protocol": "ospf", "area": "0", "ip_prefix": "10.2.0.0/24"})
	member := func(change o) o {
		return objecttest.With(o{"fabric": "spine", "node": "pve1", "ipv4_address": "10.2.0.1"}, change)
	}
	for _, each := range []struct {
		kind   string
		config o
		says   string
	}{
		{"fabric", o{"name": "mesh", "openfabric": o{}}, "needs a prefix"},
		{"fabric", o{"name": "mesh", "ospf": o{"area": "1"}, "ipv4_prefix": "10.1.0.0/24", "ipv6_prefix": "fd00::/64"}, "OSPF has no IPv6"},
		{"fabric", o{"name": "mesh", "ospf": o{"area": "4294967296"}, "ipv4_prefix": "10.1.0.0/24"}, "32-bit number"},
		{"fabric_node", member(o{"ipv4_address": nil}), "needs an address"},
		{"fabric_node", member(o{"ipv4_address": "10.3.0.1"}), "has the prefix 10.2.0.0/24"},
		{"fabric_node", member(o{"ipv6_address": "fd00::1"}), "has no ipv6_prefix"},
		{"fabric_node", member(o{"interfaces": []any{o{"name": "eth1", "hello_multiplier": 3}}}), "uses OSPF"},
		{"fabric_node", member(o{"interfaces": []any{o{"name": "eth1"}, o{"name": "eth1", "ipv4_address": "10.9.0.0/31"}}}), "listed twice"},
		{"zone", o{"name": "over", "vxlan": o{}}, "exactly one of peers and fabric"},
		{"controller", o{"name": "evpn", "evpn": o{"asn": 1, "fabric": "spine", "peers": []any{"192.0.2.1"}}}, "exactly one of peers and fabric"},
	} {
		objecttest.PlanOf(t, lab, lab.Manage(t, "proxmox_sdn_"+each.kind), each.config).Errors().WantContains(t, each.says)
	}
	old := objecttest.LabOf(t, "8.4")
	objecttest.PlanOf(t, old, old.Manage(t, fabricKind), objecttest.FabricCourse.Config).Errors().Single(t, "needs Proxmox VE 9")
	objecttest.PlanOf(t, old, old.Manage(t, objecttest.ZoneCourse.Kind), o{"name": "over", "vxlan": o{"fabric": "spine"}}).Errors().Single(t, "needs Proxmox VE 9")
}

func TestSpellingsOfFabricAddresses(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	for _, each := range []struct {
		kind   string
		config o
	}{
		{fabricKind, o{"name": "mesh", "openfabric": o{}, "ipv4_prefix": "10.1.0.9/24", "ipv6_prefix": "FD00:0::1/64"}},
		{memberKind, o{"fabric": "mesh", "node": "pve1", "ipv4_address": "10.1.0.1", "ipv6_address": "FD00:0::01", "interfaces": []any{}}},
	} {
		objecttest.WantSettled(t, lab, objecttest.Created(t, lab, each.kind, each.config), each.config)
	}
}

func TestFabricInUse(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	fabric := objecttest.Created(t, lab, fabricKind, objecttest.FabricCourse.Config)
	zone := objecttest.Created(t, lab, objecttest.ZoneCourse.Kind, o{"name": "over", "vxlan": o{"fabric": "mesh"}})
	controller := objecttest.Created(t, lab, objecttest.ControllerCourse.Kind, o{"name": "evpn", "evpn": o{"asn": 1, "fabric": "mesh"}})
	fabric.Apply(t, nil).Errors().Single(t, "it is in use", "used by SDN zone over, SDN controller evpn", "peers instead of fabric")

	objecttest.Settle(t, lab, zone, o{"name": "over", "vxlan": o{"peers": []any{"192.0.2.1"}}})
	objecttest.Settle(t, lab, controller, o{"name": "evpn", "evpn": o{"asn": 1, "peers": []any{"192.0.2.1"}}})
	lab.NextRun(t)
	destroy := fabric.Save(t, protocol.Step{})
	objecttest.Post(t, lab, membersPath+"mesh", byhand.Params{"node_id": "pve2", "protocol": "openfabric", "ip": "10.255.0.2"})
	destroy.Apply(t).Single(t, "changed since the plan", "fabric node mesh/pve2")
	objecttest.PlanOf(t, lab, fabric, nil).Single(t, "also removes its nodes", "mesh/pve2")
	if failed := fabric.Apply(t, nil).Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
}

func TestNodeMovesToAnotherFabric(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.PlugFabricCards(t, lab)
	objecttest.Created(t, lab, fabricKind, objecttest.FabricCourse.Config)
	objecttest.Created(t, lab, fabricKind, o{"name": "spine", "ipv4_prefix": "10.2.0.0/24", "ospf": o{"area": "0"}})
	member := objecttest.Created(t, lab, memberKind, objecttest.FabricNodeCourse.Config)
	moved := objecttest.With(objecttest.FabricNodeCourse.Config, o{"fabric": "spine", "ipv4_address": "10.2.0.1"})
	lab.NextRun(t)
	saved := member.Save(t, protocol.Step{Config: moved})
	lab.Elsewhere(t)
	if said := saved.Apply(t); len(said) != 0 {
		t.Fatal(said)
	}
	objecttest.WantSettled(t, lab, member, moved)
	if nodes, _ := objecttest.StoredObject(t, lab, "/cluster/sdn/fabrics/all")["nodes"].([]any); len(nodes) != 1 || !strings.Contains(fmt.Sprint(nodes), "protocol:ospf") {
		t.Errorf("the nodes of all fabrics are %v", nodes)
	}
}

func TestHiddenFabricNodeIsNotGone(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.PlugFabricCards(t, lab)
	objecttest.Created(t, lab, fabricKind, objecttest.FabricCourse.Config)
	member := objecttest.Created(t, lab, memberKind, objecttest.FabricNodeCourse.Config)
	lab.Restrict(t, map[string]string{"/sdn/fabrics": "SDN.Audit"})
	if member.Refresh(t); member.State == nil {
		t.Error("a node that the token cannot see counts as removed")
	}
}

var dualStack = o{"name": "mesh", "openfabric": o{}, "ipv4_prefix": "10.255.0.0/24", "ipv6_prefix": "fd00::/64"}

func TestFabricPrefixIsRemoved(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	fabric, ipv4Only := objecttest.Created(t, lab, fabricKind, dualStack), objecttest.With(dualStack, o{"ipv6_prefix": nil})
	member := objecttest.Created(t, lab, memberKind, o{"fabric": "mesh", "node": "pve1", "ipv4_address": "10.255.0.1", "ipv6_address": "fd00::1"})
	fabric.Apply(t, ipv4Only).Errors().Single(t, "replace_triggered_by")
	objecttest.Settle(t, lab, member, nil)
	objecttest.Settle(t, lab, fabric, ipv4Only)
	if stored := objecttest.StoredObject(t, lab, objecttest.FabricsPath+"/mesh"); stored["ip6_prefix"] != nil {
		t.Errorf("the fabric is %v", stored)
	}

	objecttest.Settle(t, lab, fabric, dualStack)
	objecttest.WantSettled(t, lab, objecttest.ImportInNextRun(t, lab, fabricKind, "mesh"), ipv4Only)
	objecttest.Created(t, lab, objecttest.ZoneCourse.Kind, o{"name": "over", "vxlan": o{"fabric": "mesh"}})
	objecttest.PlanOf(t, lab, fabric, objecttest.With(dualStack, o{"ipv4_prefix": nil})).Single(t, "lose their peers", "over")
}

func TestFabricPrefixStaysBefore93(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.2")
	fabric, ipv4Only := objecttest.Created(t, lab, fabricKind, dualStack), objecttest.With(dualStack, o{"ipv6_prefix": nil})
	fabric.Apply(t, ipv4Only).Warnings().WantContains(t, "keeps its value", "Proxmox VE 9.3")
	objecttest.WantSettled(t, lab, fabric, ipv4Only)
}

func TestTyposOfAFabricNodeWarn(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.PlugFabricCards(t, lab)
	objecttest.Created(t, lab, fabricKind, objecttest.FabricCourse.Config)
	member, config := lab.Manage(t, memberKind), objecttest.FabricNodeCourse.Config
	linked := func(name string) o { return objecttest.With(config, o{"interfaces": []any{o{"name": name}}}) }
	objecttest.PlanOf(t, lab, member, objecttest.With(config, o{"node": "pve7"})).Single(t, "not in the cluster", "pve7", "pve1, pve2, pve3")
	objecttest.PlanOf(t, lab, member, linked("ens99")).Single(t, "pve1 has no interface ens99", "eth1")
	lab.NextRun(t)
	objecttest.Settle(t, lab, member, linked("eth1.20"))

	bond := o{"node": "pve1", "name": "bond0", "bond": o{"slaves": []any{"eth2"}}}
	objecttest.PlanOf(t, lab, lab.Manage(t, objecttest.NetworkCourse.Kind), bond)
	if _, said := member.Plan(t, linked("bond0")); len(said) != 0 {
		t.Errorf("the run creates the interface, but the plan says %s", said)
	}
}

// TestAccFabric_renumber follows the advice of the plan's warnings, and checks what is applied.
func TestAccFabric_renumber(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "a node needs FRR and the spare interface eth1")
	workspace := target.Workspace(t)
	write := func(protocol, network string) {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_sdn_fabric" "mesh" {
  name        = "mesh"
  ipv4_prefix = "%[2]s.0/24"
  %[1]s
}
resource "proxmox_sdn_fabric_node" "pve1" {
  fabric       = proxmox_sdn_fabric.mesh.name
  node         = "pve1"
  ipv4_address = "%[2]s.1"
  interfaces   = [{ name = "eth1" }]
  lifecycle { replace_triggered_by = [proxmox_sdn_fabric.mesh] }
}
resource "proxmox_sdn_apply" "all" {
  triggers = [proxmox_sdn_fabric.mesh, proxmox_sdn_fabric_node.pve1]
}
`, protocol, network)))
	}
	for _, step := range []struct{ protocol, network, says string }{
		{"openfabric = {}", "10.1.0", "3 added"},
		{"openfabric = {}", "10.2.0", "1 destroyed"},
		{`ospf = { area = "0" }`, "10.2.0", "also removes its nodes"},
	} {
		write(step.protocol, step.network)
		if output := acctest.MustRun(t, workspace, "apply", "-auto-approve"); !strings.Contains(output, step.says) || strings.Contains(output, "pending SDN changes") {
			t.Errorf("want %q, and no changes of others:\n%s", step.says, output)
		}
		var running []o
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, membersPath+"mesh", byhand.Params{"running": 1}, &running))
		if len(running) != 1 || running[0]["ip"] != step.network+".1" || !strings.HasPrefix(step.protocol, fmt.Sprint(running[0]["protocol"])) {
			t.Errorf("after %v, the applied nodes are %v", step, running)
		}
	}
	acctest.EmptyPlan(t, workspace)
}
