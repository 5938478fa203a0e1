package seeds

import (
	"encoding/base64"
	"testing"
)

// mixedServers has a name server of each IP version, and an address of only one.
func mixedServers(t *testing.T, g *guest) {
	g.apply(t, mixed)
	g.boot(t, facts{"addresses": "10.0.0.11/24", "lookup": mirror})
}

// leaseBesideAddress has name servers of both IP versions, and a static address of only one.
func leaseBesideAddress(t *testing.T, g *guest) {
	g.apply(t, o{"seed.dns": mixed["seed.dns"], "seed.interfaces": o{"net0": o{"ipv4": o{"method": "dhcp"}, "ipv6": static("2001:db8::11/64", "2001:db8::1")}}})
	g.boot(t, facts{"addresses": "10.0.0.100/24 2001:db8::11/64", "servers": "10.0.0.1 10.0.0.53 2001:db8::2"})
}

// ownProfiles adds interfaces for a second device, and later for the first, whose profile the administrator has edited.
// The profile of a third device is a copy.
func ownProfiles(t *testing.T, g *guest) {
	const thirdMAC = "BC:24:11:00:00:03"
	g.write(t, "test/typed", `cd /etc/NetworkManager/system-connections
sed -e 's/ens18/ens20/; s/^mac-address=.*/mac-address=`+thirdMAC+`/; s/^uuid=.*/uuid=0b5c1a52-7c1e-4d0a-9f57-3f1f0c6f1e20/' \
	-e '0,/^method=.*/s//method=manual\naddress1=10.2.0.31\/24/' cloud-init-ens18.nmconnection >cloud-init-ens20.nmconnection
chmod 600 cloud-init-ens20.nmconnection
`+g.ownAddress())
	g.apply(t, o{`network["net1"]`: device(secondMAC), `network["net2"]`: device(thirdMAC)})
	g.boot(t, facts{"typed": "done"})
	second := o{"ipv4": o{"address": "10.1.0.11/24"}}
	g.apply(t, o{"seed.interfaces": o{"net1": second}, "seed.instance_id": "two"}, newInstance)
	g.boot(t, facts{"addresses": "10.0.0.31/24 10.1.0.11/24 10.2.0.31/24"})
	g.apply(t, o{"seed.interfaces": onNet0("10.0.0.11").With(t, "net1", second)})
	g.boot(t, facts{"addresses": "10.0.0.11/24 10.1.0.11/24 10.2.0.31/24"})
}

// ownAddress returns a script with which an administrator gives the guest 10.0.0.31, without naming cloud-init's file.
func (g *guest) ownAddress() string {
	switch {
	case g.uses("netplan"):
		return `rm -f /etc/netplan/*.yaml
echo 'network: {version: 2, ethernets: {ens18: {addresses: [10.0.0.31/24]}}}' >/etc/netplan/own.yaml
`
	case g.uses("ifupdown"):
		return `rm -f /etc/network/interfaces.d/*
printf 'auto ens18\niface ens18 inet static\n address 10.0.0.31/24\n' >/etc/network/interfaces.d/own
`
	}
	return `nmcli connection modify "cloud-init ens18" ipv4.method manual ipv4.addresses 10.0.0.31/24` + "\n"
}

// networkOfTheUserData has a seed without a network, whose user data sets one up.
func networkOfTheUserData(t *testing.T, g *guest) {
	g.apply(t, o{"seed.user_data_base64": base64.StdEncoding.EncodeToString([]byte("#!/bin/sh\n" + g.ownAddress()))})
	g.boot(t, facts{})
	g.boot(t, facts{"addresses": "10.0.0.31/24", "gateways": ""})
}

// addedInterfaces gives a guest its first interfaces.
func addedInterfaces(t *testing.T, g *guest) {
	g.apply(t, o{"seed.user_data": countsRuns})
	g.boot(t, facts{"addresses": "10.0.0.100/24"})
	g.apply(t, o{"seed.interfaces": onNet0("10.0.0.11")}, secondBoot)
	g.boot(t, facts{})
	g.boot(t, facts{"addresses": "10.0.0.11/24", "gateways": "10.0.0.1", "runs": "user"})
}

// removedInterfaces removes one interface, and then renames the other.
func removedInterfaces(t *testing.T, g *guest) {
	g.apply(t, o{`network["net1"]`: device(secondMAC), "seed.interfaces": onNet0("10.0.0.11").With(t, "net1", o{"ipv4": o{"address": "10.1.0.11/24"}})})
	g.boot(t, facts{"addresses": "10.0.0.11/24 10.1.0.11/24"})
	g.apply(t, o{"seed.interfaces": onNet0("10.0.0.11")})
	g.boot(t, facts{"addresses": "10.0.0.11/24", "holders": "eth0"})
	g.apply(t, o{"seed.interfaces": onNet0("10.0.0.12").With(t, "net0.name", "ens18")})
	g.boot(t, facts{"addresses": "10.0.0.12/24", "holders": "ens18", "lookup": mirror})
}

// capitalsInMAC writes a MAC address as Proxmox VE does.
func capitalsInMAC(t *testing.T, g *guest) {
	g.apply(t, o{"seed.network_config": o{"version": 2, "ethernets": o{
		"lan": o{"match": o{"macaddress": firstMAC}, "set-name": "lan", "addresses": []any{"10.0.0.11/24"}},
	}}})
	g.boot(t, facts{"addresses": "10.0.0.11/24", "holders": "lan"})
}

// upgradedSeed changes the address of a guest that was first booted with a seed in the second format.
func upgradedSeed(t *testing.T, g *guest) {
	g.inheritMixed(t)
	g.boot(t, facts{"addresses": "10.0.0.11/24", "runs": "user"})
	g.apply(t, o{"seed.interfaces": onNet0("10.0.0.12")}, rebuilt, maybeSecondBoot)
	g.boot(t, facts{"addresses": "10.0.0.12/24", "gateways": "10.0.0.1", "lookup": mirror, "runs": "user"})
}

// repairedSeed follows the guide on upgrading with a guest whose own network a seed in the second format undoes.
func repairedSeed(t *testing.T, g *guest) {
	g.inheritLeased(t)
	g.write(t, "test/typed", g.ownAddress())
	g.boot(t, facts{"typed": "done"})
	g.apply(t, o{"seed.host_name": "web"})
	g.boot(t, facts{"gateways": "10.0.0.1", "typed": "done"})
	g.boot(t, facts{"addresses": "10.0.0.31/24", "gateways": "", "runs": "user"})
}
