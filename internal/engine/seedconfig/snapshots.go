package seedconfig

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// InSnapshots describes the VM snapshots that have an image in a drive, or returns "". A VM that is
// rolled back to one cannot start without the image.
func InSnapshots(ctx context.Context, client *proxmox.Client, node, volid string) (string, error) {
	storage, _, err := codec.SplitVolID(volid)
	if err != nil {
		return "", err
	}
	shared, err := client.View.IsShared(ctx, node, storage)
	if err != nil {
		return "", err
	}
	snapshots, err := client.Storage.SnapshotUsers(ctx, proxmox.VolumeSearch{VolID: volid, Node: node, IsShared: shared})
	return strings.Join(snapshots, "; "), err
}

// DeleteUnused deletes those of the given volumes that are a VM's own seed images, and are in no drive and in none of its
// snapshots. The other images are deleted by the VM's next update, or with the VM.
func DeleteUnused(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, volids []string, diags *diag.Diagnostics) {
	for _, volid := range volids {
		if name, isSeed := records.ParseSeed(volid); !isSeed || name.UID != guest.UID {
			continue
		}
		own, err := client.Gate.Own(ctx, guest)
		if err != nil || own.Config().SlotOf(volid) != "" {
			continue
		}
		if guest.Node = own.Node(); mayBeInSnapshot(ctx, client, guest, volid) {
			continue
		}
		users, err := Users(ctx, client, guest.Node, volid)
		if err == nil && len(users) == 0 {
			err = client.Storage.Delete(ctx, guest.Node, volid)
		}
		if !proxmox.IsUncheckedVMs(err) {
			explain.AddWarningAs(diags, "Cannot delete an outdated seed", "delete the outdated seed "+volid, err)
		}
	}
}

// mayBeInSnapshot reports whether one of a VM's snapshots has an image, or cannot be read.
func mayBeInSnapshot(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, volid string) bool {
	snapshots, err := client.VMs.Snapshots(ctx, guest.Node, guest.VMID)
	return err != nil || slices.ContainsFunc(snapshots, func(snapshot proxmox.Snapshot) bool {
		volids, err := client.View.SnapshotVolumes(ctx, guest, snapshot)
		return err != nil || slices.Contains(volids, volid)
	})
}
