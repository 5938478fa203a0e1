package proxmox

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// StorageMap has the storage on which a migration puts the volumes of each local storage. Other volumes keep theirs.
type StorageMap map[string]string

// Of returns the storage that a volume has after the migration.
func (m StorageMap) Of(storage string) string { return cmp.Or(m[storage], storage) }

// Parameter returns the target storage of a migration's request. Unless others is "", it gets all other local volumes.
func (m StorageMap) Parameter(others string) string {
	var entries []string
	for _, source := range slices.Sorted(maps.Keys(m)) {
		entries = append(entries, source+":"+m[source])
	}
	if others != "" {
		entries = append(entries, others)
	}
	return strings.Join(entries, ",")
}

// MigrationTarget returns the storage that a local volume gets from a [StorageMap.Parameter].
func MigrationTarget(parameter, storage string) string {
	others := ""
	for entry := range strings.SplitSeq(parameter, ",") {
		source, target, isPair := strings.Cut(entry, ":")
		if !isPair {
			others = entry
		} else if source == storage {
			return target
		}
	}
	return cmp.Or(others, storage)
}

// CanSend reports whether a migration can copy a volume to a storage of the target node without a running VM's help.
// It then converts nothing.
func (s NodeStorage) CanSend(volid string, to NodeStorage) bool {
	isRawImage := codec.Disk{Volume: volid}.VolumeFormat() == "raw" && !strings.HasSuffix(volid, "."+FormatSubvolume)
	if s.Type == to.Type {
		return isRawImage || !s.Features().Thick // LVM sends and receives only raw images.
	}
	areFiles := s.Features().Files && to.Features().Files
	needsZFSStream := s.Features().ZFSStreams || to.Features().ZFSStreams
	return !needsZFSStream && (isRawImage || areFiles)
}
