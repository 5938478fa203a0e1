package ctreinstall

import (
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// TestHoldsForNeedsKeepsLineAndMarker checks that a holder is recognized only by its keeps line together with its own
// marker.
func TestHoldsForNeedsKeepsLineAndMarker(t *testing.T) {
	t.Parallel()

	guest := proxmox.Guest{VMID: 10000, UID: pvetest.UIDA}
	marker := "\n" + records.Marker{UID: pvetest.UIDB, VMID: 10005}.String()
	for name, test := range map[string]struct {
		kind        guestconfig.Kind
		description string
		want        int
	}{
		"a holder":             {guestconfig.KindContainer, keepsLine(guest, false) + marker, 10000},
		"for a running guest":  {guestconfig.KindContainer, "text\n " + keepsLine(guest, true) + marker, 10000},
		"a copy of its text":   {guestconfig.KindContainer, keepsLine(guest, false), 0},
		"a copy of its marker": {guestconfig.KindContainer, keepsLine(guest, false) + "\n" + records.Marker{UID: pvetest.UIDB, VMID: 10006}.String(), 0},
		"invalid VMID":         {guestconfig.KindContainer, "terraform-proxmox-keeps=" + pvetest.UIDA + "/x" + marker, 0},
		"not a holder":         {guestconfig.KindContainer, "text" + marker, 0},
		"a VM":                 {guestconfig.KindVM, keepsLine(guest, false) + marker, 0},
	} {
		config := &guestconfig.Config{Kind: test.kind, Node: "pve1", VMID: 10005, Current: map[string]string{"description": test.description}}
		if vmid, holds := HoldsFor(config); vmid != test.want || holds != (test.want != 0) {
			t.Errorf("%s: %d, %v", name, vmid, holds)
		}
	}
}
