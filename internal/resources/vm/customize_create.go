package vm

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// buildDigest identifies the planned template, apart from its timeouts.
func buildDigest(plan settings.Document, recipe string) string {
	digest := sha256.New()
	_, _ = fmt.Fprintln(digest, recipe)
	for _, name := range slices.Sorted(maps.Keys(plan.Values)) {
		if value := plan.Values[name]; name != "timeouts" && name != vmmodel.CustomizeName && settings.IsKnown(value) {
			_, _ = fmt.Fprintln(digest, name, value)
		}
	}
	return fmt.Sprintf("%.6x", digest.Sum(nil))
}

// createToCustomize creates the VM that becomes a customized template, or continues with the one of
// an earlier run that was killed.
func (a *vmApply) createToCustomize(ctx context.Context, spec lifecycle.VMSpec, wanted seedconfig.Customize) error {
	recipe := wanted.Recipe(ctx)
	record := records.Customization{
		Stage: records.Customizing, Slot: vmmodel.CustomizeSlot(a.Managed), Storage: wanted.Storage.ValueString(), Recipe: recipe, Build: buildDigest(a.Plan, recipe),
	}
	if record.Slot == "" {
		return vmmodel.ErrNoCustomizeSlot
	}
	spec.Source = record.Encode()
	// The guest would prefer PVE's cloud-init drive to the seed. An empty drive keeps its place in
	// the boot order.
	if slot := vmmodel.DriveLocationOf(&guestconfig.Config{Current: spec.Settings}).Slot; slot != "" {
		spec.Settings[slot] = vmsettings.EmptyDrive
	}
	delete(spec.Settings, "protection")               // It would keep the drive from being removed, and a failed VM from being destroyed.
	delete(spec.Settings, vmsettings.TPMGroup.Device) // A TPM creates its keys at the first start, and clones would share them.

	// Each round takes one VM of an earlier run out of the way.
	for {
		created, err := lifecycle.CreateVM(ctx, a.Client, spec)
		left, found, same := lifecycle.SameBuild(err, record)
		if !same {
			return a.RecordCreated(created, err)
		}
		if created, err = lifecycle.TakeOver(ctx, a.Client, left); err != nil {
			return fmt.Errorf("resume the build of an earlier run in %s: %w", left, err)
		}
		switch {
		case created.Guest.VMID == 0:
		case found.Stage != records.CustomizeFailed:
			return a.RecordCreated(created, nil)
		default:
			if err := destroyFailedBuild(ctx, a.Client, created, found, a.Progress(ctx)); err != nil {
				return err
			}
		}
	}
}
