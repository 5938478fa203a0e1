package container_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// run plans and applies a step as the CLI does, and expects no error and an empty plan afterwards.
func run(t *testing.T, guest *protocol.Resource, step protocol.Step) {
	t.Helper()
	if saved := guest.Run(t, step); len(saved.Diagnostics().Errors()) != 0 {
		t.Fatal(saved.Diagnostics())
	}
	guest.WantSettled(t, step)
}

func TestIgnoredMountPointsStayWhenTheyAreDropped(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	base := placed(object{"node": "pve1", "power": "stopped", "vmid": 20000})
	run(t, guest, protocol.Step{Config: base.With(t, "mount_points", object{"mp0": data(object{"on_removal": "destroy"})})})
	before := configOf(t, lab, 20000)
	run(t, guest, protocol.Step{Config: base.With(t, "description", "two"), Ignore: []string{"mount_points"}})
	if after := configOf(t, lab, 20000); after["mp0"] != before["mp0"] || after["mp0"] == "" {
		t.Errorf("mp0 was %q and is %q, want it unchanged", before["mp0"], after["mp0"])
	}
}

func TestNullAndUnknownEntries(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	base := placed(object{"node": "pve1", "power": "stopped", "vmid": 20000, "mount_points": object{"mp0": data(nil)}})
	for _, device := range []any{nil, object{"bridge": "vmbr1"}, nil} {
		run(t, guest, protocol.Step{
			Config:  base.With(t, `network["net1"]`, device),
			Unknown: []string{`network["net0"]`, `network["net1"]`, `mount_points["mp0"]`, "unprivileged", "restore_from", "linked_clone"},
		})
		if real := configOf(t, lab, 20000)["net1"]; (real == "") != (device == nil) {
			t.Errorf("net1 is %q with the entry %v", real, device)
		}
	}
}

func TestUnknownReinstall(t *testing.T) {
	t.Parallel()
	guest := labWithVersion(t, "9.2").Manage(t, "proxmox_container")
	run(t, guest, protocol.Step{Config: keeping(nil)})
	run(t, guest, protocol.Step{Config: keeping(nil).With(t, "reinstall.trigger", "b"), Unknown: []string{"reinstall"}})
	guest.State.Want(t, object{"reinstallation": object{"rootfs": "rebuilt", "mp0": "kept", "mp1": "rebuilt"}})
}

func TestReinstallWithIgnoredMountPoints(t *testing.T) {
	t.Parallel()
	guest := labWithVersion(t, "9.2").Manage(t, "proxmox_container")
	base := placed(object{
		"node": "pve1", "power": "stopped", "vmid": 20000, "mount_points": object{"mp0": data(nil)}, "reinstall": object{"trigger": "a", "keep": []any{"mp0"}},
	})
	run(t, guest, protocol.Step{Config: base})
	again := base.With(t, "reinstall.trigger", "b")
	for _, config := range []object{again, again.With(t, "reinstall.keep", nil)} {
		guest.Run(t, protocol.Step{Config: config, Ignore: []string{"mount_points"}}).Planning.Errors().Single(t, "ignore_changes on mount_points", "Ignore single attributes")
	}
	run(t, guest, protocol.Step{Config: again, Ignore: []string{`mount_points["mp0"].size_gib`, "root_volume"}})
	guest.State.At(t, "reinstallation").Want(t, object{"mp0": "kept", "rootfs": "rebuilt"})
}
