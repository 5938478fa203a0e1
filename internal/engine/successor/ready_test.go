package successor

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/pvelab"
)

func TestDeniedReadOfANamesakeIsAnErrorUnlessItHasVanished(t *testing.T) {
	t.Parallel()
	for _, vanishes := range []bool{true, false} {
		lab := clienttest.StartLab(t, "9.2")
		hand := clienttest.HandOf(t, lab)
		pvetest.NoError(t, hand.CreateVM(t.Context(), "pve1", 20001, byhand.Params{"name": "web"}))
		client := clienttest.OnLab(t, lab, clienttest.BeforeRead(t, "/20001/pending", func() {
			if vanishes {
				pvetest.NoError(t, hand.Destroy(t.Context(), 20001))
			}
			labtest.Inject(t, lab, pvelab.Fault{Path: ".*/20001/pending", Status: http.StatusForbidden, Text: "Permission check failed (/vms/20001, VM.Audit)"})
		}))
		old := &oldGuest{client: client, kind: &guests.Kind{Kind: guestconfig.KindVM}}
		found, err := old.managedGuestsNamed(t.Context(), "web")
		if len(found) != 0 || (err == nil) != vanishes || apierrors.IsPermission(err) == vanishes {
			t.Errorf("the namesake vanishes: %v; got %v, %v", vanishes, found, err)
		}
	}
}
