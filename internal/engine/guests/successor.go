package guests

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// Successor is a guest that may replace another. It has no VMID before it is created.
type Successor struct {
	VMID    int    `json:"vmid"`
	UID     string `json:"uid"`
	Name    string `json:"name"`
	WaitFor string `json:"wait_for,omitempty"`
	// IsUnchecked is set if it was recorded before its creation, so that no destroy has run the checks of its group.
	IsUnchecked bool `json:"unchecked,omitempty"`
}

// Describe names the guest in a message.
func (s Successor) Describe(k *Kind) string {
	if s.VMID == 0 {
		return strings.TrimSuffix(fmt.Sprintf("the new %s %q", k, s.Name), ` ""`)
	}
	return proxmox.NameGuest(k.Kind, s.VMID, s.Name, "")
}

// PrivateKeptFor has the successors that were not ready when a guest was to be destroyed. The refused destroy writes it for
// the next one, whose plan takes out the successors that are destroyed too.
const PrivateKeptFor tfbase.PrivateKey[[]Successor] = "kept_for"

// PrivateRemoved passes from the plan of a destroy that is not part of a replacement to its apply. It has the names of the
// successors in [PrivateKeptFor] that the same apply creates.
const PrivateRemoved tfbase.PrivateKey[[]string] = "removed"

// SaveKeptFor writes [PrivateKeptFor], or removes it if there is no successor.
func SaveKeptFor(ctx context.Context, private tfbase.PrivateWriter, successors []Successor, diags *diag.Diagnostics) {
	if len(successors) == 0 {
		PrivateKeptFor.Drop(ctx, private, diags)
		return
	}
	PrivateKeptFor.Set(ctx, private, successors, diags)
}
