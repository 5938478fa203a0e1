package volume_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestGrowthWithinWhatLVMRounded(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, vm, _ := inUse(t, lab, "local-lvm", object{"power": "stopped", "storage": "local-lvm"})
	for _, sizes := range [][]float64{{1025, 1026, 1028}, {1029, 1030}} { // Attached, and then detached.
		for _, mib := range sizes {
			step := protocol.Step{Config: volumeOn("local-lvm", object{"size_gib": mib / 1024})}
			if failed := volume.Run(t, step).Diagnostics().Errors(); len(failed) > 0 {
				t.Fatalf("%v MiB: %s", mib, failed)
			}
			volume.WantSettled(t, step)
		}
		if vm.State != nil {
			apply(t, lab, vm, nil)
		}
	}
}
