package remedies

import (
	"encoding/base64"
	"net/http"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

func addressIn(attribute, address string) action {
	return set(attribute+".interfaces.net0.ipv4.address", address)
}

func TestANewNetworkWithAPendingAddress(t *testing.T) {
	t.Parallel()
	const cutOff = "cut off there until it is rebooted"
	otherVLAN, restarts := set("network.net0.vlan", 30), set("reboot", "auto-cloud-init")
	isBrief, isChosen := do(planSays("for a moment"), isNotTold(cutOff)), set("reboot", "never")
	for attribute, needs := range map[string]action{"cloud_init": do(), "seed": set("seed.storage", "seeds")} {
		t.Run(attribute, func(t *testing.T) {
			first := do(needs, addressIn(attribute, "10.20.0.10/24"), set("reboot", "auto", "wait_for", "addresses", "network.net0", object{"bridge": "vmbr0", "vlan": 20}))
			otherAddress := addressIn(attribute, "10.30.0.10/24")
			story(t, vm, first, apply, otherVLAN, isBrief, set(attribute+".user", "ann"), isBrief,
				otherAddress, isChosen, planSays(cutOff, `reboot = "auto-cloud-init"`), restarts, isNotTold(cutOff), ends, has("ipv4_address", "10.30.0.10"))
			story(t, vm, first, apply, otherAddress, isNotTold(cutOff), set("network.net0.firewall", true), isNotTold(cutOff),
				set("network.net0.bridge", "vmbr1", "network.net0.vlan", 0), isChosen, planSays(cutOff), apply, first, isBrief)
		})
	}
	story(t, vm, addressIn("cloud_init", "10.20.0.10/24"), apply, addressIn("cloud_init", "10.30.0.10/24"), apply, otherVLAN, isChosen, planSays(cutOff))
}

func TestALoginWithoutAnAddress(t *testing.T) {
	t.Parallel()
	const noAddress = "has a login, but no address"
	login, dhcp := set("cloud_init.user", "ops"), set("cloud_init.interfaces.net0.ipv4.method", "dhcp")
	fromImage := do(omit("template"), set("storage", "local-lvm", "disks.scsi0.import_from", cloudImage))
	story(t, vm, set("cloud_init.upgrade", false), isNotTold(noAddress), login, planSays(noAddress), dhcp, isNotTold(noAddress), ends)
	story(t, vm, fromImage, login, isNotTold(noAddress), set("network.net0.bridge", "vmbr0"), planSays(noAddress), apply, set("memory.mib", 1024), isNotTold(noAddress))
	story(t, vm, inPVE(http.MethodPut, "/nodes/pve1/qemu/9000/config", params{"ipconfig0": "ip=dhcp"}), login, isNotTold(noAddress))
	story(t, vm, set("seed", object{"storage": "seeds", "user": "ops"}), isNotTold(noAddress))
}

func TestARemovedSeed(t *testing.T) {
	t.Parallel()
	const (
		nextBoot = "Without its seed"
		disables = "#cloud-config\nwrite_files: [{path: /etc/cloud/cloud-init.disabled, defer: true}]\n"
	)
	seeded := set("seed.storage", "local", "wait_for", "cloud-init")
	story(t, vm, seeded, apply, omit("seed"), planSays(nextBoot, "Clusters without shared storage"),
		set("cloud_init.user", "ops"), isNotTold(nextBoot))
	story(t, vm, seeded, applied("seed.user_data", disables), omit("seed"), isNotTold(nextBoot),
		ends, applied("power", "stopped"), set("power", "running"), ends)
	compressed := base64.StdEncoding.EncodeToString(gzipped(t, []byte(disables)))
	story(t, vm, seeded, applied("seed.user_data_base64", compressed), omit("seed"), isNotTold(nextBoot))
	story(t, vm, seeded, applied("os_type", "win11", "wait_for", "agent"), omit("seed"), isNotTold(nextBoot))
	// The VM has not booted with the user data that disables cloud-init.
	story(t, vm, seeded, apply, applied("seed.user_data", disables), omit("seed"), planSays(nextBoot))
	story(t, vm, func(u *user) {
		shared := u.another(subject{"proxmox_seed_iso", "", object{"storage": "local", "user": "ops"}})
		applied("cdrom.ide0.volume_id", shared.managed.State["volume_id"])(u)
	}, unknown(`cdrom["ide0"].volume_id`), isNotTold(nextBoot), set("cdrom.ide0.volume_id", "none"), planSays(nextBoot))
	story(t, vm, seeded, set("storage", "shared-nfs", "ha", object{}), planSays("the seed is missing", "Clusters without shared storage"))
}

func TestARemovedSeedOfTalosOrIgnition(t *testing.T) {
	t.Parallel()
	const nextBoot = "Without its seed"
	for _, userData := range []string{"version: v1alpha1\nmachine:\n  type: worker\n", `{"ignition": {"version": "3.4.0"}}`} {
		seeded := set("seed.storage", "local", "seed.user_data", userData)
		story(t, vm, seeded, apply, omit("seed"), isNotTold(nextBoot), ends)
		story(t, vm, seeded, addressIn("seed", "10.20.0.10/24"), apply, omit("seed"), planSays(nextBoot))
	}
}

func TestATimeoutNamesAnOldCPU(t *testing.T) {
	t.Parallel()
	const silent, unfinished = "QEMU guest agent is not running", "Agent error: failed to open file '/run/cloud-init/result.json' (mode: 'r'): No such file or directory"
	for _, test := range []struct {
		edit     action
		response string
		isNamed  bool
	}{
		{set("cpu.type", "kvm64"), silent, true},
		{set("cpu.type", "kvm64", "on_wait_timeout", "fail"), silent, true},
		{do(), silent, false},
		{set("cpu.type", "kvm64"), unfinished, false},
	} {
		story(t, vm, omit("template"), set("storage", "local-lvm", "disks.scsi0.import_from", cloudImage, "agent.enabled", true),
			set("wait_for", "cloud-init", "cloud_init.user", "admin", "timeouts.create", "2m"), test.edit, func(u *user) {
				u.lab.InjectFault(u.t, pvelab.Fault{Path: ".*/agent/file-read", Status: http.StatusInternalServerError, Text: test.response, Times: -1})
				said := u.finish(u.plan())
				if !said.Contains("timed out") || said.Contains("do not boot on the CPU type kvm64") != test.isNamed {
					u.t.Errorf("want a timeout that names the CPU: %t, got %s", test.isNamed, said)
				}
			})
	}
}
