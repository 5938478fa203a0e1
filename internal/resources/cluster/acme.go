package cluster

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/url"
	"regexp"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/framework/objects"
	"terraform-provider-proxmox/internal/framework/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

var acmeAccount = objects.Kind{
	Name: "acme_account", Noun: "ACME account", ID: "{name}",
	Doc: "An account at an authority that signs certificates by ACME, such as Let's Encrypt. Deleting it deactivates it there. " +
		"Proxmox VE has `root@pam` alone manage accounts, signed in with its password, and no API token.",
	List: "/cluster/acme/account", Item: "/cluster/acme/account/{name}", Brief: true,
	Seen: seeAccount, Reconcile: reconcileAccount, Sent: sendAccount, Deletion: objects.Deletion{Warn: warnOfDeactivation},
	Check: checkAccount, Tasks: []string{"acmeregister", "acmeupdate", "acmedeactivate"},
	Settings: settings.Group{Settings: []settings.Setting{
		{
			Name: "name", Key: "name", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Form: settings.Text{Validators: []validator.String{configID}},
			Doc: "The account's name. Nodes take the one called `default` where nothing else is said.",
		},
		{
			Name: "contacts", Key: "contact", Place: settings.Whole{}, Source: settings.Required,
			Form: settings.TextSet{Spelling: addressList.As(settings.OneLine, mailAddress), Validators: []validator.Set{setvalidator.SizeAtLeast(1)}},
			Doc:  "The mail addresses to which the authority writes. Let's Encrypt does not return them, so that the state keeps what was last sent.",
		},
		{
			Name: "directory", Key: "directory", Place: settings.Whole{}, Fixed: true, Form: acmeURL, Absent: types.StringValue("https://acme-v02.api.letsencrypt.org/directory"),
			Doc: "The URL of the authority's directory. Defaults to that of Let's Encrypt. Another one deactivates the account and registers a new one.",
		},
		{
			Name: "terms_of_service", Key: "tos_url", Place: settings.Whole{}, Kept: true, Form: acmeURL,
			Doc: "The URL of the authority's terms, if it has any: setting it accepts them. It is sent at creation only, and a later change leaves the account as it is.",
		},
		{Name: "eab_kid_wo", Key: "eab-kid", Place: settings.Whole{}, Source: settings.Secret, Form: settings.Text{}, Doc: "The id of the key that binds the account to one that there is at the authority (EAB)."},
		{Name: "eab_hmac_key_wo", Key: "eab-hmac-key", Place: settings.Whole{}, Source: settings.Secret, Form: settings.Text{}, Doc: "That key."},
	}},
}

// configID is what PVE takes as a name in its configuration.
var configID = stringvalidator.RegexMatches(regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9_-]+$`), "a name of letters, digits, hyphens and underscores, beginning with a letter")

// addressList is how PVE takes mail addresses, and how an authority gives them back.
var addressList = settings.Separated(",", ", ;\n")

// seeAccount finds what the authority says of the account.
func seeAccount(account proxmox.Object) {
	var told struct {
		Contact []string `json:"contact"`
	}
	if json.Unmarshal([]byte(account["account"]), &told) == nil && len(told.Contact) > 0 {
		account["contact"] = strings.ReplaceAll(strings.Join(told.Contact, ","), "mailto:", "")
	}
	account["tos_url"] = account["tos"]
}

var acmeURL = formatted(settings.OneLine|settings.ASCII|settings.NotEmpty, settings.Matching(`https?://\S+`, "an http or https URL"))

// reconcileAccount keeps the contacts where the authority returns none, and the terms, which
// count at creation only.
func reconcileAccount(known settings.Document, found proxmox.Object) {
	found["contact"] = cmp.Or(found["contact"], addressList.Join(known.List("contacts")))
	found["tos_url"] = cmp.Or(known.Text("terms_of_service"), found["tos_url"])
}

// sendAccount leaves of an update what PVE takes there: the contacts.
func sendAccount(_ context.Context, _ *proxmox.Client, params url.Values) error {
	if !params.Has("name") {
		maps.DeleteFunc(params, func(key string, _ []string) bool { return key != "contact" })
	}
	return nil
}

// warnOfDeactivation warns of a replacement, which does not look as final as it is.
func warnOfDeactivation(_ context.Context, c *objects.Change) {
	if c.Plan.Exists() {
		c.Diags.AddWarning("Replacing an ACME account deactivates it for good",
			"The authority deactivates the account "+c.State.Text("name")+", and a new one is registered. A key for external account binding is often valid for one registration only.")
	}
}

func checkAccount(_ context.Context, c *objects.Change) {
	if !c.State.Exists() && settings.IsNull(c.Config.Values["eab_kid_wo"]) != settings.IsNull(c.Config.Values["eab_hmac_key_wo"]) {
		c.Diags.AddError("Incomplete external account binding", "Set both eab_kid_wo and eab_hmac_key_wo, or neither.")
	}
	if c.Plan.Exists() && isEmptySet(c.Plan.Values["contacts"]) {
		c.Diags.AddError("Missing contact of the ACME account", "Put at least one email address into contacts.")
	}
	if !c.Client.IsRoot() {
		c.Diags.AddError("Proxmox VE has root@pam alone manage ACME accounts",
			"It takes its password, and refuses a token even of root. Sign in with username = \"root@pam\" and password for this resource, in a provider block of its own with an alias, "+
				"or make the account with `pvenode acme account register` on a node. Certificates and plugins do without.")
	}
}

var acmePlugin = objects.Kind{
	Name: "acme_plugin", Noun: "ACME plugin", ID: "{name}",
	Doc: "How domains are proven to an authority that signs certificates by ACME: by an entry in their DNS, or by a web server of the node (`standalone`). " +
		"A plugin `standalone` is always there.",
	List: "/cluster/acme/plugins", Item: "/cluster/acme/plugins/{id}", Guarded: true, Types: []string{"dns", "standalone"},
	Seen:  func(plugin proxmox.Object) { plugin["id"] = cmp.Or(plugin["plugin"], plugin["id"]) },
	Hides: func(plugin proxmox.Object) bool { return plugin["plugin"] == "standalone" },
	Sent:  sendPlugin,
	Settings: settings.Group{
		Settings: []settings.Setting{
			{Name: "name", Key: "id", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Form: settings.Text{Validators: []validator.String{configID}}, Doc: "The plugin's name."},
			{Name: "enabled", Key: "disable", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true), Doc: "Whether it is used. Default: `true`."},
			{Name: "nodes", Key: "nodes", Place: settings.Whole{}, Form: settings.TextSet{Spelling: addressList.As(settings.OneLine, pluginNode)}, Doc: "The nodes that use it. Default: all."},
		},
		Groups: []*settings.Group{
			{
				Name: "dns", Doc: "Proves a domain by an entry in its DNS.",
				Settings: []settings.Setting{
					{
						Name: "api", Key: "api", Place: settings.Whole{}, Source: settings.Required,
						Form: formatted(settings.OneLine, settings.Matching(`[a-z0-9_]+`, `the name of a DNS API of acme.sh, such as "cf"`)),
						Doc:  "The DNS provider's API, by its name in acme.sh: `cf` for Cloudflare, `aws`, `hetzner` …",
					},
					{
						Name: "data_wo", Key: "data", Place: settings.Whole{}, Source: settings.Secret, Form: settings.Text{},
						Doc: "What the API takes to sign in, a line for each: `CF_Token=…`. It is in no state and no plan. It is sent with a new plugin and when `data_wo_version` changes. " +
							"Proxmox VE shows it to all who have Sys.Modify on `/`.",
					},
					{Name: "data_wo_version", Source: settings.Local, Form: settings.Integer{}, Doc: "Another number has `data_wo` sent again."},
					{
						Name: "validation_delay_seconds", Key: "validation-delay", Place: settings.Whole{}, Form: settings.Integer{Most: 172800}, Absent: types.Int64Value(30),
						Doc: "How long an entry takes to be known. Default: 30.",
					},
				},
			},
			{Name: "standalone", Doc: "Proves a domain by a web server on port 80 of the node.", Presence: true, Settings: []settings.Setting{}},
		},
	},
}

var pluginNode = settings.Matching(`[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?`, "a set of names of nodes")

// sendPlugin writes the secrets as PVE keeps them.
func sendPlugin(_ context.Context, _ *proxmox.Client, params url.Values) error {
	if params.Has("data") {
		params.Set("data", base64.StdEncoding.EncodeToString([]byte(params.Get("data"))))
	}
	return nil
}
