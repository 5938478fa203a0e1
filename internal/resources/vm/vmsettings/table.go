package vmsettings

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework-validators/listvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Attribute values that this provider defines.
const (
	StatusInstalling = "installing"

	WaitAgent     = "agent"
	WaitCloudInit = "cloud-init"
)

// Table contains every setting of a VM. The remaining attributes are in ../schema.go: those that
// identify a guest, those that apply only at creation, and power.
var Table = &settings.Group{
	Settings: []settings.Setting{
		{
			Name: "name", Source: settings.Required, Key: "name", Place: settings.Whole{},
			Form: settings.Text{Validators: []validator.String{validators.DNSName()}},
			Live: settings.Immediate,
			Doc:  "The VM's name, a valid DNS name. It need not be unique, and the provider does not identify the VM by it.",
		},
		guestschema.Description("VM"),
		guestschema.Tags("VM"), guestschema.OnBoot("VM"), guestschema.Protection("the VM and its disks"),
		{
			Name: "os_type", Key: "ostype", Place: settings.Whole{}, Absent: types.StringValue("other"),
			Form: settings.Choice("other", "wxp", "w2k", "w2k3", "w2k8", "wvista", "win7", "win8", "win10", "win11", "l24", "l26", "solaris"),
			Doc:  "The guest OS type, for which PVE tunes the machine: `l26` is Linux; `win11` is Windows 11, 2022 and 2025. Defaults to `l26` for a VM created without a template.",
		},
		{
			Name: "bios", Key: "bios", Place: settings.Whole{}, Absent: types.StringValue("seabios"), Form: settings.Choice("seabios", "ovmf"),
			BootHardware: true,
			Doc:          "The firmware: `seabios`, or `ovmf` (UEFI). For a VM created without a template, defaults to `ovmf` on ARM or with `win11`, and else to `seabios`.",
		},
		{
			Name: "scsi_controller", Key: "scsihw", Place: settings.Whole{}, Absent: types.StringValue("lsi"),
			Form:         settings.Choice("lsi", "lsi53c810", "virtio-scsi-pci", "virtio-scsi-single", "megasas", "pvscsi"),
			BootHardware: true, Uses: []settings.Use{hardware},
			Doc: "The SCSI controller model; `virtio-scsi-single` gives each disk its own controller. " +
				"Defaults to `virtio-scsi-single` for a VM created without a template, because many images have no driver for PVE's default, `lsi`.",
		},
		{
			Name: "boot_order", Key: "boot", Place: bootOrder{settings.Prop{Name: "order"}},
			Form: settings.TextList{Spelling: settings.SemicolonList, Validators: []validator.List{
				listvalidator.UniqueValues(),
				listvalidator.ValueStringsAre(validators.Slot(append(slices.Clone(guestconfig.DiskSlots), "net", "usb", "hostpci"))),
			}},
			Doc: "The slots to boot from, in order, such as `[\"scsi0\", \"net0\"]`. Without it, a new VM without a template boots from the disk that has `import_from`.",
		},
		{
			Name: "hotplug", Key: "hotplug", Place: settings.Whole{}, Absent: settings.TextSetOf(hotplugDefault...),
			Form: settings.TextSet{Spelling: hotplugList, Words: []string{"network", "disk", "usb", "cpu", "memory", "cloudinit"}},
			Live: settings.MostlyImmediate, Uses: []settings.Use{hardware},
			Doc: "The hotplug features: `network`, `disk`, `usb`, `cpu`, `memory` (requires `cpu.numa`) and `cloudinit`. `[]` disables hotplug. " +
				"A change that involves `cpu` or `memory` is pending until the next start.",
		},
		{
			Name: "tablet", Key: "tablet", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Implied: impliedTablet, Live: settings.HotplugUSB, Uses: []settings.Use{hardware},
			Doc: "Whether to add a USB tablet, which gives the console an absolute mouse pointer. Defaults to `true`, except with a SPICE or serial display.",
		},
		{
			Name: "keyboard", Key: "keyboard", Place: settings.Whole{},
			Form: settings.Choice("de", "de-ch", "da", "en-gb", "en-us", "es", "fi", "fr", "fr-be", "fr-ca", "fr-ch", "hu", "is", "it", "ja", "lt", "mk",
				"nl", "no", "pl", "pt", "pt-br", "sv", "sl", "tr"),
			Doc: "The keyboard layout of the VNC console, such as `en-us`.",
		},
		{
			Name: "local_time", Key: "localtime", Place: settings.Whole{}, Form: settings.Boolean{},
			Implied: impliedLocalTime,
			Doc:     "Whether the real-time clock uses the node's local time instead of UTC. Defaults to `false`, except for Windows.",
		},
		{
			Name: "start_date", Key: "startdate", Place: settings.Whole{}, Absent: types.StringValue("now"),
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(
				lazyregexp.New(`^(now|\d{4}-\d{1,2}-\d{1,2}(T\d{1,2}:\d{1,2}:\d{1,2})?)$`), "must be now or a date such as 2006-06-17T16:01:21")}},
			Doc: "The initial date of the real-time clock at each start: `now`, or a date such as `2006-06-17T16:01:21`.",
		},
		{
			Name: "time_drift_fix", Key: "tdf", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Implied: impliedDriftFix,
			Doc:     "Whether to enable the time drift fix, which delivers lost clock ticks later. Defaults to `false`, except for Windows.",
		},
		{
			Name: "acpi", Key: "acpi", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Uses: []settings.Use{hardware},
			Doc:  "Whether to enable ACPI.",
		},
		{
			Name: "kvm", Key: "kvm", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Implied: impliedKVM, Otherwise: kvmByArchitecture, Uses: []settings.Use{hardware},
			Doc: "Whether to enable KVM hardware virtualization. A VM of another `architecture` than its node's runs without it.",
		},
		{
			Name: "allow_reboot", Key: "reboot", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Doc: "Whether the guest may reboot itself. If `false`, a reboot stops the VM.",
		},
		{
			Name: "freeze_at_startup", Key: "freeze", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether to freeze the CPU at startup, until the monitor command `cont`.",
		},
		{
			Name: "vm_state_storage", Key: "vmstatestorage", Place: settings.Whole{},
			Form: settings.Text{Validators: []validator.String{validators.StorageName()}},
			Live: settings.Immediate,
			Doc:  "The storage for the RAM state of snapshots and hibernation. If omitted, PVE chooses one.",
		},
		guestschema.HookScript("The volume id of a hook script, which the node runs before and after the VM starts and stops, such as `local:snippets/hook.pl`."),
		{
			Name: "args", Key: "args", Place: settings.Whole{},
			Form: settings.Text{Stored: settings.OneLine | settings.Bytes, Validators: []validator.String{stringvalidator.LengthAtLeast(1)}},
			Root: settings.Always, Secrecy: settings.Masked,
			Doc: "Extra arguments for QEMU's command line, for experts.",
		},
		{
			Name: "architecture", Key: ArchitectureKey, Place: settings.Whole{}, Form: settings.Choice("x86_64", "aarch64"),
			Root: settings.Always,
			Doc:  "The CPU architecture: `x86_64` or `aarch64`. Defaults to the node's. Another one is emulated, which is slow: see [ARM](../guides/arm.md).",
		},
		guestschema.WaitFor("VM", "`agent`, until the guest agent responds; or `cloud-init`, until cloud-init has finished in the guest. "+
			"With `cloud-init`, an error of cloud-init fails the apply, `status` is `installing` during the wait, and the token needs `VM.GuestAgent.FileRead` (PVE 8: `VM.Monitor`). "+
			"A VM that has no cloud-init drive, seed or other image in a CD-ROM drive waits only for its agent.", waitUses, WaitAgent, WaitCloudInit),
		guestschema.OnWaitTimeout("VM"),
		guestschema.OnKeyRemoval("VM", "`cloud_init.ssh_keys` or a seed's data"),
		guestschema.DropInherited("VM", "slots such as `net1` or `scsi1`; `cloud_init` for the cloud-init drive; or the name of a map of devices other than `disks`, "+
			"such as `network` or `cdrom`, for all of its slots that are not configured."),
		guestschema.CopyLimit,
		guestschema.RebootOfVM(),
		guestschema.Replace("VM", "`template` or `import_from`"),
		guestschema.EnforcePower("VM"),
		guestschema.RestoreMarker("VM", FallbackIdentity),
	},
	Groups: []*settings.Group{
		cpuGroup, memoryGroup, numaGroup, AgentGroup, stopGroup, onDestroyGroup, ReinstallGroup, StartupGroup, MigrationGroup,
		machineGroup, smbiosGroup, EFIGroup, TPMGroup, vgaGroup, audioGroup, rngGroup, watchdogGroup,
		DisksGroup, NetworkGroup, SerialGroup, USBGroup, PCIGroup, VirtiofsGroup, CDROMGroup, CloudInitGroup,
		ParallelGroup, sharedMemoryGroup, spiceGroup, sevGroup, tdxGroup,
	},
}

var stopGroup = guestschema.StopGroup("VM", "the guest OS")

var onDestroyGroup = guestschema.OnDestroyGroup("VM", "destroyed or replaced",
	"What to do about disks that come from neither the template nor the configuration, including detached ones (`unused0`)")

// FallbackIdentity describes how a VM is recognized if its marker is lost.
const FallbackIdentity = "SMBIOS UUID and creation time"
