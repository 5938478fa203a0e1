package node

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"maps"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var acmeAccount = objects.Kind{
	Name: "acme_account", Noun: "ACME account", Plural: "acme_accounts", ID: "{name}",
	Doc: "Manages an account at an ACME certificate authority, such as Let's Encrypt.\n\nDestroying it deactivates the account at the authority. " +
		"Only `root@pam`, logged in with its password, can manage accounts; an API token cannot.",
	List: "/cluster/acme/account", Item: "/cluster/acme/account/{name}", Lookup: objects.ItemAlways,
	Decode: decodeAccount, Reconcile: reconcileAccount, Encode: encodeAccount, Deletion: objects.Deletion{Warn: warnOfDeactivation},
	Planned: objects.PlannedKeys(), Check: checkAccount, Tasks: []string{"acmeregister", "acmeupdate", "acmedeactivate"},
	Settings: settings.Group{Settings: []settings.Setting{
		{
			Name: "name", Key: "name", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Form: settings.Text{Validators: []validator.String{configID}},
			Doc: "The account's name. Nodes use the account named `default` unless configured otherwise.",
		},
		{
			Name: "contacts", Key: "contact", Place: settings.Whole{}, Source: settings.Required,
			Form: settings.TextSet{Spelling: addressList.As(settings.OneLine, rows.MailAddress), Validators: []validator.Set{setvalidator.SizeAtLeast(1)}},
			Doc:  "The contact email addresses. Let's Encrypt does not return them, so the state keeps what was last sent.",
		},
		{
			Name: "directory", Key: "directory", Place: settings.Whole{}, Fixed: true, Form: acmeURL, Absent: types.StringValue("https://acme-v02.api.letsencrypt.org/directory"),
			Doc: "The ACME directory URL of the certificate authority. Defaults to that of Let's Encrypt.",
		},
		{
			Name: "terms_of_service", Key: "tos_url", Place: settings.Whole{}, Policy: settings.Keep, Form: acmeURL,
			Doc: "The URL of the authority's terms of service, if it has any. Setting it accepts them. It is sent only at creation; a " +
				"later change has no effect on the account.",
		},
		{Name: "eab_kid_wo", Key: "eab-kid", Place: settings.Whole{}, Source: settings.Secret, Form: settings.Text{}, Doc: "The key id for external account binding (EAB), which links " +
			"the ACME account to an account that you already have at the certificate authority. Write-only: it is sent only at creation."},
		{Name: "eab_hmac_key_wo", Key: "eab-hmac-key", Place: settings.Whole{}, Source: settings.Secret, Form: settings.Text{}, Doc: "The HMAC key for external account binding. Write-only: it is sent only at creation."},
	}},
}

// configID validates a name in PVE's configid format.
var configID = validators.RegexMatches(lazyregexp.New(`^[a-zA-Z][a-zA-Z0-9_-]+$`), "must consist of letters, digits, hyphens and underscores, and begin with a letter")

// addressList is the list format of email addresses, both in requests and in an authority's
// responses.
var addressList = settings.Separated(",", ", ;\n")

// decodeAccount extracts the contacts and the terms from the authority's account data.
func decodeAccount(account proxmox.Object) {
	var reported struct {
		Contact []string `json:"contact"`
	}
	if json.Unmarshal([]byte(account["account"]), &reported) == nil && len(reported.Contact) > 0 {
		account["contact"] = strings.ReplaceAll(strings.Join(reported.Contact, ","), "mailto:", "")
	}
	account["tos_url"] = account["tos"]
}

var acmeURL = rows.Formatted(settings.OneLine|settings.ASCII|settings.NotEmpty, settings.Matching(`https?://\S+`, "an http or https URL"))

// reconcileAccount keeps the known contacts if the authority returns none, and the known terms,
// which matter only at creation.
func reconcileAccount(known settings.Document, found proxmox.Object) {
	found["contact"] = cmp.Or(found["contact"], addressList.Join(known.List("contacts")))
	found["tos_url"] = cmp.Or(known.Text("terms_of_service"), found["tos_url"])
}

// encodeAccount reduces an update to the contacts, since PVE accepts nothing else there. It removes
// the whitespace and quotes around the keys.
func encodeAccount(_ context.Context, req objects.Request) error {
	if req.IsUpdate {
		maps.DeleteFunc(req.Params, func(key string, _ []string) bool { return key != "contact" })
	}
	for _, key := range []string{"eab-kid", "eab-hmac-key"} {
		if req.Params.Has(key) {
			req.Params.Set(key, textfile.Value(req.Params.Get(key)))
		}
	}
	return nil
}

// warnOfDeactivation warns that a replacement cannot be undone.
func warnOfDeactivation(_ context.Context, c *objects.Change) {
	if c.Plan.Exists() {
		c.Diags.AddWarning("Replacing an ACME account deactivates it permanently",
			"The authority deactivates the account "+c.State.Text("name")+", and a new one is registered. A key for external account binding is often valid for one registration only.")
	}
}

func checkAccount(_ context.Context, c *objects.Change) {
	if !c.State.Exists() && settings.IsNull(c.Config.Values["eab_kid_wo"]) != settings.IsNull(c.Config.Values["eab_hmac_key_wo"]) {
		c.Diags.AddError("Incomplete external account binding", "Set both eab_kid_wo and eab_hmac_key_wo, or neither.")
	}
	if c.Plan.Exists() && rows.IsEmptySet(c.Plan.Values["contacts"]) {
		c.Diags.AddError("Missing contact of the ACME account", "Add at least one email address to contacts.")
	}
	same := func(name string) bool { return c.Plan.Text(name) == c.State.Text(name) }
	keepsAccount := c.State.Exists() && same("name") && same("directory")
	hasNewTerms := c.Plan.Text("terms_of_service") != "" && !same("terms_of_service")
	if keepsAccount && hasNewTerms {
		c.Diags.AddAttributeWarning(settings.At("terms_of_service"), "Changing terms_of_service does not change an existing ACME account",
			"Proxmox VE sends the terms only when it registers an account. If the authority requires a new agreement, register again with -replace, which deactivates this account.")
	}
	if !c.Client.IsRoot() {
		c.Diags.AddError("Cannot manage an ACME account: only root@pam can, logged in with its password",
			"Proxmox VE rejects every API token here, even one of root. Use a provider alias with username = \"root@pam\" and password for this resource, "+
				"or create the account with `pvenode acme account register` on a node. Certificates and plugins do not need root.")
	}
}

var acmePlugin = objects.Kind{
	Name: "acme_plugin", Noun: "ACME plugin", Plural: "acme_plugins", ID: "{name}",
	Doc: "Manages an ACME challenge plugin, which validates domains by a DNS record (`dns`) or by a web server on the node (`standalone`).\n\n" +
		"A plugin named `standalone` always exists.",
	List: "/cluster/acme/plugins", Item: "/cluster/acme/plugins/{id}", Updates: objects.WithDigest, Types: []string{"dns", "standalone"},
	Planned:     objects.PlannedKeys(),
	Decode:      decodePlugin,
	HideInQuery: func(plugin proxmox.Object) bool { return plugin["plugin"] == "standalone" },
	Encode:      encodePlugin, ShownSecrets: []string{"data"},
	Settings: settings.Group{
		Settings: []settings.Setting{
			{Name: "name", Key: "id", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Form: settings.Text{Validators: []validator.String{configID}}, Doc: "The plugin's name."},
			{Name: "enabled", Key: "disable", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true), Doc: "Whether the plugin is marked as enabled. Orders and renewals use a disabled plugin too."},
			{Name: "nodes", Key: "nodes", Place: settings.Whole{}, Form: settings.TextSet{Spelling: addressList.As(settings.OneLine, pluginNode)}, Doc: "The nodes that the plugin is meant for. Orders and renewals do not check this. Defaults to all nodes."},
		},
		Groups: []*settings.Group{
			{
				Name: "dns", Doc: "Validates a domain by a DNS record (DNS-01 challenge).",
				Settings: []settings.Setting{
					{
						Name: "api", Key: "api", Place: settings.Whole{}, Source: settings.Required,
						Form: rows.Formatted(settings.OneLine, settings.Matching(`[a-z0-9_]+`, `the name of a DNS API of acme.sh, such as "cf"`)),
						Doc:  "The DNS provider's API, by its name in acme.sh: `cf` for Cloudflare, `aws`, `ovh` …",
					},
					{
						Name: "data_wo", Key: "data", Place: settings.Whole{}, Source: settings.Secret, Form: settings.Text{Validators: []validator.String{validators.Assignments()}},
						Doc: "The credentials for the DNS API, one `KEY=value` in each line, such as `CF_Token=…`. Write-only: it is not stored in the state or the plan. " +
							"Proxmox VE shows it to everyone with `Sys.Modify` on `/`.",
					},
					{Name: "data_wo_version", Source: settings.Local, Form: settings.Integer{}, Doc: "Change it to send `data_wo` again."},
					{
						Name: "validation_delay_seconds", Key: "validation-delay", Place: settings.Whole{}, Form: settings.Integer{Most: 172800}, Absent: types.Int64Value(30),
						Doc: "How long to wait for the DNS record to propagate before validation.",
					},
				},
			},
			{Name: "standalone", Doc: "Validates a domain by a web server on port 80 of the node (HTTP-01 challenge).", Presence: true, Settings: []settings.Setting{}},
		},
	},
}

var pluginNode = settings.Matching(`[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?`, "a set of names of nodes")

// decodePlugin finds the plugin's name, and accepts its credentials as text or in base64.
func decodePlugin(plugin proxmox.Object) {
	plugin["id"] = cmp.Or(plugin["plugin"], plugin["id"])
	if text, err := base64.StdEncoding.DecodeString(plugin["data"]); err == nil && strings.Contains(string(text), "=") {
		plugin["data"] = string(text)
	}
}

// encodePlugin encodes the credentials in base64, as PVE expects them, and with LF line endings.
func encodePlugin(_ context.Context, req objects.Request) error {
	if req.Params.Has("data") {
		req.Params.Set("data", base64.StdEncoding.EncodeToString([]byte(strings.ReplaceAll(req.Params.Get("data"), "\r\n", "\n"))))
	}
	return nil
}
