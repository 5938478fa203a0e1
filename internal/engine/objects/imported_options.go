package objects

import (
	"context"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
)

// privateUnmanaged contains the paths of the [settings.Setting.OnlyIfSet] settings that an import has read, and that no
// update has had in its configuration. They keep their values although they are in the state.
const privateUnmanaged tfbase.PrivateKey[settings.Applied] = "unmanaged"

// onlyIfSetPaths returns the paths of the [settings.Setting.OnlyIfSet] settings in a document that an import leaves unmanaged.
func (k *Kind) onlyIfSetPaths(d settings.Document) settings.Applied {
	paths := settings.Applied{}
	k.Settings.EachIn(path.Empty(), d.Object(), nil, nil, func(s *settings.Setting, at path.Path, _, _ attr.Value) {
		if s.OnlyIfSet && !s.ManagedIfImported {
			paths[at.String()] = true
		}
	})
	return paths
}

// managedPaths returns the settings of a state that a plan removes unless they are configured.
func (k *Kind) managedPaths(ctx context.Context, state settings.Document, private tfbase.PrivateReader, diags *diag.Diagnostics) settings.Applied {
	return without(k.owned(state), privateUnmanaged.Get(ctx, private, diags))
}

// without removes some paths from a set, and returns that set.
func without(paths, removed settings.Applied) settings.Applied {
	maps.DeleteFunc(paths, func(at string, _ bool) bool { return removed[at] })
	return paths
}
