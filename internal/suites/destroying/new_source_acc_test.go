package destroying

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
)

const keepsSource = "Warning: A new source does not change an existing guest"

// TestAccNewSource checks what depends on the CLI: which plans it makes first, and which values it accepts from them.
func TestAccNewSource(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*testing.T, *acctest.Target){
		"rebuilt template":        rebuildTemplate,
		"edits for the new image": editForNewImage,
		"kept linked clones":      keepLinkedClones,
		"first template":          addFirstTemplate,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, acctest.New(t))
		})
	}
}

func rebuildTemplate(t *testing.T, target *acctest.Target) {
	t.Helper()
	target.NeedSmallSCSIDisk(t)
	target, newer := target.Narrowed()
	target, older := target.Narrowed()
	golden := target.Own("acc-golden")
	target.CopyTemplate(t, older, golden)
	workspace := asPlugin(t, target, `
variable "names" { default = "a b c d" }
variable "round" { default = "1" }
data "proxmox_template" "debian" {
  name          = "`+golden+`"
  allow_missing = true
}
resource "terraform_data" "round" {
  for_each = toset(split(" ", var.names))
  input    = each.key == "c" ? var.round : ""
}
resource "proxmox_vm" "web" {
  for_each = toset(split(" ", var.names))
  name     = "web-${each.key}"
  template = data.proxmox_template.debian.vmid
  power    = "stopped"
  disks    = { scsi0 = { size_gib = 20 } }
  lifecycle { replace_triggered_by = [terraform_data.round[each.key]] }
}
output "found" { value = data.proxmox_template.debian.vmid }
output "templates" { value = join(" ", [for key, vm in proxmox_vm.web : "${key}=${vm.template}"]) }`)
	applyFrom := func(vmid int) (output string) {
		acctest.Eventually(t, "the cluster lists the template", func() bool {
			_, plan, err := workspace.Plan(t.Context())
			return err == nil && strings.Contains(plan, fmt.Sprint(vmid))
		})
		return acctest.MustRun(t, workspace, "apply", "-auto-approve")
	}
	applyFrom(older)

	acctest.Must(t, target.Hand.Destroy(t.Context(), older))
	target.CopyTemplate(t, newer, golden)
	output := applyFrom(newer)
	acctest.OutputContains(t, output, "0 added, 0 changed, 0 destroyed", fmt.Sprintf("a=%d b=%[1]d c=%[1]d d=%[1]d", older),
		"and 3 more similar warnings", "reinstall", "-replace", `replace = "auto"`)
	if strings.Count(output, keepsSource) != 1 {
		t.Errorf("want one folded warning:\n%s", output)
	}

	workspace.Setenv("TF_VAR_names", "a b c d e")
	workspace.Setenv("TF_VAR_round", "2")
	acctest.MustRun(t, workspace, "taint", `proxmox_vm.web["b"]`)
	output = acctest.MustRun(t, workspace, "apply", "-auto-approve", `-replace=proxmox_vm.web["a"]`)
	acctest.OutputContains(t, output, "5 added, 1 changed, 3 destroyed", fmt.Sprintf("a=%d b=%[1]d c=%[1]d d=%d e=%[1]d", newer, older))
	acctest.EmptyPlan(t, workspace)
	wantQuietDestroy(t, target, workspace)
}

func editForNewImage(t *testing.T, target *acctest.Target) {
	t.Helper()
	acctest.NeedLab(t, "the new image has to boot with UEFI")
	workspace := asPlugin(t, target, `
variable "is_new" { default = false }
variable "replace" { default = null }
resource "proxmox_vm" "v" {
  name     = "k"
  template = var.is_new ? 9001 : 9000
  bios     = var.is_new ? "ovmf" : null
  disks    = { (var.is_new ? "virtio0" : "scsi0") = { size_gib = 20 } }
  reboot   = "auto"
  replace  = var.replace
}`)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	wantRefusedPlan(t, workspace, "-var=is_new=true", "while its source differs", "bios", `disks["scsi0"]`)
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve", "-var=is_new=true", "-var=replace=auto"), "1 added, 0 changed, 1 destroyed")
	wantRefusedPlan(t, workspace, "-var=is_new=false", "while its source differs")
	wantQuietDestroy(t, target, workspace)
}

func keepLinkedClones(t *testing.T, target *acctest.Target) {
	t.Helper()
	guests := *target
	guests.Last -= 5
	workspace := asPlugin(t, &guests, `
variable "size" { default = 4 }
variable "replace" { default = null }
resource "proxmox_template" "t" {
  name    = "tpl"
  storage = "shared-nfs"
  disks   = { scsi0 = { size_gib = var.size } }
  replace = "auto"
  lifecycle { create_before_destroy = true }
}
resource "proxmox_vm" "v" {
  count        = 2
  name         = "c-${count.index}"
  template     = proxmox_template.t.vmid
  linked_clone = true
  power        = "stopped"
  replace      = var.replace
}`)
	workspace.Setenv("PROXMOX_TEMPLATE_RANGE", fmt.Sprintf("%d-%d", guests.Last+1, target.Last))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	wantRefusedPlan(t, workspace, "-var=size=5", "its linked clones stay", "c-0", "c-1")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve", "-var=size=5", "-var=replace=auto"), "3 added, 0 changed, 3 destroyed")
	wantQuietDestroy(t, target, workspace)
}

// addFirstTemplate plans null for a configured template, which the CLI accepts only in some plans.
func addFirstTemplate(t *testing.T, target *acctest.Target) {
	t.Helper()
	acctest.NeedLab(t, "it compares the contents of disks")
	workspace := asPlugin(t, target, `
variable "template" { default = null }
variable "description" { default = null }
resource "proxmox_vm" "v" {
  name        = "first"
  description = var.description
  template    = var.template
  power       = "stopped"
  disks       = { scsi0 = { size_gib = 20, storage = "local-lvm" } }
}`)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	data := target.Lab.Contents(target.First)
	workspace.Setenv("TF_VAR_template", "9000")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), keepsSource, "0 added, 0 changed, 0 destroyed")
	workspace.Setenv("TF_VAR_description", "edited")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), keepsSource, "0 added, 1 changed, 0 destroyed")
	acctest.EmptyPlan(t, workspace)
	if now := target.Lab.Contents(target.First); !maps.Equal(now, data) {
		t.Errorf("the VM contains %v, want %v", now, data)
	}

	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace=proxmox_vm.v")
	if got := target.Lab.Contents(target.One(t, "first").VMID)["scsi0"]; got != target.Lab.Contents(9000)["scsi0"] {
		t.Errorf("the new VM has %v, want the template's system", got)
	}
}

func wantRefusedPlan(t *testing.T, workspace *cli.Workspace, flag string, words ...string) {
	t.Helper()
	output, err := workspace.Run(t.Context(), "plan", flag)
	if err == nil || strings.Count(output, "Error: ") != 1 {
		t.Fatalf("want one error:\n%s", output)
	}
	acctest.OutputContains(t, output, words...)
}

// wantQuietDestroy destroys a configuration whose guests would keep their source.
func wantQuietDestroy(t *testing.T, target *acctest.Target, workspace *cli.Workspace) {
	t.Helper()
	output := acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	if left := guestsOf(t, target); len(left) > 0 || strings.Contains(output, keepsSource) {
		t.Errorf("the destroy has left %v, and says:\n%s", left, output)
	}
}
