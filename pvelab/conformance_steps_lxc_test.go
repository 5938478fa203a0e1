package pvelab

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// Unrecorded steps and known deviations of the topics on containers.
func init() {
	const small = "&memory=64&rootfs=local:0.1"
	unrecorded["11"] = map[int][]step{
		27: {removeCT(211)}, 38: {removeCT(211)},
		// The recorder did not wait for the worker that creates a template.
		98: {stop}, 100: {pause(4 * time.Second)},
		109: {recordedBackup(109)},
		124: {changeCT(210, "protection", "1")},
		125: {changeCT(210, "protection", "0"), lockVM(210, "backup")},
		130: {lockVM(210, "")},
	}
	overlapping["11"] = map[int]bool{1: true}
	merge("13", map[int][]step{
		1: {
			createTestCT("vmid=220&mp0=local:0.1,mp%3D/data,backup%3D1&description=owner+A" + small),
			createTestCT("vmid=221&description=owner+B" + small),
		},
		27: {changeCT(221, "mp0", "local:0.1,mp=/other")},
		44: {createTestCT("vmid=224&mp0=local:0.1,mp%3D/data" + small)},
	})
	merge("14", map[int][]step{77: {createTestCT("vmid=131" + small)}})
	merge("15", ctPropertySteps(createTestCT("vmid=141"+small)))
	reboot := asRoot("POST", "/nodes/pve1/lxc/20070/status/reboot", "")
	unrecorded["cp"] = map[int][]step{
		1: {
			asRoot("POST", "/storage", "storage=shared&type=dir&path=/mnt/shared&content=rootdir"),
			createTestCT("vmid=20070&hostname=app&ostype=alpine&unprivileged=1&memory=512&swap=512&rootfs=shared:1"),
			changeCT(20070, "description", "terraform-proxmox-uid=b5cc0fd5-b740-4527-b689-60d296d01905/20070"),
			asRoot("POST", "/nodes/pve1/lxc/20070/status/start", ""),
		},
		6: {changeCT(20070, "searchdomain", "a.test"), reboot},
		9: {reboot},
	}
	const counts = "the counts of fsck, rsync and the kernel depend on the host"
	deviations = append(deviations,
		deviation{version: "8.4", topic: "11", numbers: []int{99, 100}, why: "the order in which volumes were cloned is a hash's"},
		deviation{topic: "11", numbers: []int{53, 56, 77, 96}, why: counts},
		deviation{topic: "11", numbers: []int{108}, why: "the log has the time of the backup, and options in random order"},
		deviation{topic: "11", numbers: []int{63}, why: "a running container reports the size of its file system"},
	)
	tolerances = append([]tolerance{tolerate(sameType, `/lxc(/\d+/status/current)?$`, `data(\[.*\])?\.(disk|netin|netout|pressure\w+|uptime)`)}, tolerances...)
}

func merge(topic string, steps map[int][]step) {
	if unrecorded[topic] == nil {
		unrecorded[topic] = map[int][]step{}
	}
	for n, s := range steps {
		unrecorded[topic][n] = append(unrecorded[topic][n], s...)
	}
}

// recordedBackup gives the lab's only backup the name, size and time that exchange n lists, because
// later requests refer to them.
func recordedBackup(n int) step {
	return func(r *replay) {
		i := slices.IndexFunc(r.topic.exchanges, func(e *exchange) bool { return e.N == n })
		body, _ := r.topic.exchanges[i].Body.(map[string]any)
		list, _ := body["data"].([]any)
		recorded, _ := list[0].(map[string]any)
		r.lab.locked(func() { renameToRecorded(r, recorded) })
	}
}

func renameToRecorded(r *replay, recorded map[string]any) {
	volid, _ := recorded["volid"].(string)
	parsed, err := r.lab.parseVolume(volid)
	if err != nil {
		r.t.Error(err)
		return
	}
	files := r.lab.storages[parsed.storageID].at("pve1")
	for old, v := range files {
		if v.content != "backup" {
			continue
		}
		delete(files, old)
		v.volumeName, v.volid, v.size, v.ctime = parsed, volid, int64(number(fmt.Sprint(recorded["size"]))), int64(number(fmt.Sprint(recorded["ctime"])))
		v.used = blocks(v.size)
		files[v.volid] = v
	}
}

func createTestCT(query string) step {
	return asRoot("POST", "/nodes/pve1/lxc", "ostemplate=local:vztmpl/lab-busybox_1.0_amd64.tar.gz&"+query)
}

func removeCT(vmid int) step { return asRoot("DELETE", "/nodes/pve1/lxc/"+strconv.Itoa(vmid), "") }

func changeCT(vmid int, key, value string) step {
	return asRoot("PUT", "/nodes/pve1/lxc/"+strconv.Itoa(vmid)+"/config", url.Values{key: {value}}.Encode())
}

// ctPropertySteps clears the mount point between its settings.
func ctPropertySteps(create step) map[int][]step {
	steps := map[int][]step{297: {create}}
	const firstMount, lastMount = 315, 327
	for n := firstMount + 2; n <= lastMount+2; n += 2 {
		steps[n] = []step{clearMount}
	}
	return steps
}

// clearMount removes mp0 of container 141 and its volume, if there is one.
func clearMount(r *replay) {
	set := false
	r.lab.locked(func() { set = r.lab.guests[141].conf["mp0"] != "" })
	if set {
		asRoot("PUT", "/nodes/pve1/lxc/141/config", "delete=mp0")(r)
		asRoot("PUT", "/nodes/pve1/lxc/141/config", "delete=unused0")(r)
	}
}
