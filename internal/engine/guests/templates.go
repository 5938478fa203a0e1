package guests

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// IsUnfinishedTemplate reports whether a clone's source is still being created, and is not a template yet. The source
// has no ownership marker until the task that creates it has ended, so its lock counts too.
func IsUnfinishedTemplate(source *guestconfig.Config) bool {
	isCopying := source.Lock() == "create" || source.Lock() == "clone"
	return !source.Template() && (isCreating(source) || isCopying)
}

// ReadTemplatePlace refreshes a template's pool, and keeps the configured storage and format of its volumes in the
// state. A migration in PVE can change both, and the diff would replace the template and its clones, so a change causes
// only a warning.
func (f *Refresh) ReadTemplatePlace(ctx context.Context, state settings.Document) {
	if !settings.IsNull(state.Values[PoolName]) {
		f.findPool(ctx, state)
	}
	applied := settings.BookkeepingIn(state).Applied
	f.kind.Table.EachIn(path.Empty(), f.State.Object(), state.Object(), f.State.Object(), func(s *settings.Setting, at path.Path, actual, prior attr.Value) {
		isPlace := s.Source == settings.Structural && (s.Name == "storage" || s.Name == "format")
		if !isPlace || !applied.Has(at) || !f.State.Provisioned() {
			return
		}
		hasMoved := settings.IsKnown(actual) && !actual.Equal(prior)
		if !hasMoved {
			return
		}
		state.KeepPrior(at, f.State)
		f.Diags.AddAttributeWarning(at, "A template's volume was moved in Proxmox VE",
			fmt.Sprintf("%s of %s is now %s, not %s. The volume stays where it is. Configure %[3]s, which keeps the template and its clones.", at, f.kind.Describe(state), actual, prior))
	})
}
