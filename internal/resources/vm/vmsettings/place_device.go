package vmsettings

import (
	"encoding/base64"
	"errors"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// bootOrder is the order of the devices to boot from. What PVE has in its old
// form, letters such as "cdn", names no device.
type bootOrder struct{ settings.Prop }

// Put forgets the old form.
func (p bootOrder) Put(_, text string) (string, error) { return p.Prop.Put("", text) }

func (bootOrder) Drop(string) (string, error) { return "", nil }

// SerialSocket is a serial port that the console opens.
const SerialSocket = "socket"

// serialDevice is what a serial port is attached to; a port without a device of
// the node stays.
type serialDevice struct{ settings.Whole }

func (serialDevice) Drop(string) (string, error) { return SerialSocket, nil }

// coversMachine reports whether a type of machine without a version stands for one with a
// version: PVE pins Windows to the newest when the guest is made, since it takes others for
// new hardware.
func coversMachine(family, machine string) bool {
	prefix, known := map[string]string{"pc": "pc-i440fx-", "q35": "pc-q35-"}[family]
	return known && strings.HasPrefix(machine, prefix)
}

// diskFormat is the format of a disk's volume. PVE writes it into the volume's
// name where a storage knows several, and takes it when a volume is made.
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

// hostDevice is a disk's volume where that is a block device of the node.
type hostDevice struct{ settings.Prop }

func (p hostDevice) Get(value string) (string, bool) {
	if device, _ := p.Prop.Get(value); IsHostDevice(device) {
		return device, true
	}
	return "", false
}

// IsHostDevice reports whether a disk is a block device of the node rather than a volume.
func IsHostDevice(volume string) bool { return strings.HasPrefix(volume, "/dev/") }

// volumeSize is a disk's size where it can be configured: not that of a device of the node.
type volumeSize struct{ settings.Prop }

func (p volumeSize) Get(value string) (string, bool) {
	if IsHostDevice(value) { // PVE writes the volume first.
		return "", false
	}
	return p.Prop.Get(value)
}

// smbiosText is a text of smbios1, where PVE keeps either all texts in base64
// or none. The machine's uuid is in the same value and stays.
type smbiosText struct{ settings.Prop }

// smbiosTexts are the properties of smbios1 that are texts.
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
