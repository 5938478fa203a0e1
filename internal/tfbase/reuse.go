package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/privileges"
)

// WarnReuse warns, once per run, if the VMID of a destroyed guest may be reused. Call it when
// planning to create a guest without an explicit VMID. If the guest sets its own pool and
// defaults.pool is unset, that is treated as a deliberate choice and there is no warning.
func (d *ProviderData) WarnReuse(ctx context.Context, ownPool bool, diags *diag.Diagnostics) {
	if d.ForTemplates {
		return // Template VMIDs are meant to be reused.
	}
	if d.Client == nil || ownPool && d.Defaults.Pool == "" {
		return
	}
	d.Facts.WarnOnce("VMID reuse", func() {
		if d.Defaults.Pool == "" {
			diags.AddWarning("VMIDs of destroyed guests may be reused",
				"Without defaults.pool, used VMIDs are not recorded: when the guest with the highest VMID is destroyed, the next guest "+
					"gets that VMID, and anything that still targets the old guest (a backup, a monitor, an operator's command) "+
					"affects the new one. Set defaults.pool to a pool, which proxmox_connection can create. VMIDs are then reserved in it.")
			return
		}
		d.warnCannotReserve(ctx, diags)
	})
}

func (d *ProviderData) warnCannotReserve(ctx context.Context, diags *diag.Diagnostics) {
	reservations := Use{Capability: "id-ledger", Scope: privileges.Scope{"pool": {d.Defaults.Pool}}}
	_, lacks, err := reservations.lacks(ctx, d.Client)
	if err != nil {
		return // The privilege check that follows reports the same error.
	}
	for _, lack := range lacks {
		if lack.Proof == privileges.Missing {
			diags.AddWarning("VMIDs of destroyed guests may be reused",
				"VMIDs are reserved in the pool set in defaults.pool, but the API token lacks "+lack.String()+". Without that privilege, the next guest may get "+
					"the VMID of a destroyed one. Grant the privilege with propagation to nested pools.")
			return
		}
	}
}
