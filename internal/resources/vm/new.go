package vm

import (
	"context"
	"errors"
	"maps"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// build creates a VM without a template, with its disks and entire configuration, in one call.
func (a *vmApply) build(ctx context.Context) error {
	spec, err := a.vmSpec(ctx)
	if err != nil {
		return err
	}
	created, err := lifecycle.CreateVM(ctx, a.Client, spec)
	if a.followUps.skipUnsupportedUpgrade(err) {
		delete(spec.Settings, upgradeKey)
		created, err = lifecycle.CreateVM(ctx, a.Client, spec)
	}
	return a.Creation.Record(created, err)
}

func (a *vmApply) vmSpec(ctx context.Context) (lifecycle.VMSpec, error) {
	node := a.Plan.Node()
	if node == "" {
		return lifecycle.VMSpec{}, errors.New("a VM without a template needs a node: set node, or the provider's defaults.node")
	}
	blank := &guestconfig.Config{Kind: guestconfig.KindVM, Node: node}
	forARM := isARM(a.Job, blank) || vmmodel.HasARMMachine(a.Managed)
	blank.Current = vmmodel.NewValues(forARM, a.Managed.Text("os_type") == vmmodel.Windows11)
	w, err := a.wanted(blank)
	if err != nil {
		return lifecycle.VMSpec{}, err
	}
	values := w.Desired
	maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
	name, description := values["name"], values["description"]
	delete(values, "name")
	delete(values, "description")
	if err := a.addFirmwareVolumes(blank, values, forARM); err != nil {
		return lifecycle.VMSpec{}, err
	}
	bootFromImage(values, a.Plan)
	if smbios := values[vmsettings.SMBIOSKey]; smbios != "" { // PVE generates a UUID only if no SMBIOS field is set.
		if values[vmsettings.SMBIOSKey], err = (settings.Prop{Name: "uuid"}).Put(smbios, records.NewUID()); err != nil {
			return lifecycle.VMSpec{}, err
		}
	}
	return lifecycle.VMSpec{
		Node: node, Settings: values, Pool: a.Pool(), Name: name, Description: description,
		UID: records.NewUID(), VMID: a.Plan.VMID(), Progress: a.Progress(ctx),
	}, nil
}

// addFirmwareVolumes adds the EFI disk and the TPM state that a new VM needs and does not configure. A VM without any
// storage, such as one that boots from the network, gets none.
func (a *vmApply) addFirmwareVolumes(blank *guestconfig.Config, values map[string]string, forARM bool) error {
	for slot, options := range vmmodel.FirmwareVolumes(forARM, func(key string) string { return values[key] }) {
		if values[slot] != "" || storageOfNew(a.Job, blank) == "" {
			continue
		}
		volume, err := a.newVolume(blank, slot, nil)
		if err != nil {
			return err
		}
		values[slot] = volume + "," + options
		a.Volumes.ExpectAtCreation(slot)
	}
	return nil
}
