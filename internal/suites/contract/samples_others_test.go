package contract

import (
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func managedContainer(vmid int) setup {
	return managed("container", o{"hostname": "host", "vmid": vmid, "template": osTemplate, "root_volume": o{"storage": "local-zfs", "size_gib": 1}})
}

const knownUID = "11111111-1111-4111-8111-111111111111"

// knownVM is a managed VM whose uid is not random.
var knownVM = post("/nodes/pve1/qemu", "vmid=20009", "scsi0=local-lvm:1", "net0=virtio,bridge=vmbr0", "description=terraform-proxmox-uid="+knownUID+"/20009")

// otherSamples are for the resources that are neither guests nor objects.
func otherSamples(f files) map[string]sample {
	return map[string]sample{
		"scope.vm":             of(20000, 20001).after(managedVM(20001)),
		"scope.container":      of(20000, 20001).after(all(managedContainer(20000), managedContainer(20001))),
		"scope.cluster":        of(true),
		"firewall.foreign":     of(true),
		"scope.node":           of("pve1", "pve2"),
		"scope.security_group": of("web", "db"),
		"firewall.scope":       of(o{"vm": 20000}),
		"firewall.ownership":   of("exclusive"),
		"firewall.tag":         of("one", "two").and(o{"ownership": "tagged", "rules": []any{o{"direction": "in", "action": "DROP"}}}),
		"aliases":              of("192.0.2.0/24", "198.51.100.0/24"),
		"ip_sets":              of([]any{"192.0.2.1"}, []any{"192.0.2.1", "192.0.2.2"}),
		"comments":             of("First", "Second").and(o{`aliases["one"]`: "192.0.2.1", `aliases["two"]`: "192.0.2.2"}),
		"spoof_protection":     {keys: []string{"net0", "net1"}, values: []any{[]any{"192.0.2.1"}, []any{"192.0.2.1", "192.0.2.2"}}},
		"conntrack_helpers":    of("ftp", "sip"),
		"log_rate_limit":       of("enable=1,rate=2/second,burst=5", "enable=0"),
		"rules": {content: o{"protocol": "tcp"}, vary: "destination_port", values: []any{
			[]any{o{"direction": "in", "action": "DROP"}},
			[]any{o{"direction": "in", "action": "ACCEPT", "protocol": "tcp"}, o{"direction": "in", "action": "DROP"}},
		}},
		"rules.action":                             of("DROP", "REJECT"),
		"rules.source rules.destination":           of("192.0.2.1", "192.0.2.0/24"),
		"rules.source_port rules.destination_port": of("22", "80:81"),
		"rules.icmp_type":                          of("echo-request", "echo-reply").and(o{"protocol": "icmp"}),
		"rules.interface":                          of("net0", "net1"),
		"rules.macro":                              of("SSH", "HTTPS").and(o{"protocol": nil}),
		"rules.protocol":                           of("tcp", "udp"),

		"image.url":           of(f.url+"/one.iso", f.url+"/two.iso").needed(),
		"image.compression":   of("gz").and(o{"url": f.url + "/gz", "file_name": "one.iso"}),
		"image.source_file":   of(filepath.Join(f.dir, "one.iso"), filepath.Join(f.dir, "two.iso")).needed(),
		"image.appliance":     of("debian-12-standard_12.12-1_amd64.tar.zst", "ubuntu-24.04-standard_24.04-2_amd64.tar.zst").needed(),
		"image.oci_reference": of("nginx:1", "nginx:2").needed(),
		"image.checksum":      of(fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(fileContent))), fmt.Sprintf("sha512:%x", sha512.Sum512([]byte(fileContent)))),
		"image.content":       of("iso"),
		"image.storage":       of("local", "seeds"),
		"image.file_name":     of("first.iso", "second.iso"),

		"volume.name snapshot.name": of("one", "two"),
		"volume.storage":            of("shared-nfs", "local-lvm"),
		"snapshot.vmid":             of(20000, 20001).after(managedVM(20001)),
		"snapshot.uid":              of(knownUID).and(o{"vmid": 20009}).after(knownVM),

		"fence_action.action":                   of("vm.link-down"),
		"fence_action.node":                     of("pve1"),
		"fence_action.vmid":                     of(110, 111),
		"fence_action.attestation":              of("the power is off", "the uplink is cut"),
		"fence_action.foreign":                  of(true),
		"fence_action.nics":                     of("net0", "net1"),
		"fence_action.uid":                      of(knownUID).and(o{"vmid": 20009, "foreign": nil}).after(knownVM),
		"fence_action.timeout guest_timeout":    of("2m", "4m"),
		"fence_action.precondition.replication": {prepare: all(post("/cluster/replication", "id=110-0", "type=local", "target=pve2"), awaitFirstSync)},
		"replication.job":                       of("110-0"),
		"replication.max_lag":                   of("1h", "2h"),
		"triggers":                              of("one", "two"),

		"guest_command.vmid": of(20000, 20001).after(agentVM(20001)), "guest_command.command": of("echo", "true"),
		"guest_command.input": of("one", "two"), "guest_command.timeout": of("1m", "2m"),

		"connection.capabilities":         of("vm.create", "seed_iso"),
		"connection.cluster":              of("lab"),
		"connection.templates":            of(9000, 9001),
		"network_classes storage_classes": {keys: []string{"one", "two"}},
		"storage_classes.storage":         of("local-lvm", "local-zfs"),
	}
}

// objectSamples are for cluster and node objects.
func objectSamples(t *testing.T, f files) map[string]sample {
	chain, key := objecttest.SelfSigned(t, "pve2.example.com")
	dnsPlugin := func(name string) setup {
		return post("/cluster/sdn/dns", "dns="+name, "type=powerdns", "url=http://dns.example.com/", "key=secret")
	}
	dnsPlugins := all(dnsPlugin("one"), dnsPlugin("two"))
	controllers := post("/cluster/sdn/controllers", "controller=fabric", "type=evpn", "asn=65000", "peers=192.0.2.1")
	ipv6Fabric := post(objecttest.FabricsPath, "id=six", "protocol=openfabric", "ip6_prefix=fd00:255::/64")
	return map[string]sample{
		"rolling_update.group anti_affinity": of("one", "two"), "rolling_update.pause": of("1s", "2s"), "ready_command": of("true", "-v"),
		"ready_url": of(f.url+"/one", f.url+"/two"), "ready_ca_pem": of(chain).and(o{"ready_url": "https" + strings.TrimPrefix(f.url, "http")}),
		"rolling_update": {vary: "group"}, "ready_timeout": of("1m", "2m"), "before_command after_command": of("true", "-v").and(o{"hook_vmid": 20001}).after(managedVM(20001)),
		"hook_vmid":             of(20001, 20002).after(all(managedVM(20001), managedVM(20002))),
		"ready_client_cert_pem": of(chain).and(o{"ready_url": f.url + "/one", "ready_client_key_wo": key}).needed(),
		"ready_client_key_wo":   of(key).and(o{"ready_url": f.url + "/one", "ready_client_cert_pem": chain}).needed(),

		"name backup_job.id":          of("one", "two"),
		"server":                      of("one.example.com", "two.example.com"),
		"fallback_server":             of("three.example.com", "four.example.com"),
		"username":                    of("ann", "bob"),
		"email email_from from":       of("a@example.com", "b@example.com"),
		"to":                          of("a@example.com", "b@example.com").and(o{"to_users": []any{"root@pam"}}),
		"contacts":                    of("a@example.com", "b@example.com"),
		"first_name last_name author": of("Ann", "Bob"),
		"expires_at":                  of("2037-01-31T00:00:00Z", "2037-02-28T00:00:00Z"),
		"path":                        of("/srv/one", "/srv/two"),

		"acl.path": of("/pool/web", "/vms"), "acl.role": of("PVEAuditor", "PVEVMUser"), "acl.principal": of("@ops", "@dev").after(post("/access/groups", "groupid=dev")),
		"role.privileges": of("VM.Audit", "VM.Console"),
		"user.user_id":    of("ann@pve", "bob@pve"), "user.groups": of("a", "b"),
		"user_token.user_id": of("ann@pve", "root@pam"), "rotate_when": of("one", "two"),
		"secret_file": of(filepath.Join(f.dir, "secret-1"), filepath.Join(f.dir, "secret-2")),

		"bind_dn base_dn group_dn": of("dc=one", "dc=two"), "filter group_filter": of("(cn=a)", "(cn=b)"), "sync_attributes": of("email=mail", "firstname=cn"),
		"user_attr": of("uid", "mail"), "client_id groups_claim username_claim": of("one", "two"), "scopes": of("email", "profile"),
		"issuer_url gotify.server webhook.url terms_of_service directory origin": of("https://one.example.com/", "https://two.example.com/"),
		"ldap.bind_password_wo ad.bind_password_wo":                              needs(o{"bind_dn": "dc=one"}),

		"network_interface.ipv4.gateway node_network.interfaces.ipv4.gateway": of("10.9.0.1", "10.9.0.2").and(o{"/allow_lockout": true}), // It becomes the way to the provider.
		"network_interface.bridge interfaces.bridge":                          {}, "network_interface.name": of("vmbr7", "vmbr6"), "network_interface.node node_network.node": of("pve1", "pve2"),
		"slaves ports vlan.interface": of("eth1", "eth2"), "bridge.vlans": of("10", "20-29"), "ovs_bond.bridge ovs_port.bridge": of("vmbr8", "vmbr9"),
		"bond.primary": of("eth1", "eth2").and(o{"mode": "active-backup", "slaves": []any{"eth1", "eth2"}}), "bond.hash_policy": needs(o{"mode": "802.3ad"}),
		"ovs_bond.options ovs_bridge.options ovs_port.options": of("a=1", "b=2"),

		"vxlan.peers evpn.peers": of("192.0.2.1", "192.0.2.2").needed(), "vxlan.fabric evpn.fabric": of("one", "two").and(o{"peers": nil}).needed(),
		"ipv4_prefix": of("10.255.0.0/24", "10.255.0.0/23"), "ipv6_prefix": of("fd00:255::/64", "fd00:255::/63"), "ospf.area": of("0", "0.0.0.1"),
		"sdn_fabric_node.fabric": of("mesh"), // Another fabric needs another address too.
		"sdn_fabric_node.node":   of("pve1", "pve2"), "sdn_fabric_node.interfaces": {vary: "name"},
		"sdn_fabric_node.ipv4_address":    of("10.255.0.1", "10.255.0.2").needed(),
		"sdn_fabric_node.ipv6_address":    of("fd00:255::1", "fd00:255::2").and(o{"fabric": "six", "ipv4_address": nil}).after(ipv6Fabric).needed(),
		"sdn_fabric_node.interfaces.name": of("eth1", "eth2"), "sdn_fabric_node.interfaces.ipv4_address": of("10.253.0.0/31", "10.253.0.2/31"),
		"sdn_fabric_node.interfaces.ipv6_address": of("fd00:253::/127", "fd00:253::2/127"),

		"sdn_zone.evpn": {prepare: controllers}, "evpn.controller": of("fabric"), "exit_nodes": of("pve1", "pve2"), "rt_import": of("65000:100", "65001:200"),
		"primary_exit_node":        of("pve1", "pve2").and(o{"exit_nodes": []any{"pve1", "pve2"}}),
		"sdn_zone.dns reverse_dns": of("one", "two").after(dnsPlugins), "dns_zone": of("example.com", "example.org").and(o{"dns": "one"}).after(dnsPlugins),
		"sdn_zone.ipam": of("none", "pve"),
		"isis.domain":   of("one", "two"), "isis.interfaces": of("eth0", "eth1"),
		"network_entity": of("47.0023.0000.0000.0000.0000.0000.0000.1900.0004.00", "47.0023.0000.0000.0000.0000.0000.0000.1900.0005.00"),
		"sdn_vnet.tag":   {required: true}, "sdn_vnet.alias": of("First", "Second"), "sdn_vnet.zone": of("lab", "other").after(post("/cluster/sdn/zones", "zone=other", "type=vlan", "bridge=vmbr1")),
		"sdn_subnet.cidr": of("10.7.0.0/24", "10.7.0.0/23"), "sdn_subnet.gateway dhcp_dns_server": of("10.7.0.1", "10.7.0.2"), "dns_zone_prefix": of("one", "two"),
		"pool_storage.pool": of("prod/web", "prod"), "pool_storage.storage": of("local-lvm", "local"),
		"pool_vnet.pool": of("prod", "terraform"), "pool_vnet.vnet": of("web/20", "web"),
		"sdn_subnet.vnet":   of("web", "db").after(post("/cluster/sdn/vnets", "vnet=db", "zone=front")),
		"dhcp_ranges":       of([]any{o{"first": "10.7.0.10", "last": "10.7.0.20"}}, []any{o{"first": "10.7.0.30", "last": "10.7.0.40"}}),
		"dhcp_ranges.first": of("10.7.0.10", "10.7.0.11"), "dhcp_ranges.last": of("10.7.0.20", "10.7.0.21"),

		"storage.shared": needs(o{"nfs": nil, "dir": o{"path": "/srv/one"}}), "storage.content": of("backup", "iso"), "folder export": of("/one", "/two"), "mountpoint": of("yes", "/srv"), "nfs.options cifs.options": of("vers=3", "vers=4.2"),
		"file_system share volume_group thin_pool datastore namespace rbd.data_pool rbd.pool zfspool.pool": of("one", "two"),
		"monitors portal": of("192.0.2.1", "192.0.2.2"), "iscsi.target": of("iqn.2003-01.org.example:one", "iqn.2003-01.org.example:two"),
		"pbs.username": of("ann@pbs", "bob@pbs"), "fingerprint": of(strings.Repeat("aa:", 31)+"aa", strings.Repeat("bb:", 31)+"bb"), "block_size": of("16k", "32k"),
		"lvm.base":          of("lun:0.0.0.one", "lun:0.0.1.two").after(post("/storage", "storage=lun", "type=iscsi", "portal=192.0.2.9", "target=iqn.2003-01.org.example:one")),
		"encryption_key_wo": of(`{"data":"b25l","fingerprint":"aa:01"}`, `{"data":"dHdv","fingerprint":"aa:02"}`).and(o{"/allow_encryption_key_deletion": true}),
		"keep_all":          of(true).and(o{"keep_daily": nil, "keep_weekly": nil}),

		"backup_job.storage": of("local", "nas").after(post("/storage", "storage=nas", "type=dir", "path=/srv/nas", "content=backup")),
		"backup_job.all":     of(true).and(o{"pool": nil}).needed(), "backup_job.pool": commonSamples["pool"].needed(), "backup_job.exclude": of(9000, 9001).and(o{"pool": nil, "all": true}),
		"backup_job.guests": of(9000, 9001).and(o{"pool": nil}).needed(), "notes_template": of("{{vmid}}", "{{node}}"),
		"mailto": of("a@example.com", "root"), "exclude_paths backup_job.hook_script temporary_directory": of("/srv/one", "/srv/two"),
		"fleecing": {content: o{"storage": "local-lvm"}}, "fleecing.storage": of("local-lvm", "local-zfs"),
		"replication_job.id": of("110-0", "110-1"), "replication_job.target": of("pve2", "pve3"),
		"ha_auto_rebalance_threshold ha_auto_rebalance_margin ha_auto_rebalance_hold_duration ha_auto_rebalance_method": needs(o{"ha_auto_rebalance": true}),
		"ha_rule.guests": of(9000, 9001), "ha_rule.affinity": needs(o{"nodes": nil}),
		"ha_rule.nodes":  {keys: []string{"pve1", "pve2"}, values: []any{2, 3}},
		"ha_group.nodes": {keys: []string{"pve1", "pve2"}, values: []any{2, 3}, required: true},

		"reported_model": of("EPYC", "host"), "cpu_model.flags": of("+avx2", "-hle"), "cpu_model.hv_vendor_id": of("one", "two"), "cpu_model.phys_bits": of("host", "40"),

		"node_settings.node apt_repository.node": of("pve1", "pve2"), "search_domain": of("example.com", "example.org"),
		"hosts": of("192.0.2.10 nas", "192.0.2.11 db"), "wake_on_lan_mac": of("bc:24:11:00:00:01", "bc:24:11:00:00:02"),
		"handle": of("no-subscription", "test"), "dns.api": of("cf", "aws"), "data_wo": of("CF_Token=one", "CF_Token=two"),
		"eab_kid_wo": needs(o{"eab_hmac_key_wo": "c2VjcmV0"}), "eab_hmac_key_wo": of("c2VjcmV0", "b3RoZXI").and(o{"eab_kid_wo": "one"}),
		"acme.domains": {vary: "domain"}, "acme.account": of("default"), "domains.domain domains.alias": of("one.example.com", "two.example.com"), "domains.plugin": of("standalone"),
		"uploaded.certificate": of(chain).and(o{"private_key_wo": key}).needed(), "private_key_wo": of(key).and(o{"certificate": chain}),

		"zfs_pool.node": of("pve1", "pve2"), "zfs_pool.raid_level": of("mirror", "raidz").and(o{"disks": []any{"S1", "S2", "S3"}}).needed(),
		"zfs_pool.disks":        of("S1", "S2").and(o{"raid_level": "single"}).needed(),
		"zfs_pool.on_destroy":   of("wipe", "destroy"),
		"zfs_pool.draid_data":   of(1, 2).and(o{"raid_level": "draid", "disks": []any{"S1", "S2", "S3"}}),
		"zfs_pool.draid_spares": of(0, 1).and(o{"raid_level": "draid", "disks": []any{"S1", "S2", "S3"}, "draid_data": 1}),
		"realm_sync.realm":      of("corp", "other").after(post("/access/domains", "realm=other", "type=ad", "server1=dc.example.com", "domain=example.com")),
		"remove_vanished":       of("acl", "entry;properties"),

		"ceph_fs.name ceph_mds.name": of("first", "second"), "ceph_mds.node": of("pve1", "pve2"),
		"data_pool.size metadata_pool.size": of(4, 5), "data_pool.min_size metadata_pool.min_size": of(1, 3),
		"ceph_pool.name": of("one", "two"), "crush_rule": of("replicated_rule"), "ceph_pool.size": of(4, 5), "ceph_pool.min_size": of(1, 3), "pg_num": of(16, 64),
		"pg_num_min": of(4, 8), "target_size_gib": of(1, 2.5), "target_size_ratio": of(0.25, 0.5), "erasure_coding": {content: o{"k": 2, "m": 1}},
		"erasure_coding.k": of(2, 3).needed(), "erasure_coding.m": of(1, 2).needed(), "failure_domain": of("osd", "rack"), "device_class": of("ssd", "hdd"),
		"erasure_coding.profile": of("default"), "keys_wo": of("cccccc", "dddddd"),
		"usb_mapping.devices": {vary: "node"}, "devices.id": of("10de:2204"), "devices.node": of("pve1"), "devices.path": of("0000:01:00.0"),
		"usb_mapping.devices.id": of("1a86:7523", "1a86:7524"), "usb_mapping.devices.path": of("1-2", "1-3"), "usb_mapping.devices.node": of("pve1", "pve2"),
		"devices.iommu_group":  of(14).and(o{"path": "0000:02:00.0", "subsystem_id": "10de:1454"}).needed(),
		"mediated":             of(false),
		"devices.subsystem_id": of("10de:1454").and(o{"path": "0000:02:00.0", "iommu_group": 14}).needed(),

		"http_proxy": of("http://one.example.com:3128", "http://two.example.com:3128"), "language": of("de", "fr"), "mac_prefix": of("02:00:00", "02:00:01"),
		"migration.network replication.network": of("10.99.0.0/24", "10.98.0.0/24"), "registered_tags user_allow_list": of("one", "two"),
		"color_map": of("one:ff0000", "two:00ff00"), "webauthn.id": of("one.example.com", "two.example.com"), "webauthn.rp": of("One", "Two"),
		"next_id.lower": of(200, 300), "next_id.upper": of(5000, 6000),
		"graphite.path api_path_prefix bucket organization": of("one", "two"),
		"match_calendars": of("mon..fri 8-17", "sat 8-12"), "match_fields": of("exact:type=vzdump", "regex:hostname=^web"), "targets": of("mail-to-root"),
		"expression":       of(`{"match":{"severities":["error"],"type":"severity"}}`, `{"match":{"severities":["info"],"type":"severity"}}`),
		"match_severities": of("error", "warning"), "to_users": of("root@pam"), "webhook.body webhook.headers secrets_wo": of("one", "two"),
	}
}

// awaitFirstSync waits until the replication job 110-0 has run.
func awaitFirstSync(t testing.TB, lab *protocol.Lab) {
	for begun := time.Now(); ; time.Sleep(byhand.Pause(begun)) {
		var runs []struct {
			LastSync int64  `json:"last_sync"`
			Error    string `json:"error"`
		}
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/replication", byhand.Params{"guest": 110}, &runs))
		if len(runs) != 1 || runs[0].Error != "" {
			t.Fatalf("the job does not run: %v", runs)
		}
		if runs[0].LastSync != 0 {
			return
		}
	}
}
