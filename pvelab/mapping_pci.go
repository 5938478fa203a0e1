package pvelab

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// PCIDevice describes a PCI device for [Faults.AddPCIDevice].
type PCIDevice struct {
	// Path is the PCI address, such as "0000:01:00.0".
	Path string
	// ID and SubsystemID have the form vendor:device, such as "10de:2204".
	ID, SubsystemID string
	// IOMMUGroup is the device's IOMMU group, or -1 for none.
	IOMMUGroup int
	// Mediated reports whether the device supports mediated devices (mdev).
	Mediated bool

	class, vendorName, deviceName string
}

// AddPCIDevice adds a device to the named node. PCI mappings are checked against the node's
// devices.
func (f *Faults) AddPCIDevice(name string, device PCIDevice) error {
	return f.withNode(name, func(_ *Lab, n *node) error {
		n.addedPCI = append(n.addedPCI, device)
		return nil
	})
}

// pciDevices returns the devices of a virtual machine, which every node has, and any added ones.
func (n *node) pciDevices() []PCIDevice {
	virtio := func(slot int, device, class, name string) PCIDevice {
		return PCIDevice{
			Path: fmt.Sprintf("0000:00:%02d.0", slot), ID: "1af4:" + device, SubsystemID: "1af4:" + device, IOMMUGroup: -1,
			class: class, vendorName: "Red Hat, Inc.", deviceName: "Virtio 1.0 " + name,
		}
	}
	return append([]PCIDevice{
		{Path: "0000:00:00.0", ID: "8086:0d57", SubsystemID: "0000:0000", IOMMUGroup: -1, class: "060000", vendorName: "Intel Corporation"},
		virtio(1, "1045", "ffff00", "balloon"), virtio(2, "1042", "018000", "block device"), virtio(3, "1041", "020000", "network device"),
		virtio(4, "1053", "ffff00", "socket"), virtio(5, "1044", "ffff00", "RNG"),
	}, n.addedPCI...)
}

// pciList lists a node's devices. It hides memory controllers, bridges and processors, unless the
// request specifies other classes to hide.
func pciList(c *call) (any, error) {
	hidden := words("05 06 0b")
	if c.params.has("pci-class-blacklist") {
		hidden = c.params.list("pci-class-blacklist")
	}
	out := []map[string]any{}
	for _, d := range c.lab.nodes[c.node].pciDevices() {
		class := orDefault(d.class, "030000")
		if slices.Contains(hidden, class[:2]) {
			continue
		}
		entry := map[string]any{"id": d.Path, "class": "0x" + class, "iommugroup": d.IOMMUGroup}
		for prefix, id := range map[string]string{"": d.ID, "subsystem_": d.SubsystemID} {
			if vendor, device, ok := strings.Cut(id, ":"); ok {
				entry[prefix+"vendor"], entry[prefix+"device"] = "0x"+vendor, "0x"+device
			}
		}
		if d.vendorName != "" {
			entry["vendor_name"] = d.vendorName
		}
		if d.deviceName != "" {
			entry["device_name"], entry["subsystem_vendor_name"] = d.deviceName, d.vendorName
		}
		if d.Mediated {
			entry["mdev"] = 1
		}
		out = append(out, entry)
	}
	return out, nil
}

// pciMismatch returns why a mapping entry does not match the node's devices, or "" if it does. A
// property that the device has and the entry lacks is also a mismatch, and values are
// case-sensitive.
func (n *node) pciMismatch(name string, entry map[string]string, mediated bool) string {
	devices := n.pciDevices()
	entry["mdev"] = strconv.Itoa(boolInt(mediated))
	for i, path := range strings.Split(entry["path"], ";") {
		if !strings.Contains(path, ".") {
			path += ".0" // For all functions of a device, the first one is checked.
		}
		at := slices.IndexFunc(devices, func(d PCIDevice) bool { return d.Path == path })
		if at < 0 {
			return fmt.Sprintf("pci device '%s' not found", path)
		}
		d := devices[at]
		has := map[string]string{"id": d.ID, "iommugroup": "", "mdev": strconv.Itoa(boolInt(d.Mediated)), "subsystem-id": d.SubsystemID}
		if d.IOMMUGroup >= 0 {
			has["iommugroup"] = strconv.Itoa(d.IOMMUGroup)
		}
		for _, key := range sortedKeys(has) {
			switch {
			case has[key] == entry[key], key == "iommugroup" && i > 0:
			case entry[key] == "":
				return fmt.Sprintf("missing expected property '%s' for device '%s'", key, path)
			case has[key] == "":
				return fmt.Sprintf("unexpected property '%s' configured for device '%s'", key, path)
			default:
				return fmt.Sprintf("'%s' does not match for '%s' (%s != %s)", key, name, has[key], entry[key])
			}
		}
	}
	return ""
}
