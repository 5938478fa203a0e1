package provider

import (
	"fmt"
	"os"
	"time"

	"terraform-provider-proxmox/internal/tfbase/notes"
)

// noteTTL is how long a note of a planned file stays valid. Notes are left behind when a plan is
// not applied by the same command.
const noteTTL = 12 * time.Hour

// aliasNotes shares this process's planned files with the other provider processes of the same CLI
// command. The CLI may stop one process before it starts the next. Without the note, a guest's plan
// reports a missing image.
type aliasNotes struct {
	files *notes.Set
	// command is the CLI's process ID.
	command int
}

func newAliasNotes() *aliasNotes {
	return &aliasNotes{files: notes.New("planned", noteTTL), command: os.Getppid()}
}

func (n *aliasNotes) fact(node, volid string) string {
	return fmt.Sprintf("%d/%s/%s", n.command, node, volid)
}

// Plan records a file that this command will create.
func (n *aliasNotes) Plan(node, volid string) { n.files.Add(n.fact(node, volid)) }

// Unplan deletes the note.
func (n *aliasNotes) Unplan(node, volid string) { n.files.Remove(n.fact(node, volid)) }

// IsPlanned reports whether any process of this command has recorded the file.
func (n *aliasNotes) IsPlanned(node, volid string) bool { return n.files.Has(n.fact(node, volid)) }
