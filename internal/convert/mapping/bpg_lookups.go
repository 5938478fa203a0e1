package mapping

import (
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

// orEmpty is a text that bpg reads as "" where this provider has null.
func orEmpty(text string) expr.Form { return expr.Form(text + ` == null ? "" : ` + text) }

// columns maps a data source that has a list for each attribute. ids has the keys, and texts have "" for null.
func columns(list, ids, attributes, texts string) []Read {
	all := []Read{read(ids, expr.Form("keys($."+list+")"))}
	for _, row := range same(attributes) {
		all = append(all, read(row.From, expr.Form("values($."+list+")[*]."+row.To)))
	}
	for _, row := range same(texts) {
		all = append(all, read(row.From, expr.Form("[for item in $."+list+" : ")+orEmpty("item."+row.To)+"]"))
	}
	return all
}

// texts maps attributes of the object of [oneOf] that bpg reads as "" if they are not set.
func texts(names string) []Read {
	var all []Read
	for _, row := range same(names) {
		all = append(all, read(row.From, orEmpty("§."+row.To)))
	}
	return all
}

// GuestFilters are the names of the filter blocks in bpg's lists of guests.
var GuestFilters = []string{"name", "node_name", "status", "template"}

func guestList(from, kind string) Type {
	list := Read{
		From: from, To: `for guest in $.guests`, Fields: common(fields("guest", "name node_name:node status tags template vm_id:vmid")),
		Optional: true, Note: "the list is now sorted by VMID, and no longer by node and name",
	}
	for i, value := range []string{"guest.name", "guest.node", "guest.status", "tostring(guest.template)"} {
		list.Where = append(list.Where, expr.Form(strings.NewReplacer("§", "$"+GuestFilters[i]+"__", "VALUE", value).Replace(
			`§regex == true ? anytrue([for pattern in §values : can(regex(pattern, VALUE))]) : contains([for text in §values : tostring(text)], VALUE)`)))
	}
	return Type{From: from, To: "proxmox_guests", Role: Data, Reads: []Read{list}, Rows: rows(same("node_name:node tags"), each(
		fixed("kind", expr.String(kind)), fixed("include_templates", expr.True),
		block("filter", "", each(dropped("name|values|regex", filteredInReferences))),
	))}
}

func mappingList(list string) *Type {
	return &Type{From: "hardware_mappings", To: "proxmox_" + list, Role: Data, Reads: []Read{read("ids", expr.Form("toset(keys($."+list+"))"))}, Rows: each(
		dropped("type", "it must be a constant, and selects the data source of PCI, USB or directory mappings"),
		manual("check_node", "the plan of a mapping checks its devices"),
	)}
}

// MappingLists has the forms of bpg's list of hardware mappings, by its type.
var MappingLists = map[string]*Type{"pci": mappingList("pci_mappings"), "usb": mappingList("usb_mappings"), "dir": mappingList("directory_mappings")}

const (
	acmeAccountOf = `$.acme_accounts[$name == null ? "default" : $name]`
	subnet        = `$.sdn_subnets["${$vnet}/${$cidr}"]`
	haResource    = `$.guests[regex("[0-9]+", $resource_id)]`
)

// replicationFields are the attributes of a replication job, which is named job.
var replicationFields = append(fields("job", "id comment guest:vmid schedule source target"),
	Field{Name: "disable", Form: `!job.enabled`}, Field{Name: "jobnum", Form: `tonumber(split("-", job.id)[1])`}, Field{Name: "type", Form: `"local"`})

func replicationReads() []Read {
	var all []Read
	for _, field := range replicationFields {
		all = append(all, read(field.Name, "[for job in $.jobs : "+field.Form+"][0]"))
	}
	return all
}

var bpgLookups = []Type{
	{From: "proxmox_vm|vm2", To: "proxmox_vm", Role: Data, Reads: reads("id:vmid node_name:node name description status tags"), Rows: each(
		to("id", "vmid"), onAnyNode, dropped("timeouts", "the provider's `timeouts` limits the read"),
	)},
	oneOf("pool", "pools", "pool_id", "", texts("comment")...),
	oneOf("role", "roles", "role_id", "privileges"),
	oneOf("group", "groups", "group_id", "", texts("comment")...),
	oneOf("user", "users", "user_id", "enabled", append(texts("comment email first_name last_name"), read("groups", `sort(§.groups)`))...),
	oneOf("hagroup", "ha_groups", "group", "comment nodes restricted", read("no_failback", `!§.failback`)),
	{From: "hagroups", To: "proxmox_ha_groups", Role: Data, Reads: []Read{read("group_ids", `toset(keys($.ha_groups))`)}},
	{From: "haresource", To: "proxmox_ha", Role: Data, Rows: each(dropped("resource_id", namedInReferences)), Reads: []Read{
		read("id", `$resource_id`), read("state", haResource+".requested_state"), read("type", haResource+".type"),
	}},
	{From: "haresources", To: "proxmox_ha", Role: Data, Rows: each(dropped("type", filteredInReferences)), Reads: []Read{
		{From: "resource_ids", To: `toset([for guest in $.guests : "${guest.type}:${guest.vmid}" if $type == null ? true : guest.type == $type])`, Optional: true},
	}},
	{From: "replication", To: "proxmox_replication", Role: Data, Rows: same("id:job"), Reads: replicationReads()},
	{From: "replications", To: "proxmox_replication", Role: Data, Reads: []Read{
		{From: "replications", To: `for job in $.jobs`, Fields: common(replicationFields), Lacks: []string{"rate", "remove_job"}},
	}},
	{From: "backup_jobs", To: "proxmox_backup_jobs", Role: Data, Reads: []Read{{
		From: "jobs", To: `for job in $.backup_jobs`, Lacks: []string{"prune_backups"},
		Fields: common(append(fields("job", "id all comment compress enabled mailnotification:mail_notification mode node notes_template notification_mode pool protected schedule storage"),
			Field{Name: "mailto", Form: `job.mailto == null ? null : [for address in job.mailto : address]`},
			Field{Name: "exclude", Form: `job.exclude == null ? null : [for vmid in job.exclude : tostring(vmid)]`},
			Field{Name: "vmid", Form: `job.guests == null ? null : [for vmid in job.guests : tostring(vmid)]`})),
	}}},
	{From: "acme_account", To: "proxmox_acme_accounts", Role: Data, Rows: each(dropped("name", namedInReferences)), Reads: []Read{
		{From: "directory", To: acmeAccountOf + ".directory", Optional: true}, {From: "tos", To: acmeAccountOf + ".terms_of_service", Optional: true},
	}},
	{From: "acme_accounts", To: "proxmox_acme_accounts", Role: Data, Reads: []Read{read("accounts", `toset(keys($.acme_accounts))`)}},
	oneOf("acme_plugin", "acme_plugins", "plugin", "", read("type", `§.dns == null ? "standalone" : "dns"`),
		read("api", `§.dns == null ? null : §.dns.api`), read("validation_delay", `§.dns == null ? null : §.dns.validation_delay_seconds`)),
	{From: "acme_plugins", To: "proxmox_acme_plugins", Role: Data, Reads: []Read{{
		From: "plugins", To: `for plugin in $.acme_plugins`, Lacks: []string{"data", "digest"},
		Fields: common([]Field{
			{Name: "plugin", Form: `plugin.name`},
			{Name: "type", Form: `plugin.dns == null ? "standalone" : "dns"`},
			{Name: "api", Form: `plugin.dns == null ? null : plugin.dns.api`},
			{Name: "validation_delay", Form: `plugin.dns == null ? null : plugin.dns.validation_delay_seconds`},
		}),
	}}},
	oneOf("metrics_server", "metric_servers", "name", "server port", read("disable", `!§.enabled`),
		read("type", `§.graphite != null ? "graphite" : §.influxdb != null ? "influxdb" : "opentelemetry"`)),
	oneOf("hardware_mapping_dir", "directory_mappings", "name", "name comment map:directories"),
	*MappingLists["pci"],
	oneOf("sdn_controller_evpn", "sdn_controllers", "id", "asn:evpn.asn peers:evpn.peers fabric:evpn.fabric"),
	oneOf("proxmox_sdn_controller_bgp", "sdn_controllers", "id", bgpAttributes),
	{From: "sdn_subnet", To: "proxmox_sdn_subnets", Role: Data, Rows: each(dropped("vnet|cidr", namedInReferences), dropped("dhcp_range", "it never selected the subnet")), Reads: []Read{
		read("gateway", subnet+".gateway"), read("snat", subnet+".snat"),
		read("dhcp_dns_server", subnet+".dhcp_dns_server"), read("dns_zone_prefix", subnet+".dns_zone_prefix"),
		read("dhcp_range", `try([for span in `+subnet+`.dhcp_ranges : { start_address = span.first, end_address = span.last }][0], null)`),
	}},
	{From: "hosts", Role: Data, Stays: "the data source proxmox_node_settings has only the lines of /etc/hosts that this provider wrote"},
	{From: "apt_repository", Role: Data, Stays: "it names an entry by its position in a file, which changes when the file is edited"},
	{From: "apt_standard_repository", Role: Data, Stays: "only as the lookup for one `apt_repository` does it become part of a proxmox_apt_repository"},
	{From: "proxmox_cluster_firewall_security_groups", Role: Data, Stays: "this provider has no list of security groups"},
	{From: "ceph_status", Role: Data, Stays: "this provider does not report the health of Ceph: use a monitoring system"},
}
