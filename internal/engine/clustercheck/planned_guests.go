package clustercheck

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// The CLI plans a guest before the resources that refer to it, such as its snapshots, so those resources can check a
// guest that does not exist yet. If the VMID is unknown, a resource cannot know which of the new guests it refers to.
// It then reports a problem only if every new guest has that problem. The report is only a warning if the VMID may also
// turn out to belong to an existing guest.

// CheckPlannedTemplate checks a linked clone of a template that this run creates. It rejects the clone if the
// template's storage does not support linked clones, or is local to another node than the clone's. source is the
// attribute that names the template, and vmid is its value. vmid is 0 and node is "" if they are unknown.
func CheckPlannedTemplate(ctx context.Context, client *proxmox.Client, kind guestconfig.Kind, source string, vmid int, node string, diags *diag.Diagnostics) {
	if handover.PlanOf(ctx).IsTemplateOfOtherAlias(source) {
		return
	}
	isCertain := vmid != 0 || handover.PlanOf(ctx).IsNewTemplate(source)
	templates := slices.DeleteFunc(slices.Clone(run.Of(client.Facts).Guest(vmid).Created), func(g run.Layout) bool { return !g.Template || g.Kind != kind })
	volume := lackingVolume(ctx, client, templates, func(s proxmox.NodeStorage, format string) bool { return s.LacksLinkedClones(kind, format) })
	if volume != "" {
		reportPlanned(ctx, diags, path.Root("linked_clone"), isCertain, "The new template's storage does not support linked clones",
			"This run creates the template with "+volume+". Remove linked_clone for a full copy, or put the template on LVM-thin, ZFS or Ceph.")
		return
	}
	if !isCertain || node == "" || slices.ContainsFunc(templates, func(g run.Layout) bool { return g.Node == node }) {
		return
	}
	if local := lackingVolume(ctx, client, templates, func(s proxmox.NodeStorage, _ string) bool { return !bool(s.Shared) }); local != "" {
		reportPlanned(ctx, diags, path.Root("node"), isCertain, "A linked clone has to be on the new template's node",
			"This run creates the template with "+local+", which is not shared with "+node+". Set node to the template's node, or remove linked_clone for a full copy.")
	}
}

// CheckPlannedSnapshot rejects a snapshot of a guest that this run creates on a storage without
// snapshots. vmid is 0 if it is unknown.
func CheckPlannedSnapshot(ctx context.Context, client *proxmox.Client, vmid int, diags *diag.Diagnostics) {
	guests := slices.DeleteFunc(slices.Clone(run.Of(client.Facts).Guest(vmid).Created), func(g run.Layout) bool { return g.Template })
	if volume := lackingVolume(ctx, client, guests, proxmox.NodeStorage.LacksSnapshots); volume != "" {
		reportPlanned(ctx, diags, path.Root("vmid"), vmid != 0, "The new guest's storage does not support snapshots",
			"This run creates the guest with "+volume+". Put all of its volumes on a storage with snapshots, such as LVM-thin, ZFS or Ceph, "+
				"make a VM's disks files in the format qcow2, or back up the guest instead.")
	}
}

// LacksSnapshotsAfterUpdate checks the volumes that a guest will have after this run's planned update. It returns a
// description of one volume that does not support snapshots, or "". isChanged is false if the run changes none of the
// guest's volumes, and the caller then has to check the current volumes.
func LacksSnapshotsAfterUpdate(ctx context.Context, client *proxmox.Client, vmid int) (volume string, isChanged bool) {
	guest := run.Of(client.Facts).Guest(vmid).ChangedVolumes
	// If the node is unknown, the check runs when the CLI plans again during the apply.
	if guest == nil || guest.Node == "" {
		return "", guest != nil
	}
	return lackingVolume(ctx, client, []run.Layout{*guest}, proxmox.NodeStorage.LacksSnapshots), true
}

// lackingVolume checks whether each of the planned guests has a volume whose storage lacks a feature, such as
// snapshots. If so, it returns a description of one such volume for a message, and otherwise "".
func lackingVolume(ctx context.Context, client *proxmox.Client, guests []run.Layout, lacks func(s proxmox.NodeStorage, format string) bool) string {
	var found []string
	for i, guest := range guests {
		if len(guest.Volumes) == 0 {
			return ""
		}
		// If this read fails, the plan reports nothing, and the problem is left for the apply to find.
		storages, _ := client.View.Storages(ctx, guest.Node)
		for _, slot := range slices.Sorted(maps.Keys(guest.Volumes)) {
			volume := guest.Volumes[slot]
			storage, listed := storages.Lookup(volume.Storage)
			if !listed || !lacks(storage, volume.Format) {
				continue
			}
			if volume.Format == proxmox.FormatSubvolume {
				slot += " as a subvolume (size_gib = 0)"
			}
			found = append(found, fmt.Sprintf("%s on storage %s, of type %s", slot, volume.Storage, storage.Type))
			break
		}
		if len(found) <= i {
			return ""
		}
	}
	if len(found) == 0 {
		return ""
	}
	return slices.Min(found)
}

func reportPlanned(ctx context.Context, diags *diag.Diagnostics, at path.Path, isCertain bool, summary, detail string) {
	if isCertain {
		forecast.In(ctx).Report(diags, forecast.Storage.Finds(at, summary, detail))
		return
	}
	diags.AddAttributeWarning(at, summary, detail)
}
