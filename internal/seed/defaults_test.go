package seed_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/seed"
)

func TestOwnDataWinsOverDefaults(t *testing.T) {
	t.Parallel()
	const all = "updates manage_etc_hosts fqdn prefer_fqdn_over_hostname disable_root"
	const name = "fqdn prefer_fqdn_over_hostname "
	for data, omitted := range map[string]string{
		"#cloud-config\npackages: [git]\n":                          "",
		"#cloud-config\nupdates: {}\n":                              "updates ",
		"#!/bin/sh\nrm /etc/netplan/50-cloud-init.yaml\n":           "updates ",
		"#!/bin/sh\nrm /etc/ssh/sshd_config.d/50-cloud-init.conf\n": "",
		"#cloud-config\nmanage_etc_hosts: false\n":                  "manage_etc_hosts ",
		"#cloud-config\nwrite_files: [{path: /etc/hosts}]\n":        "manage_etc_hosts ",
		"#cloud-config\nhostname: own\n":                            name,
		"## template: jinja\n#cloud-config\nhostname: {{ a }}\n":    name,
		"#include\nhttps://example.test/data\n":                     name,
		"#cloud-config\ndisable_root: true\n":                       " disable_root",
	} {
		for _, files := range []seed.Files{{UserData: data, NetworkConfig: "version: 2"}, {VendorData: data, NetworkConfig: "version: 2"}} {
			text, err := seed.Defaults{HostName: "web", Domain: "example.test", User: "root"}.VendorData(files)
			must(t, err)
			if got, want := strings.Join(regexp.MustCompile(`(?m)^\w+`).FindAllString(text, -1), " "), strings.Replace(all, omitted, "", 1); got != want {
				t.Errorf("%q: the defaults are %s, want %s", data, got, want)
			}
			if why := seed.WhyNetworkStays(files, false); (why != "") != (omitted == "updates ") {
				t.Errorf("%q: the network stays because %q", data, why)
			}
		}
	}
}

func TestUndoneNetworkEdits(t *testing.T) {
	t.Parallel()
	for commands, want := range map[string]bool{
		`nmcli connection modify "cloud-init eth0" ipv4.method manual`: true,
		`[nmcli, con, mod, System eth0, ipv4.dns, 10.0.0.1]`:           true,
		`nmcli c del "$name"`:                                                 true,
		`rm -f /etc/netplan/*.yaml`:                                           true,
		`netplan set ethernets.eth0.mtu=1400`:                                 true,
		`nmcli connection add type vlan; nmcli connection modify vlan5`:       false,
		`nmcli connection modify eth0.100 ipv4.method manual`:                 false,
		`netplan set --origin-hint 90-mtu ethernets.eth0.mtu=1400`:            false,
		`mv /root/vlan /etc/sysconfig/network-scripts/ifcfg-vlan5`:            false,
		`sed -n /addresses/p /etc/netplan/*.yaml >/root/report`:               false,
		`rm /tmp/setup; chmod 600 /etc/netplan/*.yaml`:                        false,
		`# rm /etc/netplan/*`:                                                 false,
		`sed -i s/1500/1400/ /etc/netplan/*.yaml`:                             true,
		`sed -e 's/a/b/;s/c/d/' -i /etc/sysconfig/network-scripts/ifcfg-eth0`: true,
		`nmcli con mod ens18 ipv4.dns 10.0.0.1`:                               true,
		`echo MTU=1400 >>/etc/sysconfig/network-scripts/ifcfg-eth0`:           true,
		`echo VLAN=yes >/etc/sysconfig/network-scripts/ifcfg-eth0.5`:          false,
		`nmcli device status`:                                                 false,
		`cp /root/vlan.yaml /etc/netplan/60-vlan.yaml`:                        false,
		`chmod 600 /etc/netplan/*.yaml`:                                       false,
		`rm /etc/netplan/50-cloud-init.yaml; rm /etc/netplan/*`:               false,
	} {
		files := seed.Files{UserData: "#!/bin/sh\n" + commands}
		if got := seed.UndoneNetworkEdit(files); (got != "") != want {
			t.Errorf("%s: got %q", commands, got)
		}
		files.NetworkConfig = "network: {config: disabled}"
		if got := seed.UndoneNetworkEdit(files); got != "" {
			t.Errorf("%s: got %q, although the network is disabled", commands, got)
		}
	}
}

func TestLowerMACs(t *testing.T) {
	t.Parallel()
	const config = `{LAN: {match: {"macaddress": "%s"}}, mac_address: %[1]s, addresses: ["2001:DB:8:AA:BB:CC:DD:EE/64"]}`
	if got := seed.LowerMACs(fmt.Sprintf(config, "BC:24:11:AA:00:0F")); got != fmt.Sprintf(config, "bc:24:11:aa:00:0f") {
		t.Error(got)
	}
}

func TestValidVariantsAreAccepted(t *testing.T) {
	t.Parallel()
	for _, network := range []string{"config: disabled", "network: {config: disabled}", "{version: 2, config: disabled}"} {
		must(t, seed.CheckNetworkConfig(network))
		if warnings := seed.InspectNetworkConfig(network).Warnings; len(warnings) > 0 {
			t.Errorf("%s: %v", network, warnings)
		}
	}
	for data, want := range map[string]int{"#cloud-config for web\npackages: [git]\n": 0, "#cloud-config packages: [git]": 1} {
		must(t, seed.CheckVendorData(data))
		if warnings := seed.InspectUserData(data).Warnings; len(warnings) != want {
			t.Errorf("%q: got %v, want %d warnings", data, warnings, want)
		}
	}
}
