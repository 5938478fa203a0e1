package listing

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/list/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// AdoptUID is the uid in the identity of an unmanaged guest. Importing that identity adopts the
// guest.
const AdoptUID = "adopt"

// guestFilter is the model of a guest's list block.
type guestFilter struct {
	Filter
	Unmanaged types.Bool `tfsdk:"unmanaged"`
}

// GuestAttributes returns the attributes of the list block that [Guests] serves.
func GuestAttributes() map[string]schema.Attribute {
	attributes := FilterAttributes()
	attributes["unmanaged"] = schema.BoolAttribute{
		Optional: true,
		MarkdownDescription: "List the guests in `vmid_range` that have no marker, instead of the managed ones. Their identities have " +
			"`uid = \"adopt\"`, so importing one adopts the guest. Defaults to `false`.",
	}
	return attributes
}

// unmanagedCandidates returns candidates for the guests without a marker. A guest that cannot be
// adopted yields a warning. found is called for each of the others.
func unmanagedCandidates(readers []GuestReader, found func(Guest)) []Candidate {
	candidates := make([]Candidate, len(readers))
	for i, reader := range readers {
		candidates[i] = func(ctx context.Context) (*Item, error) {
			guest, _, err := reader(ctx)
			if err != nil || !guest.unmanaged {
				return nil, err
			}
			if !guest.identifiable {
				return nil, &gapError{fmt.Errorf("%s %d is left out: a VM needs an SMBIOS uuid to be adopted, and a container a network interface", guest.Kind, guest.VMID)}
			}
			found(guest)
			return &Item{
				Name:     strings.TrimSpace(fmt.Sprintf("%s (%d, unmanaged)", guest.Name, guest.VMID)),
				Identity: map[string]attr.Value{"vmid": types.Int64Value(int64(guest.VMID)), "uid": types.StringValue(AdoptUID)},
			}, nil
		}
	}
	return candidates
}
