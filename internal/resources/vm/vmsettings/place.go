package vmsettings

import "terraform-provider-proxmox/internal/proxmox/codec"

// nicModel is the model of a network device.
type nicModel struct{}

func (nicModel) Get(value string) (string, bool) {
	nic, err := codec.ParseNIC(value)
	return nic.Model, err == nil && nic.Model != ""
}

func (nicModel) Put(value, text string) (string, error) {
	nic, err := codec.ParseNIC(value)
	if err != nil {
		return "", err
	}
	mac := ""
	if nic.MAC != nil {
		mac = *nic.MAC
	}
	return codec.SetNIC(value, text, mac)
}

// Drop resets the model to the default for new devices, because PVE requires every device to have
// one.
func (p nicModel) Drop(value string) (string, error) { return p.Put(value, DefaultModel) }

func (nicModel) Properties() []string { return []string{"model"} }

// NICMAC is the MAC address of a network device, which PVE writes as the value of its model.
type NICMAC struct{}

// Get implements [settings.Place].
func (NICMAC) Get(value string) (string, bool) {
	nic, err := codec.ParseNIC(value)
	if err != nil || nic.MAC == nil {
		return "", false
	}
	return *nic.MAC, true
}

// Put implements [settings.Place].
func (NICMAC) Put(value, text string) (string, error) {
	nic, err := codec.ParseNIC(value)
	if err != nil {
		return "", err
	}
	return codec.SetNIC(value, nic.Model, text)
}

// Drop keeps the address. A device always has one, and a new address would look like a new device
// to the guest OS.
func (NICMAC) Drop(value string) (string, error) { return value, nil }

// Properties implements [settings.Place].
func (NICMAC) Properties() []string { return []string{"macaddr"} }

// volumeStorage is the storage of a disk. It is read-only, because writing another storage into the
// configuration does not move a volume.
type volumeStorage struct{}

func (volumeStorage) Get(value string) (string, bool) {
	disk, err := codec.ParseDisk(value)
	if err != nil {
		return "", false
	}
	storage := disk.Storage()
	return storage, storage != ""
}

func (volumeStorage) Put(value, _ string) (string, error) { return value, nil }

func (volumeStorage) Drop(value string) (string, error) { return value, nil }

func (volumeStorage) Properties() []string { return []string{"file"} }
