package contract

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// objectReads has the API paths that show each kind of object.
var objectReads = map[string][]string{
	"acl": {"/access/acl"}, "group": {"/access/groups"}, "pool": {"/pools"}, "realm": {"/access/domains/{realm}"}, "role": {"/access/roles"},
	"user": {"/access/users?full=1"}, "user_token": {"/access/users?full=1"},
	"pool_storage":      {"/pools?poolid=prod/web", "/pools?poolid=prod"},
	"pool_vnet":         {"/pools?poolid=prod", "/pools?poolid=terraform"},
	"network_interface": {"/nodes/{node}/network"},
	"sdn_zone":          {"/cluster/sdn/zones"}, "sdn_controller": {"/cluster/sdn/controllers"}, "sdn_vnet": {"/cluster/sdn/vnets"},
	"sdn_fabric": {objecttest.FabricsPath}, "sdn_fabric_node": {"/cluster/sdn/fabrics/all"},
	"sdn_subnet": {"/cluster/sdn/vnets/{vnet}/subnets"},
	"storage":    {"/storage"}, "backup_job": {"/cluster/backup"}, "replication_job": {"/cluster/replication"},
	"ceph_pool": {"/nodes/pve1/ceph/pool"}, "ceph_mds": {"/nodes/pve1/ceph/mds"}, "ceph_fs": {"/nodes/pve1/ceph/fs", "/nodes/pve1/ceph/pool"},
	"ha_group": {"/cluster/ha/groups"}, "ha_rule": {"/cluster/ha/rules"},
	"node_settings":  {"/nodes/{node}/config", "/nodes/{node}/dns", "/nodes/{node}/hosts", "/nodes/{node}/time"},
	"apt_repository": {"/nodes/{node}/apt/repositories"},
	"acme_account":   {"/cluster/acme/account/{name}"}, "acme_plugin": {"/cluster/acme/plugins"},
	"certificate": {"/nodes/{node}/certificates/info", "/nodes/{node}/config"},
	"pci_mapping": {"/cluster/mapping/pci"}, "usb_mapping": {"/cluster/mapping/usb"}, "directory_mapping": {"/cluster/mapping/dir"},
	"cpu_model":       {"/cluster/qemu/custom-cpu-models"},
	"cluster_options": {"/cluster/options"}, "metric_server": {"/cluster/metrics/server/{id}"}, "notification_matcher": {"/cluster/notifications/matchers"},
	"zfs_pool": {"/nodes/pve1/disks/zfs", "/nodes/pve2/disks/zfs"}, "realm_sync": {"/access/users?full=1", "/access/groups", "/access/acl"},
	"notification_target": {
		"/cluster/notifications/endpoints/smtp", "/cluster/notifications/endpoints/sendmail", "/cluster/notifications/endpoints/gotify",
		"/cluster/notifications/endpoints/webhook",
	},
}

// objectTypes has, for each kind with types that exclude each other, the types that its course
// does not have. Each is a change of the course's configuration.
func objectTypes(t *testing.T) map[string][]o {
	chain, key := objecttest.SelfSigned(t, "pve2.example.com")
	return map[string][]o{
		"realm": {
			{"ad": o{"server": "dc.example.com", "domain": "example.com"}},
			{"ldap": o{"server": "dc.example.com", "base_dn": "dc=example", "user_attr": "uid"}},
		},
		"metric_server": {{"graphite": o{}}, {"opentelemetry": o{}}},
		"notification_target": {
			{"gotify": o{"server": "https://g.example.com/", "token_wo": "t"}},
			{"sendmail": o{"to": []any{"a@example.com"}}},
			{"webhook": o{"url": "https://h.example.com/", "method": "post"}},
		},
		"storage": {
			{"dir": o{}},
			{"btrfs": o{}},
			{"cifs": o{}},
			{"lvm": o{}},
			{"lvmthin": o{}},
			{"zfspool": o{}},
			{"pbs": o{"password_wo": "secret"}},
			{"cephfs": o{}},
			{"rbd": o{}},
			{"iscsi": o{}},
			{"esxi": o{"password_wo": "secret"}},
		},
		"sdn_zone":       {{"simple": o{}}, {"qinq": o{}}, {"vxlan": o{"peers": []any{"192.0.2.1"}}}, {"evpn": o{}}},
		"sdn_fabric":     {{"ospf": o{}}},
		"sdn_controller": {{"bgp": o{}}, {"isis": o{}}},
		"network_interface": {
			{"bond": o{"slaves": []any{"eth1"}}, "name": "bond0"},
			{"vlan": o{}, "name": "servers"},
			{"ovs_bridge": o{}},
			{"ovs_bond": o{"slaves": []any{"eth1"}}, "name": "bond1"},
			{"ovs_port": o{}, "name": "inner"},
			{"ethernet": o{}, "name": "eth1"},
		},
		"acme_plugin": {{"standalone": o{}}},
		"certificate": {{"uploaded": o{"certificate": chain, "private_key_wo": key}}},
	}
}

// notInOtherTypes are the attributes of the courses that only their own type accepts.
var notInOtherTypes = o{
	"openid": nil, "influxdb": nil, "smtp": nil, "nfs": nil, "content": nil, "retention": nil, "max_protected_backups": nil,
	"vlan": nil, "evpn": nil, "openfabric": nil, "bridge": nil, "dns": nil, "acme": nil,
}

// objectSubjects are the first course of each kind of object, and its other types.
func objectSubjects(t *testing.T) (subjects []*subject) {
	types := objectTypes(t)
	for _, course := range objecttest.Courses {
		kind := strings.TrimPrefix(course.Kind, "proxmox_")
		if slices.ContainsFunc(subjects, func(s *subject) bool { return s.kind == kind }) {
			continue
		}
		s := &subject{kind: kind, config: course.Config, reads: objectReads[kind], root: kind == "acme_account" || kind == "user" || kind == "backup_job", prepare: prepareCourse(course)}
		if course.Versions != nil {
			s.version = course.Versions[0]
		}
		if kind == "network_interface" {
			s.prepare = interfaces
		}
		if kind != "pool" {
			s.leftOut = []string{"timeouts.create", "timeouts.read", "timeouts.update", "timeouts.delete"} // All kinds share their code.
		}
		if kind == "apt_repository" {
			s.prepare, s.config = call(http.MethodPut, "/nodes/pve1/apt/repositories", "handle=no-subscription"), s.config.With(t, "enabled", false)
		}
		if course.AlwaysExists() {
			s.factsPerSetting = 3
		}
		subjects = append(subjects, s)
		switch kind {
		case "cluster_options":
			subjects = append(subjects, s.onPVE93(nil, "next_id.unique", "next_id.enforce", "token_policy"))
		case "replication_job":
			subjects = append(subjects, s.onPVE93(nil, "freeze_fs"))
		case "notification_matcher":
			subjects = append(subjects, s.onPVE93(o{"match_fields": nil, "match_severities": nil, "match_calendars": nil, "mode": nil, "invert": nil}, "expression"))
		}
		for _, each := range types[kind] {
			changed := o{}
			for name := range notInOtherTypes {
				if s.config[name] != nil {
					changed[name] = nil
				}
			}
			maps.Copy(changed, each)
			for name, value := range each {
				if name == "iscsi" || name == "lvm" {
					newest := s.onPVE93(changed, name)
					newest.variant = name
					subjects = append(subjects, newest)
				} else if _, isType := value.(o); isType {
					subjects = append(subjects, s.as(name, changed, name))
				}
			}
		}
	}
	return append(subjects, nodeNetworkSubjects()...)
}

// nodeNetworkSubjects have an entry of each type.
func nodeNetworkSubjects() []*subject {
	entry := func(name string, content o) map[string]sample {
		return map[string]sample{"interfaces": {keys: []string{name}, content: content}}
	}
	bridge := &subject{
		kind: "node_network", prepare: interfaces, reads: objectReads["network_interface"], samples: entry("vmbr7", o{"bridge": o{"vlan_aware": true}}),
		config: o{"node": "pve1", "interfaces": o{"vmbr7": o{"bridge": o{"vlan_aware": true}}}},
	}
	subjects := []*subject{bridge}
	for _, each := range []struct {
		kind, name string
		content    o
	}{
		{"bond", "bond0", o{"slaves": []any{"eth1"}}},
		{"vlan", "servers", o{"interface": "eth1", "id": 2}},
		{"ovs_bridge", "vmbr7", o{}},
		{"ovs_bond", "bond1", o{"bridge": "vmbr8", "slaves": []any{"eth1"}}},
		{"ovs_port", "inner", o{"bridge": "vmbr8"}},
		{"ethernet", "eth1", o{}},
	} {
		content := o{each.kind: each.content}
		s := bridge.as(each.kind, o{"interfaces": o{each.name: content}}, "interfaces."+each.kind)
		s.samples = entry(each.name, content)
		subjects = append(subjects, s)
	}
	return subjects
}

func prepareCourse(course objecttest.Course) setup {
	return func(t testing.TB, lab *protocol.Lab) {
		for _, each := range course.Before {
			each.Send(t.(*testing.T), lab)
		}
		if course.Prepare != nil {
			course.Prepare(t.(*testing.T), lab)
		}
	}
}

// interfaces adds two network cards and two Open vSwitch bridges to pve1.
var interfaces = all(
	post(objecttest.NetworkPath, "iface=eth1", "type=eth"), post(objecttest.NetworkPath, "iface=eth2", "type=eth"),
	post(objecttest.NetworkPath, "iface=vmbr8", "type=OVSBridge"), post(objecttest.NetworkPath, "iface=vmbr9", "type=OVSBridge"),
	call(http.MethodPut, objecttest.NetworkPath),
)
