// Package computed makes the attributes that the provider reports and nobody configures.
// They fit the schemas of resources and of data sources alike.
package computed

import (
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// String is a text.
func String(doc string) schema.Attribute {
	return schema.StringAttribute{Computed: true, MarkdownDescription: doc}
}

// Bool is a flag.
func Bool(doc string) schema.Attribute {
	return schema.BoolAttribute{Computed: true, MarkdownDescription: doc}
}

// Int64 is a whole number.
func Int64(doc string) schema.Attribute {
	return schema.Int64Attribute{Computed: true, MarkdownDescription: doc}
}

// Float64 is a number with a fraction.
func Float64(doc string) schema.Attribute {
	return schema.Float64Attribute{Computed: true, MarkdownDescription: doc}
}

// StringList is a list of texts.
func StringList(doc string) schema.Attribute {
	return schema.ListAttribute{Computed: true, ElementType: types.StringType, MarkdownDescription: doc}
}

// StringSet is a set of texts.
func StringSet(doc string) schema.Attribute {
	return schema.SetAttribute{Computed: true, ElementType: types.StringType, MarkdownDescription: doc}
}

// StringMap is a map of texts.
func StringMap(doc string) schema.Attribute {
	return schema.MapAttribute{Computed: true, ElementType: types.StringType, MarkdownDescription: doc}
}
