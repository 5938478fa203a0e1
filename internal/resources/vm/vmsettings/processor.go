package vmsettings

import (
	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// DefaultCPU is PVE's default CPU type. It is written when PVE requires a type together with
// another property.
const DefaultCPU = "kvm64"

// CPUType is the place of the model in the key cpu.
var CPUType = settings.Prop{Name: "cputype", Bare: true, Off: DefaultCPU}

var cpuGroup = &settings.Group{
	Name: "cpu",
	Doc:  "The virtual CPUs. What is not set is inherited from the template.",
	Settings: []settings.Setting{
		{
			Name: "cores", Key: "cores", Place: settings.Whole{}, Absent: types.Int64Value(1), Form: settings.Integer{Least: 1},
			Doc: "The number of cores per socket.",
		},
		{
			Name: "sockets", Key: "sockets", Place: settings.Whole{}, Absent: types.Int64Value(1), Form: settings.Integer{Least: 1},
			Implied: impliedSockets,
			Doc:     "The number of CPU sockets.",
		},
		{
			Name: "vcpus", Key: "vcpus", Place: settings.Whole{}, Form: settings.Integer{Least: 1},
			Implied: impliedVCPUs, Live: settings.HotplugCPU,
			Doc: "The number of hotplugged vCPUs, at most `cores` times `sockets`. Defaults to all of them.",
		},
		{
			Name: "type", Key: "cpu", Place: CPUType, Absent: types.StringValue(DefaultCPU),
			Form:         settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`), "must be a CPU model such as host or x86-64-v2-AES")}},
			BootHardware: true, Implied: impliedCPU, Otherwise: cpuByArchitecture, Uses: []settings.Use{customCPU},
			Doc: "The CPU type, such as `host`, or `x86-64-v3`, which version 10 of Rocky Linux, AlmaLinux and RHEL needs. " +
				"Defaults to `x86-64-v2` for an x86 VM created without a template. " +
				"An ARM VM gets `host` unless a type is set, or `max` without KVM. " +
				"A custom model is named `custom-…`, which is the `cpu_type` of a `proxmox_cpu_model`. It requires `Mapping.Use` on `/mapping/cpu/…` (before PVE 9.2: `Sys.Audit` on `/nodes`).",
		},
		{
			Name: "flags", Key: "cpu", Place: settings.Prop{Name: "flags", Head: &CPUType},
			Form: settings.TextSet{Spelling: settings.SemicolonList, Validators: []validator.Set{setvalidator.ValueStringsAre(
				validators.RegexMatches(lazyregexp.New(`^[+-][A-Za-z0-9_.-]+$`), "must be + or - followed by a flag, such as +aes"))}},
			Doc: "CPU flags to enable or disable, such as `[\"+aes\", \"-pcid\"]`. PVE allows only certain flags, which the plan lists if you set another.",
		},
		{
			Name: "hidden", Key: "cpu", Place: settings.Prop{Name: "hidden", Head: &CPUType}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Implied: impliedHidden, Otherwise: hiddenByOthers,
			Doc: "Whether to hide from the guest that it runs under KVM. Defaults to `false`, except with a `primary_gpu` or a custom CPU model that hides it.",
		},
		{
			Name: "hv_vendor_id", Key: "cpu", Place: settings.Prop{Name: "hv-vendor-id", Head: &CPUType},
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^[A-Za-z0-9]{1,12}$`), "must have at most 12 letters and digits")}},
			Doc:  "The Hyper-V vendor id that Windows sees.",
		},
		{
			Name: "phys_bits", Key: "cpu", Place: settings.Prop{Name: "phys-bits", Head: &CPUType},
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^(host|[89]|[1-5][0-9]|6[0-4])$`), "must be host or a number from 8 to 64")}},
			Doc:  "The width of physical addresses in bits, from `32` to `52`, or `host`. Proxmox VE stores `8` to `64`, but QEMU does not start with the others.",
		},
		{
			Name: "guest_phys_bits", Key: "cpu", Place: settings.Prop{Name: "guest-phys-bits", Head: &CPUType}, Form: settings.Integer{Least: 32, Most: 64}, Since: "9.0",
			Doc: "How many bits of physical addresses the guest may use.",
		},
		{
			Name: "level", Key: "cpu", Place: settings.Prop{Name: "level", Head: &CPUType}, Form: settings.Integer{Most: 4294967295}, Since: "9.2",
			Doc: "The highest basic CPUID leaf that the guest may ask for; 30 helps Windows with Hyper-V on recent Intel processors.",
		},
		{
			Name: "limit", Key: "cpulimit", Place: settings.Whole{}, Absent: types.Float64Value(0), Form: settings.Number{Most: 128},
			Live: settings.Immediate,
			Doc:  "The CPU usage limit, in cores; 0 is unlimited.",
		},
		{
			Name: "units", Key: "cpuunits", Place: settings.Whole{}, Form: settings.Integer{Least: 1, Most: 10000},
			Live: settings.Immediate,
			Doc:  "The VM's CPU weight relative to other guests. PVE uses 100 by default (1024 with cgroup v1), and caps it at 10000.",
		},
		{
			Name: "numa", Key: "numa", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether to enable NUMA.",
		},
		{
			Name: "affinity", Key: "affinity", Place: settings.Whole{},
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^\d+(-\d+)?(,\d+(-\d+)?)*$`), "must be a list of cores such as 0,5,8-11")}},
			Root: settings.Always,
			Doc:  "The CPU affinity: the host cores that the VM may run on, such as `0,5,8-11`.",
		},
	},
}

var memorySize = settings.Prop{Name: "current", Bare: true}

var memoryGroup = &settings.Group{
	Name: "memory",
	Doc:  "The memory. What is not set is inherited from the template.",
	Settings: []settings.Setting{
		{
			Name: "mib", Key: "memory", Place: memorySize, Absent: types.Int64Value(512), Form: settings.Integer{Least: 16},
			Live: settings.HotplugMemory,
			Doc: "Memory in MiB. Defaults to 2048 for a VM created without a template, or 4096 with `win11`. " +
				"With `memory` in `hotplug`, at least 1024 and a multiple of 512; above 17 GiB the steps grow, and the plan names the nearest valid sizes.",
		},
		{
			Name: "balloon_mib", Key: "balloon", Place: settings.Whole{}, Form: settings.Integer{},
			Live: settings.MostlyImmediate,
			Doc:  "The minimum memory in MiB for ballooning. 0 disables the balloon device, at the next start.",
		},
		{
			Name: "shares", Key: "shares", Place: settings.Whole{}, Absent: types.Int64Value(1000), Form: settings.Integer{Most: 50000},
			Live: settings.Immediate,
			Doc:  "The VM's weight for automatic ballooning, relative to other VMs; 0 disables automatic ballooning.",
		},
		{
			Name: "hugepages", Key: "hugepages", Place: settings.Whole{}, Form: settings.Choice("any", "2", "1024"),
			Root: settings.Always,
			Doc:  "The huge page size in MiB: `2`, `1024` or `any`. Requires `cpu.numa`.",
		},
		{
			Name: "keep_hugepages", Key: "keephugepages", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Root: settings.Always,
			Doc:  "Whether huge pages stay reserved when the VM stops.",
		},
		{
			Name: "allow_ksm", Key: "allow-ksm", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true), Since: "9.1",
			Doc: "Whether kernel samepage merging (KSM) may share the VM's memory pages with other VMs.",
		},
	},
}

// coreList is a list of cores or of NUMA nodes.
var coreList = settings.TextSet{Spelling: settings.SemicolonList, Validators: []validator.Set{setvalidator.ValueStringsAre(
	validators.RegexMatches(lazyregexp.New(`^\d+(-\d+)?$`), "must be a number or a range such as 0-3"))}}

var numaGroup = &settings.Group{
	Name: "numa_nodes", Slots: settings.Numbered("numa"),
	Doc: "A custom NUMA topology, by slot (`numa0` …), instead of the one that PVE generates. Requires `cpu.numa`.",
	Settings: []settings.Setting{
		{
			Name: "cpus", Source: settings.Required, Place: settings.Prop{Name: "cpus"},
			Form: settings.TextSet{Spelling: coreList.Spelling.As(settings.NotEmpty, coreList.Spelling.Formats...), Validators: append([]validator.Set{setvalidator.SizeAtLeast(1)}, coreList.Validators...)},
			Doc:  "The vCPUs of this NUMA node, such as `[\"0-3\"]`.",
		},
		{
			Name: "memory_mib", Place: settings.Prop{Name: "memory"}, Form: settings.Number{},
			Doc: "The memory of this NUMA node, in MiB.",
		},
		{
			Name: "host_nodes", Place: settings.Prop{Name: "hostnodes"}, Form: coreList,
			Doc: "The host NUMA nodes to allocate the memory from.",
		},
		{
			Name: "policy", Place: settings.Prop{Name: "policy"}, Form: settings.Choice("preferred", "bind", "interleave"),
			Doc: "The allocation policy: `preferred`, `bind` or `interleave`.",
		},
	},
}
