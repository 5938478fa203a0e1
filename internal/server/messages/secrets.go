package messages

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// A block selects the schema of the configuration that a request is about. It returns nil for an unknown type.
type block func(*tfprotov6.GetProviderSchemaResponse) *tfprotov6.Schema

func providerBlock(all *tfprotov6.GetProviderSchemaResponse) *tfprotov6.Schema { return all.Provider }

func resourceBlock(name string) block {
	return func(all *tfprotov6.GetProviderSchemaResponse) *tfprotov6.Schema { return all.ResourceSchemas[name] }
}

func ephemeralBlock(name string) block {
	return func(all *tfprotov6.GetProviderSchemaResponse) *tfprotov6.Schema {
		return all.EphemeralResourceSchemas[name]
	}
}

func actionBlock(name string) block {
	return func(all *tfprotov6.GetProviderSchemaResponse) *tfprotov6.Schema {
		if action := all.ActionSchemas[name]; action != nil {
			return action.Schema
		}
		return nil
	}
}

// hideSecretLines moves a diagnostic's path into its text, if the top-level attribute of that path is or
// contains a secret. The whole attribute counts, because it may be written on one line. A refresh and a
// destroy have no configuration, so every secret counts as set. Data sources and lists take no secrets.
//
//   - Symptom: the CLI prints the source lines of the attribute that a diagnostic names, even if they
//     have the literal value of a sensitive or write-only attribute.
//   - Upstream: none is filed.
//   - Canary: TestAccSourceLinesWithASecretAreNotPrinted fails if such a line gets through.
//   - Remove: when every supported CLI hides these values.
func (s *server) hideSecretLines(of block, config *tfprotov6.DynamicValue, diagnostics []*tfprotov6.Diagnostic) {
	values := rawvalue.Of(config)
	if values.IsNull() {
		values = rawvalue.Unknown
	}
	for _, each := range diagnostics {
		steps := each.Attribute.Steps()
		if len(steps) == 0 {
			continue
		}
		all, err := s.schemas()
		if err != nil || of(all) == nil {
			return
		}
		if slices.ContainsFunc(of(all).Block.Attributes, func(attribute *tfprotov6.SchemaAttribute) bool {
			return steps[0].Equal(tftypes.AttributeName(attribute.Name)) && hasSecret(attribute, values)
		}) {
			each.Attribute, each.Detail = nil, strings.TrimSpace(each.Detail+"\n\nThis concerns "+printPath(steps)+".")
		}
	}
}

// hasSecret reports whether an attribute of an object is or contains a secret that may be set. ignore_changes
// takes a write-only value out of the request, so its version counts too.
func hasSecret(attribute *tfprotov6.SchemaAttribute, object rawvalue.Value) bool {
	value := object
	if !object.IsUnknown() {
		value = object.At(attribute.Name)
	}
	switch {
	case attribute.Sensitive || attribute.WriteOnly:
		return !value.IsEmpty() || !object.At(attribute.Name+"_version").IsNull()
	case attribute.NestedType == nil || value.IsNull():
		return false
	}
	elements := []rawvalue.Member{{Value: value}}
	if attribute.NestedType.Nesting != tfprotov6.SchemaObjectNestingModeSingle && !value.IsUnknown() {
		elements = value.Members()
	}
	return slices.ContainsFunc(elements, func(element rawvalue.Member) bool {
		return slices.ContainsFunc(attribute.NestedType.Attributes, func(nested *tfprotov6.SchemaAttribute) bool { return hasSecret(nested, element.Value) })
	})
}

// printPath returns a path as an expression. It omits the element of a set, which is a value.
func printPath(steps []tftypes.AttributePathStep) string {
	var text strings.Builder
	for _, step := range steps {
		switch step := step.(type) {
		case tftypes.AttributeName:
			text.WriteString("." + string(step))
		case tftypes.ElementKeyString:
			fmt.Fprintf(&text, "[%q]", string(step))
		case tftypes.ElementKeyInt:
			fmt.Fprintf(&text, "[%d]", step)
		}
	}
	return strings.TrimPrefix(text.String(), ".")
}
