package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// AppliedName is the attribute that records which settings were applied from the configuration. It
// is not in private state, because Terraform keeps the state but drops private state if the
// provider is killed during an update.
const AppliedName = "applied"

// volumeMark distinguishes the slots of a guest's own volumes from paths.
const volumeMark = "volume:"

// Applied is the set of setting and slot paths that were applied from the configuration. Only these
// are deleted when they are no longer configured.
type Applied map[string]bool

// Has reports whether the path was applied.
func (a Applied) Has(at path.Path) bool { return a[at.String()] }

// AppliedIn reads from a state the applied paths, and the slots of the volumes that are destroyed
// with the guest.
func AppliedIn(state Document) (applied Applied, volumes []string) {
	applied = Applied{}
	for _, each := range strings.Fields(state.Text(AppliedName)) {
		if slot, isVolume := strings.CutPrefix(each, volumeMark); isVolume {
			volumes = append(volumes, slot)
		} else {
			applied[each] = true
		}
	}
	return applied, volumes
}

// Value encodes the paths and volume slots as the attribute's value.
func (a Applied) Value(volumes []string) attr.Value {
	all := slices.Sorted(maps.Keys(a))
	for _, slot := range slices.Sorted(slices.Values(volumes)) {
		all = append(all, volumeMark+slot)
	}
	return types.StringValue(strings.Join(all, " "))
}

// ConfiguredPaths returns the paths that are set in a configuration.
func (g *Group) ConfiguredPaths(config Document) Applied {
	given := Applied{}
	g.Walk(path.Empty(), config.Object(), func(at path.Path) { given[at.String()] = true })
	return given
}
