package convert_test

import (
	"strings"
	"testing"
)

func TestEndpointKeepsItsMeaning(t *testing.T) {
	bpg := func(value string) string {
		return requiring("bpg/proxmox") + "provider \"proxmox\" { endpoint = " + value + " }\n"
	}
	telmate := func(value string) string {
		return requiring("telmate/proxmox") + "provider \"proxmox\" { pm_api_url = " + value + " }\n"
	}
	const computed, left = "differs: endpoint: the value is computed", "to do: endpoint: an endpoint without a port"
	checkAll(t, map[string]conversion{
		"no port":              {text: bpg(`"https://a.test/"`), want: []string{`"https://a.test:443/"`, "!to do", "!differs"}},
		"IPv6":                 {text: bpg(`"https://[fd00::1]"`), want: []string{`"https://[fd00::1]:443"`}},
		"port":                 {text: bpg(`"https://a.test:8006/api2/json"`), want: []string{`"https://a.test:8006/api2/json"`}},
		"ignored path":         {text: bpg(`"https://a.test:8006/pve"`), want: []string{`"https://a.test:8006/"`}},
		"prefix":               {text: telmate(`"https://a.test/pve/api2/json"`), want: []string{`"https://a.test:443/pve/api2/json"`}},
		"without TLS":          {text: telmate(`"http://a.test/api2/json"`), want: []string{"to do: pm_api_url: this provider connects only with TLS"}},
		"variable":             {text: bpg("var.a") + "variable \"a\" {}\n", want: []string{computed, "!to do"}},
		"computed host":        {text: bpg(`"https://${var.a}/"`), want: []string{computed}},
		"written port":         {text: bpg(`"https://${var.a}:8006/"`), want: []string{"!differs", "!to do"}},
		"default has no port":  {text: bpg("var.a") + `variable "a" { default = "https://a.test" }`, want: []string{left}},
		"default has a path":   {text: bpg("var.a") + `variable "a" { default = "https://a.test:8006/a" }`, want: []string{left, "Remove any path"}},
		"known host":           {text: bpg(`"https://${var.a}/"`) + `variable "a" { default = "a.test" }`, want: []string{left}},
		"host with a port":     {text: bpg(`"https://${var.a}/"`) + `variable "a" { default = "a.test:8006" }`, want: []string{"!to do"}},
		"known domain":         {text: bpg("local.a") + `locals { a = "https://${var.a}.test" }`, want: []string{left}},
		"computed IPv6":        {text: bpg(`format("https://[%s]/", var.a)`), want: []string{left}},
		"computed port":        {text: bpg(`"https://${var.a}:${var.b}/"`), want: []string{"!differs", "!to do"}},
		"written path":         {text: bpg(`"https://${var.a}:8006/pve"`), want: []string{left}},
		"default has a prefix": {text: telmate("var.a") + `variable "a" { default = "https://a.test/pve/api2/json" }`, want: []string{"!to do"}},
		"cycle":                {text: bpg("local.a") + `locals { a = "${local.a}/${local.a}" }`, want: []string{computed}},
		"environment":          {text: block("proxmox_lxc", "a", "vmid = 100"), want: []string{"add :443"}},
	})
}

func TestSnippetStaysIfItsUseIsNotTraced(t *testing.T) {
	file := snippet("u", `source_raw {; data = "a"; file_name = "u.yaml"; }`) + "variable \"id\" {}\n"
	second := func(id string) string {
		return file + vmWithUserData("@file.u.id", "") + block("@vm", "other", "vm_id = 101; initialization { user_data_file_id = "+id+" }")
	}
	state := func(name string) string {
		return stateOf("bpg/proxmox", `@file.u {"id": "local:snippets/u.yaml"}`,
			`@vm.other {"id": "101", "initialization": [{"user_data_file_id": "local:snippets/`+name+`"}]}`)
	}
	stays, goes := []string{"to do: proxmox_virtual_environment_file.u stays", "!removed {"}, []string{"user_data = local.u", "!provider = bpg"}
	checkAll(t, map[string]conversion{
		"no VM":                           {text: file, want: stays},
		"output":                          {text: file + output("o", "@file.u.id"), want: stays},
		"variable":                        {text: file + vmWithUserData("var.id", ""), want: stays},
		"variable of a second VM":         {text: second("var.id"), want: stays},
		"text of a second VM":             {text: second(`"local:snippets/u.yaml"`), want: stays},
		"state of a second VM":            {second("var.id"), state("u.yaml"), stays},
		"computed storage":                {text: second(`"${var.id}:snippets/v.yaml"`), want: goes},
		"same name on a computed storage": {text: second(`"${var.id}:snippets/u.yaml"`), want: stays},
		"VM that was not read":            {file + vmWithUserData("@file.u.id", ""), state("u.yaml"), stays},
		"another file of that VM":         {file + vmWithUserData("@file.u.id", ""), state("v.yaml"), goes},
		"another file":                    {text: second(`"local:snippets/v.yaml"`), want: goes},
		"another file in the state":       {second("var.id"), state("v.yaml"), goes},
	})
}

func TestClonesBehaveAsBeforeOrAreReported(t *testing.T) {
	const byName = "to do: clone: set clone_from to the VMID"
	checkAll(t, map[string]conversion{
		"VM by name": {text: block("proxmox_vm_qemu", "a", `clone = "base"`), want: []string{
			"!triggers_replace", "!replaces:", "differs: clone: every plan fails while several templates",
		}},
		"container by name":    {text: block("proxmox_lxc", "a", `clone = "base"`), want: []string{byName, "!clone_from ="}},
		"container by default": {text: block("proxmox_lxc", "a", "clone = var.a") + `variable "a" { default = "base" }`, want: []string{byName}},
		"container by state":   {block("proxmox_lxc", "a", "clone = var.a"), stateOf("telmate/proxmox", `proxmox_lxc.a {"clone": "base"}`), []string{byName}},
		"container by pattern": {text: block("proxmox_lxc", "a", `clone = "base-${var.a}"`), want: []string{byName}},
		"containers by state":  {block("proxmox_lxc", "a", "count = 2; clone = var.a[count.index]"), stateOf("telmate/proxmox", `proxmox_lxc.a {"clone": "a"}`, `proxmox_lxc.a {"clone": "b"}`), []string{byName}},
		"unset name or VMID": {text: block("proxmox_vm_qemu", "a", "clone = var.a; clone_id = var.b") + `variable "a" { default = "" }`, want: []string{
			`provider::proxmox::nullif(var.b, 0)), null)`, "!triggers_replace",
		}},
		"dependencies": {text: block("proxmox_lxc", "b", "") + block("proxmox_vm_qemu", "a", `clone = "base"; depends_on = [proxmox_lxc.b, terraform_data.c[0]]`), want: []string{
			"allow_missing = true depends_on = [terraform_data.c[0]] }",
		}},
		"container by VMID":  {text: block("proxmox_lxc", "a", `clone = "900"`), want: []string{`clone_from = "900"`, "!: clone:"}},
		"computed container": {text: block("proxmox_lxc", "a", "clone = var.a"), want: []string{"differs: clone: the plan fails unless"}},
		"removed setting": {text: block("@vm", "a", "clone { vm_id = 900 }; tags = var.a; bios = var.b"), want: []string{
			"differs: a setting that you remove", "differs: tags: a later change to []", `differs: bios: a later change to "seabios"`,
		}},
		"no clone": {text: block("@vm", "a", "tags = var.a"), want: []string{"!a setting that you remove", "!a later change"}},
	})
}

func TestOverriddenEndpointLeavesNothingToDo(t *testing.T) {
	t.Parallel()
	text := requiring("bpg/proxmox") + "provider \"proxmox\" { endpoint = var.a }\n" + `variable "a" { default = "https://a.test" }`
	for name, want := range map[string]string{"terraform.tfvars": "!to do", "a.auto.tfvars": "!to do", "a.tfvars": "to do: endpoint"} {
		expect(t, run(t, tree{"main.tf": text, name: `a = "https://a.test:8006"`}, options("")).report, want)
	}
}

func TestTextThatThePlanRejectsIsLeftToDo(t *testing.T) {
	t.Parallel()
	const (
		noID    = "to do: initialization.meta_data_file_id: the plan fails until you correct the text of local.u: there is no instance-id"
		unknown = "differs: initialization.meta_data_file_id: the plan fails unless"
		passes  = "!the plan fails"
	)
	for name, c := range map[string]struct{ kind, source, stored, want string }{
		"constant":           {"meta", `data = "a: b"`, "", noID},
		"computed values":    {"meta", `data = "a: ${var.b}\nb:\n - ${var.b}"`, "", noID},
		"computed line":      {"meta", `data = "a: b\n${var.b}"`, "", unknown},
		"computed id":        {"meta", `data = "instance-id: ${var.b}"`, "", passes},
		"object":             {"meta", `data = yamlencode({ a = var.a })`, "", noID},
		"object with an id":  {"meta", `data = jsonencode({ instance-id = var.a })`, "", passes},
		"empty default":      {"meta", `data = var.a`, "", unknown},
		"state":              {"meta", `data = var.a`, "a: b", noID},
		"state with an id":   {"meta", `data = var.a`, "instance-id: b", passes},
		"corrected since":    {"meta", `data = "instance-id: b"`, "a: b", passes},
		"source file":        {"meta", `path = "${path.module}/u.yaml"`, "", noID},
		"missing file":       {"meta", `path = "v.yaml"`, "", unknown},
		"template":           {"meta", `data = templatefile("u.yaml", { b = 1 })`, "", noID},
		"user data":          {"user", `data = "#cloud-config\na: [b"`, "", "it is not YAML"},
		"computed user data": {"user", `data = "#cloud-config\na: [b${var.b}"`, "", passes},
		"vendor data":        {"vendor", `data = file("u.yaml")`, "", "there is no header"},
		"network":            {"network", `data = "ethernets: {}"`, "", "there is no version"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source := "source_raw"
			if strings.HasPrefix(c.source, "path") {
				source = "source_file"
			}
			text := snippet("u", source+" { "+c.source+" }") + block("@vm", "a", "initialization { "+c.kind+"_data_file_id = @file.u.id }") + `variable "a" { default = "" }`
			state := stateOf("bpg/proxmox", `@file.u {"source_raw": [{"data": "`+c.stored+`"}]}`)
			expect(t, run(t, tree{"main.tf": text, "u.yaml": "a: ${b}\n"}, options(state)).report, c.want)
		})
	}
}

func TestTemplateWithoutVMIDNeedsTheState(t *testing.T) {
	text := block("@vm", "a", `name = "a"; node_name = "pve1"; template = true`)
	checkAll(t, map[string]conversion{
		"without": {text: text, want: []string{"is not known without -state"}},
		"with":    {text, stateOf("bpg/proxmox", `@vm.a {"id": "900", "vm_id": 900, "template": true}`), []string{`resource "proxmox_template" "a"`, "!stays with"}},
	})
}
