package convert_test

import "testing"

func TestEndpointKeepsItsMeaning(t *testing.T) {
	bpg := func(value string) string {
		return requiring("bpg/proxmox") + "provider \"proxmox\" { endpoint = " + value + " }\n"
	}
	telmate := func(value string) string {
		return requiring("telmate/proxmox") + "provider \"proxmox\" { pm_api_url = " + value + " }\n"
	}
	const computed, left = "differs: endpoint: the value is computed", "to do: endpoint: an endpoint without a port"
	checkAll(t, map[string]conversion{
		"no port":             {text: bpg(`"https://a.test/"`), want: []string{`"https://a.test:443/"`, "!to do", "!differs"}},
		"IPv6":                {text: bpg(`"https://[fd00::1]"`), want: []string{`"https://[fd00::1]:443"`}},
		"port":                {text: bpg(`"https://a.test:8006/api2/json"`), want: []string{`"https://a.test:8006/api2/json"`}},
		"ignored path":        {text: bpg(`"https://a.test:8006/pve"`), want: []string{`"https://a.test:8006/"`}},
		"prefix":              {text: telmate(`"https://a.test/pve/api2/json"`), want: []string{`"https://a.test:443/pve/api2/json"`}},
		"without TLS":         {text: telmate(`"http://a.test/api2/json"`), want: []string{"to do: pm_api_url: this provider connects only with TLS"}},
		"variable":            {text: bpg("var.a") + "variable \"a\" {}\n", want: []string{computed, "!to do"}},
		"computed host":       {text: bpg(`"https://${var.a}/"`), want: []string{computed}},
		"written port":        {text: bpg(`"https://${var.a}:8006/"`), want: []string{"!differs", "!to do"}},
		"default has no port": {text: bpg("var.a") + `variable "a" { default = "https://a.test" }`, want: []string{left}},
		"default has a path":  {text: bpg("var.a") + `variable "a" { default = "https://a.test:8006/a" }`, want: []string{left, "Remove any path"}},
		"environment":         {text: block("proxmox_lxc", "a", "vmid = 100"), want: []string{"add :443"}},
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
		"no VM":                     {text: file, want: stays},
		"output":                    {text: file + output("o", "@file.u.id"), want: stays},
		"variable":                  {text: file + vmWithUserData("var.id", ""), want: stays},
		"variable of a second VM":   {text: second("var.id"), want: stays},
		"text of a second VM":       {text: second(`"local:snippets/u.yaml"`), want: stays},
		"state of a second VM":      {second("var.id"), state("u.yaml"), stays},
		"another file":              {text: second(`"local:snippets/v.yaml"`), want: goes},
		"another file in the state": {second("var.id"), state("v.yaml"), goes},
	})
}

func TestClonesBehaveAsBeforeOrAreReported(t *testing.T) {
	const byName = "to do: clone: set clone_from to the VMID"
	checkAll(t, map[string]conversion{
		"VM by name": {text: block("proxmox_vm_qemu", "a", `clone = "base"`), want: []string{
			`triggers_replace = "base"`, "ignore_changes = [ template,", "!replaces:", "differs: clone: every plan fails while several templates",
		}},
		"container by name":    {text: block("proxmox_lxc", "a", `clone = "base"`), want: []string{byName, "!clone_from ="}},
		"container by default": {text: block("proxmox_lxc", "a", "clone = var.a") + `variable "a" { default = "base" }`, want: []string{byName}},
		"container by state":   {block("proxmox_lxc", "a", "clone = var.a"), stateOf("telmate/proxmox", `proxmox_lxc.a {"clone": "base"}`), []string{byName}},
		"container by VMID":    {text: block("proxmox_lxc", "a", `clone = "900"`), want: []string{`clone_from = "900"`, "!: clone:"}},
		"computed container":   {text: block("proxmox_lxc", "a", "clone = var.a"), want: []string{"differs: clone: the plan fails unless"}},
		"removed setting": {text: block("@vm", "a", "clone { vm_id = 900 }; tags = var.a; bios = var.b"), want: []string{
			"differs: a setting that you remove", "differs: tags: a later change to []", `differs: bios: a later change to "seabios"`,
		}},
		"no clone": {text: block("@vm", "a", "tags = var.a"), want: []string{"!a setting that you remove", "!a later change"}},
	})
}
