package pvelab

import (
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/harules"
	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

// routeHAPlacement registers the endpoints for HA groups and for the rules that replace them in PVE
// 9.
func (l *Lab) routeHAPlacement() {
	const groups, rules = "/cluster/ha/groups", "/cluster/ha/rules"
	l.handle("GET", groups, haGroupCall("index groups", haGroupList))
	l.handle("POST", groups, haGroupCall("create group", haGroupCreate))
	l.handle("GET", groups+"/{group}", haGroupCall("read group", haGroupRead))
	l.handle("PUT", groups+"/{group}", haGroupCall("update group", haGroupUpdate))
	l.handle("DELETE", groups+"/{group}", haGroupCall("delete group", haGroupDelete))
	l.handle("GET", rules, haRuleCall("", haRuleList))
	l.handle("POST", rules, haRuleCall("create", haRuleCreate))
	l.handle("GET", rules+"/{rule}", haRuleCall("", haRuleRead))
	l.handle("PUT", rules+"/{rule}", haRuleCall("update", haRuleUpdate))
	l.handle("DELETE", rules+"/{rule}", haRuleDelete)
}

func haGroupCall(what string, h handler) handler {
	return func(c *call) (any, error) {
		if !c.lab.hasHAGroups() {
			return nil, fail("cannot %s: ha groups have been migrated to rules", what)
		}
		return h(c)
	}
}

func haGroupList(c *call) (any, error) {
	out := []map[string]any{}
	for _, id := range sortedKeys(c.lab.ha.groups) {
		out = append(out, c.lab.ha.showGroup(id))
	}
	return out, nil
}

func (m *haManager) showGroup(id string) map[string]any {
	out := m.groups[id].show("restricted", "nofailback")
	out["group"], out["type"], out["digest"] = id, "group", digestOf(m.groups)
	return out
}

func haGroupCreate(c *call) (any, error) {
	id := c.params.str("group")
	if c.lab.ha.groups[id] != nil {
		return nil, fail("create ha group failed: ha group ID '%s' already defined", id)
	}
	if err := c.params.checkNoLineFeeds(); err != nil {
		return nil, prefixed("create ha group failed", err)
	}
	conf := section{}
	c.applyParams(conf, "group", "type")
	c.lab.ha.groups[id] = conf
	c.lab.ha.roundTripGroup(conf)
	return nullResponse(c)
}

// haGroup returns the group that the request names.
func (c *call) haGroup() (section, error) {
	conf := c.lab.ha.groups[c.params.str("group")]
	if conf == nil {
		return nil, fail("no such ha group '%s'", c.params.str("group"))
	}
	return conf, nil
}

func haGroupRead(c *call) (any, error) {
	if _, err := c.haGroup(); err != nil {
		return nil, err
	}
	return c.lab.ha.showGroup(c.params.str("group")), nil
}

func haGroupUpdate(c *call) (any, error) {
	const prefix = "update ha group failed"
	if err := c.verifyDigest(digestOf(c.lab.ha.groups)); err != nil {
		return nil, prefixed(prefix, err)
	}
	conf, err := c.haGroup()
	if err != nil {
		return nil, prefixed(prefix, err)
	}
	options := sectiontypes.Properties{Required: words("nodes"), Optional: words("comment restricted nofailback")}
	if err := options.CheckRemoval(c.params.list("delete"), params{}); err != nil {
		return nil, prefixed(prefix, err)
	}
	if err := c.params.checkNoLineFeeds(); err != nil {
		return nil, prefixed(prefix, err)
	}
	c.applyParams(conf, "group", "type")
	c.lab.ha.roundTripGroup(conf)
	return nullResponse(c)
}

func haGroupDelete(c *call) (any, error) {
	id := c.params.str("group")
	for _, sid := range sortedKeys(c.lab.ha.resources) {
		if c.lab.ha.resources[sid].conf["group"] == id {
			return nil, fail("delete ha group failed: ha group is used by service '%s'", sid)
		}
	}
	delete(c.lab.ha.groups, id)
	return nullResponse(c)
}

func haRuleList(c *call) (any, error) {
	out, show := []map[string]any{}, c.lab.ruleShower()
	for _, id := range c.lab.ha.ruleOrder {
		rule := c.lab.ha.rules[id]
		if typ := c.params.str("type"); typ != "" && typ != rule["type"] {
			continue
		}
		if sid := c.params.str("resource"); sid != "" && !slices.Contains(splitList(rule["resources"]), sid) {
			continue
		}
		out = append(out, show(id))
	}
	return out, nil
}

// ruleShower returns a function that formats a rule for a response. It checks the rules once for a whole list.
func (l *Lab) ruleShower() func(id string) map[string]any {
	m := l.ha
	digest, conflicts := digestOf(m.rules), harules.Conflicts(m.rules, l.haNodes())
	return func(id string) map[string]any {
		out := m.rules[id].show("strict", "disable")
		out["rule"], out["order"], out["digest"] = id, slices.Index(m.ruleOrder, id)+1, digest
		if out["affinity"] == nil && l.opts.hasUpdatedHA() {
			out["affinity"] = "positive"
		}
		if len(conflicts[id]) > 0 {
			out["errors"] = map[string]any{"resources": conflicts[id]}
		}
		return out
	}
}

// haNodes returns the nodes that rules are checked against: those in the manager's status, which is
// empty until its first round.
func (l *Lab) haNodes() []string {
	if l.ha.master == "" {
		return nil
	}
	return l.managedNodes()
}

// goneDelay is how long the manager keeps a removed node in its status, from when that was last online.
const goneDelay = time.Hour

// managedNodes returns the members, and the removed nodes that the manager still counts.
func (l *Lab) managedNodes() []string {
	return slices.DeleteFunc(sortedKeys(l.nodes), func(name string) bool {
		since, missing := l.ha.offlineSince[name]
		return !l.isMember(name) && missing && l.clock.Now().Sub(since) >= l.clock.scale(goneDelay)
	})
}

func haRuleRead(c *call) (any, error) {
	id := c.params.str("rule")
	if c.lab.ha.rules[id] == nil {
		return nil, fail("no such ha rule '%s'", id)
	}
	return c.lab.ruleShower()(id), nil
}

func haRuleCreate(c *call) (any, error) {
	m, id := c.lab.ha, c.params.str("rule")
	if m.rules[id] != nil {
		return nil, fail("create ha rule failed: HA rule '%s' already defined", id)
	}
	c.dropEnabling()
	if err := c.saveRule(id, section{"type": c.params.str("type")}); err != nil {
		return nil, prefixed("create ha rule failed", err)
	}
	m.ruleOrder = append(m.ruleOrder, id)
	return nullResponse(c)
}

// saveRule applies a request's changes to a rule and stores it, unless it has conflicts.
func (c *call) saveRule(id string, rule section) error {
	if err := c.checkRule(); err != nil {
		return err
	}
	if err := c.decodeRuleComment(); err != nil {
		return err
	}
	c.applyParams(rule, "rule", "type")
	rule.normalizeRule()
	rules := maps.Clone(c.lab.ha.rules)
	rules[id] = rule
	if conflicts := harules.Conflicts(rules, c.lab.haNodes())[id]; len(conflicts) > 0 {
		return fail("400 Rule '%s' is invalid.\nresources: %s", id, strings.Join(conflicts, ", "))
	}
	c.lab.ha.rules = rules
	return nil
}

// normalizeRule sorts and deduplicates the resources and nodes, and drops an empty comment.
func (s section) normalizeRule() {
	for _, name := range []string{"resources", "nodes"} {
		if entries := splitList(s[name]); len(entries) > 0 {
			slices.Sort(entries)
			s[name] = strings.Join(slices.Compact(entries), ",")
		}
	}
	if s["comment"] == "" {
		delete(s, "comment")
	}
}

// checkRule rejects nonexistent resources and nodes, and empty lists of either.
func (c *call) checkRule() error {
	for _, name := range []string{"resources", "nodes"} {
		if c.params.has(name) && len(c.params.list(name)) == 0 {
			return fail("no %s were specified", name)
		}
	}
	for _, sid := range c.params.list("resources") {
		if c.lab.ha.resources[sid] == nil {
			return fail("cannot use unmanaged resource(s) %s.", sid)
		}
	}
	var absent []string
	for node := range harules.Priorities(c.params.str("nodes")) {
		if !c.lab.isMember(node) {
			absent = append(absent, node)
		}
	}
	if slices.Sort(absent); len(absent) > 0 {
		return fail("cannot use non-existent node(s) %s.", strings.Join(absent, ", "))
	}
	return nil
}

func haRuleUpdate(c *call) (any, error) {
	return nil, prefixed("update HA rules failed", c.changeRule(c.params.str("rule")))
}

func (c *call) changeRule(id string) error {
	if err := c.verifyDigest(digestOf(c.lab.ha.rules)); err != nil {
		return err
	}
	old := c.lab.ha.rules[id]
	switch {
	case old == nil:
		return fail("HA rule '%s' does not exist", id)
	case old["type"] != c.params.str("type"):
		return fail("unexpected property 'type'")
	}
	c.dropEnabling()
	options := haRuleTypes[old["type"]]
	if old["type"] == "node-affinity" && c.lab.opts.hasUpdatedHA() {
		options.Optional = append(words("affinity"), options.Optional...)
	}
	if err := options.CheckRemoval(c.params.list("delete"), c.params); err != nil {
		return err
	}
	return c.saveRule(id, maps.Clone(old))
}

// dropEnabling ignores disable=0, as PVE does: a rule is enabled by deleting the option.
func (c *call) dropEnabling() {
	if !c.params.boolean("disable") {
		delete(c.params, "disable")
	}
}

func haRuleDelete(c *call) (any, error) {
	c.lab.ha.dropRule(c.params.str("rule"))
	return nullResponse(c)
}

func (m *haManager) dropRule(id string) {
	delete(m.rules, id)
	m.ruleOrder = slices.DeleteFunc(m.ruleOrder, func(r string) bool { return r == id })
}

// preferred returns the nodes that a group or rule prefers for a resource, and whether the resource
// is restricted to them.
// A rule also applies to the resources that positive affinity ties to its own.
func (l *Lab) preferred(sid string) (nodes map[string]int, strict bool) {
	if group := l.ha.groups[l.ha.resources[sid].conf["group"]]; group != nil {
		return harules.Priorities(group["nodes"]), group["restricted"] == "1"
	}
	for _, rule := range l.activeRules("node-affinity") {
		if harules.SetOf(splitList(rule["resources"])).Common(l.together(sid)) > 0 {
			return harules.NodesOf(rule, sortedKeys(l.nodes)), rule["strict"] == "1"
		}
	}
	return nil, false
}

// haRuleTypes are the properties of each type of rule.
var haRuleTypes = map[string]sectiontypes.Properties{
	"node-affinity":     {Required: words("resources nodes"), Optional: words("strict disable comment")},
	"resource-affinity": {Required: words("resources affinity"), Optional: words("disable comment")},
}
