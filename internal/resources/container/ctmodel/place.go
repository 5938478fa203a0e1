package ctmodel

import (
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// resetTo is a key that PVE cannot delete, so it is reset to value instead.
type resetTo struct{ value string }

// Get returns the setting's text.
func (resetTo) Get(value string) (string, bool) { return settings.Whole{}.Get(value) }

// Put replaces the value.
func (resetTo) Put(_, text string) (string, error) { return text, nil }

// Drop returns the default.
func (l resetTo) Drop(string) (string, error) { return l.value, nil }

// Properties returns nil, because the setting is the whole value.
func (resetTo) Properties() []string { return nil }

// volumeStorage is a volume's storage. It is read-only: writing another storage into the
// configuration does not move a volume.
type volumeStorage struct{}

// Get returns the storage's name.
func (volumeStorage) Get(value string) (string, bool) {
	storage := codec.ParseMount(value).Storage()
	return storage, storage != ""
}

// Put changes nothing.
func (volumeStorage) Put(value, _ string) (string, error) { return value, nil }

// Drop changes nothing.
func (volumeStorage) Drop(value string) (string, error) { return value, nil }

// Properties returns the volume property, which starts with the storage.
func (volumeStorage) Properties() []string { return []string{"volume"} }

// volumeSize is a volume's size. A volume that is pending until the next start has no size property
// yet, but the request to allocate it, such as local-zfs:8.
type volumeSize struct{ settings.Prop }

// Get returns the size.
func (p volumeSize) Get(value string) (string, bool) {
	_, name, _ := strings.Cut(codec.ParseMount(value).Volume, ":")
	if _, err := strconv.ParseFloat(name, 64); err == nil {
		return name + "G", true
	}
	return p.Prop.Get(value)
}

// InBackup is whether backups include a mount point, as PVE decides it.
type InBackup struct{}

// Get returns "1" or "0".
func (InBackup) Get(value string) (string, bool) {
	mount := codec.ParseMount(value)
	if mount.IsVolume() && mount.Backup != nil && *mount.Backup {
		return "1", true
	}
	return "0", value != ""
}

// Put changes nothing.
func (InBackup) Put(value, _ string) (string, error) { return value, nil }

// Drop changes nothing.
func (InBackup) Drop(value string) (string, error) { return value, nil }

// Properties is empty, because the value is derived.
func (InBackup) Properties() []string { return []string{} }

// Inputs returns the properties that the value follows from.
func (InBackup) Inputs() []string { return []string{"volume", "backup"} }

// always is a flag that is true for every existing value.
type always struct{}

// Get returns "1".
func (always) Get(value string) (string, bool) { return "1", value != "" }

// Put changes nothing.
func (always) Put(value, _ string) (string, error) { return value, nil }

// Drop changes nothing.
func (always) Drop(value string) (string, error) { return value, nil }

// Properties is empty, because the value is derived.
func (always) Properties() []string { return []string{} }

// Inputs returns the property that shows that the device exists.
func (always) Inputs() []string { return []string{"volume"} }

// nulList is how PVE writes environment variables.
var nulList = settings.ListSpelling{
	Split: func(text string) ([]string, error) {
		items := strings.FieldsFunc(text, func(r rune) bool { return r == 0 })
		slices.Sort(items)
		return items, nil
	},
	Join:   func(items []string) string { return strings.Join(items, "\x00") },
	Stored: RawLine,
	// PVE trims the lines that contain them.
	Fold: strings.TrimSpace,
}
