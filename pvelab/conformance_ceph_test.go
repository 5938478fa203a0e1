package pvelab

// The recorded Ceph cluster had one OSD, a default size of 1, and four pools.
func init() {
	floors["9.2"] += 119
	merge("w6", map[int][]step{1: {recordedCeph}})
	deviations = append(deviations,
		deviation{"9.2", "w6", []int{2}, "the lab's status of Ceph has only the manager and the placement groups"},
		deviation{"9.2", "w6", []int{32}, "the lab splits placement groups at once"})
	tolerances = append([]tolerance{
		tolerate(sameType, `^GET .*/ceph/pool`, `.*\.(autoscale_status\.\w+|statistics\.max_avail|bytes_used|percent_used|pg_num_final)`),
	}, tolerances...)
}

func recordedCeph(r *replay) {
	r.lab.locked(func() {
		ceph := r.lab.ceph
		ceph.defaults.size, ceph.defaults.minSize, ceph.defaults.autoscale = 1, 1, "off"
		for _, name := range words("vms ext .mgr w4") {
			ceph.add(name, 8).application = "rbd"
		}
		manager := ceph.pools[".mgr"]
		manager.application, manager.groups, manager.minGroups = "mgr", 1, 1
	})
}
