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

// StaleCephGroups sets how many placement groups of a pool are in the state "stale", as while their OSDs are down.
func (f *Faults) StaleCephGroups(name string, stale int) error {
	return f.withCephPool(name, func(pool *cephPool) { pool.staleGroups = stale })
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
