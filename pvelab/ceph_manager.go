package pvelab

import (
	"strconv"
	"time"
)

// cephManagerGrace is how long the monitors call a stopped manager active.
const cephManagerGrace = 30 * time.Second

// cephReport is the usage of a pool, as the manager has passed it to the monitors.
type cephReport struct{ objects, stored int64 }

// StopCephManager stops Ceph's manager, or starts it again. Without it, pools keep the usage that they had, and a new
// one has none. They have no autoscaler status, their list lacks the autoscaler's settings, and the OSDs cannot be listed.
// Ceph's status shows it only after half a minute.
func (f *Faults) StopCephManager(stopped bool) {
	f.lab.locked(func() {
		ceph := f.lab.ceph
		if !stopped {
			ceph.managerStopped = time.Time{}
		} else if ceph.hasManager() {
			for _, pool := range ceph.pools {
				pool.lastReport = f.lab.reportedCephUsage(pool)
			}
			ceph.managerStopped = time.Now()
		}
	})
}

func (ceph *cephCluster) hasManager() bool { return ceph.managerStopped.IsZero() }

func (ceph *cephCluster) hasAutoscaler() bool { return ceph.hasManager() && !ceph.noAutoscaler }

// reportedCephUsage returns the usage of a pool as far as the monitors know it, or nil.
func (l *Lab) reportedCephUsage(pool *cephPool) *cephReport {
	switch {
	case !l.ceph.hasManager():
		return pool.lastReport
	case pool.unknownGroups > 0:
		return &cephReport{}
	}
	objects, stored := l.cephUsage(pool)
	return &cephReport{objects, stored}
}

// cephStatus returns only the manager, its health check and the placement groups of Ceph's status.
func cephStatus(c *call) (any, error) {
	ceph := c.lab.ceph
	counts, all := map[string]int{}, 0
	for _, pool := range ceph.pools {
		unknown := min(pool.unknownGroups, pool.currentGroups())
		stale := min(pool.staleGroups, pool.currentGroups()-unknown)
		counts["unknown"] += unknown
		counts["stale+active+clean"] += stale
		counts["active+clean"] += pool.currentGroups() - unknown - stale
		all += pool.currentGroups()
	}
	states := []map[string]any{}
	for _, state := range sortedKeys(counts) {
		if counts[state] > 0 {
			states = append(states, map[string]any{"state_name": state, "count": counts[state]})
		}
	}
	manager := map[string]any{"available": true, "active_name": c.node, "standbys": []any{}}
	health := map[string]any{"status": "HEALTH_OK", "checks": map[string]any{}}
	if !ceph.hasManager() && time.Since(ceph.managerStopped) >= c.lab.clock.scale(cephManagerGrace) {
		manager["available"], manager["active_name"] = false, ""
		down := map[string]any{"severity": "HEALTH_WARN", "muted": false, "detail": []any{}, "summary": map[string]any{"count": 0, "message": "no active mgr"}}
		health = map[string]any{"status": "HEALTH_WARN", "checks": map[string]any{"MGR_DOWN": down}}
	}
	return map[string]any{
		"health": health, "mgrmap": manager, "pgmap": map[string]any{"num_pools": len(ceph.pools), "num_pgs": all, "pgs_by_state": states},
	}, nil
}

// cephOSDList returns only the names of the OSDs, without their hosts. PVE gets them from the manager.
func cephOSDList(c *call) (any, error) {
	if !c.lab.ceph.hasManager() {
		return nil, fail("error with 'osd df': got timeout")
	}
	var osds []map[string]any
	for id := range cephOSDs {
		osds = append(osds, map[string]any{"id": id, "name": "osd." + strconv.Itoa(id), "type": "osd", "status": "up", "in": 1, "leaf": 1})
	}
	root := map[string]any{"id": -1, "name": "default", "type": "root", "leaf": 0, "children": osds}
	return map[string]any{"root": map[string]any{"leaf": 0, "children": []any{root}}}, nil
}
