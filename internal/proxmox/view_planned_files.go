package proxmox

import (
	"fmt"

	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

// PlannedFile is a file that this run will download or upload. Guests that are planned
// after it may refer to it before it exists.
type PlannedFile struct {
	// Node is the node that gets the file, or "" for all nodes, as on shared storage.
	Node  string
	VolID string
	// DiskSize is the virtual size of a disk image in bytes, or 0 if unknown.
	DiskSize int64
	// Replaces is set if the file replaces one with the same volume ID.
	Replaces bool
}

type filePlace struct{ node, volid string }

// plannedFiles has the files that this run has yet to create.
var plannedFiles runfacts.Map[filePlace, PlannedFile]

// aliasNote returns the note that shares a planned file with the other provider aliases of the same
// CLI command. Each is a process of its own, and the CLI may stop one before it starts the next.
func (v *View) aliasNote(at filePlace) (fact string, shared bool) {
	command := v.c.Notes().Command
	return fmt.Sprintf("%s/%s/%s", command, at.node, at.volid), command != ""
}

// PlanFile records that this run will create a file.
func (v *View) PlanFile(file PlannedFile) {
	at := filePlace{file.Node, file.VolID}
	plannedFiles.Put(v.c.Facts, at, file)
	if fact, shared := v.aliasNote(at); shared {
		_ = v.c.Notes().Add(notes.Planned, fact) // Without it, another alias reports a missing image.
	}
}

// PlannedFile finds the file that this run will create for a node.
func (v *View) PlannedFile(node, volid string) (PlannedFile, bool) {
	places := []filePlace{{node, volid}, {"", volid}}
	for _, at := range places {
		if file, planned := plannedFiles.Get(v.c.Facts, at); planned {
			return file, true
		}
	}
	for _, at := range places {
		if fact, shared := v.aliasNote(at); shared && v.c.Notes().Has(notes.Planned, fact) {
			return PlannedFile{VolID: volid}, true
		}
	}
	return PlannedFile{}, false
}

// UnplanFile undoes [View.PlanFile] once creating the file has succeeded or failed. Later lookups
// query the storage.
func (v *View) UnplanFile(node, volid string) {
	for _, at := range []filePlace{{node, volid}, {"", volid}} {
		plannedFiles.Delete(v.c.Facts, at)
		if fact, shared := v.aliasNote(at); shared {
			v.c.Notes().Take(notes.Planned, fact)
		}
	}
}
