package settings_test

import (
	"testing"

	"terraform-provider-proxmox/internal/engine/settings"
)

func TestANamedPropertyGetsItsNameOnlyWithANewValue(t *testing.T) {
	t.Parallel()
	order := settings.Prop{Name: "order", Bare: true, Named: true}
	for before, want := range map[string]string{"": "order=2", "2,up=5": "2,up=5", "1,up=5": "up=5,order=2", "order=1": "order=2"} {
		if got, err := order.Put(before, "2"); got != want || err != nil {
			t.Errorf("%q became %q, want %q: %v", before, got, want, err)
		}
	}
}
