package vmsettings

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// These are the defaults that qemu-server derives from other settings: see [settings.ForGuest.Implied].

func isWindows(vm settings.Surroundings) bool { return strings.HasPrefix(vm.Get("ostype"), "w") }

func impliedKVM(text string, vm settings.Surroundings) bool { return text == "1" && !isEmulated(vm) }

// impliedCPU holds only with KVM. The default is qemu64 without it. That of an ARM VM has changed within Proxmox VE 9.2.
func impliedCPU(text string, vm settings.Surroundings) bool {
	if text != DefaultCPU {
		return false
	}
	return vm.Get("kvm") != "0" && !isARM(vm) && !isEmulated(vm)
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

// impliedMachine does not hold for Windows, which gets a fixed version. default_machine_for_arch has the two defaults.
func impliedMachine(text string, vm settings.Surroundings) bool {
	mayBeDefault := text == "pc" || text == "virt"
	return mayBeDefault && !isWindows(vm) && isARM(vm) == (text == "virt")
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
var oldMachine = lazyregexp.New(`pc(-i440fx|-q35)?-(1\.\d+|2\.[0-8])\b`)

// displayBesideGPU is none, unless the key has another option.
func displayBesideGPU(vm settings.Surroundings) attr.Value {
	if !hasPrimaryGPU(vm) {
		return nil
	}
	if options, err := DisplayType.Drop(vm.Get(DisplayKey)); err == nil && options != "" {
		return nil
	}
	return types.StringValue("none")
}

// impliedDisplay does not hold for Windows before Vista or an old machine version, which get cirrus.
func impliedDisplay(text string, vm settings.Surroundings) bool {
	if text == "virtio" { // The node comes first, so that the result on x86 depends on no other key.
		return isOnARMNode(vm) && text == settings.TextOf(displayByOthers(vm))
	}
	if text != "std" && text != "none" {
		return false
	}
	if other := displayBesideGPU(vm); other != nil || text == "none" {
		return text == settings.TextOf(other)
	}
	if slices.Contains([]string{"wxp", "w2k", "w2k3"}, vm.Get("ostype")) {
		return false
	}
	getsCirrus := !isWindows(vm) && oldMachine.MatchString(vm.Get("machine"))
	return !getsCirrus && !isARM(vm)
}

// hiddenByOthers is true beside a primary GPU, and null for a custom CPU model, which may hide KVM.
func hiddenByOthers(vm settings.Surroundings) attr.Value {
	switch model, _ := CPUType.Get(vm.Get("cpu")); {
	case strings.HasPrefix(model, "custom-"):
		return types.BoolNull()
	case hasPrimaryGPU(vm):
		return types.BoolValue(true)
	}
	return nil
}

func impliedHidden(text string, vm settings.Surroundings) bool {
	other := hiddenByOthers(vm)
	if text == "0" {
		return other == nil
	}
	return text == "1" && settings.IsTrue(other)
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
	if text == "nocloud" {
		return !isWindows(vm)
	}
	return text == "configdrive2" && isWindows(vm)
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
