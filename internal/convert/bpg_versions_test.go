package convert_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/convert/mapping"
)

// withBPG returns a configuration with a version constraint and a locked version, each of which may be "".
func withBPG(constraint, locked, text string) tree {
	files := tree{"main.tf": requiring("bpg/proxmox") + text}
	if constraint != "" {
		files["main.tf"] = strings.Replace(files["main.tf"], `"bpg/proxmox"`, `"bpg/proxmox", version = "`+constraint+`"`, 1)
	}
	if locked != "" {
		files[".terraform.lock.hcl"] = "provider \"registry.terraform.io/a/b\" {\r\n  version = \"9.0.0\"\r\n}\r\n\r\n" +
			"provider \"registry.terraform.io/bpg/proxmox\" {\r\n  version     = \"" + locked + "\"\r\n  constraints = \">= 0.60.0\"\r\n}\r\n"
	}
	return files
}

func TestCoresFollowTheVersionOfBPG(t *testing.T) {
	t.Parallel()
	const written, reported = "{ cores = 1 }", "uses all cores"
	one, all, unknown := []string{written, "!" + reported}, []string{"!cores"}, []string{"!" + written, reported}
	for _, test := range []struct {
		constraint, locked string
		want               []string
	}{
		{"", "", unknown},
		{"~> 0.111", "", unknown},
		{">= 0.60, != 0.99.0", "", unknown},
		{"<= 0.122.0", "", unknown},
		{"0.99.0", "", one},
		{"~> 0.121.0", "", one},
		{">=0.100,<0.122", "", one},
		{"~> 0.111", "0.121.3", one},
		{"~> 0.111", "0.122.0", all},
		{"= 0.124.0", "", all},
		{"~> 0.122", "", all},
		{"1.0.0-rc1", "", all},
	} {
		t.Run(test.constraint+" "+test.locked, func(t *testing.T) {
			t.Parallel()
			got := run(t, withBPG(test.constraint, test.locked, block("@container", "a", `node_name = "pve1"`)), options(""))
			expect(t, got.files["main.tf"]+got.report, test.want...)
		})
	}
}

func TestGuestsOfOlderAndNewerBPG(t *testing.T) {
	t.Parallel()
	const (
		older, newer  = "0.111.1", mapping.KnownBPGVersion
		vm, container = "proxmox_virtual_environment_vm", "proxmox_virtual_environment_container"
		clone, mount  = "clone { vm_id = 9000 }; ", `mount_point { volume = "local" }`
		dynamicDisk   = `dynamic "disk" {; for_each = [{ on = false }]; content { replicate = disk.value.on }; }`
	)
	for name, test := range map[string]struct{ locked, typ, body, state, want string }{
		"removed hook script":   {older, vm, clone, "", "keeps its template's hook script"},
		"kept hook script":      {newer, vm, clone, "", "!hook"},
		"replacing mount point": {older, container, mount, "", "the number of mount_point blocks"},
		"updated mount point":   {newer, container, mount, "", "!the number of"},
		"unapplied replicate":   {older, container, "disk { replicate = false }", "", "ignore_changes = [ root_volume.replicate,"},
		"in a dynamic block":    {older, container, dynamicDisk, "", "ignore_changes = [ root_volume.replicate,"},
		"replicated volume":     {older, container, "disk { replicate = true }", "", "!ignore_changes"},
		"applied replicate":     {newer, container, "disk { replicate = false }", "", "!ignore_changes"},
		"created container":     {older, container, "", `"operating_system": [{"template_file_id": "local:vztmpl/a.tar.zst"}]`, "{ cores = 1 }"},
		"imported container":    {older, container, "", `"operating_system": [{"template_file_id": ""}]`, "!{ cores = 1 }"},
		"no limit":              {newer, container, "cpu { cores = 0 }", "", "!cores"},
		"no limit of a clone":   {newer, container, clone + "cpu { cores = 0 }", "", "remove that limit from the template"},
		"configured cores":      {"", container, "cpu { cores = 2 }", "", "!uses all cores"},
		"migrated container":    {newer, container, `node_name = "a"; migrate = true`, "", "!no longer replaces"},
		"rejected edit":         {newer, vm, `tpm_state { version = "v2.0" }`, "", "terraform taint"},
		"known version":         {newer, vm, "", "", "!is newer"},
		"unknown version":       {"1.2.0", vm, "", "", ".terraform.lock.hcl:1: differs: bpg/proxmox 1.2.0 is newer than " + newer},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := run(t, withBPG("", test.locked, block(test.typ, "a", test.body)), options(guestState(test.typ, test.state)))
			expect(t, got.files["main.tf"]+got.report, test.want)
		})
	}
}

func TestMachineWithOptions(t *testing.T) {
	t.Parallel()
	const (
		vm    = "proxmox_virtual_environment_vm"
		split = `viommu = try(split(",viommu=", var.x)[1], null)`
	)
	for name, test := range map[string]struct{ variable, machine, state, want string }{
		"constant":     {"", `"q35,viommu=virtio"`, "", `machine = { type = "q35", viommu = "virtio" }`},
		"default":      {`default = "q35,viommu=intel"`, "var.x", "", split},
		"in the state": {"", "var.x", `"machine": "q35,viommu=intel"`, split},
		"plain":        {`default = "q35"`, "var.x", "", "!viommu"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text := `variable "x" {` + test.variable + "}\n" + block(vm, "a", "machine = "+test.machine)
			expect(t, run(t, tree{"main.tf": text}, options(guestState(vm, test.state))).files["main.tf"], test.want)
		})
	}
}

func TestErasureCodingInAVariable(t *testing.T) {
	t.Parallel()
	for variable, want := range map[string]string{
		"":                           "erasure_coding = var.x }",
		"default = { k = 2, m = 1 }": "erasure_coding = var.x }",
		`default = "k=2,m=1"`:        "k = try(regex(",
		"type = string":              "k = try(regex(",
	} {
		text := `variable "x" {` + variable + "}\n" + block("proxmox_ceph_pool", "a", "erasure_coding = var.x")
		expect(t, run(t, withBPG("", "", text), options("")).files["main.tf"], want)
	}
}

func TestErasureCodingOfAnUnknownType(t *testing.T) {
	t.Parallel()
	const parsed, copied = "k = try(regex(", "erasure_coding = var.x }"
	text := "variable \"x\" {}\n" + block("proxmox_ceph_pool", "a", "erasure_coding = var.x")
	for _, test := range []struct{ locked, stored, want string }{
		{"0.118.0", "null", parsed},
		{"0.119.0", "null", copied},
		{"", `"k=2,m=1"`, parsed},
		{"", `{"k": 2, "m": 1}`, copied},
	} {
		state := guestState("proxmox_ceph_pool", `"erasure_coding": `+test.stored)
		expect(t, run(t, withBPG("", test.locked, text), options(state)).files["main.tf"], test.want)
	}
}
