package pvelab

import (
	"fmt"
	"time"
)

// Unrecorded steps of the topics on CephFS. Their cluster had one OSD, and a default size of 1.
func init() {
	floors["9.2"] += 14
	token := asRoot("POST", "/access/users/root@pam/token/realpve", "privsep=0")
	storageOn := func(id, fs string) step {
		return asRoot("POST", "/storage", "type=cephfs&content=backup,iso,vztmpl&storage="+id+"&fs-name="+fs)
	}
	unmount := func(r *replay) { r.lab.Faults().UnmountCephFS("files") }
	unrecorded["c1"] = map[int][]step{
		1: {
			token, oneOSD(14), newCephServer("a"), newCephFS("files"), storageOn("files", "files"),
			func(r *replay) { r.lab.Faults().StopCephManager(true) },
			writeToCephFS("backup/vzdump-lxc-100-2027_01_04-04_00_00.tar", 20*mib),
		},
		3: {pause(30 * time.Second), sameManagerAs(3)},
	}
	deviations = append(deviations, deviation{"9.2", "c1", []int{3}, "the lab counts no traffic, and lacks the other pools of the recorded cluster"})
	unrecorded["c2"] = map[int][]step{
		1: {
			token, newCephServer("a"), newCephFS("files"), storageOn("files", "files"), onCephServer("stop", "a"),
			asRoot("DELETE", "/nodes/pve1/ceph/fs/files", "remove-pools=1"), newCephServer("b"), newCephFS("media"), asRoot("PUT", "/storage/files", "fs-name=media"),
		},
		2: {unmount, newCephServer("c"), newCephFS("other"), asRoot("PUT", "/storage/files", "fs-name=other"), writeToCephFS("iso/small.iso", 2322432)},
		4: {storageOn("other", "other")},
		5: {unmount},
	}
	restart := func(r *replay) {
		onCephServer("stop", "m2")(r)
		onCephServer("start", "m2")(r)
	}
	unrecorded["c3"] = map[int][]step{1: {
		token, newCephServer("u1"), newCephFS("other"), newCephServer("m1"), newCephServer("m2"), newCephServer("m3"),
		restart, restart, onCephServer("stop", "m2"), recordedTask("/nodes/pve1/ceph/start", map[string]any{"service": "mds.m2"}),
	}}
	unrecorded["c4"] = map[int][]step{1: {token, oneOSD(9), newCephServer("a"), recordedTask("/nodes/pve1/ceph/fs/files", map[string]any{"pg_num": "50"})}}
	tolerances = append([]tolerance{
		tolerate(sameType, `^GET .*/ceph/mds`, `.*\.addr`),
	}, tolerances...)
}

// oneOSD gives new pools a size of 1, and the IDs after lastID.
func oneOSD(lastID int) step {
	return func(r *replay) {
		r.lab.locked(func() { r.lab.ceph.defaults.size, r.lab.ceph.defaults.minSize, r.lab.ceph.lastID = 1, 1, lastID })
	}
}

func newCephServer(name string) step { return asRoot("POST", "/nodes/pve1/ceph/mds/"+name, "") }

func newCephFS(name string) step { return asRoot("POST", "/nodes/pve1/ceph/fs/"+name, "pg_num=8") }

func onCephServer(verb, server string) step {
	return asRoot("POST", "/nodes/pve1/ceph/"+verb, "service=mds."+server)
}

func writeToCephFS(name string, size int64) step {
	return func(r *replay) {
		r.lab.locked(func() {
			if _, err := r.lab.storages["files"].addFile("pve1", name, size); err != nil {
				r.t.Error(err)
			}
		})
	}
}

// recordedTask starts the task whose status is the topic's first exchange.
func recordedTask(path string, params map[string]any) step {
	return func(r *replay) {
		first := r.topic.exchanges[0]
		response, _ := r.send(&exchange{Auth: first.Auth, Method: "POST", Path: "/api2/json" + path, Params: params}).decoded().(map[string]any)
		if upid, _ := response["data"].(string); !r.bindings.same(upidIn(first.Path), upid) {
			r.t.Errorf("POST %s has not started the recorded task: %v", path, response)
		}
	}
}

// sameManagerAs compares the manager and the health in Ceph's status with those of an exchange.
func sameManagerAs(number int) step {
	return func(r *replay) {
		got := request(r, "GET", "/nodes/pve1/ceph/status", "").decoded().(map[string]any)["data"].(map[string]any)
		want := r.topic.exchanges[number-1].Body.(map[string]any)["data"].(map[string]any)
		for _, key := range words("mgrmap health") {
			if fmt.Sprint(got[key]) != fmt.Sprint(want[key]) {
				r.t.Errorf("%s is %v, not %v", key, got[key], want[key])
			}
		}
	}
}
