package pvelab

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/apischema"
	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

func (l *Lab) routeFirewallOptions(scope string, at firewallAt) {
	l.handle("GET", scope+"/options", func(c *call) (any, error) { return firewallOptions(c, at(c), scope), nil })
	l.handle("PUT", scope+"/options", func(c *call) (any, error) { return nil, setFirewallOptions(c, at(c), scope) })
}

// optionProperties returns the schemas of a scope's options by name.
func (c *call) optionProperties(scope string) map[string]*apischema.Property {
	out := map[string]*apischema.Property{}
	for k, p := range c.lab.schema.Methods["PUT "+scope+"/options"].Parameters.Properties {
		if !slices.Contains(words("node vmid vnet delete digest"), k) {
			out[k] = p
		}
	}
	return out
}

func firewallOptions(c *call, s *firewallScope, scope string) any {
	s.expireTrial(c.lab.clock.Now())
	props := c.optionProperties(scope)
	out := map[string]any{"digest": firewallDigest(s.conf.options)}
	for k, v := range s.conf.options {
		out[k] = asType(props[k], v)
	}
	return out
}

// trialPeriod is how long the cluster firewall stays enabled if enable is a timestamp instead of 1.
// A locked-out administrator regains access after it.
const trialPeriod = time.Minute

func (s *firewallScope) expireTrial(now time.Time) {
	since, err := strconv.ParseInt(s.conf.options["enable"], 10, 64)
	if err == nil && since > 1 && now.Sub(time.Unix(since, 0)) > trialPeriod {
		s.conf.options["enable"] = "0"
	}
}

func setFirewallOptions(c *call, s *firewallScope, scope string) error {
	if problem := logRateProblem(c.params.str("log_ratelimit")); problem != "" && c.lab.has(checkedLogRates) {
		return badParams(map[string]string{"log_ratelimit": "invalid format - " + problem + "\n"})
	}
	s.expireTrial(c.lab.clock.Now())
	if err := c.verifyDigest(firewallDigest(s.conf.options)); err != nil {
		return err
	}
	props := c.optionProperties(scope)
	for _, k := range c.params.list("delete") {
		if props[k] == nil {
			return badParams(map[string]string{"delete": "no such option '" + k + "'"})
		}
	}
	for _, k := range c.params.list("delete") {
		delete(s.conf.options, k)
	}
	for k := range props {
		if c.params.has(k) {
			s.conf.options[k] = c.params.str(k)
		}
	}
	if s.env == "cluster" && c.params.integer("enable") > 1 {
		s.conf.options["enable"] = strconv.FormatInt(c.lab.clock.Now().Unix(), 10)
	}
	return nil
}

// logRateProblem returns why iptables cannot apply a log_ratelimit that the schema has validated, or "".
func logRateProblem(text string) string {
	limit := guestconf.ParseProps(text, "enable")
	limit.NormalizeBooleans(map[string]bool{"enable": true})
	if limit["enable"] == "0" {
		return ""
	}
	rate := orDefault(limit["rate"], "1/second")
	count, unit, _ := strings.Cut(rate, "/")
	interval := 10000 * map[string]int64{"second": 1, "minute": 60, "hour": 3600, "day": 86400}[unit] / max(parseCount(count), 1)
	switch burst := cmp.Or(parseCount(limit["burst"]), 5); {
	case interval == 0:
		return fmt.Sprintf("rate '%s' is too high", rate)
	case interval*burst/10000 > 0xffffffff/32000:
		return fmt.Sprintf("burst %d is too high for the rate '%s'", burst, rate)
	}
	return ""
}

// FirewallLog appends a packet entry with the current time to a node's firewall log. A vmid of 0
// means the node itself. It returns an error for an unknown node.
func (l *Lab) FirewallLog(node string, vmid int, chain, text string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isMember(node) {
		return fmt.Errorf("no node %q", node)
	}
	stamp := l.clock.Now().Format("02/Jan/2006:15:04:05 -0700")
	l.firewallLogs[node] = append(l.firewallLogs[node], fmt.Sprintf("%d 6 %s %s %s", vmid, chain, stamp, text))
	return nil
}

// firewallLog returns a page of a node's log, or of a guest's lines in it.
func firewallLog(c *call) (any, error) {
	log, exists := c.lab.firewallLogs[c.node]
	if !exists {
		line := taskLine(1, "unable to open file - No such file or directory")
		if !c.lab.has(missingLogs) {
			return countedList{data: line, total: 1}, nil
		}
		return countedList{data: []any{line}, total: 1}, nil
	}
	window := logWindow{start: c.params.integer("start"), limit: defaultLogLimit}
	if c.params.has("limit") {
		window.limit = c.params.integer("limit")
	}
	for _, line := range log {
		if c.params.has("vmid") && !strings.HasPrefix(line, c.params.str("vmid")+" ") || !inTimeRange(line, c.params) {
			continue
		}
		window.add(line)
	}
	// PVE never returns an empty list.
	if window.count == 0 {
		window.add("no content")
	}
	return countedList{data: window.lines, total: window.count}, nil
}

const defaultLogLimit = 50

// logWindow is the requested page of a log. A limit of 0 means no limit.
type logWindow struct {
	start, limit, count int
	lines               []map[string]any
}

func (w *logWindow) add(line string) {
	w.count++
	if w.count <= w.start || w.limit > 0 && w.count > w.start+w.limit {
		return
	}
	w.lines = append(w.lines, map[string]any{"n": w.count, "t": line})
}

// inTimeRange reports whether a line is in the requested time range.
func inTimeRange(line string, p params) bool {
	fields := strings.SplitN(line, " ", 6)
	if len(fields) < 5 {
		return false
	}
	at, err := time.Parse("02/Jan/2006:15:04:05 -0700", fields[3]+" "+fields[4])
	if err != nil {
		return false
	}
	since, until := p.integer("since"), p.integer("until")
	return at.Unix() >= int64(since) && (until == 0 || at.Unix() <= int64(until))
}
