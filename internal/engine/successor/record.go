package successor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// Guest identifies a new guest that may replace an old guest. Its VMID is 0 until it is created.
type Guest struct {
	VMID    int    `json:"vmid"`
	UID     string `json:"uid"`
	Name    string `json:"name"`
	WaitFor string `json:"wait_for,omitempty"`
	// IsUnchecked is set if the guest was recorded before it was created, so the readiness checks of its rolling update
	// group have not been run on it yet.
	IsUnchecked bool `json:"unchecked,omitempty"`
}

// describe names the guest in a message.
func (s Guest) describe(k *guests.Kind) string {
	if s.VMID == 0 {
		return strings.TrimSuffix(fmt.Sprintf("the new %s %q", k, s.Name), ` ""`)
	}
	return proxmox.NameGuest(k.Kind, s.VMID, s.Name, "")
}

// privateSuccessors is the key of the old guest's private state that lists the replacement guests which were not ready
// at its destroy. The failed destroy writes the list for the next destroy, whose plan removes the guests that are
// destroyed too. States of released versions contain this key.
const privateSuccessors tfbase.PrivateKey[[]Guest] = "kept_for"

// Forget removes the replacement guests that a rejected destroy has recorded from a guest's private state, because the
// guest stays after all.
func Forget(ctx context.Context, private tfbase.PrivateWriter, diags *diag.Diagnostics) {
	privateSuccessors.Drop(ctx, private, diags)
}

// recordedBesides returns the replacement guests that earlier runs have recorded, except those that this run has
// created.
func (o *oldGuest) recordedBesides(created []*Candidate) (others []*Candidate) {
	for _, guest := range o.recorded {
		isToBeCreated := slices.Contains(o.toCreate, guest.Name)
		isSameGuest := func(c *Candidate) bool {
			matchesByName := (guest.VMID == 0 || isToBeCreated) && c.Name == guest.Name
			matchesByVMID := guest.VMID != 0 && c.VMID == guest.VMID
			return matchesByName || matchesByVMID
		}
		switch {
		case slices.ContainsFunc(created, isSameGuest):
		case isToBeCreated && !o.isDeposed:
			others = append(others, &Candidate{Name: guest.Name, WaitFor: guest.WaitFor, Unfinished: reasonNotCreated})
		default:
			others = append(others, &Candidate{Guest: guest, isRecorded: true})
		}
	}
	return others
}
