package recovery_test

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestSeedIsDeletedWithTheLastCopyThatUsesIt(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"destroyed", "ejected", "in a snapshot"} {
		t.Run(end, func(t *testing.T) {
			onLab(t, func(t *testing.T, lab *protocol.Lab) {
				config := cloneWith(seedIn("ide2")).With(t, "storage", "local-zfs")
				original := create(t, lab, "vm", config)
				seed, _ := original.State.Get(t, "seed.volume_id").(string)
				wantSeed := func(when string, want bool) {
					t.Helper()
					if slices.Contains(volumesOn(t, lab, "seeds", "iso"), seed) != want {
						t.Fatalf("%s: want the seed to exist: %t", when, want)
					}
				}
				restored := object{"name": "copy", "vmid": 20011, "restore_from": backUp(t, lab), "power": "stopped"}
				settle(t, create(t, lab, "vm", restored), protocol.Delete, nil)
				wantSeed("while the original uses it", true)

				copied := create(t, lab, "vm", restored)
				if end == "in a snapshot" {
					protocol.Must(t, lab.Hand.Task(t.Context(), "POST", "/nodes/pve1/qemu/20010/snapshot", byhand.Params{"snapname": "before"}))
				}
				config = config.With(t, "seed.user_data", "#cloud-config\npackages: [git]\n")
				settle(t, original, protocol.Update, config)
				wantSeed("while the copy uses it", true)
				if end == "ejected" {
					do(t, lab, "PUT", "/nodes/pve1/qemu/20011/config", "ide2", "none,media=cdrom")
					settle(t, original, protocol.Update, config).Planning.WantContains(t, "An outdated seed is deleted by this apply", seed)
				} else {
					settle(t, copied, protocol.Delete, nil)
				}
				wantSeed("in the end", end == "in a snapshot")
				original.WantSettled(t, step{Config: config})
			})
		})
	}
}
