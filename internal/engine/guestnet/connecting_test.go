package guestnet

import (
	"context"
	"errors"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/runfacts"
)

func TestGuestsWaitForTheEndOfFiltering(t *testing.T) {
	t.Parallel()
	facts, bridge := new(runfacts.Store), NodeBridge{Node: "pve1", Name: "vmbr5"}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	guests := map[string]NodeBridge{"here": bridge, "anywhere": {Name: "vmbr5"}, "other node": {"pve2", "vmbr5"}, "other bridge": {"pve1", "vmbr0"}}
	for guest, each := range guests {
		if err := each.Connect(impatient, facts, guest); err != nil {
			t.Errorf("%s waits without a reload: %v", guest, err)
		}
	}
	earlier, end := bridge.BeginEndOfFiltering(facts)
	if want := []string{"anywhere", "here"}; !slices.Equal(earlier, want) {
		t.Errorf("the earlier guests are %v, want %v", earlier, want)
	}
	for guest, each := range guests {
		if waits := errors.Is(each.Connect(impatient, facts, guest), context.Canceled); waits != slices.Contains(earlier, guest) {
			t.Errorf("%s waits for the reload: %t", guest, waits)
		}
	}
	end()
	if err := bridge.Connect(t.Context(), facts, "later"); err != nil {
		t.Error(err)
	}
}
