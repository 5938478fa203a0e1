package pvelab

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// acmeDomains maps each of a node's ACME domains to the plugin that validates it.
func (l *Lab) acmeDomains(conf section) (map[string]string, error) {
	plugins, places := map[string]string{}, map[string]string{}
	for pair := range strings.SplitSeq(conf["acme"], ",") {
		list, _ := strings.CutPrefix(pair, "domains=")
		for _, domain := range splitList(strings.ToLower(list)) {
			if list != pair {
				plugins[domain], places[domain] = "standalone", "acme"
			}
		}
	}
	for _, key := range sortedKeys(conf) {
		if !strings.HasPrefix(key, "acmedomain") {
			continue
		}
		pairs := guestconf.ParseProps(conf[key], "domain")
		domain, plugin := strings.ToLower(pairs["domain"]), orDefault(pairs["plugin"], "standalone")
		if at := places[domain]; at != "" {
			return nil, fail("duplicate domain '%s' in ACME config properties '%s' and '%s'", domain, key, at)
		}
		if l.objectFile(acmePluginsFile).byID[plugin] == nil {
			return nil, fail("plugin '%s' for domain '%s' not found!", plugin, domain)
		}
		plugins[domain], places[domain] = plugin, key
	}
	return plugins, nil
}

// acmeSettings returns the ACME domains and account of the request's node.
func (c *call) acmeSettings() (domains []string, account string, err error) {
	conf := c.ownSettings().config
	plugins, err := c.lab.acmeDomains(conf)
	if err != nil {
		return nil, "", err
	}
	if len(plugins) == 0 {
		return nil, "", httpError(http.StatusBadRequest, "ACME domain list in node configuration is missing!")
	}
	return slices.Sorted(maps.Keys(plugins)), orDefault(guestconf.ParseProps(conf["acme"], "account")["account"], "default"), nil
}

func certificateOrder(c *call) (any, error) {
	if c.lab.nodes[c.node].certificate != nil && !c.params.boolean("force") {
		return nil, badParams(map[string]string{"force": "Custom certificate exists but 'force' is not set."})
	}
	return c.orderCertificate("acmenewcert")
}

// renewalWindow is how long before expiry a certificate can be renewed without force.
const renewalWindow = 30 * 24 * time.Hour

// scaledWindow replaces renewalWindow with scaledRenewal.
func scaledWindow(lifetime time.Duration) time.Duration {
	const day = 24 * time.Hour
	if lifetime < 10*day {
		return max(lifetime/2, 3*day)
	}
	return lifetime / 3
}

func certificateRenew(c *call) (any, error) {
	custom := c.lab.nodes[c.node].certificate
	if custom == nil {
		return nil, fail("No current (custom) certificate found, please order a new certificate!")
	}
	info := certificateInfo("", custom.chain)
	start, _ := info["notbefore"].(int64)
	end, _ := info["notafter"].(int64)
	window, tooEarly := renewalWindow, "Certificate does not expire within the next 30 days"
	if c.lab.has(scaledRenewal) {
		window, tooEarly = scaledWindow(time.Duration(end-start)*time.Second), "Certificate is not yet due for renewal"
	}
	if end > time.Now().Add(window).Unix() && !c.params.boolean("force") {
		return nil, badParams(map[string]string{"force": tooEarly + ", and 'force' is not set."})
	}
	return c.orderCertificate("acmerenew")
}

// orderCertificate starts a task in which the lab's CA signs a certificate for the node's domains.
func (c *call) orderCertificate(kind string) (any, error) {
	l, n := c.lab, c.lab.nodes[c.node]
	domains, account, err := c.acmeSettings()
	if err != nil {
		return nil, err
	}
	return l.startTask(c, c.node, kind, "", func(t *task) error {
		known := false
		if l.locked(func() { known = l.objectFile(acmeAccountsFile).byID[account] != nil }); !known {
			return fail("ACME account config file '%s' does not exist.", account)
		}
		t.logf("Loading ACME account details\nPlacing ACME order")
		for _, domain := range domains {
			t.logf("The validation for %s is pending!", domain)
			if err := t.sleep(acmeTime); err != nil {
				return err
			}
			t.logf("Status is 'valid', domain '%s' OK!", domain)
		}
		chain, key, err := l.server.ca.Sign(domains)
		if err != nil {
			return err
		}
		t.logf("Setting pveproxy certificate and key\nRestarting pveproxy")
		l.locked(func() { n.certificate = &customCertificate{chain, key} })
		return nil
	}), nil
}

func certificateRevoke(c *call) (any, error) {
	n := c.lab.nodes[c.node]
	if _, _, err := c.acmeSettings(); err != nil {
		return nil, err
	}
	if n.certificate == nil {
		return nil, fail("unable to open file '/etc/pve/nodes/%s/pveproxy-ssl.pem' - No such file or directory", n.name)
	}
	return c.lab.acmeTask(c, "acmerevoke", func() { n.certificate = nil }), nil
}
