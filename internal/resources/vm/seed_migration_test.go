package vm_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

func TestMigrationKeepsASharedSeedThatASnapshotNames(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		onZFS := block{"storage": "local-zfs"}
		mustRun(t, d.Resource, merged(seedOfVersion("1", "shared-nfs", "pve1"), onZFS))
		d.snapshot(t, "first")
		d.settle(t, merged(seedOfVersion("2", "shared-nfs", "pve2"), onZFS))
		d.wantSeedsOn(t, "", "")
	})
}

func TestMigrationDoesNotEjectTheSeedOfAnotherVM(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		other := &device{d.lab.Manage(t, "proxmox_vm"), d.lab}
		mustRun(t, other.Resource, seeded(block{"storage": "shared-nfs"}, block{"name": "other", "vmid": 20001}))
		mustRun(t, d.Resource, seedOfVersion("1", "local", "pve1"))
		d.byHand(t, byhand.Params{"ide0": other.image(t) + ",media=cdrom"})
		drive := d.real(t)["ide0"]
		d.settle(t, seedOfVersion("1", "local", "pve2"))
		d.has(t, map[string]string{"ide0": drive})
		d.wantSeedsOn(t, "", "pve2")
	})
}

func TestMigrationTakesAPendingSeedAlong(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		vm := seeded(block{"storage": "local", "slot": "sata1"}, block{"node": "pve1", "power": "running"})
		mustRun(t, d.Resource, vm.With(t, "seed", nil))
		mustRun(t, d.Resource, vm)
		d.settle(t, vm.With(t, "node", "pve2"))
		d.wantSeedsOn(t, "pve2")
		if drive := d.real(t)["sata1"]; volumeIn(drive) != d.image(t) {
			t.Errorf("sata1 is %q, want the seed %s", drive, d.image(t))
		}
	})
}

func TestFailedMigrationKeepsAnImageThatTookTheSeedsDrive(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		const installer = "local:iso/debian-13.1.0-amd64-netinst.iso"
		mustRun(t, d.Resource, seedOfVersion("1", "local", "pve1"))
		d.onCalls(t, "POST .*/migrate", func() *http.Response {
			d.operate(t, "PUT /nodes/pve1/qemu/20000/config", "ide2="+installer+",media=cdrom")
			return disturbedRejection()
		})
		d.wantFailure(t, seedOfVersion("1", "local", "pve2"), "injected")
		if drive := d.real(t)["ide2"]; volumeIn(drive) != installer {
			t.Errorf("ide2 is %q, want the operator's image", drive)
		}
	})
}

// With an image that its node lacks, the VM could not start.
func TestSeedIsNotPutBackOnAnotherNode(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, seedOfVersion("1", "local", "pve1"))
		d.onCalls(t, "POST .*/migrate", func() *http.Response {
			d.operate(t, "POST /nodes/pve1/qemu/20000/migrate", "target=pve3")
			return disturbedRejection()
		})
		saved := d.savePlan(t, seedOfVersion("1", "local", "pve2"))
		d.wantFailureOf(t, saved, "injected")
		if saved.Applying.Contains("reinsert") {
			t.Errorf("got %s, want no attempt to reinsert the seed", saved.Applying)
		}
		d.has(t, map[string]string{"ide2": "none,media=cdrom"})
	})
}

func TestSeedThatAFailedMigrationCannotDeleteIsDeletedLater(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		vm := seedOfVersion("1", "local", "pve1")
		mustRun(t, d.Resource, vm)
		d.reject(t, "POST .*/migrate|DELETE .*/content/")
		d.wantFailure(t, vm.With(t, "node", "pve2"), "injected")
		d.wantSeedsOn(t, "pve1", "pve2")
		d.settle(t, vm).WantContains(t, "An outdated seed is deleted by this apply", "on pve2")
		d.wantSeedsOn(t, "pve1")
	})
}

func TestMigrationUploadsNoSeedThatIsOnlyRecorded(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		vm := seeded(block{"storage": "local", "replace_on_change": true}, block{"node": "pve1"})
		mustRun(t, d.Resource, vm.With(t, "seed", nil))
		d.settle(t, vm.With(t, "node", "pve2"))
		d.wantSeedsOn(t)
	})
}

func TestMigrationUploadsASeedOnlyWhereItIsMissing(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, test := range map[string]struct {
		storage, trigger string
		uploads          int
	}{
		"shared seed":                {"shared-nfs", "1", 0},
		"local seed and a reinstall": {"local", "2", 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
				mustRun(t, d.Resource, seedOfVersion("1", test.storage, "pve1").With(t, "reinstall.trigger", "1"))
				earlier := len(d.lab.Requests())
				d.settle(t, seedOfVersion("1", test.storage, "pve2").With(t, "reinstall.trigger", test.trigger))
				uploads := slices.DeleteFunc(d.lab.Requests()[earlier:], func(each pvelab.Request) bool { return !strings.HasSuffix(each.Path, "/upload") })
				if len(uploads) != test.uploads {
					t.Errorf("the uploads are %v, want %d", uploads, test.uploads)
				}
			})
		})
	}
}

func TestSharedSeedIsNotOutdatedByAnOperatorsMigration(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		vm := seeded(block{"storage": "shared-nfs"}, nil)
		mustRun(t, d.Resource, vm)
		d.operate(t, "POST /nodes/pve1/qemu/20000/migrate", "target=pve2")
		d.lab.Restart(t)
		d.WantEmpty(t, vm)
	})
}

func TestEjectingASeedKeepsAnOperatorsPendingChange(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		vm := seedOfVersion("1", "local", "pve1").With(t, "power", "running")
		mustRun(t, d.Resource, vm)
		d.byHand(t, byhand.Params{"cores": 3})
		mustRun(t, d.Resource, vm.With(t, "node", "pve2"))
		d.has(t, map[string]string{"cores": "3"})
	})
}
