package pvelab

import "path"

// Unrecorded steps of the topics on cluster and node objects.
func init() {
	unrecorded["05"][92] = []step{lastJob(92)}
	bridges := []step{
		asRoot("PUT", "/nodes/pve1/network/vmbr0", "type=bridge&autostart=1&cidr=10.99.0.1/24&gateway=10.254.0.254"),
		asRoot("POST", "/nodes/pve1/network", "iface=vmbr1&type=bridge&autostart=1"),
		asRoot("PUT", "/nodes/pve1/network", ""),
	}
	unrecorded["n1"], unrecorded["d2"] = map[int][]step{1: bridges}, map[int][]step{1: bridges}
	unrecorded["bj"] = map[int][]step{1: {asRoot("POST", "/pools", "poolid=tfpool")}}
}

// lastJob binds a recorded job ID, which PVE generated and no list has shown, to the lab's newest
// job.
func lastJob(n int) step {
	return func(r *replay) {
		for _, e := range r.topic.exchanges {
			if e.N == n {
				order := r.lab.objectFile("jobs.cfg").order
				r.bindings.bind(path.Base(e.Path), order[len(order)-1])
			}
		}
	}
}
