package vmmodel

import (
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// The API's defaults are those of PVE's first releases: many images have no driver for its SCSI controller, or do not
// boot on its CPU. So a VM without a template is created with the values of the web interface's wizard.

const (
	// MachineKey is the configuration key of machine.
	MachineKey = "machine"
	// UEFI is the firmware that has an EFI disk.
	UEFI = "ovmf"
	// Windows11 is the OS type that needs UEFI and a TPM.
	Windows11 = "win11"
)

// NewValues returns the values, by PVE's key, over which the configuration of a VM without a template is written.
func NewValues(isARM, isWindows11 bool) map[string]string {
	values := map[string]string{ControllerKey: vmsettings.ThreadedController, OsTypeKey: "l26", "memory": "2048"}
	if isWindows11 {
		values["memory"] = "4096"
	}
	if isARM { // With the default firmware, qemu-server's config_to_command loads none.
		values[FirmwareKey] = UEFI
		return values
	}
	values["cpu"] = "x86-64-v2" // The wizard's type adds AES, which some nodes lack.
	if isWindows11 {
		values[FirmwareKey], values[MachineKey] = UEFI, "q35"
	}
	return values
}

// HasARMMachine reports whether a configuration has the machine type of ARM. Unofficial builds of PVE 8 run on ARM without
// reporting it, and there this is the only sign that an x86 CPU would not start.
func HasARMMachine(config settings.Document) bool {
	return strings.HasPrefix(settings.TextOf(settings.Field(config.Values["machine"], "type")), "virt")
}

// FirmwareVolumes returns the options, by slot, of the EFI disk and the TPM state that a VM without a template gets
// even if they are not configured. get returns the VM's settings by PVE's key.
func FirmwareVolumes(isARM bool, get func(key string) string) map[string]string {
	// PVE has no variable store for SEV-SNP and TDX, and fails to create an EFI disk.
	if get(FirmwareKey) != UEFI || get("intel-tdx") != "" || strings.Contains(get("amd-sev"), "snp") {
		return nil
	}
	volumes := map[string]string{vmsettings.EFIGroup.Device: "efitype=" + vmsettings.NewEFIType}
	if !isARM && get(OsTypeKey) == Windows11 {
		volumes[vmsettings.TPMGroup.Device] = "version=" + vmsettings.NewTPMVersion
	}
	return volumes
}
