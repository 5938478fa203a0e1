package vmsettings

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var agentSwitch = settings.Prop{Name: "enabled", Bare: true, Off: "0"}

// AgentGroup is the attribute for the QEMU guest agent.
var AgentGroup = &settings.Group{
	Name: "agent",
	Doc:  "The QEMU guest agent, which reports the VM's IP addresses. It is optional: without it, `addresses` contains the addresses configured for cloud-init.",
	Settings: []settings.Setting{
		{
			Name: "enabled", Key: "agent", Place: agentSwitch, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether PVE communicates with a guest agent in the VM.",
		},
		{
			Name: "type", Key: "agent", Place: settings.Prop{Name: "type", Head: &agentSwitch}, Absent: types.StringValue("virtio"), Form: settings.Choice("virtio", "isa"),
			Doc: "The type of the agent's communication device.",
		},
		{
			Name: "fstrim_cloned_disks", Key: "agent", Place: settings.Prop{Name: "fstrim_cloned_disks", Head: &agentSwitch},
			Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Live: settings.MostlyImmediate,
			Doc:  "Whether the agent runs fstrim after a disk is cloned or moved. If no agent option was set before, the change is pending until the next start.",
		},
		{
			Name: "freeze_fs", Key: "agent", Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Place: settings.Prop{Name: "freeze-fs-on-backup", Aliases: []string{"freeze-fs", "guest-fsfreeze"}, Head: &agentSwitch},
			Doc:   "Whether the agent freezes the file systems for a backup.",
		},
		{
			Name: "sync_time_on_resume", Key: "agent", Place: settings.Prop{Name: "sync-time-on-resume", Head: &agentSwitch},
			Form: settings.Boolean{}, Absent: types.BoolValue(false), Since: "9.3",
			Live: settings.MostlyImmediate,
			Doc: "Whether the agent sets the VM's clock to the node's time after a resume, a snapshot, a rollback or a migration. " +
				"If no agent option was set before, the change is pending until the next start.",
		},
	},
}

// StartupGroup is the attribute for the start order.
var StartupGroup = guestschema.StartupGroup("VM", "Changing this requires `Sys.Modify` on `/`.",
	settings.Use{Capability: "vm.startup-order", Action: "set the VM's startup order"})

// MigrationGroup is the attribute for live migration.
var MigrationGroup = &settings.Group{
	Name: "migration",
	Doc:  "Limits for live migration.",
	Settings: []settings.Setting{
		{
			Name: "downtime_seconds", Key: "migrate_downtime", Place: settings.Whole{}, Absent: types.Float64Value(0.1), Form: settings.Number{},
			Live: settings.Immediate,
			Doc:  "The maximum downtime at the end of a migration, in seconds.",
		},
		{
			Name: "speed_mbps", Key: "migrate_speed", Place: settings.Whole{}, Absent: types.Int64Value(0), Form: settings.Integer{},
			Live: settings.Immediate,
			Doc:  "The bandwidth limit in MB/s; 0 is unlimited.",
		},
	},
}

// MachineType is the place of the type in the key machine.
var MachineType = settings.Prop{Name: "type", Bare: true}

var machineGroup = &settings.Group{
	Name: "machine", Uses: []settings.Use{hardware},
	Doc: "The emulated machine. What is not set is inherited from the template.",
	Settings: []settings.Setting{
		{
			Name: "type", Key: "machine", Place: MachineType,
			Form:         settings.Text{Covers: coversMachine, Validators: []validator.String{validators.RegexMatches(machineType, "must be a machine type such as q35 or pc-i440fx-10.0")}},
			BootHardware: true, Implied: impliedMachine,
			Doc: "The machine type: `q35`, or a version such as `pc-q35-10.0` or `pc-i440fx-10.0`. PVE uses the newest `pc-i440fx` by default, and `virt` for an ARM VM. " +
				"An x86 VM that is created with `win11` and without a template gets `q35`. " +
				"Plain `q35` matches any of its versions, so the version that PVE pins for a new Windows guest causes no diff, and changing a version to `q35` or `pc` does not unpin the VM.",
		},
		{
			Name: "viommu", Key: "machine", Place: settings.Prop{Name: "viommu"}, Form: settings.Choice("intel", "virtio"),
			Doc: "The virtual IOMMU: `intel` (`q35` only) or `virtio`. None by default.",
		},
		{
			Name: "aw_bits", Key: "machine", Place: settings.Prop{Name: "aw-bits"}, Form: settings.Integer{Least: 32, Most: 64}, Since: "9.0",
			Doc: "The address width of the virtual IOMMU in bits: 39 or 48 if `viommu` is `intel`. Requires `viommu`.",
		},
		{
			Name: "enable_s3", Key: "machine", Place: settings.Prop{Name: "enable-s3"}, Form: settings.Boolean{},
			Doc: "Whether the guest may suspend to RAM (S3). If omitted, the machine version decides.",
		},
		{
			Name: "enable_s4", Key: "machine", Place: settings.Prop{Name: "enable-s4"}, Form: settings.Boolean{},
			Doc: "Whether the guest may suspend to disk (S4). If omitted, the machine version decides.",
		},
	},
}

var machineType = lazyregexp.New(`^(pc|pc(-i440fx)?-\d+(\.\d+)+(\+pve\d+)?(\.pxe)?|q35|pc-q35-\d+(\.\d+)+(\+pve\d+)?(\.pxe)?|virt(-\d+(\.\d+)+)?(\+pve\d+)?)$`)

// SMBIOSKey is PVE's key for the SMBIOS settings.
const SMBIOSKey = "smbios1"

var smbiosGroup = &settings.Group{
	Name: "smbios", Uses: []settings.Use{hardware},
	Arrange: func(_, planned, held map[string]attr.Value) {
		if uuid := held["uuid"]; uuid != nil {
			planned["uuid"] = uuid // A VM without a UUID does not get one.
		}
	},
	Doc: "The SMBIOS type 1 (system information) fields. PVE generates the UUID, which is never changed: it identifies the VM if its marker is lost.",
	Settings: []settings.Setting{
		smbiosSetting("manufacturer", "The manufacturer."),
		smbiosSetting("product", "The product's name."),
		smbiosSetting("version", "The product's version."),
		smbiosSetting("serial", "The serial number."),
		smbiosSetting("sku", "The SKU number."),
		smbiosSetting("family", "The product's family."),
		{
			Name: "uuid", Source: settings.Reported, Key: SMBIOSKey, Place: settings.Prop{Name: "uuid"}, Form: settings.Text{},
			Doc: "The SMBIOS UUID.",
		},
	},
}

func smbiosSetting(name, doc string) settings.Setting {
	return settings.Setting{
		Name: name, Key: SMBIOSKey, Place: smbiosText{settings.Prop{Name: name}}, Doc: doc,
		Form: settings.Text{Validators: []validator.String{stringvalidator.LengthBetween(1, 64)}},
	}
}

// DisplayKey is PVE's key for the display.
const DisplayKey = "vga"

// DisplayType is the place of the adapter in that key.
var DisplayType = settings.Prop{Name: "type", Bare: true}

var vgaGroup = &settings.Group{
	Name: "vga", Uses: []settings.Use{hardware},
	Doc: "The display.",
	Settings: []settings.Setting{
		{
			Name: "type", Key: DisplayKey, Place: DisplayType, Absent: types.StringValue("std"),
			Form:    settings.Choice("cirrus", "qxl", "qxl2", "qxl3", "qxl4", "none", "serial0", "serial1", "serial2", "serial3", "std", "virtio", "virtio-gl", "vmware"),
			Implied: impliedDisplay, Otherwise: displayByOthers,
			Doc: "The display adapter. `serial0` uses that serial port as the console; the port must exist. A VM with a `primary_gpu` has no display unless `vga` is set, and an ARM VM gets `virtio`.",
		},
		{
			Name: "memory_mib", Key: DisplayKey, Place: settings.Prop{Name: "memory"}, Form: settings.Integer{Least: 4, Most: 512},
			Doc: "The adapter's memory in MiB.",
		},
		{
			Name: "clipboard", Key: DisplayKey, Place: settings.Prop{Name: "clipboard"}, Form: settings.Choice("vnc"),
			Doc: "`vnc` shares the clipboard with the console.",
		},
	},
}

var audioGroup = &settings.Group{
	Name: "audio", Device: "audio0", Uses: []settings.Use{hardware},
	Doc: "The sound card.",
	Settings: []settings.Setting{
		{
			Name: "device", Source: settings.Required, Key: "audio0", Place: settings.Prop{Name: "device", Essential: true}, Form: settings.Choice("ich9-intel-hda", "intel-hda", "AC97"),
			Doc: "The model: `ich9-intel-hda` (for `q35`), `intel-hda` or `AC97`.",
		},
		{
			Name: "driver", Key: "audio0", Place: settings.Prop{Name: "driver"}, Absent: types.StringValue("spice"), Form: settings.Choice("spice", "none"),
			Doc: "The audio backend.",
		},
	},
}

var rngGroup = &settings.Group{
	Name: "rng", Device: "rng0", Uses: []settings.Use{hardware, hardwareRNG},
	Doc: "The VirtIO random number generator (RNG).",
	Settings: []settings.Setting{
		{
			Name: "source", Source: settings.Required, Key: "rng0", Place: settings.Prop{Name: "source", Bare: true, Named: true, Essential: true}, Form: settings.Choice("/dev/urandom", "/dev/random", "/dev/hwrng"),
			Doc: "The entropy source on the node; `/dev/hwrng` requires `Mapping.Use` on `/mapping/hwrng`.",
		},
		{
			Name: "max_bytes", Key: "rng0", Place: settings.Prop{Name: "max_bytes"}, Absent: types.Int64Value(1024), Form: settings.Integer{},
			Doc: "The maximum number of bytes per period; 0 is unlimited.",
		},
		{
			Name: "period_ms", Key: "rng0", Place: settings.Prop{Name: "period"}, Absent: types.Int64Value(1000), Form: settings.Integer{},
			Doc: "The period in milliseconds.",
		},
	},
}

var watchdogGroup = &settings.Group{
	Name: "watchdog", Uses: []settings.Use{hardware},
	Doc: "A virtual hardware watchdog, which acts when the guest stops resetting it.",
	Settings: []settings.Setting{
		{
			Name: "model", Key: "watchdog", Place: settings.Prop{Name: "model", Bare: true}, Form: settings.Choice("i6300esb", "ib700"),
			Doc: "The model: `i6300esb`, or `ib700` before PVE 9.3. PVE uses `i6300esb` if only the action is set.",
		},
		{
			Name: "action", Key: "watchdog", Place: settings.Prop{Name: "action"}, Form: settings.Choice("reset", "shutdown", "poweroff", "pause", "debug", "none"),
			Doc: "The action when the watchdog expires: `reset`, `shutdown`, `poweroff`, `pause`, `debug` or `none`.",
		},
	},
}

// SerialGroup is the attribute for serial ports.
var SerialGroup = &settings.Group{
	Name: "serial", Slots: settings.Numbered("serial"), InDevices: true, Uses: []settings.Use{hardware},
	Doc: "The serial ports, by slot (`serial0` to `serial3`). Slots that are not listed are left unchanged.",
	Settings: []settings.Setting{{
		Name: "device", Place: serialDevice{}, Absent: types.StringValue(SerialSocket),
		Form: settings.Text{Stored: settings.OneLine | settings.Bytes, Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^(socket|/dev/[^,]+)$`), "must be socket or a device such as /dev/ttyS0")}},
		Root: func(value string) bool { return value != SerialSocket },
		Doc:  "`socket`, for `qm terminal` and the web console, or a host device such as `/dev/ttyS0`.",
	}},
}

// USBGroup is the attribute for USB devices.
var USBGroup = &settings.Group{
	Name: "usb", Slots: settings.Numbered("usb"), Live: settings.HotplugUSB, InDevices: true,
	Uses: []settings.Use{hardware, mapped("vm.usb", "give the VM USB devices", "usb")},
	Doc:  "USB passthrough devices, by slot (`usb0` to `usb13`). Slots that are not listed are left unchanged.",
	Settings: []settings.Setting{
		{
			Name: "mapping", Place: settings.Prop{Name: "mapping"},
			Form: settings.Text{Validators: []validator.String{mappingName}},
			Live: settings.HotplugUSB,
			Doc:  "The resource mapping of a device. Requires `Mapping.Use` on `/mapping/usb/…`.",
		},
		{
			Name: "host", Place: settings.Prop{Name: "host", Bare: true},
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(usbHost, "must be spice, vendor:product such as 1234:5678, or a port such as 1-2.3")}},
			Live: settings.HotplugUSB, Root: func(value string) bool { return !strings.EqualFold(value, "spice") },
			Doc: "`spice` for SPICE USB redirection, or a host device as `vendor:product` or its port.",
		},
		{
			Name: "usb3", Place: settings.Prop{Name: "usb3"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Live: settings.HotplugUSB,
			Doc:  "Whether to attach the device as USB 3.",
		},
	},
}

var (
	usbHost     = lazyregexp.New(`^(((0x)?[0-9A-Fa-f]{4}:(0x)?[0-9A-Fa-f]{4})|(\d+-\d+(\.\d+)*)|[Ss][Pp][Ii][Cc][Ee])$`)
	mappingName = validators.RegexMatches(lazyregexp.New(`^[A-Za-z][A-Za-z0-9_-]+$`), "must be the name of a resource mapping")
	pciID       = validators.RegexMatches(lazyregexp.New(`^0x[0-9A-Fa-f]{4}$`), "must be a hexadecimal number such as 0x10de")
)

// PCIGroup is the attribute for PCI passthrough devices.
var PCIGroup = &settings.Group{
	Name: "pci", Slots: settings.Numbered("hostpci"), InDevices: true,
	Uses: []settings.Use{hardware, mapped("vm.pci", "give the VM PCI devices", "pci")},
	Doc: "PCI passthrough devices, by slot (`hostpci0` to `hostpci15`). Slots that are not listed are left unchanged. " +
		"Move a device, such as a GPU, to another VM in two applies: the second VM cannot start while the first still runs with it.",
	Settings: []settings.Setting{
		{
			Name: "mapping", Place: settings.Prop{Name: "mapping"}, Form: settings.Text{Validators: []validator.String{mappingName}},
			Doc: "The resource mapping of a device. Requires `Mapping.Use` on `/mapping/pci/…`.",
		},
		{
			Name: "host", Place: settings.Prop{Name: "host", Bare: true},
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(pciHost, "must be an address such as 0000:01:00.0, or several separated by semicolons")}},
			Root: settings.Always,
			Doc:  "The PCI address of the host device, such as `0000:01:00.0`.",
		},
		{
			Name: "pcie", Place: settings.Prop{Name: "pcie"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether it is a PCI Express device; `q35` only.",
		},
		{
			Name: "rombar", Place: settings.Prop{Name: "rombar"}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Doc: "Whether the guest sees the device's ROM.",
		},
		{
			Name: "rom_file", Place: settings.Prop{Name: "romfile"},
			Form: settings.Text{Stored: settings.OneLine | settings.Bytes, Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^[^,;]+$`), "must be the name of a file in /usr/share/kvm")}},
			Root: settings.Always,
			Doc:  "A ROM file in the node's `/usr/share/kvm`.",
		},
		{
			Name: "primary_gpu", Place: settings.Prop{Name: "x-vga"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether the device is the VM's primary GPU.",
		},
		{
			Name: "legacy_igd", Place: settings.Prop{Name: "legacy-igd"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether to pass an Intel integrated GPU through in legacy mode.",
		},
		{
			Name: "mdev", Place: settings.Prop{Name: "mdev"},
			Form: settings.Text{Stored: settings.OneLine | settings.Bytes, Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^[^/.:,]+$`), "must be a mediated device type such as nvidia-63")}},
			Doc:  "The type of a mediated device, such as `nvidia-63`.",
		},
		{
			Name: "driver", Place: settings.Prop{Name: "driver"}, Form: settings.Choice("vfio", "keep"), Absent: types.StringValue("vfio"), Since: "9.1",
			Doc: "The host driver: `vfio`, or `keep` to keep the driver that the node has loaded.",
		},
		pciSetting("vendor_id", "vendor-id", "The vendor id that the guest sees, such as `0x10de`."),
		pciSetting("device_id", "device-id", "The device id that the guest sees."),
		pciSetting("sub_vendor_id", "sub-vendor-id", "The subsystem's vendor id that the guest sees."),
		pciSetting("sub_device_id", "sub-device-id", "The subsystem's device id that the guest sees."),
	},
}

var pciHost = lazyregexp.New(`^([a-f0-9]{4,}:)?[a-f0-9]{2}:[a-f0-9]{2}(\.[a-f0-9])?(;([a-f0-9]{4,}:)?[a-f0-9]{2}:[a-f0-9]{2}(\.[a-f0-9])?)*$`)

func pciSetting(name, property, doc string) settings.Setting {
	return settings.Setting{Name: name, Place: settings.Prop{Name: property}, Form: settings.Text{Fold: strings.ToLower, Validators: []validator.String{pciID}}, Doc: doc}
}

// VirtiofsGroup is the attribute for virtiofs shares.
var VirtiofsGroup = &settings.Group{
	Name: "virtiofs", Slots: settings.Numbered("virtiofs"), InDevices: true,
	Uses: []settings.Use{mapped("vm.virtiofs", "share directories with the VM", "dir")},
	Doc:  "Directories of the node that are shared with the VM through virtiofs, by slot (`virtiofs0` to `virtiofs9`). Slots that are not listed are left unchanged.",
	Settings: []settings.Setting{
		{
			Name: "mapping", Source: settings.Required, Place: settings.Prop{Name: "dirid", Bare: true}, Form: settings.Text{Validators: []validator.String{mappingName}},
			Doc: "The resource mapping of a directory. Requires `Mapping.Use` on `/mapping/dir/…`.",
		},
		{
			Name: "cache", Place: settings.Prop{Name: "cache"}, Absent: types.StringValue("auto"), Form: settings.Choice("auto", "always", "metadata", "never"),
			Doc: "The caching policy: `auto`, `always`, `metadata` or `never`.",
		},
		{
			Name: "direct_io", Place: settings.Prop{Name: "direct-io"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether the guest's O_DIRECT is honored.",
		},
		{
			Name: "expose_xattr", Place: settings.Prop{Name: "expose-xattr"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether the guest sees extended attributes.",
		},
		{
			Name: "expose_acl", Place: settings.Prop{Name: "expose-acl"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether the guest sees ACLs, and with them extended attributes.",
		},
	},
}

// EFIGroup is the attribute for the EFI disk.
var EFIGroup = &settings.Group{
	Name: "efi_disk", Device: "efidisk0", InDevices: true, Volume: isDisk,
	Doc: "The EFI disk, which stores the UEFI variables for `bios = \"ovmf\"`. It is created if the template has none. " +
		"A VM that is created with `ovmf` and without a template gets one by itself, and keeps it when this attribute is removed, unless `on_removal` is `destroy`.",
	Settings: []settings.Setting{
		volumeStorageSetting, formatSetting, removalSetting,
		{
			Name: "type", Place: settings.Prop{Name: "efitype"}, Absent: types.StringValue("2m"), Form: settings.Choice("2m", "4m"), Fixed: true, Policy: settings.Keep,
			Initial: ofNewVolume(NewEFIType),
			Doc:     "The size of the variable store: `4m`, which Secure Boot requires, or `2m`. Defaults to `4m` for a new disk. It cannot be changed after the disk is created.",
		},
		{
			Name: "pre_enrolled_keys", Place: settings.Prop{Name: "pre-enrolled-keys"}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Fixed: true, Policy: settings.Keep,
			Doc: "Whether to enroll Microsoft's and the distributions' keys and enable Secure Boot; `4m` only. It cannot be changed after the disk is created.",
		},
		certificatesSetting,
	},
}

// TPMGroup is the attribute for the TPM state.
var TPMGroup = &settings.Group{
	Name: "tpm", Device: "tpmstate0", InDevices: true, Volume: isDisk,
	Doc: "The TPM state disk. It is created if the template has none. " +
		"An x86 VM that is created with `win11` and `ovmf`, and without a template, gets one by itself, and keeps it when this attribute is removed, unless `on_removal` is `destroy`.",
	Settings: []settings.Setting{
		volumeStorageSetting, removalSetting,
		{
			Name: "version", Place: settings.Prop{Name: "version"}, Absent: types.StringValue("v1.2"), Form: settings.Choice("v1.2", "v2.0"), Fixed: true, Policy: settings.Keep,
			Initial: ofNewVolume(NewTPMVersion),
			Doc:     "The TPM version: `v2.0`, which Windows 11 requires, or `v1.2`. Defaults to `v2.0` for a new TPM. It cannot be changed after the disk is created.",
		},
	},
}

var volumeStorageSetting = settings.Setting{
	Name: "storage", Source: settings.Structural, Place: volumeStorage{},
	Form: settings.Text{Validators: []validator.String{validators.StorageName()}},
	Live: settings.Immediate, Filled: true,
	Doc: "The volume's storage. For a new volume, defaults to the VM's `storage`. Changing this moves the volume.",
}

var formatSetting = settings.Setting{
	Name: "format", Source: settings.Structural, Place: diskFormat{}, Form: settings.Choice("raw", "qcow2", "vmdk"),
	Live: settings.Immediate,
	Doc: "The volume's format, if the storage supports several. Defaults to `qcow2` for a volume that is new on a directory, NFS or CIFS storage, or is copied there from another type of storage, because other formats have no snapshots there, and else to the storage's default. " +
		"Changing this converts the volume by copying it.",
}

var removalSetting = guestschema.OnRemoval("What happens to the volume when it is removed from the configuration: `detach` keeps it as an unused disk of the VM, until the entry is [put back](../guides/vm-settings.md#put-a-disk-back); " +
	"`destroy` deletes it and its data.")
