package guests

import (
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// LinkedClonesOf returns the guests that the token can see and whose volumes depend on a template's volumes. It checks
// only the storages for which counts returns true. Clones on LVM-thin never depend on their template.
func LinkedClonesOf(ctx context.Context, k *Kind, client *proxmox.Client, vmid int, counts func(storage string) bool) ([]proxmox.Resource, error) {
	listed, exists, err := client.View.Guest(ctx, vmid)
	if err != nil || !exists {
		return nil, err
	}
	template, err := client.View.GuestConfig(ctx, k.Kind, listed.Node, vmid)
	if err != nil {
		return nil, err
	}
	clones := map[int]proxmox.Resource{}
	for _, base := range template.Volumes() {
		storage := codec.Disk{Volume: base}.Storage()
		if !counts(storage) {
			continue
		}
		volumes, err := client.View.Files(ctx, listed.Node, storage, k.Content)
		if err != nil {
			return nil, err
		}
		for _, volume := range volumes {
			if owner := int(volume.VMID); strings.HasPrefix(volume.VolID, base+"/") {
				clone, _, _ := client.View.Guest(ctx, owner) // The list was just read.
				clone.VMID = owner
				clones[owner] = clone
			}
		}
	}
	return slices.SortedFunc(maps.Values(clones), func(a, b proxmox.Resource) int { return a.VMID - b.VMID }), nil
}
