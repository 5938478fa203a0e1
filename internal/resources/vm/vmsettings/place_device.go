package vmsettings

import (
	"encoding/base64"
	"errors"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// bootOrder is the order of the boot devices. PVE's legacy format, letters such as "cdn", names no
// devices.
type bootOrder struct{ settings.Prop }

// Put replaces the whole value, which discards the legacy format.
func (p bootOrder) Put(_, text string) (string, error) { return p.Prop.Put("", text) }

func (bootOrder) Drop(string) (string, error) { return "", nil }

// SerialSocket is the value of a serial port that the console connects to.
const SerialSocket = "socket"

// serialDevice is what a serial port is attached to. Dropping its host device keeps the port as a
// socket.
type serialDevice struct{ settings.Whole }

func (serialDevice) Drop(string) (string, error) { return SerialSocket, nil }

// coversMachine reports whether an unversioned machine type matches a versioned one. PVE pins a new
// Windows guest to the newest version, because Windows treats another version as new hardware.
func coversMachine(family, machine string) bool {
	prefix, known := map[string]string{"pc": "pc-i440fx-", "q35": "pc-q35-"}[family]
	return known && strings.HasPrefix(machine, prefix)
}

// diskFormat is the format of a disk's volume. PVE accepts it when it creates a volume, and puts it
// in the volume's name if the storage supports several formats.
type diskFormat struct{}

func (diskFormat) Get(value string) (string, bool) {
	disk, err := codec.ParseDisk(value)
	if err != nil || disk.Storage() == "" {
		return "", false
	}
	return disk.VolumeFormat(), true
}

func (diskFormat) Put(value, _ string) (string, error) { return value, nil }
func (diskFormat) Drop(value string) (string, error)   { return value, nil }
func (diskFormat) Properties() []string                { return []string{"format"} }

// hostDevice is a disk's volume if that is a host block device.
type hostDevice struct{ settings.Prop }

func (p hostDevice) Get(value string) (string, bool) {
	if device, _ := p.Prop.Get(value); IsHostDevice(device) {
		return device, true
	}
	return "", false
}

// IsHostDevice reports whether a disk is a block device of the node rather than a volume.
func IsHostDevice(volume string) bool { return strings.HasPrefix(volume, "/dev/") }

// volumeSize is a disk's size. It is absent for a host device, whose size cannot be configured.
type volumeSize struct{ settings.Prop }

func (p volumeSize) Get(value string) (string, bool) {
	if IsHostDevice(value) { // PVE writes the volume first.
		return "", false
	}
	return p.Prop.Get(value)
}

// smbiosText is a text field of smbios1, in which PVE encodes either all text fields in base64 or
// none. The machine's UUID is in the same value, and is preserved.
type smbiosText struct{ settings.Prop }

// smbiosTexts are the text properties of smbios1.
var smbiosTexts = []string{"manufacturer", "product", "version", "serial", "sku", "family"}

func (p smbiosText) Get(value string) (string, bool) {
	text, ok := p.Prop.Get(value)
	if !ok || !inBase64(value) {
		return text, ok
	}
	plain, err := base64.StdEncoding.DecodeString(text)
	return string(plain), err == nil
}

func (p smbiosText) Put(value, text string) (string, error) {
	props, err := codec.ParseProps(value)
	if err != nil {
		return "", err
	}
	encode := func(name, plain string) {
		err = errors.Join(err, props.Set(name, base64.StdEncoding.EncodeToString([]byte(plain))))
	}
	if !inBase64(value) {
		for _, name := range smbiosTexts {
			if plain, ok := props.Get(name); ok {
				encode(name, plain)
			}
		}
		err = errors.Join(err, props.Set("base64", "1"))
	}
	encode(p.Name, text)
	return settings.Render(props), err
}

func (p smbiosText) Drop(value string) (string, error) {
	props, err := codec.ParseProps(value)
	if err != nil {
		return "", err
	}
	props.Delete(p.Name)
	if !slices.ContainsFunc(smbiosTexts, func(name string) bool { _, ok := props.Get(name); return ok }) {
		props.Delete("base64")
	}
	return settings.Render(props), nil
}

func inBase64(value string) bool {
	text, _ := settings.Prop{Name: "base64"}.Get(value)
	return text == "1" || text == "on" || text == "yes" || text == "true"
}
