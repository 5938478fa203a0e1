package vmplan

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkCertificates rejects an ms_cert that PVE would not enroll, and warns before an enrollment.
func checkCertificates(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	efi := vmsettings.EFIGroup
	given, at := settings.Fields(c.Config.Values[efi.Name]), settings.At(efi.Name).AtName(vmsettings.CertificatesName)
	wanted := given[vmsettings.CertificatesName]
	if settings.IsNull(wanted) || !c.Differs(efi.Name) {
		return
	}
	vm := configBeforeEnrollment(ctx, c, f)
	if vm == nil {
		return
	}
	disk := vm.Wanted(efi.Device)
	current, _ := vmsettings.CertificatesProp.Get(disk)
	keys, _ := settings.Prop{Name: "pre-enrolled-keys"}.Get(disk)
	hasKeys := keys == "1" || settings.IsTrue(given["pre_enrolled_keys"]) || settings.IsUnknown(given["pre_enrolled_keys"])
	isAttached := disk != "" && codec.VolumeIn(disk) == codec.VolumeIn(vm.Get(efi.Device))
	lacksCertificates := current != vmsettings.AllCertificates
	mayUseBitLocker := !c.Creates() || vm.Get(vmsettings.TPMGroup.Device) != ""
	isPending := func() bool { return !isAttached && (disk != "" || changesRunning(c)) }
	switch known := settings.IsKnown(wanted); {
	case known && settings.TextOf(wanted) == current:
	case known && settings.TextOf(wanted) != vmsettings.AllCertificates:
		f.AddAttributeError(at, "Cannot enroll only some of Microsoft's certificates",
			`Proxmox VE enrolls all the 2023 certificates at once, and removes none. Set ms_cert = "2023k", or remove the attribute.`)
	case known && !hasKeys:
		f.AddAttributeError(at, "Cannot enroll certificates: the EFI disk has no pre-enrolled keys",
			`Proxmox VE ignores ms_cert for such a disk. Remove ms_cert, or create the disk with type = "4m" and pre_enrolled_keys = true.`)
	case known && isPending():
		f.AddAttributeError(at, "Cannot enroll certificates: the EFI disk is pending until the VM's next start",
			"Proxmox VE would record ms_cert without enrolling anything. Apply without ms_cert, restart the VM, and then set it.")
	case isAttached && lacksCertificates && mayUseBitLocker:
		f.AddAttributeWarning(at, "New Secure Boot certificates make BitLocker ask for its recovery key",
			fmt.Sprintf("VM %q boots with Microsoft's 2023 certificates from its next start, which changes what its TPM measures. If it uses BitLocker, first run "+
				"`manage-bde -protectors -disable C:` in it, for each encrypted drive, or have the recovery key ready. Other disks that the TPM unlocks need their passphrase too.", c.Plan.Name()))
	}
}

// configBeforeEnrollment returns the configuration that the VM has or inherits, or nil if it is not known.
func configBeforeEnrollment(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) *guestconfig.Config {
	switch {
	case !c.Creates():
		config, err := c.Client.VMs.Pending(ctx, c.State.Node(), c.State.VMID())
		explain.AddError(&f.Diagnostics, "read the EFI disk of "+vmmodel.Kind.Describe(c.State), err)
		return config
	case !inherits(c.Plan):
		return &guestconfig.Config{}
	case c.AwaitsTemplate("template"):
		return nil
	}
	return c.Inherited
}
