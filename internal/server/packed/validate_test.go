package packed_test

import (
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/booldefault"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/objectplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/server/packed"
)

// TestPackedSchemasAreSupported checks every resource that the provider registers as packed.
func TestPackedSchemasAreSupported(t *testing.T) {
	schemas := packed.SchemasOf(t.Context(), provider.New("test")())
	if len(schemas) == 0 {
		t.Fatal("the provider has no packed resource")
	}
	for name, each := range schemas {
		for _, problem := range packed.Unsupported(each) {
			t.Errorf("%s: %s", name, problem)
		}
	}
}

func TestUnsupportedSchemasAreRejected(t *testing.T) {
	replace := schema.StringAttribute{PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()}}
	for want, attribute := range map[string]schema.Attribute{
		"a has Default":          schema.BoolAttribute{Default: booldefault.StaticBool(false)},
		"a has PlanModifiers":    replace,
		"a.b has PlanModifiers":  schema.SingleNestedAttribute{Attributes: map[string]schema.Attribute{"b": replace}},
		"a[*] has PlanModifiers": schema.MapNestedAttribute{NestedObject: schema.NestedAttributeObject{PlanModifiers: []planmodifier.Object{objectplanmodifier.RequiresReplace()}}},
		"a is of type Int32":     schema.Int32Attribute{},
	} {
		if got := packed.Unsupported(schema.Schema{Attributes: map[string]schema.Attribute{"a": attribute}}); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

type object = protocol.Object

func TestValidate(t *testing.T) {
	server := protocol.New(t, provider.New("test")())
	for name, test := range map[string]struct {
		config object
		want   string
	}{
		"string validator":    {object{"name": "a b", "template": 9000}, "name"},
		"number in a map":     {object{"name": "a", "template": 9000, "disks": object{"scsi0": object{"size_gib": -1.0}}}, `disks["scsi0"].size_gib`},
		"map key validator":   {object{"name": "a", "template": 9000, "disks": object{"floppy": object{"size_gib": 1.0}}}, "disks"},
		"read-only attribute": {object{"name": "a", "template": 9000, "uid": "mine"}, "uid is reported by the provider"},
	} {
		t.Run(name, func(t *testing.T) {
			_, said := server.Manage(t, "proxmox_vm").Plan(t, test.config)
			said.Single(t, test.want)
		})
	}
}
