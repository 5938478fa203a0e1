package startcheck

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
)

// architectureRules are the rules for ARM VMs, and for VMs that their node emulates. The comments name the functions of
// PVE's qemu-server that each rule is based on. qemu-server passes most of these settings on to QEMU, which rejects
// them.
var architectureRules = []rule{
	ideDrive("ide0"), ideDrive("ide1"), ideDrive("ide2"), ideDrive("ide3"),
	{ // create_vm generates an ID only for x86, but config_to_command adds the device for any VM that has an ID.
		at: "architecture", summary: "An ARM VM cannot have a VM generation ID",
		check: when(func(g *guest) bool { return g.isARM() && g.hasGenerationID() },
			"The VM, its template or its backup was created for x86, and so has the option vmgenid. Use a template for ARM, or a node or architecture for x86. "+
				"If the system on its disks is for ARM, run `qm set VMID --delete vmgenid` for the template or the existing VM."),
	},
	{ // config_to_command loads a firmware only for ovmf, and the ARM machine has none of its own.
		at: "bios", summary: "An ARM VM needs UEFI to boot", then: failsInGuest,
		check: when(func(g *guest) bool {
			return g.isARM() && g.getsSeaBIOS() && g.text("args") == ""
		}, `SeaBIOS exists only for x86, so the VM would start without any firmware. Set bios = "ovmf" and efi_disk = {}.`),
	},
	{ // PVE's web interface offers no other controller for ARM (allowedScsiHw in Architecture.js).
		at: "scsi_controller", summary: "An ARM VM needs a VirtIO SCSI controller", then: failsInGuest,
		check: when(func(g *guest) bool {
			return g.isARM() && g.hasSCSIDrive() && !strings.HasPrefix(g.text("scsi_controller"), "virtio")
		}, `With another controller, the firmware and the system may not find the SCSI disks, the seed or the cloud-init drive. Set scsi_controller = "virtio-scsi-single".`),
	},
	{ // SATA disks may not be found on ARM either, so PVE's web interface avoids them (OSDefaults.js).
		at: "disks", summary: "An ARM VM does not boot from a SATA disk", then: failsInGuest,
		check: when(func(g *guest) bool {
			if !g.isARM() {
				return false
			}
			slots := g.allSlots("disks")
			return len(slots) > 0 && !slices.ContainsFunc(slots, func(slot string) bool { return !strings.HasPrefix(slot, "sata") })
		}, "All disks of the VM are in SATA slots, which its firmware does not read. Put the system disk into a SCSI slot, such as scsi0."),
	},
	{at: "machine.type", summary: "The machine type is for another architecture", check: foreignMachine},
	{at: "cpu.type", summary: "The CPU type is for another architecture", check: foreignCPUModel},
	{ // initialize_cpu_models offers the type host only for the node's own architecture.
		at: "cpu.type", summary: "An emulated VM cannot have the CPU type host",
		check: when(func(g *guest) bool { return g.cpuModel() == "host" && g.isEmulated() },
			`The VM's architecture is not that of its node. Set cpu.type = "max", or choose a node of the VM's architecture.`),
	},
	{ // get_command_for_arch runs another architecture in an emulator.
		at: "kvm", summary: "An emulated VM cannot use KVM",
		check: when(func(g *guest) bool { return g.key("kvm") == "1" && g.isEmulated() },
			"The VM's architecture is not that of its node. Set kvm = false, or choose a node of the VM's architecture."),
	},
	// This rule is based on PVE's get_default_cpu_type.
	{at: "cpu.type", summary: "KVM on an ARM node does not run the CPU type", check: func(g *guest) string {
		nodeMustEmulateCPU := g.Node.isARM && proxmox.NeedsEmulation(g.cpuModel())
		if nodeMustEmulateCPU && g.isARM() && g.key("kvm") != "0" {
			return fmt.Sprintf(`cpu.type is %s. Set it to host or max, or set kvm = false to emulate it.`, g.cpuModel())
		}
		return ""
	}},
	{ // This rule is based on PVE's print_cpu_device.
		at: "hotplug", summary: "CPU hotplug requires the x86_64 architecture",
		check: when(func(g *guest) bool {
			return g.isARM() && g.has("hotplug", "cpu") && g.startsWithSeveralVCPUs()
		}, "Remove cpu from hotplug."),
	},
	// The next two rules are based on PVE's get_cpu_options.
	onlyX86("cpu.flags", "CPU flags", "Set cpu.flags = [].", func(g *guest) bool { return g.text("cpu.flags") != "" }),
	onlyX86("cpu.phys_bits", "phys_bits", "Remove cpu.phys_bits.", func(g *guest) bool { return g.text("cpu.phys_bits") != "" }),
	{at: "tpm", summary: "An ARM VM cannot have a TPM of this version", check: unsupportedTPM},
	// config_to_command puts the following devices on the ISA bus, which the ARM machine lacks.
	onlyX86("serial.*", "this serial port", `Keep only serial0, with device = "socket".`, func(g *guest) bool { return g.slot != "serial0" || g.key(g.slot) != "socket" }),
	onlyX86("parallel.*", "a parallel port", "Remove the port.", func(*guest) bool { return true }),
	onlyX86("agent.type", "an ISA port for the guest agent", `Set agent.type = "virtio".`, func(g *guest) bool { return g.text("agent.type") == "isa" && g.on("agent.enabled") }),
	onlyX86("watchdog.model", "the watchdog ib700", `Set watchdog.model = "i6300esb".`, func(g *guest) bool { return g.text("watchdog.model") == "ib700" }),
}

// isARM reports whether the VM's architecture is ARM. A VM without its own architecture has that of its node, as in
// PVE's get_vm_arch.
func (g *guest) isARM() bool {
	own := g.text("architecture")
	if own == "" {
		return g.Node.isARM
	}
	return own == string(proxmox.ARM)
}

// isX86 reports whether the VM is known to have the x86 architecture. It may take an API call.
func (g *guest) isX86() bool {
	own := g.text("architecture")
	if own == "" {
		return g.Node.isKnownAsX86()
	}
	return own == string(proxmox.X86)
}

// isEmulated reports whether the VM's architecture is known not to be its node's.
func (g *guest) isEmulated() bool {
	switch g.text("architecture") {
	case string(proxmox.X86):
		return g.Node.isARM
	case string(proxmox.ARM):
		return g.Node.isKnownAsX86()
	}
	return false
}

// getsSeaBIOS reports whether the VM names SeaBIOS as its firmware, or is new and does not have UEFI.
func (g *guest) getsSeaBIOS() bool {
	return g.key("bios") == "seabios" || (g.isNew && !g.isUEFI())
}

func (g *guest) startsWithSeveralVCPUs() bool {
	return g.integer("cpu.vcpus") != 1 && g.maxVCPUs() > 1
}

func (n Node) isKnownAsX86() bool { return n.isX86 != nil && n.isX86() }

// cpuModel returns the VM's CPU type, or "" if it has the default type, which suits any architecture.
func (g *guest) cpuModel() string {
	if model := g.text("cpu.type"); g.source.value("cpu").Text != "" {
		return model
	}
	return ""
}

func (g *guest) hasGenerationID() bool {
	return g.InheritsGenerationID || IsGenerationID(g.key("vmgenid"))
}

// IsGenerationID reports whether a value of the key vmgenid gives a VM a generation ID.
func IsGenerationID(value string) bool { return value != "" && value != "0" }

func onlyX86(at, what, remedy string, has func(*guest) bool) rule {
	return rule{at: at, summary: "An ARM VM cannot have " + what, check: when(func(g *guest) bool { return g.isARM() && has(g) }, remedy)}
}

// ideDrive returns the rule that an ARM VM has no drive in an IDE slot. PVE's print_drivedevice_full attaches such a
// drive to an IDE bus, which the ARM machine lacks.
func ideDrive(slot string) rule {
	detail := fmt.Sprintf("The VM has a drive in %s. Use a SCSI slot instead, in disks, cdrom, seed.slot or cloud_init.drive_slot. "+
		"To do without an inherited drive, add %[1]s to drop_inherited.", slot)
	return rule{at: "architecture", summary: "An ARM VM cannot have IDE drives", check: func(g *guest) string {
		switch {
		case !g.isARM() || !g.hasKey(slot):
			return ""
		case g.isNew:
			return detail
		}
		return fmt.Sprintf("%s A seed that moves leaves its drive behind: delete that with `qm set VMID --delete %s`.", detail, slot)
	}}
}

// hasSCSIDrive reports whether any SCSI slot is in use, even if only by a seed image or a cloud-init drive.
func (g *guest) hasSCSIDrive() bool {
	return slices.ContainsFunc(scsiSlots, g.hasKey)
}

var scsiSlots = func() (slots []string) {
	for i := range 31 {
		slots = append(slots, fmt.Sprint("scsi", i))
	}
	return slots
}()

// unsupportedTPM explains why an ARM VM cannot have its TPM, or returns "". Before PVE 9.3, add_tpm_device uses a model
// for the ISA bus, which ARM lacks. Later versions reject TPM v1.2 for ARM.
func unsupportedTPM(g *guest) string {
	const remove = "remove tpm, or add tpmstate0 to drop_inherited."
	tpm := g.text("tpm.version")
	if tpm == "" || !g.isARM() {
		return ""
	}
	var version proxmox.Version
	if g.Version != nil {
		version = g.Version()
	}
	switch {
	case version.Major != 0 && !version.AtLeast(9, 3):
		return "Proxmox VE gives an ARM VM a TPM only since 9.3, and only of version v2.0. Upgrade the node, or " + remove
	case tpm != "v2.0":
		return `An ARM VM can only have a TPM of version v2.0. Set tpm.version = "v2.0", or ` + remove
	}
	return ""
}

// foreignMachine explains that the machine type is for another architecture, or returns "". PVE's get_vm_machine passes
// the type on to QEMU without checking it.
func foreignMachine(g *guest) string {
	switch machine := g.text("machine.type"); {
	case machine == "":
	case !strings.HasPrefix(machine, "virt") && g.isARM():
		return fmt.Sprintf(`machine.type is %s, but the VM is an ARM VM. Set machine.type = "virt".`, machine)
	case strings.HasPrefix(machine, "virt") && g.isX86():
		return fmt.Sprintf(`machine.type is %s, but the VM is an x86 VM. Set machine.type to pc or q35, or choose an ARM node.`, machine)
	}
	return ""
}

// foreignCPUModel explains that the CPU type is for another architecture, or returns "". PVE's get_cpu_options rejects
// such a type.
func foreignCPUModel(g *guest) string {
	switch model := g.cpuModel(); {
	case proxmox.ArchitectureOfCPUModel(model) == proxmox.X86 && g.isARM():
		// The VM has no CPU type in PVE, so the configured type can simply be removed.
		if g.before != nil && g.before.value("cpu").Exists() == predict.No {
			return fmt.Sprintf("The CPU type is %s, but the VM is an ARM VM. Remove cpu.type to keep the CPU that the VM has now.", model)
		}
		return fmt.Sprintf(`The CPU type is %s, but the VM is an ARM VM. Set cpu.type = "max".`, model)
	case proxmox.ArchitectureOfCPUModel(model) == proxmox.ARM && g.isX86():
		return fmt.Sprintf(`The CPU type is %s, but the VM is an x86 VM. Set cpu.type to a model such as x86-64-v2-AES, or choose an ARM node.`, model)
	}
	return ""
}
