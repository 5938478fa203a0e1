package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// seedOfVersion configures a VM on a node, with a seed whose user data depends on version.
func seedOfVersion(version, storage, node string) block {
	return seeded(block{"storage": storage, "user_data": script + "# " + version}, block{"node": node})
}

func TestUnreadableSeedStorageIsNoProofOfALoss(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		vm := seeded(block{"storage": "local"}, block{"node": "pve1", "cdrom": block{"ide0": block{"volume_id": "local:iso/debian-13.1.0-amd64-netinst.iso"}}})
		mustRun(t, d.Resource, vm)
		volid := d.image(t)
		d.reject(t, "GET .*/storage/local/content")
		d.refreshAnew(t).Single(t, "Cannot read the seed", volid)
		d.WantSettled(t, protocol.Step{Config: vm})
	})
}

func TestDeletedVMStaysInTheStateWhileItsSeedMayExist(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, seeded(nil, nil))
		d.operate(t, "DELETE /nodes/pve1/qemu/20000")
		d.reject(t, "GET .*/storage/seeds/content")
		d.refreshAnew(t).WantContains(t, "its seed still exists", "Cannot search for seeds")
		d.State.Want(t, block{"status": "gone"})

		d.heal()
		d.operate(t, "DELETE /storage/seeds")
		d.refreshAnew(t).Single(t, "no longer exists")
		if d.State != nil {
			t.Error("the VM stays in the state, although its seed's storage is deleted")
		}
	})
}

func TestSeedOfADeletedVMIsFoundOnItsFormerNode(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, seedOfVersion("1", "local", "pve1"))
		protocol.Must(t, d.lab.Faults().MoveGuestConfig(20000, "pve2"))
		d.refreshAnew(t).WantContains(t, "moved from pve1 to pve2")
		d.operate(t, "DELETE /nodes/pve2/qemu/20000")
		d.settle(t, nil).WantContains(t, "its seed still exists", ".iso on pve1")
		d.wantSeedsOn(t)
	})
}

func TestSeedOnADisabledStorageIsDeletedByTheNextDestroy(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, seeded(nil, nil))
		d.beforeCall(t, "DELETE .*/qemu/20000", func() { d.operate(t, "PUT /storage/seeds", "disable=1") })
		d.wantFailure(t, nil, "is disabled", "Apply again")
		d.operate(t, "PUT /storage/seeds", "disable=0")
		d.settle(t, nil)
		d.wantSeedsOn(t)
	})
}

func TestOutdatedSeedStaysUntilItIsKnownToBeUnused(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, call := range map[string]string{
		"snapshots are unreadable": "GET .*/20000/snapshot",
		"another VM is unreadable": "GET .*/qemu/300/",
		"deletion fails":           "DELETE .*/content/",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
				d.operate(t, "POST /nodes/pve1/qemu", "vmid=300")
				mustRun(t, d.Resource, seedOfVersion("1", "seeds", "pve1"))
				outdated, changed := d.image(t), seedOfVersion("2", "seeds", "pve1")
				d.reject(t, call)
				mustRun(t, d.Resource, changed).Applying.WantContains(t, "outdated seed", "injected")
				d.heal()
				wantImages(t, d.lab, outdated, d.image(t))

				mustRun(t, d.Resource, changed.With(t, "description", "later"))
				d.wantOneSeed(t)
			})
		})
	}
}

func TestFailedReadsNeitherReleaseNorForgetASeedOfACopy(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, seedOfVersion("1", "seeds", "pve1"))
		outdated, changed := d.image(t), seedOfVersion("2", "seeds", "pve1")
		d.operate(t, "POST /nodes/pve1/qemu", "vmid=300", "ide2="+outdated+",media=cdrom")
		mustRun(t, d.Resource, changed)
		d.reject(t, "GET .*/qemu/300/")
		d.WantSettled(t, protocol.Step{Config: changed})

		d.operate(t, "DELETE /nodes/pve1/qemu/300")
		d.reject(t, "GET .*/storage/seeds/content")
		d.WantSettled(t, protocol.Step{Config: changed})
		d.heal()
		d.settle(t, changed).WantContains(t, "An outdated seed is deleted by this apply", outdated)
		d.wantOneSeed(t)
	})
}

func TestRestoredCopyKeepsASeedThatItsOwnerMayNeed(t *testing.T) {
	t.Parallel()
	for name, isOwnerGone := range map[string]bool{"owner's snapshots are unreadable": false, "no VM owns it": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
				mustRun(t, d.Resource, seeded(nil, nil))
				copied := d.lab.Manage(t, "proxmox_vm")
				mustRun(t, copied, block{"name": "copy", "vmid": 20001, "node": "pve1", "power": "stopped", "restore_from": d.backUp(t, 20000)})
				if isOwnerGone {
					d.operate(t, "DELETE /nodes/pve1/qemu/20000")
					wantUndisturbed(t, mustRun(t, copied, nil).Applying)
				} else {
					d.byHand(t, byhand.Params{"delete": "ide2"})
					d.reject(t, "GET .*/20000/snapshot")
					mustRun(t, copied, nil).Applying.Single(t, "Cannot delete the outdated seed")
				}
				wantImages(t, d.lab, d.image(t))
			})
		})
	}
}

func TestImportShowsAMissingSeedAsADrive(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, seeded(nil, nil))
		protocol.Must(t, d.lab.Hand.DeleteImage(t.Context(), "pve1", d.image(t)))
		d.lab.Restart(t)
		imported, diagnostics := d.lab.Import(t, "proxmox_vm", "20000", nil)
		diagnostics.WantContains(t, d.image(t)+" is not on node pve1")
		imported.State.Want(t, block{"seed": nil})
	})
}

func TestFormerSeedInAConfiguredDriveIsAnOrdinaryImage(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, seeded(nil, nil))
		volid := d.image(t)
		d.settle(t, config(block{"cdrom": block{"ide0": block{"volume_id": volid}}}))
		d.State.Want(t, block{"seed": nil})
		wantImages(t, d.lab, volid)
	})
}

func TestUnrecordedSeedInASecondDriveIsDeleted(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, seedOfVersion("1", "seeds", "pve1"))
		earlier, changed := d.image(t), seedOfVersion("2", "seeds", "pve1")
		mustRun(t, d.Resource, changed)
		protocol.Must(t, d.lab.Hand.UploadImage(t.Context(), "pve1", earlier, []byte("seed")))
		d.byHand(t, byhand.Params{"ide0": earlier + ",media=cdrom"})
		d.settle(t, changed).WantContains(t, "a seed in each of the drives ide0, ide2.")
		d.wantOneSeed(t)
	})
}

func TestMissingSeedIsNamedWithoutPrivateState(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, seeded(nil, nil))
		volid := d.image(t)
		d.LosePrivate()
		protocol.Must(t, d.lab.Hand.DeleteImage(t.Context(), "pve1", volid))
		d.settle(t, seeded(nil, nil)).WantContains(t, volid+" was deleted")
		d.wantOneSeed(t)
	})
}

func TestSeedThatDisplacesAnEarlierOneWaitsForABoot(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		first := seedOfVersion("1", "seeds", "pve1").With(t, "storage", "local-lvm")
		mustRun(t, d.Resource, first)
		d.snapshot(t, "first")
		second := first.With(t, "seed.user_data", script+"true").With(t, "power", "running")
		mustRun(t, d.Resource, second)
		d.operate(t, "POST /nodes/pve1/qemu/20000/snapshot/first/rollback")
		d.operate(t, "POST /nodes/pve1/qemu/20000/status/start")
		d.settle(t, second).WantContains(t, "Changes may be pending until the VM is rebooted")
		d.State.Want(t, block{"reboot_required": []any{"seed"}})
	})
}

func TestSeedOfAPartlyFailedUpdateWaitsForABoot(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		running := block{"power": "running", "boot_order": []any{"scsi0"}}
		mustRun(t, d.Resource, seeded(nil, running))
		changed := seeded(block{"user_data": script + "true"}, running)
		d.reject(t, `/20000/config .*boot`)
		d.wantFailure(t, changed, "injected")
		d.settle(t, changed)
		d.State.Want(t, block{"reboot_required": []any{"seed"}})
	})
}

func TestRenamedVMWithASecretSeedWaitsForABoot(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		vm := seeded(block{"user_data": nil, "user_data_wo": script, "user_data_wo_version": 1}, block{"power": "running"})
		mustRun(t, d.Resource, vm)
		d.settle(t, vm.With(t, "name", "renamed"))
		d.State.Want(t, block{"reboot_required": []any{"seed"}})
	})
}

func TestSeedThatDisplacesTheCloudInitDriveAgainWaitsForABoot(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, seeded(nil, nil))
		d.byHand(t, byhand.Params{"ide2": "local-lvm:cloudinit"})
		d.operate(t, "POST /nodes/pve1/qemu/20000/status/start")
		d.settle(t, seeded(nil, block{"power": "running"}))
		d.State.Want(t, block{"reboot_required": []any{"seed"}})
	})
}

func TestDeletedSeedWaitsForABootOnlyIfItChangesToo(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		userData string
		pending  []any
	}{
		"same user data":  {script, []any{}},
		"other user data": {script + "true", []any{"seed"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
				vm := seeded(nil, block{"power": "running"})
				mustRun(t, d.Resource, vm)
				protocol.Must(t, d.lab.Hand.DeleteImage(t.Context(), "pve1", d.image(t)))
				d.settle(t, vm.With(t, "seed.user_data", test.userData))
				d.State.Want(t, block{"reboot_required": test.pending})
			})
		})
	}
}

func TestImageThatHadTheSeedsDriveOutlivesTheSeedsReturn(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		const installer = "seeds:iso/installer.iso"
		protocol.Must(t, d.lab.Hand.UploadImage(t.Context(), "pve1", installer, []byte("installer")))
		mustRun(t, d.Resource, seeded(nil, nil))
		mustRun(t, d.Resource, config(block{"cdrom": block{"ide2": block{"volume_id": installer}}}))
		d.settle(t, seeded(block{"slot": "ide0"}, nil))
		wantImages(t, d.lab, installer, d.image(t))
	})
}

func TestRestoredCopyDeletesASeedOnlyIfNoSnapshotOfItsOwnerHasIt(t *testing.T) {
	t.Parallel()
	for name, hasSnapshot := range map[string]bool{"snapshot": true, "no snapshot": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
				mustRun(t, d.Resource, seeded(nil, block{"storage": "local-lvm"}))
				copied := d.lab.Manage(t, "proxmox_vm")
				mustRun(t, copied, block{"name": "copy", "vmid": 20001, "node": "pve1", "power": "stopped", "restore_from": d.backUp(t, 20000)})
				var kept []string
				if hasSnapshot {
					d.snapshot(t, "first")
					kept = []string{d.image(t)}
				}
				d.byHand(t, byhand.Params{"delete": "ide2"})
				wantUndisturbed(t, mustRun(t, copied, nil).Applying)
				wantImages(t, d.lab, kept...)
			})
		})
	}
}

func TestSeedForAnotherMACAddressWaitsForABoot(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	withMAC := func(mac string) block {
		interfaces := block{"net1": block{"ipv4": block{"method": "dhcp"}}}
		return seeded(block{"interfaces": interfaces}, block{"power": "running", "reboot": "never", "network": block{"net1": block{"bridge": "vmbr0", "mac_address": mac}}})
	}
	mustRun(t, d.Resource, withMAC("BC:24:11:00:00:01"))
	mustRun(t, d.Resource, withMAC("BC:24:11:00:00:02")).Planning.WantContains(t, "pending until the VM is rebooted", "seed")
	d.State.Want(t, block{"reboot_required": []any{"seed"}})
}
