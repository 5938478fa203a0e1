package convert_test

import "regexp"

// samples has two values for the arguments that do not take any, by the ends of their paths.
var samples = map[string]string{
	"content_type":                   `"vztmpl" | "import"`,
	"disk.interface":                 `"scsi0" | "virtio1"`,
	"cdrom.interface":                `"ide2" | "ide3"`,
	"hostpci.device":                 `"hostpci0" | "hostpci1"`,
	"numa.device":                    `"numa0" | "numa1"`,
	"discard":                        `"on" | "ignore"`,
	"mount_point.size target_size":   `"8G" | "512M"`,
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
	"vm": "name", "vm2": "name", "proxmox_vm": "name", "cloned_vm": "name network.bridge disk.size_gb",
	"sdn_controller_evpn":             "peers",
	"vm_id container_id":              "node_name",
	"firewall_rules":                  "rule.type rule.action",
	"cluster_firewall_security_group": "rule.type rule.action",
	"rng rng.max_bytes rng.period":    "rng.source",
	"acl":                             "user_id",
	"acl.group_id acl.token_id":       "user_id=null",
	"file":                            "content_type source_file",
	"pool_membership":                 "vm_id",
	"pool_membership.storage_id":      "vm_id=null",
	"data.vms":                        "filter",
	"data.containers":                 "filter",
	"download_file.checksum":          "checksum_algorithm",
	"checksum_algorithm":              "checksum",
	"gateway":                         "address",
	"gateway6":                        "address6",
	"ipv4.gateway":                    "initialization.ip_config.ipv4.address",
	"ipv6.gateway":                    "initialization.ip_config.ipv6.address",
	"watchdog.action watchdog.model":  "watchdog.enabled",
	"graphite_path graphite_proto":    `type="graphite"`,
	"opentelemetry_path opentelemetry_proto opentelemetry_verify_ssl": `type="opentelemetry"`,
}

var guest104 = block("@vm", "guest", `name = "a"; node_name = "a"; vm_id = 104`)

// neighbors has the blocks that a type needs in its module.
var neighbors = map[string]string{
	"haresource": guest104, "replication": guest104, "pool_membership": guest104,
	"apt_repository": "data \"proxmox_apt_standard_repository\" \"a\" {\nnode = \"a\"\nhandle = \"test\"\n}\n",
}

// exceptions has, by type, "paths: forms" that fail, with the reason.
var exceptions = map[string]map[string]string{
	"vm": {
		"disk.interface cdrom.interface hostpci.device numa.device: ignore_changes":                                              isKey,
		"network_device.enabled audio_device.enabled watchdog.enabled: ignore_changes":                                           isPresence,
		"boot_order hotplug disk.file_format disk.path_in_datastore efi_disk.file_format initialization.type smbios.uuid: empty": isAsOmitted,
	},
	"cluster_options":        {"tag_style: variable": isWhole},
	"container":              {"network_interface.enabled: ignore_changes": isPresence, "network_interface.mac_address: empty": isAsOmitted},
	"proxmox_vm":             {"cdrom: variable": isWhole, "cdrom.file_id: empty": isInvalid, "rng.source: variable": needsSource},
	"vm2":                    {"cdrom: variable": isWhole, "cdrom.file_id: empty": isInvalid, "rng.source: variable": needsSource},
	"cloned_vm":              {"cdrom clone disk network: variable": isWhole, "rng.source: variable": needsSource},
	"user":                   {"acl.path acl.propagate acl.role_id: ignore_changes": isInSet},
	"group":                  {"acl.path acl.propagate acl.role_id: ignore_changes": isInSet},
	"pool_membership":        {"storage_id: variable": "bpg too rejects a membership with neither a guest nor a storage"},
	"firewall_rules":         {"vm_id container_id: variable": isOfAGuest},
	"firewall_alias":         {"name: ignore_changes": isKey, "vm_id container_id: variable": isOfAGuest},
	"firewall_ipset":         {"name: ignore_changes": isKey, "vm_id container_id: variable": isOfAGuest},
	"firewall_options":       {"vm_id container_id: variable": isOfAGuest},
	"download_file":          {"checksum_algorithm: variable": "bpg too rejects a checksum whose algorithm is null"},
	"data.datastores":        {"filters: variable": isWhole},
	"data.hardware_pci":      {"filters: variable": isWhole},
	"data.hardware_mappings": {"type: variable": "a to-do: each type has its own data source"},
	"data.vms":               {"filter filter.name filter.values filter.regex: variable, dynamic": isFilter},
	"data.containers":        {"filter filter.name filter.values filter.regex: variable, dynamic": isFilter},
}

const (
	needsSource = "Proxmox VE too rejects a random number generator without a source"
	isKey       = "a to-do: the argument becomes a key, which ignore_changes cannot name"
	isInSet     = "the CLI rejects this with bpg too: the blocks are a set, whose elements have no index"
	isPresence  = "a note: the argument decides whether the device exists, and ignoring the device would hide its other edits"
	isWhole     = "a to-do: a computed object is converted only if its attributes merely get other names"
	isAsOmitted = "bpg too creates a guest as if the argument were omitted"
	isInvalid   = "an empty text names no medium"
	isFilter    = "a to-do: the references apply a filter only if the configuration shows its name"
)

// withoutEffect matches the objects that only group settings, so that an empty one is the same as none.
var withoutEffect = regexp.MustCompile(`\.(agent|bandwidth_kib|comments|console|cpu|crs|custom|dns|erasure_coding|features|limits|machine|memory|migration|` +
	`on_destroy|options|retention|root_volume|smbios|startup|stop|tag_style|timeouts|vga)$|proxmox_cluster_options\.ha$`)

const isOfAGuest = "a firewall that names a guest is taken for a guest's unless the state shows otherwise, so the plan rejects a null"
