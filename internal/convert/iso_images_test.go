package convert_test

import "testing"

func TestImageInISOIsFollowedThroughModules(t *testing.T) {
	t.Parallel()
	const (
		toDo  = "to do: disk.file_id: a new disk is imported only from the content type import"
		disks = `[{ id = module.images.ids["a"] }]`
	)
	for name, c := range map[string]struct{ fallback, given, disks, want string }{
		"default":            {"iso", "", disks, toDo},
		"argument":           {"import", `content = "iso"`, disks, toDo},
		"unknown":            {"import", "content = var.required", disks, toDo},
		"through a function": {"iso", "", "flatten([" + disks + "])", toDo},
		"text":               {"import", "", `[{ id = "${var.required}:iso/a.img" }]`, toDo},
		"import":             {"import", "", disks, "!to do"},
		"overridden":         {"iso", `content = "import"`, disks, "!to do"},
		"beside the disk":    {"iso", "", `[{ id = "local:import/a.raw", cd = module.images.ids["a"] }]`, "!to do"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := run(t, tree{
				"main.tf": requiring("bpg/proxmox") + "variable \"required\" {}\n" + calling("images", "./images", c.given) + calling("vm", "./vm", "disks = "+c.disks),
				"images/main.tf": `variable "content" { default = "` + c.fallback + "\" }\n" + output("ids", "{ for k, f in @download_file.a : k => f.id }") +
					block("@download_file", "a", `for_each = var.urls; node_name = "pve1"; datastore_id = "local"; content_type = var.content; url = each.value`),
				"vm/main.tf": "variable \"disks\" {}\n" +
					block("@vm", "a", `vm_id = 100; dynamic "disk" {; for_each = var.disks; content {; interface = "scsi${disk.key}"; file_id = disk.value["id"]; }; }`),
			}, options(""))
			expect(t, got.report, c.want)
		})
	}
}

func TestStateShowsWhatAnImageIs(t *testing.T) {
	const raw, qcow2, iso = `@download_file.a {"url": "a.raw.gz"}`, `@download_file.a {"url": "a.img"}`, `@download_file.a {"url": "a.iso"}`
	image := block("@download_file", "a", `for_each = var.urls; node_name = "pve1"; datastore_id = "local"; content_type = "iso"; url = each.value`)
	direct := image + block("@vm", "a", `vm_id = 100; disk { file_id = @download_file.a["a"].id }`)
	passedOn := image + bpgText("locals { image = @download_file.a[\"a\"].id }\n") + block("@vm", "a", `vm_id = 100; disk { file_id = local.image }`)
	left := []string{`content = "iso"`, "to do: disk.file_id"}
	checkAll(t, map[string]conversion{
		"raw":                 {direct, stateOf("bpg/proxmox", raw), []string{`}.raw"`, "!qcow2"}},
		"passed on":           {passedOn, stateOf("bpg/proxmox", qcow2), []string{`content = "import"`, `}.qcow2"`, "!to do: disk"}},
		"installer passed on": {passedOn, stateOf("bpg/proxmox", iso), left},
		"beside an installer": {direct, stateOf("bpg/proxmox", qcow2, iso), left},
		"two formats":         {direct, stateOf("bpg/proxmox", qcow2, raw), left},
	})
}

func TestStateShowsThatAnotherConfigurationsImageIsInISO(t *testing.T) {
	const remote = `vm_id = 100; disk {; interface = "scsi0"; file_id = data.terraform_remote_state.a.outputs.image; }`
	stored := func(file string) string {
		return `@vm.a {"id": "100", "disk": [{"interface": "scsi0", "file_id": "` + file + `"}]}`
	}
	inISO, toDo := stateOf("bpg/proxmox", stored("local:iso/a.img")), []string{"to do: disk.file_id", `disks["scsi0"].import_from,`}
	checkAll(t, map[string]conversion{
		"iso":           {block("@vm", "a", remote), inISO, toDo},
		"computed slot": {block("@vm", "a", `vm_id = 100; disk {; interface = lower(local.slot); file_id = local.image; }`), inISO, toDo},
		"import":        {block("@vm", "a", remote), stateOf("bpg/proxmox", stored("local:import/a.raw")), []string{"!to do"}},
		"ignored":       {block("@vm", "a", remote+"; lifecycle { ignore_changes = [disk[0].file_id] }"), inISO, []string{"!to do"}},
		"downloaded again": {
			block("@download_file", "a", `content_type = "iso"; url = "a.img"`) + block("@vm", "a", `vm_id = 100; disk {; interface = "scsi0"; file_id = @download_file.a.id; }`),
			stateOf("bpg/proxmox", stored("local:iso/a.img"), `@download_file.a {"id": "local:iso/a.img", "url": "a.img"}`),
			[]string{"!to do: disk"},
		},
	})
}
