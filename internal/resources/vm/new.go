package vm

import (
	"context"
	"errors"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// controllerKey is the configuration key of scsi_controller.
const controllerKey = "scsihw"

// newController is the SCSI controller of a VM without a template. PVE's own default is
// one of 1998, for which the kernels of many images have no driver; its web interface
// sets this one, too.
const newController = "virtio-scsi-single"

// isClone reports whether a VM is, or is to be, cloned from a template.
func isClone(d settings.Document) bool { return !settings.IsNull(d.Values["template"]) }

// inherits reports whether a VM has, or is to have, settings of what it is made from: a
// template, or a backup.
func inherits(d settings.Document) bool { return isClone(d) || guests.IsRestored(d) }

// build makes a VM without a template, its disks and all of its configuration in one
// call.
func (a *vmApply) build(ctx context.Context) error {
	spec, err := a.vmSpec(ctx)
	if err != nil {
		return err
	}
	created, err := lifecycle.CreateVM(ctx, a.Client, spec)
	if a.forgoUpgrade(err) {
		delete(spec.Settings, upgradeKey)
		created, err = lifecycle.CreateVM(ctx, a.Client, spec)
	}
	return a.Take(created, err)
}

func (a *vmApply) vmSpec(ctx context.Context) (lifecycle.VMSpec, error) {
	node := a.Plan.Text("node")
	if node == "" {
		return lifecycle.VMSpec{}, errors.New("a VM without a template needs a node: set node, or the provider's defaults.node")
	}
	w, err := a.wanted(&guestconfig.Config{Kind: guestconfig.KindVM, Node: node})
	if err != nil {
		return lifecycle.VMSpec{}, err
	}
	values := w.Update().Set
	name, description := values["name"], values["description"]
	delete(values, "name")
	delete(values, "description")
	if values[controllerKey] == "" {
		values[controllerKey] = newController
	}
	if smbios := values[smbiosKey]; smbios != "" { // PVE generates a uuid only where nothing of SMBIOS is set.
		if values[smbiosKey], err = (settings.Prop{Name: "uuid"}).Put(smbios, codec.NewUID()); err != nil {
			return lifecycle.VMSpec{}, err
		}
	}
	return lifecycle.VMSpec{
		Node: node, Settings: values, Pool: a.Pool(), Name: name, Description: description,
		UID: codec.NewUID(), VMID: a.Plan.Integer("vmid"), Progress: a.Progress(ctx),
	}, nil
}

// forgoUpgrade reports whether a node refused ciupgrade, which it does not know, and has
// the apply do without it from then on.
func (a *vmApply) forgoUpgrade(refusal error) bool {
	if !slices.Contains(apierrors.UnknownParams(refusal), upgradeKey) {
		return false
	}
	a.Diags.AddAttributeWarning(settings.At(cloudInitGroup.Name).AtName("upgrade"), "The node does not support cloud_init.upgrade",
		"All other settings were written. Cloud-init decides by itself whether to upgrade packages, and plans show this diff until the node is upgraded.")
	a.withoutUpgrade = true
	return true
}
