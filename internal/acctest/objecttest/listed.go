package objecttest

import (
	"reflect"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/engine/objects"
)

// checkListed checks that the data source of a kind lists an object with the values of its state.
func checkListed(t *testing.T, kind *objects.Kind, chosen []Course) {
	own := slices.DeleteFunc(slices.Clone(chosen), func(c Course) bool { return c.Kind != "proxmox_"+kind.Name })
	each(t, own, func(t *testing.T, c Course, lab *protocol.Lab) {
		object := lab.Manage(t, c.Kind)
		Settle(t, lab, object, c.Config)
		lab.NextRun(t)
		state, diagnostics := lab.ReadDataSource(t, "proxmox_"+kind.Plural, protocol.Object{})
		all, _ := state[kind.Plural].(protocol.Object)
		if len(diagnostics) != 0 || all[c.ID] == nil || !agrees(all[c.ID], object.State) {
			t.Errorf("%s is %v, but the list is %v: %s", c.ID, object.State, all, diagnostics)
		}
	})
}

// agrees reports whether a listed value is the managed one. A state has only what is configured,
// and a list has neither secrets nor their versions.
func agrees(listed, managed any) bool {
	switch want := managed.(type) {
	case nil:
		return true
	case protocol.Object:
		got, isObject := listed.(protocol.Object)
		for name, value := range got {
			isObject = isObject && agrees(value, want[name])
		}
		return isObject
	}
	return reflect.DeepEqual(listed, managed)
}
