package pvelab

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // Zones are known wherever the lab runs.
)

// nodeSettings are the settings that an administrator configures on a node.
type nodeSettings struct {
	// search and resolvers are in /etc/resolv.conf.
	search    string
	resolvers []string
	// timezone is "" if it was never set.
	timezone string
	// hosts is /etc/hosts.
	hosts string
	// config is the node's config file in /etc/pve, including its notes.
	config section
}

func newNodeSettings(name, ip string) nodeSettings {
	return nodeSettings{
		search: "lab.invalid", resolvers: []string{"192.0.2.53"}, config: section{},
		hosts: fmt.Sprintf("127.0.0.1 localhost.localdomain localhost\n%s %s.lab.invalid %s\n::1 ip6-localhost ip6-loopback\n", ip, name, name),
	}
}

func (l *Lab) routeNodeSettings() {
	const node = "/nodes/{node}"
	l.handle("GET", node+"/dns", resolversRead)
	l.handle("PUT", node+"/dns", resolversUpdate)
	l.handle("GET", node+"/time", nodeTime)
	l.handle("PUT", node+"/time", zoneUpdate)
	l.handle("GET", node+"/hosts", hostsRead)
	l.handle("POST", node+"/hosts", hostsWrite)
	l.handle("GET", node+"/config", nodeConfigRead)
	l.handle("PUT", node+"/config", nodeConfigUpdate)
}

// ownSettings returns the settings of the request's node.
func (c *call) ownSettings() *nodeSettings { return &c.lab.nodes[c.node].nodeSettings }

// firstDomain returns the only search domain that guests inherit.
func (s *nodeSettings) firstDomain() string {
	first, _, _ := strings.Cut(s.search, " ")
	return first
}

func resolversRead(c *call) (any, error) {
	s, out := c.ownSettings(), map[string]any{}
	if s.search != "" {
		out["search"] = s.firstDomain()
		if c.lab.has(searchLists) {
			out["search"] = s.search
		}
	}
	for i, ip := range s.resolvers {
		out[fmt.Sprintf("dns%d", i+1)] = ip
	}
	return out, nil
}

// resolversUpdate replaces all DNS settings. Without searchLists, PVE reads back only the first of
// several search domains.
func resolversUpdate(c *call) (any, error) {
	s := c.ownSettings()
	s.search, s.resolvers = strings.Join(strings.Fields(c.params.str("search")), " "), nil
	for _, name := range words("dns1 dns2 dns3") {
		if ip := c.params.str(name); ip != "" && ip != "0.0.0.0" && !slices.Contains(s.resolvers, ip) {
			s.resolvers = append(s.resolvers, ip)
		}
	}
	return nullResponse(c)
}

// nodeTime returns the time twice: localtime is the local wall-clock time encoded as if it were
// UTC.
func nodeTime(c *call) (any, error) {
	now, zone := c.lab.clock.Now(), c.ownSettings().timezone
	out := map[string]any{"time": now.Unix(), "localtime": now.Unix(), "timezone": nil}
	if zone == "" && c.lab.has(nodeTimeZone) {
		zone = "Etc/UTC"
	}
	if at, err := time.LoadLocation(zone); zone != "" && err == nil {
		_, offset := now.In(at).Zone()
		out["localtime"], out["timezone"] = now.Unix()+int64(offset), zone
	}
	return out, nil
}

func zoneUpdate(c *call) (any, error) {
	zone := c.params.str("timezone")
	if _, err := time.LoadLocation(zone); err != nil || zone == "" || zone == "Local" {
		return nil, badParams(map[string]string{"timezone": "No such timezone"})
	}
	c.ownSettings().timezone = zone
	return nullResponse(c)
}

func hostsRead(c *call) (any, error) {
	hosts := c.ownSettings().hosts
	return map[string]any{"data": hosts, "digest": digestOfText(hosts)}, nil
}

func digestOfText(text string) string {
	sum := sha1.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}

var hostNameRE = regexp.MustCompile(`^[.\-a-zA-Z0-9]+$`)

func hostsWrite(c *call) (any, error) {
	s, data := c.ownSettings(), c.params.str("data")
	if err := c.verifyDigest(digestOfText(s.hosts)); err != nil {
		return nil, err
	}
	for line := range strings.Lines(data) {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if _, err := netip.ParseAddr(fields[0]); err != nil {
			return nil, badParams(map[string]string{"data": "Invalid IP '" + fields[0] + "'"})
		}
		for _, name := range fields[1:] {
			if !hostNameRE.MatchString(name) {
				return nil, badParams(map[string]string{"data": "Invalid Hostname '" + name + "'"})
			}
		}
	}
	s.hosts = data
	return nullResponse(c)
}

// nodeConfigRead returns numbers as strings, as PVE reads them from the file.
func nodeConfigRead(c *call) (any, error) {
	out := map[string]any{}
	conf := c.ownSettings().config
	if len(conf) > 0 {
		out = conf.show()
		out["description"], out["digest"] = asNotes(conf["description"]), conf.digest()
	}
	if name := c.params.str("property"); name != "" {
		maps.DeleteFunc(out, func(other string, _ any) bool { return other != name })
	}
	return out, nil
}

func (s section) digest() string { return digestOf(map[string]section{"": s}) }

// asNotes returns notes as PVE reads them from a file's comments, with a newline after every line.
func asNotes(text string) string {
	if text = strings.TrimRight(text, "\n"); text == "" {
		return ""
	}
	return text + "\n"
}

func nodeConfigUpdate(c *call) (any, error) {
	s := c.ownSettings()
	digest := ""
	if len(s.config) > 0 {
		digest = s.config.digest()
	}
	if err := c.verifyDigest(digest); digest != "" && err != nil {
		return nil, err
	}
	next := maps.Clone(s.config)
	c.applyParams(next, "node")
	if _, err := c.lab.acmeDomains(next); err != nil {
		return nil, err
	}
	if next["description"] = strings.TrimRight(next["description"], " \t\r\n"); next["description"] == "" || next["description"] == "0" {
		delete(next, "description")
	}
	s.config = next
	return nullResponse(c)
}
