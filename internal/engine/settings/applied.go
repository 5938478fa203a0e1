package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// AppliedName is the attribute that holds what was applied from the configuration.
// It is no private state: of an update whose provider is killed Terraform keeps the
// state, and forgets the private one.
const AppliedName = "applied"

// volumeMark tells the slots of a guest's own volumes from paths.
const volumeMark = "volume:"

// Applied are the paths of settings and slots that were applied from the
// configuration: only that is deleted when it is no longer configured.
type Applied map[string]bool

// Has reports whether the path was applied.
func (a Applied) Has(at path.Path) bool { return a[at.String()] }

// AppliedIn reads what was applied from a state, and the slots of the volumes that go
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

// Value is the attribute's.
func (a Applied) Value(volumes []string) attr.Value {
	all := slices.Sorted(maps.Keys(a))
	for _, slot := range slices.Sorted(slices.Values(volumes)) {
		all = append(all, volumeMark+slot)
	}
	return types.StringValue(strings.Join(all, " "))
}

// Given are the paths that a configuration names.
func (g *Group) Given(config Document) Applied {
	given := Applied{}
	g.Walk(path.Empty(), config.Object(), func(at path.Path) { given[at.String()] = true })
	return given
}
