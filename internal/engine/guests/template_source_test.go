package guests_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// wantKeptUntilAsked checks that an edit fails for a volume without a source, and that the error's way out works.
func wantKeptUntilAsked(t *testing.T, template *protocol.Resource, edited protocol.Object, slot string) {
	t.Helper()
	saved := template.Run(t, protocol.Step{Config: edited})
	if saved.Verb != protocol.Refused {
		t.Fatalf("the plan is %s: %s", saved.Verb, saved.Diagnostics())
	}
	saved.Planning.Errors().Single(t, "without replacing it", `replace = "auto"`, "no source for the template's volume "+slot)

	step := protocol.Step{Config: edited.With(t, "replace", "auto")}
	if saved := template.Run(t, step); saved.Verb != protocol.Replace || len(saved.Diagnostics().Errors()) != 0 {
		t.Fatalf("with replace, the plan is %s: %s", saved.Verb, saved.Diagnostics())
	}
	template.WantSettled(t, step)
}

func TestAdoptedTemplateIsNotRebuiltEmpty(t *testing.T) {
	t.Parallel()
	config := withVolume("proxmox_template", "local-lvm")
	for name, edit := range map[string]struct {
		path      string
		value     any
		isAdopted bool
	}{
		"storage":            {`disks["scsi0"].storage`, "shared-nfs", true},
		"size":               {`disks["scsi0"].size_gib`, 2, true},
		"vmid":               {"vmid", 20001, true},
		"size in the import": {`disks["scsi0"].size_gib`, 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := leftoversLab(t, "proxmox_template")
			protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20000, byhand.Params{"name": "one", "scsi0": "local-lvm:1", "template": 1}))
			template, said := lab.Import(t, "proxmox_template", "adopt:20000", nil)
			if template == nil {
				t.Fatal(said)
			}
			edited := config.With(t, edit.path, edit.value)
			if !edit.isAdopted {
				template.Run(t, protocol.Step{Config: edited}).Planning.Errors().Single(t, "no source for the template's volume scsi0")
				return
			}
			applyAnew(t, lab, template, config)
			wantKeptUntilAsked(t, template, edited, "scsi0")
		})
	}
}

func TestAdoptedContainerTemplateIsNotRebuiltWithEmptyMountPoints(t *testing.T) {
	t.Parallel()
	lab := leftoversLab(t, "proxmox_template")
	config := withVolume("proxmox_container", "local-lvm").With(t, "power", nil).With(t, "as_template", true).
		With(t, "mount_points", protocol.Object{"mp0": protocol.Object{"storage": "local-lvm", "size_gib": 1, "path": "/data"}})
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc", byhand.Params{
		"vmid": 20000, "hostname": "one", "ostemplate": config["template"], "rootfs": "local-lvm:1", "mp0": "local-lvm:1,mp=/data", "template": 1, "unprivileged": 1,
		"net0": "name=eth0,bridge=vmbr0",
	}))
	template, said := lab.Import(t, "proxmox_container", "adopt:20000", nil)
	if template == nil {
		t.Fatal(said)
	}
	applyAnew(t, lab, template, config)
	wantKeptUntilAsked(t, template, config.With(t, "root_volume.size_gib", 2), "mp0")
}

// TestEmptyDiskBesideAnImage is known to be empty only in a template that the provider has built.
func TestEmptyDiskBesideAnImage(t *testing.T) {
	t.Parallel()
	lab := leftoversLab(t, "proxmox_template")
	config := withVolume("proxmox_template", "local-lvm").With(t, "vmid", 20000).
		With(t, `disks["scsi1"]`, protocol.Object{"storage": "local-lvm", "import_from": "local:import/debian-13-genericcloud-amd64.qcow2"})
	built := lab.Manage(t, "proxmox_template")
	applyAnew(t, lab, built, config)
	edited := config.With(t, `disks["scsi0"].size_gib`, 2)
	if saved := built.Save(t, protocol.Step{Config: edited}); saved.Verb != protocol.Replace {
		t.Errorf("the plan is %s: %s", saved.Verb, saved.Planning)
	}
	built.Save(t, protocol.Step{Config: edited.With(t, "replace", "never")}).Planning.Errors().Single(t, "without replacing it")

	imported, said := lab.Import(t, "proxmox_template", "20000", nil)
	if imported == nil {
		t.Fatal(said)
	}
	applyAnew(t, lab, imported, config.With(t, "name", "two"))
	wantKeptUntilAsked(t, imported, edited, "scsi0")
}
