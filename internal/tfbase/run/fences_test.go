package run

import (
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/fencing"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Two fences may share a target. The later one finds the guests that the earlier one stopped
// already down.
func TestFencesMergesRecordsOfOneTarget(t *testing.T) {
	t.Parallel()
	took := fencing.Before{Guests: []fencing.Guest{{Kind: guestconfig.KindVM, VMID: 101}}, LinksUp: []string{}}
	for name, order := range map[string][]fencing.Before{"first": {took, {}}, "last": {{}, took}} {
		var run Fences
		for _, each := range order {
			run.Record("here", each)
		}
		run.Record("elsewhere", fencing.Before{})
		if got := run.Recorded("here"); !reflect.DeepEqual(got.Guests, took.Guests) || !run.Recorded("elsewhere").IsEmpty() {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
