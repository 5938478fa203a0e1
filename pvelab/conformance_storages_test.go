package pvelab

import (
	"fmt"
	"net/url"
)

// clusterTopics were recorded on three nodes.
var clusterTopics = []string{"w7", "w8", "w9"}

// Unrecorded steps and known deviations of the topics on LVM-thin, LVM, ZFS, RBD, Btrfs and bulk
// actions.
func init() {
	floors["9.2"] += 816
	archive := addFile("vztmpl/alpine-tiny_3.22_amd64.tar.gz")
	merge("w1", map[int][]step{
		1: {archive, missingPool("w1vgx")}, 2: {capacity("w1", 30*gib)},
		125: {awaitTasks}, 172: {lockHeld("w1")}, 182: {clearFaults},
	})
	merge("w2", map[int][]step{1: {archive, missingPool("w2vgx")}, 2: {capacity("w2", 40*gib-extent)}, 95: {awaitTasks}})
	merge("w3", map[int][]step{
		1: {archive, missingPool("tank/w3x")}, 2: {capacity("w3", 20*gib)},
		132: {awaitTasks}, 182: {lockHeld("w3")}, 195: {clearFaults},
	})
	merge("w4", map[int][]step{
		1:   {missingPool("nopool"), missingPool("w4/nons")},
		122: {lockHeld("w4")}, 139: {clearFaults},
		156: {storageIsAway("w4", true)}, 166: {storageIsAway("w4", false)},
	})
	merge("w5", map[int][]step{1: {archive, missingPool("/var/lib/w5x")}, 75: {awaitTasks}, 78: {awaitTasks}})
	merge("s1", map[int][]step{1: {missingPool("rpool")}})
	cluster := []step{
		asRoot("POST", "/storage", "storage=local-dir&type=dir&path=/var/lib/disks&content=images"),
		asRoot("POST", "/storage", "storage=shared&type=dir&path=/mnt/shared&shared=1&content=images,import"),
		addImage,
	}
	merge("w7", map[int][]step{1: cluster, 3: {writeNotes("20900", 7), writeNotes("20901", 8)}})
	merge("w8", map[int][]step{1: cluster})
	merge("w9", map[int][]step{1: {createGuest("vmid=20180&agent=1"), asRoot("POST", "/nodes/pve1/qemu/20180/status/start", ""), muteAgent(20180)}})
	deviations = append(deviations,
		deviation{"9.2", "w1", []int{160, 161}, "the lab unpacks no archives, so it has no truncated ones"},
		deviation{"9.2", "w2", []int{86}, "the lab's volumes contain no file system of an earlier volume"},
		deviation{"9.2", "w4", []int{51}, "the error contains the time and a thread's address"},
		deviation{"9.2", "w8", []int{5, 6}, "the lab's QEMU counts no reads and writes"},
	)
}

func addFile(name string) step {
	return func(r *replay) {
		r.lab.locked(func() {
			if _, err := r.lab.storages["local"].addFile("pve1", name, 1072395); err != nil {
				r.t.Error(err)
			}
		})
	}
}

func missingPool(name string) step { return func(r *replay) { r.lab.faults.MissingPool(name, true) } }

func capacity(id string, total int64) step {
	return func(r *replay) { r.lab.locked(func() { r.lab.storages[id].total, r.lab.storages[id].base = total, 0 }) }
}

func lockHeld(id string) step {
	return func(r *replay) {
		if _, err := r.lab.faults.AddStorageLock(StorageLockFault{Storage: id, Times: -1}); err != nil {
			r.t.Error(err)
		}
	}
}

func clearFaults(r *replay) { r.lab.faults.Clear() }

func storageIsAway(id string, away bool) step {
	return func(r *replay) { r.lab.faults.StorageAway(id, away) }
}

// awaitTasks waits for tasks whose UPID no response contains.
func awaitTasks(r *replay) {
	for _, t := range r.lab.tasks.busy() {
		r.wait(t.upid)
	}
}

func addImage(r *replay) {
	r.lab.locked(func() {
		if _, err := r.lab.storages["shared"].addFile("pve1", "import/h1.qcow2", 4*mib); err != nil {
			r.t.Error(err)
		}
	})
}

// writeNotes gives a VM the description that exchange n shows.
func writeNotes(vmid string, n int) step {
	return func(r *replay) {
		rows, _ := r.topic.exchanges[n-1].Body.(map[string]any)["data"].([]any)
		for _, row := range rows {
			if fields, _ := row.(map[string]any); fields["key"] == "description" {
				asRoot("PUT", "/nodes/pve1/qemu/"+vmid+"/config", "description="+url.QueryEscape(fmt.Sprint(fields["value"])))(r)
			}
		}
	}
}

func muteAgent(vmid int) step { return func(r *replay) { r.lab.faults.MuteAgent(vmid, true) } }
