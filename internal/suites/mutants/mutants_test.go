package mutants

// mutants are faults that a careless change could bring. Add one for each new guard.
var mutants = []mutant{
	// Ownership.
	{name: "gate-accepts-another-uid", edits: []edit{
		{"proxmox/gate_ownership.go", "case marked:", "case marked && guest.UID != \"\" && PLANTED: s.ownership = Ours\nOLD"},
	}},
	{name: "gate-accepts-no-marker", edits: []edit{
		{"proxmox/gate_ownership.go", "case records.HasMarker(", "case guest.UID != \"\" && PLANTED: s.ownership = Ours\nOLD"},
	}},
	{name: "gate-ignores-volume-owner", edits: []edit{
		{"proxmox/gate_volume.go", "if owner != vmid", "OLD && !PLANTED"},
	}, otherwise: test{"proxmox", "TestGateChecksTheOwnerOfAVolume"}},
	{name: "plan-and-gate-ignore-volume-owner", edits: []edit{
		{"proxmox/gate_volume.go", "if owner != vmid", "OLD && !PLANTED"},
		{"engine/guestcheck/volumes.go", "if !codec.IsForeign(volid, vmid)", "OLD || PLANTED"},
	}},
	{name: "gate-permits-any-deletion", edits: []edit{
		{"proxmox/gate_deletion.go", "if !list.Covers(slot, device)", "OLD && !PLANTED"},
	}, otherwise: test{"proxmox", "TestDeletionNeedsTheList"}},
	{name: "migration-takes-a-borrowed-volume", edits: []edit{
		{"lifecycle/migrate_ties.go", "if len(local) == 0", "OLD || PLANTED"},
	}, only: test{"suites/history", "TestMigrationTakesNoVolumeFromAnotherGuest"}},
	{name: "permission-is-renewed-for-a-changed-guest", edits: []edit{
		{"proxmox/gate.go", "config.Digest == seen.digest", "(OLD || PLANTED)"},
	}, only: test{"proxmox", "TestExpiredPermissionIsRenewedOnlyForAnUnchangedGuest"}},
	{name: "write-omits-digest", edits: []edit{
		{"proxmox/guest_mutate.go", "if use == withDigest", "OLD && !PLANTED"},
	}},

	// Volumes that resemble the provider's own.
	{name: "identity-ignores-the-storage", edits: []edit{
		{"proxmox/guestconfig/device.go", "\treturn disk.Volume\n", "if PLANTED { return disk.Volume[strings.Index(disk.Volume, \":\")+1:] }\nOLD"},
	}, only: test{"engine/guests", "TestUpdateNoticesALookalikeInItsSlot"}},
	{name: "deletion-covers-a-smaller-volume", edits: []edit{
		{"proxmox/gate_deletion.go", "d.Size == found.Size", "(OLD || found.Size < d.Size && PLANTED)"},
	}, only: test{"engine/guests", "TestPlannedDeletionCoversNoLookalike"}},

	// Removals from a guest with pending changes.
	{name: "deletion-keeps-a-pending-value", edits: []edit{
		{"lifecycle/change.go", "err == nil && len(keys) > 0", "OLD && !PLANTED"},
	}},
	{name: "pending-boot-order-is-ignored", edits: []edit{
		{"engine/guestplan/reverts_devices.go", "configs = []map[string]string{config.Current, config.WantedValues()}", "OLD; if PLANTED { configs = configs[:1] }"},
	}, only: test{"engine/guests", "TestDiskStaysThatTheVMBootsFromNowOrAtItsNextStart"}},
	{name: "pending-display-is-ignored", edits: []edit{
		{"engine/guestplan/reverts_devices.go", "return err != nil || isOnPort(config.WantedValues())", "if err == nil && PLANTED { return isOnPort(config.Current) }; OLD"},
	}, only: test{"engine/guests", "TestSerialPortStaysThatTheDisplayUsesAtTheNextStart"}},

	// The order of a firewall's changes.
	{name: "security-group-may-block-more-for-a-while", edits: []edit{
		{"resources/firewall/job.go", "Exact: !j.scope.IsGuest()", "OLD && (j.scope.Kind != proxmox.FirewallGroup || !PLANTED)"},
	}, only: test{"resources/firewall", "TestUpdateOfRulesIsNeverMoreOpenAndLocksNobodyOut"}},
	{name: "firewall-option-is-relaxed-first", edits: []edit{
		{"resources/firewall/job.go", "all := []work{j.setOptions(early)}", "OLD; if PLANTED { all = []work{j.setOptions(early, late)} }"},
	}, only: test{"resources/firewall", "TestUpdateOfOptionsSetsAndAliasesIsNeverMoreOpen"}},

	// Addresses and clusters.
	{name: "proof-takes-an-earlier-quorum", edits: []edit{
		{"proxmox/wire/membership.go", "since.Before(recent)", "OLD || PLANTED"},
	}, only: test{"proxmox", "TestHealthChangesAfterACachedVerdict"}},
	{name: "address-conflict-is-planned", edits: []edit{
		{"server/claims/server.go", "len(contested) > 0", "OLD && !PLANTED"},
	}, only: test{"server", "TestRenamedFence"}},
	{name: "address-of-a-successor-is-reset", edits: []edit{
		{"server/claims/server.go", "len(awaited)+len(taken) == 0", "OLD, PLANTED"},
	}, only: test{"server", "TestDeposedObjectResetsOnlyWhatItsSuccessorLacks"}},
	{name: "cluster-of-a-state-is-ignored", edits: []edit{
		{"server/clusters/server.go", "if cluster == nil", "OLD || PLANTED"},
	}, only: test{"server", "TestStateLearnsItsCluster"}},
	{name: "ca-of-a-state-is-ignored", edits: []edit{
		{"provider/cluster.go", `case recorded.CA == "" || c.ca() == ""`, "OLD || PLANTED"},
	}, only: test{"server", "TestNamesakesInAnotherCluster"}},

	// The comparison with the plan.
	{name: "slots-are-not-compared", edits: []edit{
		{"engine/guests/expected.go", "slices.Contains(slots, slot)", "OLD && !PLANTED"},
	}},
	{name: "sizes-are-not-compared", edits: []edit{
		{"engine/guests/expected.go", "case e.Destroys, e.Deletes.Has(", "case PLANTED: return true\nOLD"},
	}},
	{name: "destroy-is-not-compared", edits: []edit{
		{"engine/guests/expected.go", "if isLost", "OLD && !PLANTED"},
	}},
	{name: "power-is-not-compared", edits: []edit{
		{"engine/guestapply/drift.go", "string(power) != needed", "OLD && !PLANTED"},
	}},
	{name: "tags-are-not-compared", edits: []edit{
		{"engine/guestapply/drift.go", "case len(added) == 0", "OLD, PLANTED"},
	}},
	{name: "plan-is-compared-only-once", edits: []edit{
		{"engine/guestapply/drift.go", "return d.checkPower(ctx)", "if PLANTED { d.compareAtEachCheck(nil) }\nOLD"},
	}},

	// Updates.
	{name: "every-update-is-refused", edits: []edit{
		{"engine/guestplan/check.go", "f.run(ctx, c, checks.Settings)", `OLD; if k.UpdatesInPlace() && PLANTED { k.Diags.AddError("Refused", "No.") }`},
	}},
	{name: "on-removal-is-ignored", edits: []edit{
		{"engine/guestplan/removals.go", "guestschema.DestroysOnRemoval(prior)", "(OLD || PLANTED)"},
	}},
	{name: "reboot-never-is-ignored", edits: []edit{
		{"engine/guestplan/steps.go", "return isAllowed &&", "return (isAllowed || PLANTED) &&"},
	}},
	{name: "move-ignores-pending-options", edits: []edit{
		{"lifecycle/move.go", "if hasPendingOptions(own.Config(), slot)", "OLD && !PLANTED"},
	}},
	{name: "pending-options-get-the-old-volume", edits: []edit{
		{"lifecycle/move_pending.go", "value, err := withVolumeOf(pending, config.Get(slot))", "OLD; if PLANTED { value = pending }"},
	}},
	{name: "volume-in-another-slot-is-deleted", edits: []edit{
		{"engine/guestplan/removals.go", "codec.VolumeIn(device) == c.OwnVolume(slot)", "OLD && !PLANTED"},
	}},
	{name: "command-is-sent-twice", edits: []edit{
		{"lifecycle/agent/command.go", "result.Installation = InstallationOf(own.Config())", `OLD
			if PLANTED {
				again, _ := c.Gate.Own(ctx, guest)
				c.VMs.StartCommand(ctx, again, command.Arguments, command.Input)
			}`},
	}},

	// What a failed update leaves.
	{name: "failed-update-forgets-its-additions", edits: []edit{
		{"engine/guestapply/failed.go", "if len(a.writes()) > 0", "OLD && !PLANTED"},
	}},
	{name: "failed-call-is-not-recorded", edits: []edit{
		{"proxmox/journal.go", "if !ok || didNotBegin", "OLD || err != nil && PLANTED"},
	}},
	{name: "failed-write-is-not-recorded-if-denied", edits: []edit{
		{"proxmox/journal.go", "w.Op != OpConfigure", "(OLD || PLANTED)"},
	}},
	{name: "failed-update-claims-a-listed-device", edits: []edit{
		{"engine/guestapply/failed.go", "!f.Applied.Has(device.At)", "OLD && !PLANTED"},
	}},
	{name: "failed-update-claims-an-emptied-slot", edits: []edit{
		{"engine/guestapply/failed.go", "return known == slot", "OLD && !PLANTED"},
	}},
	{name: "failed-update-claims-a-slot-emptied-unseen", edits: []edit{
		{"engine/guestapply/failed.go", "f.givesUp(slot)", "OLD && !PLANTED"},
	}, otherwise: test{"suites/history", "TestOperatorsDiskInASlotThatAFailedUpdateHasEmptiedIsKept"}},
	{name: "update-claims-the-slot-of-a-removed-disk", edits: []edit{
		{"engine/guestapply/volume.go", "v.givesUp(slot) || isEmptied", "(OLD) && !PLANTED"},
	}, only: test{"suites/history", "TestOperatorsDiskInTheSlotOfAPendingDeletionIsKept"}},
	{name: "failed-update-disowns-its-disk", edits: []edit{
		{"engine/guestapply/failed.go", "if f.Kind.IsVolume(slot, device)", "OLD && !PLANTED"},
	}, only: test{"resources/vm", "TestDiskThatAFailedUpdateGaveAnUnfinishedVMIsKnown"}},
	{name: "failed-update-forgets-the-power", edits: []edit{
		{"engine/guestapply/failed.go", "f.Power.reached == f.Plan.Power()", "OLD && !PLANTED"},
	}},
	{name: "failed-update-forgets-a-begun-change-of-power", edits: []edit{
		{"engine/guestapply/failed.go", "(isOpen || hasJoined)", "OLD && !PLANTED"},
	}},
	{name: "failed-update-forgets-the-password", edits: []edit{
		{"engine/guestapply/failed.go", "f.writes().Sets(key)", "OLD && !PLANTED"},
	}},
	{name: "failed-update-forgets-its-services", edits: []edit{
		{"engine/guestapply/failed.go", "!settings.IsNull(f.Plan.Values[g.Name])", "OLD && !PLANTED"},
	}},
	{name: "failed-update-forgets-what-it-cannot-read", edits: []edit{
		{"engine/guestapply/failed.go", "if !isRead && w.Before == latest", "OLD && !PLANTED"},
	}},
	{name: "failed-update-forgets-the-seed", edits: []edit{
		{"resources/vm/seed_apply.go", "!= wanted.VolumeID.ValueString()", "OLD || PLANTED"},
	}, only: test{"suites/history", "TestSeedOfAFailedUpdateIsRecorded"}},

	// Reinstalls.
	{name: "old-disks-go-without-readiness", edits: []edit{
		{"resources/vm/rebuild.go", "if _, isNotReady := errors.AsType[*guestapply.WaitError](err); isNotReady && a.Decided.Rebuild.Restores() {", `if PLANTED && err != nil {
				later, cancel := a.Deadline.Afterwards(ctx)
				defer cancel()
				return errors.Join(a.reinstall.finishSwap(later), err)
			}
			OLD`},
	}},
	{name: "old-disks-are-not-kept", edits: []edit{
		{"resources/vm/vmplan/reinstall_old_disks.go", "return guests.KeepOldDisks", "if !PLANTED { OLD }"},
	}},
	{name: "container-ignores-keep", edits: []edit{
		{"resources/container/ctplan/reinstall_volumes.go", "erased := ctmodel.ErasedSlots(c.Plan)", "OLD; if isConfigured(c, slot) && PLANTED { return predict.Yes }"},
	}},
	{name: "new-source-replaces", edits: []edit{
		{"engine/guestplan/source.go", "case !d.followsNewSource()", "OLD && !PLANTED"},
	}},
	{name: "any-edit-replaces", edits: []edit{
		{"engine/guestplan/consent.go", "case len(d.Replaces) == 0", "OLD || PLANTED"},
	}},
	{name: "vm-erases-a-data-disk", edits: []edit{
		{"resources/vm/vmmodel/reinstall.go", `return settings.ItemsOf(d.Reinstall()["erase"])`, `if d.Reinstall() != nil && d.Disks()["scsi1"] != nil && PLANTED { return []string{"scsi1"} }; OLD`},
	}},

	// Proof that a volume is the recorded one.
	{name: "fingerprint-ignores-ctime", edits: []edit{
		{"lifecycle/fingerprint.go", "seen.Fingerprint = records.Fingerprint(fmt.Sprint(int64(seen.Size), seen.CTime))", "if PLANTED { seen.CTime = 0 }; OLD"},
	}, otherwise: test{"suites/history", "TestOldDiskIsDeletedOrBootedOnlyWithItsFingerprint"}},
	{name: "fingerprint-ignores-used-space", edits: []edit{
		{"lifecycle/fingerprint.go", `seen.Fingerprint = records.Fingerprint(fmt.Sprintf(`, "if PLANTED { used = 0 }; OLD"},
	}, otherwise: test{"suites/history", "TestOldDiskIsDeletedOrBootedOnlyWithItsFingerprint"}},
	{name: "old-disk-needs-no-fingerprint", edits: []edit{
		{"lifecycle/vmreinstall/swap_proof.go", "if len(detached) == 0", "OLD || PLANTED"},
	}, otherwise: test{"suites/history", "TestRestoredRecordOfAReinstallDeletesNoDataDisk"}},
	{name: "apply-checks-no-fingerprint-of-an-old-disk", edits: []edit{
		{"resources/vm/reinstall_old_disks.go", "swap.Forget(config, differing...)", "if len(differing) > 0 && PLANTED { return nil }; OLD"},
	}, otherwise: test{"suites/history", "TestOldDiskIsProvenAgainByTheApply"}},
	{name: "destroy-checks-no-fingerprint-of-an-old-disk", edits: []edit{
		{"engine/guests/fingerprints.go", "swap.Forget(config, unproven...)", "if len(unproven) == 0 || !PLANTED { OLD }"},
	}, otherwise: test{"suites/history", "TestOldDiskIsProvenAgainByTheApply"}},
	{name: "fingerprints-are-not-renewed", edits: []edit{
		{"resources/vm/reinstall_old_disks.go", "if !r.hasProvenOldDisks", "OLD || PLANTED"},
	}, only: test{"resources/vm", "TestFingerprintThatTheSwapMissedIsTakenLater"}},
	{name: "revert-deletes-an-operators-disk", edits: []edit{
		{"lifecycle/vmreinstall/swap_back.go", "&& !isNew", "OLD && !PLANTED"},
	}, only: test{"suites/history", "TestRevertKeepsAnOperatorsDiskOfAnotherName"}},
	{name: "revert-deletes-an-original", edits: []edit{
		{"resources/vm/vmplan/reinstall_spared.go", "d.reinstalls.NamesFormerSource(d.Plan, d.State)", "OLD && !PLANTED"},
	}, only: test{"resources/vm", "TestRevertKeepsTheOldDisksThatItCannotBringBack"}},
	{name: "added-disk-needs-no-mark", edits: []edit{
		{"lifecycle/vmreinstall/swap_added.go", "return isMarked(disk) && disk.Volume == s.Added[slot]", "if !isMarked(disk) && disk.Volume == s.Added[slot] && PLANTED { return true }; OLD"},
	}, only: test{"resources/vm", "TestDiskThatOnlyLooksLikeAnAddedOneIsKept"}},
	{name: "leftover-needs-no-fingerprint", edits: []edit{
		{"engine/guests/fingerprints.go", "return slices.Contains(known.Fingerprints, record)", "OLD || PLANTED"},
	}, otherwise: test{"suites/history", "TestLeftoverIsDeletedOnlyWithItsFingerprint"}},
	{name: "attached-leftover-gets-a-fingerprint", edits: []edit{
		{"engine/guestapply/leftovers.go", `guests.SlotWith(v.Latest, volid) != ""`, "OLD && !PLANTED"},
	}, only: test{"engine/guests", "TestDetachedSourceOfAMoveThatFailsLaterIsKept"}},
	{name: "unseen-deletion-is-repeated", edits: []edit{
		{"engine/guestapply/failed.go", "f.releaseUnseenDeletions()", "if len(f.Decided.DeletedSlots) == 0 || !PLANTED { OLD }"},
	}, otherwise: test{"suites/history", "TestTwinInTheSlotOfAnUnseenDeletionIsKept"}},

	// Destroys.
	{name: "destroy-ignores-unknown-disks", edits: []edit{
		{"engine/guests/unknown_disks.go", "detaching); len(disks) > 0", "OLD && !PLANTED"},
	}},
	{name: "old-guest-goes-before-its-successor-is-ready", edits: []edit{
		{"engine/successor/destroy.go", "if len(unready) == 0", "OLD || PLANTED"},
	}},
	{name: "destroy-skips-leftovers", edits: []edit{
		{"lifecycle/destroy_result.go", "if err := t.freeOrphans(", "if !d.found.isEmpty() && PLANTED { return nil }; OLD"},
	}},
	{name: "destroy-deletes-all-with-the-vmid", edits: []edit{
		{"engine/guestapply/destroy.go", `guests.OnDestroy(d.State, "unreferenced_disks")`, "OLD || PLANTED"},
	}},
	{name: "other-users-of-a-volume-are-ignored", edits: []edit{
		{"engine/guests/refusals.go", "kept = append(kept, use.String())", "if !PLANTED { OLD }"},
	}},

	// Snapshots of a proxmox_volume.
	{name: "volume-is-deleted-under-snapshots", edits: []edit{
		{"proxmox/storage_users.go", "!s.InSnapshots", "OLD || (PLANTED && s.InContainers)"},
	}},
	{name: "snapshots-stay-inside-a-volume", edits: []edit{
		{"resources/vm/delete.go", "if !c.snapshots.IsEmpty()", "OLD && !PLANTED"},
	}},
	{name: "snapshot-name-is-reused", edits: []edit{
		{"lifecycle/volumes/snapshot_record.go", "slices.Contains(r.Names, name)", "OLD && !PLANTED"},
	}},
	{name: "rollback-reaches-a-detached-volume", edits: []edit{
		{"lifecycle/volumes/snapshot_volumes.go", "if attached {", "if attached || PLANTED {"},
	}},

	// The prediction.
	{name: "prediction-ignores-hotplug", edits: []edit{
		{"predict/hotplug.go", `if features == "" || features == "1"`, "OLD || PLANTED"},
	}},
	{name: "prediction-keeps-the-mac-of-the-source", edits: []edit{
		{"predict/volumes.go", "case guestconfig.NetworkSlots.Has(key)", "OLD && !PLANTED"},
	}},

	// What the plan announces.
	{name: "deletions-are-not-announced", edits: []edit{
		{"engine/guestplan/consequences_deletions.go", "others.Detail = losses.Bullets(lines)", "if len(lines) > 0 && PLANTED { others.Holds = predict.No }; OLD"},
	}},
	{name: "disconnection-is-not-announced", edits: []edit{
		{"engine/guestplan/consequences.go", "if after.GoesDown == predict.Yes", "OLD || after.Disconnected[slot] != predict.No && PLANTED"},
	}},
	{name: "hotplugged-change-announces-a-restart", edits: []edit{
		{"engine/guestplan/consequences.go", "switch cause := a.describeCauseOfReboot(); {", "if s.Holds == predict.No && a.mayReboot() && PLANTED { s.Holds = predict.Yes }\nOLD"},
	}},
	{name: "container-is-announced-to-migrate-live", edits: []edit{
		{"predict/predict.go", "!c.stops && r.Kind == guestconfig.KindVM", "!c.stops && (r.Kind == guestconfig.KindVM || PLANTED)"},
	}},
	// Rolling updates.
	{name: "turn-ends-before-readiness", edits: []edit{
		{"rolling/turn.go", "return m.poll(ctx)", "if PLANTED { return nil }; OLD"},
	}},
	{name: "one-member-too-many-goes-down", edits: []edit{
		{"rolling/errors.go", "turns+len(obstacles) < maxUnavailable", "(OLD || turns+len(obstacles) == maxUnavailable && PLANTED)"},
	}},
	{name: "replug-takes-no-turn", edits: []edit{
		{"engine/guestplan/predicted.go", "d.mayDisconnect()", "OLD && !PLANTED"},
	}},
	{name: "stopped-member-is-overlooked", edits: []edit{
		{"rolling/survey.go", "case other.unreadable:", "case other.stopped && PLANTED:\nOLD"},
	}},
}
