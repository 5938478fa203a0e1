package guests

import (
	"context"
	"fmt"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Inspect reads the guest of a state from PVE, and checks who owns it.
//
// The CLI drops the private state when the provider is killed during an apply, and when it replaces a tainted guest.
// The fallback identity of a guest without a marker is then lost. Inspect recognizes such a guest by the MAC addresses
// in the state, and saves its fallback identity again.
func (k *Kind) Inspect(
	ctx context.Context, client *proxmox.Client, state settings.Document, private PrivateState, diags *diag.Diagnostics,
) (proxmox.Guest, proxmox.Inspection, error) {
	guest := k.GuestOf(ctx, state, private, diags)
	if IsAdopting(state) {
		PrivateAdopting.Set(ctx, private, guest.UID, diags)
	}
	inspection, err := client.Inspect(ctx, guest)
	config := inspection.Config
	mayBeUnrecognized := inspection.Ownership == proxmox.Unmanaged && !guest.HasFallbackIdentity()
	if err != nil || !mayBeUnrecognized || config == nil {
		return guest, inspection, err
	}
	if _, marked := config.Marker(); marked {
		return guest, inspection, nil
	}
	macs := guestnet.MACs(state)
	if len(macs) == 0 {
		if state.Provisioned() && config.Name() == state.Text(k.NameAttribute) {
			err = fmt.Errorf("it has no marker, and no network device by which to recognize it, so it is left alone and stays in the state. "+
				"If it is the same %s, add the line %s to its notes; otherwise run `terraform state rm`", k, records.Marker{UID: guest.UID, VMID: guest.VMID})
		}
		return guest, inspection, err
	}
	seen := state.Clone()
	k.ReportAddresses(seen, config, guestnet.FoundAddresses{}, nil, false)
	if !maps.Equal(guestnet.MACs(seen), macs) {
		return guest, inspection, nil
	}
	guest.SMBIOSUUID, guest.CTime, guest.MACs = config.SMBIOSUUID(), config.CTime(), config.MACs()
	SaveFallbackIdentity(ctx, private, guest, diags)
	inspection, err = client.Inspect(ctx, guest)
	return guest, inspection, err
}
