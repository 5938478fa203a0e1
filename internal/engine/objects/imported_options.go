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

// privateUnmanaged lists the settings that an import has read into the state, but that the provider does not manage
// yet. Each keeps its value until an update runs while the setting is configured. See
// [settings.Policy.KeepsImported].
const privateUnmanaged tfbase.PrivateKey[settings.Applied] = "unmanaged"

func keepsImported(s *settings.Setting) bool { return s.Policy.KeepsImported() }

func isRecordedByUpdate(s *settings.Setting) bool { return s.Policy == settings.ResetOnceConfigured }

// recordsImportedOptions reports whether this type of object has a setting with the policy
// [settings.ResetOnceConfigured]. If the user configures such a setting with its imported value, the plan shows an
// update that only records that the setting is now managed.
func (k *Kind) recordsImportedOptions() bool {
	return len(settingsWhere(&k.Settings, isRecordedByUpdate)) > 0
}

// pathsWhere returns the paths of the matching settings that have a value in a configuration or state.
func (k *Kind) pathsWhere(d settings.Document, match func(*settings.Setting) bool) settings.Applied {
	paths := settings.Applied{}
	k.Settings.EachIn(path.Empty(), d.Object(), nil, nil, func(s *settings.Setting, at path.Path, _, _ attr.Value) {
		if match(s) {
			paths[at.String()] = true
		}
	})
	return paths
}

// managedPaths returns the paths of the settings in a state that the provider manages, which excludes imported values
// that it leaves alone. A plan resets a managed setting if the Terraform configuration does not set it.
func (k *Kind) managedPaths(ctx context.Context, state settings.Document, private tfbase.PrivateReader, diags *diag.Diagnostics) settings.Applied {
	return without(k.owned(state), privateUnmanaged.Get(ctx, private, diags))
}

// configuresUnmanaged reports whether the configuration sets, or may set, an imported setting with the policy
// [settings.ResetOnceConfigured]. An update has to record that the setting is configured even if the value matches.
// Otherwise, removing the attribute later would change nothing.
func (c *Change) configuresUnmanaged(ctx context.Context, private tfbase.PrivateReader) bool {
	unmanaged := privateUnmanaged.Get(ctx, private, c.Diags)
	if len(unmanaged) == 0 || !c.State.Exists() || !c.kind.recordsImportedOptions() {
		return false
	}
	for at := range c.kind.pathsWhere(c.Config, isRecordedByUpdate) {
		if unmanaged[at] {
			return true
		}
	}
	return !c.Config.IsFullyKnown()
}

// recordManaged removes the configured settings from [privateUnmanaged] after an update, so that the provider manages
// them from now on.
func (k *Kind) recordManaged(ctx context.Context, private tfbase.PrivateWriter, configured settings.Document, diags *diag.Diagnostics) {
	unmanaged := without(privateUnmanaged.Get(ctx, private, diags), k.pathsWhere(configured, keepsImported))
	privateUnmanaged.SetOrDrop(ctx, private, unmanaged, diags)
}

// without deletes the paths in removed from the set paths, in place, and returns that set.
func without(paths, removed settings.Applied) settings.Applied {
	maps.DeleteFunc(paths, func(at string, _ bool) bool { return removed[at] })
	return paths
}
