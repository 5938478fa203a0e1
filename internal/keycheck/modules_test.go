package keycheck_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/keycheck"
)

func module(name, source, body string) string {
	return fmt.Sprintf("module %q {\nsource = %q\n%s\n}\n", name, source, strings.ReplaceAll(body, "; ", "\n"))
}

func requiring(name, source string) string {
	return fmt.Sprintf("terraform {\nrequired_providers {\n%s = { source = %q }\n}\n}\n", name, source)
}

const typedMemory = `variable "memory" { type = object({ mib = number, balloon_mib = optional(number) }) }` + "\n"

func TestFindsKeysAtATypeAndInAnOutput(t *testing.T) {
	t.Parallel()
	expect(t, options(), tree{
		"m/main.tf": typedMemory + vm("a", "memory = var.memory") + `output "cpu" { value = { corse = 2 } }`,
		"main.tf":   module("m", "./m", "memory = { mib = 1024, balon_mib = 512 }") + vm("b", "cpu = module.m.cpu"),
	}, "m/main.tf:5: proxmox_vm.cpu has no corse", "main.tf:3: the type of var.memory has no balon_mib, which the CLI would drop: did you mean balloon_mib?")
}

func TestATypeMayTakePartOfASharedObject(t *testing.T) {
	t.Parallel()
	for caller, want := range map[string][]string{
		`locals { a = { mib = 1, owner = "ops" } }`:                                            nil,
		`locals { a = { mib = 1, balon_mib = 1 } }`:                                            {"has no balon_mib"},
		`locals { a = { mib = 1, balloon_gib = 1 } }` + "\nlocals { b = local.a.balloon_gib }": nil,
	} {
		expect(t, options(), tree{
			"m/main.tf": typedMemory + vm("a", "memory = var.memory"), "main.tf": module("m", "./m", "memory = local.a") + caller,
		}, want...)
	}
}

func TestTypesOfOtherModulesAreNotChecked(t *testing.T) {
	t.Parallel()
	expect(t, options(), tree{"m/main.tf": typedMemory, "main.tf": module("m", "./m", "memory = { mib = 1, other = 1 }") + vm("a", "")})
}

func TestEachCallHasItsOwnOutputs(t *testing.T) {
	t.Parallel()
	expect(t, options(), tree{
		"m/main.tf": `variable "in" {}` + "\n" + `output "out" { value = var.in }`,
		"main.tf": module("cpu", "./m", "in = { cores = 1 }") + module("memory", "./m", "for_each = { a = { mib = 1, zzz = 1 } }; in = each.value") +
			vm("a", `cpu = module.cpu.out; memory = module.memory["a"].out`),
	}, "proxmox_vm.memory has no zzz")
}

func TestReadsInstalledModules(t *testing.T) {
	t.Parallel()
	for _, dataDir := range []string{".terraform", "data"} {
		o := options()
		o.DataDir = strings.TrimPrefix(dataDir, ".terraform")
		expect(t, o, tree{
			"main.tf":                               module("m", "./m", "") + module("absent", "example/absent/proxmox", ""),
			"m/main.tf":                             module("vm", "example/vm/proxmox", "cpu = { given = 1 }"),
			dataDir + "/modules/modules.json":       `{"Modules": [{"Key": "m.vm", "Dir": "` + dataDir + `/modules/m.vm"}, {"Key": "old", "Dir": "old"}]}`,
			dataDir + "/modules/m.vm/main.tf":       `variable "cpu" {}` + "\n" + vm("a", "cpu = var.cpu") + module("inner", "./inner", ""),
			dataDir + "/modules/m.vm/inner/main.tf": vm("a", "cpu = { own = 1 }"),
			"old/main.tf":                           vm("a", "cpu = { unused = 1 }"),
		}, dataDir+"/modules/m.vm/inner/main.tf:2: proxmox_vm.cpu has no own", "m/main.tf:3: proxmox_vm.cpu has no given")
	}
}

func TestReadsTheFilesThatTheCLIReads(t *testing.T) {
	t.Parallel()
	files := tree{
		"main.tf":          "\xef\xbb\xbf" + vm("a", "cpu = { replaced = 1 }; rules = var.rules; memory = var.memory") + typedMemory + `variable "rules" {}`,
		"a_override.tf":    vm("a", "cpu = { overriding = 1 }"),
		"a.auto.tfvars":    "rules = [{ open = 1 }]",
		"terraform.tfvars": "memory = { mib = 1, typed = 1 }",
		"other.tfvars":     "rules = [{ unused = 1 }]",
		"twin.tf":          vm("b", "cpu = { terraform = 1 }"),
		"twin.tofu":        vm("b", "cpu = { tofu = 1 }"),
		".#main.tf":        "{",
		"twin.tf.json":     `{"resource": {"proxmox_vm": {"c": {"cpu": {"terraform_json": 1}}}}}`,
		"twin.tofu.json":   "{}",
	}
	o := options()
	expect(t, o, files, "no open", "no overriding", "no typed", "no tofu")
	o.WithoutTofuFiles = true
	expect(t, o, files, "no open", "no overriding", "no typed", "no terraform", "no terraform_json")
}

func TestChecksOnlyThisProvidersBlocks(t *testing.T) {
	t.Parallel()
	wrong := vm("a", "cpu = { corse = 1 }")
	for text, ours := range map[string]bool{
		requiring("proxmox", "registry.opentofu.org/Holdfast/proxmox") + wrong:                            true,
		requiring("proxmox", "example.com/mirror/proxmox") + wrong:                                        true,
		requiring("pve", "holdfast/proxmox") + vm("a", "provider = pve.b; cpu = { corse = 1 }"):           true,
		requiring("proxmox", "bpg/proxmox") + wrong:                                                       false,
		requiring("proxmox", "fork/proxmox") + wrong + `resource "proxmox_virtual_environment_vm" "a" {}`: false,
		vm("a", "provider = bpg; cpu = { corse = 1 }"):                                                    false,
	} {
		if files := (tree{"main.tf": text}); ours {
			expect(t, options(), files, "has no corse")
		} else {
			expect(t, options(), files)
		}
	}
}

func TestSizeIsLimited(t *testing.T) {
	t.Parallel()
	files := tree{}
	for i := range 5 {
		files[fmt.Sprint(i, ".tf")] = strings.Repeat(" ", 4<<20)
	}
	if _, err := keycheck.Check(files.write(t), options()); err == nil || !strings.Contains(err.Error(), "16 MiB") {
		t.Errorf("got %v, want an error that names the limit", err)
	}
}

func TestTracingEnds(t *testing.T) {
	t.Parallel()
	// Each module doubles the calls of the next, and the last one calls the first.
	files := tree{"main.tf": module("m", "./0", "") + vm("a", "memory = { zzz = 1 }") + vm("b", "cpu = module.m.out; rules = local.a") + "locals { a = local.a }"}
	for i := range 40 {
		next := fmt.Sprint("../", (i+1)%40)
		files[fmt.Sprint(i, "/main.tf")] = module("a", next, "") + module("b", next, "") + `output "out" { value = merge(module.a.out, module.b.out) }`
	}
	expect(t, options(), files, "too many values", "has no zzz")
}
