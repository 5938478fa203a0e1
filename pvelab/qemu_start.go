package pvelab

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// checkCommandLine fails like PVE does for a configuration from which it cannot build QEMU's command
// line, whatever the node has.
func (l *Lab) checkCommandLine(o guestConfig) error {
	if v := o.machineVersion(); v != 0 && v < 500 && l.has(machinesSince5) {
		return fail("Unsupported machine version '%d.%d'. At least version 5.0 is required.", v/100, v%100)
	}
	return cmp.Or(o.checkFirmware(), o.checkUSB(), o.checkPCI(), o.checkVCPUs(), o.checkMemory(), checkClipboard(o["vga"]), l.checkDevices(o), l.checkInQEMU(o))
}

// qemuExited is all that PVE reports of a command line that QEMU rejects.
const qemuExited = "start failed: QEMU exited with code 1"

// checkInQEMU fails for options that PVE passes on, and QEMU rejects.
func (l *Lab) checkInQEMU(o guestConfig) error {
	vga, shared := guestconf.ParseProps(o["vga"], "type"), parseCount(guestconf.ParseProps(o["ivshmem"], "")["size"])
	badDisplay := vga["type"] == "cirrus" && !slices.Contains([]string{"", "4", "8", "16"}, vga["memory"])
	badDrive := slices.ContainsFunc(o.drives(), func(key string) bool { return l.qemuRejectsDrive(guestconf.ParseDrive(o[key])) })
	badNode := o["numa"] == "1" && slices.ContainsFunc(o.numbered("numa"), func(key string) bool {
		cpus := strings.FieldsFunc(guestconf.ParseProps(o[key], "")["cpus"], func(r rune) bool { return r == ';' || r == '-' })
		return slices.ContainsFunc(cpus, func(cpu string) bool { return parseCount(cpu) >= o.maxVCPUs() })
	})
	if badDisplay || badDrive || badNode || shared&(shared-1) != 0 {
		return fail(qemuExited)
	}
	return nil
}

func (l *Lab) qemuRejectsDrive(d guestconf.Drive) bool {
	for _, limit := range words("mbps mbps_rd mbps_wr iops iops_rd iops_wr") {
		base, _ := strconv.ParseFloat(d[limit], 64)
		if burst, _ := strconv.ParseFloat(d[limit+"_max"], 64); burst > 0 && burst < base {
			return true
		}
	}
	id, _, _ := guestconf.VolumeParts(d.File())
	hasOwnDriver := l.storages[id] != nil && slices.Contains(words("rbd zfs iscsidirect glusterfs"), l.storages[id].kind)
	return d["aio"] == "native" && slices.Contains(words("writeback writethrough unsafe"), d["cache"]) && !hasOwnDriver
}

// numbered returns the sorted keys that consist of a prefix and a number.
func (o guestConfig) numbered(prefix string) []string {
	return slices.DeleteFunc(sortedKeys(o), func(key string) bool {
		return key == prefix || strings.TrimRight(key, "0123456789") != prefix
	})
}

var machineNumber = regexp.MustCompile(`-(\d+)\.(\d+)`)

// machineVersion returns the version of the machine type, 701 for 7.1, or 0 if it is the newest.
func (o guestConfig) machineVersion() int64 {
	m := machineNumber.FindStringSubmatch(guestconf.ParseProps(o["machine"], "type")["type"])
	if m == nil {
		return 0
	}
	return 100*parseCount(m[1]) + parseCount(m[2])
}

func (o guestConfig) checkFirmware() error {
	is32Bit := slices.Contains(words("486 pentium pentium2 pentium3 coreduo athlon kvm32 qemu32"), guestconf.ParseProps(o["cpu"], "cputype")["cputype"])
	switch uefi := o["bios"] == "ovmf"; {
	case uefi && is32Bit && o["arch"] != "aarch64":
		return fail("OVMF (UEFI) BIOS is not supported on 32-bit CPU types")
	case !uefi && o["amd-sev"] != "":
		return fail("To use AMD SEV, you need to change the BIOS to OVMF.")
	case !uefi && o["intel-tdx"] != "":
		return fail("To use Intel TDX, you need to change the BIOS to OVMF.")
	}
	return nil
}

func (o guestConfig) checkUSB() error {
	version := o.machineVersion()
	xhci := (version == 0 || version >= 701) && slices.Contains(words("l26 win8 win10 win11"), o["ostype"])
	for _, key := range o.numbered("usb") {
		if parseCount(strings.TrimPrefix(key, "usb")) >= 5 && !xhci {
			return fail("using %s is only possible with machine type >= 7.1 and ostype l26 or windows > 7", key)
		}
	}
	return nil
}

func (o guestConfig) checkPCI() error {
	q35, legacy, used := strings.Contains(o["machine"], "q35"), 0, map[string]bool{}
	for _, key := range o.numbered("hostpci") {
		device := guestconf.ParseProps(o[key], "host")
		device.NormalizeBooleans(map[string]bool{"pcie": true, "legacy-igd": true, "rombar": true, "x-vga": true})
		switch {
		case device["mdev"] != "" && strings.Contains(device["host"], ";"):
			return fail("cannot use mediated device with multifunction device")
		case device["pcie"] == "1" && !q35:
			return fail("q35 machine model is not enabled")
		case device["legacy-igd"] == "1":
			if legacy++; legacy > 1 {
				return fail("only one device can be assigned in legacy-igd mode")
			}
			if err := o.checkLegacyIGD(device, q35); err != nil {
				return err
			}
		}
		if device["host"] == "" || device["mdev"] != "" {
			continue
		}
		for id := range strings.SplitSeq(device["host"], ";") {
			if strings.Count(id, ":") == 1 {
				id = "0000:" + id
			}
			if !strings.Contains(id, ".") {
				id += ".0" // Every device has this function.
			}
			if used[id] {
				return fail("device '%s' assigned more than once", id)
			}
			used[id] = true
		}
	}
	return nil
}

func (o guestConfig) checkLegacyIGD(device guestconf.Props, q35 bool) error {
	const prefix = "legacy IGD assignment "
	switch host := device["host"]; {
	case o["vga"] != "none":
		return fail(prefix + "requires VGA mode to be 'none'")
	case device["rombar"] == "0":
		return fail(prefix + "requires rombar to be enabled")
	case device["x-vga"] == "1":
		return fail(prefix + "is not compatible with x-vga")
	case device["mdev"] != "":
		return fail(prefix + "is not compatible with mdev")
	case q35:
		return fail(prefix + "is not compatible with q35")
	case strings.Contains(host, ";"):
		return fail(prefix + "is not compatible with multifunction devices")
	case host != "" && !strings.HasSuffix(host, "02.0") && !strings.HasSuffix(host, ":02"):
		return fail(prefix + "only works for devices on host bus 00:02.0")
	}
	return nil
}

// maxVCPUs returns cores times sockets.
func (o guestConfig) maxVCPUs() int64 { return max(parseCount(o["cores"]), 1) * o.sockets() }

// vcpus returns the number of plugged vCPUs.
func (o guestConfig) vcpus() int64 { return cmp.Or(parseCount(o["vcpus"]), o.maxVCPUs()) }

func (o guestConfig) checkVCPUs() error {
	if o.vcpus() > o.maxVCPUs() {
		return fail(qemuExited)
	}
	return nil
}

// checkClipboard rejects the VNC clipboard without a display.
func checkClipboard(value string) error {
	vga := guestconf.ParseProps(value, "type")
	if vga["clipboard"] == "vnc" && (vga["type"] == "none" || strings.HasPrefix(vga["type"], "serial")) {
		return fail("vga type %s is not compatible with VNC clipboard", vga["type"])
	}
	return nil
}

// checkDevices checks the options of drives, network devices and shared directories.
func (l *Lab) checkDevices(o guestConfig) error {
	blockdev := l.has(blockdevMirror) && (o.machineVersion() == 0 || o.machineVersion() >= 1000)
	for _, key := range o.drives() {
		if blockdev && guestconf.ParseDrive(o[key])["snapshot"] == "1" {
			return fail("'snapshot' option is not yet supported for '-blockdev'")
		}
		file := guestconf.ParseDrive(o[key]).File()
		if v, err := l.parseVolume(file); err == nil && !blockdev && key != "efidisk0" && key != "tpmstate0" && v.format == "qcow2" && l.storages[v.storageID].chained() {
			return fail("storage for '%s' is configured for snapshots as a volume chain - this requires QEMU machine version >= 10.0", file)
		}
	}
	for _, key := range o.numbered("net") {
		nic := guestconf.ParseNIC(o[key])
		if mtu := parseCount(nic["mtu"]); nic["model"] == "virtio" && nic["bridge"] != "" && mtu > 1 && mtu < 576 {
			return fail("netdev %s: MTU '%d' is smaller than the IP minimum MTU '576'", key, mtu)
		}
	}
	for _, key := range o.numbered("virtiofs") {
		if isWindows(o["ostype"]) && guestconf.ParseProps(o[key], "dirid")["expose-acl"] == "1" {
			return fail("Please disable ACLs for virtiofs on Windows VMs, otherwise the virtiofs shared directory cannot be mounted.")
		}
	}
	return nil
}

// checkMappedOnNode fails for a resource mapping that does not exist, or has no entry for the VM's node.
func (l *Lab) checkMappedOnNode(g *guest) error {
	_, mapped := g.localResources()
	for _, key := range sortedKeys(mapped) {
		kind := map[string]string{"usb": "usb", "hostpci": "pci", "virtiofs": "directory"}[strings.TrimRight(key, "0123456789")]
		switch mapping, exists := l.objectFile("mapping/" + kind + ".cfg").byID[mapped[key]]; {
		case exists && len(mappedTo(mapping["map"], g.node)) > 0:
		case kind == "directory" && !exists:
			return fail("Directory ID %s does not exist.", mapped[key])
		case kind == "directory":
			return fail("No directory mapping for node %s.", g.node)
		default:
			return fail("%s device mapping not found for '%s'", strings.ToUpper(kind), mapped[key])
		}
	}
	return nil
}

// checkFreePCIDevices fails if running VMs have all devices that a PCI mapping has on the node. Mediated ones are shared.
func (l *Lab) checkFreePCIDevices(g *guest) error {
	for _, key := range g.conf.numbered("hostpci") {
		device := guestconf.ParseProps(g.conf[key], "host")
		if device["mapping"] == "" || device["mdev"] != "" {
			continue
		}
		var users []int
		for _, other := range l.guests {
			for _, slot := range other.conf.numbered("hostpci") {
				isRival := other.vmid != g.vmid && other.node == g.node && other.run != nil
				if isRival && guestconf.ParseProps(other.conf[slot], "host")["mapping"] == device["mapping"] {
					users = append(users, other.vmid)
				}
			}
		}
		switch entries := mappedTo(l.objectFile("mapping/pci.cfg").byID[device["mapping"]]["map"], g.node); {
		case len(users) < len(entries), len(entries) == 0:
		case len(entries) == 1:
			return fail("PCI device '%s' already in use by VMID '%d'", entries[0]["path"], users[0])
		default:
			return fail("could not find a free device for '%s'", key)
		}
	}
	return nil
}
