package guests

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lifecycle"
)

const missingRemedy = "replace the guest with -replace, or restore what is missing, or detach it in Proxmox VE and remove its unused disk. " +
	"If the replacement is refused until another change is applied, apply that change without the new volumes first"

// planMissingVolumes keeps an update from creating a volume next to one that the guest refers to and
// that does not exist, as after a container's destroy that failed halfway. PVE chooses a name by the
// storage's list alone, so two slots would share the new volume. The plan only warns, because it is
// not told of -replace.
func (d *Draft) planMissingVolumes(ctx context.Context, planner Planner) {
	if d.Client == nil || !d.updatesInPlace() || d.RunsReinstall || d.Diags.HasError() {
		return
	}
	_, storages := planner.Needs()
	if len(storages) == 0 {
		return
	}
	config, err := d.Client.View.GuestConfig(ctx, d.Kind.Kind, d.State.Node(), d.State.VMID())
	if err != nil {
		return // The refresh or the apply reports it.
	}
	d.Decided.Missing = lifecycle.MissingVolumesOn(ctx, d.Client, config, slices.Collect(maps.Keys(storages)))
	if len(d.Decided.Missing) > 0 {
		d.Diags.AddWarning("The guest refers to a volume that does not exist",
			fmt.Sprintf("%s: %s. The apply fails unless you %s.", d.Kind.Describe(d.State), describeMissing(d.Decided.Missing), missingRemedy))
	}
}

func describeMissing(volids []string) string {
	return fmt.Sprintf("it refers to %s, which the storage does not have, and a new volume could get that name and be in two slots", strings.Join(volids, ", "))
}
