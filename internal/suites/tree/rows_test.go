package tree_test

import (
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/provider"
)

// TestObjectRowsUseNothingOfGuests finds fields and policies that the engine of objects would ignore. The tests of
// the guests' tables check the reverse.
func TestObjectRowsUseNothingOfGuests(t *testing.T) {
	t.Parallel()
	var visit func(at string, g *settings.Group)
	visit = func(at string, g *settings.Group) {
		for _, s := range g.Settings {
			hasGuestPolicy := s.Policy == settings.RevertIfKnown || s.Policy == settings.KeepAttached
			if hasGuestPolicy || !reflect.ValueOf(s.ForGuest).IsZero() {
				t.Errorf("%s.%s has a policy or a field that only guests use", at, s.Name)
			}
		}
		for _, sub := range g.Groups {
			visit(at+"."+sub.Name, sub)
		}
	}
	for _, kind := range provider.ObjectKinds() {
		visit("proxmox_"+kind.Name, &kind.Settings)
	}
}
