package sdnapply

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// PVE does not record who has made a pending change. It is this configuration's if the run makes it, or if an earlier
// run may have left it: on an object that the configuration manages, or has deleted.

// privateObjects is written by the refresh, because the plan that the apply repeats sees only the resources that change.
const privateObjects tfbase.PrivateKey[knownObjects] = "known_objects"

// knownObjects names SDN objects as [change.Object] does.
type knownObjects struct {
	// Managed are those that were refreshed before this resource, or are in the triggers of its state.
	Managed []string `json:"managed,omitempty"`
	// Former are those that were managed, and that PVE still lists. Only their deletion is this configuration's.
	Former []string `json:"former,omitempty"`
}

// refreshed returns the record for the objects that PVE lists now.
func (k knownObjects) refreshed(client *proxmox.Client, listed, triggers []string) (now knownObjects) {
	known, named := setOf(k.Managed, k.Former), setOf(triggers)
	for _, object := range listed {
		switch {
		case named[object] || objects.IsRefreshed(client, object):
			now.Managed = append(now.Managed, object)
		case known[object]:
			now.Former = append(now.Former, object)
		}
	}
	return now
}

// with returns the record with the objects of some changes.
func (k knownObjects) with(changes []change) knownObjects {
	known := setOf(k.Managed, k.Former)
	for _, each := range changes {
		if !known[each.Object] {
			known[each.Object], k.Former = true, append(k.Former, each.Object)
		}
	}
	return k
}

func setOf(lists ...[]string) map[string]bool {
	set := map[string]bool{}
	for _, name := range slices.Concat(lists...) {
		set[name] = true
	}
	return set
}

// owner tells the changes of this configuration from those of others.
type owner struct {
	client          *proxmox.Client
	kinds           []*objects.Kind
	managed, former map[string]bool
}

func (r *Resource) ownerOf(ctx context.Context, known knownObjects, triggers types.Dynamic) owner {
	return owner{r.Data.Client, r.kinds, setOf(known.Managed, r.objectsIn(ctx, triggers)), setOf(known.Former)}
}

// split returns the changes of this configuration, and the others.
func (o owner) split(changes []change) (own, others []change) {
	isNew := map[string]bool{}
	for _, each := range changes {
		isNew[each.Object] = isNew[each.Object] || each.is(created)
	}
	for _, each := range changes {
		isLeftOver := o.managed[each.Object] && (isNew[each.Object] || o.hasAttributeFor(each))
		if each.isOfRun(o.client) || isLeftOver || (each.is(deleted) && o.former[each.Object]) {
			own = append(own, each)
		} else {
			others = append(others, each)
		}
	}
	return own, others
}

// hasAttributeFor reports whether the resource of an object could have made a change.
func (o owner) hasAttributeFor(c change) bool {
	return c.Key == "" || slices.ContainsFunc(o.kinds, func(k *objects.Kind) bool { return k.Writes(c.Object, c.Key) })
}

// objectsIn returns the SDN objects whose resources are in triggers, at any depth.
func (r *Resource) objectsIn(ctx context.Context, triggers types.Dynamic) []string {
	value, err := triggers.ToTerraformValue(ctx)
	if err != nil {
		return nil
	}
	var found []string
	for left := []tftypes.Value{value}; len(left) > 0; left = left[1:] {
		var elements []tftypes.Value
		var attributes map[string]tftypes.Value
		switch each := left[0]; {
		case each.IsNull() || !each.IsKnown():
		case each.As(&elements) == nil:
			left = append(left, elements...)
		case each.As(&attributes) == nil:
			left = slices.AppendSeq(left, maps.Values(attributes))
			for _, kind := range r.kinds {
				if name, is := kind.NameOfValue(attributes); is {
					found = append(found, name)
				}
			}
		}
	}
	return found
}
