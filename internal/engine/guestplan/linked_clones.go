package guestplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkLinkedClones reports, once per run, the linked clones that prevent a template from being
// destroyed. Managed clones are only a warning, because the run can replace them first.
func checkLinkedClones(ctx context.Context, r *guests.Resource, vmid int, diags *diag.Diagnostics) {
	if vmid == 0 || !r.Ready() || !r.Data.Run().RecordTemplateDestroyed(vmid) {
		return
	}
	clones, err := LinkedClonesOf(ctx, r.Kind, r.Data.Client, vmid, func(string) bool { return true })
	explain.AddWarningAs(diags, "Cannot look for linked clones of the template", fmt.Sprintf("look for linked clones of template %d", vmid), err)
	var managed, unmanaged []string
	for _, clone := range clones {
		guestName, marked := Identify(ctx, r.Data.Client, clone)
		name := proxmox.NameGuest(r.Kind.Kind, clone.VMID, guestName, clone.Node)
		switch {
		case r.Data.Run().Guest(clone.VMID).IsDestroyed:
		case marked:
			managed = append(managed, name)
		case clone.Node == "" && r.Data.CloneRange.Contains(clone.VMID): // The run may finish its destroy.
			managed = append(managed, "a volume of "+name+", which no longer exists or which the token cannot see")
		default:
			unmanaged = append(unmanaged, name)
		}
	}
	if len(unmanaged) > 0 {
		diags.AddError(fmt.Sprintf("Cannot destroy template %d: it has linked clones that this provider does not manage", vmid),
			strings.Join(unmanaged, "\n")+"\n\nDestroy them, or make them full copies by moving their disks to another storage. "+
				"To leave the template in place, remove it from the state instead.")
	}
	if len(managed) > 0 {
		diags.AddWarning("The template has linked clones, which must be destroyed first",
			fmt.Sprintf("Template %d has linked clones, which must be destroyed first:\n", vmid)+
				strings.Join(managed, "\n")+"\n\nThe apply fails unless it replaces or destroys all of them. "+
				"If the clones set the reinstall attribute, set lifecycle { create_before_destroy = true } on the template, "+
				"or reinstall them in an earlier apply that keeps the template. "+
				"A disk that a reinstall keeps stays linked until it is moved to another storage.")
	}
}

// LinkedClonesOf returns the guests visible to the token whose volumes depend on a template's volumes
// on the storages that count. On LVM-thin there are none.
func LinkedClonesOf(ctx context.Context, k *guests.Kind, client *proxmox.Client, vmid int, counts func(storage string) bool) ([]proxmox.Resource, error) {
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

// Identify reads a guest's name, which the cluster's list lacks for a new guest, and whether it has
// this provider's marker. The name is for messages, and "" if it is unknown.
func Identify(ctx context.Context, client *proxmox.Client, guest proxmox.Resource) (name string, marked bool) {
	config, err := client.View.GuestConfig(ctx, guestconfig.Kind(guest.Type), guest.Node, guest.VMID)
	if err != nil {
		reported, _ := guest.Reported()
		return reported.Name, false
	}
	_, marked = config.Marker()
	return config.Name(), marked
}
