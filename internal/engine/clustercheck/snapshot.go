package clustercheck

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// CheckSnapshotMemory rejects include_ram for a container.
func CheckSnapshotMemory(guest proxmox.Guest, includesRAM bool, diags *diag.Diagnostics) {
	if guest.Kind == guestconfig.KindContainer && includesRAM {
		diags.AddAttributeError(path.Root("include_ram"), "Cannot include RAM in the snapshot of a container", "Remove include_ram: Proxmox VE saves the memory of VMs only.")
	}
}

// CheckSnapshotStorages rejects a guest whose volumes cannot have snapshots, once the run has updated it.
func CheckSnapshotStorages(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, diags *diag.Diagnostics) {
	summary := fmt.Sprintf("Cannot create a snapshot of %s: its storage does not support snapshots", guest)
	switch volume, isChanged := LacksSnapshotsAfterUpdate(ctx, client, guest.VMID); {
	case volume != "":
		diags.AddAttributeError(path.Root("vmid"), summary, "After this apply it has "+volume+". "+explain.NoSnapshotsRemedy)
	case !isChanged:
		if able, err := client.View.CanSnapshot(ctx, guest); err != nil || able {
			return
		}
		config, err := client.View.GuestConfig(ctx, guest.Kind, guest.Node, guest.VMID)
		if err != nil {
			return // The apply reports the cause.
		}
		switch hostPath := volumes.CheckNoHostPath(config); {
		case hostPath == nil:
			diags.AddAttributeError(path.Root("vmid"), summary, explain.NoSnapshotsRemedy)
		case run.Of(client.Facts).Guest(guest.VMID).Update == nil: // An update may remove the path first.
			explain.AddAttributeError(diags, path.Root("vmid"), "create a snapshot of "+guest.String(), hostPath)
		}
	}
}
