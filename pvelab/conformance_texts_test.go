package pvelab

// Unrecorded steps and known deviations of the topic on guests' text fields. The 8.4 recording has
// 19 fewer exchanges before the snapshots.
func init() {
	const fewer = 19
	merge("v8", map[int][]step{
		170: {onlyIn("9.2", handWrittenSnapshot)}, 170 - fewer: {onlyIn("8.4", handWrittenSnapshot)},
		408: {onlyIn("9.2", handWrittenJob)}, 408 - fewer: {onlyIn("8.4", handWrittenJob)},
	})
	const stray = "what follows a line feed in a comment is a stray line of PVE's file; the lab keeps the first line alone"
	lists := []int{244, 277, 280, 283, 286, 289, 292, 295, 298, 336, 369, 372, 375, 378, 381, 384, 387, 390}
	older := make([]int, len(lists))
	for i, n := range lists {
		older[i] = n - fewer
	}
	deviations = append(deviations, deviation{"9.2", "v8", lists, stray}, deviation{"8.4", "v8", older, stray})
	// Two snapshots are returned in hash order.
	tolerances = append([]tolerance{tolerate(exactly, `^GET .*/qemu/800/snapshot$`, `data`)}, tolerances...)
}

// handWrittenSnapshot adds a snapshot section to the configuration of a container whose volumes do
// not support snapshots.
func handWrittenSnapshot(r *replay) {
	r.lab.locked(func() {
		g := r.lab.guests[801]
		g.snapshots["s1"] = g.conf.forSnapshot()
		g.snapshots["s1"]["description"] = "" // Its digest differs from that of a file written by PVE.
		g.snapshots["s1"]["snaptime"], g.conf["parent"] = "1798250000", "s1"
	})
}

// handWrittenJob adds a replication job directly, because the API of a single node rejects it.
func handWrittenJob(r *replay) {
	stop(r) // The scheduler would set the job's source at the next minute.
	r.lab.locked(func() {
		r.lab.replications["800-0"] = &replication{guest: 800, conf: section{"type": "local", "target": "pve2", "disable": "1"}, duration: -1}
	})
}
