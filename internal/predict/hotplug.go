package predict

import (
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The keys whose changes Proxmox VE never leaves pending in a running VM or container. See also [Stale].
var (
	immediateInVM = []string{
		"description", "hookscript", "lock", "migrate_downtime", "migrate_speed", "name", "onboot", "protection", "shares", "startup", "tags",
		"vmstatestorage", "cpulimit", "cpuunits", "cicustom", "cipassword", "citype", "ciupgrade", "ciuser", "nameserver", "searchdomain", "sshkeys",
	}
	immediateInContainer = []string{"description", "onboot", "startup", "protection", "hostname", "hookscript", "cores", "tags", "lock", "cpulimit", "cpuunits", "swap"}
)

// The options of a disk that QEMU reads only when it opens the disk, and those of a network device that it
// reads only when the device is plugged in.
var (
	fixedDiskOptions = []string{"aio", "cache", "discard", "iothread", "product", "queues", "ro", "ssd", "vendor"}
	liveNICOptions   = []string{"bridge", "firewall", "link_down", "rate", "tag", "trunks"}
)

// interruptingInContainer are the options of a container's network device whose change takes its bridge, its link or
// an address away. Proxmox VE only stores the others, except for the rate limit.
var interruptingInContainer = []string{"name", "hwaddr", "bridge", "tag", "firewall", "link_down"}

// containerAddresses are the options that interrupt it only if they had a value: Proxmox VE adds a first one beside the others.
var containerAddresses = []string{"ip", "ip6", "gw", "gw6"}

// interrupts reports whether a change of an option interrupts the traffic of a running guest's network device.
func (g Guest) interrupts(device Value, property string) bool {
	if g.Kind == guestconfig.KindContainer {
		former, isKnown := device.Property(property)
		mayLoseAddress := slices.Contains(containerAddresses, property) && (former != "" || !isKnown)
		return slices.Contains(interruptingInContainer, property) || mayLoseAddress
	}
	return property != "rate" && property != "host-tunnel"
}

// hotplugs tells whether a running VM has a feature of the hotplug setting.
func (g Guest) hotplugs(feature string) Fact {
	features, isKnown := g.Current.Get("hotplug").Plain()
	if features == "" || features == "1" {
		features = "network,disk,usb"
	}
	return Known(slices.Contains(codec.SplitAny(features, ",; "), feature)).Unless(!isKnown)
}

// isImmediate reports whether each change of a key takes effect at once in a running guest.
func (g Guest) isImmediate(key string) bool {
	if g.Kind == guestconfig.KindContainer {
		return slices.Contains(immediateInContainer, key)
	}
	return slices.Contains(immediateInVM, key) || slotName(key) == "ipconfig"
}

// waits tells whether a write that differs from a key's current value stays pending.
func (r *run) waits(key string, value Value) Fact {
	switch {
	case !r.isUp, r.isImmediate(key):
		return No
	case value.Exists() == Maybe && slotName(key) != key: // An unknown device may be added, changed or removed.
		return Maybe
	case r.Kind == guestconfig.KindContainer:
		return r.waitsInContainer(key, r.Current.Get(key), value)
	}
	return r.waitsInVM(key, r.Current.Get(key), value)
}

func slotName(key string) string { return strings.TrimRight(key, "0123456789") }

// plugsDevicesSince is the first major version that passes a new device through to a running container.
const plugsDevicesSince = 9

// isUnpluggable reports whether an interface can leave a running container, which holds only for net0 to net9.
func isUnpluggable(slot string) bool { return len(slot) <= len("net9") }

// waitsInContainer follows vmconfig_hotplug_pending of pve-container.
func (r *run) waitsInContainer(key string, current, value Value) Fact {
	switch name := slotName(key); {
	case key == "memory":
		return value.Exists().Not()
	case name == "net":
		return Known(value.Exists() == No && !isUnpluggable(key))
	case name == "mp", key == "rootfs":
		return r.mountWaits(current, value)
	case name == "dev":
		return max(current.Exists(), Known(r.steps.Major < plugsDevicesSince).Unless(r.steps.Major == 0))
	}
	return Yes
}

// liveMountOptions change at once in a running container, since PVE 9.3.
var liveMountOptions = []string{"backup", "replicate"}

// mountWaits tells whether a change of a mount point stays pending.
func (r *run) mountWaits(current, value Value) Fact {
	if current.Exists() != Yes || value.Exists() != Yes {
		return current.Exists()
	}
	remounts := current.differsIn(value, func(property string) bool { return !slices.Contains(liveMountOptions, property) })
	return max(remounts, r.isBefore93())
}

func (r *run) isBefore93() Fact {
	return Known(r.steps.Major < 9 || (r.steps.Major == 9 && r.steps.Minor < 3)).Unless(r.steps.Major == 0)
}

// freezeOptions are the names of an option of the agent that changes at once in a running VM, since PVE 9.3.
var freezeOptions = []string{"freeze-fs", "freeze-fs-on-backup", "guest-fsfreeze"}

// agentWaits tells whether a change of an existing agent option stays pending.
func (r *run) agentWaits(current, value Value) Fact {
	isFreeze := func(property string) bool { return slices.Contains(freezeOptions, property) }
	replugs := current.differsIn(value, func(property string) bool {
		return property != "fstrim_cloned_disks" && property != "sync-time-on-resume" && !isFreeze(property)
	})
	return max(replugs, min(current.differsIn(value, isFreeze), r.isBefore93()))
}

// waitsInVM follows vmconfig_hotplug_pending of qemu-server.
func (r *run) waitsInVM(key string, current, value Value) Fact {
	switch name := slotName(key); {
	case key == "hotplug":
		was, knowsOld := current.Plain()
		is, knowsNew := value.Plain()
		return max(Known(strings.Contains(was+is, "cpu") || strings.Contains(was+is, "memory")), No.Unless(!knowsOld || !knowsNew))
	case key == "agent" && current.IsKnown() && current.Text == "0": // Perl treats it as not set.
		return Yes
	case key == "tablet":
		return r.hotplugs("usb").Not()
	case key == "vcpus":
		return r.hotplugs("cpu").Not()
	case key == "memory":
		return r.hotplugs("memory").Not()
	case key == "balloon":
		was, knowsOld := current.Plain()
		is, knowsNew := value.Plain()
		return Known((was == "0") != (is == "0")).Unless(!knowsOld || !knowsNew)
	case key == "agent" && current.Exists() != No && value.Exists() != No:
		return r.agentWaits(current, value)
	case name == "usb":
		return min(r.hotplugs("usb"), r.plugsUSB()).Not()
	case name == "net":
		return min(max(r.hotplugs("network").Not(), r.hasFixedBus(key)), replugsNIC(current, value))
	case guestconfig.DiskSlots.Has(key):
		return r.driveWaits(key, current, value)
	}
	return Yes
}

// hasFixedBus tells whether a slot is on a bus without hotplug.
func (r *run) hasFixedBus(slot string) Fact {
	return Known(r.steps.IsARM && guestconfig.IsOnRootBus(slot))
}

// plugsUSB tells whether a VM has the USB controller that hotplug needs. That takes machine version 7.1.
func (r *run) plugsUSB() Fact {
	system, isKnown := r.Current.Get("ostype").Plain()
	machine := r.Current.Get("machine")
	isOld := Known(machineBefore71.MatchString(machine.Text)).Unless(machine.Exists() == Maybe)
	return min(Known(slices.Contains([]string{"l26", "win8", "win10", "win11"}, system)).Unless(!isKnown), isOld.Not())
}

var machineBefore71 = lazyregexp.New(`-([1-6]\.\d+|7\.0)\b`)

// replugsNIC tells whether a VM's network device is plugged in or pulled out, and not only rewired.
func replugsNIC(current, value Value) Fact {
	if current.Exists() != Yes || value.Exists() != Yes {
		return Yes.Unless(current.Exists() == Maybe)
	}
	oldBridge, _ := current.Property("bridge")
	newBridge, knowsBridge := value.Property("bridge")
	losesBridge := newBridge == "" && knowsBridge
	changesMode := Known(oldBridge == "" || losesBridge).Unless(!current.Knows("bridge"))
	return max(changesMode, current.differsIn(value, func(property string) bool {
		return !slices.Contains(liveNICOptions, property) && property != "host-tunnel"
	}))
}

func (r *run) driveWaits(slot string, current, value Value) Fact {
	isSCSIOrVirtIO := slotName(slot) == "scsi" || slotName(slot) == "virtio"
	isPluggable := r.scenario.hotplugsDisks && r.hasFixedBus(slot) != Yes && isSCSIOrVirtIO
	switch {
	case current.Exists() == Maybe:
		return Maybe
	case current.Exists() == No, value.Exists() == No:
		return Known(!isPluggable)
	case current.IsCDROM():
		return No
	case value.Volume() == "":
		return Maybe
	case current.Volume() != value.Volume():
		return Known(!isPluggable)
	}
	return current.differsIn(value, func(property string) bool { return slices.Contains(fixedDiskOptions, property) })
}

// unplugs reports whether a write may ask a running VM to give up a device, processors or memory.
func (r *run) unplugs(key string, value Value) bool {
	current := r.Current.Get(key)
	switch {
	case r.Kind != guestconfig.KindVM:
		return false
	case key == "memory", key == "vcpus":
		was, knowsOld := current.Plain()
		is, knowsNew := value.Plain()
		before, err := strconv.Atoi(was)
		after, otherErr := strconv.Atoi(is)
		areKnown := knowsOld && knowsNew
		areNumbers := err == nil && otherErr == nil
		return !areKnown || !areNumbers || after < before
	case current.Exists() == No:
		return false
	case guestconfig.NetworkSlots.Has(key):
		return replugsNIC(current, value) != No
	case guestconfig.DiskSlots.Has(key):
		replacesDisk := !current.IsCDROM() && current.Volume() != value.Volume()
		return value.Exists() != Yes || replacesDisk
	}
	return slotName(key) == "usb"
}
