package vmsettings

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// These are the defaults that qemu-server derives from other settings: see [settings.Setting.Implied].

func isWindows(vm settings.Surroundings) bool { return strings.HasPrefix(vm.Get("ostype"), "w") }

// isX86 reports whether the VM has the architecture that Proxmox VE 8 and 9 are released for.
func isX86(vm settings.Surroundings) bool { return vm.Get("arch") != "aarch64" }

func impliedKVM(text string, vm settings.Surroundings) bool { return text == "1" && isX86(vm) }

// impliedCPU holds only with KVM. The default is qemu64 without it.
func impliedCPU(text string, vm settings.Surroundings) bool {
	return text == DefaultCPU && vm.Get("kvm") != "0" && isX86(vm)
}

func impliedVCPUs(text string, vm settings.Surroundings) bool {
	count := func(key string) int {
		n, _ := strconv.Atoi(vm.Get(key)) // An omitted one is 1.
		return max(n, 1)
	}
	sockets := "sockets"
	if vm.Get(sockets) == "" {
		sockets = "smp"
	}
	return text == strconv.Itoa(count("cores")*count(sockets))
}

// impliedMachine does not hold for Windows, which gets a fixed version.
func impliedMachine(text string, vm settings.Surroundings) bool {
	return text == "pc" && !isWindows(vm) && isX86(vm)
}

// hasPrimaryGPU reports whether a PCI device is the VM's primary GPU.
func hasPrimaryGPU(vm settings.Surroundings) bool {
	const slots = 16
	for n := range slots {
		text, _ := settings.Prop{Name: "x-vga"}.Get(vm.Get("hostpci" + strconv.Itoa(n)))
		if isPrimary, _ := codec.ParseBool(text); isPrimary {
			return true
		}
	}
	return false
}

// oldMachine matches the machine versions before 2.9.
var oldMachine = regexp.MustCompile(`pc(-i440fx|-q35)?-(1\.\d+|2\.[0-8])\b`)

// impliedDisplay does not hold for Windows before Vista or an old machine version, which get cirrus. Beside a primary
// GPU, a VM has no display unless the key has another option.
func impliedDisplay(text string, vm settings.Surroundings) bool {
	if text != "std" || !isX86(vm) || slices.Contains([]string{"wxp", "w2k", "w2k3"}, vm.Get("ostype")) {
		return false
	}
	if !isWindows(vm) && oldMachine.MatchString(vm.Get("machine")) {
		return false
	}
	if !hasPrimaryGPU(vm) {
		return true
	}
	options, err := DisplayType.Drop(vm.Get(DisplayKey))
	return err == nil && options != ""
}

// impliedHidden does not hold beside a primary GPU, which hides KVM, or for a custom CPU model, which may.
func impliedHidden(text string, vm settings.Surroundings) bool {
	if text != "0" || hasPrimaryGPU(vm) {
		return false
	}
	model, _ := CPUType.Get(vm.Get("cpu"))
	return !strings.HasPrefix(model, "custom-")
}

// impliedSockets does not hold if the legacy key smp has another number.
func impliedSockets(text string, vm settings.Surroundings) bool {
	return text == "1" && cmp.Or(vm.Get("smp"), "1") == "1"
}

// impliedTablet does not hold for SPICE or a serial console, which get no tablet.
func impliedTablet(text string, vm settings.Surroundings) bool {
	return text == "1" && !strings.Contains(vm.Get("vga"), "qxl") && !strings.Contains(vm.Get("vga"), "serial")
}

func impliedLocalTime(text string, vm settings.Surroundings) bool {
	return (text == "1") == isWindows(vm)
}

// impliedDriftFix does not hold for Windows with ACPI, which gets the fix.
func impliedDriftFix(text string, vm settings.Surroundings) bool {
	return text == "0" && (!isWindows(vm) || vm.Get("acpi") == "0")
}

func impliedCloudInitType(text string, vm settings.Surroundings) bool {
	return text == "nocloud" && !isWindows(vm) || text == "configdrive2" && isWindows(vm)
}

// impliedCache does not hold on Btrfs, where a disk uses the page cache. If the storage is not known, a raw file may
// be there, and so may a new volume.
func impliedCache(text string, disk settings.Surroundings) bool {
	if text != "none" {
		return false
	}
	if storageType := disk.Get(settings.StorageType); storageType != "" {
		return storageType != "btrfs"
	}
	return !strings.HasSuffix(codec.VolumeIn(disk.Own), ".raw") && !codec.RequestsVolume(disk.Own)
}

// impliedAIO does not hold for a cached disk on Ceph, whose default changes with the storage's option krbd.
func impliedAIO(text string, disk settings.Surroundings) bool {
	cache, _ := settings.Prop{Name: "cache"}.Get(disk.Own)
	isDirect := slices.Contains([]string{"", "none", "directsync"}, cache)
	switch storageType := disk.Get(settings.StorageType); {
	case storageType == "", storageType == predict.Unnamed, storageType == "rbd" && !isDirect:
		return false
	case !proxmox.FeaturesOf(storageType).NoIOUring:
		return text == "io_uring"
	case isDirect:
		return text == "native"
	}
	return text == "threads"
}

func impliedZeroDetection(text string, _ settings.Surroundings) bool { return text == "1" }
