package pvelab

import (
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

// replicationState is replication.cfg and the state of each job's runs.
type replicationState struct {
	replications map[string]*replication
	// replicationErrors are the injected error messages, by job ID.
	replicationErrors map[string]string
	// replicationTimes are the injected durations of runs, by job ID.
	replicationTimes map[string]time.Duration
}

// replication is a job that copies a guest's volumes to another node. Its ID is the VMID and a job
// number, such as 110-0.
type replication struct {
	guest, number int
	conf          section
	// lastTry and lastSync are Unix times, or 0 for never. lastSync is the start of the last
	// successful run.
	lastTry, lastSync int64
	// aged is the number of seconds by which lastTry was backdated.
	aged     int64
	failures int
	failure  string
	// duration is in seconds, negative before the first run.
	duration float64
	busy     bool
	log      []string
	// takes is how long the latest run takes.
	takes time.Duration
}

func (l *Lab) initReplication() {
	l.replications, l.replicationErrors = map[string]*replication{}, map[string]string{}
	l.replicationTimes = map[string]time.Duration{}
}

func (l *Lab) routeReplication() {
	const jobs, job = "/cluster/replication", "/cluster/replication/{id}"
	const runs, run = "/nodes/{node}/replication", "/nodes/{node}/replication/{id}"
	l.handle("GET", jobs, replicationList)
	l.handle("POST", jobs, replicationCreate)
	l.handle("GET", job, replicationRead)
	l.handle("PUT", job, replicationUpdate)
	l.handle("DELETE", job, replicationDelete)
	l.handle("GET", runs, replicationRuns)
	l.handle("GET", run, func(*call) (any, error) { return subdirs("name", "schedule_now", "log", "status"), nil })
	l.handle("GET", run+"/status", replicationStatus)
	l.handle("GET", run+"/log", replicationLog)
	l.handle("POST", run+"/schedule_now", replicationNow)
}

// requireReplicate requires the privilege to change a guest's jobs. On versions without
// VM.Replicate, another privilege has already been checked.
func (c *call) requireReplicate(vmid int) error {
	if !c.lab.has(replicatePrivilege) {
		return nil
	}
	return c.require(guestPath(vmid), "VM.Replicate")
}

// parseJobID splits a validated job ID.
func parseJobID(id string) (guest, number int) {
	first, second, _ := strings.Cut(id, "-")
	guest, _ = strconv.Atoi(first)
	number, _ = strconv.Atoi(second)
	return guest, number
}

// showReplication formats a job for a response. PVE derives the guest and the job number from the
// ID.
func (l *Lab) showReplication(id string) map[string]any {
	j := l.replications[id]
	out := j.conf.show("disable", "skip-freeze-fs")
	if rate, err := strconv.ParseFloat(j.conf["rate"], 64); err == nil {
		out["rate"] = rate
	}
	if j.conf["disable"] == "0" {
		delete(out, "disable")
	}
	out["id"], out["guest"], out["jobnum"] = id, j.guest, j.number
	return out
}

func replicationList(c *call) (any, error) {
	out := []map[string]any{}
	for _, id := range sortedKeys(c.lab.replications) {
		if c.can(guestPath(c.lab.replications[id].guest), "VM.Audit") {
			out = append(out, c.lab.showReplication(id))
		}
	}
	return out, nil
}

// job returns the job that the request names, or an error formatted from otherwise.
func (c *call) job(otherwise string) (*replication, error) {
	j := c.lab.replications[c.params.str("id")]
	if j == nil {
		return nil, fail(otherwise, c.params.str("id"))
	}
	return j, nil
}

const noReplication = "no such replication job '%s'"

func replicationRead(c *call) (any, error) {
	j, err := c.job(noReplication)
	if err != nil {
		return nil, err
	}
	if err := c.require(guestPath(j.guest), "VM.Audit"); err != nil {
		return nil, err
	}
	out := c.lab.showReplication(c.params.str("id"))
	out["digest"] = c.lab.replicationDigest()
	return out, nil
}

func (l *Lab) replicationDigest() string {
	all := map[string]section{}
	for id, j := range l.replications {
		all[id] = j.conf
	}
	return digestOf(all)
}

func replicationCreate(c *call) (any, error) {
	l, id, target := c.lab, c.params.str("id"), c.params.str("target")
	vmid, jobNumber := parseJobID(id)
	if err := c.requireReplicate(vmid); err != nil {
		return nil, err
	}
	g := l.guests[vmid]
	switch {
	case g == nil:
		return nil, fail("Guest '%d' does not exist.", vmid)
	case l.clusterName == "" || !l.isMember(target): // A standalone node has no cluster members.
		return nil, fail("Target '%s' does not exist.", target)
	case c.params.has("source") && c.params.str("source") != g.node:
		return nil, fail("Source '%s' does not match current node of guest '%d' (%s)", c.params.str("source"), vmid, g.node)
	case target == g.node:
		return nil, fail("Source and target must not be identical")
	}
	if err := l.checkReplicatable(g); err != nil {
		return nil, err
	}
	switch {
	case l.replications[id] != nil:
		return nil, fail("replication job '%s' already exists", id)
	case l.replicatesTo(vmid, target):
		return nil, fail("replication job for guest '%d' to target 'local/%s' already exists", vmid, target)
	}
	if err := c.params.checkNoLineFeeds(); err != nil {
		return nil, err
	}
	conf := section{"source": g.node}
	c.applyParams(conf, "id")
	encodedComments.roundTrip(conf, nil)
	l.replications[id] = &replication{guest: vmid, number: jobNumber, conf: conf, duration: -1}
	return nullResponse(c)
}

// replicatesTo reports whether a guest has a job that targets a node. PVE allows at most one.
func (l *Lab) replicatesTo(vmid int, target string) bool {
	for _, j := range l.replications {
		if j.guest == vmid && j.conf["target"] == target {
			return true
		}
	}
	return false
}

// isReplicated reports whether a guest has a job to any node.
func (l *Lab) isReplicated(vmid int) bool {
	for _, j := range l.replications {
		if j.guest == vmid {
			return true
		}
	}
	return false
}

// replicatable counts a guest's own volumes on ZFS, the only storage that PVE replicates. It fails
// for a volume on other local storage, unless the volume is excluded from replication.
func (l *Lab) replicatable(g *guest) (n int, err error) {
	for _, u := range g.volumeUses() {
		id, _, _ := guestconf.VolumeParts(u.volid)
		s := l.storages[id]
		if s == nil || s.shared || u.cdrom || !u.replicate || !l.owns(g, u.volid) {
			continue
		}
		if s.kind != typeZFS {
			return 0, fail("missing replicate feature on volume '%s'", u.volid)
		}
		n++
	}
	return n, nil
}

func (l *Lab) checkReplicatable(g *guest) error {
	n, err := l.replicatable(g)
	if err == nil && n == 0 {
		return fail("No replicatable volumes found")
	}
	return err
}

// checkNewReplicatable rejects adding a volume that would break a guest's replication. Volume moves
// are not checked.
func (l *Lab) checkNewReplicatable(vmid int, set guestConfig, keys []string) error {
	if !l.isReplicated(vmid) {
		return nil
	}
	for _, key := range keys {
		d := guestconf.ParseDrive(set[key])
		id, name, isVolume := guestconf.VolumeParts(d.File())
		switch s := l.storages[id]; {
		case d["replicate"] == "0" || d.IsCDROM() || name == "cloudinit":
		case !isVolume && guestconf.IsDriveSlot(key):
			return fail("cannot add non-managed/pass-through volume to a replicated VM")
		case !isVolume || s != nil && !s.shared && s.kind != typeZFS:
			return fail("cannot add non-replicatable volume to a replicated VM")
		}
	}
	return nil
}

// blocksReassigning reports whether a guest's replication keeps it from getting another guest's volume. Unlike for a
// new volume, neither a shared storage nor replicate=0 helps.
func (l *Lab) blocksReassigning(vmid int, volid string) bool {
	id, _, _ := guestconf.VolumeParts(volid)
	s := l.storages[id]
	return l.isReplicated(vmid) && s != nil && s.kind != typeZFS
}

// updateReplicationSources makes the jobs of a migrated guest run on its new node.
func (l *Lab) updateReplicationSources(vmid int) {
	for _, j := range l.replications {
		if j.guest == vmid {
			j.follow(l.guests[vmid].node)
		}
	}
}

// replicationOptions determines which options an update can delete.
var replicationOptions = sectiontypes.Properties{Required: words("target"), Optional: words("disable comment rate schedule remove_job skip-freeze-fs source")}

func replicationUpdate(c *call) (any, error) {
	guest, _ := parseJobID(c.params.str("id"))
	if err := c.requireReplicate(guest); err != nil {
		return nil, err
	}
	if digest := c.params.str("digest"); digest != "" && digest != c.lab.replicationDigest() {
		return nil, fail("detected modified configuration - file changed by other user? Try again.")
	}
	j, err := c.job("no such job '%s'")
	if err != nil {
		return nil, err
	}
	if err := replicationOptions.CheckRemoval(c.params.list("delete"), params{}); err != nil {
		return nil, err
	}
	if err := c.params.checkNoLineFeeds(); err != nil {
		return nil, err
	}
	c.applyParams(j.conf, "id")
	encodedComments.roundTrip(j.conf, nil)
	return nullResponse(c)
}

// replicationDelete marks a job for removal by its next run.
func replicationDelete(c *call) (any, error) {
	guest, _ := parseJobID(c.params.str("id"))
	if err := c.requireReplicate(guest); err != nil {
		return nil, err
	}
	keep, force := c.params.boolean("keep"), c.params.boolean("force")
	if force {
		if keep {
			return nil, badParams(map[string]string{"keep": "conflicts with parameter 'force'"})
		}
		delete(c.lab.replications, c.params.str("id"))
		return nullResponse(c)
	}
	j, err := c.job("no such job '%s'")
	if err != nil {
		return nil, err
	}
	if j.conf["remove_job"] = "full"; keep {
		j.conf["remove_job"] = "local"
	}
	return nullResponse(c)
}
