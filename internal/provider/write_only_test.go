package provider

import (
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// No plan shows the change of a write-only value, so each description has to say that, and what to change with it.
func TestWriteOnlyAttributesSayWhatAChangeDoes(t *testing.T) {
	t.Parallel()
	found := 0
	var visit func(parent string, attributes []*tfprotov6.SchemaAttribute)
	visit = func(parent string, attributes []*tfprotov6.SchemaAttribute) {
		for _, a := range attributes {
			if a.NestedType != nil {
				visit(parent+"."+a.Name, a.NestedType.Attributes)
			}
			if !a.WriteOnly {
				continue
			}
			found++
			want, version := "Changing only this value causes no diff", a.Name+"_version"
			if slices.ContainsFunc(attributes, func(other *tfprotov6.SchemaAttribute) bool { return other.Name == version }) {
				want += ": change `" + version + "` too"
			}
			if !strings.Contains(a.Description, want) {
				t.Errorf("the description of %s.%s lacks %q", parent, a.Name, want)
			}
		}
	}
	for name, schema := range protocol.New(t, New("test")()).Schemas.ResourceSchemas {
		visit(name, schema.Block.Attributes)
	}
	if found == 0 {
		t.Error("no schema has a write-only attribute")
	}
}
