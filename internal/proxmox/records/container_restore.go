package records

import (
	"net/url"
	"strings"
)

// ContainerRestore returns the progress of a container that is restored in place from a backup, for a [RestoreRequest].
func ContainerRestore(volid, request string) string {
	return containerRestorePrefix + restoreDigest(volid, request)
}

// IsRestoredContainer reports whether the marker is that of a container whose restore in place is unfinished.
func (m Marker) IsRestoredContainer() bool {
	return m.Creating && strings.HasPrefix(m.Progress, containerRestorePrefix)
}

// TriedBackup is the line in the notes of a holder that was created from a container's backup. Its fields are a URL
// query.
type TriedBackup struct {
	VolID string
	// Request is the [RestoreRequest]. A stored line may lack it.
	Request string
	// OldProgress is the [Marker.Progress] of the container that is to be restored.
	OldProgress string
	// Config has those keys of the backup that its restore needs. A token with privileges through a pool cannot read
	// the backup while the container does not exist.
	Config map[string]string
	// Copies are the mount points in which the holder may keep what it has restored, and never has a kept volume.
	Copies []string
}

const triedConfigPrefix = "c."

func (b TriedBackup) String() string {
	values := url.Values{"volid": {b.VolID}, "progress": {b.OldProgress}, "copy": b.Copies}
	if b.Request != "" {
		values.Set("request", b.Request)
	}
	for key, value := range b.Config {
		values.Set(triedConfigPrefix+key, value)
	}
	return triedBackupKey + values.Encode()
}

// TriedBackupIn parses the line in a holder's notes. It returns the zero value if there is none.
func TriedBackupIn(description string) TriedBackup {
	for text := range valuesOf(description, triedBackupKey) {
		values, err := url.ParseQuery(text)
		if err != nil {
			continue
		}
		tried := TriedBackup{
			VolID: values.Get("volid"), Request: values.Get("request"), OldProgress: values.Get("progress"), Config: map[string]string{}, Copies: values["copy"],
		}
		for name := range values {
			if key, isConfig := strings.CutPrefix(name, triedConfigPrefix); isConfig {
				tried.Config[key] = values.Get(name)
			}
		}
		return tried
	}
	return TriedBackup{}
}
