package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestDescriptionRoundTrip checks that a description either applies and then plans empty, or is
// rejected in the plan.
func TestDescriptionRoundTrip(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	for _, vmid := range []int{20000, 20001} {
		snapshot := lab.Manage(t, snapshotKind)
		for _, text := range []string{"Büro – 日本 à", "line1\nline2\n", " edge ", "a%20b: #c", "00", "\n", ""} {
			apply(t, lab, snapshot, snapshotWith(protocol.Object{"vmid": vmid, "description": text}))
		}
		for _, text := range []string{"0", "0\n"} {
			_, said := snapshot.Plan(t, snapshotWith(protocol.Object{"vmid": vmid, "description": text}))
			said.Errors().WantContains(t, `description is "0"`)
		}
	}
}
