package container_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func templateLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: fast}, provider.New("test")(), "full", object{
		"vmid_range": object{"first": 20000, "last": 29999}, "template_range": object{"first": 8000, "last": 8099},
		"defaults": object{"node": "pve1", "storage": "local-lvm"},
	})
}

func golden(storage string, extra object) object {
	config := placed(object{"hostname": "golden", "as_template": true, "root_volume": object{"storage": storage, "size_gib": 1.0}})
	maps.Copy(config, extra)
	return config
}

func linked(extra object) object {
	config := object{"hostname": "worker", "clone_from": 8000, "linked_clone": true}
	maps.Copy(config, extra)
	return config
}

func TestTemplateAndLinkedClone(t *testing.T) {
	t.Parallel()
	lab := templateLab(t)
	template, clone := lab.Manage(t, "proxmox_container"), lab.Manage(t, "proxmox_container")
	apply(t, template, golden("local-zfs", nil))
	template.State.Want(t, object{"status": "stopped", "provisioned": true})
	template.State.At(t, "root_volume").Want(t, object{"volume": "local-zfs:basevol-8000-disk-0"})
	wantEmpty(t, lab, template, golden("local-zfs", nil))

	wantRefused(t, clone, linked(object{"node": "pve2"}), "linked_clone", "is local")
	wantRefused(t, clone, linked(object{"root_volume": object{"storage": "local-lvm"}}), "linked_clone", "must stay on the template's storage")
	apply(t, clone, linked(nil))
	if root := configOf(t, lab, 20000)["rootfs"]; !strings.HasPrefix(root, "local-zfs:basevol-8000-disk-0/") {
		t.Errorf("the clone's rootfs is %s, want a linked clone of the template's volume", root)
	}
	wantEmpty(t, lab, clone, linked(nil))

	changed := golden("local-zfs", object{"cpu": object{"cores": 2}})
	apply(t, template, changed)
	imported, diagnostics := lab.Import(t, "proxmox_container", "8000", nil)
	if imported == nil {
		t.Fatal(diagnostics)
	}
	apply(t, imported, changed) // It records the OS template.
	wantEmpty(t, lab, imported, changed)

	for _, config := range []object{
		golden("local-lvm", nil), golden("local-zfs", object{"node": "pve2", "vmid": 8005}), golden("local-zfs", object{"as_template": nil}),
		golden("local-zfs", mounted(nil)), golden("local-zfs", object{"root_volume": object{"size_gib": 2.0}}),
	} {
		lab.NextRun(t)
		plan, diagnostics := template.Plan(t, config)
		if plan == nil || len(plan.Replace) == 0 || diagnostics.Contains("linked clones") {
			t.Errorf("%v: want a replacement that is silent about its managed clone, got: %s", config, diagnostics)
		}
	}
	if plan, _ := clone.Plan(t, linked(object{"linked_clone": false, "replace": "auto"})); plan == nil || len(plan.Replace) != 1 {
		t.Errorf("changing a linked clone to a full one plans %v, want a replacement", plan)
	}

	do(t, lab, "POST", "/nodes/pve1/lxc/8000/clone", "newid", "100")
	lab.NextRun(t)
	_, diagnostics = template.Plan(t, nil)
	diagnostics.Errors().WantContains(t, "linked clones that this provider does not manage", "container 100")
}

func TestTemplateRefusals(t *testing.T) {
	t.Parallel()
	lab := templateLab(t)
	guest := lab.Manage(t, "proxmox_container")
	wantRefused(t, guest, golden("local-lvm", object{"power": "running"}), "power", "cannot have power")
	wantRefused(t, guest, golden("local-lvm", object{"ha": object{}}), "ha", "cannot have ha")
	wantRefused(t, guest, golden("local-lvm", object{"vmid": 20000}), "vmid", "outside the provider's VMID range")
	wantRefused(t, guest, golden("local-lvm", object{"mount_points": object{"mp0": object{"volume": "local-lvm:vm-100-disk-0", "path": "/a"}}}), "mount_points.mp0.volume", "cannot mount")
	wantRefused(t, guest, placed(object{"linked_clone": true}), "linked_clone", "needs clone_from")
	thick := lab.DiskStorage("lvm")
	lab.NextRun(t)
	wantRefused(t, guest, golden(thick, nil), "root_volume", "cannot hold a container template")

	apply(t, guest, golden("shared-nfs", object{"wait_for": "none"}))
	do(t, lab, "POST", "/nodes/pve1/lxc", "vmid", "100", "ostemplate", oldTemplate, "rootfs", "local-lvm:1")
	lab.NextRun(t)
	wantRefused(t, lab.Manage(t, "proxmox_container"), linked(nil), "linked_clone", "of type nfs")
	wantRefused(t, lab.Manage(t, "proxmox_container"), linked(object{"clone_from": 100}), "linked_clone", "The source is not a template")
}

func TestTemplateConversionFaults(t *testing.T) {
	t.Parallel()
	lab := templateLab(t)
	lost, err := lab.Faults().Add(pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/lxc/8000/template", Drop: pvelab.DropAfter})
	protocol.Must(t, err)
	apply(t, lab.Manage(t, "proxmox_container"), golden("local-lvm", nil))
	if lab.Faults().Hits(lost) != 1 || configOf(t, lab, 8000)["template"] != "1" {
		t.Errorf("configuration is %v, want a template after exactly one lost response", configOf(t, lab, 8000))
	}

	labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "vztemplate", Exit: "lvrename failed"})
	guest, config := lab.Manage(t, "proxmox_container"), golden("local-lvm", object{"hostname": "second"})
	guest.Apply(t, config).Errors().WantContains(t, "lvrename failed")
	refresh(t, lab, guest)
	apply(t, guest, config)
	wantEmpty(t, lab, guest, config)
}

func TestOSTypeAndArchitecture(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	for _, step := range []struct {
		config     object
		os, system string
	}{
		{object{"os_type": "nixos", "architecture": "arm64"}, "nixos", "arm64"},
		{object{"os_type": "unmanaged"}, "unmanaged", "arm64"},
		{object{"template": newTemplate}, "debian", "amd64"},
	} {
		apply(t, guest, keeping(step.config))
		wantEmpty(t, lab, guest, keeping(step.config))
		if real := configOf(t, lab, 20000); real["ostype"] != step.os || real["arch"] != step.system {
			t.Errorf("with %v: got %s on %s, want %s on %s", step.config, real["ostype"], real["arch"], step.os, step.system)
		}
	}
}

// TestAccContainer_newTemplate checks that one apply replaces a template and its linked clone.
func TestAccContainer_newTemplate(t *testing.T) {
	t.Parallel()
	target := newTarget(t, pvelab.Options{Speed: fast})
	target.NeedStorageType(t, "local-zfs", "zfspool", "lvmthin", "rbd") // Those with linked clones of containers.
	needTwoOSTemplates(t, target)
	workspace := target.Workspace(t)
	var sources []any
	for _, template := range []string{oldTemplate, newTemplate} {
		acctest.Must(t, workspace.Write(target.ProviderWithTemplates()+`
resource "proxmox_container" "golden" {
  hostname    = "golden"
  node        = "pve1"
  template    = "`+template+`"
  root_volume = { storage = "local-zfs", size_gib = 1 }
  as_template = true
}

resource "proxmox_container" "test" {
  hostname     = "worker"
  clone_from   = proxmox_container.golden.vmid
  linked_clone = true
  replace      = "auto"
  power        = "stopped"
}
`))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		acctest.EmptyPlan(t, workspace)
		sources = append(sources, acctest.Resource(t, workspace, address).Values["clone_from"])
	}
	if sources[0] == sources[1] {
		t.Errorf("clone_from is still %v, want the new template", sources[1])
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

func TestCloneOfTemplateFromSameRunGoesToAllowedNode(t *testing.T) {
	t.Parallel()
	lab := templateLab(t)
	template, clone := lab.Manage(t, "proxmox_container"), lab.Manage(t, "proxmox_container")
	plan, diagnostics := template.Plan(t, golden("shared-nfs", object{"vmid": 8000}))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	config := linked(object{"linked_clone": nil, "power": "stopped", "allowed_nodes": []any{"pve2"}, "root_volume": object{"storage": "shared-nfs"}})
	later, diagnostics := clone.Plan(t, config)
	if later == nil {
		t.Fatal(diagnostics)
	}
	if failed := append(plan.Apply(t).Errors(), later.Apply(t).Errors()...); len(failed) > 0 {
		t.Fatal(failed)
	}
	clone.State.Want(t, object{"node": "pve2"})
	wantEmpty(t, lab, clone, config)
}
