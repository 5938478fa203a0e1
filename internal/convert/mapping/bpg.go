package mapping

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

var bpg = Provider{
	Source: "bpg/proxmox", Name: "bpg",
	Variables: "no PROXMOX_VE_* variable is read: set PROXMOX_ENDPOINT, PROXMOX_TOKEN (for PROXMOX_VE_API_TOKEN), PROXMOX_USERNAME, " +
		"PROXMOX_PASSWORD (also for PROXMOX_VE_AUTH_TICKET), PROXMOX_HEADERS (for PROXMOX_VE_API_HEADERS, as a JSON object) " +
		"and PROXMOX_INSECURE instead; " + otherPort + otherPath,
	Config: rows(each(endpoint("endpoint", true)), same("insecure api_headers:headers"), authTicket, optional(empty, "api_token:token username password"), each(
		dropped("ssh", "this provider uses only the API, so a setting that only root@pam may change needs `username` and `password`"),
		dropped("tmp_dir", "images are unpacked in `TMPDIR`"),
		dropped("min_tls", "TLS 1.2 and newer are accepted"),
		dropped("random_vm_ids|random_vm_id_start|random_vm_id_end", "new guests get the next free VMID of `vmid_range`"),
		dropped("csrf_prevention_token", "the login with the ticket returns one"), manual("otp", "use a token, or a ticket as `password`"),
	)),
	Types: slices.Concat([]Type{bpgVM, bpgNewVM, bpgContainer, bpgBootstrap}, bpgFiles, bpgAccess, bpgFirewalls, bpgStorages, bpgCeph,
		bpgNetworks, bpgFabrics, bpgCluster, bpgNodes, bpgStorageData, bpgData, bpgLookups),
}

// authTicket comes before the rows of username and password, because bpg prefers it to them. A ticket names its user.
var authTicket = each(to("auth_ticket", "username").as(`try(split(":", $)[1], null)`), to("auth_ticket", "password").unset(empty))

const neverOverwritten = "a file that the resource did not create is never overwritten"

var imageReads = reads("id:volume_id size:size_bytes file_size:size_bytes datastore_id:storage node_name:node content_type:content file_name")

var bpgFiles = []Type{
	{From: "download_file", To: "proxmox_image", Reads: imageReads, Rows: rows(
		same("node_name:node datastore_id:storage url verify:verify_certificates"), each(compression), each(
			imageContent, imageName("url"), checksum,
			to("upload_timeout", "timeouts.create").as(seconds), dropped("overwrite_unmanaged", neverOverwritten),
			to("overwrite", "overwrite").doc("bpg's default, `true`, is not written out, because a replaced image replaces the guests that name it in `replace_triggered_by`"),
		))},
	{From: "oci_image", To: "proxmox_image", Reads: imageReads, Rows: rows(same("node_name:node datastore_id:storage reference:oci_reference file_name"), each(
		fixed("content", `"vztmpl"`), to("upload_timeout", "timeouts.create").as(seconds), dropped("overwrite|overwrite_unmanaged", neverOverwritten),
	))},
	{From: "file", To: "proxmox_image", Reads: imageReads, Rows: rows(same("node_name:node datastore_id:storage"), each(
		imageContent,
		block("source_file", "", each(
			Row{
				From: "path", To: "url", Form: `can(regex("^https?://", $)) ? $ : null`,
				Differs: "a file that changes under its URL is not downloaded again, as it is with bpg/proxmox since 0.127: give it a new checksum, or set overwrite = true",
			},
			Row{
				From: "path", To: "source_file", Form: `can(regex("^https?://", $)) ? null : $`,
				Differs: "a local file whose contents change is uploaded again, which replaces the guests that name the image in replace_triggered_by. " +
					"bpg/proxmox does that only since 0.127, and not with source_file[0].changed in ignore_changes",
			},
			to("path", "download_by").as(`can(regex("^https?://", $)) ? "provider" : null`), imageName("path"),
			to("checksum", "checksum").unset(empty).as(`"sha256:${$}"`), to("insecure", "verify_certificates").as(`$ ? false : null`),
			dropped("min_tls", "TLS 1.2 and newer are accepted"), dropped("changed", "the provider notices a changed file by itself"),
		)),
		dropped("file_mode|upload_mode", "it applies only to an upload by SSH"),
		manual("source_raw", "the API cannot upload snippets: the file stays with bpg, or its text goes into a VM's `seed`"),
		to("timeout_upload", "timeouts.create").as(seconds), dropped("overwrite", neverOverwritten),
	))},
}

var checksum = to("checksum", "checksum").as(`$ == null || $ == "" ? null : "${$checksum_algorithm}:${$}"`)

var imageContent = to("content_type", "content").by(func(s Source) expr.Expr {
	content := s.Get("")
	if text, constant := content.Text(); constant && !slices.Contains([]string{"iso", "vztmpl", "import"}, text) {
		s.Manual("the API cannot upload " + text + ": the file stays with bpg, or user data goes into a VM's `seed`")
	}
	if s.IsDiskImage() {
		if compression := s.Get("decompression_algorithm"); !compression.IsNull() && compression != empty {
			s.Differs("a compressed disk image is now downloaded and unpacked by the machine that runs the apply, and not by the node: that machine must reach the URL")
		}
		return `"import"`
	}
	return content
}).doc("a disk image stored as `iso` is downloaded again as `import`; cloud-init snippets [become seeds](switching.md#snippets-become-seeds); other snippets and backups stay with bpg")

// imageName maps the file name. A disk image needs the extension of its format.
func imageName(source string) Row {
	return to("file_name", "file_name").by(func(s Source) expr.Expr {
		name, from := s.Get(""), s.Get(source)
		if !s.IsDiskImage() {
			return s.Fill(`$ == "" ? null : $`)
		}
		format := expr.Expr(`".qcow2"`)
		if s.IsRawImage() || strings.Contains(string(name+from), ".raw") {
			format = `".raw"`
		} else if !strings.Contains(string(name+from), ".qcow2") {
			s.Note("the image is assumed to be qcow2: if it is raw, end file_name in .raw")
		}
		return s.Fill(`"${trimsuffix(trimsuffix($1, ".img"), $2)}${$2}"`, s.Fill(`$ == null ? basename($1) : $`, from), format)
	}, source)
}

// ACL maps an inline acl block of a user or group to a proxmox_acl.
var ACL = each(to("path", "path"), to("role_id", "role"), to("propagate", "propagate").or("false"))

var bpgAccess = []Type{
	bpgRealmSync,
	{From: "pool", To: "proxmox_pool", ImportID: `$pool_id`, Rows: same("pool_id:name comment"), Reads: reads("id:name")},
	{From: "role", To: "proxmox_role", ImportID: `$role_id`, Rows: same("role_id:name privileges"), Reads: reads("id:name")},
	{From: "group", To: "proxmox_group", ImportID: `$group_id`, Principal: `"@${$.name}"`, Rows: same("group_id:name comment"), Reads: reads("id:name")},
	{From: "user", To: "proxmox_user", SameState: true, Principal: `$.user_id`, Reads: reads("id:user_id"), Rows: rows(
		same("user_id comment email enabled first_name last_name groups"), password("password", "password_wo"), password("keys", "keys_wo"),
		each(to("expiration_date", "expires_at").unset(`"1970-01-01T00:00:00Z"`)),
	)},
	{
		From: "user_token", To: "proxmox_user_token", ImportID: `"${$user_id}!${$token_name}"`,
		Rows:  same("user_id token_name:name comment expiration_date:expires_at privileges_separation:privilege_separation"),
		Reads: reads("id:token_id", read("value", `"${$.token_id}=${$.secret}"`)),
	},
	{
		From: "acl", To: "proxmox_acl",
		ImportID: `"${$group_id != null ? "@${$group_id}" : $token_id != null ? $token_id : $user_id}:${$role_id}:${$path}"`,
		Rows:     rows(same("path role_id:role propagate user_id:principal token_id:principal"), each(to("group_id", "principal").as(`"@${$}"`))),
	},
	{From: "realm_ldap", To: "proxmox_realm", Reads: reads("id:name"), Rows: rows(same("realm:name comment default"), below("ldap",
		same("base_dn server1:server server2:fallback_server bind_dn case_sensitive filter group_dn group_filter port sync_attributes"),
		each(to("mode", "mode").as(`$ != null ? $ : $secure == true ? "ldaps" : "ldap"`).or(`"ldap"`), to("verify", "verify").or("false")),
		password("bind_password", "bind_password_wo"), each(to("user_attr", "user_attr").or(`"uid"`))),
		each(unmanaged("ca_path|cert_key_path|cert_path|ssl_version|group_classes|group_name_attr|user_classes|sync_defaults_options")))},
	{From: "realm_openid", To: "proxmox_realm", Reads: reads("id:name"), Rows: rows(same("realm:name comment default"), below("openid",
		same("client_id issuer_url autocreate client_key_wo client_key_wo_version groups_autocreate groups_claim groups_overwrite query_userinfo scopes username_claim"),
		password("client_key", "client_key_wo")), each(unmanaged("acr_values|audiences|prompt")))},
}

// below returns rows that write into an object.
func below(object string, groups ...[]Row) []Row {
	all := rows(groups...)
	for i := range all {
		if all[i].To != "" {
			all[i].To = object + "." + all[i].To
		}
	}
	return all
}

var firewallScope = each(to("vm_id", "scope").
	as(`$ != null ? { vm = $ } : $container_id != null ? { container = $container_id } : $node_name != null ? { node = $node_name } : { cluster = true }`).
	or(`{ cluster = true }`).doc("a `vm_id` that names a container becomes `scope.container`, and one of unknown kind leaves a to-do. `foreign = true` is added unless the scope is a guest"))

var firewallRules = list("rule", "rules", same("enabled"),
	optional(empty, "source dest:destination sport:source_port dport:destination_port proto:protocol macro iface:interface log:log_level comment"),
	each(
		to("type", "direction").as(`$security_group == null || $security_group == "" ? $ : "group"`),
		to("action", "action").as(`$security_group == null || $security_group == "" ? $ : $security_group`),
	))

const firewallID expr.Form = `$vm_id != null || $container_id != null ? null : $node_name != null ? "node/${$node_name}" : "cluster"`

var bpgFirewalls = []Type{
	{From: "firewall_rules", To: "proxmox_firewall", Role: FirewallPart, ImportID: firewallID, Rows: rows(firewallScope, each(firewallRules))},
	{From: "firewall_options", To: "proxmox_firewall", Role: FirewallPart, Rows: rows(firewallScope, below("options",
		same("enabled ipfilter:ip_filter macfilter:mac_filter log_level_in log_level_out"),
		each(to("input_policy", "policy_in").or(`"DROP"`), to("output_policy", "policy_out"), to("dhcp", "dhcp").or("false"), to("ndp", "ndp").or("false"), to("radv", "radv").or("true"))))},
	{From: "firewall_alias", To: "proxmox_firewall", Role: FirewallPart, ImportID: firewallID, Rows: rows(firewallScope, each(
		to("cidr", "aliases.{name}"), to("comment", "comments.{name}").unset(empty),
	))},
	{From: "firewall_ipset", To: "proxmox_firewall", Role: FirewallPart, ImportID: firewallID, Rows: rows(firewallScope, each(
		to("comment", "comments.{+name}").unset(empty),
		Row{
			From: "cidr", To: "ip_sets.{name}", Shape: List, Form: `$nomatch == true ? "!${$name}" : $name`, Implied: true,
			Doc:  "a set named `ipfilter-net0` stays with bpg: write `spoof_protection`",
			Rows: each(dropped("comment", "an existing comment of a member stays; `comments` can manage it")),
		},
	))},
	{From: "cluster_firewall", To: "proxmox_firewall", Role: FirewallPart, ImportID: `"cluster"`, Rows: rows(
		each(fixed("scope", `{ cluster = true }`), block("log_ratelimit", "", each(to("enabled", "options.log_rate_limit").or(`"enable=1,burst=5,rate=1/second"`).
			as(`"enable=${$ == false ? 0 : 1},burst=${$burst == null ? 5 : $burst},rate=${$rate == null ? "1/second" : $rate}"`)))),
		below("options", same("enabled ebtables input_policy:policy_in output_policy:policy_out forward_policy:policy_forward")))},
	{From: "node_firewall", To: "proxmox_firewall", Role: FirewallPart, ImportID: firewallID, Rows: rows(each(to("node_name", "scope").as(`{ node = $ }`), leavesOmitted),
		below("options", same("enabled log_level_forward log_level_in log_level_out ndp nftables nosmurfs:no_smurfs smurf_log_level tcp_flags_log_level "+
			"tcpflags:tcp_flags nf_conntrack_allow_invalid:conntrack_allow_invalid nf_conntrack_max:conntrack_max nf_conntrack_tcp_timeout_established:conntrack_tcp_timeout_established_seconds")))},
	{
		From: "cluster_firewall_security_group", To: "proxmox_firewall", Role: FirewallPart, ImportID: `"security_group/${$name}"`,
		Rows:  each(to("name", "scope").as(`{ security_group = $ }`), to("comment", "comment"), firewallRules, dropped("node_name|vm_id|container_id", "a security group belongs to the cluster")),
		Reads: groupReads,
	},
	{
		From: "proxmox_cluster_firewall_security_group", To: "proxmox_firewall", Role: FirewallPart, ImportID: `"security_group/${$name}"`, Reads: groupReads,
		Rows: each(
			Row{From: "name", To: "scope", Form: `{ security_group = $ }`, Differs: "a new name now replaces the security group, which bpg/proxmox renamed"}, to("comment", "comment"),
			list("rule", "rules", same("type:direction action enabled"), optional(empty, "proto:protocol macro log:log_level comment"), each(
				to("source", "source").as(joinedSet), to("dest", "destination").as(joinedSet), to("sport", "source_port").as(joinedSet), to("dport", "destination_port").as(joinedSet),
			)),
		),
	},
}

var groupReads = reads("name:scope.security_group id:scope.security_group")

// joinedSet has the order in which bpg wrote a set into a rule, so that the switch does not rewrite the rule.
const joinedSet expr.Form = `try(length($), 0) == 0 ? null : join(",", sort($))`

// leavesOmitted is for an object that always exists, whose options bpg reset unless they were configured.
var leavesOmitted = Row{IfOmitted: "an option that you have never configured is now left as it is, where bpg/proxmox reset it to its default: write those that must not change"}
