package vmsettings

import (
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Only root can configure the groups in this file: PVE assigns none of their keys to a privilege.

// ParallelGroup is the attribute for parallel ports.
var ParallelGroup = &settings.Group{
	Name: "parallel", Slots: settings.Numbered("parallel"), InDevices: true,
	Doc: "Parallel ports of the node to pass through, by slot (`parallel0` to `parallel2`). Slots that are not listed are left unchanged.",
	Settings: []settings.Setting{{
		Name: "device", Source: settings.Required, Place: settings.Whole{},
		Form: settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^(/dev/parport\d+|/dev/usb/lp\d+)$`), "must be a device such as /dev/parport0")}},
		Root: settings.Always,
		Doc:  "The node's device, such as `/dev/parport0` or `/dev/usb/lp0`.",
	}},
}

var sharedMemoryGroup = &settings.Group{
	Name: "shared_memory", Device: "ivshmem",
	Doc: "Memory that the VM shares with other VMs of its node or with the node itself (ivshmem).",
	Settings: []settings.Setting{
		{
			Name: "size_mib", Source: settings.Required, Key: "ivshmem", Place: settings.Prop{Name: "size", Essential: true}, Form: settings.Integer{Least: 1},
			Root: settings.Always,
			Doc:  "Its size in MiB.",
		},
		{
			Name: "name", Key: "ivshmem", Place: settings.Prop{Name: "name"},
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^[a-zA-Z0-9-]+$`), "must contain only letters, digits and -")}},
			Root: settings.Always,
			Doc:  "The name of its file, which PVE prefixes with `pve-shm-`. Defaults to the VMID.",
		},
	},
}

var spiceGroup = &settings.Group{
	Name: "spice_enhancements",
	Doc:  "SPICE enhancements.",
	Settings: []settings.Setting{
		{
			Name: "folder_sharing", Key: "spice_enhancements", Place: settings.Prop{Name: "foldersharing"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Root: settings.Always,
			Doc:  "Whether to enable SPICE folder sharing.",
		},
		{
			Name: "video_streaming", Key: "spice_enhancements", Place: settings.Prop{Name: "videostreaming"},
			Form: settings.Choice("off", "all", "filter"), Absent: types.StringValue("off"),
			Root: settings.Always,
			Doc:  "SPICE video streaming, which compresses screen areas as video: `all`, only those that look like video (`filter`), or `off`.",
		},
	},
}

var sevGroup = &settings.Group{
	Name: "amd_sev", Device: "amd-sev",
	Doc: "AMD SEV memory encryption.",
	Settings: []settings.Setting{
		{
			Name: "type", Source: settings.Required, Key: "amd-sev", Place: settings.Prop{Name: "type", Bare: true, Essential: true}, Form: settings.Choice("std", "es", "snp"),
			Root: settings.Always,
			Doc:  "The technology: `std` (SEV), `es` (SEV-ES) or `snp` (SEV-SNP).",
		},
		sevSetting("no_debug", "no-debug", false, "Whether debugging of the guest is forbidden."),
		sevSetting("no_key_sharing", "no-key-sharing", false, "Whether to forbid sharing the encryption key with other guests."),
		sevSetting("allow_smt", "allow-smt", true, "Whether to allow simultaneous multithreading (SMT) on the node; `snp` only."),
		sevSetting("kernel_hashes", "kernel-hashes", false, "Whether to add kernel hashes to the measured launch."),
	},
}

func sevSetting(name, property string, absent bool, doc string) settings.Setting {
	return settings.Setting{
		Name: name, Key: "amd-sev", Place: settings.Prop{Name: property}, Form: settings.Boolean{}, Absent: types.BoolValue(absent), Doc: doc,
		Root: settings.Always,
	}
}

var tdxGroup = &settings.Group{
	Name: "intel_tdx", Device: "intel-tdx",
	Doc: "Intel TDX memory encryption.",
	Settings: []settings.Setting{
		{
			Name: "type", Source: settings.Required, Key: "intel-tdx", Place: settings.Prop{Name: "type", Bare: true, Essential: true}, Form: settings.Choice("tdx"), Since: "9.1",
			Root: settings.Always,
			Doc:  "The technology: `tdx`.",
		},
		{
			Name: "attestation", Source: settings.Required, Key: "intel-tdx", Place: settings.Prop{Name: "attestation"}, Form: settings.Boolean{}, Since: "9.1",
			Root: settings.Always,
			Doc:  "Whether the VM can prove to a remote party that it runs under TDX (remote attestation). This needs Intel's Quote Generation Service on the node.",
		},
		{
			Name: "vsock_cid", Key: "intel-tdx", Place: settings.Prop{Name: "vsock-cid"}, Form: settings.Integer{Least: 2}, Absent: types.Int64Value(2), Since: "9.1",
			Root: settings.Always,
			Doc:  "The vsock CID of the quote generation service.",
		},
		{
			Name: "vsock_port", Key: "intel-tdx", Place: settings.Prop{Name: "vsock-port"}, Form: settings.Integer{}, Absent: types.Int64Value(4050), Since: "9.1",
			Root: settings.Always,
			Doc:  "The vsock port of the quote generation service.",
		},
	},
}
