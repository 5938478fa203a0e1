package access

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var realm = objects.Kind{
	Name: "realm", Noun: "realm", ID: "{name}",
	Doc: "Manages an authentication realm: OpenID Connect, LDAP or Active Directory.\n\n" +
		"Destroying it keeps its users, who can then no longer log in.",
	List: realmsPath, Item: realmPath, Lookup: objects.ItemAlways, Updates: objects.WithDigest,
	Types: []string{"openid", "ldap", "ad"}, ShownSecrets: []string{"client-key"}, Check: recordChangedRealm, Initial: initialRealm,
	HideInQuery: func(realm proxmox.Object) bool { return realm["type"] == "pam" || realm["type"] == "pve" },
	Deletion: objects.Deletion{
		Warn:    checkRealmDeletion,
		Options: objects.Keys("acr-values audiences capath cert certkey group_classes group_dn group_name_attr prompt secure sslversion sync-defaults-options tfa user_classes"),
	},
	Settings: settings.Group{
		Settings: []settings.Setting{
			{
				Name: "name", Key: "realm", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
				Form: settings.Text{Formats: []settings.Format{settings.AtMost(32)}, Validators: []validator.String{validators.RealmName()}}, Doc: "The realm's name, which is the part after the `@` in user ids.",
			},
			{Name: "comment", Key: "comment", Place: settings.Whole{}, Form: rows.Formatted(settings.Comment, settings.AtMost(4096)), Doc: "The description shown in the login dialog."},
			{Name: "default", Key: "default", Place: settings.Whole{}, Absent: types.BoolValue(false), Form: settings.Boolean{}, Doc: "Whether the login dialog preselects this realm. Only one " +
				"realm can be the default."},
		},
		Groups: []*settings.Group{
			{Name: "openid", Doc: "An OpenID Connect provider.", Settings: []settings.Setting{
				realmRequired("issuer_url", "issuer-url", "The issuer URL of the OpenID provider.", realmShort),
				realmRequired("client_id", "client-id", "The client id of this cluster at the OpenID provider.", realmShort),
				rows.WithForm(realmSecret("client_key_wo", "client-key", "The client secret, write-only. Proxmox VE shows it to everyone who can read realms."),
					rows.Formatted(realmValue, realmShort)),
				realmVersion("client_key_wo"),
				{
					Name: "username_claim", Key: "username-claim", Place: settings.Whole{}, Fixed: true, Form: rows.Formatted(realmValue),
					Doc: "The OpenID claim that is used as the user name, such as `email`. Defaults to `sub`.",
				},
				realmText("scopes", "scopes", "The scopes to request, separated by spaces. Defaults to `email profile`."),
				realmText("groups_claim", "groups-claim", "The OpenID claim that lists the user's groups.", realmShort, settings.Matching(`[\w.-]+`, "a name of ASCII letters, digits, dots, hyphens and underscores")),
				realmFlag("query_userinfo", "query-userinfo", true, "Whether to also query the OpenID provider's userinfo endpoint for claims."),
				realmFlag("autocreate", "autocreate", false, "Whether users are created at their first login."),
				realmFlag("groups_autocreate", "groups-autocreate", false, "Whether the groups in `groups_claim` are created at login."),
				realmFlag("groups_overwrite", "groups-overwrite", false, "Whether a login replaces the user's groups with those in `groups_claim`."),
			}},
			{Name: "ldap", Doc: "An LDAP directory.", Settings: append([]settings.Setting{
				realmRequired("base_dn", "base_dn", "The base DN below which users are searched, such as `ou=people,dc=example,dc=com`.", realmShort),
				realmRequired("user_attr", "user_attr", "The LDAP attribute that contains the user name, such as `uid`.", realmShort, rows.Unspaced, settings.Matching(`.{2,}`, "at least two characters long")),
			}, directory...)},
			{Name: "ad", Doc: "Active Directory.", Settings: append([]settings.Setting{
				realmRequired("domain", "domain", "The domain, such as `example.com`.", realmShort, rows.Unspaced),
			}, directory...)},
		},
	},
}

// directory has the settings that LDAP and Active Directory share.
var directory = []settings.Setting{
	realmRequired("server", "server1", "The server's name or address.", rows.HostAddress),
	realmText("fallback_server", "server2", "The server to use if the first does not respond.", rows.HostAddress),
	{Name: "port", Key: "port", Place: settings.Whole{}, Form: settings.Integer{Least: 1, Most: 65535}, Doc: "The server's port. Defaults to the standard port of the protocol set in `mode`."},
	{
		Name: "mode", Key: "mode", Place: settings.Whole{}, Absent: types.StringValue("ldap"), Form: settings.Choice("ldap", "ldaps", "ldap+starttls"),
		Doc: "The protocol: `ldap` (not encrypted), `ldaps` or `ldap+starttls`.", Default: "`ldaps` for a new realm, or to `ldap+starttls` if `port` is 389 or 3268",
	},
	realmFlag("verify", "verify", false, "Whether the server's certificate is verified. Each node must trust its CA, so add a private one with `update-ca-certificates`. "+
		"Defaults to `true` for a new realm."),
	realmText("bind_dn", "bind_dn", "The DN with which Proxmox VE binds to the directory.", realmShort),
	realmSecret("bind_password_wo", "password", "The password for `bind_dn`, write-only."),
	realmVersion("bind_password_wo"),
	realmText("filter", "filter", "The LDAP filter for users to synchronise.", settings.AtMost(2048)),
	groupDN(),
	realmText("group_filter", "group_filter", "The LDAP filter for groups to synchronise.", settings.AtMost(2048)),
	realmText("sync_attributes", "sync_attributes", "The mapping of user properties to LDAP attributes, such as `email=mail`.",
		settings.Matching(`\w+=[^,]+(,\s*\w+=[^,]+)*`, `a list such as "email=mail,firstname=givenName"`)),
	realmFlag("case_sensitive", "case-sensitive", true, "Whether user names are case-sensitive."),
}

// initialRealm makes a new LDAP or AD realm encrypt its connections, and verify its server.
func initialRealm(config settings.Document) (values []objects.InitialValue) {
	for _, name := range []string{"ldap", "ad"} {
		if server := config.Values[name]; settings.IsKnown(server) {
			port, _ := settings.Field(server, "port").(types.Int64)
			values = append(values,
				objects.InitialValue{At: settings.At(name).AtName("mode"), Value: encryptedMode(port)},
				objects.InitialValue{At: settings.At(name).AtName("verify"), Value: types.BoolValue(true)})
		}
	}
	return values
}

// encryptedMode returns the encrypted protocol that a directory offers on a port.
func encryptedMode(port types.Int64) types.String {
	const plainLDAP, plainGlobalCatalog = 389, 3268
	switch number := port.ValueInt64(); {
	case port.IsUnknown():
		return types.StringUnknown()
	case number == plainLDAP, number == plainGlobalCatalog:
		return types.StringValue("ldap+starttls")
	}
	return types.StringValue("ldaps")
}

// realmValue is how PVE stores the texts of a realm: as raw bytes on one line.
const realmValue = settings.OneLine | settings.Bytes

var realmShort = settings.AtMost(256)

func realmRequired(name, key, doc string, formats ...settings.Format) settings.Setting {
	return settings.Setting{Name: name, Key: key, Place: settings.Whole{}, Source: settings.Required, Form: rows.Formatted(realmValue, formats...), Doc: doc}
}

func realmText(name, key, doc string, formats ...settings.Format) settings.Setting {
	return settings.Setting{Name: name, Key: key, Place: settings.Whole{}, Form: rows.Formatted(realmValue, formats...), Doc: doc}
}

func realmFlag(name, key string, otherwise bool, doc string) settings.Setting {
	return settings.Setting{
		Name: name, Key: key, Place: settings.Whole{}, Absent: types.BoolValue(otherwise), Form: settings.Boolean{}, Doc: doc,
	}
}

func realmSecret(name, key, doc string) settings.Setting {
	return settings.Setting{Name: name, Key: key, Place: settings.Whole{}, Source: settings.Secret, Form: settings.Text{Validators: []validator.String{validators.Password()}}, Doc: doc}
}

func realmVersion(of string) settings.Setting {
	return settings.Setting{Name: of + "_version", Source: settings.Local, Form: settings.Integer{}, Doc: "Change it to send `" + of + "` again."}
}

// checkRealmDeletion rejects deleting the realm of the provider's own user.
func checkRealmDeletion(_ context.Context, c *objects.Change) {
	me, _ := c.Client.Caller()
	if strings.HasSuffix(me, "@"+c.State.Text("name")) {
		addLockout(c, "The provider's own user belongs to this realm.")
	}
}

// groupDN is managed only if it is configured, because operators have set it on realms that releases without the attribute manage.
func groupDN() settings.Setting {
	s := realmText("group_dn", "group_dn", "The base DN below which groups are searched, such as `ou=groups,dc=example,dc=com`. Without one, that of the users applies.", realmShort)
	s.Policy = settings.ResetOnceSetOrImported
	return s
}
