package datacenter

import (
	"context"
	"net/netip"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// clusterID is the id of the cluster options, which exist once.
var clusterID = types.StringValue("cluster")

var clusterOptions = objects.Kind{
	Name: "cluster_options", Noun: "options of the", ID: "{id}",
	Doc: "Manages options of the cluster (Datacenter > Options).\n\nOnly the configured options are read and changed. " +
		"Removing an option, or destroying the resource, resets it to the default of Proxmox VE, not to the value that it had before. " +
		"To keep the values, use a `removed` block with `destroy = false`.\n\n" +
		"Several resources and states can manage different options. Set each option in one place only: with two, each apply overwrites the other's value, and a destroy of either resets the option for both. " +
		"Proxmox VE does not record who has set an option. So the plan warns when the resource first sets an option that already has a value, when a value that it has overwritten comes back, and before it resets such an option. " +
		"The state that came first gets no warning while both set the same value.",
	Sections: []objects.Section{{Path: "/cluster/options", NeedsAudit: true, Presets: map[string]string{"keyboard": "en-us", "mac_prefix": "BC:24:11"}}},
	Decode: func(options proxmox.Object) {
		options.FlattenProperties()
		options["registered-tags"] = strings.ReplaceAll(options["registered-tags"], "\n", ";")
	},
	Validate: requireBalancing, Check: checkClusterOptions,
	Settings: settings.Group{
		Arrange: func(_, planned, _ map[string]attr.Value) { planned["id"] = clusterID },
		Settings: []settings.Setting{
			{Name: "id", Key: "id", Place: settings.Whole{}, Source: settings.Reported, Absent: clusterID, Form: settings.Text{}, Doc: "Always `cluster`."},
			option("console", settings.Choice("vv", "html5", "xtermjs"), "The default console viewer: `vv` (SPICE), `html5` (noVNC) or `xtermjs`."),
			option("description", rows.Formatted(settings.NotZero, settings.AtMost(64<<10)), "The notes of the cluster."),
			option("email_from", rows.Formatted(settings.OneLine|settings.ASCII, rows.MailAddress), "The sender address of emails from Proxmox VE."),
			option("http_proxy", rows.Formatted(settings.OneLine|settings.Bytes, settings.Matching(`http://.*`, "a URL that begins with http://")), "The HTTP proxy for downloads of updates and images, such as `http://proxy.example.com:3128`."),
			option("keyboard", rows.Formatted(settings.OneLine, settings.Matching(`[a-z]{2}(-[a-z]{2})?`, `a layout such as "de" or "en-us"`)), "The keyboard layout of VM consoles, such as `de` or `en-us`. It takes the values of a VM's `keyboard`."),
			option("language", rows.Formatted(settings.OneLine, settings.Matching(`[a-z]{2,3}(_[A-Z]{2})?`, `a language such as "de" or "pt_BR"`)), "The language of the web interface, such as `en`, `de` or `pt_BR`."),
			option("mac_prefix", settings.Text{Stored: settings.NotEmpty, Fold: strings.ToUpper, Formats: []settings.Format{macPrefix}}, "The prefix of generated MAC addresses. Defaults to `BC:24:11`."),
			option("max_workers", settings.Integer{Least: 1}, "The maximum number of guests that a bulk action on a node, such as Bulk "+
				"Migrate or Bulk Shutdown, handles in parallel."),
			{
				Name: "registered_tags", Key: "registered-tags", Place: settings.Whole{}, Form: settings.TextSet{Spelling: settings.TagList, Validators: []validator.Set{setvalidator.ValueStringsAre(validators.Tag())}},
				Doc: "Tags that only users with `Sys.Modify` on `/` can set on guests.",
			},
		},
		Groups: []*settings.Group{
			{Name: "migration", Doc: "How guests are migrated.", Settings: transport("migration", "")},
			{Name: "replication", Doc: "How volumes are replicated. Needs Proxmox VE 9 or later.", Settings: transport("replication", "9.0")},
			{Name: "next_id", Doc: "The range from which Proxmox VE suggests VMIDs. The provider uses its own `vmid_range` instead.", Settings: []settings.Setting{
				property("next-id", "lower", settings.Integer{Least: validators.MinVMID}, "The lowest VMID, inclusive. Defaults to `100`."),
				property("next-id", "upper", settings.Integer{Least: validators.MinVMID}, "The upper limit of the suggested VMIDs, exclusive. Defaults to `1000000`."),
				since93(property("next-id", "unique", settings.Boolean{}, "Whether Proxmox VE suggests only VMIDs that no guest has ever had. Defaults to `false`.")),
				since93(property("next-id", "enforce", settings.Boolean{}, "Whether Proxmox VE rejects new guests outside this range, so that it has to include the provider's `vmid_range` and `template_range`. "+
					"With `unique`, it also rejects VMIDs that were used before, so that no guest can be replaced under its VMID, and no container reinstalled. Defaults to `false`.")),
			}},
			{Name: "token_policy", Doc: "Rules for new API tokens, and for changed values of existing ones. See [Token policies](../guides/tokens-and-privileges.md#token-policies).", Settings: []settings.Setting{
				tokenRule("require-expiry", "Whether tokens must expire."),
				since93(settings.Setting{
					Name: "max_lifetime_seconds", Key: "token-policy", Place: settings.Prop{Name: "max-lifetime"}, Form: settings.Integer{Least: 1},
					Doc: "How far in the future a token's expiry may be when it is set. With this limit, tokens must expire.",
				}),
				tokenRule("default-to-max-lifetime", "Whether a new token without an expiry gets `max_lifetime_seconds`, and is not rejected."),
				tokenRule("disallow-expiry-extension", "Whether Proxmox VE rejects postponing or removing a token's expiry."),
				tokenRule("allow-extension-on-regenerate", "Whether a token that gets a new secret is exempt from `disallow_expiry_extension`."),
				tokenRule("require-privilege-separation", "Whether tokens must have privilege separation."),
			}},
			{Name: "ha", Doc: "Settings of the HA manager.", Settings: []settings.Setting{
				property("ha", "shutdown_policy", settings.Choice("freeze", "failover", "conditional", "migrate"), "What happens to HA-managed guests when their node shuts "+
					"down: `freeze`, `failover`, `migrate` or `conditional`. Defaults to `conditional`."),
			}},
			{Name: "crs", Doc: "Cluster resource scheduling (CRS): how the HA manager chooses nodes for guests.", Settings: []settings.Setting{
				property("crs", "ha", settings.Choice("basic", "static", "dynamic"), "The scheduler: `basic` balances the number of guests, `static` their configured CPU and memory, and `dynamic` (Proxmox VE 9 or later) their actual usage. Defaults to `basic`."),
				property("crs", "ha-rebalance-on-start", settings.Boolean{}, "Whether the HA manager chooses the best node again whenever "+
					"an HA-managed guest starts."),
				balancing("", settings.Boolean{}, "Whether the HA manager migrates running guests to even out the load of the nodes. It needs the scheduler `static` or `dynamic`. "+
					"A guest's `ha.auto_rebalance` exempts it. Defaults to `false`."),
				balancing("-threshold", settings.Number{Most: 100}, "The imbalance of the nodes, in percent, above which guests are migrated. Defaults to `30`."),
				balancing("-margin", settings.Number{Most: 100}, "By how many percent a migration must reduce the imbalance. Defaults to `10`."),
				balancing("-hold-duration", settings.Number{}, "For how many rounds of the HA manager, of ten seconds each, the threshold must be exceeded. Defaults to `3`."),
				balancing("-method", settings.Choice("bruteforce", "topsis"), "How the best migration is found: `bruteforce` or `topsis`. Defaults to `bruteforce`."),
			}},
			{Name: "bandwidth_kib", Doc: "Bandwidth limits in KiB/s.", Settings: []settings.Setting{
				property("bwlimit", "default", settings.Number{}, "The bandwidth limit in KiB/s for operations that have no specific limit."), property("bwlimit", "clone", settings.Number{}, "The bandwidth limit in KiB/s for cloning disks."),
				property("bwlimit", "migration", settings.Number{}, "The bandwidth limit in KiB/s for migrations."), property("bwlimit", "move", settings.Number{}, "The bandwidth limit in KiB/s for moving disks to another storage."),
				property("bwlimit", "restore", settings.Number{}, "The bandwidth limit in KiB/s for restoring backups."),
			}},
			{Name: "tag_style", Doc: "How tags are shown.", Settings: []settings.Setting{
				property("tag-style", "shape", settings.Choice("full", "circle", "dense", "none"), "The shape of tags in the resource tree: `full`, `circle`, `dense` or `none`."),
				property("tag-style", "ordering", settings.Choice("config", "alphabetical"), "The order of tags: `config` (as in the guest's configuration) or `alphabetical`."),
				property("tag-style", "case-sensitive", settings.Boolean{}, "Whether tags are case-sensitive."),
				property("tag-style", "color-map", settings.TextSet{Spelling: settings.SemicolonList.As(settings.OneLine, tagColors)}, "Tag colours, each as tag, background colour and optional text colour: `prod:ff0000:ffffff`."),
			}},
			{Name: "user_tag_access", Doc: "Which tags users without `Sys.Modify` on `/` can set.", Settings: []settings.Setting{
				property("user-tag-access", "user-allow", settings.Choice("none", "list", "existing", "free"), "Which tags users without `Sys.Modify` on `/` can set. `free` allows any tag, `existing` those in use or in `user_allow_list`, `list` only those in `user_allow_list`, and `none` no tag. Defaults to `free`."),
				property("user-tag-access", "user-allow-list", settings.TextSet{Spelling: settings.SemicolonList.As(settings.OneLine, plainTag)}, "The tags that users can set if `user_allow` is `list` or `existing`."),
			}},
			{Name: "webauthn", Doc: "Settings of WebAuthn two-factor authentication.", Settings: []settings.Setting{
				property("webauthn", "rp", rows.Formatted(settings.OneLine|settings.Latin1), "The display name of the relying party."),
				property("webauthn", "origin", rows.Formatted(settings.OneLine|settings.Latin1), "The origin: the URL of the web interface that users open."),
				property("webauthn", "id", rows.Formatted(settings.OneLine|settings.Latin1), "The relying party id: the domain name in `origin`. Changing "+
					"it invalidates all registered WebAuthn keys."),
				property("webauthn", "allow-subdomains", settings.Boolean{}, "Whether WebAuthn also accepts subdomains of `origin`. Defaults to `true`."),
			}},
		},
	},
}

var (
	macPrefix     = settings.Matching(`(?i)[a-f0-9][02468ace](:[a-f0-9]{2}){0,5}:?`, `the beginning of a unicast MAC address, such as "BC:24:11"`)
	plainTag      = settings.Matching(`\w[\w+.-]*`, "a set of tags: ASCII letters, digits and _, and after the first character also -, + and .")
	tagColors     = settings.Matching(`\w[\w+.-]*(:[0-9A-Fa-f]{6}){1,2}`, `a set of tags with their colours, such as "prod:ff0000" or "prod:ff0000:ffffff"`)
	transportCIDR = settings.Accepting(func(text string) bool {
		_, err := netip.ParsePrefix(text)
		return err == nil
	}, `a network such as "10.0.0.0/24"`)
)

// option returns the setting for a plain option.
func option(key string, form settings.Form, doc string) settings.Setting {
	return settings.Setting{Name: key, Key: key, Place: settings.Whole{}, Form: form, Doc: doc}
}

// property returns the setting for one property of an option's property string.
func property(key, name string, form settings.Form, doc string) settings.Setting {
	return settings.Setting{Name: strings.ReplaceAll(name, "-", "_"), Key: key, Place: settings.Prop{Name: name}, Form: form, Doc: doc}
}

// since93 marks a setting that PVE 9.3 introduced.
func since93(row settings.Setting) settings.Setting {
	row.Since = "9.3"
	row.Doc += " Needs Proxmox VE 9.3 or later."
	return row
}

// tokenRule returns a flag of the token policy.
func tokenRule(name, doc string) settings.Setting {
	return since93(property("token-policy", name, settings.Boolean{}, doc+" Defaults to `false`."))
}

// balancing returns a setting of HA's automatic balancing.
func balancing(suffix string, form settings.Form, doc string) settings.Setting {
	row := property("crs", "ha-auto-rebalance"+suffix, form, doc+" Needs Proxmox VE 9.2 or later.")
	row.Since = "9.2"
	return row
}

// requireBalancing rejects the options of automatic balancing without its switch, as PVE does.
func requireBalancing(config settings.Document, diags *diag.Diagnostics) {
	crs := settings.Fields(config.Values["crs"])
	for name, value := range crs {
		if strings.HasPrefix(name, "ha_auto_rebalance_") && settings.IsKnown(value) && settings.IsNull(crs["ha_auto_rebalance"]) {
			diags.AddAttributeError(settings.At("crs").AtName(name), name+" needs ha_auto_rebalance", "Set crs.ha_auto_rebalance to true or false.")
		}
	}
}

func checkClusterOptions(ctx context.Context, c *objects.Change) {
	for _, options := range []settings.Document{c.State, c.Plan} {
		if fills := settings.Field(options.Values["token_policy"], "default_to_max_lifetime"); !settings.IsNull(fills) && !settings.IsFalse(fills) {
			c.Client.View.RecordFilledTokenExpiry()
		}
	}
	if !settings.IsSame(c.Plan.Values["next_id"], c.State.Values["next_id"]) {
		checkNextIDRange(ctx, c)
		checkRecreatedGuests(ctx, c)
	}
}

// transport returns the settings of migration or replication. PVE requires a type along with the
// network. The network comes first, so that the type is dropped when both are removed.
func transport(key, since string) []settings.Setting {
	typ := settings.Prop{Name: "type", Off: "secure"}
	return []settings.Setting{
		{
			Name: "network", Key: key, Place: transportNetwork{settings.Prop{Name: "network", Head: &typ}}, Form: rows.Formatted(settings.OneLine, transportCIDR), Since: since,
			Doc: "The network to use, such as `10.0.0.0/24`.",
		},
		{Name: "type", Key: key, Place: typ, Since: since, Form: settings.Choice("secure", "insecure"), Doc: "How the traffic between nodes is sent: `secure` uses an SSH tunnel; `insecure` is faster and not encrypted. Defaults to `secure`."},
	}
}

// transportNetwork is the place of the network property. Removing it also removes a type that was
// only added for it.
type transportNetwork struct{ settings.Prop }

// Drop removes the network.
func (p transportNetwork) Drop(value string) (string, error) {
	rest, err := p.Prop.Drop(value)
	if rest == p.Head.Name+"="+p.Head.Off {
		return "", err
	}
	return rest, err
}
