package decoys

// A decoy is a name that people write inside { } in place of one of our attributes.
type decoy struct {
	name string
	// instead is the attribute to use, as a path from the same object.
	instead string
	// effect is a sentence on what applies while that attribute is not set.
	effect string
	// condition marks a condition of a firewall rule, whose loss is an error.
	condition bool
	// anyType accepts collections too. Otherwise the type is string, to which the CLI converts numbers
	// and booleans. The CLI cannot convert dynamic types inside a list or a map reliably.
	anyType bool
}

// An object is a resource, or a nested attribute that has decoys or contains one that has.
type object struct {
	// many is set for a list or a map of objects.
	many   bool
	decoys []decoy
	nested map[string]*object
}

// resources lists the names that Proxmox VE, bpg/proxmox and Telmate/proxmox use where their loss
// opens a firewall, cuts off or misplaces a network device, or loses data. Each adds a null to every
// such object in the state, so the table is frozen: package keycheck reports all other names.
var resources = map[string]*object{
	"proxmox_firewall": {nested: map[string]*object{"rules": rules, "options": firewallOptions}},
	"proxmox_vm": {nested: map[string]*object{
		"network": vmNetwork, "cloud_init": cloudInit, "seed": cloudInit, "reinstall": reinstall, "on_destroy": onDestroy,
		"disks": {many: true, decoys: append(templateDisks.decoys,
			decoy{name: "path_in_datastore", instead: "attach", effect: notAttached},
			decoy{name: "disk_file", instead: "host_device", effect: notAttached},
			decoy{name: "file", instead: "host_device", effect: notAttached},
		)},
	}},
	"proxmox_template": {nested: map[string]*object{"network": vmNetwork, "cloud_init": cloudInit, "disks": templateDisks}},
	"proxmox_container": {nested: map[string]*object{
		"network": containerNetwork, "mount_points": mountPoints, "root_volume": {decoys: []decoy{size, datastore}},
		"reinstall": reinstall, "on_destroy": onDestroy,
	}},
	"proxmox_network_interface": {nested: map[string]*object{"bridge": bridge, "ovs_port": ovsPort, "ovs_bond": ovsPort}},
}

var rules = &object{many: true, decoys: []decoy{
	{name: "proto", instead: "protocol", effect: "The rule would match every protocol.", condition: true},
	{name: "dport", instead: "destination_port", effect: "The rule would match every destination port.", condition: true},
	{name: "sport", instead: "source_port", effect: "The rule would match every source port.", condition: true},
	{name: "dest", instead: "destination", effect: "The rule would match every destination.", condition: true},
	{name: "iface", instead: "interface", effect: "The rule would match on every interface.", condition: true},
	{name: "security_group", instead: "action", effect: `To insert a security group's rules, set direction = "group", and its name as the action.`, condition: true},
	{name: "enable", instead: "enabled", effect: "The rule is enabled."},
}}

const unmanagedOption = "The option keeps its value in Proxmox VE, which defaults to "

var firewallOptions = &object{decoys: []decoy{
	{name: "enable", instead: "enabled", effect: unmanagedOption + "a disabled firewall for guests and the cluster."},
	{name: "input_policy", instead: "policy_in", effect: unmanagedOption + "DROP."},
	{name: "output_policy", instead: "policy_out", effect: unmanagedOption + "ACCEPT."},
	{name: "forward_policy", instead: "policy_forward", effect: unmanagedOption + "ACCEPT."},
	{name: "macfilter", instead: "mac_filter", effect: unmanagedOption + "true."},
	{name: "ipfilter", instead: "ip_filter", effect: unmanagedOption + "false."},
	{name: "nosmurfs", instead: "no_smurfs", effect: unmanagedOption + "true."},
	{name: "tcpflags", instead: "tcp_flags", effect: unmanagedOption + "false."},
	{name: "protection_synflood", instead: "synflood_protection", effect: unmanagedOption + "false."},
}}

const (
	untagged  = "The device is untagged, unless it already has a VLAN tag, for example from its template."
	connected = "The device exists and is connected, unless its link is already down."
	noAddress = "No address is configured."
	noGateway = "No gateway is configured."
)

var (
	vlanID    = decoy{name: "vlan_id", instead: "vlan", effect: untagged}
	tag       = decoy{name: "tag", instead: "vlan", effect: untagged}
	enabled   = decoy{name: "enabled", instead: "link_down", effect: connected}
	vmNetwork = &object{many: true, decoys: []decoy{vlanID, tag, enabled, {name: "disconnected", instead: "link_down", effect: connected}}}

	addresses = []decoy{
		{name: "ip", instead: "ipv4.address", effect: noAddress},
		{name: "gw", instead: "ipv4.gateway", effect: noGateway},
		{name: "ip6", instead: "ipv6.address", effect: noAddress},
		{name: "gw6", instead: "ipv6.gateway", effect: noGateway},
	}
	gateway  = &object{decoys: []decoy{{name: "gw", instead: "gateway", effect: noGateway}}}
	gateways = map[string]*object{"ipv4": gateway, "ipv6": gateway}

	cloudInit        = &object{nested: map[string]*object{"interfaces": {many: true, decoys: addresses, nested: gateways}}}
	containerNetwork = &object{many: true, nested: gateways, decoys: append([]decoy{
		vlanID, tag, enabled,
		{name: "vlan_native", instead: "vlan", effect: untagged},
		{name: "connected", instead: "link_down", effect: connected},
	}, addresses...)}

	bridge = &object{decoys: []decoy{
		{name: "vids", instead: "vlans", effect: "A VLAN-aware bridge carries all VLANs."},
		{name: "bridge_vids", instead: "vlans", effect: "A VLAN-aware bridge carries all VLANs."},
		{name: "bridge_vlan_aware", instead: "vlan_aware", effect: "The bridge is not VLAN-aware."},
	}}
	ovsPort = &object{decoys: []decoy{
		{name: "tag", instead: "vlan", effect: "The port is untagged."},
		{name: "ovs_tag", instead: "vlan", effect: "The port is untagged."},
	}}
)

const (
	notAttached = "No existing volume or device is attached, so a new disk is empty."
	writable    = "The guest can write to the volume, unless it is already read-only."
)

var (
	size      = decoy{name: "size", instead: "size_gib", effect: "An existing or cloned volume keeps its size."}
	datastore = decoy{name: "datastore_id", instead: "storage", effect: "An existing volume stays where it is, and a new one goes to the default storage."}
	ro        = decoy{name: "ro", instead: "read_only", effect: writable}

	templateDisks = &object{many: true, decoys: []decoy{
		size, datastore, ro,
		{name: "readonly", instead: "read_only", effect: writable},
		{name: "file_id", instead: "import_from", effect: "No image is imported, so a new disk is empty."},
	}}
	mountPoints = &object{many: true, decoys: []decoy{
		size, datastore, ro,
		{name: "host_path", instead: "volume", effect: "The directory is not mounted. A new mount point is an empty volume that is destroyed with the container."},
	}}
)

const wiped = "It has no effect on which volumes a reinstall keeps."

var (
	reinstall = &object{decoys: []decoy{
		{name: "keep_disks", instead: "keep", effect: wiped, anyType: true},
		{name: "keep_mount_points", instead: "keep", effect: wiped, anyType: true},
		{name: "keep_volumes", instead: "keep", effect: wiped, anyType: true},
	}}
	onDestroy = &object{decoys: []decoy{
		{name: "purge_on_destroy", instead: "purge", effect: "A destroyed guest stays in backup jobs."},
		{name: "delete_unreferenced_disks_on_destroy", instead: "unreferenced_disks", effect: "A destroy leaves unreferenced volumes."},
		{name: "destroy_unreferenced_disks", instead: "unreferenced_disks", effect: "A destroy leaves unreferenced volumes."},
	}}
)
