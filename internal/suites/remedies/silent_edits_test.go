package remedies

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The tests of this file are about edits that change nothing in Proxmox VE, which the plan has to say.

func TestTheRemovalOfAKeptSettingIsNamedOnce(t *testing.T) {
	t.Parallel()
	const warning = "keeps its value"
	zfs := subject{resource: "proxmox_storage", config: object{"name": "tank", "zfspool": object{"pool": "rpool/data"}}}
	dir := subject{resource: "proxmox_storage", config: object{"name": "files", "dir": object{"path": "/srv/files"}}}
	node := subject{resource: "proxmox_node_settings", config: object{"node": "pve1"}}
	for _, each := range []struct {
		subject
		id, path string
		value    any
		shown    string
	}{
		{vm, "20000", `network["net0"].mac_address`, "BC:24:11:00:00:07", "00:07"},
		{vm, "20000", "ha.state", "ignored", "ignored"},
		{template, "9100", "efi_disk.type", "2m", "2m"},
		{container, "20000", "hostname", "db", "db"},
		{zfs, "tank", "zfspool.block_size", "32k", "32k"},
		{dir, "files", "dir.snapshot_as_volume_chain", true, "true"},
		{node, "", "dns.search_domain", "example.org", "example.org"},
	} {
		t.Run(each.resource+"."+each.path, func(t *testing.T) {
			with, without, isQuiet := set(each.path, each.value), omit(each.path), do(isSettled, isNotTold(warning))
			story(t, each.subject, with, apply, isQuiet, without, planSays(warning, each.path, each.shown), updates, isQuiet, has(each.path, each.shown), with, isQuiet)
			if each.id != "" {
				story(t, each.subject, with, apply, imports(each.id), without, isNotTold(warning), applied("timeouts.read", "3m"), isQuiet)
			}
		})
	}
	story(t, zfs, applied("content", list{"images"}), omit("content"), set("zfspool.thin", true), planSays(warning), updates, isSettled, has("zfspool.thin", "true"))
	story(t, vm, applied("network.net1.bridge", "vmbr0"), omit("network"), isNotTold(warning))
	story(t, container, apply, omit("hostname"), ignore("hostname"), isSettled, ignore(), set("vmid", 20005), isNotTold(warning))
	story(t, template, applied("efi_disk.type", "4m"), omit("efi_disk.type"), isNotTold(warning), updates, isSettled)
}

func TestTheEndOfIgnoreChangesIsNoRemoval(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, template, container} {
		t.Run(s.resource, func(t *testing.T) {
			ignoredOnce := func(description string) action {
				return do(ignore("network"), applied("description", description), ignore(), isSettled, isNotTold("keeps its value"))
			}
			story(t, s, applied("network.net0.bridge", "vmbr0"), ignoredOnce("one"), omit("network.net0.bridge"), updates, ignoredOnce("two"))
		})
	}
}

// updates applies a plan that has to be an update in place.
func updates(u *user) {
	saved := u.plan()
	if u.must(u.finish(saved)); saved.Verb != protocol.Update {
		u.t.Errorf("the plan is a %s, want an update", saved.Verb)
	}
}

func TestUnpinningAnImportedWindowsVM(t *testing.T) {
	t.Parallel()
	const warning = "keeps its pinned machine version"
	imported := do(unmanagedVM(params{"vmid": 20000, "name": "web", "ostype": "win11", "machine": "pc-q35-9.2"}), omit("template"), imports("adopt:20000"))
	story(t, vm, imported, set("machine.type", "q35"), isNotTold(warning), apply, applied("on_boot", true), isNotTold(warning))
	follow(t, vm, []remedy{{
		warning,
		do(imported, applied("machine.type", "pc-q35-9.2"), set("machine.type", "q35"), isNotTold("Latest")),
		either(set("machine.type", "pc-q35-9.2"), set("machine.type", "pc-q35-10.0")),
	}})
}

func TestAWriteOnlyFileChangesWithoutItsVersion(t *testing.T) {
	t.Parallel()
	const warning = "changed without its version"
	iso := subject{resource: "proxmox_seed_iso", config: object{}}
	for prefix, s := range map[string]subject{"seed.": vm, "": iso} {
		for name, values := range map[string][2]any{
			"user_data_wo":      {"#cloud-config\npackages: [git]\n", "#cloud-config\npackages: [hidden]\n"},
			"vendor_data_wo":    {"#cloud-config\npackages: [git]\n", "#cloud-config\npackages: [hidden]\n"},
			"meta_data_wo":      {"instance-id: a\n", "instance-id: a\nlocal-hostname: hidden\n"},
			"network_config_wo": {"version: 2\nethernets: {eth0: {dhcp4: true}}\n", "version: 2\nethernets: {hidden: {dhcp4: true}}\n"},
			"files_wo":          {object{"a": "one"}, object{"a": "hidden"}},
		} {
			if prefix != "" && name != "user_data_wo" {
				continue
			}
			t.Run(prefix+name, func(t *testing.T) {
				at, isQuiet := prefix+name, do(isSettled, isNotTold(warning))
				story(t, s, applied(prefix+"storage", "seeds", at, values[0], at+"_version", 1, prefix+"password_wo", "first one", prefix+"password_wo_version", 1),
					set(prefix+"password_wo", "second one"), isQuiet,
					set(at, values[1]), planSays(warning, name+"_version"), isNotTold("hidden"), isSettled,
					ignore(at), isQuiet, set(at+"_version", 2), updates, ignore(), isQuiet,
					set(at, values[0], prefix+"storage", "local"), isNotTold(warning), updates, isQuiet)
			})
		}
	}
}

func TestASecretThatPVEShowsChangesWithoutItsVersion(t *testing.T) {
	t.Parallel()
	const warning = "differs from the one in Proxmox VE"
	for at, s := range map[string]subject{
		"openid.client_key_wo": {resource: "proxmox_realm", config: object{"name": "sso", "openid": object{"issuer_url": "https://id.example.com", "client_id": "pve"}}},
		"dns.data_wo":          {resource: "proxmox_acme_plugin", config: object{"name": "cloudflare", "dns": object{"api": "cf"}}},
	} {
		t.Run(at, func(t *testing.T) {
			story(t, s, applied(at, "KEY=one", at+"_version", 1), isNotTold(warning),
				set(at, "KEY=hidden"), planSays(warning, at+"_version"), isNotTold("hidden"), isSettled,
				set(at+"_version", 2), isNotTold(warning), updates, isNotTold(warning))
		})
	}
}
