package container_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const keysStay = "Changing ssh_keys does not update the keys inside the container"

func TestEditsOfWhatOnlyACreationSets(t *testing.T) {
	t.Parallel()
	given := placed(object{"node": "pve1", "power": "stopped"})
	lab, guest := labWithContainer(t, given)
	withKey := given.With(t, "ssh_keys", []any{sshKey(1)})
	wantPlans(t, lab, guest, planCases{
		"the default is spelled out":  {config: given.With(t, "unprivileged", true), verb: protocol.Update},
		"privileged":                  {config: given.With(t, "unprivileged", false).With(t, "replace", "auto"), verb: protocol.Replace},
		"a key in a replacement":      {config: withKey.With(t, "template", newTemplate).With(t, "replace", "auto"), verb: protocol.Replace, omits: keysStay},
		"an unknown first trigger":    {config: given.With(t, "reinstall.trigger", protocol.Unknown), verb: protocol.Update, omits: "reinstalled"},
		"reinstall without a trigger": {config: given.With(t, "reinstall", object{}), verb: protocol.Update, omits: "reinstalled"},
		"a key in a reinstall":        {config: withKey.With(t, "template", newTemplate).With(t, "reinstall", object{}), verb: protocol.Update, omits: keysStay},
		"unknown unprivileged":        {config: given.With(t, "unprivileged", protocol.Unknown), verb: protocol.Update},
	})

	imported, diagnostics := lab.Import(t, "proxmox_container", "20000", nil)
	if imported == nil {
		t.Fatal(diagnostics)
	}
	reinstallable := given.With(t, "reinstall.trigger", "a")
	wantPlans(t, lab, imported, planCases{
		"imported with a key":               {config: withKey, verb: protocol.Update, omits: keysStay},
		"imported with a trigger":           {config: reinstallable, verb: protocol.Update, omits: "reinstalled"},
		"imported with an unknown template": {config: reinstallable.With(t, "template", protocol.Unknown), verb: protocol.Update, omits: "reinstalled"},
	})
}

func TestUnprivilegedInTheState(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	original(t, lab, 9100, byhand.Params{"unprivileged": 0})
	guest := lab.Manage(t, "proxmox_container")
	apply(t, guest, cloned(object{"power": "stopped"}))
	refresh(t, lab, guest)
	guest.State.Want(t, object{"unprivileged": false})
	planCase{config: cloned(object{"power": "stopped"}), verb: protocol.NoOp}.check(t, guest)

	lab.Reconfigure(t, object{"report_inherited_values": true})
	wantPlans(t, lab, lab.Manage(t, "proxmox_container"), planCases{
		"the default": {config: placed(nil), verb: protocol.Create, shows: object{"unprivileged": true}},
		"configured":  {config: placed(object{"unprivileged": false}), verb: protocol.Create, shows: object{"unprivileged": false}},
		"a clone":     {config: cloned(nil), verb: protocol.Create, shows: object{"unprivileged": nil}},
	})
}

func TestOnlyCreatingAPrivilegedContainerNeedsSysModify(t *testing.T) {
	t.Parallel()
	given := keeping(object{"unprivileged": false})
	lab, guest := labWithContainer(t, given)
	lab.Restrict(t, map[string]string{"/": operatorPrivileges})
	planCase{config: given.With(t, "hostname", "other"), verb: protocol.Update}.check(t, guest)
	planCase{config: given.With(t, "template", newTemplate), verb: protocol.Refused, says: "Sys.Modify"}.check(t, guest)
	planCase{config: given.With(t, "unprivileged", protocol.Unknown), verb: protocol.Create}.check(t, lab.Manage(t, "proxmox_container"))
}

func TestRemovedSettingReturnsToItsOCIImage(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	image, guest := lab.Manage(t, "proxmox_image"), lab.Manage(t, "proxmox_container")
	apply(t, image, object{"storage": "local", "content": "vztmpl", "oci_reference": "localhost/app:1"})
	given := placed(object{"template": image.State["volume_id"], "power": "stopped"})
	run(t, guest, protocol.Step{Config: given})
	before := configOf(t, lab, 20000)
	run(t, guest, protocol.Step{Config: given.With(t, "entrypoint", "/bin/sh").With(t, "environment", []any{"PATH=/bin"})})

	if said := guest.Run(t, protocol.Step{Config: given}).Diagnostics(); said.Contains("does not restore") {
		t.Error(said)
	}
	if after := configOf(t, lab, 20000); after["entrypoint"] != before["entrypoint"] || after["env"] != before["env"] {
		t.Errorf("the configuration is %v, want the entrypoint and variables of %v", after, before)
	}
}

func TestPlansWhileTheProviderBlockIsUnknown(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	finished := *guest
	failReinstall(t, lab, guest, keeping(nil), destroyingOld)
	refresh(t, lab, guest)
	if failed := lab.Configure(t, lab.Block().With(t, "endpoint", protocol.Unknown)).Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	edited := keeping(nil).With(t, "mount_points.mp1.storage", "local-zfs").With(t, "network.net0.mtu", 1500)
	planCase{config: edited, verb: protocol.Update}.check(t, &finished)
	planCase{config: edited, verb: protocol.Update}.check(t, guest)
	planCase{verb: protocol.Delete}.check(t, &finished)
	wantPlans(t, lab, lab.Manage(t, "proxmox_container"), planCases{
		"a clone":    {config: cloned(object{"node": "pve1"}), verb: protocol.Create},
		"a template": {config: golden("local-lvm", object{"node": "pve1"}), verb: protocol.Create},
	})
	if _, diagnostics := lab.Import(t, "proxmox_container", "20000", nil); len(diagnostics.Errors()) == 0 {
		t.Error("the import succeeded without a connection")
	}
}

func TestOnlyTheLostSettingOfAnOCIImageIsNamed(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	image, guest := lab.Manage(t, "proxmox_image"), lab.Manage(t, "proxmox_container")
	apply(t, image, object{"storage": "local", "content": "vztmpl", "oci_reference": "localhost/app:1"})
	given := placed(object{"power": "stopped", "entrypoint": "/bin/sh", "environment": []any{"PATH=/bin"}, "reinstall": object{}})
	system := lab.Manage(t, "proxmox_container")
	apply(t, system, given)
	planCase{config: given.With(t, "entrypoint", nil), verb: protocol.Update, omits: "OCI image"}.check(t, system)

	given = given.With(t, "template", image.State["volume_id"]).With(t, "hostname", "app")
	apply(t, guest, given)
	wantPlans(t, lab, guest, planCases{
		"entrypoint":     {config: given.With(t, "entrypoint", nil), verb: protocol.Update, says: "Removing entrypoint", omits: "Removing environment"},
		"environment":    {config: given.With(t, "environment", nil), verb: protocol.Update, says: "Removing environment", omits: "Removing entrypoint"},
		"in a reinstall": {config: given.With(t, "entrypoint", nil).With(t, "reinstall.trigger", "a"), verb: protocol.Update, omits: "OCI image"},
	})
}
