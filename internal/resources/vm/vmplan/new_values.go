package vmplan

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// isBuilt reports whether the plan creates a VM that is neither cloned nor restored.
func isBuilt(c *guestplan.Change) bool { return c.Creates() && !inherits(c.Plan) }

// isConfiguredAsARM tells whether a VM that inherits no architecture is an ARM VM.
func (v *vmFacts) isConfiguredAsARM(c *guestplan.Change) predict.Fact {
	if vmmodel.HasARMMachine(c.Config) {
		return predict.Yes
	}
	if c.HasUnknown("architecture") {
		return predict.Maybe
	}
	return v.isARM(c, predict.ValuesOf(map[string]string{vmsettings.ArchitectureKey: c.Config.Text("architecture")}))
}

// newValues predicts [vmmodel.NewValues]. A key is unknown if it depends on an unknown architecture or OS type.
func (v *vmFacts) newValues(c *guestplan.Change) map[string]predict.Value {
	isARM := v.isConfiguredAsARM(c)
	isWindows11 := predict.Known(c.Config.Text("os_type") == vmmodel.Windows11).Unless(c.HasUnknown("os_type"))
	var possible []map[string]string
	for _, arm := range []bool{isARM == predict.Yes, isARM != predict.No} {
		possible = append(possible, vmmodel.NewValues(arm, isWindows11 == predict.Yes), vmmodel.NewValues(arm, isWindows11 != predict.No))
	}
	values := map[string]predict.Value{}
	for _, each := range possible {
		for key, text := range each {
			values[key] = predict.Value{Text: text}
			if slices.ContainsFunc(possible, func(other map[string]string) bool { return other[key] != text }) {
				values[key] = predict.Unknown
			}
		}
	}
	return values
}

// writeFirmwareVolumes adds [vmmodel.FirmwareVolumes] to a VM whose settings are written. storage is "" if it is unknown.
func (v *vmFacts) writeFirmwareVolumes(c *guestplan.Change, values *predict.Values, storage string) {
	isARM, hasUnknownInput := v.isConfiguredAsARM(c), false
	volumes := vmmodel.FirmwareVolumes(isARM == predict.Yes, func(key string) string {
		text, isKnown := values.Get(key).Plain()
		hasUnknownInput = hasUnknownInput || !isKnown
		return text
	})
	for _, g := range vmmodel.VolumeGroups {
		volume := predict.NewVolume(storage)
		volume.Text += "," + volumes[g.Device]
		switch {
		case values.Get(g.Device).Exists() != predict.No:
		case hasUnknownInput:
			values.Set(g.Device, predict.Unknown)
		case volumes[g.Device] != "":
			values.Set(g.Device, volume)
		}
	}
}

// writeFirmwareVolumesOfNew is [vmFacts.writeFirmwareVolumes] for a new VM, which gets none unless it has a storage.
func (v *vmFacts) writeFirmwareVolumesOfNew(c *guestplan.Change, values *predict.Values) {
	switch storage := targetStorage(c); {
	case storage != "":
		v.writeFirmwareVolumes(c, values, storage)
	case c.Client == nil, c.HasUnknown("storage"), !settings.IsFullyKnown(c.Config.Values["disks"]):
		possible := values.Clone()
		v.writeFirmwareVolumes(c, &possible, "")
		for _, slot := range possible.Changed(*values) {
			values.Set(slot, predict.Unknown)
		}
	}
}

// unconfiguredVolumes returns the slots of the EFI disk and the TPM state, if a new VM gets them by itself.
func unconfiguredVolumes(c *guestplan.Change) (slots []string) {
	for _, g := range vmmodel.VolumeGroups {
		if isBuilt(c) && settings.IsNull(c.Config.Values[g.Name]) && c.After().Wanted.Get(g.Device).Exists() == predict.Yes {
			slots = append(slots, g.Device)
		}
	}
	return slots
}

// planFormats finds the storages on which a new volume needs the format qcow2 to have snapshots. It makes no call unless
// the apply creates or copies a volume that configures no format. All plans of a run share the calls.
func (d *vmDraft) planFormats(ctx context.Context) {
	if d.Client == nil || d.Diags.HasError() {
		return
	}
	slots := slices.AppendSeq(unconfiguredVolumes(d.Change), maps.Keys(d.NewDisks))
	eachVolume(d.Change, func(slot string, _ path.Path, volume map[string]attr.Value) {
		before, storage := d.Before().Wanted.Get(slot), settings.TextOf(volume["storage"])
		mayMove := storage != "" && (d.Creates() || storage != before.Storage())
		if settings.IsNull(volume["format"]) && (mayMove || before.Exists() != predict.Yes) {
			slots = append(slots, slot)
		}
	})
	if template := d.cloned.config; template != nil && targetStorage(d.Change) != "" {
		slots = slices.AppendSeq(slots, maps.Keys(template.Volumes()))
	}
	if len(slots) == 0 {
		return
	}
	storages, err := d.Client.View.StorageConfigs(ctx)
	explain.AddError(d.Diags, "read the types of the storages", err)
	for _, storage := range storages {
		if proxmox.FeaturesOf(storage.Type).Files {
			d.Decided.FileStorages = append(d.Decided.FileStorages, storage.Storage)
		}
	}
	if slices.Contains(slots, vmsettings.TPMGroup.Device) {
		version, err := d.Client.Cluster.Version(ctx)
		explain.AddError(d.Diags, "read the version of Proxmox VE", err)
		d.Decided.NeedsRawTPM = !version.AtLeast(9, 1)
	}
}
