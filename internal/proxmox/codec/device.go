package codec

import (
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// Disk is a "scsiN", "virtioN", "sataN", "ideN", "efidisk0", "tpmstate0" or
// "unusedN" of a VM.
type Disk struct {
	Props

	// Volume is the volume ID ("local-lvm:vm-100-disk-0"), "storage:size" for a new volume (size in
	// GiB), or "none" for an empty drive.
	Volume string
	// Size is the volume's size as recorded by PVE, or nil if it is not set.
	Size *Size
}

// ParseDisk parses a drive's property string.
func ParseDisk(s string) (Disk, error) {
	props, err := ParseProps(s)
	if err != nil {
		return Disk{}, err
	}
	size, err := props.size()
	return Disk{Props: props, Volume: props.defaultValue("file"), Size: size}, err
}

// NewVolume returns the property string that allocates a volume on a storage. The size is in GiB,
// or a keyword that PVE accepts in its place.
func NewVolume(storage, size string) (string, error) {
	var device Props
	err := device.Set("", storage+":"+size)
	return device.Text(), err
}

// IsCDROM reports whether the drive is a CD-ROM, cloud-init drives included.
func (d Disk) IsCDROM() bool {
	media, _ := d.Get("media")
	return media == "cdrom"
}

// IsCloudInit reports whether the drive is the one that PVE generates for
// cloud-init.
func (d Disk) IsCloudInit() bool {
	return strings.Contains(d.Volume, "cloudinit") && cloudInitVolume.MatchString(d.Volume)
}

// IsBase reports whether the volume is a template's base volume, which linked clones can use.
func (d Disk) IsBase() bool { return baseVolume.MatchString(d.Volume) }

// IsLinked reports whether the volume's name shows that it is a linked clone of a base volume. On
// LVM-thin, where the template can be deleted, a linked clone has an ordinary name.
func (d Disk) IsLinked() bool { return linkedVolume.MatchString(d.Volume) }

// BaseOwner returns the VMID of the template that a linked clone's volume depends on, or 0.
func (d Disk) BaseOwner() int {
	if found := linkedVolume.FindStringSubmatch(d.Volume); found != nil {
		owner, _ := strconv.Atoi(found[1])
		return owner
	}
	return 0
}

var (
	cloudInitVolume = lazyregexp.New(`[:/](vm-\d+-)?cloudinit(\.(raw|qcow2|qed|vmdk|cow|cloop|qcow))?$`)
	baseVolume      = lazyregexp.New(`[:/]base-\d+-[^/]+$`)
	linkedVolume    = lazyregexp.New(`[:/]base(?:vol)?-(\d+)-[^/]+/`)
)

// Storage returns the volume's storage, or "" for an empty drive, the node's physical drive, or a
// path on the node.
func (d Disk) Storage() string {
	storage, _, found := strings.Cut(d.Volume, ":")
	if !found || strings.HasPrefix(storage, "/") {
		return ""
	}
	return storage
}

// volumeFormats are the formats that PVE uses as file name extensions.
var volumeFormats = []string{"qcow2", "vmdk", "raw"}

// VolumeFormat returns the format from the volume's extension. It defaults to "raw", the only
// format of most block storages.
func (d Disk) VolumeFormat() string {
	for _, format := range volumeFormats {
		if strings.HasSuffix(d.Volume, "."+format) {
			return format
		}
	}
	return "raw"
}

// NIC is a "netN" of a VM. Pointers are nil for properties that are not set.
type NIC struct {
	// Model is "virtio", "e1000" …
	Model string
	// MAC is what PVE writes as the value of the model ("virtio=BC:24:…").
	MAC      *string
	Bridge   *string
	LinkDown *bool
}

// nicModels are the models that can be used as keys: "virtio=<mac>" is short for
// "model=virtio,macaddr=<mac>".
var nicModels = []string{
	"virtio", "e1000", "e1000-82540em", "e1000-82544gc", "e1000-82545em", "e1000e", "i82551", "i82557b",
	"i82559er", "ne2k_isa", "ne2k_pci", "pcnet", "rtl8139", "vmxnet3",
}

// ParseNIC parses a network device's property string.
func ParseNIC(s string) (NIC, error) {
	props, err := ParseProps(s)
	if err != nil {
		return NIC{}, err
	}
	n := NIC{Model: props.defaultValue("model"), MAC: props.text("macaddr"), Bridge: props.text("bridge")}
	for _, prop := range props.list {
		if slices.Contains(nicModels, prop.Key) {
			n.Model, n.MAC = prop.Key, &prop.Value
		}
	}
	n.LinkDown, err = props.boolean("link_down")
	return n, err
}

// SetNIC sets the model and MAC address in a network device's property string and keeps its other
// properties. PVE generates an address for a device without one.
func SetNIC(s, model, mac string) (string, error) {
	props, err := ParseProps(s)
	if err != nil {
		return "", err
	}
	device := Prop{Value: model}
	if mac != "" {
		device = Prop{Key: model, Value: mac}
	}
	if err := device.check(); err != nil {
		return "", err
	}
	isDevice := func(prop Prop) bool {
		namesModel := prop.Key == "" || prop.Key == "model" || slices.Contains(nicModels, prop.Key)
		return namesModel || prop.Key == "macaddr"
	}
	place := max(slices.IndexFunc(props.list, isDevice), 0)
	props.list = slices.Insert(slices.DeleteFunc(props.list, isDevice), place, device)
	return props.Text(), nil
}

// IsQcow2OnBlockDevice reports whether the volume is a qcow2 image in a logical volume, as on LVM with volume chains.
func (d Disk) IsQcow2OnBlockDevice() bool {
	return d.VolumeFormat() == "qcow2" && !strings.Contains(d.Volume, "/")
}
