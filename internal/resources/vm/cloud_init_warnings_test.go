package vm_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestMisreadLoginIsReportedOnlyWhenItIsWritten(t *testing.T) {
	t.Parallel()
	const keys, hash = "would install none of the SSH keys", "would take the hash for the password"
	base := config(block{"cloud_init": block{
		"ssh_keys": []any{vmKey(1) + ": laptop"}, "password_wo": "$6$salt$hash", "password_wo_version": 1,
	}})
	const yescrypt = "$y$j9T$salt$hash"
	d := newDevice(t, "9.2")
	d.checkEdits(t, base, []checkedEdit{
		{name: "Windows", edit: block{"os_type": "win11"}, omits: keys},
		{name: "a snippet has the user data", edit: block{"cloud_init.custom.user": "local:snippets/user.yaml"}, omits: keys},
		{name: "a newer hash", edit: block{"cloud_init.password_wo": yescrypt}, rejects: hash},
		{name: "a plain password", edit: block{"cloud_init.password_wo": "example"}, warns: keys, omits: hash},
	})
	mustRun(t, d.Resource, base).Planning.WantContains(t, keys)
	d.checkEdits(t, base.With(t, "cloud_init.password_wo", yescrypt).With(t, "on_ssh_key_removal", "warn"), []checkedEdit{
		{name: "another key", edit: block{"cloud_init.ssh_keys": []any{vmKey(2) + ": laptop"}}, warns: keys, omits: hash},
		{name: "a key without a colon", edit: block{"cloud_init.ssh_keys": []any{vmKey(2)}}, omits: keys},
		{name: "another password", edit: block{"cloud_init.password_wo_version": 2}, rejects: hash, omits: keys},
	})
}

func TestRemovedDriveSlotWarnsOnlyIfTheDriveStays(t *testing.T) {
	t.Parallel()
	const stays = "To move it, set cloud_init.drive_slot"
	d := newDevice(t, "9.2")
	d.template(t, 9002, byhand.Params{"scsi0": "local-lvm:1", "ide0": "local-lvm:cloudinit"})
	base := config(block{"template": 9002})
	mustRun(t, d.Resource, base.With(t, "cloud_init.drive_slot", "ide0"))
	d.checkEdits(t, base, []checkedEdit{
		{name: "the drive stays", warns: stays},
		{name: "the slot is still configured", edit: block{"cloud_init.drive_slot": "ide0", "cpu.cores": 2}, omits: stays},
		{name: "a replacement", edit: block{"vmid": 20001, "replace": "auto"}, omits: stays},
		{name: "cloud_init is unknown", edit: block{"cloud_init": protocol.Unknown}, omits: stays},
		{name: "a seed displaces it", edit: block{"seed": block{"storage": "seeds", "user_data": script}}, omits: stays},
		{name: "a CD-ROM drive displaces it", edit: block{"cdrom.ide0.volume_id": "none"}, omits: stays},
		{name: "it is dropped", edit: block{"drop_inherited": []any{"ide0"}}, omits: stays},
	})
	d.byHand(t, byhand.Params{"delete": "ide0"})
	d.checkEdits(t, base, []checkedEdit{{name: "it is gone", edit: block{"cpu.cores": 2}, omits: stays}})
}

func TestFirstSeedWarnsOfTheKeysThatTheDriveInstalled(t *testing.T) {
	t.Parallel()
	const stays = "A removed SSH key stays valid"
	d := newCheckedVM(t, config(block{"cloud_init": block{"ssh_keys": []any{vmKey(1)}}}))
	base, other := seeded(nil, nil), block{"seed.ssh_keys": []any{vmKey(2)}}
	d.checkEdits(t, base, []checkedEdit{
		{name: "another key", edit: other, rejects: "A removed SSH key would still log in"},
		{name: "an accepted removal", edit: block{"seed.ssh_keys": []any{vmKey(2)}, "on_ssh_key_removal": "warn"}, warns: stays},
		{name: "the same key", edit: block{"seed.ssh_keys": []any{vmKey(1)}}, omits: stays},
		{name: "the user data may have the key", omits: stays},
	})
}

func TestSeedWarnsOfAFormerMACOnlyIfItIsKnownToChange(t *testing.T) {
	t.Parallel()
	const mac, former = "BC:24:11:00:00:01", "The seed names a former MAC address"
	network := "version: 2\nethernets:\n  eth0:\n    match: {macaddress: '" + strings.ToLower(mac) + "'}\n    dhcp4: true\n"
	base := seeded(block{"network_config": network}, block{"network": block{"net0": block{"mac_address": mac}}})
	newCheckedVM(t, base).checkEdits(t, base, []checkedEdit{
		{name: "another address", edit: block{"network.net0.mac_address": "BC:24:11:00:00:02"}, warns: former},
		{name: "an unknown address", edit: block{"network.net0.mac_address": protocol.Unknown}, omits: former},
	})
}

func TestNewBridgeCutsOffAVMUntilItReadsItsNetworkConfig(t *testing.T) {
	t.Parallel()
	const cutOff = "net0 changes its network at once, but its address only at the next boot"
	const network = "version: 2\nethernets:\n  eth0:\n    dhcp4: true\n"
	for name, test := range map[string]struct{ seed, edit block }{
		"network_config":    {block{"network_config": network}, block{"seed.network_config": network + "    dhcp6: true\n"}},
		"network_config_wo": {block{"network_config_wo": network, "network_config_wo_version": 1}, block{"seed.network_config_wo_version": 2}},
	} {
		base := seeded(test.seed, block{"power": nil, "reboot": "never"})
		newCheckedVM(t, base).checkEdits(t, base.With(t, "network.net0.bridge", "vmbr1"), []checkedEdit{
			{name: name + " changes", edit: test.edit, warns: cutOff},
			{name: name + " stays", warns: "interrupts its traffic for a moment", omits: cutOff},
		})
	}
}

func TestNewPasswordRebootsForCloudInit(t *testing.T) {
	t.Parallel()
	const reboots = "is restarted by this apply"
	base := config(block{"power": nil, "reboot": "auto-cloud-init", "cloud_init": block{"password_wo": "example", "password_wo_version": 1}})
	newCheckedVM(t, base).checkEdits(t, base, []checkedEdit{
		{name: "another version", edit: block{"cloud_init.password_wo_version": 2}, warns: reboots},
		{name: "the same version", edit: block{"description": "edited"}, omits: reboots},
	})
}

func TestRemovingAPasswordThatIsGoneKeepsTheInstance(t *testing.T) {
	t.Parallel()
	const newInstance = "The instance id changes"
	d := newCheckedVM(t, config(block{"cloud_init": block{"user": "ops", "password_wo": "example", "password_wo_version": 1}}))
	removed := config(block{"cloud_init": block{"user": "ops"}})
	d.checkEdits(t, removed, []checkedEdit{{name: "the VM has it", warns: newInstance}})
	d.byHand(t, byhand.Params{"delete": "cipassword"})
	d.checkEdits(t, removed, []checkedEdit{{name: "it is gone", omits: newInstance}})
}

func TestRenameChangesOnlyASeedWithoutAHostName(t *testing.T) {
	t.Parallel()
	const pending = "Changes are pending"
	edit := block{"name": "renamed", "seed.storage": "shared-nfs"} // The image is written again in both cases.
	unnamed := seeded(nil, block{"power": nil})
	named := unnamed.With(t, "seed.host_name", "fixed")
	newCheckedVM(t, unnamed).checkEdits(t, unnamed, []checkedEdit{{name: "without a host name", edit: edit, warns: pending}})
	newCheckedVM(t, named).checkEdits(t, named, []checkedEdit{{name: "with a host name", edit: edit, omits: pending}})
}

func TestOnlyTheBootedValuesUndoPendingCloudInitChanges(t *testing.T) {
	t.Parallel()
	const newInstance = "as a new machine"
	booted := config(block{"power": nil, "cloud_init": block{"user": "ops"}})
	d := newCheckedVM(t, booted)
	mustRun(t, d.Resource, booted.With(t, "cloud_init.user", "admin"))
	d.checkEdits(t, booted, []checkedEdit{
		{name: "all is as at the boot", omits: newInstance},
		{name: "a password is added", edit: block{"cloud_init.password_wo": "example", "cloud_init.password_wo_version": 1}, warns: newInstance},
		{name: "another MAC address", edit: block{"network.net0.mac_address": "BC:24:11:00:00:02"}, warns: newInstance},
		{name: "unknown keys", edit: block{"cloud_init.ssh_keys": protocol.Unknown}, warns: newInstance},
		{name: "an unknown name", edit: block{"name": protocol.Unknown}, warns: newInstance},
	})
}

// TestInstanceIDFollowsWhatTheDriveGenerates rests on Proxmox VE's instance id, which is a digest of the user data and the
// network configuration, unless a snippet has the meta data.
func TestInstanceIDFollowsWhatTheDriveGenerates(t *testing.T) {
	t.Parallel()
	edits := []struct {
		path  string
		value any
		// hiddenBy is the snippet that replaces the only file with this value.
		hiddenBy string
	}{
		{"name", "renamed", "user"},
		{"cloud_init.user", "admin", "user"},
		{"cloud_init.password_wo_version", 2, "user"},
		{"cloud_init.dns.domain", "example.com", ""},
		{"cloud_init.interfaces", staticInterface("10.0.0.6"), "network"},
		{"network.net0.mac_address", "BC:24:11:00:00:02", "network"},
	}
	login := block{"user": "ops", "password_wo": "example", "password_wo_version": 1, "interfaces": staticInterface("10.0.0.5")}
	for _, snippet := range []string{"user", "network", "meta"} {
		base := config(block{"cloud_init": login}).With(t, "cloud_init.custom."+snippet, "local:snippets/"+snippet+".yaml")
		d := newCheckedVM(t, base)
		for _, each := range edits {
			checked := checkedEdit{name: each.path + " with a " + snippet + " snippet", edit: block{each.path: each.value}}
			if snippet == "meta" || snippet == each.hiddenBy {
				checked.omits = "as a new machine"
			} else {
				checked.warns = "The instance id changes"
			}
			d.checkEdits(t, base, []checkedEdit{checked})
		}
	}
}

func TestNextBootOfTheOwnDriveIsDescribed(t *testing.T) {
	t.Parallel()
	const changes, mayChange, upgrades = "The instance id changes", "cannot compare the instance ids", "also upgrades all packages"
	base := config(block{"cloud_init": block{"user": "ops"}, "reinstall": block{"trigger": "1"}})
	newCheckedVM(t, base).checkEdits(t, base, []checkedEdit{
		{name: "another name", edit: block{"name": "renamed"}, warns: upgrades},
		{name: "no upgrade", edit: block{"cloud_init.upgrade": false}, warns: changes, omits: upgrades},
		{name: "Windows", edit: block{"name": "renamed", "os_type": "win11"}, warns: changes, omits: upgrades},
		{name: "a user snippet", edit: block{"cloud_init.custom.user": "local:snippets/user.yaml"}, warns: changes, omits: upgrades},
		{name: "a network snippet", edit: block{"cloud_init.custom.network": "local:snippets/network.yaml"}, warns: changes},
		{name: "a meta snippet", edit: block{"cloud_init.custom.meta": "local:snippets/meta.yaml"}, warns: mayChange},
		{name: "unknown snippets", edit: block{"cloud_init.custom": protocol.Unknown}, warns: mayChange},
		{name: "a reinstall", edit: block{"name": "renamed", "reinstall.trigger": "2"}, omits: changes},
		{name: "a replacement", edit: block{"name": "renamed", "vmid": 20001, "replace": "auto"}, omits: changes},
	})
}
