package records

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// WasFinished reports whether a guest whose marker contains "creating" was already finished once,
// and is now being changed or reinstalled.
func (m Marker) WasFinished() bool {
	return m.IsReopened() || strings.HasPrefix(m.Progress, swapPrefix)
}

// Leftovers returns the progress of the holder of a destroyed guest's volumes. uid is that guest's.
func Leftovers(uid string) string { return leftoversPrefix + uid }

// HoldsLeftovers reports whether the marker is that of the holder of a destroyed guest's volumes.
func (m Marker) HoldsLeftovers() bool { return strings.HasPrefix(m.Progress, leftoversPrefix) }

// ContainerSource identifies what a container is created from. It is the progress of a new one.
func ContainerSource(template, trigger string) string {
	return sourceDigest(template + "\x00" + trigger)
}

// VMSource identifies what a reinstall creates a VM's disks from. kept are the sorted slots that it
// keeps, and images what it imports, by slot.
func VMSource(template int, trigger string, kept []string, images map[string]string) string {
	parts := []string{fmt.Sprintf("%d %q %q", template, trigger, kept)}
	for _, slot := range slices.Sorted(maps.Keys(images)) {
		parts = append(parts, slot+"="+images[slot])
	}
	return sourceDigest(strings.Join(parts, " "))
}

// backupPrefix starts the source of a restore. No digest starts with it.
const backupPrefix = "restore"

// BackupSource identifies the restore that a VM's new disks come from: its backup, and its [RestoreRequest].
func BackupSource(volid, request string) string { return backupPrefix + restoreDigest(volid, request) }

// IsBackupSource reports whether the source of a [Swap] is a backup.
func IsBackupSource(source string) bool { return strings.HasPrefix(source, backupPrefix) }

func sourceDigest(text string) string {
	const enough = 8
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:enough])
}

// Stage is how far the customization of a template has come.
type Stage string

// The stages.
const (
	// Customizing lasts from the VM's creation until the guest has signaled its outcome.
	Customizing Stage = "started"
	// Customized means that the guest has signaled success.
	Customized Stage = "done"
	// CustomizeFailed is final: such a VM can only be destroyed.
	CustomizeFailed Stage = "failed"
)

// Customization is the progress of a VM that boots once before it becomes a template:
//
//	customize:<stage>:<slot>:<storage>:<recipe>:<build>[+state]
type Customization struct {
	Stage Stage
	// Slot is the seed's drive, and Storage is where the seed is.
	Slot, Storage string
	// Recipe is a digest of what the guest runs. Build is a digest of the whole template.
	Recipe, Build string
	// InState is set once an interrupted create has returned the VM, which is then tainted in a state.
	InState bool
}

// Encode returns the record as a marker's progress.
func (r Customization) Encode() string {
	progress := customizePrefix + strings.Join([]string{string(r.Stage), r.Slot, r.Storage, r.Recipe, r.Build}, ":")
	if r.InState {
		progress += inStateSuffix
	}
	return progress
}

// ParseCustomization parses a marker's progress.
func ParseCustomization(progress string) (Customization, bool) {
	rest, found := strings.CutPrefix(progress, customizePrefix)
	rest, inState := strings.CutSuffix(rest, inStateSuffix)
	parts := strings.Split(rest, ":")
	if !found || len(parts) != 5 {
		return Customization{}, false
	}
	return Customization{Stage: Stage(parts[0]), Slot: parts[1], Storage: parts[2], Recipe: parts[3], Build: parts[4], InState: inState}, true
}
