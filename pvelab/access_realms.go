package pvelab

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/apischema"
	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

const realmFile = "domains.cfg"

// realmTypes are the properties of each type of realm.
var realmTypes = map[string]sectiontypes.Properties{
	"pam":  {Optional: builtinRealm},
	"pve":  {Optional: builtinRealm},
	"ldap": {Required: words("server1 base_dn user_attr"), Optional: slices.Concat(directoryRealm, words("bind_dn"))},
	"ad":   {Required: words("server1 domain"), Optional: slices.Concat(directoryRealm, words("bind_dn base_dn user_attr"))},
	"openid": {Required: words("issuer-url client-id"), Optional: words("client-key autocreate username-claim groups-claim" +
		" groups-autocreate groups-overwrite prompt scopes acr-values audiences default comment query-userinfo" +
		" password check-connection")}, // The last two are ignored, or rejected with their own messages.
}

var (
	builtinRealm   = words("default comment tfa")
	directoryRealm = words("server2 password port secure sslversion default comment tfa verify capath cert certkey filter" +
		" sync_attributes user_classes group_dn group_name_attr group_filter group_classes sync-defaults-options mode" +
		" case-sensitive check-connection")
)

var realmKind = &objectKind{
	list: "/access/domains", key: "realm", file: realmFile, types: realmTypes, withDigest: true, style: encodedComments,
	exists: idError("domain '%s' already exists"),
	missing: map[string]idErrorFunc{
		http.MethodGet:    idError("domain '%s' does not exist"),
		http.MethodDelete: idError("authentication domain '%s' does not exist"),
	},
	errorPrefix: map[string]string{
		http.MethodPost: "add auth server failed", http.MethodPut: "update auth server failed",
		http.MethodDelete: "delete auth server failed",
	},
	checkedInLock: true,
	check:         checkRealm,
	secrets:       words("password check-connection"),
	listed:        listRealm,
	shown:         showRealm,
}

// builtinRealms returns the realms that exist without a config file and reappear after being
// deleted.
func builtinRealms() *objectFile {
	return &objectFile{unwritten: true, order: words("pam pve"), byID: map[string]params{
		"pam": {"type": "pam", "comment": builtinComments["pam"]}, "pve": {"type": "pve", "comment": builtinComments["pve"]},
	}}
}

var builtinComments = map[string]string{
	"pam": "Linux PAM standard authentication", "pve": "Proxmox VE authentication server",
}

func (l *Lab) routeRealms() {
	const item = "/access/domains/{realm}"
	l.handle("GET", realmKind.list, realmKind.listAll)
	l.handle("POST", realmKind.list, realmKind.create)
	l.handle("GET", item, realmKind.readOne)
	l.handle("PUT", item, func(c *call) (any, error) { return nil, realmKind.prefixError(c, changeRealm(c)) })
	l.handle("DELETE", item, deleteRealm)
	l.handle("POST", item+"/sync", syncRealm)
}

// realmType returns the type of a realm, or "" if the realm does not exist.
func (l *Lab) realmType(realm string) string { return l.objectFile(realmFile).byID[realm].str("type") }

// showRealm fills in PVE's default comment for a built-in realm that has none, and hides the keys from auditors.
func showRealm(c *call, id string, shown map[string]any) {
	if builtin := builtinComments[id]; builtin != "" && shown["comment"] == nil {
		shown["comment"] = builtin
	}
	if !c.lab.has(hiddenRealmKeys) || c.can("/access/realm", "Realm.Allocate") {
		return
	}
	delete(shown, "client-key")
	if tfa, ok := shown["tfa"].(string); ok {
		isKey := func(pair string) bool { return strings.HasPrefix(pair, "key=") }
		shown["tfa"] = strings.Join(slices.DeleteFunc(strings.Split(tfa, ","), isKey), ",")
	}
}

// listRealm keeps only the fields that the login window shows.
func listRealm(_ *call, _ string, shown map[string]any) {
	if tfa, ok := shown["tfa"].(string); ok {
		shown["tfa"] = parsePairs(tfa)["type"]
	}
	maps.DeleteFunc(shown, func(name string, _ any) bool {
		return !slices.Contains(words("realm type comment default tfa"), name)
	})
}

// checkRealm validates and normalizes a realm. A new default realm replaces the previous one.
func checkRealm(c *call, id string, conf params) error {
	kind := conf.str("type")
	switch {
	case c.method == http.MethodPost && builtinComments[kind] != "":
		return fail("unable to create builtin type '%s'", kind)
	case conf.has("check-connection") && kind != "ldap" && kind != "ad":
		return fail("'check-connection' parameter can only be set for realms of type 'ldap' or 'ad'")
	case conf.boolean("check-connection"):
		return fail("Connection refused") // The lab makes no outgoing connections.
	}
	for _, name := range realmTypes[kind].Required {
		if !conf.has(name) {
			return fail("section '%s' - missing value for required option '%s'", id, name)
		}
	}
	if sync := conf.str("sync-defaults-options"); sync != "" {
		const name = "sync-defaults-options"
		options, err := apischema.ParsePropertyString(apischema.PropertyFormats()["realm-sync-options"], sync, name, c.lab.release.dialect())
		if err != nil {
			return err
		}
		conf[name] = syncOptions(options)
	}
	maps.DeleteFunc(conf, func(_ string, value any) bool { return value == "" })
	if conf.boolean("default") {
		all := c.lab.objectFile(realmFile).byID
		for id, other := range all {
			all[id] = maps.Clone(other)
			delete(all[id], "default")
		}
	}
	return nil
}

// syncOptions formats sync options as PVE stores them, with the legacy full and purge translated to
// remove-vanished.
func syncOptions(options map[string]string) string {
	var vanished []string
	if options["full"] == "1" {
		vanished = append(vanished, "entry", "properties")
	}
	if options["purge"] == "1" {
		vanished = append(vanished, "acl")
	}
	if len(vanished) > 0 && options["remove-vanished"] == "" {
		options["remove-vanished"] = strings.Join(vanished, ";")
	}
	delete(options, "full")
	delete(options, "purge")
	var out []string
	for _, name := range sortedKeys(options) {
		out = append(out, name+"="+options[name])
	}
	return strings.Join(out, ",")
}

var lineRealmLookup = perlLine{"261", "261"}

// changeRealm updates a realm. Any option can be deleted; one that is both deleted and set keeps
// the new value.
func changeRealm(c *call) error {
	id, file := c.params.str("realm"), c.lab.objectFile(realmFile)
	if err := c.verifyDigest(file.digest()); err != nil {
		return err
	}
	old, given := file.byID[id], realmKind.given(c)
	switch {
	case old == nil:
		return fail("cannot lookup undefined type!%s", c.lab.perlLine("API2/Domains.pm", lineRealmLookup))
	case len(given) == 0 && c.params.str("delete") == "":
		return fail("no options specified")
	}
	if err := realmTypes[old.str("type")].Check(given, false); err != nil {
		return err
	}
	conf := maps.Clone(old)
	for _, name := range c.params.list("delete") {
		delete(conf, name)
	}
	maps.Copy(conf, given)
	return realmKind.save(c, id, conf)
}

// deleteRealm deletes a realm but not its users.
func deleteRealm(c *call) (any, error) {
	if _, err := realmKind.remove(c); err != nil {
		return nil, err
	}
	if id := c.params.str("realm"); builtinComments[id] != "" {
		c.lab.objectFile(realmFile).set(id, builtinRealms().byID[id])
	}
	return nullResponse(c)
}
