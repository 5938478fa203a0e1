package image_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestRejectedQCOW2LeavesNoFile(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	for cause, header := range map[string]string{
		"backing file not allowed": "QFI\xfb\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x02\x10", "Unsupported qcow2 version 1": "QFI\xfb\x00\x00\x00\x01",
	} {
		plan, _ := mustPlan(t, lab.Manage(t, kind), forImport(protocol.Object{"source_file": localFile(t, "bad.qcow2", header+string(make([]byte, 1024)))}))
		plan.Apply(t).Single(t, cause)
	}
	wantFiles(t, lab, "import/bad")
}

func TestFilesThatAreNoWholeDisks(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	// Its table of 8 bytes would be at 196608.
	const cut = "QFI\xfb\x00\x00\x00\x03" + "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00\x00\x00\x10" + "\x00\x00\x00\x00\x00\x10\x00\x00\x00\x00\x00\x00" +
		"\x00\x00\x00\x01" + "\x00\x00\x00\x00\x00\x03\x00\x00"
	truncated := cut + string(make([]byte, 1024))
	wantPlanError(t, lab, forImport(protocol.Object{"source_file": localFile(t, "bad.qcow2", truncated)}), "it is truncated")
	for name, c := range map[string]struct{ packed, cause string }{
		"bad.qcow2.gz": {gzipped(truncated), "it is truncated"},
		"bad.raw.gz":   {gzipped(rawDisk) + "XX" + gzipped(rawDisk)[2:], "would be incomplete"},
	} {
		plan, _ := mustPlan(t, lab.Manage(t, kind), forImport(protocol.Object{"source_file": localFile(t, name, c.packed), "compression": "gz"}))
		plan.Apply(t).Single(t, c.cause, "Nothing was uploaded")
	}
	wantFiles(t, lab, "import/bad")

	_, planning := mustPlan(t, lab.Manage(t, kind), forImport(protocol.Object{"source_file": localFile(t, "odd.raw", "hsqs")}))
	planning.Single(t, "does not seem to be a whole disk", "SquashFS")
	plan, _ := mustPlan(t, lab.Manage(t, kind), forImport(protocol.Object{"source_file": localFile(t, "odd.raw.gz", gzipped(rawDisk[:700])), "compression": "gz"}))
	plan.Apply(t).Single(t, "does not seem to be a whole disk", "700 bytes")
	wantFiles(t, lab, "import/odd", "local:import/odd.raw")
}
