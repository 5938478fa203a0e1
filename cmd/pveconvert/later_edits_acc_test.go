package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/tier"
)

const (
	requiresBPG = `terraform {
  required_providers {
    proxmox = { source = "bpg/proxmox" }
  }
}
`
	rootWithSecret = requiresBPG + `
variable "endpoint" {}
variable "token" {}
variable "unrelated" { default = 1 }
variable "storage" { default = "local-lvm" }

provider "proxmox" {
  endpoint  = var.endpoint
  api_token = var.token
  insecure  = true
}

resource "terraform_data" "secret" {}
resource "terraform_data" "unrelated" { input = var.unrelated }

module "m" {
  source     = "./m"
  secret     = sensitive(terraform_data.secret.id)
  storage    = var.storage
  depends_on = [terraform_data.unrelated]
}
`
	moduleWithSecret = requiresBPG + `
variable "secret" {}
variable "storage" {}

resource "proxmox_virtual_environment_file" "join" {
  content_type = "snippets"
  datastore_id = "local"
  source_raw { data = "#cloud-config\nruncmd: [join ${var.secret}]\n" }
}

resource "proxmox_virtual_environment_vm" "worker" {
  count           = 1
  node_name       = "pve1"
  name            = "worker"
  vm_id           = 325
  stop_on_destroy = true
  disk { interface = "scsi0" }
  network_device {}
  initialization {
    user_data_file_id = proxmox_virtual_environment_file.join.id
    ip_config {
      ipv4 { address = "10.0.0.25/24" }
    }
  }
}

resource "proxmox_virtual_environment_container" "dns" {
  node_name    = "pve1"
  vm_id        = 330
  unprivileged = true
  started      = false
  dynamic "clone" {
    for_each = []
    content {
      vm_id        = clone.value
      datastore_id = "local-lvm"
    }
  }
  operating_system { template_file_id = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst" }
  initialization { hostname = "dns" }
  network_interface { name = "eth0" }
  disk { datastore_id = var.storage }
  lifecycle { ignore_changes = [clone] }
}
`
	clusterWithSecret = `POST /nodes/pve1/qemu vmid=325&name=worker&balloon=0&boot=order=scsi0;net0&cpu=qemu64&keyboard=en-us&onboot=1&scsihw=virtio-scsi-pci&scsi0=local-lvm:8` +
		`&net0=virtio=BC:24:11:00:03:25,bridge=vmbr0&ide2=local-lvm:cloudinit&cicustom=user=local:snippets/user.yaml&ipconfig0=ip=10.0.0.25/24
POST /nodes/pve1/lxc vmid=330&hostname=dns&ostemplate=local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst&ostype=unmanaged` +
		`&net0=name=eth0,bridge=vmbr0&rootfs=local-lvm:4&unprivileged=1&onboot=1&cores=1&swap=0
`
	inModule        = `{"module": "module.m", "mode": "managed", "provider": "provider[\"registry.terraform.io/bpg/proxmox\"]", "type": "proxmox_virtual_environment_`
	stateWithSecret = `{"version": 4, "terraform_version": "1.11.0", "serial": 1, "lineage": "1", "resources": [` +
		inModule + `file", "name": "join", "instances": [{"attributes": {"id": "local:snippets/user.yaml"}}]},` +
		inModule + `vm", "name": "worker", "instances": [{"index_key": 0, "attributes": {"id": "325", "name": "worker", "node_name": "pve1", "vm_id": 325}}]},` +
		inModule + `container", "name": "dns", "instances": [{"attributes": {"id": "330", "initialization": [{"hostname": "dns"}], "node_name": "pve1", "vm_id": 330}}]}]}`
)

// switched takes over a cluster for a root module whose module m depends on terraform_data.unrelated. It
// checks that the switch changes no guest, and that an edit of that resource concerns none.
func switched(t *testing.T, root, module, cluster, state string) (*acctest.Target, *cli.Workspace) {
	t.Helper()
	target, fixture := acctest.OnlyLab(t, "the old state has fixed VMIDs"), t.TempDir()
	acctest.Must(t, os.MkdirAll(filepath.Join(fixture, "before", "m"), 0o700))
	for name, text := range map[string]string{"before/main.tf": root, "before/m/main.tf": module, "cluster.txt": cluster, "state.json": state} {
		acctest.Must(t, os.WriteFile(filepath.Join(fixture, name), []byte(text), 0o600))
	}
	buildCluster(t, target.Hand, filepath.Join(fixture, "cluster.txt"))
	workspace := oldWorkspace(t, target, fixture)
	before := guestsOf(t, target.Hand, false)
	acctest.OutputContains(t, follow(t, workspace, "terraform state pull > before.json\npveconvert -state before.json -write .\nterraform apply"), " 0 destroyed")
	if diff := gocmp.Diff(before, guestsOf(t, target.Hand, true)); diff != "" {
		t.Errorf("the switch changed guests:\n%s", diff)
	}
	plan := acctest.MustRun(t, workspace, "plan", "-var", "unrelated=2")
	if acctest.OutputContains(t, plan, "0 to add, 1 to change, 0 to destroy"); strings.Contains(plan, "with module.m") {
		t.Errorf("an unrelated edit warns of a guest:\n%s", plan)
	}
	return target, workspace
}

func TestAccSecretAndStorageChangeAfterTheSwitch(t *testing.T) {
	t.Parallel()
	target, workspace := switched(t, rootWithSecret, moduleWithSecret, clusterWithSecret, stateWithSecret)

	// The first rotation replaces a VM with its snippet, and the second one with a seed.
	for range 2 {
		old := guestsOf(t, target.Hand, true)[325]
		if output := acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace=terraform_data.secret"); strings.Contains(output, "next boot") {
			t.Errorf("the rotation speaks of the old VM's next boot:\n%s", output)
		}
		if now := guestsOf(t, target.Hand, true)[325]; now["smbios1"] == old["smbios1"] || now["ide2"] == old["ide2"] || now["cicustom"] != "" {
			t.Errorf("the rotation has turned %v into %v", old, now)
		}
		acctest.EmptyPlan(t, workspace)
	}

	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-var", "storage=local-zfs")
	if volume := guestsOf(t, target.Hand, true)[330]["rootfs"]; !strings.HasPrefix(volume, "local-zfs:") {
		t.Errorf("the container's volume is %s", volume)
	}
}

const (
	requiresTelmate = `terraform {
  required_providers {
    proxmox = { source = "telmate/proxmox" }
  }
}
`
	rootWithClone = requiresTelmate + `
variable "endpoint" {}
variable "token" {}
variable "unrelated" { default = 1 }
variable "template" { default = "first" }

provider "proxmox" {
  pm_api_url          = var.endpoint
  pm_api_token_id     = split("=", var.token)[0]
  pm_api_token_secret = split("=", var.token)[1]
  pm_tls_insecure     = true
}

resource "terraform_data" "unrelated" { input = var.unrelated }

module "m" {
  source     = "./m"
  template   = var.template
  depends_on = [terraform_data.unrelated]
}
`
	moduleWithClone = requiresTelmate + `
variable "template" {}

resource "proxmox_vm_qemu" "v" {
  target_node = "pve1"
  name        = "v"
  vmid        = 325
  clone       = var.template
  vm_state    = "stopped"
  network {
    id     = 0
    bridge = "vmbr0"
  }
}
`
	clusterWithClone = `POST /nodes/pve1/qemu vmid=801&name=first&scsi0=local-lvm:1&template=1
POST /nodes/pve1/qemu vmid=802&name=second&scsi0=local-lvm:2&template=1
POST /nodes/pve1/qemu vmid=325&name=v&scsi0=local-lvm:1&net0=virtio,bridge=vmbr0&balloon=0&ostype=l26&cpu=host&description=Managed by Terraform.
`
	stateWithClone = `{"version": 4, "terraform_version": "1.11.0", "serial": 1, "lineage": "1", "resources": [{"module": "module.m", "mode": "managed",
"provider": "provider[\"registry.terraform.io/telmate/proxmox\"]", "type": "proxmox_vm_qemu", "name": "v",
"instances": [{"attributes": {"id": "pve1/qemu/325", "name": "v", "vmid": 325, "ciupgrade": false}}]}]}`
)

func TestAccTemplateChangesWhileItsLookupWaits(t *testing.T) {
	t.Parallel()
	target, workspace := switched(t, rootWithClone, moduleWithClone, clusterWithClone, stateWithClone)
	acctest.Must(t, os.WriteFile(filepath.Join(workspace.Dir(), "edit.auto.tfvars"), []byte("unrelated = 2\ntemplate = \"second\"\n"), 0o600))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	if disk := guestsOf(t, target.Hand, true)[325]["scsi0"]; !strings.Contains(disk, "size=1G") {
		t.Errorf("the VM has the disk %s, want the one that it had", disk)
	}
	acctest.EmptyPlan(t, workspace)
}

func TestAccRebuiltTemplateReplacesNoClone(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	root := strings.Replace(rootWithClone, "depends_on = [terraform_data.unrelated]", "", 1)
	target, workspace := switched(t, root, moduleWithClone, clusterWithClone, stateWithClone)
	// The first round has a VM that was moved, and the second one that this provider cloned.
	for old, size := range []string{"3", "4"} {
		acctest.Must(t, target.Hand.Task(t.Context(), http.MethodDelete, fmt.Sprintf("/nodes/pve1/qemu/%d", 801+10*old), nil))
		acctest.Must(t, target.Hand.CreateVM(t.Context(), "pve1", 811+10*old, byhand.Params{"name": "first", "scsi0": "local-lvm:" + size, "template": 1}))
		acctest.EmptyPlan(t, workspace)
		acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace=module.m.proxmox_vm.v")
		if disk := guestsOf(t, target.Hand, true)[325]["scsi0"]; !strings.Contains(disk, "size="+size+"G") {
			t.Errorf("the new VM has the disk %s, want that of the rebuilt template", disk)
		}
	}
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "plan", "-var", "template=second"), "No changes")
}

const moduleWithTags = requiresBPG + `
variable "secret" {}
variable "storage" {}
variable "tags" { default = ["own"] }

resource "proxmox_virtual_environment_vm" "v" {
  name  = "v"
  vm_id = 325
  tags  = var.tags
  clone { vm_id = 801 }
}
`

func TestAccEmptyTagsOfACloneAreItsTemplates(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const cluster = "POST /nodes/pve1/qemu vmid=801&name=first&tags=base&template=1\nPOST /nodes/pve1/qemu vmid=325&name=v&tags=own&onboot=1\n"
	state := stateWith(t, "bpg/proxmox", `module.m.proxmox_virtual_environment_vm.v {"id": "325", "name": "v"}`)
	target, workspace := switched(t, rootWithSecret, moduleWithTags, cluster, state)
	file := filepath.Join(workspace.Dir(), "m", "main.tf")
	for _, edit := range []struct{ pattern, with, want string }{{`\["own"\]`, "[]", "base"}, {`tags += .*`, "tags = var.tags", ""}} {
		writeText(t, file, regexp.MustCompile(edit.pattern).ReplaceAllString(readText(t, file), edit.with))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		if tags := guestsOf(t, target.Hand, true)[325]["tags"]; tags != edit.want {
			t.Errorf("with %s the VM has the tags %q, want %q", edit.with, tags, edit.want)
		}
	}
}

func TestAccTemplateIsLookedUpAfterItsBuild(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	root := strings.Replace(rootWithClone, "depends_on = [terraform_data.unrelated]", "", 1)
	module := strings.Replace(moduleWithClone, "clone       = var.template", `for_each = { a = var.template }
  clone      = each.value
  depends_on = [terraform_data.build]`, 1) + `resource "terraform_data" "build" { input = var.template }`
	state := strings.Replace(stateWithClone, `{"attributes"`, `{"index_key": "a", "attributes"`, 1)
	target, workspace := switched(t, root, module, clusterWithClone, state)
	writeText(t, filepath.Join(workspace.Dir(), "edit.auto.tfvars"), `template = "third"`)
	acctest.MustRun(t, workspace, "plan", "-out=saved", `-replace=module.m.proxmox_vm.v["a"]`)
	acctest.Must(t, target.Hand.CreateVM(t.Context(), "pve1", 803, byhand.Params{"name": "third", "scsi0": "local-lvm:3", "template": 1}))
	acctest.MustRun(t, workspace, "apply", "saved")
	if disk := guestsOf(t, target.Hand, true)[325]["scsi0"]; !strings.Contains(disk, "size=3G") {
		t.Errorf("the VM has the disk %s, want that of the template that was built after the plan", disk)
	}

	// The report's advice for a name that two nodes have.
	acctest.Must(t, target.Hand.CreateVM(t.Context(), "pve2", 804, byhand.Params{"name": "third", "template": 1}))
	file := filepath.Join(workspace.Dir(), "m", "main.tf")
	writeText(t, file, strings.Replace(readText(t, file), "allow_missing", "node = \"pve1\"\nallow_missing", 1))
	acctest.EmptyPlan(t, workspace)
}
