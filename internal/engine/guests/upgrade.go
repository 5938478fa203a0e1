package guests

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"
)

// SchemaVersion is the state version of both guest resources. Adding an attribute does not change
// it: the attribute is null in an older state, which causes no diff. Renaming an attribute or
// changing its type raises it and requires an upgrader from the previous version; an unaffected
// kind then gets a no-op upgrader.
const SchemaVersion = 0

// UpgradeState returns the upgraders from each earlier version to the current one.
func (r *Resource) UpgradeState(context.Context) map[int64]resource.StateUpgrader {
	return map[int64]resource.StateUpgrader{} // Version 0 is the first.
}
