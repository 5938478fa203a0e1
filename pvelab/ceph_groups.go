package pvelab

import (
	"cmp"
	"slices"
)

func (f *Faults) withCephPool(name string, change func(*cephPool)) (err error) {
	f.lab.locked(func() {
		var pool *cephPool
		if pool, err = f.lab.ceph.pool(name); err == nil {
			change(pool)
		}
	})
	return err
}

// StopCephAutoscaler makes Ceph report no autoscaler status, or report it again. Only that status has
// the number of placement groups that a pool is on its way to.
func (f *Faults) StopCephAutoscaler(stopped bool) {
	f.lab.locked(func() { f.lab.ceph.noAutoscaler = stopped })
}

// HoldCephGroups keeps a pool at a number of placement groups whatever its pg_num is set to, as while
// Ceph merges or splits them. With 0 the pool reaches its pg_num.
func (f *Faults) HoldCephGroups(name string, current int) error {
	return f.withCephPool(name, func(pool *cephPool) { pool.heldGroups = current })
}

// LoseCephGroups sets how many placement groups of a pool are in the state "unknown", as after a restart
// of the manager while their OSDs are down. All data of the pool is in these, so it is reported as empty.
func (f *Faults) LoseCephGroups(name string, unknown int) error {
	return f.withCephPool(name, func(pool *cephPool) { pool.unknownGroups = unknown })
}

// SetCephRule gives a pool a CRUSH rule, and creates that if it is missing, as Ceph's own tools can.
func (f *Faults) SetCephRule(name, rule string) error {
	return f.withCephPool(name, func(pool *cephPool) {
		if pool.rule = rule; !slices.Contains(f.lab.ceph.rules, rule) {
			f.lab.ceph.rules = append(f.lab.ceph.rules, rule)
		}
	})
}

func (p *cephPool) currentGroups() int { return cmp.Or(p.heldGroups, p.groups) }

// reportedCephUsage returns the usage of a pool as far as the manager knows it.
func (l *Lab) reportedCephUsage(pool *cephPool) (objects, stored int64) {
	if pool.unknownGroups > 0 {
		return 0, 0
	}
	return l.cephUsage(pool)
}

// cephStatus returns only the placement groups of Ceph's status.
func cephStatus(c *call) (any, error) {
	var all, unknown int
	for _, pool := range c.lab.ceph.pools {
		all, unknown = all+pool.currentGroups(), unknown+min(pool.unknownGroups, pool.currentGroups())
	}
	states := []map[string]any{}
	if all > unknown {
		states = append(states, map[string]any{"state_name": "active+clean", "count": all - unknown})
	}
	if unknown > 0 {
		states = append(states, map[string]any{"state_name": "unknown", "count": unknown})
	}
	return map[string]any{"pgmap": map[string]any{"num_pools": len(c.lab.ceph.pools), "num_pgs": all, "pgs_by_state": states}}, nil
}
