package volume

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// adopt is the import ID prefix for a volume whose VM is unmanaged.
const adopt = "adopt:"

// ImportState imports a volume by its ID. With the prefix "adopt:" it accepts a disk of a stopped,
// unmanaged VM, which the next apply turns into its holder.
func (r *Resource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	diags := &resp.Diagnostics
	id := req.ID
	if id == "" {
		id = tfbase.IdentityText(ctx, req.Identity, "volume_id", diags)
	}
	volid, adopts := strings.CutPrefix(id, adopt)
	if !strings.Contains(volid, ":") { // A storage may be called "adopt".
		volid, adopts = id, false
	}
	if _, _, err := codec.SplitVolID(volid); err != nil || codec.VolumeOwner(volid) == 0 {
		diags.AddError(fmt.Sprintf("Invalid import id %q", id), "Use the id of a VM's volume, such as ceph:vm-20001-disk-0, or "+
			"adopt:ceph:vm-20001-disk-0 if the VM is unmanaged (not created by this provider).")
	}
	client := r.Client(diags)
	if diags.HasError() || !r.Data.RequireVMIDRange(diags) {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	v, err := findImported(ctx, client, volid, adopts)
	if err != nil {
		explain.AddError(diags, "import "+volid, err)
		return
	}
	v.PassOn(client)
	m := model{Name: types.StringValue(fmt.Sprintf("vm-%d-%s", v.Holder.VMID, v.Slot))}
	m.setFrom(v)
	for name, value := range map[string]attr.Value{"name": m.Name, "volume_id": m.VolumeID, "holder_vmid": m.HolderVMID, "node": m.Node, "uid": m.UID} {
		diags.Append(resp.State.SetAttribute(ctx, path.Root(name), value)...)
	}
	m.identify(ctx, resp.Identity, diags)
	saveFallbackIdentity(ctx, resp.Private, v.Holder, diags)
}

// findImported finds a volume, and rejects one whose VM is not a holder and cannot become one.
func findImported(ctx context.Context, client *proxmox.Client, volid string, adopts bool) (volumes.HeldVolume, error) {
	owner := proxmox.Guest{Kind: guestconfig.KindVM, VMID: codec.VolumeOwner(volid)}
	if err := client.Gate.CheckRange(owner); err != nil {
		return volumes.HeldVolume{}, err
	}
	owner.Node, _ = client.View.Locate(ctx, owner.VMID) // Without a node, the gate reads a list of its own.
	s, err := client.Gate.Recall(ctx, owner)
	if err != nil {
		return volumes.HeldVolume{}, err
	}
	config := s.Config()
	if config == nil {
		return volumes.HeldVolume{}, client.Gate.Refusal(owner, s)
	}
	who := proxmox.NameGuest(guestconfig.KindVM, config.VMID, config.Name(), config.Node)
	v, found := volumes.FindVolume(config, volid, "")
	switch {
	case !found:
		return v, fmt.Errorf("it is not a disk of %s", who)
	case volumes.HoldsVolumes(config):
		return v, nil
	case v.Holder.UID != "":
		return v, fmt.Errorf("it is a disk of %s, a proxmox_vm, and is destroyed with that VM. Reassign the disk to a new, stopped VM "+
			"in Proxmox VE, and import it as adopt:<new volume id>", who)
	case !adopts:
		return v, fmt.Errorf("%s is an unmanaged VM. To make it the volume's holder (a VM that owns the volume and never starts), "+
			"import %q: the next apply adds a marker to the VM's notes and protects the VM", who, adopt+volid)
	case config.Template():
		return v, fmt.Errorf("%s is a template", who)
	case !v.Holder.HasFallbackIdentity():
		return v, fmt.Errorf("%s has no SMBIOS UUID, which identifies the VM until it has a marker: set a UUID in its SMBIOS settings first", who)
	}
	status, err := client.VMs.Status(ctx, config.Node, config.VMID)
	if err == nil && (status.Running() || bool(status.HA.Managed)) {
		err = fmt.Errorf("%s is running or under HA, but a volume's holder VM must never run: stop the VM, and remove it from HA", who)
	}
	return v, err
}
