package fenceaction

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-framework/types/basetypes"

	"terraform-provider-proxmox/internal/fencing"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// beforeModel is the state form of a [fencing.Before].
type beforeModel struct {
	Guests  []beforeGuestModel `tfsdk:"guests"`
	LinksUp []string           `tfsdk:"links_up"`
}

type beforeGuestModel struct {
	Kind        string `tfsdk:"kind"`
	VMID        int64  `tfsdk:"vmid"`
	HARequested string `tfsdk:"ha_requested"`
}

// kinds maps the kind attribute's values to guest kinds.
var kinds = map[string]guestconfig.Kind{"vm": guestconfig.KindVM, "container": guestconfig.KindContainer}

var beforeTypes = map[string]attr.Type{
	"guests": types.ListType{ElemType: types.ObjectType{AttrTypes: map[string]attr.Type{
		"kind": types.StringType, "vmid": types.Int64Type, "ha_requested": types.StringType,
	}}},
	"links_up": types.ListType{ElemType: types.StringType},
}

// newBefore converts before to its state form, which is null if it is empty.
func newBefore(ctx context.Context, before fencing.Before, diags *diag.Diagnostics) types.Object {
	if before.IsEmpty() {
		return types.ObjectNull(beforeTypes)
	}
	t := beforeModel{Guests: []beforeGuestModel{}, LinksUp: append([]string{}, before.LinksUp...)}
	for _, g := range before.Guests {
		t.Guests = append(t.Guests, beforeGuestModel{strings.ToLower(g.Kind.String()), int64(g.VMID), g.HA})
	}
	object, problems := types.ObjectValueFrom(ctx, beforeTypes, t)
	diags.Append(problems...)
	return object
}

// readBefore converts the before attribute to a [fencing.Before].
func readBefore(ctx context.Context, object types.Object, diags *diag.Diagnostics) fencing.Before {
	if object.IsNull() || object.IsUnknown() {
		return fencing.Before{}
	}
	var t beforeModel
	diags.Append(object.As(ctx, &t, basetypes.ObjectAsOptions{})...)
	before := fencing.Before{LinksUp: t.LinksUp}
	for _, g := range t.Guests {
		before.Guests = append(before.Guests, fencing.Guest{Kind: kinds[g.Kind], VMID: int(g.VMID), HA: g.HARequested})
	}
	return before
}
