package run

import (
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

func TestDeferredWarningDisownsTheAddress(t *testing.T) {
	t.Parallel()
	var deferred Deferred
	deferred.Add("VM 20000", diag.Diagnostics{diag.NewAttributeWarningDiagnostic(path.Root("vmid"), "A guest has snapshots", "VM 20000: before")})
	shown := deferred.Take(handover.Resource{})[0]
	if _, hasPath := shown.(diag.DiagnosticWithPath); hasPath || !strings.HasPrefix(shown.Detail(), "VM 20000: before\n\nTerraform prints this warning with the address of another resource") {
		t.Errorf("got %+v, want a warning without a path that disowns the address", shown)
	}
}

func TestGuestHasOneRecord(t *testing.T) {
	t.Parallel()
	facts := &runfacts.Store{}
	ofGuests, ofTemplates := Of(facts), Of(facts.Branch())
	ofTemplates.RecordDestroyed(GuestID(9000))
	ofTemplates.RecordReplaced(9000)
	if g := ofGuests.Guest(9000); !g.IsDestroyed || !g.IsReplaced || !ofGuests.IsDestroyed(GuestID(9000)) {
		t.Errorf("a guest's plan sees the template as %+v, want it destroyed and replaced", g)
	}
	if ofGuests.IsDestroyed(ResourceID{Type: "pool", ID: "9000"}) {
		t.Error("a pool with the guest's ID is destroyed too")
	}
}

func TestOnlyOnePlanTakesATaintedGuest(t *testing.T) {
	t.Parallel()
	r := Of(&runfacts.Store{})
	withVMID := func(vmid int) ManagedGuest { return ManagedGuest{VMID: vmid} }
	r.RecordRefreshed(withVMID(100), false)
	r.RecordRefreshed(withVMID(101), false)
	r.RecordRefreshed(withVMID(9000), true)
	r.RecordPlanned(withVMID(101))
	if tainted := r.MayBeTainted(false); len(tainted) != 1 || tainted[0].VMID != 100 {
		t.Errorf("got %+v, want neither the planned guest nor the template", tainted)
	}
	if first, second := r.TakeTainted(100), r.TakeTainted(100); !first || second {
		t.Errorf("took the guest: %t, and again: %t", first, second)
	}
}
