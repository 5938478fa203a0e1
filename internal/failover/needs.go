package failover

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// needKind is a kind of thing that a guest needs on its node.
type needKind int

const (
	// needsVolume is a disk or mount point, and needsFile an ISO image or a snippet.
	needsVolume needKind = iota
	needsFile
	// needsStorage is the storage of a cloud-init drive, which a start creates again.
	needsStorage
	needsBridge
	needsMapping
	// needsHardware belongs to one node. needsDeviceFile may exist on any, but no call shows it.
	needsHardware
	needsDeviceFile
	// needsProcessor is a node that can run the guest's system. It belongs to no key.
	needsProcessor
)

// need is what one key of a guest's configuration requires of a node.
type need struct {
	kind needKind
	// name is a volume ID, a bridge, a path, or a mapping with its type, such as pci/gpu.
	key, name string
	// isExcluded is set for a volume that replication skips.
	isExcluded bool
	// mtu is the least MTU that a bridge must have, or 0.
	mtu int
}

func (n need) storage() string { return codec.Disk{Volume: n.name}.Storage() }

// content returns the content type that the storage of a drive must allow, or "" for any other need.
func (n need) content() string {
	switch {
	case !guestconfig.IsDrive(n.key):
		return ""
	case n.kind == needsFile:
		return "iso"
	case guestconfig.IsMount(n.key):
		return "rootdir"
	}
	return "images"
}

// needs returns what the guest needs to start, ordered by key.
func (g Guest) needs() []need {
	var all []need
	for _, key := range slices.Sorted(maps.Keys(g.Values)) {
		props, err := codec.ParseProps(g.Values[key])
		if err != nil {
			continue // It is free text.
		}
		for _, n := range needsOf(key, &props) {
			if n.name != "" {
				n.key, n.isExcluded = key, n.isExcluded || codec.IsForeign(n.name, g.VMID)
				all = append(all, n)
			}
		}
	}
	return all
}

// first returns the value of the first of some properties that is set.
func first(props *codec.Props, names ...string) string {
	for _, name := range names {
		if value, isSet := props.Get(name); isSet {
			return value
		}
	}
	return ""
}

func needsOf(key string, props *codec.Props) []need {
	switch prefix := strings.TrimRight(key, "0123456789"); {
	case guestconfig.IsDrive(key), key == SeedKey, key == SourceKey:
		return []need{needOfDrive(props)}
	case prefix == "net":
		return []need{{kind: needsBridge, name: first(props, "bridge"), mtu: mtuOf(props)}}
	case prefix == "virtiofs":
		return []need{{kind: needsMapping, name: "dir/" + first(props, "", "dirid")}}
	case prefix == "hostpci", prefix == "usb":
		if mapping := first(props, "mapping"); mapping != "" {
			return []need{{kind: needsMapping, name: strings.TrimPrefix(prefix, "host") + "/" + mapping}}
		}
		if host := first(props, "", "host"); !strings.EqualFold(host, "spice") {
			return []need{{kind: needsHardware, name: host}}
		}
	case prefix == "dev", prefix == "parallel", prefix == "serial" && first(props, "") != "socket":
		return []need{{kind: needsDeviceFile, name: first(props, "", "path")}}
	case key == "cicustom", key == "hookscript":
		var files []need
		for _, prop := range props.All() {
			files = append(files, need{kind: needsFile, name: prop.Value})
		}
		return files
	}
	return nil
}

func needOfDrive(props *codec.Props) need {
	switch disk := (codec.Disk{Volume: first(props, "", "file", "volume")}); {
	case disk.Volume == "none", disk.Storage() == "" && first(props, "shared") == "1":
		return need{}
	case disk.Storage() == "":
		return need{kind: needsHardware, name: disk.Volume}
	case disk.IsCloudInit():
		return need{kind: needsStorage, name: disk.Volume}
	case first(props, "media") == "cdrom":
		return need{kind: needsFile, name: disk.Volume}
	default:
		return need{kind: needsVolume, name: disk.Volume, isExcluded: slices.Contains([]string{"0", "no", "off", "false"}, first(props, "replicate"))}
	}
}

// mtuOf returns the MTU that a network device needs of its bridge, or 0. A VM's device needs one only if its
// model is VirtIO, and takes the bridge's with mtu=1.
func mtuOf(device *codec.Props) int {
	_, isVirtIO := device.Get("virtio")
	isInContainer := first(device, "name") != ""
	mtu, _ := strconv.Atoi(first(device, "mtu"))
	supportsMTU := isInContainer || isVirtIO || first(device, "", "model") == "virtio"
	if mtu > 1 && supportsMTU {
		return mtu
	}
	return 0
}
