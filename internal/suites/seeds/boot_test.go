package seeds

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/engine/seedconfig"
)

// mirror is the address with which the test's name servers respond.
const mirror = "192.0.2.80"

// TestBoot boots Debian with the seeds that the provider uploads, and asks the guest for their effect.
func TestBoot(t *testing.T) {
	t.Parallel()
	if os.Getenv(rootsVariable) == "" {
		t.Skip("boots real cloud-init in a container, which needs root: run .ci/full boot")
	}
	var used sync.Map
	var left atomic.Int32 // The scenarios that have not finished, also because -run leaves them out.
	attributes := seedconfig.Form{OfGuest: true}.Attributes()
	t.Cleanup(func() {
		for name, attribute := range attributes {
			if _, isUsed := used.Load(name); left.Load() == 0 && attribute.IsOptional() && !isUsed {
				t.Errorf("no guest boots with seed.%s: add it to a scenario", name)
			}
		}
	})
	every := []string{netplan12, netplan13, ifupdown12, ifupdown13, manager12, manager13}
	debian13, latest := []string{netplan13, ifupdown13, manager13}, []string{netplan13}
	for _, scenario := range []struct {
		name  string
		run   func(*testing.T, *guest)
		roots []string
	}{
		{"static", staticNetwork, every},
		{"routed", routedNetwork, every},
		{"mixed", mixedServers, every},
		{"beside", leaseBesideAddress, every},
		{"profiles", ownProfiles, []string{manager12, manager13}},
		{"theirs", networkOfTheUserData, every},
		{"added", addedInterfaces, every},
		{"removed", removedInterfaces, every},
		{"capitals", capitalsInMAC, every},
		{"upgraded", upgradedSeed, every},
		{"repaired", repairedSeed, []string{netplan12, manager13}},
		{"leased", leasedNetwork, debian13},
		{"released", releasedSeed, []string{netplan13, ifupdown13}},
		{"own", ownFiles, debian13},
		{"ipv6", automaticIPv6, latest},
		{"logins", changedLogins, latest},
		{"keys", changedKeys, []string{netplan12, netplan13}},
		{"keys-stored", storedKeys, []string{netplan12, netplan13}},
		{"keys-root", keysOfRoot, latest},
		{"yescrypt", hashedPassword, []string{netplan12, netplan13}},
		{"vendor", vendorUsers, latest},
		{"pinned", pinnedInstance, latest},
		{"secret", writeOnlyFiles, latest},
		{"iso", sharedImage, latest},
		{"ejected", ejectedSeed, every},
	} {
		for _, root := range scenario.roots {
			left.Add(1)
			t.Run(scenario.name+"/"+root, func(t *testing.T) {
				t.Parallel()
				scenario.run(t, newGuest(t, root, &used))
				left.Add(-1)
			})
		}
	}
}

// staticNetwork changes all of a network, and the name.
func staticNetwork(t *testing.T, g *guest) {
	g.apply(t, o{
		"seed.user_data": countsRuns, "seed.ssh_keys": []any{g.one}, "seed.dns": o{"servers": []any{"10.0.0.53"}, "domain": "example.test"},
		"seed.interfaces": o{"net0": o{"ipv4": static("10.0.0.11/24", "10.0.0.1"), "ipv6": static("2001:db8::11/64", "2001:db8::1")}},
	})
	g.boot(t, facts{
		"addresses": "10.0.0.11/24 2001:db8::11/64", "gateways": "10.0.0.1 2001:db8::1", "servers": "10.0.0.53", "search": "example.test",
		"lookup": mirror, "name": "web", "fqdn": "web.example.test", "logins": "debian:one", "runs": "user",
	})
	g.apply(t, o{
		"name": "www", "network": o{"net0": device("BC:24:11:00:00:03"), "net1": device(secondMAC)},
		"seed.dns": o{"servers": []any{"10.0.0.54", "2001:db8::2"}, "domain": "a.test b.test"},
		"seed.interfaces": o{
			"net0": o{"ipv4": static("10.0.0.12/24", "10.0.0.2"), "ipv6": static("2001:db8::12/64", "2001:db8::2")},
			"net1": o{"ipv4": o{"address": "10.1.0.12/24"}},
		},
	})
	g.boot(t, facts{
		"addresses": "10.0.0.12/24 10.1.0.12/24 2001:db8::12/64", "gateways": "10.0.0.2 2001:db8::2", "servers": "10.0.0.54 2001:db8::2",
		"search": "a.test b.test", "devices": "eth0:1500 eth1:1500", "name": "www", "fqdn": "www.a.test", "runs": "user",
	})
}

// routedNetwork is a rented server: gateways outside the subnet, the node's resolver, and root.
func routedNetwork(t *testing.T, g *guest) {
	g.apply(t, o{
		"seed.user": "root", "seed.ssh_keys": []any{g.one}, "seed.host_name": "db.example.test", "seed.slot": "ide0", "seed.replace_on_change": true,
		"seed.interfaces": o{"net0": o{"ipv4": static("203.0.113.7/32", "198.51.100.1"), "ipv6": static("2001:db8:7::7/128", "2001:db8::1")}},
	})
	g.boot(t, facts{
		"addresses": "2001:db8:7::7/128 203.0.113.7/32", "gateways": "198.51.100.1 2001:db8::1", "servers": "10.0.0.54", "search": "node.test",
		"lookup": mirror, "name": "db", "fqdn": "db.example.test", "logins": "root:one",
	})
	g.apply(t, o{"seed.interfaces": o{"net0": o{"ipv4": o{"method": "dhcp"}}}})
	g.boot(t, facts{"addresses": "10.0.0.100/24", "gateways": "10.0.0.1", "servers": "10.0.0.1", "logins": "root:one"})
}

// leasedNetwork changes the MAC address of a guest without interfaces, and follows the warning.
func leasedNetwork(t *testing.T, g *guest) {
	g.apply(t, o{"seed.user_data": countsRuns})
	g.boot(t, facts{"addresses": "10.0.0.100/24", "fqdn": "web"})
	g.apply(t, o{"network": o{"net0": device(secondMAC)}}, networkLost, "boot the guest twice")
	g.apply(t, o{"seed.interfaces": o{"net0": o{"ipv4": o{"method": "dhcp"}}}, "seed.dns": o{"servers": []any{"10.0.0.53"}}}, secondBoot)
	g.boot(t, facts{})
	servers := "10.0.0.1 10.0.0.53"
	if g.uses("ifupdown") {
		servers = "10.0.0.1" // The guide names this limit. cloud-init has no format that works for all.
	}
	g.boot(t, facts{"addresses": "10.0.0.100/24", "gateways": "10.0.0.1", "servers": servers, "runs": "user"})
}

// automaticIPv6 has a router that offers both SLAAC and DHCPv6.
func automaticIPv6(t *testing.T, g *guest) {
	g.write(t, "advertise", "")
	const automatic = " 2001:db8::100/128 2001:db8::be24:11ff:fe00:1/64"
	for method, address := range map[string]string{"auto": "10.0.0.11/24", "dhcp": "10.0.0.12/24"} {
		g.apply(t, o{"seed.interfaces": o{"net0": o{"ipv4": static(address, "10.0.0.1"), "ipv6": o{"method": method}}}})
		g.boot(t, facts{"addresses": address + automatic})
	}
}

// releasedSeed follows the guide on upgrading with a guest that was first booted with a seed in the oldest format.
func releasedSeed(t *testing.T, g *guest) {
	g.adoptReleased(t, g.one)
	g.boot(t, facts{"addresses": "10.0.0.11/24", "servers": "", "fqdn": "", "logins": "", "runs": "user"})
	g.apply(t, o{"seed.interfaces": onNet0("10.0.0.12")}, rebuilt, maybeSecondBoot)
	g.boot(t, facts{"addresses": "10.0.0.11/24"})
	g.boot(t, facts{"addresses": "10.0.0.12/24", "gateways": "10.0.0.1", "lookup": mirror, "fqdn": "web", "logins": "", "runs": "user"})
	g.apply(t, o{"seed.user_data": countsRuns + "# Root logs in.\n"}, newInstance)
	g.boot(t, facts{"logins": "root:one", "runs": "user user"})
}

func ownNetwork(address string, mtu int) o {
	return o{"version": 1, "config": []any{o{
		"type": "physical", "name": "lan", "mac_address": strings.ToLower(firstMAC), "mtu": mtu, "subnets": []any{o{"type": "static", "address": address}},
	}}}
}

// ownFiles gives each file of the seed.
func ownFiles(t *testing.T, g *guest) {
	var packed bytes.Buffer
	writer := gzip.NewWriter(&packed)
	_, err := writer.Write([]byte(countsRuns))
	protocol.Must(t, err)
	protocol.Must(t, writer.Close())
	g.apply(t, o{
		"seed.user_data_base64": base64.StdEncoding.EncodeToString(packed.Bytes()), "seed.vendor_data": "#!/bin/sh\necho vendor >>/var/runs\n",
		"seed.meta_data": "instance-id: one\nlocal-hostname: own\n", "seed.network_config": ownNetwork("10.0.0.11/24", 1400),
	})
	g.boot(t, facts{"addresses": "10.0.0.11/24", "devices": "lan:1400", "instance": "one", "fqdn": "own", "runs": "vendor user"})
	g.apply(t, o{"seed.network_config": ownNetwork("10.0.0.12/24", 1300)})
	g.boot(t, facts{"addresses": "10.0.0.12/24", "devices": "lan:1300", "runs": "vendor user"})
}

// writeOnlyFiles gives each file in its write-only form, and then a new id in the meta data.
func writeOnlyFiles(t *testing.T, g *guest) {
	g.apply(t, o{
		"seed.user_data_wo": strings.Replace(countsRuns, "\n", " for the web servers\n", 1), "seed.user_data_wo_version": 1,
		"seed.vendor_data_wo": "## template: jinja\n#cloud-config\nfqdn: {{ v1.instance_id }}.vendor.test\n", "seed.vendor_data_wo_version": 1,
		"seed.meta_data_wo": "instance-id: one\n", "seed.meta_data_wo_version": 1,
		"seed.network_config_wo": o{"network": o{"config": "disabled"}}, "seed.network_config_wo_version": 1,
	})
	g.boot(t, facts{"addresses": "", "fqdn": "one.vendor.test", "runs": "user"})
	g.apply(t, o{
		"seed.meta_data_wo": "instance-id: two\n", "seed.meta_data_wo_version": 2,
		"seed.network_config_wo": ownNetwork("10.0.0.11/24", 1400), "seed.network_config_wo_version": 2,
	}, newInstance)
	g.boot(t, facts{"addresses": "10.0.0.11/24", "instance": "two", "runs": "user user"})
}

// userDataOfGuide returns the user data in a section of the guide.
func userDataOfGuide(t *testing.T, section string) string {
	t.Helper()
	guide, err := os.ReadFile("../../../templates/guides/seeds.md")
	protocol.Must(t, err)
	found := regexp.MustCompile("(?s)# " + section + ".*?```yaml\n(.*?)```").FindSubmatch(guide)
	if found == nil {
		t.Fatalf("the guide has no user data under %q", section)
	}
	return string(found[1])
}

// ejectedSeed follows the guide for clusters without shared storage, with an image whose cloud-init also runs
// without a seed. The guest then enables cloud-init again, and gets what the plan would have warned of.
func ejectedSeed(t *testing.T, g *guest) {
	const fallsBack = "  - { path: /etc/cloud/cloud.cfg.d/99_user.cfg, content: 'datasource_list: [NoCloud, None]' }\n"
	g.apply(t, o{
		"seed.user_data": userDataOfGuide(t, "Clusters without shared storage") + fallsBack + strings.TrimPrefix(countsRuns, "#cloud-config\n"),
		"seed.user":      "ops", "seed.ssh_keys": []any{g.one}, "seed.interfaces": onNet0("10.0.0.11"),
	})
	g.boot(t, facts{"addresses": "10.0.0.11/24", "logins": "ops:one", "runs": "user"})
	g.apply(t, o{"seed": nil})
	g.write(t, "test/typed", "rm /etc/cloud/cloud-init.disabled")
	g.boot(t, facts{
		"addresses": "10.0.0.11/24", "gateways": "10.0.0.1", "lookup": mirror, "name": "web", "logins": "ops:one", "runs": "user", "typed": "done",
	})
	if got := g.ask(t, facts{}); got["hostkey"] == g.hostKey {
		t.Error("the host key stays without the file too")
	}
}

// changedLogins replaces the key, the password and the user, and then removes the key from both users.
func changedLogins(t *testing.T, g *guest) {
	g.apply(t, o{"seed.user": "ops", "seed.ssh_keys": []any{g.one}, "seed.password_wo": "first", "seed.password_wo_version": 1})
	g.boot(t, facts{"logins": "ops:one", "passwords": "ops:first"})
	g.apply(t, o{"seed.ssh_keys": []any{g.two}, "seed.password_wo": "second", "seed.password_wo_version": 2}, newInstance)
	g.boot(t, facts{"logins": "ops:two", "passwords": "ops:second"})
	g.apply(t, o{"seed.user": "ann"}, newInstance, userStays)
	g.boot(t, facts{"logins": "ann:two ops:two", "passwords": "ann:second ops:second"})
	g.apply(t, o{"seed.ssh_keys": []any{g.one}})
	g.boot(t, facts{"logins": "ann:one"})
}

// hashedPassword gives the default user, and then another, a hash of the kind that mkpasswd prints.
func hashedPassword(t *testing.T, g *guest) {
	g.apply(t, o{"seed.ssh_keys": []any{g.one + " work: laptop"}, "seed.password_wo": yescryptOfFirst, "seed.password_wo_version": 1})
	g.boot(t, facts{"logins": "debian:one", "passwords": "debian:first"})
	g.apply(t, o{"seed.user": "ops"}, newInstance, userStays)
	g.boot(t, facts{"passwords": "debian:first ops:first"})
}

// vendorUsers lists users in the vendor data, first without the default one.
func vendorUsers(t *testing.T, g *guest) {
	g.apply(t, o{"seed.ssh_keys": []any{g.one}, "seed.vendor_data": "#cloud-config\nusers: [{name: monitor}]\n"}, loginLost)
	g.boot(t, facts{"logins": ""})
	g.apply(t, o{"seed.vendor_data": "#cloud-config\nusers: [default, {name: monitor}]\n"}, newInstance)
	g.boot(t, facts{"logins": "debian:one"})
}

// pinnedInstance has a constant instance id, and data of its own that overrides the provider's settings.
func pinnedInstance(t *testing.T, g *guest) {
	g.apply(t, o{
		"seed.instance_id": "one", "seed.ssh_keys": []any{g.one}, "seed.password_wo": "first", "seed.password_wo_version": 1,
		"seed.user_data": countsRuns + "hostname: own.user.test\n", "seed.vendor_data": "#cloud-config\nupdates: {network: {when: [boot-new-instance]}}\n",
		"seed.interfaces": onNet0("10.0.0.11"), "seed.dns": o{"domain": "example.test"},
	})
	g.boot(t, facts{"name": "own", "fqdn": "own.user.test", "servers": "10.0.0.54", "search": "example.test"})
	g.apply(t, o{
		"seed.ssh_keys": []any{g.one, g.two}, "seed.password_wo": "second", "seed.password_wo_version": 2, "seed.interfaces": onNet0("10.0.0.12"),
	}, loginLost, networkLost)
	g.boot(t, facts{"addresses": "10.0.0.11/24", "logins": "debian:one debian:two", "passwords": "debian:first", "runs": "user"})
	g.apply(t, o{"seed.instance_id": "two"}, newInstance)
	g.boot(t, facts{"addresses": "10.0.0.12/24", "logins": "debian:one debian:two", "passwords": "debian:second", "runs": "user user"})
}

// sharedImage adds a key to a proxmox_seed_iso.
func sharedImage(t *testing.T, g *guest) {
	image := g.lab.Manage(t, "proxmox_seed_iso")
	insert := func(keys []any, warnings ...string) {
		g.expect(t, run(t, image, o{
			"storage": "seeds", "user_data": countsRuns, "ssh_keys": keys,
			"interfaces": o{"lan": o{"mac_address": firstMAC, "ipv4": static("10.0.0.11/24", "10.0.0.1")}},
		}), warnings...)
		g.apply(t, o{"seed": nil, "cdrom": o{"ide2": o{"volume_id": image.State["volume_id"]}}})
	}
	insert([]any{g.one})
	g.boot(t, facts{"addresses": "10.0.0.11/24", "devices": "lan:1500", "lookup": mirror, "name": "image", "runs": "user"})
	insert([]any{g.one, g.two})
	g.boot(t, facts{"logins": "debian:one debian:two", "runs": "user"})
}
