package seediso_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func wantImageOn(t *testing.T, lab *protocol.Lab, node, volid string, want bool) {
	t.Helper()
	if _, err := lab.ReadVolume(node, volid); (err == nil) != want {
		t.Errorf("want %q on %s: %t, but reading it gives: %v", volid, node, want, err)
	}
}

// withTimeout returns a configuration whose update uploads nothing.
func withTimeout(t *testing.T, config protocol.Object) protocol.Object {
	t.Helper()
	return config.With(t, "timeouts", protocol.Object{"read": "5m"})
}

func TestMovedSeedLeavesItsFormerLocation(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	for node, storage := range map[string]string{"pve2": "seeds", "pve1": "local"} {
		seed := lab.Manage(t, "proxmox_seed_iso")
		first := apply(t, seed, wanted("one", nil))
		unchanged := protocol.Object{"instance_id": seed.State["instance_id"], "sha256": seed.State["sha256"]}
		config := wanted("one", protocol.Object{"node": node, "storage": storage})
		moved := apply(t, seed, config)
		seed.State.Want(t, unchanged)
		wantImages(t, lab, first)

		apply(t, seed, withTimeout(t, config))
		wantImages(t, lab)
		wantImageOn(t, lab, node, moved, true)
	}
}

func TestSeedOnASharedStorageSurvivesAChangeOfItsNode(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	seed, config := lab.Manage(t, "proxmox_seed_iso"), wanted("one", protocol.Object{"storage": "shared-nfs"})
	apply(t, seed, config)
	config["node"] = "pve2"
	first := apply(t, seed, config)
	apply(t, seed, withTimeout(t, config))
	wantImageOn(t, lab, "pve2", first, true)

	// It also stays if it is unknown whether the storage is shared.
	lab.NextRun(t)
	removeFault := lab.InjectFault(t, unreadable("/nodes/pve2/storage"))
	seed.Apply(t, config)
	removeFault()
	wantImageOn(t, lab, "pve2", first, true)

	config["user_data"] = "#!/bin/sh\necho two\n"
	apply(t, seed, config)
	apply(t, seed, withTimeout(t, config))
	wantImageOn(t, lab, "pve2", first, false)
}

func TestSeedLeavesAnOfflineNode(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t)
		kept, destroyed := lab.Manage(t, "proxmox_seed_iso"), lab.Manage(t, "proxmox_seed_iso")
		before := wanted("one", protocol.Object{"node": "pve3", "instance_id": "web"})
		after := wanted("two", protocol.Object{"node": "pve2", "instance_id": "web"})
		old, left := apply(t, kept, before), apply(t, destroyed, before)
		protocol.Must(t, lab.Faults().NodeOffline("pve3"))

		destroyed.Run(t, protocol.Step{}).Applying.Errors().Single(t, "delete the seed "+left)
		destroyed.Run(t, protocol.Step{Config: after})
		destroyed.Run(t, protocol.Step{}).Applying.Single(t, "When pve3 is back", "pvesm free "+left)

		last := protocol.Step{Config: withTimeout(t, after)}
		for _, step := range []protocol.Step{{Config: after}, last} {
			kept.Run(t, step).Applying.Warnings().WantContains(t, "after pve3 is back deletes "+old)
			kept.WantSettled(t, step)
		}
		protocol.Must(t, lab.Faults().NodeOnline("pve3"))
		kept.Run(t, last).Planning.Single(t, "An outdated seed is deleted by this apply")
		wantImageOn(t, lab, "pve3", old, false)
		kept.WantSettled(t, last)
	})
}

func TestOutdatedSharedSeedWaitsForTheNodeOfAVM(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t)
		seed, shared := lab.Manage(t, "proxmox_seed_iso"), protocol.Object{"storage": "shared-nfs"}
		old := apply(t, seed, wanted("one", shared))
		apply(t, seed, wanted("two", shared))
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve3", 300, byhand.Params{"ide2": old + ",media=cdrom"}))
		protocol.Must(t, lab.Faults().NodeOffline("pve3"))
		seed.Run(t, protocol.Step{Config: withTimeout(t, wanted("two", shared))}).Applying.Single(t, "after pve3 is back")
		wantImageOn(t, lab, "pve1", old, true)
	})
}

func TestSharedSeedIsUploadedWhileTheDefaultNodeIsOffline(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t)
		protocol.Must(t, lab.Faults().NodeOffline("pve3"))
		lab.Reconfigure(t, protocol.Object{"defaults": protocol.Object{"node": "pve3"}})
		seed := lab.Manage(t, "proxmox_seed_iso")
		image := apply(t, seed, withStaticAddress("one").With(t, "storage", "shared-nfs"))
		wantImageOn(t, lab, "pve1", image, true)
		seed.State.Want(t, protocol.Object{"node": "pve3"})
	})
}

func TestSeedOfARemovedNodeMovesToTheDefaultNode(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t)
		seed := lab.Manage(t, "proxmox_seed_iso")
		apply(t, seed, wanted("one", protocol.Object{"node": "pve3"}))
		protocol.Must(t, lab.Faults().NodeOffline("pve3"))
		protocol.Must(t, lab.Faults().RemoveNode("pve3"))
		lab.NextRun(t)
		seed.Refresh(t)
		seed.Refresh(t) // The state has no image now.
		wantImages(t, lab, apply(t, seed, wanted("one", nil)))
	})
}

func TestUnknownLocationIsLeftToTheApply(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	for _, attribute := range []string{"node", "storage"} {
		step := protocol.Step{Config: wanted("one", protocol.Object{"node": "pve2"}), Unknown: []string{attribute}}
		if said := lab.Manage(t, "proxmox_seed_iso").Run(t, step).Diagnostics(); len(said) != 0 {
			t.Errorf("%s is unknown: %s", attribute, said)
		}
	}
}

func TestDestroyDeletesTheSeedOnItsFormerNode(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	seed := lab.Manage(t, "proxmox_seed_iso")
	apply(t, seed, wanted("one", nil))
	moved := apply(t, seed, wanted("one", protocol.Object{"node": "pve2"}))
	if said := seed.Apply(t, nil); len(said) != 0 {
		t.Error(said)
	}
	wantImages(t, lab)
	wantImageOn(t, lab, "pve2", moved, false)
}

func TestSeedIsCreatedAgainInARebuiltCluster(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	seed := lab.Manage(t, "proxmox_seed_iso")
	apply(t, seed, wanted("one", nil))
	rebuilt := newLab(t)
	seed.HandTo(rebuilt.Server)
	if saved := seed.Run(t, protocol.Step{Config: wanted("one", nil)}); saved.Verb != protocol.Create {
		t.Fatalf("the plan is %s: %s", saved.Verb, saved.Diagnostics())
	}
	wantImages(t, rebuilt, volume(seed))
}
