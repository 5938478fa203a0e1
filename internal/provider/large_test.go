package provider

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// smallSets are the sets that stay with the framework, because they have a few dozen elements at most.
var smallSets = []string{
	"action.proxmox_fence.nics", "resource.proxmox_fence_action.nics",
	"data.proxmox_node.storages.content_types", "data.proxmox_nodes.nodes.storages.content_types", "data.proxmox_storage.content_types",
	"data.proxmox_template.tags", "data.proxmox_template.with_tags",
	"provider.ignore_checks",
	"resource.proxmox_connection.capabilities", "resource.proxmox_connection.storage_classes.content", "resource.proxmox_connection.templates",
}

func setsIn(at string, typ tftypes.Type) (paths []string) {
	switch typ := typ.(type) {
	case tftypes.Set:
		return []string{at}
	case tftypes.List:
		return setsIn(at, typ.ElementType)
	case tftypes.Map:
		return setsIn(at, typ.ElementType)
	case tftypes.Object:
		for name, each := range typ.AttributeTypes {
			paths = append(paths, setsIn(at+"."+name, each)...)
		}
	}
	return paths
}

// TestLargeSetsArePacked walks the whole schema, because the framework takes quadratic time for each set that it sees.
func TestLargeSetsArePacked(t *testing.T) {
	t.Parallel()

	all, err := providerserver.NewProtocol6(New("test")())().GetProviderSchema(t.Context(), &tfprotov6.GetProviderSchemaRequest{})
	protocol.Must(t, err)
	actions := map[string]*tfprotov6.Schema{}
	for name, action := range all.ActionSchemas {
		actions[name] = action.Schema
	}
	found := setsIn("provider", all.Provider.ValueType())
	for block, schemas := range map[string]map[string]*tfprotov6.Schema{
		"resource": all.ResourceSchemas, "data": all.DataSourceSchemas, "ephemeral": all.EphemeralResourceSchemas, "list": all.ListResourceSchemas, "action": actions,
	} {
		for name, schema := range schemas {
			if schemas[name+"_packed"] == nil {
				found = append(found, setsIn(block+"."+name, schema.ValueType())...)
			}
		}
	}
	for name, function := range all.Functions {
		for _, parameter := range function.Parameters {
			found = append(found, setsIn("function."+name, parameter.Type)...)
		}
		found = append(found, setsIn("function."+name, function.Return.Type)...)
	}
	if slices.Sort(found); !slices.Equal(found, slices.Sorted(slices.Values(smallSets))) {
		t.Errorf("these sets are not packed; pack the type of a new one, or use a list:\n%s", strings.Join(found, "\n"))
	}
}

func numberedTexts(n int, text func(i int) string) []any {
	all := make([]any, n)
	for i := range all {
		all[i] = text(i)
	}
	return all
}

// TestOversizedValuesFailThePlan also applies what fits, so that the limit is that of PVE. No setting of a
// template can be that large.
func TestOversizedValuesFailThePlan(t *testing.T) {
	t.Parallel()

	type object = protocol.Object
	lab := protocol.NewLab(t, New("test")(), "full", object{
		"vmid_range": object{"first": 20000, "last": 20099}, "defaults": object{"node": "pve1", "storage": "local-lvm"},
	})
	kibibytes := func(n int, format string) []any {
		return numberedTexts(n, func(i int) string { return fmt.Sprintf(format, i, strings.Repeat("x", 1010)) })
	}
	job := func(n int) object {
		return object{"id": "nightly", "schedule": "02:00", "storage": "local", "all": true, "prune": true, "exclude_paths": kibibytes(n, "%d%s")}
	}
	for kind, config := range map[string]object{
		"proxmox_backup_job": job(520),
		"proxmox_vm":         {"name": "web", "template": 9000, "tags": kibibytes(520, "t%d%s")},
		"proxmox_container":  {"hostname": "db", "template": containerImage, "environment": kibibytes(520, "V%d=%s")},
	} {
		_, diagnostics := lab.Manage(t, kind).Plan(t, config)
		if text := fmt.Sprint(diagnostics.Errors()); !strings.Contains(text, "Proxmox VE accepts at most 512 KiB") {
			t.Errorf("the plan of %s does not name the limit: %.500s", kind, text)
		}
	}
	if failed := lab.Manage(t, "proxmox_backup_job").Apply(t, job(500)).Errors(); len(failed) > 0 {
		t.Errorf("a job that fits fails: %.500s", failed)
	}
}

func TestOversizedIPSetIsInvalid(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	members := numberedTexts(100_000, func(i int) string { return fmt.Sprintf("10.%d.%d.%d", 100+i>>16, i>>8&255, i&255) })
	config := protocol.Object{"scope": protocol.Object{"cluster": true}, "foreign": true, "ip_sets": protocol.Object{"scanners": members}}
	_, diagnostics := protocol.New(t, New("test")()).Manage(t, "proxmox_firewall").Plan(t, config)
	diagnostics.Single(t, "at most 1 MiB")
}
