package pvelab

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"time"

	"terraform-provider-proxmox/pvelab/internal/apischema"
)

const (
	// broadcastEvery is how often pvestatd broadcasts status to the cluster.
	broadcastEvery = 10 * time.Second
	// broadcastTTL is how long the cluster keeps a broadcast.
	broadcastTTL = 5 * time.Minute
	// shortestRound is the minimum real time between broadcasts at any speed, because a round
	// visits every guest while it blocks all requests.
	shortestRound = 100 * time.Millisecond
)

// broadcast is the status that pvestatd last reported for a guest, node or storage. It is keyed by
// the ID in /cluster/resources.
type broadcast struct {
	at     time.Time
	values map[string]any
}

// statd broadcasts periodically until ctx is done. The first round has already run when it starts.
// Any status in /cluster/resources, /nodes and /pools is as old as the last broadcast.
func (l *Lab) statd(ctx context.Context) {
	for l.clock.Sleep(ctx, max(broadcastEvery, l.clock.unscale(shortestRound))) == nil {
		l.tick(func() { l.mu.due = l.statdRound })
	}
}

// DelayStatd runs one pvestatd broadcast and then suspends further rounds until it is called with
// false. Meanwhile /cluster/resources shows a new guest without a name, or as the previous guest
// with that VMID. A real node does this for ten seconds.
func (f *Faults) DelayStatd(delayed bool) {
	f.lab.locked(func() {
		f.lab.broadcastAll()
		f.lab.statdDelayed = delayed
	})
}

// statdRound broadcasts the current status. If pvestatd hangs, the last broadcast ages instead.
func (l *Lab) statdRound() {
	if l.statdDelayed {
		return
	}
	l.statdAt = l.clock.Now()
	if l.statdHangs {
		return
	}
	l.tasks.updateLists()
	l.broadcastAll()
	for _, c := range l.cutOff {
		c.view.statdAt = l.statdAt
		c.view.broadcastAll()
	}
}

// broadcastAll runs one pvestatd round for every online node.
func (l *Lab) broadcastAll() {
	now := l.clock.Now()
	maps.DeleteFunc(l.status, func(_ string, b broadcast) bool { return l.broadcastExpired(b) })
	for name, n := range l.nodes {
		if !l.reaches(n) {
			continue
		}
		l.status["node/"+name] = broadcast{now, n.metrics()}
		for id, s := range l.storages {
			if s.enabled(name) && s.activate() == nil {
				l.status["storage/"+name+"/"+id] = broadcast{now, map[string]any{"disk": s.used(name), "maxdisk": s.total}}
			}
		}
	}
	for _, g := range l.guests {
		if n := l.nodes[g.node]; n != nil && l.reaches(n) {
			l.status[g.resourceID()] = broadcast{now, l.guestMetrics(g)}
		}
	}
}

// broadcastExpired reports whether a broadcast has expired. Its age is measured up to pvestatd's last round,
// not to now, so that a late round on a busy machine does not expire the status of an online node.
func (l *Lab) broadcastExpired(b broadcast) bool {
	return l.clock.scale(broadcastTTL) < l.statdAt.Sub(b.at)
}

// lastBroadcast returns the last broadcast values for an ID, or nil if there are none or they have expired.
func (l *Lab) lastBroadcast(id string) map[string]any {
	b, ok := l.status[id]
	if !ok || l.broadcastExpired(b) {
		return nil
	}
	return b.values
}

func (g *guest) resourceID() string { return fmt.Sprintf("%s/%d", g.kind, g.vmid) }

// asNumber converts a text that Perl uses as a number, such as a container's cpulimit.
func asNumber(value any) any {
	if text, ok := value.(string); ok {
		return asType(&apischema.Property{Type: "number"}, text)
	}
	return value
}

// guestMetrics returns a guest's values for a broadcast.
func (l *Lab) guestMetrics(g *guest) map[string]any {
	s := l.guestStatus(g)
	out := map[string]any{
		"name": s["name"], "status": s["status"], "template": boolInt(g.isTemplate()), "maxcpu": asNumber(s["cpus"]),
		"diskread": 0, "diskwrite": 0,
	}
	if l.has(hostMemory) {
		out["memhost"] = 0 // A container's status lacks it.
	}
	if g.inPrelaunch() || g.isHalted() || g.countsAsPaused() {
		out["status"] = g.qmpStatus()
	}
	for _, k := range words("uptime cpu maxmem mem maxdisk disk netin netout memhost") {
		if v, ok := s[k]; ok {
			out[k] = v
		}
	}
	return out
}

// guestResource returns a guest's entry in resource lists. It has status unknown and no name until
// its node has broadcast it.
func (l *Lab) guestResource(g *guest) map[string]any {
	out := map[string]any{
		"id": g.resourceID(), "vmid": g.vmid, "node": g.node, "type": g.kind, "status": "unknown",
	}
	maps.Copy(out, l.lastBroadcast(g.resourceID()))
	return out
}

// storageResource returns a storage's entry in resource lists.
func (l *Lab) storageResource(s *storage, node string) map[string]any {
	id := "storage/" + node + "/" + s.id
	out := map[string]any{
		"id": id, "storage": s.id, "node": node, "type": "storage", "plugintype": s.kind,
		"status": "unknown", "shared": boolInt(s.shared), "content": s.content(),
	}
	if told := l.lastBroadcast(id); told != nil {
		maps.Copy(out, told)
		out["status"] = "available"
	}
	return out
}

// nodeResource returns a node's entry in lists. Its metrics require Sys.Audit on the node.
func (l *Lab) nodeResource(n *node, audit bool) map[string]any {
	id := "node/" + n.name
	out := map[string]any{"id": id, "node": n.name, "type": "node", "status": "unknown"}
	if told := l.lastBroadcast(id); told != nil {
		out["level"] = ""
		for k, v := range told {
			size := k == "maxcpu" || k == "maxmem" || k == "maxdisk"
			if audit && (n.online || size) {
				out[k] = v
			}
		}
		if n.online {
			out["status"] = "online"
		}
	}
	if !n.online {
		out["status"] = "offline"
	}
	return out
}

func clusterResources(c *call) (any, error) {
	l, kind := c.lab, c.params.str("type")
	out := []map[string]any{}
	if kind == "" {
		out = append(out, c.poolResources()...)
	}
	if kind == "" || kind == "vm" {
		for _, vmid := range sortedKeys(l.guests) {
			if c.can(guestPath(vmid), "VM.Audit") {
				out = append(out, c.listedGuest(l.guests[vmid]))
			}
		}
	}
	if kind == "" || kind == "node" {
		for _, name := range l.members() {
			entry := l.nodeResource(l.nodes[name], c.can("/nodes/"+name, "Sys.Audit"))
			entry["cgroup-mode"] = 2
			if l.nodes[name].isARM && l.has(hostArchitecture) { // broadcast_static_node_info sends none for x86.
				entry["host-arch"] = archARM
			}
			out = append(out, entry)
		}
	}
	if kind == "" || kind == "storage" {
		out = append(out, c.storageResources()...)
	}
	if kind == "" || kind == "sdn" && !l.has(networkResources) {
		out = append(out, c.zoneResources()...)
	}
	return out, nil
}

func (c *call) poolResources() []map[string]any {
	var out []map[string]any
	for _, id := range sortedKeys(c.lab.pools) {
		if c.can("/pool/"+id, "Pool.Audit") {
			out = append(out, c.lab.poolResource(c.lab.pools[id]))
		}
	}
	return out
}

// poolResource sums up a pool's running guests.
func (l *Lab) poolResource(p *pool) map[string]any {
	out := map[string]any{"id": "/pool/" + p.id, "pool": p.id, "type": "pool"}
	uptime, mem, maxmem, cpus := int64(0), int64(0), int64(0), int64(0)
	for vmid := range p.vms {
		g := l.guests[vmid]
		if g == nil {
			continue
		}
		told := l.lastBroadcast(g.resourceID())
		if up := asInt(told["uptime"]); up > 0 {
			uptime = max(uptime, up)
			mem += asInt(told["mem"])
			maxmem += asInt(told["maxmem"])
			cpus += asInt(told["maxcpu"])
		}
	}
	if uptime > 0 {
		out["uptime"], out["mem"], out["maxmem"], out["maxcpu"], out["cpu"] = uptime, mem, maxmem, cpus, 0
	}
	return out
}

func asInt(v any) int64 {
	switch n := v.(type) {
	case int:
		return int64(n)
	case int64:
		return n
	default:
		return 0
	}
}

// listedGuest adds the fields that lists read from the configuration itself, so lock, tags and pool
// are never stale.
func (c *call) listedGuest(g *guest) map[string]any {
	out := c.lab.guestResource(g)
	for _, k := range []string{"lock", "tags"} {
		if v, ok := g.conf[k]; ok {
			out[k] = v
		}
	}
	g.addUID(out)
	if rtime := parsePairs(g.conf["meta"])["rtime"]; rtime != "" {
		out["rtime"], _ = strconv.ParseInt(rtime, 10, 64) // The lab wrote it.
	}
	c.lab.addHAState(g, out)
	if p := c.lab.poolOf(g.vmid); p != nil && c.can("/pool/"+p.id, "Pool.Audit") {
		out["pool"] = p.id
	}
	return out
}

func (c *call) storageResources() []map[string]any {
	var out []map[string]any
	for _, id := range c.lab.storageIDs() {
		if !c.can("/storage/"+id, "Datastore.Audit") {
			continue
		}
		for _, name := range c.lab.members() {
			if s := c.lab.storages[id]; s.enabled(name) {
				out = append(out, c.lab.storageResource(s, name))
			}
		}
	}
	return out
}

// zoneResources returns, for each node, the localnetwork zone of plain bridges and the SDN zones.
func (c *call) zoneResources() []map[string]any {
	var out []map[string]any
	zones := c.lab.runningSDN(zonesFile)
	for _, name := range c.lab.members() {
		if c.can("/sdn/zones/localnetwork", "SDN.Audit") {
			out = append(out, c.lab.zoneResource(name, "localnetwork", "ok"))
		}
		for _, zone := range zones.order {
			if !runsOn(zones.byID[zone], name) || !c.can("/sdn/zones/"+zone, "SDN.Audit") {
				continue
			}
			entry := c.lab.zoneResource(name, zone, c.lab.nodes[name].zoneStatus(zone))
			if c.lab.has(networkResources) {
				entry["zone-type"] = zones.byID[zone]["type"]
			}
			out = append(out, entry)
		}
	}
	return out
}

func (l *Lab) zoneResource(node, zone, status string) map[string]any {
	if !l.has(networkResources) {
		return map[string]any{"id": "sdn/" + node + "/" + zone, "sdn": zone, "node": node, "type": "sdn", "status": status}
	}
	return map[string]any{
		"id": "network/" + node + "/zone/" + zone, "network": zone, "network-type": "zone", "node": node, "type": "network", "status": status,
	}
}
