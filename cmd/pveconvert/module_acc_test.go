package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/convert"
)

const moduleOfVariables = `variable "address" {}
variable "make_template" { default = false }
variable "with_nic" { default = true }
variable "pool" { default = null }

resource "proxmox_virtual_environment_file" "user_data" {
  content_type = "snippets"
  datastore_id = "local"
  source_raw { data = "#cloud-config\n" }
}

resource "proxmox_virtual_environment_vm" "v" {
  node_name = "pve1"
  name      = "v"
  started   = false
  pool_id   = var.pool
  template  = var.make_template
  network_device {}
  network_device { enabled = var.with_nic }
  initialization {
    user_data_file_id = proxmox_virtual_environment_file.user_data.id
    ip_config {
      ipv4 { address = var.address }
    }
  }
}

output "vm" { value = proxmox_virtual_environment_vm.v }
`

// TestAccConvertedModuleServesLaterCallers converts a module for one caller, and applies it for another.
func TestAccConvertedModuleServesLaterCallers(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	target.NeedContent(t, "local", "iso")
	workspace := target.Workspace(t)
	target.DestroyAfterwards(t, workspace)
	call := func(arguments string) string { return "module \"m\" {\n source = \"./m\"\n" + arguments + "\n}\n" }
	convertInto(t, target, workspace.Dir(), call(`address = "10.0.0.5/24"`), moduleOfVariables)

	const result = `output "is" { value = "${length(module.m.vm.network)} ${module.m.vm.seed.interfaces.net0.ipv4.method} ${module.m.vm.seed.slot}" }`
	acctest.Must(t, workspace.Write(target.Provider()+call("address = \"dhcp\"\nwith_nic = false\npool = \"\"")+result))
	acctest.MustRun(t, workspace, "get")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), `"1 dhcp ide2"`)

	acctest.Must(t, workspace.Write(target.Provider()+call("address = \"dhcp\"\nmake_template = true")))
	if output, err := workspace.Run(t.Context(), "plan"); err == nil || !strings.Contains(output, "template is not supported") {
		t.Errorf("the plan of a template ends with %v:\n%s", err, output)
	}
}

const (
	callerWithSnippet = `resource "proxmox_virtual_environment_file" "user_data" {
  content_type = "snippets"
  datastore_id = "local"
  source_raw { data = sensitive("#cloud-config\n") }
}

locals {
  vms = { a = { id = proxmox_virtual_environment_file.user_data.id }, b = { id = null } }
}

module "m" {
  source     = "./m"
  for_each   = { for name, vm in local.vms : name => vm if vm.id != "" }
  name       = each.key
  id         = each.value.id
  depends_on = [proxmox_virtual_environment_file.user_data]
}
`
	moduleWithID = `variable "name" {}
variable "id" { type = string }

resource "proxmox_virtual_environment_vm" "v" {
  node_name = "pve1"
  name      = var.name
  started   = false
  initialization {
    user_data_file_id = var.id
    user_account { username = "ann" }
  }
}

output "vm" { value = proxmox_virtual_environment_vm.v }
`
)

// TestAccSnippetReachesTheSeedOfAModule applies a module that took a snippet's id, and now takes its text.
func TestAccSnippetReachesTheSeedOfAModule(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	target.NeedContent(t, "local", "iso")
	workspace := target.Workspace(t)
	target.DestroyAfterwards(t, workspace)
	root := target.Provider() + convertInto(t, target, workspace.Dir(), callerWithSnippet, moduleWithID)
	const result = `output "is" { value = "${module.m["b"].vm.cloud_init.user} ${trimspace(nonsensitive(module.m["a"].vm.seed.user_data))}" }`
	acctest.Must(t, workspace.Write(root+result))
	acctest.MustRun(t, workspace, "get")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), `"ann #cloud-config"`)

	acctest.Must(t, workspace.Write(strings.Replace(root, "id = null", `id = "local:snippets/b.yaml"`, 1)))
	if output, err := workspace.Run(t.Context(), "plan"); err == nil || !strings.Contains(output, "pass the text") {
		t.Errorf("the plan with an id ends with %v:\n%s", err, output)
	}
}

// convertInto converts a root module and its module m, copies m into dir with the target's names, and returns the
// root's text.
func convertInto(t *testing.T, target *acctest.Target, dir, root, module string) string {
	t.Helper()
	old := t.TempDir()
	acctest.Must(t, os.Mkdir(filepath.Join(old, "m"), 0o700))
	acctest.Must(t, os.WriteFile(filepath.Join(old, "m", "main.tf"), []byte(module), 0o600))
	acctest.Must(t, os.WriteFile(filepath.Join(old, "main.tf"), []byte(root), 0o600))
	var out bytes.Buffer
	if run(t.Context(), []string{"-write", old}, nil, &out, &out); strings.Count(out.String(), ": to do: ") != 1 || !strings.Contains(out.String(), "vmid_range") {
		t.Fatalf("more than vmid_range is left to do:\n%s", &out)
	}
	acctest.Must(t, os.Remove(filepath.Join(old, "m", convert.HandoverFile)))
	converted, err := os.ReadFile(filepath.Join(old, "m", "main.tf"))
	acctest.Must(t, err)
	acctest.Must(t, os.WriteFile(filepath.Join(old, "m", "main.tf"), []byte(target.Translate(string(converted))), 0o600))
	acctest.Must(t, os.CopyFS(filepath.Join(dir, "m"), os.DirFS(filepath.Join(old, "m"))))
	text, err := os.ReadFile(filepath.Join(old, "main.tf"))
	acctest.Must(t, err)
	return string(text)
}
