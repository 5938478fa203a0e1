package remedies

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const (
	restarted = `20000 "web" is restarted by this apply`
	resets    = "Removed settings get Proxmox VE's defaults: "
)

// announces checks that the plan has exactly the warnings whose summaries end with these words.
func announces(want ...string) action {
	return func(u *user) {
		u.t.Helper()
		said := u.plan().Planning
		u.must(said)
		for i, each := range said {
			if len(said) != len(want) || !strings.HasSuffix(each.Summary, want[i]) {
				u.t.Fatalf("want the warnings %q, got: %s", want, said)
			}
		}
		if len(said) < len(want) {
			u.t.Fatalf("want the warnings %q, got none", want)
		}
	}
}

// appliesQuietly checks that the apply adds no warning to those of its plan, and that the next plan is empty.
func appliesQuietly(u *user) {
	saved := u.plan()
	u.must(u.finish(saved))
	for _, each := range saved.Applying {
		if !saved.Planning.Contains(each.Summary) {
			u.t.Errorf("only the apply says: %s", each.Summary)
		}
	}
	isSettled(u)
}

func TestEachConsequenceHasItsOwnSummary(t *testing.T) {
	t.Parallel()
	running := do(applied("reboot", "auto", "network.net0.bridge", "vmbr0"), later)
	for _, test := range []struct {
		subject
		edit action
		want []string
	}{
		{vm, set("memory.mib", 4096), []string{restarted}},
		{container, set("console.tty_count", 4), []string{restarted}},
		{vm, set("node", "pve2"), nil},
		{vm, do(omit("node"), set("allowed_nodes", []any{"pve2"})), []string{"A VM is migrated live by this apply"}},
		{container, set("node", "pve2"), []string{`Container 20000 "web" is migrated with downtime by this apply`}},
		{vm, do(set("node", "pve2"), stopped), nil},
		{vm, do(stopped, set("stop.force", true)), []string{`VM 20000 "web" is shut down by this apply`}},
		{vm, set("network.net0.link_down", true), nil},
		{container, set("network.net0.link_down", true), nil},
		{container, do(set("node", "pve2"), stopped), nil},
		{vm, set("network.net0.vlan", 7), []string{`VM 20000 "web" is disconnected from a network by this apply`}},
		{container, set("network.net0.vlan", 7), nil},
		{vm, set("memory.mib", 4096, "network.net0.vlan", 7), []string{restarted}},
		{vm, set("memory.mib", 4096, "reboot", "never"), []string{"Changes are pending until the VM is rebooted"}},
		{vm, set("cloud_init.drive_storage", "local-zfs"), []string{restarted}},
		{vm, set("cloud_init.drive_storage", "local-zfs", "node", "pve2"), []string{`VM 20000 "web" is migrated with downtime by this apply`}},
		{container, set("root_volume.storage", "local-lvm"), []string{restarted}},
		// These are hot-plugged.
		{vm, set("disks.scsi1.size_gib", 1, "network.net1.bridge", "vmbr1", "network.net0.rate_mbps", 10), nil},
		{vm, set("cdrom.scsi4.volume_id", installer), nil},
		{vm, set("disks.scsi0.size_gib", 20), nil},
		{container, set("memory.mib", 1024, "cpu.cores", 2), nil},
	} {
		t.Run(test.resource, func(t *testing.T) {
			story(t, test.subject, running, test.edit, announces(test.want...), noRefresh, announces(test.want...), appliesQuietly, announces())
		})
	}
}

func TestAChangeThatInterruptsNoTrafficIsQuiet(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, applied("network.net1", object{"bridge": "vmbr0", "link_down": true}), later, set("network.net1.link_down", false), announces(), appliesQuietly)
	})
	story(t, container, applied("network.net0.ipv4.address", "10.0.0.5/24"), later, set("network.net0.ipv6.address", "2001:db8::5/64"), announces(), appliesQuietly)
}

func TestAnUnlistedOptionIsPendingBesideAListedOne(t *testing.T) {
	t.Parallel()
	story(t, vm, applied("disks.scsi0.size_gib", 10), later, set("disks.scsi0.serial", "sys"), planSays("reboot_required omits them"),
		set("disks.scsi0.ssd", true), planSays(`set reboot = "auto"`))
}

func TestAStoppedGuestHasNoConsequences(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, stopped, applied("reboot", "auto"), later, set("node", "pve2", "memory.mib", 4096, "network.net0.vlan", 7), announces(), appliesQuietly)
	})
}

func TestTheTPMStateMovesWithARestart(t *testing.T) {
	t.Parallel()
	story(t, vm, applied("tpm", object{"version": "v2.0", "storage": "local-lvm"}), later, set("tpm.storage", "local-zfs"), planSays(`reboot = "auto"`),
		set("reboot", "auto"), announces(restarted), appliesQuietly, has("devices.tpmstate0", "local-zfs:"), has("status", "running"))
}

func TestAPendingChangeAfterThePlanRestartsNothing(t *testing.T) {
	t.Parallel()
	story(t, vm, applied("reboot", "auto", "disks.scsi1", object{"size_gib": 1}), later, omit("disks"), func(u *user) {
		saved := u.plan()
		saved.Planning.WantContains(u.t, `VM 20000 "web" may be restarted`)
		configured(params{"cores": 3})(u)
		u.must(u.finish(saved))
	}, has("reboot_required", "cores"))
}

func TestTakingBackAPendingChangeOfCoresIsQuiet(t *testing.T) {
	t.Parallel()
	story(t, vm, applied("cpu.cores", 2), later, applied("cpu.cores", 4), set("cpu.cores", 2), announces(), appliesQuietly, has("reboot_required", "[]"))
}

func TestTakingBackAChangeOfCloudInitIsQuiet(t *testing.T) {
	t.Parallel()
	const runs, waits = "and creates new SSH host keys", "Changes are pending until the VM is rebooted"
	address := func(text string) object { return object{"net0": object{"ipv4": object{"address": text}}} }
	seeded := set("seed.storage", "seeds")
	for _, test := range []struct {
		first        action
		name         string
		booted, next any
	}{
		{do(), "cloud_init.user", "ops", "admin"},
		{do(), "cloud_init.interfaces", address("10.0.0.11/24"), address("10.0.0.12/24")},
		{do(), "name", "web", "www"},
		{seeded, "seed.user_data", "#cloud-config\npackages: [nginx]\n", "#cloud-config\npackages: [git]\n"},
		{seeded, "seed.interfaces", address("10.0.0.11/24"), address("10.0.0.12/24")},
	} {
		t.Run(test.name, func(t *testing.T) {
			edited := do(test.first, applied(test.name, test.booted), later, applied(test.name, test.next), later)
			story(t, vm, edited, set(test.name, test.booted), announces(), noRefresh, announces(), appliesQuietly, has("reboot_required", "[]"))
			story(t, vm, edited, set(test.name, test.booted, "reboot", "auto-cloud-init"), announces(), appliesQuietly, has("reboot_required", "[]"))
		})
	}
	story(t, vm, applied("cloud_init.dns.domain", "a.example"), later, applied("cloud_init.dns.domain", "b.example", "name", "www"), later,
		set("cloud_init.dns.domain", "a.example"), announces(waits, runs),
		apply, later, set("reboot", "auto", "memory.mib", 4096), planSays("cloud-init then also reads the pending change of name"))
	// The ID in the state is not the one that the guest has.
	story(t, vm, seeded, applied("seed.user_data", "#cloud-config\n"), later, applied("seed.user_data", "#cloud-config\npackages: [git]\n"), later,
		set("seed.user_data", "#cloud-config\npackages: [vim]\n"), planSays("/var/lib/cloud/data/instance-id"))
}

func TestAGuestInAnotherPowerStateIsNamed(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		follow(t, g.subject, []remedy{
			{
				"A guest stays stopped", do(applied("power", "running"), later, inPVE(http.MethodPost, "status/stop", nil), later),
				either(do(applied("enforce_power", true), has("status", "running")), do(applied("enforce_power", false), has("status", "stopped"))),
			},
			{
				"A guest keeps running", do(stopped, apply, inPVE(http.MethodPost, "status/start", nil), later),
				either(do(set("enforce_power", true), announces("is shut down by this apply"), apply, has("status", "stopped"))),
			},
		})
		story(t, g.subject, apply, later, inPVE(http.MethodPost, "status/stop", nil), later, announces())
	})
}

func TestTheFirstNetworkDeviceCanBeRemoved(t *testing.T) {
	t.Parallel()
	twoDevices := do(applied("network", object{"net0": object{"bridge": "vmbr0"}, "net1": object{"bridge": "vmbr1"}}), later)
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, twoDevices, omit("network.net0"), planSays("disconnected from a network"), appliesQuietly, func(u *user) {
			if device := u.managed.State.Get(u.t, "devices.net0"); device != nil {
				u.t.Errorf("net0 is still %v", device)
			}
		})
	})
	follow(t, vm, []remedy{{
		"remove net0 from cloud_init.interfaces", do(set("cloud_init.interfaces.net0.ipv4.method", "dhcp"), twoDevices, omit("network.net0")),
		either(omit("cloud_init.interfaces"), set("network.net0", object{})),
	}})
}

func TestADestroyRestoresTheMarker(t *testing.T) {
	t.Parallel()
	isGone := func(u *user) {
		if err := u.lab.Hand.Call(u.t.Context(), http.MethodGet, u.path+"/config", nil, nil); err == nil {
			u.t.Error("the guest still exists")
		}
	}
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, applied("restore_marker", true), later, unmarked, announces(), destroy, isGone)
		story(t, g.subject, applied("restore_marker", true), later, unmarked, replace, verbIs(protocol.Replace), replace, ends, has("marked", "true"))
		story(t, g.subject, apply, later, unmarked, remove, planSays("it has lost its marker"))
	})
}

func TestAnUpdateShowsItsGuestAndNoOtherVolume(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		subject
		size, device string
	}{{vm, "disks.scsi0.size_gib", "devices.scsi0"}, {container, "root_volume.size_gib", "devices.rootfs"}} {
		story(t, test.subject, applied(test.size, 20), set(test.size, 21), func(u *user) {
			saved := u.plan()
			saved.After.Want(u.t, object{"id": "20000", "name": "web"})
			if was, is := saved.Before.Get(u.t, test.device), saved.After.Get(u.t, test.device); is != strings.Replace(was.(string), "size=20G", "size=21G", 1) {
				u.t.Errorf("%v is planned as %v", was, is)
			}
		}, appliesQuietly, has(test.device, "size=21G"))
	}
}

func TestAnEndpointAndATokenGetOneError(t *testing.T) {
	t.Parallel()
	server := protocol.New(t, provider.New("test")())
	for want, nodes := range map[string][]string{`defaults = { node = "pve1", storage = `: {"pve1", "pve2"}, `defaults = { storage = `: {"pve1"}} {
		lab := server.StartLab(t, pvelab.Options{Nodes: nodes}, "full", nil)
		bare := object{"hostname": "dns", "template": osTemplate, "network": object{"net0": object{}}}
		said := slices.Concat(lab.Manage(t, container.resource).Save(t, protocol.Step{Config: bare}).Planning, lab.Manage(t, vm.resource).Save(t, protocol.Step{Config: vm.config}).Planning)
		said.Single(t, "vmid_range = { first = 20000, last = 20999 }", "template_range = { first = 9100, last = 9199 }", want, `bridge = "vmbr0"`)

		_, storage, _ := strings.Cut(said.String(), `storage = "`)
		storage, _, _ = strings.Cut(storage, `"`)
		defaults := object{"storage": storage, "bridge": "vmbr0"}
		if len(nodes) > 1 {
			defaults["node"] = "pve1"
		}
		u := &user{t: t, subject: subject{container.resource, container.path, bare}, lab: lab, managed: lab.Manage(t, container.resource)}
		do(provide("vmid_range", object{"first": 20000, "last": 20999}, "defaults", defaults), ends, has("node", "pve1"))(u)
	}
}
