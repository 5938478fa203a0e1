package releases

import (
	"encoding/json"
	"strings"
	"testing"

	tfjson "github.com/hashicorp/terraform-json"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/provider"
)

// addSchemas adds a released provider's schemas, from `terraform providers schema -json`.
func (f features) addSchemas(t *testing.T, output []byte) {
	t.Helper()

	var all tfjson.ProviderSchemas
	acctest.Must(t, json.Unmarshal(output, &all))
	schemas := all.Schemas[provider.Address]
	f.addBlock("provider proxmox", schemas.ConfigSchema.Block)
	for kind, named := range map[string]map[string]*tfjson.Schema{
		"resource ": schemas.ResourceSchemas, "data source ": schemas.DataSourceSchemas,
		"ephemeral ": schemas.EphemeralResourceSchemas, "list ": schemas.ListResourceSchemas,
	} {
		for name, schema := range named {
			f.addBlock(kind+name, schema.Block)
		}
	}
	for name, schema := range schemas.ActionSchemas {
		f.addBlock("action "+name, schema.Block)
	}
	for name, schema := range schemas.ResourceIdentitySchemas {
		f["identity "+name] = feature{Type: "object"}
		for key, each := range schema.Attributes {
			f.addType("identity "+name+"."+key, each.IdentityType, feature{Optional: each.OptionalForImport, Required: each.RequiredForImport})
		}
	}
}

func (f features) addBlock(name string, block *tfjson.SchemaBlock) {
	f[name] = feature{Type: "object"}
	f.addAttributes(name, block.Attributes)
}

func (f features) addAttributes(parent string, attributes map[string]*tfjson.SchemaAttribute) {
	for key, each := range attributes {
		name, flags := parent+"."+key, feature{Optional: each.Optional, Required: each.Required, Sensitive: each.Sensitive, WriteOnly: each.WriteOnly}
		if each.AttributeNestedType == nil {
			f.addType(name, each.AttributeType, flags)
			continue
		}
		flags.Type = map[tfjson.SchemaNestingMode]string{
			tfjson.SchemaNestingModeList: "list of ", tfjson.SchemaNestingModeMap: "map of ", tfjson.SchemaNestingModeSet: "set of ",
		}[each.AttributeNestedType.NestingMode] + "object"
		f[name] = flags
		f.addAttributes(name, each.AttributeNestedType.Attributes)
	}
}

// addType adds an attribute, and each attribute of its objects separately, because an object may
// gain attributes.
func (f features) addType(name string, typ cty.Type, flags feature) {
	flags.Type = typ.FriendlyName()
	f[name] = flags
	for typ.IsCollectionType() {
		typ = typ.ElementType()
	}
	if typ.IsObjectType() {
		for key, each := range typ.AttributeTypes() {
			f.addType(name+"."+key, each, feature{})
		}
	}
}

// addServedSchemas adds the schemas of this tree. It queries the provider directly, because not
// every CLI shows all of them.
func (f features) addServedSchemas(t *testing.T) {
	t.Helper()

	server := provider.Serve(t.Context(), "test")
	schemas, err := server.GetProviderSchema(t.Context(), &tfprotov6.GetProviderSchemaRequest{})
	acctest.Must(t, err)
	add := func(name string, schema *tfprotov6.Schema) {
		f.addBlock(name, &tfjson.SchemaBlock{Attributes: attributesOf(t, schema.Block.Attributes)})
	}
	add("provider proxmox", schemas.Provider)
	for kind, named := range map[string]map[string]*tfprotov6.Schema{
		"resource ": schemas.ResourceSchemas, "data source ": schemas.DataSourceSchemas,
		"ephemeral ": schemas.EphemeralResourceSchemas, "list ": schemas.ListResourceSchemas,
	} {
		for name, schema := range named {
			add(kind+name, schema)
		}
	}
	for name, action := range schemas.ActionSchemas {
		add("action "+name, action.Schema)
	}

	identities, err := server.GetResourceIdentitySchemas(t.Context(), &tfprotov6.GetResourceIdentitySchemasRequest{})
	acctest.Must(t, err)
	for name, schema := range identities.IdentitySchemas {
		f["identity "+name] = feature{Type: "object"}
		for _, each := range schema.IdentityAttributes {
			f.addType("identity "+name+"."+each.Name, ctyOf(t, each.Type), feature{Optional: each.OptionalForImport, Required: each.RequiredForImport})
		}
	}
}

func attributesOf(t *testing.T, served []*tfprotov6.SchemaAttribute) map[string]*tfjson.SchemaAttribute {
	t.Helper()

	attributes := map[string]*tfjson.SchemaAttribute{}
	for _, each := range served {
		attribute := &tfjson.SchemaAttribute{Optional: each.Optional, Required: each.Required, Sensitive: each.Sensitive, WriteOnly: each.WriteOnly}
		attributes[each.Name] = attribute
		if each.NestedType == nil {
			attribute.AttributeType = ctyOf(t, each.Type)
			continue
		}
		attribute.AttributeNestedType = &tfjson.SchemaNestedAttributeType{
			NestingMode: tfjson.SchemaNestingMode(strings.ToLower(each.NestedType.Nesting.String())), Attributes: attributesOf(t, each.NestedType.Attributes),
		}
	}
	return attributes
}

func ctyOf(t *testing.T, typ tftypes.Type) (converted cty.Type) {
	t.Helper()

	encoded, err := json.Marshal(typ)
	acctest.Must(t, err)
	acctest.Must(t, json.Unmarshal(encoded, &converted))
	return converted
}
