package guests

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// warnOfFailedRecovery warns of an HA guest that stays down, which its plan would not show.
func (f *Refresh) warnOfFailedRecovery(ctx context.Context, state settings.Document) {
	listed, _, err := f.Client.View.Guest(ctx, f.Guest.VMID)
	if err != nil || listed.HAState == "" {
		return
	}
	who := f.kind.Describe(state)
	if listed.HAState == proxmox.HAError {
		f.Diags.AddWarning("A guest is in HA's error state",
			fmt.Sprintf("HA has given up on %s, and neither starts nor recovers it. The log of its last task on %s has the cause.\n\n"+
				"Apply ha = { state = \"disabled\" } to clear the error, fix the cause, and then apply ha = { state = \"started\" }.", who, state.Node()))
	}
	if len(replicas(state)) == 0 || state.Status() != PowerStopped {
		return
	}
	if missing := f.missingVolumes(ctx); len(missing) > 0 {
		directory := map[guestconfig.Kind]string{guestconfig.KindVM: "qemu-server", guestconfig.KindContainer: "lxc"}[f.kind.Kind]
		f.Diags.AddWarning("A replicated guest is on a node without its volumes",
			fmt.Sprintf("%s cannot start, because %s does not have %s. That happens when HA recovers a guest on a node without its replicas.\n\n"+
				"Apply ha = { state = \"disabled\" }. Then run this as root, where NODE is a replication target or the guest's former node:\n"+
				"  mv /etc/pve/nodes/%[2]s/%[4]s/%[5]d.conf /etc/pve/nodes/NODE/%[4]s/\n"+
				"Apply ha = { state = \"started\" }, and keep the guest on the nodes with its volumes by a strict HA rule or a restricted HA group.",
				who, state.Node(), strings.Join(missing, ", "), directory, f.Guest.VMID))
	}
}

// missingVolumes returns the guest's own volumes that its node provably lacks. Guests share the lists.
func (f *Refresh) missingVolumes(ctx context.Context) (missing []string) {
	for slot, volid := range f.Inspection.Config.Volumes() {
		storage := codec.Disk{Volume: volid}.Storage()
		if isDetached(slot) || codec.IsForeign(volid, f.Guest.VMID) || !f.Client.View.ShowsVolumes(ctx, storage, f.Guest.VMID, false) {
			continue
		}
		volumes, err := f.Client.View.Files(ctx, f.Inspection.Node, storage, f.kind.Content)
		if err == nil && !slices.ContainsFunc(volumes, func(v proxmox.Volume) bool { return v.VolID == volid }) {
			missing = append(missing, volid)
		}
	}
	slices.Sort(missing)
	return missing
}
