package objects_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// storesNoText are the resources whose texts only name what to check or to do.
var storesNoText = []string{"connection", "fence_action", "guest_command", "sdn_apply"}

// references are the rows that name another object. The same apply may create it, or only the
// node knows it, so that the plan does not refuse a well-formed name for being unknown.
var references = strings.Fields(`
	acl.principal acl.role user.groups user_token.user_id notification_matcher.targets ha_rule.nodes replication_job.target
	apt_repository.node node_settings.node node_settings.timezone container.timezone image.source_file template.cpu.type snapshot.uid firewall.rules.protocol
	pool_storage.pool pool_storage.storage pool_vnet.pool pool_vnet.vnet sdn_fabric_node.fabric sdn_subnet.vnet sdn_vnet.zone sdn_zone.evpn.controller network_interface.bridge.ports network_interface.bond.slaves
	network_interface.vlan.interface network_interface.ovs_bridge.ports network_interface.ovs_bond.bridge network_interface.ovs_port.bridge`)

var missingObject = regexp.MustCompile(`the apply fails: (?s:.*)` +
	`(?i:n.t exist|no such|non-existent|unable to find|cannot be reached|undefined type|wrong interface type|unknown protocol|invalid time zone|not managed by this provider|is not defined)`)

// namesWhatIsMissing reports whether an apply failed because a referenced object does not exist.
func namesWhatIsMissing(row, problem string) bool {
	return slices.Contains(references, row) && missingObject.MatchString(problem)
}

// objectSubjects are the courses of all kinds, and a configuration for each type that those lack.
func objectSubjects(t *testing.T) []textSubject {
	t.Helper()
	var subjects []textSubject
	for _, c := range objecttest.Courses {
		subject := textSubject{kind: c.Kind[len("proxmox_"):], config: c.Config, prepare: func(t *testing.T, lab *protocol.Lab) o {
			objecttest.After(c.Before...)(t, lab)
			if c.Prepare != nil {
				c.Prepare(t, lab)
			}
			return nil
		}}
		if c.Versions != nil {
			subject.version = c.Versions[0]
		}
		subjects = append(subjects, subject)
	}
	types := func(kind string, common o, prepare func(*testing.T, *protocol.Lab) o, each ...o) {
		for _, config := range each {
			subjects = append(subjects, textSubject{kind: kind, config: objecttest.With(common, config), prepare: prepare})
		}
	}
	types("realm", o{"name": "people"}, nil, o{"ad": o{"server": "dc.example.com", "domain": "example.com", "sync_attributes": "email=mail"}},
		o{"ldap": o{"server": "dc.example.com", "base_dn": "dc=example", "user_attr": "uid"}})
	types("metric_server", o{"name": "metrics", "server": "192.0.2.5", "port": 2003}, nil, o{"graphite": o{"path": "pve"}}, o{"opentelemetry": o{"path": "/v1/"}})
	types("notification_target", o{"name": "ops"}, nil, o{"gotify": o{"server": "https://g.example.com/", "token_wo": "t"}}, o{"sendmail": o{"to": []any{"a@example.com"}}},
		o{"webhook": o{"url": "https://h.example.com/", "method": "post", "headers": o{"X-Token": "a"}}})
	types("storage", o{"name": "other", "enabled": false}, nil,
		o{"dir": o{"path": "/srv/other"}}, o{"btrfs": o{"path": "/srv/other"}}, o{"nfs": o{"server": "nas", "export": "/pve", "options": "vers=4"}},
		o{"cifs": o{"server": "nas", "share": "pve", "folder": "/sub"}}, o{"lvm": o{"volume_group": "data"}}, o{"lvmthin": o{"volume_group": "data", "thin_pool": "thin"}},
		o{"zfspool": o{"pool": "tank"}}, o{"pbs": o{"server": "pbs", "datastore": "main", "username": "b@pbs", "password_wo": "secret"}},
		o{"cephfs": o{"folder": "/sub"}}, o{"rbd": o{}}, o{"iscsi": o{"portal": "192.0.2.9", "target": "iqn.2003-01.org.example:pve"}},
		o{"esxi": o{"server": "esx", "username": "root", "password_wo": "secret"}})
	fabric := objecttest.After(objecttest.Creating("/cluster/sdn/controllers", byhand.Params{"controller": "fabric", "type": "evpn", "asn": 65000, "peers": "192.0.2.1"}))
	types("sdn_zone", o{"name": "other"}, fabric, o{"simple": o{}}, o{"qinq": o{"bridge": "vmbr0", "tag": 5}}, o{"vxlan": o{"peers": []any{"192.0.2.1"}}},
		o{"evpn": o{"controller": "fabric", "vrf_vxlan": 100, "rt_import": []any{"65000:100"}}})
	types("sdn_controller", o{"name": "other"}, nil, o{"bgp": o{"node": "pve1", "asn": 65001, "peers": []any{"192.0.2.1"}}},
		o{"isis": o{"node": "pve1", "domain": "lab", "network_entity": "47.0023.0000.0000.0000.0000.0000.0000.1900.0004.00", "interfaces": []any{"eth0"}}})
	types("sdn_fabric", o{"name": "other", "ipv4_prefix": "10.254.0.0/24"}, nil, o{"ospf": o{"area": "0"}})
	cards := objecttest.After(objecttest.Port, objecttest.Creating(objecttest.NetworkPath, byhand.Params{"iface": "vmbr8", "type": "OVSBridge"}), objecttest.Reload)
	types("network_interface", o{"node": "pve1"}, cards, o{"name": "bond0", "bond": o{"slaves": []any{"eth1"}, "mode": "active-backup"}},
		o{"name": "servers", "vlan": o{"interface": "eth1", "id": 30}, "ipv4": o{"address": "10.9.0.1/24"}, "ipv6": o{"address": "2a01:4f8::1/64"}}, o{"name": "vmbr7", "ovs_bridge": o{"options": "stp_enable=x"}},
		o{"name": "bond1", "ovs_bond": o{"bridge": "vmbr8", "slaves": []any{"eth1"}, "mode": "active-backup"}}, o{"name": "inner", "ovs_port": o{"bridge": "vmbr8"}})
	entry := func(name string, content o) o { return o{"interfaces": o{name: content}} }
	types("node_network", o{"node": "pve1"}, cards, entry("vmbr7", o{"comment": "Guests", "bridge": o{"vlan_aware": true}}),
		entry("bond0", o{"bond": o{"slaves": []any{"eth1"}, "mode": "active-backup"}}), entry("vmbr7", o{"ovs_bridge": o{"options": "stp_enable=x"}}),
		entry("servers", o{"vlan": o{"interface": "eth1", "id": 30}, "ipv4": o{"address": "10.9.0.1/24"}, "ipv6": o{"address": "2a01:4f8::1/64"}}),
		entry("bond1", o{"ovs_bond": o{"bridge": "vmbr8", "slaves": []any{"eth1"}, "mode": "active-backup"}}), entry("inner", o{"ovs_port": o{"bridge": "vmbr8"}}))
	chain, key := objecttest.SelfSigned(t, "pve2.example.com")
	types("certificate", o{"node": "pve2"}, nil, o{"uploaded": o{"certificate": chain, "private_key_wo": key}})
	return subjects
}

// textVM has a device of each kind that takes a text.
var textVM = o{
	"name": "texts", "node": "pve1", "power": "stopped", "storage": "shared-nfs", "boot_order": []any{"scsi0", "net0"},
	"disks":   o{"scsi0": o{"size_gib": 1}},
	"network": o{"net0": o{"bridge": "vmbr0"}}, "cdrom": o{"ide0": o{"volume_id": "none"}},
	"serial": o{"serial0": o{"device": "/dev/ttyS0"}}, "parallel": o{"parallel0": o{"device": "/dev/parport0"}},
	"usb": o{"usb0": o{"host": "1-2"}}, "pci": o{"hostpci0": o{"host": "0000:01:00.0"}}, "virtiofs": o{"virtiofs0": o{"mapping": "data"}},
	"numa_nodes": o{"numa0": o{"cpus": []any{"0"}, "memory_mib": 512}}, "audio": o{"device": "AC97"}, "rng": o{"source": "/dev/urandom"},
	"shared_memory": o{"size_mib": 4},
	"cloud_init":    o{"interfaces": o{"net0": o{"ipv4": o{"address": "10.0.0.5/24"}}}},
}

// guestSubjects are the guests, and what belongs to them.
func guestSubjects(t *testing.T) []textSubject {
	t.Helper()
	shares := objecttest.After(objecttest.Creating("/cluster/mapping/dir", byhand.Params{"id": "data", "map": "node=pve1,path=/srv/data"}))
	withVM := func(t *testing.T, lab *protocol.Lab) o {
		vm := lab.Manage(t, "proxmox_vm")
		vm.Apply(t, o{"name": "host", "vmid": 20000, "template": 9000, "power": "stopped", "storage": "local-lvm"})
		return o{"vmid": 20000, "uid": vm.State["uid"]}
	}
	iso := filepath.Join(t.TempDir(), "tools.iso")
	protocol.Must(t, os.WriteFile(iso, []byte("an image"), 0o600))
	small := o{"name": "texts", "boot_order": []any{"scsi0", "net0"}, "power": "stopped", "disks": o{"scsi0": o{"size_gib": 1, "storage": "local-zfs"}}, "network": o{"net0": o{"bridge": "vmbr0"}}}
	interfaces := o{"net0": o{"ipv4": o{"address": "10.0.0.5/24"}}}
	rolling := o{"group": "texts", "ready_url": "http://127.0.0.1:1/"} // The guests are stopped, so it is never requested.
	return []textSubject{
		{kind: "vm", config: objecttest.With(small, o{"replication": o{"pve2": o{}}, "seed": o{"storage": "seeds", "user": "ann", "interfaces": interfaces}})},
		{kind: "vm", config: textVM, prepare: shares},
		{kind: "vm", config: objecttest.With(small, o{"rolling_update": rolling, "agent": o{"enabled": true}, "bios": "ovmf", "amd_sev": o{"type": "std"}, "intel_tdx": o{"type": "tdx", "attestation": false}})},
		{kind: "template", config: textVM, prepare: shares, sampled: true},
		{kind: "template", config: objecttest.With(small, o{"bios": "ovmf", "amd_sev": o{"type": "std"}, "intel_tdx": o{"type": "tdx", "attestation": false}}), sampled: true},
		{kind: "template", sampled: true, config: objecttest.With(small, o{
			"disks":     o{"scsi0": o{"import_from": "local:import/debian-13-genericcloud-amd64.qcow2", "storage": "local-zfs"}},
			"customize": o{"storage": "seeds", "user_data": "#!/bin/sh\necho ", "interfaces": interfaces},
		})},
		{kind: "container", config: o{
			"hostname": "texts", "power": "stopped", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": o{"storage": "local-zfs", "size_gib": 1},
			"mount_points": o{"mp0": o{"path": "/srv/", "storage": "local-zfs", "size_gib": 1}}, "network": o{"net0": o{"bridge": "vmbr0"}},
			"passthrough": o{"dev0": o{"path": "/dev/x"}}, "environment": []any{"A=b"}, "entrypoint": "/sbin/init ", "rolling_update": rolling, "replication": o{"pve2": o{}},
		}},
		{kind: "snapshot", config: o{"name": "before"}, prepare: withVM},
		{kind: "firewall", config: o{
			"scope": o{"cluster": true}, "foreign": true, "aliases": o{"office": "192.0.2.0/24"}, "ip_sets": o{"admins": []any{"192.0.2.1"}}, "comments": o{"office": "Ours"},
			"rules": []any{o{"direction": "in", "action": "ACCEPT", "protocol": "tcp"}},
		}},
		{kind: "volume", config: o{"name": "data", "storage": "local-lvm", "size_gib": 1}},
		{kind: "seed_iso", config: o{"storage": "seeds", "user": "ann", "interfaces": o{"eth0": o{"mac_address": "BC:24:11:00:00:01", "ipv4": o{"address": "10.0.0.5/24"}}}}},
		{kind: "image", config: o{"storage": "local", "content": "iso", "source_file": iso, "file_name": "tools.iso"}},
	}
}
