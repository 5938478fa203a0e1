package tree_test

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/list"
	framework "github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"golang.org/x/tools/go/packages"

	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/resources/access"
	"terraform-provider-proxmox/internal/resources/datacenter"
	"terraform-provider-proxmox/internal/resources/ha"
	"terraform-provider-proxmox/internal/resources/mapping"
	"terraform-provider-proxmox/internal/resources/network"
	"terraform-provider-proxmox/internal/resources/node"
	"terraform-provider-proxmox/internal/resources/sdn"
	"terraform-provider-proxmox/internal/resources/storage"
)

// slotName matches the keys of the maps of devices, which have the same Go type as the attributes of an object.
var slotName = regexp.MustCompile(`^(rootfs|(net|scsi|ide|efidisk|tpmstate)\d+)$`)

// namesOtherThings matches the files whose keys are no attributes: the decoys that a wrapper adds, and a table of values.
var namesOtherThings = regexp.MustCompile(`/server/(decoys/table|messages/unset)\.go$`)

// TestLookupsNameAttributes checks each name by which the plugin looks up an attribute. A misspelled name compiles,
// and yields nil or "". A package may use the attributes of the resources and data sources whose code imports it.
func TestLookupsNameAttributes(t *testing.T) {
	t.Parallel()
	plugin := loadPlugin(t)
	allowed := attributesByPackage(t, plugin)
	lookups := findLookups(plugin)
	for _, each := range lookups {
		if namesOtherThings.MatchString(each.position.Filename) {
			continue
		}
		names := allowed[each.pkg.PkgPath]
		// The entries of proxmox_node_network are documents of their own.
		mayBeNested := !each.isTopLevel || each.pkg.Name == "network"
		for name := range strings.FieldsFuncSeq(each.name, func(r rune) bool { return r == '.' || r == '*' }) {
			isNested := mayBeNested && (names.nested[name] || slotName.MatchString(name))
			if !names.top[name] && !isNested {
				t.Errorf("%s: the schema has no attribute %q there", each.position, name)
			}
		}
	}
	if len(lookups) < 4000 {
		t.Errorf("only %d lookups were found: this test no longer recognizes them", len(lookups))
	}
}

// loadPlugin returns the packages of the plugin that know Terraform, with their syntax and types.
func loadPlugin(t *testing.T) []*packages.Package {
	t.Helper()
	const mode = packages.NeedName | packages.NeedImports | packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesInfo
	var patterns []string
	for _, layer := range []string{"provider", "server", "resources", "datasources", "actions", "engine", "tfbase"} {
		patterns = append(patterns, "./internal/"+layer+"/...")
	}
	plugin, err := packages.Load(&packages.Config{Mode: mode, Dir: checkout.Root, Context: t.Context()}, patterns...)
	if err != nil || packages.PrintErrors(plugin) > 0 {
		t.Fatalf("the plugin's packages do not load: %v", err)
	}
	return plugin
}

// attributeNames has the attributes of some schemas, and the attributes inside those.
type attributeNames struct{ top, nested map[string]bool }

func namesIn(schemas []attr.Type) attributeNames {
	names := attributeNames{top: map[string]bool{}, nested: map[string]bool{}}
	var add func(typ attr.Type, to map[string]bool)
	add = func(typ attr.Type, to map[string]bool) {
		switch typ := typ.(type) {
		case attr.TypeWithElementType:
			add(typ.ElementType(), to)
		case attr.TypeWithAttributeTypes:
			for name, inner := range typ.AttributeTypes() {
				to[name] = true
				add(inner, names.nested)
			}
		}
	}
	for _, schema := range schemas {
		add(schema, names.top)
	}
	return names
}

// attributesByPackage returns the attributes that each package may name, by its import path. The packages that only
// the provider imports serve all resources.
func attributesByPackage(t *testing.T, plugin []*packages.Package) map[string]attributeNames {
	t.Helper()
	declared := schemasByPackage(t)
	served := map[string][]attr.Type{}
	var all []attr.Type
	for _, owner := range plugin {
		all = append(all, declared[owner.PkgPath]...)
		if owner.Name == "provider" {
			continue
		}
		for imported := range packages.Postorder([]*packages.Package{owner}) {
			served[imported.ID] = append(served[imported.ID], declared[owner.PkgPath]...)
		}
	}
	allowed := map[string]attributeNames{}
	for _, each := range plugin {
		schemas := served[each.ID]
		if len(schemas) == 0 || strings.Contains(each.PkgPath, "/internal/server") {
			schemas = all
		}
		allowed[each.PkgPath] = namesIn(schemas)
	}
	return allowed
}

// schemasByPackage returns the provider's schemas by the import path of the package that declares them.
func schemasByPackage(t *testing.T) map[string][]attr.Type {
	t.Helper()
	ctx, plugin := t.Context(), provider.New("test")()
	schemas := map[string][]attr.Type{}
	add := func(declaring reflect.Type, schema attr.Type) {
		at := declaring.Elem().PkgPath()
		schemas[at] = append(schemas[at], schema)
	}
	var own framework.SchemaResponse
	plugin.Schema(ctx, framework.SchemaRequest{}, &own)
	add(reflect.TypeOf(plugin), own.Schema.Type())
	for _, create := range plugin.Resources(ctx) {
		var resp resource.SchemaResponse
		create().Schema(ctx, resource.SchemaRequest{}, &resp)
		add(reflect.TypeOf(create()), resp.Schema.Type())
		if identified, hasIdentity := create().(resource.ResourceWithIdentity); hasIdentity {
			var identity resource.IdentitySchemaResponse
			identified.IdentitySchema(ctx, resource.IdentitySchemaRequest{}, &identity)
			add(reflect.TypeOf(identified), identity.IdentitySchema.Type())
		}
		if kind, isObject := create().(*objects.Resource); isObject {
			at := packageOf(t, kind.Kind)
			listing := types.ObjectType{AttrTypes: map[string]attr.Type{kind.Kind.Plural: resp.Schema.Type()}}
			schemas[at] = append(schemas[at], resp.Schema.Type(), listing)
		}
	}
	for _, create := range plugin.DataSources(ctx) {
		var resp datasource.SchemaResponse
		create().Schema(ctx, datasource.SchemaRequest{}, &resp)
		add(reflect.TypeOf(create()), resp.Schema.Type())
	}
	for _, create := range plugin.(framework.ProviderWithActions).Actions(ctx) {
		var resp action.SchemaResponse
		create().Schema(ctx, action.SchemaRequest{}, &resp)
		add(reflect.TypeOf(create()), resp.Schema.Type())
	}
	for _, create := range plugin.(framework.ProviderWithEphemeralResources).EphemeralResources(ctx) {
		var resp ephemeral.SchemaResponse
		create().Schema(ctx, ephemeral.SchemaRequest{}, &resp)
		add(reflect.TypeOf(create()), resp.Schema.Type())
	}
	for _, create := range plugin.(framework.ProviderWithListResources).ListResources(ctx) {
		var resp list.ListResourceSchemaResponse
		create().ListResourceConfigSchema(ctx, list.ListResourceSchemaRequest{}, &resp)
		add(reflect.TypeOf(create()), resp.Schema.Type())
	}
	return schemas
}

// packageOf returns the import path of the package that declares a type of object.
func packageOf(t *testing.T, kind *objects.Kind) string {
	t.Helper()
	for name, kinds := range map[string][]*objects.Kind{
		"access": access.Kinds(), "datacenter": datacenter.Kinds(), "ha": ha.Kinds(), "mapping": mapping.Kinds(),
		"network": network.Kinds(), "node": node.Kinds(), "sdn": sdn.Kinds(), "storage": storage.Kinds(),
	} {
		if slices.Contains(kinds, kind) {
			return checkout.Module + "/internal/resources/" + name
		}
	}
	t.Fatalf("add the package of proxmox_%s to packageOf", kind.Name)
	return ""
}
