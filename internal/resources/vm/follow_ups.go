package vm

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/textfile"
)

// followUps tracks what a write of the VM's settings leaves for a later write, and writes it.
type followUps struct {
	*guestapply.Shared
	Config *guestapply.Config

	// withoutUpgrade is set once the node has rejected ciupgrade as unknown.
	withoutUpgrade bool
	// postponesPassword is set if the last write has left out the password.
	postponesPassword bool
	// postponesProtection is set if a write has left out protection.
	postponesProtection bool
	// writesDrive is set once a write has set a CD-ROM drive. After a lost response, the repeated write no longer does.
	writesDrive bool
	// createsEFIDisk is set once a write has requested a new EFI disk.
	createsEFIDisk bool
}

// recordDrives records whether an update sets a CD-ROM drive, or requests an EFI disk.
func (f *followUps) recordDrives(update proxmox.ConfigUpdate) {
	f.writesDrive = f.writesDrive || setsDrive(update)
	f.createsEFIDisk = f.createsEFIDisk || codec.RequestsVolume(update.Set[vmsettings.EFIGroup.Device])
}

// recordEjection records that a write of its own has emptied a CD-ROM drive.
func (f *followUps) recordEjection() { f.writesDrive = true }

// setsDrive reports whether an update sets a CD-ROM drive other than
// cloud-init's.
func setsDrive(update proxmox.ConfigUpdate) bool {
	for key, value := range update.Set {
		if vmsettings.CDROMGroup.Has(key) && vmsettings.IsDrive(value) {
			return true
		}
	}
	return false
}

// touchesCDROM reports whether the apply writes or ejects a CD-ROM drive, which PVE then appends to the boot order.
func (f *followUps) touchesCDROM() bool { return f.writesDrive || len(f.Decided.Ejects) > 0 }

// postponeProtection takes protection out of an update that deletes a volume.
func (f *followUps) postponeProtection(config *guestconfig.Config, update proxmox.ConfigUpdate) {
	if update.Set["protection"] == "1" && len(lifecycle.DeletedBy(config, update)) > 0 {
		delete(update.Set, "protection")
		f.postponesProtection = true
	}
}

// writePostponedProtection protects a VM once the volume of its replaced cloud-init drive is deleted,
// which protection would block.
func (f *followUps) writePostponedProtection(ctx context.Context) error {
	if !f.postponesProtection {
		return nil
	}
	return f.Config.Write(ctx, func(*guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return proxmox.ConfigUpdate{Set: map[string]string{"protection": "1"}}, nil
	})
}

// skipUnsupportedUpgrade reports whether a node rejected ciupgrade as unknown. If so, the rest of the apply
// omits it.
func (f *followUps) skipUnsupportedUpgrade(refusal error) bool {
	if !slices.Contains(apierrors.UnknownParams(refusal), upgradeKey) {
		return false
	}
	f.Diags.AddAttributeWarning(settings.At(vmsettings.CloudInitGroup.Name).AtName("upgrade"), "The node does not support cloud_init.upgrade",
		"All other settings were written. Cloud-init decides by itself whether to upgrade packages, and plans show this diff until Proxmox VE on the node is upgraded.")
	f.withoutUpgrade = true
	return true
}

// writePassword sets the password if it is new or its version changed, and deletes one that is no
// longer configured. The current password cannot be compared, because PVE masks it.
func (f *followUps) writePassword(update *proxmox.ConfigUpdate) {
	here := settings.At("cloud_init").AtName("password_wo")
	given := settings.Fields(f.Managed.Values["cloud_init"])
	password := given["password_wo"]
	changed := !settings.IsSame(given["password_wo_version"], settings.Fields(f.State.Values["cloud_init"])["password_wo_version"])
	isAdded := f.Decided.Applied.Has(here) && !f.Applied.Has(here)
	isDue := f.Unprovisioned || changed || isAdded
	switch {
	case settings.IsKnown(password) && isDue:
		update.Set[vmmodel.PasswordKey] = textfile.Decode(settings.TextOf(password))
	case settings.IsNull(password) && f.Decided.Removed.Has(here):
		update.Delete = append(update.Delete, vmmodel.PasswordKey)
	}
}
