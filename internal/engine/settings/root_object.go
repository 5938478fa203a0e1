package settings

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/tfbase/values"
)

// rootObject is a cheap substitute for the outermost [types.Object] of a document or table. It is always known, and
// [Fields] returns its attributes. Building a real object would compare the type of every nested value, dozens of
// times in a plan. [Document.Save] checks the types once.
type rootObject struct {
	types  map[string]attr.Type
	fields map[string]attr.Value
}

func (r rootObject) object() types.Object { return types.ObjectValueMust(r.types, r.fields) }

func (r rootObject) Type(context.Context) attr.Type { return types.ObjectType{AttrTypes: r.types} }

func (r rootObject) ToTerraformValue(ctx context.Context) (tftypes.Value, error) {
	return r.object().ToTerraformValue(ctx)
}

func (r rootObject) Equal(other attr.Value) bool {
	if same, is := other.(rootObject); is {
		other = same.object()
	}
	return values.Equal(r.object(), other)
}

func (r rootObject) IsNull() bool    { return false }
func (r rootObject) IsUnknown() bool { return false }
func (r rootObject) String() string  { return r.object().String() }

// objectOrRoot is like [Group.Object], but returns a [rootObject] for a whole table, which is never nested in another
// value.
func (g *Group) objectOrRoot(fields map[string]attr.Value) attr.Value {
	if g.Name == "" {
		return rootObject{g.ObjectType().AttrTypes, fields}
	}
	return g.Object(fields)
}
