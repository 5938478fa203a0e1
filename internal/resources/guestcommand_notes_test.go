package resources_test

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
	saved := f.command.Save(t, step{Config: counted, CreateFirst: true})
	saved.Planning.WantContains(t, "may be sent again", "TMPDIR", "may have run already")

	// The CLI stops the apply, because the repeated plan no longer knows the installation.
	saved.After.Want(t, object{"installation": f.command.State["installation"]})
	f.Restart(t)
	repeated, _ := f.Manage(t, commandKind).Plan(t, counted)
	repeated.After.Want(t, object{"installation": protocol.Unknown})
}

func TestCommandThatWasRemovedElsewhereCanBeAddedAgain(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "")
	f.Elsewhere(t)
	first := f.Notes
	f.InjectFault(t, pvelab.Fault{Path: ".*/agent/exec", Drop: pvelab.DropAfter})
	f.command.Run(t, step{Config: counted}).Applying.Single(t, "the result is unknown")
	f.Elsewhere(t)
	succeeds(t, f.command.Run(t, step{}), protocol.Delete)

	f.Notes = first
	f.Restart(t)
	f.vm.Refresh(t)
	saved := f.command.Save(t, step{Config: counted})
	f.Restart(t)
	if saved.Apply(t); len(saved.Diagnostics()) != 0 {
		t.Error(saved.Diagnostics())
	}
	f.wantRuns(t, 2)
}
