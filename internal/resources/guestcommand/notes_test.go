package guestcommand_test

import (
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestNoteThatCannotBeWrittenIsReported(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "")
	f.Elsewhere(t)
	f.Notes.TempDir = filepath.Join(f.Notes.TempDir, "file")
	protocol.Must(t, os.WriteFile(f.Notes.TempDir, nil, 0o600))
	f.InjectFault(t, pvelab.Fault{Path: ".*/agent/exec", Drop: pvelab.DropAfter})
	f.command.Run(t, step{Config: counted}).Applying.Warnings().Single(t, "may be sent again", "TMPDIR")
	f.Restart(t)
	f.command.Save(t, step{Config: counted, CreateFirst: true}).Planning.Single(t, "may be sent again", "TMPDIR")
}
