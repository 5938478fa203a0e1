package provider

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/tfbase/notes"
)

func TestAliasNotesApplyToOneCommand(t *testing.T) {
	t.Parallel()
	directory, image := t.TempDir(), "local:import/debian.qcow2"
	process := func(command int) *aliasNotes {
		return &aliasNotes{files: &notes.Set{Directory: directory, Subject: "planned", TTL: noteTTL}, command: command}
	}
	writer, reader, other := process(1), process(1), process(2)
	writer.Plan("pve1", image)
	if !reader.IsPlanned("pve1", image) || reader.IsPlanned("pve2", image) || other.IsPlanned("pve1", image) {
		t.Error("the note must apply only to its node and its command")
	}

	old := time.Now().Add(-noteTTL)
	files, _ := filepath.Glob(filepath.Join(directory, "*"))
	if err := os.Chtimes(files[0], old, old); err != nil || reader.IsPlanned("pve1", image) {
		t.Errorf("an expired note still applies (%v)", err)
	}
	other.Plan("", image)
	other.Unplan("", image)
	if left, err := os.ReadDir(directory); err != nil || len(left) != 0 {
		t.Errorf("notes are left: %v (%v)", left, err)
	}
}
