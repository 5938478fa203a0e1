package vmsettings

import (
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
	return text == strconv.Itoa(count("cores")*count("sockets"))
}

// impliedMachine does not hold for Windows, which gets a fixed version.
func impliedMachine(text string, vm settings.Surroundings) bool {
	return text == "pc" && !isWindows(vm) && isX86(vm)
}

// impliedDisplay does not hold for Windows before Vista, which gets cirrus.
func impliedDisplay(text string, vm settings.Surroundings) bool {
	return text == "std" && !slices.Contains([]string{"wxp", "w2k", "w2k3"}, vm.Get("ostype")) && isX86(vm)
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
