package proxmox

import (
	"strconv"
	"testing"

	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

func TestAliasesOfOneCommandSharePlannedFiles(t *testing.T) {
	t.Parallel()
	const image = "local:import/debian.qcow2"
	store := notes.Store{TempDir: t.TempDir()}
	process := func(command int) *View {
		store.Command = strconv.Itoa(command)
		return newView(&Client{Facts: &runfacts.Store{}, options: Options{Notes: store}})
	}
	sees := func(command int, node string) bool {
		_, planned := process(command).PlannedFile(node, image)
		return planned
	}
	process(1).PlanFile(PlannedFile{Node: "pve1", VolID: image})
	if !sees(1, "pve1") || sees(1, "pve2") || sees(2, "pve1") {
		t.Error("the file must be planned only for its node and its command")
	}
	if process(1).UnplanFile("pve1", image); sees(1, "pve1") {
		t.Error("the file is still planned")
	}
}
