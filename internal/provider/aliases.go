package provider

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// noteTTL is how long a note of a planned file stays valid. Notes are left behind when a plan is
// not applied by the same command.
const noteTTL = 12 * time.Hour

// aliasNotes shares this process's planned files with the other provider processes of the same CLI
// command, through empty files in the temporary directory. The CLI may stop one process before it
// starts the next. Errors are ignored: without the note, a guest's plan reports a missing image.
type aliasNotes struct {
	directory string
	// command is the CLI's process ID.
	command int
	swept   sync.Once
}

func newAliasNotes() *aliasNotes {
	return &aliasNotes{directory: filepath.Join(os.TempDir(), fmt.Sprint("terraform-provider-proxmox-", os.Getuid())), command: os.Getppid()}
}

func (n *aliasNotes) path(node, volid string) string {
	return filepath.Join(n.directory, fmt.Sprintf("planned-%d-%x", n.command, sha256.Sum256([]byte(node+"/"+volid))))
}

// Plan records a file that this command will create.
func (n *aliasNotes) Plan(node, volid string) {
	n.swept.Do(n.sweep)
	n.Unplan(node, volid)
	_ = os.MkdirAll(n.directory, 0o700)
	if file, err := os.OpenFile(n.path(node, volid), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600); err == nil {
		_ = file.Close()
	}
}

// Unplan deletes the note.
func (n *aliasNotes) Unplan(node, volid string) { _ = os.Remove(n.path(node, volid)) }

// IsPlanned reports whether any process of this command has recorded the file.
func (n *aliasNotes) IsPlanned(node, volid string) bool { return isRecent(n.path(node, volid)) }

func (n *aliasNotes) sweep() {
	notes, _ := filepath.Glob(filepath.Join(n.directory, "planned-*"))
	for _, note := range notes {
		if !isRecent(note) {
			_ = os.Remove(note)
		}
	}
}

func isRecent(note string) bool {
	info, err := os.Lstat(note)
	return err == nil && time.Since(info.ModTime()) < noteTTL
}
