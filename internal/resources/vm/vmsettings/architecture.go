package vmsettings

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// These are the defaults that qemu-server derives from a VM's architecture.

// ArchitectureKey is PVE's key for the architecture.
const ArchitectureKey = "arch"

// IsARM reports whether a VM is an ARM VM. own is its key arch, without which get_vm_arch takes the node's architecture.
func IsARM(own string, isOnARMNode bool) bool {
	if own == "" {
		return isOnARMNode
	}
	return own == string(proxmox.ARM)
}

func isOnARMNode(vm settings.Surroundings) bool { return vm.Get(settings.OnARMNode) != "" }

func isARM(vm settings.Surroundings) bool { return IsARM(vm.Get(ArchitectureKey), isOnARMNode(vm)) }

func isEmulated(vm settings.Surroundings) bool { return isARM(vm) != isOnARMNode(vm) }

// kvmByArchitecture is false for an emulated VM, as in config_to_command.
func kvmByArchitecture(vm settings.Surroundings) attr.Value {
	if isEmulated(vm) {
		return types.BoolValue(false)
	}
	return nil
}

// cpuByArchitecture is the result of get_default_cpu_type for an ARM VM, and for an emulated one.
func cpuByArchitecture(vm settings.Surroundings) attr.Value {
	switch {
	case isARM(vm) && (isEmulated(vm) || vm.Get("kvm") == "0"):
		return types.StringValue("max")
	case isARM(vm):
		return types.StringValue("host")
	case isEmulated(vm):
		return types.StringValue("qemu64")
	}
	return nil
}

// displayByOthers is [displayBesideGPU], or else virtio for an ARM VM, as in get_vga_properties.
func displayByOthers(vm settings.Surroundings) attr.Value {
	if other := displayBesideGPU(vm); other != nil || !isARM(vm) {
		return other
	}
	return types.StringValue("virtio")
}
