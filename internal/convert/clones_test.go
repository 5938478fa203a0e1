package convert_test

import (
	"strings"
	"testing"
)

func guestState(typ, attributes string) string {
	if attributes == "" {
		return ""
	}
	return `{"version": 4, "resources": [{"mode": "managed", "type": "` + typ + `", "name": "a", "instances": [{"attributes": {"id": "100", ` + attributes + `}}]}]}`
}

// TestDefaultsOfClones checks that a default is written out unless the state contradicts it, and is then reported.
func TestDefaultsOfClones(t *testing.T) {
	t.Parallel()
	const (
		vm, clone = "proxmox_virtual_environment_vm", "clone { vm_id = 9000 }; "
		twoDisks  = `"disk": [{"interface": "scsi0", "backup": true}, {"interface": "scsi1", "backup": false}]`
	)
	for name, c := range map[string]struct {
		typ, body, state string
		text, report     []string
	}{
		"no clone": {vm, `disk {}; network_device {}`, "", []string{"!backup", "!firewall"}, []string{"!reset them"}},
		"computed slot": {
			vm, clone + `disk { interface = var.x }`, "", []string{"backup = true", "iothread = false", "ssd = false"}, []string{"disks (aio, read_only, serial, wwn)."},
		},
		"other bus":       {vm, clone + `disk { interface = "virtio0" }`, "", []string{"!ssd"}, []string{"disks (aio, read_only, serial)"}},
		"set option":      {vm, clone + `network_device { mtu = 9000 }`, "", nil, []string{"network (queues, rate_mbps, trunks)"}},
		"optional option": {vm, clone + `network_device { mtu = var.x }`, "", nil, []string{"network (mtu, "}},
		"other disk":      {vm, clone + `disk { interface = "scsi0" }`, twoDisks, []string{"backup = true"}, []string{"!aio, backup"}},
		"drifted disk":    {vm, clone + `disk { interface = "scsi1" }`, twoDisks, []string{"!backup"}, []string{"disks (aio, backup, "}},
		"any drifted disk": {
			vm, clone + `dynamic "disk" {; for_each = var.x; content { interface = disk.value }; }`, twoDisks, []string{"!backup", "replicate = true"}, []string{"disks (aio, backup, "},
		},
		"drifted network device": {
			vm, clone + `network_device {}`, `"network_device": [{"firewall": true, "vlan_id": 7, "model": "virtio"}]`,
			[]string{"!firewall", "!vlan", `model = "virtio"`},
			[]string{"network (firewall, mtu, queues, rate_mbps, trunks, vlan)"},
		},
		"no tag in the state":   {"proxmox_vm_qemu", `clone_id = 9000; network { bridge = "b" }`, `"network": [{"tag": -1}]`, []string{"vlan = 0"}, nil},
		"drifted CPU":           {"proxmox_vm_qemu", `clone_id = 9000; cpu { cores = 2 }`, `"cpu": [{"sockets": 2}]`, []string{"!sockets"}, []string{"hidden, sockets)"}},
		"object beside the CPU": {"proxmox_vm_qemu", `for_each = { a = 1 }; clone_id = 9000`, "", []string{"sockets = 1"}, []string{"!no counterpart"}},
		"unread protection":     {"proxmox_virtual_environment_container", clone, `"protection": false`, []string{"!protection"}, []string{"reset them: protection"}},
		"computed tag":          {"proxmox_lxc", `clone = 9000; network { name = "eth0" }`, "", []string{"!vlan"}, []string{"trunks, vlan)"}},
		"ROM of a new VM":       {vm, `hostpci {; device = "hostpci0"; mapping = "gpu"; }`, "", []string{"rombar = false"}, nil},
		"ROM of a clone":        {vm, clone + `hostpci {; device = "hostpci0"; mapping = "gpu"; }`, "", []string{"rombar = false"}, []string{"!rombar"}},
		"inherited OS type":     {"proxmox_vm_qemu", `clone_id = 9000`, "", []string{"!os_type"}, []string{"!os_type"}},
		"replicated mount":      {"proxmox_lxc_guest", `mount { slot = "mp0" }`, "", []string{"replicate = true"}, nil},
		"serial ports":          {vm, clone + `serial_device {}`, "", []string{`drop_inherited = ["serial"]`}, nil},
		"container":             {"proxmox_lxc_guest", `clone { id = 9000 }`, "", []string{`drop_inherited = ["network"]`}, []string{"reset them: cpu, dns, features"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out := run(t, tree{"main.tf": "variable \"x\" { default = null }\n" + block(c.typ, "a", c.body)}, options(guestState(c.typ, c.state)))
			expect(t, out.files["main.tf"], c.text...)
			expect(t, out.report, c.report...)
		})
	}
}

// TestSeedOfAClone checks which settings of the template are left to do.
func TestSeedOfAClone(t *testing.T) {
	t.Parallel()
	const (
		vm      = "proxmox_virtual_environment_vm"
		vendor  = "vendor_data_file_id = @file.f.id; "
		account = `user_account {; username = "ops"; keys = ["k"]; }; `
		dns     = `dns { servers = ["10.0.0.1"] }`
		stored  = `"initialization": [{"dns": [{"servers": ["10.0.0.1"], "domain": ""}], "user_account": [{"username": "ops", "keys": ["k"], "password": "`
	)
	for name, c := range map[string]struct{ body, state, want string }{
		"nothing configured":      {vendor, "", "user, ssh_keys, password_wo, dns.servers, dns.domain"},
		"blocks not in the state": {vendor, `"initialization": [{"dns": [], "user_account": []}]`, "user, ssh_keys, password_wo, dns.servers, dns.domain"},
		"user data":               {"user_data_file_id = @file.f.id", "", "dns.servers, dns.domain"},
		"user and network data":   {"user_data_file_id = @file.f.id; network_data_file_id = @file.f.id", "", ""},
		"partly configured":       {vendor + account + dns, "", "password_wo, dns.domain"},
		"unset in the state":      {vendor + account + dns, stored + `"}]}]`, ""},
		"password in the state":   {vendor + account + dns, stored + `**********"}]}]`, "password_wo"},
		"keys that may be empty":  {vendor + `user_account {; username = "ops"; password = "p"; keys = var.keys; }; ` + dns, "", "ssh_keys, dns.domain"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := "variable \"keys\" { default = [] }\n" + block("@file", "f", `content_type = "snippets"; datastore_id = "local"; source_raw { data = file("a") }`)
			const toDo = "these attributes of seed:"
			want := "!" + toDo
			if c.want != "" {
				want = toDo + " " + c.want + " |"
			}
			out := run(t, tree{"main.tf": file + block(vm, "a", "clone { vm_id = 9000 }; initialization {; "+c.body+"; }")}, options(guestState(vm, c.state)))
			expect(t, strings.ReplaceAll(out.report, "\n", " | "), want)
			expect(t, run(t, tree{"main.tf": file + block(vm, "a", "initialization {; "+c.body+"; }")}, options("")).report, "!"+toDo)
		})
	}
}
