package convert_test

// pending has the starts of the types and arguments that are not judged yet.
var pending = []string{"sdn_fabric_", "data.sdn_fabric_", "sdn_controller_evpn.fabric", "node_disk_zfs", "realm_sync", "user.acl", "group.acl", "acme_dns_plugin.digest",
	"realm_ldap.group_", "realm_ldap.user_classes", "realm_ldap.sync_defaults_options"}

// samples has two values for the arguments that do not take any, by the ends of their paths.
var samples = map[string]string{
	"content_type":                   `"vztmpl" | "import"`,
	"disk.interface":                 `"scsi0" | "virtio1"`,
	"cdrom.interface":                `"ide2" | "ide3"`,
	"hostpci.device":                 `"hostpci0" | "hostpci1"`,
	"numa.device":                    `"numa0" | "numa1"`,
	"discard":                        `"on" | "ignore"`,
	"mount_point.size target_size":   `"8G" | "512M"`,
	"erasure_coding":                 `"k=4,m=2" | "k=2,m=1"`,
	"ipv4.address ipv6.address":      `"192.0.2.5/24" | "dhcp"`,
	"resource_id":                    `"vm:104" | "vm:105"`,
	"replication.id":                 `"104-0" | "105-0"`,
	"prune_backups":                  `{ keep-last = "1" } | { keep-all = "1" }`,
	"metrics_server.type":            `"influxdb" | "graphite"`,
	"hardware_mappings.type":         `"pci" | "dir"`,
	"network_linux_vlan.name":        `"eno1.5" | "eno1.6"`,
	"vids":                           `"2 3" | "4"`,
	"source_file.path":               `"a.tar.gz" | "https://example.com/b.tar.gz"`,
	"filter.name":                    `"template" | "status"`,
	"filter.values":                  `["true"] | ["false"]`,
	"apt_repository.index":           `data.proxmox_apt_standard_repository.a.index | 0`,
	"vm.template container.template": `false | true`,
}

// beside has the optional arguments and blocks that a type, or one of its arguments, needs beside it.
var beside = map[string]string{
	"acl":                            "user_id",
	"acl.group_id acl.token_id":      "user_id=null",
	"file":                           "content_type source_file",
	"pool_membership":                "vm_id",
	"pool_membership.storage_id":     "vm_id=null",
	"data.vms":                       "filter",
	"data.containers":                "filter",
	"download_file.checksum":         "checksum_algorithm",
	"checksum_algorithm":             "checksum",
	"gateway":                        "address",
	"gateway6":                       "address6",
	"ipv4.gateway":                   "initialization.ip_config.ipv4.address",
	"ipv6.gateway":                   "initialization.ip_config.ipv6.address",
	"watchdog.action watchdog.model": "watchdog.enabled",
	"graphite_path graphite_proto":   `type="graphite"`,
	"opentelemetry_path opentelemetry_proto opentelemetry_verify_ssl": `type="opentelemetry"`,
}

var guest104 = block("@vm", "guest", `node_name = "a"; vm_id = 104`)

// neighbors has the blocks that a type needs in its module.
var neighbors = map[string]string{
	"haresource": guest104, "replication": guest104, "pool_membership": guest104,
	"apt_repository": "data \"proxmox_apt_standard_repository\" \"a\" {\nnode = \"a\"\nhandle = \"test\"\n}\n",
}

// exceptions has, by type, "paths: forms" that fail, with the reason.
var exceptions = map[string]map[string]string{}
