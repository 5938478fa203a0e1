package mapping

import "terraform-provider-proxmox/internal/convert/expr"

// nodeSettings maps one of bpg's resources for a node. Each becomes a resource of its own, which
// manages only the settings that it has.
func nodeSettings(from string, own ...Row) Type {
	return Type{From: from, To: "proxmox_node_settings", Role: Recreated, Rows: rows(same("node_name:node"), own)}
}

var hostEntries = Row{
	From: "entry", To: "hosts", Shape: List,
	Doc: "only the lines between `# BEGIN terraform` and `# END terraform` are managed: delete the old lines once",
	Func: func(s Source) expr.Expr {
		s.Differs("the entries are added to /etc/hosts between markers. The old lines stay and take precedence: delete them after the switch, or later edits have no effect")
		return s.Fill(`"${$address} ${join(" ", $hostnames)}"`)
	},
	With: []string{"address", "hostnames"},
}

var repositoryHandle = same("node handle")

var repositorySwitch = each(to("enabled", "enabled"), dropped("node|file_path", "the node and the handle name the repository"))

// The types of a repository. bpg adds or finds it with one block, and enables it with another.
var (
	// StandardRepository adds a repository, and [RepositorySwitch] is then part of it.
	StandardRepository = Type{From: "apt_standard_repository", To: "proxmox_apt_repository", Role: Recreated, Rows: repositoryHandle}
	RepositorySwitch   = Type{From: "apt_repository", Role: GuestPart, Owner: "index", Rows: repositorySwitch}
	// FoundRepository enables a repository that its [RepositoryLookup] has found.
	FoundRepository = Type{From: "apt_repository", To: "proxmox_apt_repository", Role: Recreated, Owner: "index", Rows: rows(repositorySwitch, each(Row{
		From: "index", Dropped: "the `apt_standard_repository` that it comes from becomes part of the same resource",
	}))}
	RepositoryLookup = Type{From: "apt_standard_repository", Role: GuestPart, Rows: repositoryHandle}
)

var bpgNodes = []Type{
	nodeSettings("dns", to("domain", "dns.search_domain"), to("servers", "dns.servers").as(filled)),
	nodeSettings("time", to("time_zone", "timezone")),
	nodeSettings("node_config", to("description", "options.description").unset(empty)),
	nodeSettings("hosts", hostEntries),
	StandardRepository, FoundRepository,
	{From: "certificate", To: "proxmox_certificate", Role: Recreated, ImportID: `$node_name`, Reads: reads("ssl_fingerprint:fingerprint"), Rows: rows(
		same("node_name:node"), below("uploaded", password("private_key", "private_key_wo")), each(
			to("certificate", "uploaded.certificate").as(`$certificate_chain == null || $certificate_chain == "" ? $ : join("\n", [trimspace($), $certificate_chain])`).
				doc("the switch uploads it once more, which restarts the node's API"),
			dropped("overwrite", "import a certificate that the node already has"),
		))},
	{From: "cluster_options", To: "proxmox_cluster_options", Role: Recreated, Rows: rows(
		same("console description email_from http_proxy keyboard language mac_prefix max_workers next_id registered_tags user_tag_access"),
		same("ha_shutdown_policy:ha.shutdown_policy migration_cidr:migration.network migration_type:migration.type"),
		prefixed("bandwidth_limit_", "bandwidth_kib", "clone default migration move restore"),
		prefixed("crs_", "crs", "ha ha_rebalance_on_start ha_auto_rebalance ha_auto_rebalance_hold_duration ha_auto_rebalance_margin "+
			"ha_auto_rebalance_method ha_auto_rebalance_threshold"),
		each(
			block("tag_style", "tag_style", same("case_sensitive ordering shape"), each(
				to("color_map", "color_map").as(`[for tag, color in $ : "${tag}:${color.background}${try(":${color.text}", "")}"]`),
			)),
			manual("notify", "the cluster keeps its value; a proxmox_notification_matcher decides where notifications go"), leavesOmitted,
		),
	)},
	{From: "metrics_server", To: "proxmox_metric_server", Reads: reads("id:name"), Rows: rows(same("name server port"), each(
		disable,
		to("type", "graphite").as(`$ == "graphite" ? { protocol = $graphite_proto, path = $graphite_path } : null`),
		influxDB,
		to("type", "opentelemetry").
			as(`$ == "opentelemetry" ? { protocol = $opentelemetry_proto, path = $opentelemetry_path, verify_certificate = $opentelemetry_verify_ssl } : null`),
		unmanaged("mtu|timeout|influx_max_body_size|opentelemetry_compression|opentelemetry_headers|opentelemetry_max_body_size|"+
			"opentelemetry_resource_attributes|opentelemetry_timeout"),
	))},
}

const influxSettings expr.Form = `$ == "influxdb" ? { protocol = $influx_db_proto, organization = $influx_organization, bucket = $influx_bucket, ` +
	`api_path_prefix = $influx_api_path_prefix, verify_certificate = $influx_verify, ` +
	`token_wo = $influx_token == null ? $influx_token_wo : $influx_token, token_wo_version = $influx_token == null ? $influx_token_wo_version : 1 } : null`

var influxDB = to("type", "influxdb").by(func(s Source) expr.Expr {
	if !s.Get("influx_token").IsNull() {
		s.Differs("a new influx_token takes effect only if you also change influxdb.token_wo_version")
	}
	return s.Fill(influxSettings)
}, "influx_db_proto", "influx_organization", "influx_bucket", "influx_api_path_prefix", "influx_verify", "influx_token", "influx_token_wo", "influx_token_wo_version")

// prefixed returns rows for arguments whose common prefix becomes an object.
func prefixed(prefix, object, names string) []Row {
	all := below(object, same(names))
	for i := range all {
		all[i].From = prefix + all[i].From
	}
	return all
}
