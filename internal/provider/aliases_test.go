package provider

import (
	"os"
	"testing"
	"time"
)

func TestAliasNotesApplyToOneCommand(t *testing.T) {
	t.Parallel()
	directory, image := t.TempDir(), "local:import/debian.qcow2"
	writer, reader, other := &aliasNotes{directory: directory, command: 1}, &aliasNotes{directory: directory, command: 1}, &aliasNotes{directory: directory, command: 2}
	writer.Plan("pve1", image)
	if !reader.IsPlanned("pve1", image) || reader.IsPlanned("pve2", image) || other.IsPlanned("pve1", image) {
		t.Error("the note must apply only to its node and its command")
	}

	old := time.Now().Add(-noteTTL)
	if err := os.Chtimes(writer.path("pve1", image), old, old); err != nil || reader.IsPlanned("pve1", image) {
		t.Errorf("an expired note still applies (%v)", err)
	}
	other.Plan("", image)
	other.Unplan("", image)
	if left, err := os.ReadDir(directory); err != nil || len(left) != 0 {
		t.Errorf("notes are left: %v (%v)", left, err)
	}
}
