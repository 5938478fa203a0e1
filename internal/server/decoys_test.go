package server_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/server/decoys"
)

type object = protocol.Object

func newDecoysLab(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := protocol.NewLab(t, provider.New("test")(), "full", object{
		"vmid_range": object{"first": 20000, "last": 20099}, "template_range": object{"first": 9100, "last": 9109},
		"defaults": object{"node": "pve1", "storage": "local-lvm", "bridge": "vmbr0"},
	})
	lab.AddDecoys(t)
	return lab
}

// TestDecoysNameRealAttributes checks that each decoy points to an attribute and hides none, and that
// data sources have no decoys.
func TestDecoysNameRealAttributes(t *testing.T) {
	t.Parallel()
	schemas := newDecoysLab(t).Schemas
	count := 0
	for name, schema := range schemas.ResourceSchemas {
		count += checkDecoys(t, name, schema.Block.Attributes)
	}
	if count == 0 {
		t.Error("no resource has a decoy")
	}
	for name, schema := range schemas.DataSourceSchemas {
		if n := checkDecoys(t, name, schema.Block.Attributes); n > 0 {
			t.Errorf("the data source %s has %d decoys", name, n)
		}
	}
}

func checkDecoys(t *testing.T, at string, attributes []*tfprotov6.SchemaAttribute) (count int) {
	t.Helper()
	seen := map[string]bool{}
	for _, each := range attributes {
		if seen[each.Name] {
			t.Errorf("%s.%s is declared twice", at, each.Name)
		}
		seen[each.Name] = true
		if each.NestedType != nil {
			count += checkDecoys(t, at+"."+each.Name, each.NestedType.Attributes)
		}
		if decoys.Is(each.Description) {
			if count++; !canSet(attributes, strings.Split(each.Description, "`")[1]) {
				t.Errorf("%s.%s names an attribute that cannot be set: %s", at, each.Name, each.Description)
			}
		}
	}
	return count
}

func canSet(attributes []*tfprotov6.SchemaAttribute, path string) bool {
	name, rest, nested := strings.Cut(path, ".")
	return slices.ContainsFunc(attributes, func(each *tfprotov6.SchemaAttribute) bool {
		return each.Name == name && (each.Optional || each.Required) && !decoys.Is(each.Description) && (!nested || canSet(each.NestedType.Attributes, rest))
	})
}

func TestLostConditionIsAnError(t *testing.T) {
	t.Parallel()
	lab := newDecoysLab(t)
	group := func(rule object) object {
		rule["direction"], rule["action"], rule["source"] = "in", "ACCEPT", "10.0.0.1"
		return object{
			"scope": object{"security_group": "web"}, "foreign": true, "rules": []any{object{"direction": "in", "action": "DROP"}, rule},
		}
	}
	for name, instead := range map[string]string{
		"proto": "protocol", "dport": "destination_port", "sport": "source_port", "dest": "destination", "iface": "interface", "security_group": "action",
	} {
		for _, value := range []any{"22", protocol.Unknown} {
			planned, diagnostics := lab.Manage(t, "proxmox_firewall").Plan(t, group(object{name: value}))
			if diagnostics.Single(t, "rules[1]."+name, "use "+instead+" instead"); planned != nil {
				t.Errorf("%s = %v is accepted", name, value)
			}
		}
	}
	checkKeys(t, lab, false)
	for effect, rule := range map[string]object{
		"loses no condition": {"dest": ""}, "protocol is in effect": {"proto": "udp", "protocol": "tcp"}, "The rule is enabled": {"enable": "0"},
	} {
		saved := lab.Manage(t, "proxmox_firewall").Save(t, protocol.Step{Config: group(rule)})
		if saved.Planning.WantContains(t, effect); saved.Verb != protocol.Create {
			t.Errorf("%v is rejected: %s", rule, saved.Planning)
		}
	}
}

// TestDecoyHasNoEffect follows a VM with decoys, which never cause a diff of their own.
func TestDecoyHasNoEffect(t *testing.T) {
	t.Parallel()
	lab := newDecoysLab(t)
	checkKeys(t, lab, false)
	plain := object{"name": "web", "template": 9000, "power": "stopped", "network": object{"net0": object{"bridge": "vmbr0"}}}
	config := plain.With(t, `network["net0"].vlan_id`, "20")
	vm := lab.Manage(t, "proxmox_vm")
	vm.Run(t, protocol.Step{Config: config}).Planning.WantContains(t, `network["net0"].vlan_id`, "use vlan instead", "untagged")
	vm.Forget(t)
	vm.State.At(t, "network", "net0").Want(t, object{"vlan_id": "20", "vlan": nil, "tag": nil})
	for _, same := range []object{config, plain, plain.With(t, `network["net0"].tag`, "30")} {
		vm.WantSettled(t, protocol.Step{Config: same})
	}

	both := protocol.Step{Config: config.With(t, `network["net0"].vlan`, 21).With(t, `network["net0"].vlan_id`, "22"), Unknown: []string{`network["net0"].vlan_id`}}
	vm.Run(t, both).Planning.WantContains(t, "The value of vlan is in effect")
	vm.State.At(t, "network", "net0").Want(t, object{"vlan_id": "22", "vlan": 21.0})
	vm.WantSettled(t, both)

	imported, diagnostics := lab.Import(t, "proxmox_vm", "20000", nil)
	if imported == nil {
		t.Fatal(diagnostics)
	}
	imported.Generated(t).At(t, "network", "net0").Want(t, object{"vlan_id": nil, "vlan": 21.0})
	if listed, diagnostics := lab.List(t, "proxmox_vm", nil, 10, true); len(listed) != 1 {
		t.Errorf("%d VMs are listed: %s", len(listed), diagnostics)
	}
}

// TestCostOfDecoys limits the allocations that decoys add to the calls of a plan without changes.
func TestCostOfDecoys(t *testing.T) {
	lab := protocol.NewLab(t, provider.New("test")(), "full", object{"vmid_range": object{"first": 20000, "last": 20099}})
	allocations := func(name string) float64 {
		config := object{
			"name": name, "template": 9000, "node": "pve1", "power": "stopped", "agent": object{"enabled": true},
			"network": object{"net0": object{"bridge": "vmbr0"}}, "disks": object{"scsi0": object{"size_gib": 8}},
		}
		vm := lab.Manage(t, "proxmox_vm")
		vm.Run(t, protocol.Step{Config: config})
		round := vm.Round(t, config)
		return testing.AllocsPerRun(3, func() {
			protocol.Must(t, errors.Join(round.Validate(t.Context()), round.Upgrade(t.Context()), round.Read(t.Context()), round.Plan(t.Context())))
		})
	}
	without := allocations("a")
	lab.AddDecoys(t)
	with := allocations("b")
	t.Logf("%.0f allocations with decoys, %.0f without", with, without)
	if with > without*1.15 {
		t.Errorf("decoys raise the allocations from %.0f to %.0f", without, with)
	}
}

func TestUnsetValuesGetTheHint(t *testing.T) {
	t.Parallel()
	lab := newDecoysLab(t)
	for hint, config := range map[string]object{
		"0 does not mean unset":  {"name": "web", "vmid": 0},
		"-1 does not mean unset": {"name": "web", "network": object{"net0": object{"vlan": -1}}},
		`"" does not mean unset`: {"name": "web", "storage": ""},
	} {
		_, diagnostics := lab.Manage(t, "proxmox_vm").Plan(t, config)
		diagnostics.Single(t, hint, "set it to null")
	}
	for _, config := range []object{{"name": ""}, {"name": "web", "vmid": 7}} {
		if _, diagnostics := lab.Manage(t, "proxmox_vm").Plan(t, config); len(diagnostics.Errors()) == 0 || diagnostics.Contains("does not mean unset") {
			t.Errorf("%v: %s", config, diagnostics)
		}
	}
}
