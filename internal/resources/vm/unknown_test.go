package vm_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

const mayReplace = "A value is unknown until apply, and may force replacement"

func TestUnknownTemplateReplacesOnlyWhenItIsCertainToChange(t *testing.T) {
	t.Parallel()
	own := newTemplate(t, "9.2")
	own.apply(t, templateOfSize(1, nil))
	vm := &device{own.lab.Manage(t, "proxmox_vm"), own.lab}
	vm.apply(t, config(block{"template": 9100, "replace": "auto"}))
	unknown := protocol.Step{Config: config(block{"template": 9100, "replace": "auto"}), Unknown: []string{"template"}}

	own.lab.Restart(t)
	own.lab.Manage(t, "proxmox_template").Save(t, protocol.Step{Config: templateOfSize(1, block{"name": "unrelated"})})
	saved := vm.Save(t, unknown)
	if saved.Planning.Single(t, mayReplace, "template of VM 20000"); saved.Verb != protocol.NoOp {
		t.Errorf("beside an unrelated new template the plan is %s, want no change", saved.Verb)
	}

	own.lab.Restart(t)
	own.Save(t, protocol.Step{Config: templateOfSize(2, nil)})
	saved = vm.Save(t, unknown)
	if saved.Verb != protocol.Replace {
		t.Errorf("beside the replacement of its own template the plan is %s, want a replacement", saved.Verb)
	}
}

// The CLI passes on the bounds by which a clone recognizes the VMID of a new template.
func TestAccTemplate_unknownVMIDs(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	clone := func(template string) string {
		return target.Translate(`
resource "terraform_data" "later" {
  input            = 9000
  triggers_replace = local.round
}
resource "proxmox_vm" "test" {
  name     = "acc-cloned"
  template = local.templates["` + template + `"]
  replace  = "auto"
  power    = "stopped"
}
`)
	}
	workspace, _ := applied(t, target, target.Provider("")+clone("old")+"locals {\n round = 1\n templates = { old = terraform_data.later.output }\n}\n")
	const second = "locals {\n round = 2\n templates = { old = terraform_data.later.output, new = proxmox_template.test.vmid }\n}\n"

	acctest.Must(t, workspace.Write(golden(t, target, "acc-template", "")+clone("old")+second))
	if output := acctest.MustRun(t, workspace, "plan"); strings.Contains(output, "proxmox_vm.test must be replaced") || !strings.Contains(output, mayReplace) {
		t.Errorf("an unrelated new template must keep the VM, with a warning:\n%s", output)
	}
	wantInOutput(t, apply(t, workspace, golden(t, target, "acc-template", "")+clone("new")+second), "proxmox_vm.test must be replaced")
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, destroyArgs...)
}

func TestUnknownValuesAreAppliedInOneRun(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	disks := func(more block) block {
		return block{"disks": merged(block{"scsi0": block{"import_from": image}}, more)}
	}
	fromImage := merged(disks(nil), block{"template": nil, "reinstall": block{}})
	for name, test := range map[string]struct {
		before, after block
		unknown       string
		want          block
	}{
		"restore_from turns out null": {unknown: "restore_from"},
		"linked_clone turns out null": {unknown: "linked_clone"},
		"node":                        {after: block{"node": "pve2"}, unknown: "node", want: block{"node": "pve2"}},
		"same node":                   {unknown: "node", want: block{"node": "pve1"}},
		"allowed_nodes":               {after: block{"node": nil, "allowed_nodes": []any{"pve2", "pve3"}}, unknown: "allowed_nodes", want: block{"node": "pve2"}},
		"new disk":                    {after: block{"disks": block{"scsi1": block{"size_gib": 1}}}, unknown: `disks["scsi1"]`},
		"disk turns out null":         {after: block{"disks": block{"scsi1": nil}}, unknown: `disks["scsi1"]`},
		"network device is removed": {
			before: block{"network": block{"net1": block{"bridge": "vmbr0"}}}, after: block{"network": block{"net1": nil}}, unknown: `network["net1"]`,
		},
		"reinstall": {
			before: block{"reinstall": block{"trigger": "a"}}, after: block{"reinstall": block{"trigger": "b"}}, unknown: "reinstall",
			want: block{"reinstallation": block{"scsi0": "replaced"}},
		},
		"disks with a new image": {
			before: fromImage, after: merged(fromImage, block{"disks": block{"scsi0": block{"import_from": "local-lvm:base-9001-disk-0"}}}), unknown: "disks",
			want: block{"reinstallation": block{"scsi0": "replaced"}},
		},
		"ha starts the VM": {after: block{"power": nil, "ha": block{"state": "started"}}, unknown: "ha", want: block{"status": "running"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, place := newDevice(t, "9.2"), block{"node": "pve1", "storage": "local-lvm"}
			d.run(t, protocol.Step{Config: config(merged(place, test.before))})
			d.run(t, protocol.Step{Config: config(merged(place, test.after)), Unknown: []string{test.unknown}})
			d.State.Want(t, test.want)
		})
	}
}

func TestNewVMWithAnUnknownDisk(t *testing.T) {
	t.Parallel()
	for _, template := range []any{9000, nil} {
		d := newDevice(t, "9.2")
		disks := block{"scsi1": block{"import_from": image}}
		saved := d.run(t, protocol.Step{Config: config(block{"template": template, "node": "pve1", "storage": "local-lvm", "disks": disks}), Unknown: []string{`disks["scsi1"]`}})
		if len(saved.Planning) != 0 || d.real(t)["scsi1"] == "" {
			t.Errorf("got %s and the disk %q, want it without a diagnostic", saved.Planning, d.real(t)["scsi1"])
		}
	}
}

func TestUnknownValueThatForcesReplacementChangesNothing(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.run(t, protocol.Step{Config: config(block{"replace": "auto"})})
	before, other := d.real(t), config(block{"template": 9001, "description": "new", "replace": "auto"})
	saved := d.Run(t, protocol.Step{Config: other, Unknown: []string{"template"}})
	saved.Planning.Single(t, mayReplace)
	saved.Applying.Single(t, protocol.BecameReplacement)
	d.wantChanged(t, before)
	if next := d.Run(t, protocol.Step{Config: other, NoRefresh: true}); next.Verb != protocol.Replace {
		t.Errorf("the next plan is %s, want a replacement: %s", next.Verb, next.Planning)
	}
}

func TestUnknownVolumesKeepATemplate(t *testing.T) {
	t.Parallel()
	d := newTemplate(t, "9.2")
	template := block{"name": "base", "disks": block{"scsi0": block{"import_from": image, "size_gib": 8, "storage": "shared-nfs"}}, "bios": "ovmf", "efi_disk": block{}}
	d.run(t, protocol.Step{Config: template})
	uid := d.State["uid"]
	for _, unknown := range []string{"disks", `disks["scsi0"]`, `disks["scsi0"].import_from`, `disks["scsi0"].size_gib`, `disks["scsi0"].storage`, "efi_disk", "tpm", "node", "pool"} {
		if saved := d.run(t, protocol.Step{Config: template, Unknown: []string{unknown}}); saved.Verb == protocol.Replace || d.State["uid"] != uid {
			t.Errorf("an unknown %s that turns out equal replaced the template", unknown)
		}
	}
}

// The CLI evaluates the configuration again for the apply, and bcrypt() returns another hash each time.
func TestPlacementWithAChangingPassword(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	spread := func(hash string) block {
		return config(block{"placement": "spread", "allowed_nodes": []any{"pve1", "pve2"}, "cloud_init": block{"user": "ops", "password_wo": hash}})
	}
	plan, diagnostics := d.Plan(t, spread("first"))
	d.lab.Restart(t)
	if diagnostics = append(diagnostics, plan.Apply(t)...); len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
	d.WantEmpty(t, spread("second"))
}

// TestOtherSpellingBesideAnUnknownElement has unknown elements that turn out unchanged, so that the
// whole collection is equivalent to the state's only in the apply.
func TestOtherSpellingBesideAnUnknownElement(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJ"
	with := func(tags, keys []any) block {
		return config(block{"tags": tags, "cloud_init": block{"ssh_keys": keys}})
	}
	d.run(t, protocol.Step{Config: with([]any{"web", "db"}, []any{key + "l a", key + "m b"})})
	before := d.real(t)
	d.run(t, protocol.Step{
		Early:  with([]any{"WEB", protocol.Unknown}, []any{key + "l a\n", protocol.Unknown}),
		Config: with([]any{"WEB", "db"}, []any{key + "l a\n", key + "m b"}),
	})
	d.wantChanged(t, before)
}
