package vm_test

import (
	"maps"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// run plans and applies a step as the CLI does, and expects no error and an empty plan afterwards.
func (d *device) run(t *testing.T, step protocol.Step) *protocol.Saved {
	t.Helper()
	saved := d.Run(t, step)
	if problems := saved.Diagnostics().Errors(); len(problems) != 0 {
		t.Fatal(saved.Diagnostics())
	}
	d.WantSettled(t, step)
	return saved
}

// wantChanged expects that exactly these keys of the VM differ from before.
func (d *device) wantChanged(t *testing.T, before map[string]string, keys ...string) {
	t.Helper()
	after, all := d.real(t), maps.Clone(before)
	maps.Copy(all, after)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if key != "digest" && (byhand.WithoutRecord(after[key]) != byhand.WithoutRecord(before[key])) != slices.Contains(keys, key) {
			t.Errorf("%s was %q and is %q, want exactly %v to change", key, before[key], after[key], keys)
		}
	}
}

func TestIgnoredTemplateDoesNotReinstall(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	ignore := []string{"template"}
	d.run(t, protocol.Step{Config: reinstallable(9000, "a", nil), Ignore: ignore})
	d.run(t, protocol.Step{Config: reinstallable(9000, "b", nil), Ignore: ignore})
	before := d.real(t)
	d.run(t, protocol.Step{Config: reinstallable(9001, "b", block{"description": "two"}), Ignore: ignore})
	d.wantChanged(t, before, "description")
}

func TestIgnoredAttributesStayWhenTheyAreDropped(t *testing.T) {
	t.Parallel()
	for name, ignored := range map[string]block{
		"devices": {
			"network": block{"net0": block{"bridge": "vmbr0"}}, "bios": "ovmf", "efi_disk": block{},
			"disks": block{"scsi0": block{"size_gib": 4, "on_removal": "detach"}, "scsi1": block{"size_gib": 1, "on_removal": "destroy"}},
		},
		"password": {"cloud_init": block{"user": "ops", "password_wo": "secret"}},
		"seed":     {"seed": block{"storage": "seeds", "user_data_wo": "#cloud-config\nhostname: a\n", "user_data_wo_version": 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.run(t, protocol.Step{Config: config(merged(ignored, block{"storage": "local-lvm"}))})
			before, ignore := d.real(t), slices.Collect(maps.Keys(ignored))
			d.WantSettled(t, protocol.Step{Config: config(ignored), Ignore: []string{"all"}})
			d.run(t, protocol.Step{Config: config(merged(ignored, block{"storage": "local-lvm", "description": "one"})), Ignore: ignore})
			d.run(t, protocol.Step{Config: config(block{"storage": "local-lvm", "description": "two"}), Ignore: ignore})
			d.wantChanged(t, before, "description")
			d.WantSettled(t, protocol.Step{Config: config(merged(ignored, block{"storage": "local-lvm", "description": "two"}))})
		})
	}
}

func TestPasswordIsDeletedWithAChangeOfCloudInit(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.run(t, protocol.Step{Config: config(block{"cloud_init": block{"user": "ops", "password_wo": "secret", "password_wo_version": 1}})})
	before := d.real(t)
	d.run(t, protocol.Step{Config: config(block{"cloud_init": block{"user": "dev", "password_wo": "secret", "password_wo_version": 1}}), Ignore: []string{"cloud_init.password_wo"}})
	d.wantChanged(t, before, "ciuser")
	d.run(t, protocol.Step{Config: config(block{"cloud_init": block{"user": "dev"}})})
	d.wantChanged(t, before, "ciuser", "cipassword")
}

func TestChangesSinceThePlanAreLeftAlone(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	managed := block{"memory": block{"mib": 1024}, "network": block{"net1": block{"bridge": "vmbr0"}}, "storage": "local-lvm", "disks": block{"scsi0": block{"size_gib": 8}}}
	d.run(t, protocol.Step{Config: config(managed)})
	saved := d.Save(t, protocol.Step{Config: config(merged(managed, block{"description": "new"}))})
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"memory": 4096, "delete": "net1"}))
	protocol.Must(t, d.lab.Hand.Task(t.Context(), "PUT", "/nodes/pve1/qemu/20000/resize", byhand.Params{"disk": "scsi0", "size": "9G"}))
	before := d.real(t)
	d.lab.Restart(t)
	if saved.Apply(t); len(saved.Applying) != 0 {
		t.Fatal(saved.Applying)
	}
	d.wantChanged(t, before, "description")
}
