package pvelab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// replicationRound is how often pvescheduler looks for jobs that are due.
	replicationRound = time.Minute
	// replicationTime is how long one run takes.
	replicationTime = 3 * time.Second
	// defaultReplicationSchedule is the default schedule of a job.
	defaultReplicationSchedule = "*/15"
)

// FailReplication makes a replication job's runs fail with the given error text. An empty text
// clears the fault. The job need not exist yet.
func (f *Faults) FailReplication(id, text string) {
	f.lab.locked(func() {
		if f.lab.replicationErrors[id] = text; text == "" {
			delete(f.lab.replicationErrors, id)
		}
	})
}

// AgeReplication backdates a replication job's last attempt and last success by age, without
// changing when the job is next due. It fails if the job does not exist.
func (f *Faults) AgeReplication(id string, age time.Duration) error {
	var err error
	f.lab.locked(func() {
		j := f.lab.replications[id]
		if j == nil {
			err = fmt.Errorf("no replication job %q", id)
			return
		}
		seconds := int64(age.Seconds())
		j.lastSync = max(0, j.lastSync-seconds)
		j.aged += min(j.lastTry, seconds)
		j.lastTry = max(0, j.lastTry-seconds)
	})
	return err
}

// replicate simulates pvescheduler on every node until ctx is done.
func (l *Lab) replicate(ctx context.Context) {
	for l.clock.Sleep(ctx, replicationRound) == nil {
		l.runReplications(ctx)
	}
}

// runReplications runs the jobs that are due, one after another, each once.
func (l *Lab) runReplications(ctx context.Context) {
	ran := map[string]bool{}
	for {
		var id string
		var takes time.Duration
		l.tick(func() { id, takes = l.dueReplication(ran) })
		if id == "" || l.clock.Sleep(ctx, takes) != nil {
			return
		}
		ran[id] = true
		l.locked(func() { l.endReplication(id) })
	}
}

// dueReplication starts the next job that is due and has not run yet, and returns its ID and how long
// the run takes. The ID is "" if there is none.
func (l *Lab) dueReplication(ran map[string]bool) (string, time.Duration) {
	now := l.clock.Now().Unix()
	for _, id := range sortedKeys(l.replications) {
		j := l.replications[id]
		source := l.source(j)
		if ran[id] || source == nil || !source.online || j.conf["disable"] == "1" && j.conf["remove_job"] == "" {
			continue
		}
		if next := l.nextReplication(j); next == 0 || next > now {
			continue
		}
		j.lastTry, j.aged, j.busy = now, 0, true
		j.takes = max(replicationTime, l.replicationTimes[id])
		return id, j.takes
	}
	return "", 0
}

// source returns the node that a job runs on, which is its guest's node. Only a migration takes the job's
// state along: on a node that has recovered the guest, the job has never run.
func (l *Lab) source(j *replication) *node {
	g := l.guests[j.guest]
	if g == nil {
		return nil
	}
	if j.conf["source"] != g.node {
		*j = replication{guest: j.guest, number: j.number, conf: j.conf, duration: -1}
		j.follow(g.node)
	}
	return l.nodes[g.node]
}

// follow makes a job run on its guest's new node. If that was its target, it reverses the job.
func (j *replication) follow(node string) {
	if j.conf["target"] == node {
		j.conf["target"] = j.conf["source"]
	}
	j.conf["source"] = node
}

// nextReplication returns the Unix time of a job's next run, or 0 for never. A failed job is
// retried after 5, 10, 15 and then 30 minutes, as long as its target is online.
func (l *Lab) nextReplication(j *replication) int64 {
	if j.conf["remove_job"] != "" {
		return 1
	}
	if j.failures > 0 {
		if !l.reachesTarget(j) {
			return 0
		}
		wait := 30 * time.Minute
		if j.failures <= 3 {
			wait = time.Duration(5*j.failures) * time.Minute
		}
		return j.after(l.clock.scale(wait))
	}
	return j.after(l.clock.scale(interval(orDefault(j.conf["schedule"], defaultReplicationSchedule))))
}

// after returns the Unix time d after the last attempt. It is never 0.
func (j *replication) after(d time.Duration) int64 {
	return max(1, j.lastTry+j.aged+int64(d.Seconds()))
}

// endReplication records the result of a job's run. A run ends without a result if its node has died.
func (l *Lab) endReplication(id string) {
	j := l.replications[id]
	if j == nil {
		return
	}
	if source := l.source(j); source == nil || !source.online || !j.busy {
		j.busy = false
		return
	}
	j.busy, j.duration = false, j.takes.Seconds()
	if j.conf["remove_job"] == "local" || j.conf["remove_job"] != "" && l.reachesTarget(j) {
		l.removeReplication(id, j)
		return
	}
	if err := l.sendReplicas(id, j); err != nil {
		j.failures++
		j.failure = strings.TrimSpace(err.Error())
		if onTarget, is := errors.AsType[*importError](err); is {
			j.log = append(j.log, fmt.Sprintf("%s: full sync '%s'", id, onTarget.volid), id+": "+j.failure)
			j.failure = onTarget.command(j.conf["target"])
		}
		j.log = append(j.log, fmt.Sprintf("%s: end replication job with error: %s", id, j.failure))
		return
	}
	j.lastSync, j.failures, j.failure = cmp.Or(j.lastTry, j.lastSync), 0, ""
	j.log = append(j.log, fmt.Sprintf("%s: end replication job", id))
}

func (l *Lab) reachesTarget(j *replication) bool {
	target := l.nodes[j.conf["target"]]
	return target != nil && target.online
}

// sendReplicas does the work of a run, and begins its log.
func (l *Lab) sendReplicas(id string, j *replication) error {
	g := l.guests[j.guest]
	volumes, err := l.replicatedVolumes(g)
	volids := make([]string, len(volumes))
	for i, v := range volumes {
		volids[i] = v.volid
	}
	j.log = []string{
		fmt.Sprintf("%s: start replication job", id),
		fmt.Sprintf("%s: guest => %s %d, running => %d", id, g.typeName(), j.guest, boolInt(g.run != nil)),
		fmt.Sprintf("%s: volumes => %s", id, strings.Join(volids, ",")),
	}
	switch {
	case err != nil:
		return err
	case !l.reachesTarget(j):
		return fail("command '/usr/bin/ssh -o 'BatchMode=yes' root@%s -- pvesr prepare-local-job %s' failed: exit code 255", j.conf["target"], id)
	case l.replicationErrors[id] != "":
		return fail("%s", l.replicationErrors[id])
	}
	return l.syncReplicas(id, j, volumes)
}

// showRun returns a job with its state, as its node reports it.
func (l *Lab) showRun(id string) map[string]any {
	j := l.replications[id]
	out := l.showReplication(id)
	out["vmtype"] = l.guests[j.guest].kind
	out["last_sync"], out["last_try"], out["fail_count"] = j.lastSync, j.lastTry, j.failures
	out["next_sync"] = l.nextReplication(j)
	if j.duration >= 0 {
		out["duration"] = j.duration
	}
	if j.failure != "" {
		out["error"] = j.failure
	}
	if j.busy {
		out["pid"] = l.lastPID
	}
	return out
}

// onNode reports whether a job runs on the request's node.
func (c *call) onNode(j *replication) bool {
	n := c.lab.source(j)
	return n != nil && n.name == c.node && j.conf["target"] != c.node
}

// noReplicationLock is the error of a node without quorum, which locks replication.cfg even to read states.
const noReplicationLock = "cfs-lock 'file-replication_cfg' error: no quorum!"

func replicationRuns(c *call) (any, error) {
	if !c.lab.canWrite() {
		return nil, fail(noReplicationLock)
	}
	out := []map[string]any{}
	for _, id := range sortedKeys(c.lab.replications) {
		j := c.lab.replications[id]
		if c.params.has("guest") && c.params.integer("guest") != j.guest {
			continue
		}
		if c.onNode(j) && c.can(guestPath(j.guest), "VM.Audit") {
			out = append(out, c.lab.showRun(id))
		}
	}
	return out, nil
}

func replicationStatus(c *call) (any, error) {
	if !c.lab.canWrite() {
		return nil, fail(noReplicationLock)
	}
	j, err := c.job(noReplication)
	if err != nil {
		return nil, err
	}
	if !c.onNode(j) {
		return nil, fail(noReplication, c.params.str("id"))
	}
	if err := c.require(guestPath(j.guest), "VM.Audit"); err != nil {
		return nil, err
	}
	return c.lab.showRun(c.params.str("id")), nil
}

func replicationLog(c *call) (any, error) {
	j, err := c.job(noReplication)
	if err != nil {
		return nil, err
	}
	if !c.can(guestPath(j.guest), "VM.Audit") && !c.can("/nodes/"+c.node, "Sys.Audit") {
		return nil, deniedText("")
	}
	lines := []map[string]any{}
	for i, text := range j.log {
		lines = append(lines, map[string]any{"n": i + 1, "t": text})
	}
	if len(lines) == 0 {
		lines = append(lines, map[string]any{"n": 1, "t": "unable to open file - No such file or directory"})
	}
	return countedList{data: lines, total: len(lines)}, nil
}

// replicationNow makes a job that has run before due immediately.
func replicationNow(c *call) (any, error) {
	guest, _ := parseJobID(c.params.str("id"))
	if err := c.requireReplicate(guest); err != nil {
		return nil, err
	}
	j, err := c.job(noReplication)
	if err != nil {
		return nil, err
	}
	if err := c.lab.awaitMigrationLock(guest, c.sleepUnlocked); err != nil {
		return nil, err
	}
	j.lastTry, j.aged = 0, 0
	return "", nil
}

// intervals are the periods of the named calendar events.
var intervals = map[string]time.Duration{
	"minutely": time.Minute, "hourly": time.Hour, "daily": 24 * time.Hour, "weekly": 7 * 24 * time.Hour,
}

// interval returns the period of a calendar event, since the lab simulates intervals and not times
// of day. Any event other than "*/N" and the named ones is treated as daily.
func interval(schedule string) time.Duration {
	if d, ok := intervals[schedule]; ok {
		return d
	}
	if len(schedule) > 2 && schedule[:2] == "*/" {
		if n, err := strconv.Atoi(schedule[2:]); err == nil && n > 0 {
			return time.Duration(n) * time.Minute
		}
	}
	return intervals["daily"]
}
