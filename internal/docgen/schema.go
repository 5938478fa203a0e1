package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	tfjson "github.com/hashicorp/terraform-json"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/server/decoys"
)

// readSchemas returns all schemas of a provider in the format that a CLI prints, without decoys.
func readSchemas(ctx context.Context, server tfprotov6.ProviderServer) (*tfjson.ProviderSchema, error) {
	all, err := server.GetProviderSchema(ctx, &tfprotov6.GetProviderSchemaRequest{})
	if err != nil {
		return nil, err
	}
	identities, err := server.GetResourceIdentitySchemas(ctx, &tfprotov6.GetResourceIdentitySchemasRequest{})
	if err != nil {
		return nil, err
	}
	if err := firstError(slices.Concat(all.Diagnostics, identities.Diagnostics)); err != nil {
		return nil, err
	}
	found := &tfjson.ProviderSchema{
		ResourceSchemas: map[string]*tfjson.Schema{}, DataSourceSchemas: map[string]*tfjson.Schema{}, ListResourceSchemas: map[string]*tfjson.Schema{},
		EphemeralResourceSchemas: map[string]*tfjson.Schema{}, ActionSchemas: map[string]*tfjson.ActionSchema{}, ResourceIdentitySchemas: map[string]*tfjson.IdentitySchema{},
	}
	if found.ConfigSchema, err = newSchema(all.Provider); err != nil {
		return nil, err
	}
	for _, kind := range []struct {
		from map[string]*tfprotov6.Schema
		into map[string]*tfjson.Schema
	}{
		{all.ResourceSchemas, found.ResourceSchemas},
		{all.DataSourceSchemas, found.DataSourceSchemas},
		{all.ListResourceSchemas, found.ListResourceSchemas},
		{all.EphemeralResourceSchemas, found.EphemeralResourceSchemas},
	} {
		for name, each := range kind.from {
			if kind.into[name], err = newSchema(each); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	for name, each := range all.ActionSchemas {
		schema, err := newSchema(each.Schema)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		found.ActionSchemas[name] = &tfjson.ActionSchema{Block: schema.Block}
	}
	found.Functions = map[string]*tfjson.FunctionSignature{}
	for name, each := range all.Functions {
		if found.Functions[name], err = newFunction(each); err != nil {
			return nil, fmt.Errorf("function %s: %w", name, err)
		}
	}
	for name, each := range identities.IdentitySchemas {
		if found.ResourceIdentitySchemas[name], err = newIdentity(each); err != nil {
			return nil, fmt.Errorf("identity of %s: %w", name, err)
		}
	}
	return found, nil
}

func firstError(diagnostics []*tfprotov6.Diagnostic) error {
	for _, each := range diagnostics {
		if each.Severity == tfprotov6.DiagnosticSeverityError {
			return fmt.Errorf("%s: %s", each.Summary, each.Detail)
		}
	}
	return nil
}

func newSchema(from *tfprotov6.Schema) (*tfjson.Schema, error) {
	if len(from.Block.BlockTypes) > 0 {
		return nil, errors.New("the schema has blocks, but this provider uses only nested attributes")
	}
	attributes, err := newAttributes(from.Block.Attributes)
	return &tfjson.Schema{Version: uint64(max(from.Version, 0)), Block: &tfjson.SchemaBlock{
		Attributes: attributes, Description: from.Block.Description, DescriptionKind: kindOf(from.Block.DescriptionKind), Deprecated: from.Block.Deprecated,
	}}, err
}

func newAttributes(from []*tfprotov6.SchemaAttribute) (map[string]*tfjson.SchemaAttribute, error) {
	attributes := make(map[string]*tfjson.SchemaAttribute, len(from))
	for _, each := range from {
		if decoys.Is(each.Description) {
			continue
		}
		a := &tfjson.SchemaAttribute{
			Description: each.Description, DescriptionKind: kindOf(each.DescriptionKind), Deprecated: each.Deprecated,
			Required: each.Required, Optional: each.Optional, Computed: each.Computed, Sensitive: each.Sensitive, WriteOnly: each.WriteOnly,
		}
		var err error
		if each.NestedType == nil {
			a.AttributeType, err = typeOf(each.Type)
		} else {
			a.AttributeNestedType, err = newNested(each.NestedType)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", each.Name, err)
		}
		attributes[each.Name] = a
	}
	return attributes, nil
}

// nesting maps the protocol's nesting modes to the CLI's.
var nesting = map[tfprotov6.SchemaObjectNestingMode]tfjson.SchemaNestingMode{
	tfprotov6.SchemaObjectNestingModeSingle: tfjson.SchemaNestingModeSingle, tfprotov6.SchemaObjectNestingModeList: tfjson.SchemaNestingModeList,
	tfprotov6.SchemaObjectNestingModeSet: tfjson.SchemaNestingModeSet, tfprotov6.SchemaObjectNestingModeMap: tfjson.SchemaNestingModeMap,
}

func newNested(from *tfprotov6.SchemaObject) (*tfjson.SchemaNestedAttributeType, error) {
	mode, known := nesting[from.Nesting]
	if !known {
		return nil, fmt.Errorf("unknown nesting mode %s", from.Nesting)
	}
	attributes, err := newAttributes(from.Attributes)
	return &tfjson.SchemaNestedAttributeType{Attributes: attributes, NestingMode: mode}, err
}

func newIdentity(from *tfprotov6.ResourceIdentitySchema) (*tfjson.IdentitySchema, error) {
	found := &tfjson.IdentitySchema{Version: uint64(max(from.Version, 0)), Attributes: map[string]*tfjson.IdentityAttribute{}}
	for _, each := range from.IdentityAttributes {
		typ, err := typeOf(each.Type)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", each.Name, err)
		}
		found.Attributes[each.Name] = &tfjson.IdentityAttribute{
			IdentityType: typ, Description: each.Description, RequiredForImport: each.RequiredForImport, OptionalForImport: each.OptionalForImport,
		}
	}
	return found, nil
}

// typeOf converts a protocol type to the CLI's type. Both have the same JSON encoding.
func typeOf(typ tftypes.Type) (found cty.Type, err error) {
	text, err := json.Marshal(typ)
	if err == nil {
		err = json.Unmarshal(text, &found)
	}
	return found, err
}

func kindOf(kind tfprotov6.StringKind) tfjson.SchemaDescriptionKind {
	if kind == tfprotov6.StringKindMarkdown {
		return tfjson.SchemaDescriptionKindMarkdown
	}
	return tfjson.SchemaDescriptionKindPlain
}

// pagesOf returns the type names of all pages, by directory.
func pagesOf(s *tfjson.ProviderSchema) map[string][]string {
	return map[string][]string{
		"resources": slices.Sorted(maps.Keys(s.ResourceSchemas)), "data-sources": slices.Sorted(maps.Keys(s.DataSourceSchemas)),
		"list-resources": slices.Sorted(maps.Keys(s.ListResourceSchemas)), "actions": slices.Sorted(maps.Keys(s.ActionSchemas)),
		"ephemeral-resources": slices.Sorted(maps.Keys(s.EphemeralResourceSchemas)),
	}
}
