// Package computed builds read-only attributes for resource and data source schemas.
package computed

import (
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// String returns a computed string attribute.
func String(doc string) schema.Attribute {
	return schema.StringAttribute{Computed: true, MarkdownDescription: doc}
}

// Bool returns a computed bool attribute.
func Bool(doc string) schema.Attribute {
	return schema.BoolAttribute{Computed: true, MarkdownDescription: doc}
}

// Int64 returns a computed integer attribute.
func Int64(doc string) schema.Attribute {
	return schema.Int64Attribute{Computed: true, MarkdownDescription: doc}
}

// Float64 returns a computed floating-point attribute.
func Float64(doc string) schema.Attribute {
	return schema.Float64Attribute{Computed: true, MarkdownDescription: doc}
}

// StringList returns a computed list of strings.
func StringList(doc string) schema.Attribute {
	return schema.ListAttribute{Computed: true, ElementType: types.StringType, MarkdownDescription: doc}
}

// StringSet returns a computed set of strings.
func StringSet(doc string) schema.Attribute {
	return schema.SetAttribute{Computed: true, ElementType: types.StringType, MarkdownDescription: doc}
}

// StringMap returns a computed map of strings.
func StringMap(doc string) schema.Attribute {
	return schema.MapAttribute{Computed: true, ElementType: types.StringType, MarkdownDescription: doc}
}
