package pvelab

import (
	"encoding/base64"
	"maps"
	"net/http"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

const (
	acmePluginsFile  = "priv/acme/plugins.cfg"
	acmeAccountsFile = "priv/acme"
	acmeDirectory    = "https://acme-v02.api.letsencrypt.org/directory"
	acmeTerms        = "https://letsencrypt.org/documents/LE-SA-v1.5-February-24-2025.pdf"
	// acmeTime is how long the certificate authority takes to respond or to validate a domain.
	acmeTime = 5 * time.Second
)

// routeACME registers the endpoints for ACME accounts, whose certificate authority is simulated,
// and for challenge plugins.
func (l *Lab) routeACME() {
	const root, accounts, account = "/cluster/acme", "/cluster/acme/account", "/cluster/acme/account/{name}"
	l.handle("GET", root, func(*call) (any, error) {
		return subdirs("name", words("account tos meta directories plugins challenge-schema")...), nil
	})
	l.handle("GET", root+"/directories", func(*call) (any, error) {
		return []map[string]any{
			{"name": "Let's Encrypt V2", "url": acmeDirectory},
			{"name": "Let's Encrypt V2 Staging", "url": "https://acme-staging-v02.api.letsencrypt.org/directory"},
		}, nil
	})
	l.handle("GET", root+"/tos", func(*call) (any, error) { return acmeTerms, nil })
	l.handle("GET", root+"/meta", func(*call) (any, error) { return map[string]any{"termsOfService": acmeTerms}, nil })
	l.handle("GET", accounts, func(c *call) (any, error) { return subdirs("name", c.lab.objectFile(acmeAccountsFile).order...), nil })
	l.handle("POST", accounts, acmeRegister)
	l.handle("GET", account, acmeAccount)
	l.handle("PUT", account, acmeUpdate)
	l.handle("DELETE", account, acmeDeactivate)
	l.serve(&objectKind{
		list: root + "/plugins", key: "id", file: acmePluginsFile, withDigest: true,
		types: map[string]sectiontypes.Properties{
			"standalone": {Optional: words("nodes disable")},
			"dns":        {Required: words("api"), Optional: words("data nodes disable validation-delay")},
		},
		builtins: map[string]params{"standalone": {"type": "standalone"}},
		exists:   idError("ACME plugin ID '%s' already exists"),
		missing: map[string]idErrorFunc{
			http.MethodGet: idError("ACME plugin '%s' not defined"), http.MethodPut: idError("ACME plugin ID '%s' does not exist"),
		},
		shown:  showPlugin,
		listed: func(_ *call, _ string, shown map[string]any) { delete(shown, "id") },
	})
}

// showPlugin adds a plugin's name, and decodes the credentials, which are sent and stored in base64.
func showPlugin(_ *call, id string, shown map[string]any) {
	shown["plugin"] = id
	if data, isSet := shown["data"].(string); isSet {
		text, _ := base64.RawStdEncoding.DecodeString(strings.TrimRight(data, "=")) // PVE rejects no value.
		shown["data"] = string(text)
	}
}

// acmeName returns the account name of a request and the account's config, or nil if there is none.
func (c *call) acmeName() (string, params) {
	name := orDefault(c.params.str("name"), "default")
	return name, c.lab.objectFile(acmeAccountsFile).byID[name]
}

func noAccount(name string) error {
	return badParams(map[string]string{"name": "ACME account config file '" + name + "' does not exist."})
}

// contacts returns the request's contact addresses as mailto URLs, the form a certificate authority
// stores.
func (p params) contacts() []string {
	out := []string{}
	for _, address := range p.list("contact") {
		out = append(out, "mailto:"+address)
	}
	return out
}

func acmeRegister(c *call) (any, error) {
	l := c.lab
	name, account := c.acmeName()
	if account != nil {
		return nil, badParams(map[string]string{"name": "ACME account config file '" + name + "' already exists."})
	}
	conf := params{"contact": c.params.contacts(), "directory": orDefault(c.params.str("directory"), acmeDirectory)}
	if c.params.has("tos_url") {
		conf["tos"] = c.params.str("tos_url")
	}
	return l.acmeTask(c, "acmeregister", func() { l.objectFile(acmeAccountsFile).set(name, conf) }), nil
}

// acmeTask starts a task that waits for the certificate authority and then calls done.
func (l *Lab) acmeTask(c *call, kind string, done func()) string {
	return l.startTask(c, c.node, kind, "", func(t *task) error {
		if err := t.sleep(acmeTime); err != nil {
			return err
		}
		l.locked(done)
		return nil
	})
}

// ACMEOmitsContacts makes the certificate authority omit an account's contacts from its responses,
// as Let's Encrypt does.
func (f *Faults) ACMEOmitsContacts() {
	f.lab.locked(func() { f.lab.acmeOmitsContacts = true })
}

func acmeAccount(c *call) (any, error) {
	name, account := c.acmeName()
	if account == nil {
		return nil, noAccount(name)
	}
	told := map[string]any{"status": "valid"}
	if !c.lab.acmeOmitsContacts {
		told["contact"] = account["contact"]
	}
	out := map[string]any{
		"account":   told,
		"directory": account["directory"], "location": strings.TrimSuffix(account.str("directory"), "directory") + "acme/acct/1",
	}
	if account.has("tos") {
		out["tos"] = account["tos"]
	}
	return out, nil
}

func acmeUpdate(c *call) (any, error) {
	name, account := c.acmeName()
	if account == nil {
		return nil, noAccount(name)
	}
	contacts := c.params.contacts()
	if len(contacts) == 0 {
		return c.lab.acmeTask(c, "acmerefresh", func() {}), nil
	}
	changed := maps.Clone(account)
	changed["contact"] = contacts
	return c.lab.acmeTask(c, "acmeupdate", func() { c.lab.objectFile(acmeAccountsFile).set(name, changed) }), nil
}

func acmeDeactivate(c *call) (any, error) {
	name, account := c.acmeName()
	if account == nil {
		return nil, noAccount(name)
	}
	return c.lab.acmeTask(c, "acmedeactivate", func() { c.lab.objectFile(acmeAccountsFile).remove(name) }), nil
}
