package vm

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
)

const uid = "0b9a9d5c-5f0e-4c0f-8f55-2f1d6b1c7a10"

// documentOf returns a resource as Terraform would pass it.
func documentOf(t *testing.T, values o) settings.Document {
	t.Helper()
	object, ok := resourceSchema(t).Schema.Type().(types.ObjectType)
	if !ok {
		t.Fatal("the schema's type is not an object")
	}
	d := settings.Document{Types: object.AttrTypes}
	if values != nil {
		d.Values = value(t, object, values).(types.Object).Attributes()
	}
	return d
}

// configured110 returns the configuration of guest 110 as the gate reads it.
func configured110(values map[string]string) *guestconfig.Config {
	current := maps.Clone(values)
	description, err := records.JoinDescription(current["description"], records.Marker{UID: uid, VMID: 110})
	if err != nil {
		panic(err)
	}
	current["description"] = description
	return &guestconfig.Config{Node: "pve1", VMID: 110, Current: current}
}

// applying returns the apply for VM 110 of a plan that equals its configuration.
func applying(config, state settings.Document, applied settings.Applied) *vmApply {
	decided := guests.Decision{Applied: vmmodel.Kind.Table.ConfiguredPaths(config), Removed: maps.Clone(applied)}
	maps.DeleteFunc(decided.Removed, func(at string, _ bool) bool { return decided.Applied[at] })
	return newApply(guestapply.New(&guestapply.Shared{
		Job:   &guestapply.Job{Kind: vmmodel.Kind, Managed: config, Plan: config, State: state, Decided: decided, Applied: applied, WasConfigured: len(applied) > 0},
		Guest: proxmox.Guest{VMID: 110, UID: uid},
	}))
}

func TestUpdateSendsChangedKeysOnly(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		config  o
		applied settings.Applied
		state   o
		first   bool
		set     map[string]string
		remove  []string
	}{
		"no change": {
			config: o{
				"name": "web", "cpu": o{"cores": 2, "type": "host"}, "memory": o{"mib": 2048}, "tags": []string{"b", "a"}, "description": "words\n",
				"disks":      o{"scsi0": o{"size_gib": 3.5, "discard": true, "backup": true}},
				"network":    o{"net0": o{"bridge": "vmbr0", "mac_address": "bc:24:11:00:00:01", "vlan": 20, "model": "virtio", "link_down": false}},
				"cloud_init": o{"user": "ops", "upgrade": true, "interfaces": o{"net0": o{"ipv4": o{"address": "10.0.0.5/24", "gateway": "10.0.0.1"}}}},
			},
			applied: paths(`disks["scsi0"].backup`, `network["net0"].link_down`, "cloud_init.upgrade"),
			set:     map[string]string{},
		},
		"a newly configured default is not written": {
			config: o{"name": "web", "cpu": o{"sockets": 1}, "tablet": true, "network": o{"net0": o{"link_down": false}}},
			set:    map[string]string{},
		},
		"scalars": {
			config: o{"name": "new", "cpu": o{"cores": 4, "sockets": 1}, "tags": []string{"x"}, "on_boot": false},
			set:    map[string]string{"name": "new", "cores": "4", "tags": "x", "onboot": "0"},
		},
		"changing a property keeps the key's other properties": {
			config: o{
				"name": "web", "cpu": o{"type": "x86-64-v2-AES"}, "agent": o{"enabled": false},
				"disks": o{"scsi0": o{"discard": false, "ssd": true}}, "network": o{"net0": o{"bridge": "vmbr1", "firewall": false, "model": "e1000"}},
			},
			set: map[string]string{
				"cpu": "x86-64-v2-AES,flags=+aes", "agent": "enabled=0,fstrim_cloned_disks=1",
				"scsi0": "local-lvm:vm-110-disk-0,discard=ignore,iothread=1,size=3584M,ssd=1",
				"net0":  "e1000=BC:24:11:00:00:01,bridge=vmbr1,firewall=0,tag=20",
			},
		},
		"removed settings are deleted, inherited ones are kept": {
			config:  o{"name": "web"},
			applied: paths("cpu.cores", "cpu.type", "tags", "description", "agent.enabled", `network["net0"].vlan`, "network", `network["net0"]`, "cloud_init.user", "cloud_init.password_wo"),
			set:     map[string]string{"cpu": "kvm64,flags=+aes", "agent": "enabled=0,fstrim_cloned_disks=1", "description": "terraform-proxmox-uid=" + uid + "/110"},
			remove:  []string{"cipassword", "ciuser", "cores", "net0", "tags"},
		},
		"empty values are deleted": {
			config: o{"name": "web", "tags": []string{}, "description": "", "cloud_init": o{"ssh_keys": []string{}}},
			set:    map[string]string{"description": "terraform-proxmox-uid=" + uid + "/110"},
			remove: []string{"sshkeys", "tags"},
		},
		"new devices": {
			config: o{
				"name": "web", "disks": o{"scsi0": o{}, "virtio1": o{"size_gib": 1.5, "discard": true, "backup": false}},
				"network": o{"net0": o{}, "net1": o{"bridge": "vmbr2", "vlan": 7}, "net2": o{"model": "e1000"}},
			},
			set: map[string]string{"virtio1": "local-lvm:1.5,iothread=1,discard=on,backup=0", "net1": "virtio,bridge=vmbr2,tag=7", "net2": "e1000,bridge=vmbr9"},
		},
		"removed slots": {
			config:  o{"name": "web", "disks": o{"scsi0": o{}}},
			state:   o{"name": "web", "disks": o{"scsi0": o{}, "scsi1": o{"on_removal": "detach"}}},
			applied: paths("disks", `disks["scsi0"]`, `disks["scsi1"]`, `disks["scsi1"].size_gib`),
			set:     map[string]string{},
			remove:  []string{"scsi1"},
		},
		"another method for an address": {
			config: o{"name": "web", "cloud_init": o{"interfaces": o{"net0": o{"ipv4": o{"method": "dhcp"}}, "net1": o{"ipv6": o{"address": "2001:db8::5/64"}}}}},
			set:    map[string]string{"ipconfig0": "ip=dhcp,ip6=auto", "ipconfig1": "ip6=2001:db8::5/64"},
		},
		"SSH keys are percent-encoded": {
			config: o{"name": "web", "cloud_init": o{"ssh_keys": []string{"ssh-ed25519 AA+/= me@x\n"}, "dns": o{"servers": []string{"10.0.0.9"}, "domain": "example.com"}}},
			set:    map[string]string{"sshkeys": "ssh-ed25519%20AA%2B%2F%3D%20me%40x", "nameserver": "10.0.0.9", "searchdomain": "example.com"},
		},
		"a password is set when the guest is created": {
			config: o{"name": "web", "cloud_init": o{"password_wo": "secret", "password_wo_version": 1}}, first: true,
			set: map[string]string{"cipassword": "secret", "description": "words\n\nterraform-proxmox-uid=" + uid + "/110 creating"},
		},
		"a password is set when its version changes": {
			config:  o{"name": "web", "cloud_init": o{"password_wo": "secret", "password_wo_version": 2}},
			state:   o{"name": "web", "cloud_init": o{"password_wo_version": 1}},
			applied: paths("cloud_init.password_wo"),
			set:     map[string]string{"cipassword": "secret"},
		},
		"a password is not set while its version is unchanged": {
			config:  o{"name": "web", "cloud_init": o{"password_wo": "secret", "password_wo_version": 1}},
			state:   o{"name": "web", "cloud_init": o{"password_wo_version": 1}},
			applied: paths("cloud_init.password_wo"),
			set:     map[string]string{},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := applying(documentOf(t, test.config), documentOf(t, test.state), test.applied)
			a.Defaults, a.Unprovisioned = tfbase.Defaults{Bridge: "vmbr9"}, test.first
			update, err := a.compare(configured110(guest))
			must(t, err)
			if diff := cmp.Diff(test.set, update.Set); diff != "" {
				t.Errorf("set: %s", diff)
			}
			slices.Sort(update.Delete)
			if diff := cmp.Diff(test.remove, update.Delete); diff != "" {
				t.Errorf("delete: %s", diff)
			}
		})
	}
}

// A pending change counts as the current value, and is not written again.
func TestUpdateSkipsPendingChanges(t *testing.T) {
	t.Parallel()
	config := configured110(guest)
	config.Pending = map[string]string{"cores": "4"}
	config.PendingDelete = []string{"tags"}
	given := documentOf(t, o{"name": "web", "cpu": o{"cores": 4}, "tags": []string{}})
	a := applying(given, documentOf(t, nil), nil)
	update, err := a.compare(config)
	must(t, err)
	if len(update.Set) > 0 || len(update.Delete) > 0 {
		t.Errorf("the update sets %v and deletes %v, want no change", update.Set, update.Delete)
	}
}

// A guest that has not been started yet keeps "creating" in its marker. Only the very last call
// removes it.
func TestUpdateKeepsTheMarkerOfACreation(t *testing.T) {
	t.Parallel()
	config := configured110(guest)
	config.Current["description"] += " creating"
	for description, want := range map[string]string{"words": "", "others": "others\n\nterraform-proxmox-uid=" + uid + "/110 creating"} {
		given := documentOf(t, o{"name": "web", "description": description})
		a := applying(given, documentOf(t, nil), nil)
		a.Unprovisioned = true
		update, err := a.compare(config)
		must(t, err)
		if got := update.Set["description"]; got != want {
			t.Errorf("description is %q, want %q", got, want)
		}
	}
}

func TestUpdateAddsTheCloudInitDrive(t *testing.T) {
	t.Parallel()
	values := maps.Clone(guest)
	values["ide2"] = "local:iso/debian.iso,media=cdrom,size=600M"
	given := documentOf(t, o{"name": "web", "cloud_init": o{"user": "ops"}})
	a := applying(given, documentOf(t, nil), nil)
	update, err := a.compare(configured110(values))
	must(t, err)
	if got := update.Set["ide0"]; got != "local-lvm:cloudinit" {
		t.Errorf("the update sets %v, want ide0=local-lvm:cloudinit", update.Set)
	}
}

// Disks grow only to a configured size.
func TestSizesReturnsOnlyConfiguredSizes(t *testing.T) {
	t.Parallel()
	config := documentOf(t, o{"name": "web", "disks": o{"scsi0": o{"size_gib": 20}, "scsi1": o{"discard": true}}})
	plan := documentOf(t, o{"name": "web", "disks": o{"scsi0": o{"size_gib": 20}, "scsi1": o{"size_gib": 4, "discard": true}}})
	a := newApply(guestapply.New(&guestapply.Shared{Job: &guestapply.Job{Kind: vmmodel.Kind, Managed: config, Plan: plan}}))
	sizes := a.sizes()
	if len(sizes) != 1 || settings.BytesOf(sizes["scsi0"]) != 20<<30 {
		t.Errorf("sizes are %v, want only scsi0 with 20 GiB", sizes)
	}
}

func TestAppliedPaths(t *testing.T) {
	t.Parallel()
	given := documentOf(t, o{
		"name": "web", "cpu": o{"cores": 2}, "disks": o{"scsi0": o{"size_gib": 1, "on_removal": "detach"}},
		"cloud_init": o{"password_wo": "x", "dns": o{"domain": "a"}, "interfaces": o{"net0": o{"ipv4": o{"method": "dhcp"}}}},
	})
	var got []string
	vmsettings.Table.Walk(path.Empty(), given.Object(), func(p path.Path) { got = append(got, p.String()) })
	slices.Sort(got)
	want := []string{
		"cloud_init.dns.domain", `cloud_init.interfaces["net0"]`, `cloud_init.interfaces["net0"].ipv4.method`, "cloud_init.password_wo",
		"cpu.cores", `disks["scsi0"]`, `disks["scsi0"].size_gib`, "name",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
