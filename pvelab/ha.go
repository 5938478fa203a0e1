package pvelab

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

// haState is the lab's HA state.
type haState struct {
	ha *haManager
}

// haManager is the HA configuration and the manager's status.
type haManager struct {
	// resources, groups and rules are /etc/pve/ha/*.cfg, by id.
	resources     map[string]*haResource
	groups, rules map[string]section
	ruleOrder     []string
	// notUpgraded are the nodes that hold back the conversion of groups: see [Faults.Upgrade].
	notUpgraded []string
	// conflicts are those of the rules during a round of the manager, which needs them often, and otherwise nil.
	conflicts map[string][]string
	// services is the manager's status for each resource that it has picked up.
	services map[string]*haService
	// commands are queued for the manager's next round.
	commands []haCommand
	// offlineSince records when the manager first found each missing node offline.
	offlineSince map[string]time.Time
	// maintenance has the nodes in maintenance mode.
	maintenance map[string]bool
	// stoppedAgents has the nodes whose pve-ha-lrm is stopped.
	stoppedAgents map[string]bool
	// disarm is the resource mode while HA is disarmed, and otherwise "".
	disarm string
	// master is the node of the active manager, or "" if HA was never used.
	master string
	stamp  time.Time
	// hangs suspends the manager.
	hangs bool
}

// section is a section of one of PVE's configuration files.
type section map[string]string

// haResource is a guest managed by HA. Its ID has the form vm:110 or ct:110.
type haResource struct {
	kind string
	vmid int
	conf section
}

// haTypes maps a guest kind to its HA resource type.
var haTypes = map[string]string{kindQemu: "vm", kindLXC: "ct"}

const (
	haStarted  = "started"
	haStopped  = "stopped"
	haDisabled = "disabled"
	haIgnored  = "ignored"
	haError    = "error"
	// haMigrate is the manager's state for a service that is moving to another node.
	haMigrate = "migrate"
)

func (l *Lab) initHA() {
	l.ha = &haManager{
		resources: map[string]*haResource{}, groups: map[string]section{}, rules: map[string]section{},
		services: map[string]*haService{}, offlineSince: map[string]time.Time{}, maintenance: map[string]bool{},
		stoppedAgents: map[string]bool{},
	}
}

func (l *Lab) routeHA() {
	const ha = "/cluster/ha"
	l.handle("GET", ha, haIndex)
	l.handle("GET", ha+"/resources", haResources)
	l.handle("POST", ha+"/resources", haCreate)
	l.handle("GET", ha+"/resources/{sid}", haRead)
	l.handle("PUT", ha+"/resources/{sid}", haUpdate)
	l.handle("DELETE", ha+"/resources/{sid}", haDelete)
	l.handle("GET", ha+"/status", haStatusIndex)
	l.handle("GET", ha+"/status/current", haCurrent)
	l.handle("GET", ha+"/status/manager_status", haManagerStatus)
	l.handle("POST", ha+"/status/disarm-ha", haDisarm)
	l.handle("POST", ha+"/status/arm-ha", haArm)
	l.routeHAPlacement()
}

func haIndex(c *call) (any, error) {
	return subdirs("id", c.lab.index(words("status resources groups rules"), haRules, "rules")...), nil
}

// sid returns the resource ID of a request. PVE also accepts a bare VMID.
func (c *call) sid() (string, error) {
	sid := c.params.str("sid")
	if strings.Contains(sid, ":") {
		return sid, nil
	}
	vmid := number(sid)
	g := c.lab.guests[vmid]
	if g == nil {
		return "", fail("unable to detect SID from VMID - VM/CT %d does not exist", vmid)
	}
	return g.sid(), nil
}

// sid returns the ID of a guest's HA resource.
func (g *guest) sid() string { return haTypes[g.kind] + ":" + strconv.Itoa(g.vmid) }

// requested returns the state that the configuration requests.
func (r *haResource) requested() string {
	switch state := r.conf["state"]; state {
	case "", "enabled":
		return haStarted
	default:
		return state
	}
}

// haResource returns a guest's HA resource, or nil if it has none.
func (l *Lab) haResource(g *guest) *haResource { return l.ha.resources[g.sid()] }

// haManages reports whether power calls for a guest go to the HA manager. An ignored resource is
// treated as no resource.
func (l *Lab) haManages(g *guest) bool {
	r := l.haResource(g)
	return r != nil && r.requested() != haIgnored && l.ha.disarm != disarmIgnore
}

func haResources(c *call) (any, error) {
	out := []map[string]any{}
	for _, sid := range sortedKeys(c.lab.ha.resources) {
		entry := c.lab.showHA(sid)
		if typ := c.params.str("type"); typ == "" || entry["type"] == typ {
			out = append(out, entry)
		}
	}
	return out, nil
}

func haRead(c *call) (any, error) {
	sid, err := c.sid()
	if err != nil {
		return nil, err
	}
	if c.lab.ha.resources[sid] == nil {
		return nil, fail("no such resource '%s'", sid)
	}
	return c.lab.showHA(sid), nil
}

// showHA returns a resource as the API shows it.
func (l *Lab) showHA(sid string) map[string]any {
	r := l.ha.resources[sid]
	out := r.conf.show("max_restart", "max_relocate", "failback", "auto-rebalance")
	out["sid"], out["type"] = sid, haTypes[r.kind]
	out["digest"] = l.ha.digest()
	return out
}

// show formats a section for a response, with the given keys as numbers.
func (s section) show(numbers ...string) map[string]any {
	out := map[string]any{}
	for k, v := range s {
		out[k] = v
		if n, err := strconv.Atoi(v); err == nil && slices.Contains(numbers, k) {
			out[k] = n
		}
	}
	return out
}

// digest returns the digest of resources.cfg.
func (m *haManager) digest() string {
	conf := map[string]section{}
	for sid, r := range m.resources {
		conf[sid] = r.conf
	}
	return digestOf(conf)
}

func digestOf(sections map[string]section) string {
	var b strings.Builder
	for _, id := range sortedKeys(sections) {
		fmt.Fprintf(&b, "%s\n", id)
		for _, k := range sortedKeys(sections[id]) {
			fmt.Fprintf(&b, "\t%s %s\n", k, sections[id][k])
		}
	}
	sum := sha1.Sum([]byte(b.String()))
	return hex.EncodeToString(sum[:])
}

func haCreate(c *call) (any, error) {
	l := c.lab
	sid, err := c.sid()
	if err != nil {
		return nil, err
	}
	typ, name, _ := strings.Cut(sid, ":")
	if c.params.has("type") && c.params.str("type") != typ {
		return nil, fail("types does not match")
	}
	if err := c.checkGroup(); err != nil {
		return nil, err
	}
	if typ != "vm" && typ != "ct" {
		return nil, fail("unknown section type '%s'", typ)
	}
	g := l.guests[number(name)]
	if g == nil {
		return nil, fail("resource '%s' does not exist in cluster", sid)
	}
	if g.sid() != sid {
		return nil, fail("resource '%s' - guest with ID %d is not a %s", sid, g.vmid, map[string]string{"vm": "VM", "ct": "container"}[typ])
	}
	if l.ha.resources[sid] != nil {
		return nil, fail("create resource failed: resource ID '%s' already defined", sid)
	}
	if err := c.params.checkNoLineFeeds(); err != nil {
		return nil, prefixed("create resource failed", err)
	}
	r := &haResource{kind: g.kind, vmid: g.vmid, conf: section{}}
	c.applyParams(r.conf, "sid", "type")
	l.ha.resources[sid] = r
	l.ha.roundTripResource(r.conf)
	return nullResponse(c)
}

// applyParams copies a request's parameters into a section, other than those in except, and removes the
// keys listed in delete.
func (c *call) applyParams(conf section, except ...string) {
	for _, k := range c.params.names() {
		if k != "delete" && k != "digest" && !slices.Contains(except, k) {
			conf[k] = c.params.str(k)
		}
	}
	for _, k := range c.params.list("delete") {
		delete(conf, k)
	}
}

// checkGroup rejects any group once rules have replaced the groups, and a nonexistent group in an
// update.
func (c *call) checkGroup() error {
	if !c.params.has("group") {
		return nil
	}
	if !c.lab.hasHAGroups() {
		return fail("invalid parameter 'group': ha groups have been migrated to rules")
	}
	group := c.params.str("group")
	if c.method == "PUT" && c.lab.ha.groups[group] == nil {
		return fail("HA group '%s' does not exist", group)
	}
	return nil
}

// haOptions are the options of a resource, all of which can be deleted.
var haOptions = sectiontypes.Properties{Optional: words("state group max_restart max_relocate failback auto-rebalance comment")}

func haUpdate(c *call) (any, error) {
	l := c.lab
	sid, err := c.sid()
	if err != nil {
		return nil, err
	}
	if err := c.checkGroup(); err != nil {
		return nil, err
	}
	if err := l.ha.checkState(sid, c.params.str("state")); err != nil {
		return nil, err
	}
	r := l.ha.resources[sid]
	if digest := c.params.str("digest"); digest != "" && digest != l.ha.digest() {
		return nil, fail("update resources config failed: detected modified configuration - file changed by other user? Try again.")
	}
	if r == nil {
		return nil, fail("update resources config failed: no such resource '%s'", sid)
	}
	if err := haOptions.CheckRemoval(c.params.list("delete"), params{}); err != nil {
		return nil, prefixed("update resources config failed", err)
	}
	if err := c.params.checkNoLineFeeds(); err != nil {
		return nil, prefixed("update resources config failed", err)
	}
	c.applyParams(r.conf, "sid")
	l.ha.roundTripResource(r.conf)
	return nullResponse(c)
}

// checkState rejects any change to a service in the error state, except disabling it.
func (m *haManager) checkState(sid, wanted string) error {
	if s := m.services[sid]; s == nil || s.state != haError || wanted == haDisabled {
		return nil
	}
	return fail("service '%s' in error state, must be disabled and fixed first", sid)
}

func haDelete(c *call) (any, error) {
	sid, err := c.sid()
	if err != nil {
		return nil, err
	}
	if c.lab.ha.resources[sid] == nil {
		return nil, fail("cannot delete service '%s', not HA managed!", sid)
	}
	c.lab.ha.removeResource(sid, !c.params.has("purge") || c.params.boolean("purge"))
	return nullResponse(c)
}

// removeResource removes a resource from HA and, if rules is set, from the rules.
func (m *haManager) removeResource(sid string, rules bool) {
	delete(m.resources, sid)
	if !rules {
		return
	}
	for id, rule := range m.rules {
		left := slices.DeleteFunc(splitList(rule["resources"]), func(s string) bool { return s == sid })
		if rule["resources"] = strings.Join(left, ","); len(left) == 0 {
			m.dropRule(id)
		}
	}
}

// checkUnbound rejects destroying a guest that has an HA resource or a replication job, unless
// purge is set.
func (l *Lab) checkUnbound(g *guest, purge bool) error {
	if purge {
		return nil
	}
	if l.haResource(g) != nil {
		return fail("unable to remove %s %d - used in HA resources and purge parameter not set.", g.typeName(), g.vmid)
	}
	for _, id := range sortedKeys(l.replications) {
		if l.replications[id].guest == g.vmid {
			return fail("There is a replication job '%s' for guest '%d' - Please remove that first.", id, g.vmid)
		}
	}
	return nil
}

// unbind removes a destroyed guest from HA and replication.
func (l *Lab) unbind(g *guest, log logger) {
	maps.DeleteFunc(l.replications, func(_ string, j *replication) bool { return j.guest == g.vmid })
	if l.haResource(g) != nil {
		l.ha.removeResource(g.sid(), true)
		log("NOTE: removed %s %d from HA resource configuration.", g.typeName(), g.vmid)
	}
}
