package tfbase

import "cmp"

// StorageOfClone returns the storage that a clone's or a restored guest's volumes are copied to, or
// "" if they keep the storages of their source. configured is the guest's own choice, or "".
func (d Defaults) StorageOfClone(configured string, linked bool) string {
	if linked {
		return ""
	}
	return cmp.Or(configured, d.Storage)
}
