package pvelab

// Unrecorded steps and known deviations of the recordings of 9.3.
func init() {
	merge("l2", map[int][]step{16: {broadcastNow}, 42: {hashOrder("mp0")}, 50: {recordedBackup(50)}})
	const line = "the error has a line number of Perl, which changes with each update"
	deviations = append(deviations,
		deviation{"9.3", "09", []int{55, 56}, "the recorded node's kernel lacked nomatch in IP sets"},
		deviation{"9.3", "15", []int{81}, line},
		deviation{"9.3", "d1", []int{77}, line},
		deviation{"9.3", "g3", []int{16, 20}, "the recorded node, which was overloaded, reported the storage as inactive for a moment"},
	)
}
