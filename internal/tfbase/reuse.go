package tfbase

import (
	"context"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/privileges"
)

// reuse remembers that the warning about ids was given: once a run is enough.
type reuse struct{ once sync.Once }

// WarnReuse warns, once in a run, where an id may come back after its guest is
// gone. Call it when a guest is planned to be made without an id of its own. Who gives
// a guest a pool of its own has chosen not to have defaults.pool, and need not hear of it
// at every run.
func (d *ProviderData) WarnReuse(ctx context.Context, ownPool bool, diags *diag.Diagnostics) {
	if d.OfTemplates {
		return // Theirs are.
	}
	if d.Client == nil || ownPool && d.Defaults.Pool == "" {
		return
	}
	d.reuse.once.Do(func() {
		if d.Defaults.Pool == "" {
			diags.AddWarning("VMIDs of destroyed guests may be reused",
				"Without defaults.pool, used VMIDs are not recorded: when the guest with the highest id is destroyed, the next guest gets that id, and "+
					"anything still aimed at the old guest (a backup, a monitor, an operator's command) hits the new one. "+
					"Set defaults.pool to a pool, which proxmox_connection can create: ids are then reserved in it.")
			return
		}
		d.warnNoLedger(ctx, diags)
	})
}

func (d *ProviderData) warnNoLedger(ctx context.Context, diags *diag.Diagnostics) {
	ledger := Use{Capability: "id-ledger", Scope: privileges.Scope{"pool": {d.Defaults.Pool}}}
	_, lacks, err := ledger.lacks(ctx, d.Client)
	if err != nil {
		return // What follows asks the same, and says so.
	}
	for _, lack := range lacks {
		if lack.Proof == privileges.Missing {
			diags.AddWarning("VMIDs of destroyed guests may be reused",
				"Ids are reserved in the pool of defaults.pool, for which the API token lacks "+lack.String()+". Without it the next guest may get the id of one that was destroyed. Grant it with propagation to nested pools.")
			return
		}
	}
}
