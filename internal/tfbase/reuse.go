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
				"Set defaults.pool to a pool, which proxmox_connection can create, so that used VMIDs are recorded in it. Otherwise the next guest gets the "+
					"highest VMID again once its guest is destroyed, and a backup job or a monitor that still names the old guest affects the new one.")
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
				"Grant the API token "+lack.String()+", with propagation to nested pools. It needs that to record used VMIDs in defaults.pool.")
			return
		}
	}
}
