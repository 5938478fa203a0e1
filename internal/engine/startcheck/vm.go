package startcheck

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

var vmRules = slices.Concat(memoryRules, machineRules, architectureRules, deviceRules, pciRules, nodeRules)

var cpuTypesOf32Bits = []string{"486", "pentium", "pentium2", "pentium3", "coreduo", "athlon", "kvm32", "qemu32"}

// machineRules are the rules for a VM's processors, firmware and machine type.
var machineRules = []rule{
	{at: "cpu.vcpus", summary: "vcpus exceeds cores times sockets", check: func(g *guest) string {
		if plugged := g.integer("cpu.vcpus"); plugged > 0 && plugged > g.maxVCPUs() {
			return fmt.Sprintf("vcpus is %d, but cores times sockets is %d. Lower vcpus, or raise cores or sockets.", plugged, g.maxVCPUs())
		}
		return ""
	}},
	{at: "cpu.phys_bits", summary: "QEMU supports only 32 to 52 physical address bits", awaitsStart: true, check: func(g *guest) string {
		bits := g.integer("cpu.phys_bits")
		isSupported := bits >= 32 && bits <= 52
		if bits == 0 || isSupported {
			return ""
		}
		if bits > 52 && g.key("kvm") == "0" {
			return "" // Without KVM, newer versions of QEMU can emulate more than 52 address bits.
		}
		if model := g.text("cpu.type"); model == "host" || model == "max" || strings.HasPrefix(model, "custom-") {
			return "" // QEMU may use the address width of the node's processor instead.
		}
		return fmt.Sprintf("phys_bits is %d. Set it to host or to a number from 32 to 52, or remove it.", bits)
	}},
	{
		at: "bios", summary: "UEFI requires a 64-bit CPU type",
		check: when(func(g *guest) bool { return g.isUEFI() && slices.Contains(cpuTypesOf32Bits, g.text("cpu.type")) },
			`Set cpu.type to a 64-bit model such as x86-64-v2-AES, or bios = "seabios".`),
	},
	{
		at: "amd_sev", summary: "AMD SEV requires UEFI",
		check: when(func(g *guest) bool { return g.text("amd_sev.type") != "" && !g.isUEFI() }, `Set bios = "ovmf", or remove amd_sev.`),
	},
	{
		at: "intel_tdx", summary: "Intel TDX requires UEFI",
		check: when(func(g *guest) bool { return g.text("intel_tdx.type") != "" && !g.isUEFI() }, `Set bios = "ovmf", or remove intel_tdx.`),
	},
	{
		at: "machine.type", summary: "The machine version is too old",
		check: when(hasRetiredMachine, "Since 9.3, Proxmox VE starts no VM with a machine version below 5.0. Set machine.type to a newer one."),
	},
	{
		at: "machine.viommu", summary: "Intel's virtual IOMMU requires the q35 machine type", then: failsWrite,
		check: when(func(g *guest) bool { return g.text("machine.viommu") == "intel" && !g.isQ35() }, "Set machine.type to q35, or viommu to virtio."),
	},
	{at: "machine.aw_bits", summary: "Intel's virtual IOMMU supports only 39 and 48 bits", then: failsWrite, check: func(g *guest) string {
		bits := g.integer("machine.aw_bits")
		isSupported := bits == 39 || bits == 48
		if bits != 0 && !isSupported && g.text("machine.viommu") == "intel" {
			return fmt.Sprintf("aw_bits is %d. Set it to 39 or 48.", bits)
		}
		return ""
	}},
	{
		at: "machine.aw_bits", summary: "aw_bits needs a virtual IOMMU", then: failsWrite,
		check: when(func(g *guest) bool { return g.integer("machine.aw_bits") != 0 && g.text("machine.viommu") == "" },
			"aw_bits is the address width of the virtual IOMMU. Set viommu, or remove aw_bits."),
	},
	{
		at: "efi_disk.type", summary: "Windows 11 needs an EFI disk of type 4m", then: failsInGuest,
		check: when(func(g *guest) bool { return g.text("os_type") == "win11" && g.text("efi_disk.type") == "2m" },
			`The type is 2m, which has no Secure Boot. It cannot be changed once the disk exists: create it with type = "4m", for a clone in its template.`),
	},
	{
		at: "tpm.version", summary: "Windows 11 needs TPM 2.0", then: failsInGuest,
		check: when(func(g *guest) bool { return g.text("os_type") == "win11" && g.text("tpm.version") == "v1.2" },
			`The version is v1.2. It cannot be changed once the TPM state exists: create it with version = "v2.0".`),
	},
}

// deviceRules are the rules for a VM's devices, other than PCI devices.
var deviceRules = []rule{
	{
		at: "vga.clipboard", summary: "The VNC clipboard needs a graphical display", then: failsWrite,
		check: when(func(g *guest) bool {
			return g.text("vga.clipboard") != "" && (g.text("vga.type") == "none" || strings.HasPrefix(g.text("vga.type"), "serial"))
		}, "Set vga.type to a display such as std, or remove vga.clipboard."),
	},
	{at: "vga.type", summary: "The display uses a serial port that the VM lacks", then: failsInGuest, check: func(g *guest) string {
		if port := g.text("vga.type"); strings.HasPrefix(port, "serial") && !slices.Contains(g.allSlots("serial"), port) {
			return fmt.Sprintf("The VM has no console. Set %s = {} in serial, or set vga.type to a display such as std.", port)
		}
		return ""
	}},
	{
		at: "usb.*", summary: "USB slots above usb4 need a newer operating system and machine type", check: when(lacksUSBPort,
			"They require os_type l26, win8, win10 or win11, and a machine type of version 7.1 or newer. Set those, or use usb0 to usb4."),
	},
	{at: "network.*.mtu", summary: "The MTU of a VirtIO network device is too small", check: func(g *guest) string {
		if mtu := g.integer("network.*.mtu"); mtu > 1 && mtu < 576 && g.text("network.*.model") == "virtio" {
			return fmt.Sprintf("mtu is %d. Set it to at least 576, or to 1 for the MTU of the bridge.", mtu)
		}
		return ""
	}},
	{
		at: "virtiofs.*.expose_acl", summary: "Windows cannot mount a virtiofs share with ACLs",
		check: when(func(g *guest) bool { return g.on("virtiofs.*.expose_acl") && IsWindows(g.text("os_type")) }, "Remove expose_acl."),
	},
	{
		at: "disks.*.snapshot", summary: "A disk's snapshot option needs a machine type older than 10.0",
		check: when(func(g *guest) bool { return g.on("disks.*.snapshot") && g.usesBlockdev() },
			"Remove snapshot, or pin machine.type to an older version, such as pc-i440fx-9.2 or pc-q35-9.2."),
	},
	{at: "disks.*.limits", summary: "A burst limit is below its base limit", check: burstBelowBase},
	{
		at: "vga.memory_mib", summary: "A Cirrus display needs 4, 8 or 16 MiB",
		check: when(func(g *guest) bool {
			return g.text("vga.type") == "cirrus" && !slices.Contains([]int64{0, 4, 8, 16}, g.integer("vga.memory_mib"))
		}, "Set vga.memory_mib to one of these, or choose another vga.type."),
	},
	{at: "shared_memory.size_mib", summary: "The size of shared memory must be a power of two", check: func(g *guest) string {
		if size := g.integer("shared_memory.size_mib"); size&(size-1) != 0 {
			return fmt.Sprintf("size_mib is %d. Set it to a power of two, such as 32 or 64.", size)
		}
		return ""
	}},
}

func burstBelowBase(g *guest) string {
	for _, name := range []string{"mbps", "mbps_read", "mbps_write", "iops", "iops_read", "iops_write"} {
		base, burst := "disks.*.limits."+name, "disks.*.limits."+name+"_max"
		if g.number(burst) > 0 && g.number(burst) < g.number(base) {
			return fmt.Sprintf("%s_max is %s, but %[1]s is %[3]s. Raise %[1]s_max to at least %[3]s, or remove it.", name, g.text(burst), g.text(base))
		}
	}
	return ""
}

// IsWindows reports whether a value of os_type is a version of Windows.
func IsWindows(osType string) bool { return strings.HasPrefix(osType, "w") }

func (g *guest) maxVCPUs() int64 { return max(g.integer("cpu.cores"), 1) * g.sockets() }
func (g *guest) isUEFI() bool    { return g.text("bios") == "ovmf" }
func (g *guest) isQ35() bool     { return strings.Contains(g.text("machine.type"), "q35") }

var machineVersion = lazyregexp.New(`-(\d+)\.(\d+)`)

// pinnedVersion returns the version in the machine type, 701 for 7.1, or 0 if it has none.
func (g *guest) pinnedVersion() int64 { return versionOf(g.text("machine.type")) }

func versionOf(machineType string) int64 {
	if m := machineVersion.FindStringSubmatch(machineType); m != nil {
		return 100*atoi(m[1]) + atoi(m[2])
	}
	return 0
}

// usesBlockdev reports whether the machine version is certain to be 10.0 or newer, from which on PVE attaches disks
// with QEMU's -blockdev. A machine type without a version gets the newest version, except that a Windows VM keeps the
// version that it was created with.
func (g *guest) usesBlockdev() bool {
	if version := g.pinnedVersion(); version != 0 {
		return version >= 1000
	}
	mayBeOlder := IsWindows(g.text("os_type"))
	return !mayBeOlder && g.Version != nil && g.Version().Major >= 9
}

func hasRetiredMachine(g *guest) bool {
	if version := g.pinnedVersion(); version == 0 || version >= 500 {
		return false
	}
	return g.Version != nil && g.Version().AtLeast(9, 3)
}

func lacksUSBPort(g *guest) bool {
	if atoi(strings.TrimPrefix(g.slot, "usb")) < 5 {
		return false
	}
	if !slices.Contains([]string{"l26", "win8", "win10", "win11"}, g.text("os_type")) {
		return true
	}
	version := g.pinnedVersion()
	return version != 0 && version < 701
}
