package pvelab

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	labSecret   = "5e5e5e5e-1111-4222-8333-444444444444"
	labPassword = "conformance"
	// afterwards is the key of the steps that follow a topic's last exchange.
	afterwards = 1 << 30
	// replaySpeed is how much faster than PVE the lab runs during a replay.
	replaySpeed = 25
)

// startRecordedNode starts a lab in the state of the recorded node at the start of a topic.
func startRecordedNode(t *testing.T, version, topicID string) *Lab {
	t.Helper()
	o := Options{Version: version, Nodes: []string{"pve1"}, Standalone: true, Speed: replaySpeed, Empty: true, EarlyHA: true}
	if strings.HasPrefix(topicID, "w") {
		o.Speed *= 20 // They wait for timeouts of minutes, and for the end of every task.
	}
	if slices.Contains(clusterTopics, topicID) {
		o.Nodes, o.Standalone = nil, false
	}
	l, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	l.locked(func() {
		err = addRecordedFixtures(l)
		broadcastWithoutExpiry(l)
		l.statdHangs, l.ha.hangs = true, true
		l.remote = recordersServer
	})
	if err != nil {
		t.Fatal(err)
	}
	return serving(t, l)
}

// addRecordedFixtures adds the users, storages and templates that appear in the recordings.
func addRecordedFixtures(l *Lab) error {
	l.access.roles["LabAuditor"] = &role{privs: privSet(words("Datastore.Audit VM.Audit"))}
	root := l.access.users["root@pam"]
	root.password = labPassword
	root.tokens["lab"] = &token{secret: labSecret}
	l.access.users["labuser@pve"] = &user{id: "labuser@pve", enabled: true, tokens: map[string]*token{
		"restricted": {secret: labSecret, privsep: true},
	}}
	l.access.acl = append(l.access.acl,
		aclEntry{path: "/vms", kind: "user", id: "labuser@pve", role: "LabAuditor", propagate: true},
		aclEntry{path: "/vms", kind: "token", id: "labuser@pve!restricted", role: "LabAuditor", propagate: true},
	)
	local := l.addStorage("local", "dir", 270553174016, map[string]string{
		"path": "/var/lib/vz", "content": "images,rootdir,vztmpl,iso,backup,snippets,import", "prune-backups": "keep-all=1",
	})
	l.addStorage("seed", "dir", 270553174016, map[string]string{"path": "/var/lib/seed", "content": "iso"})
	archive := int64(1072395)
	if l.opts.Version == "8.4" {
		archive = 1072340
	}
	for name, size := range map[string]int64{
		"iso/lab-guest.iso": 16979968, "import/lab-guest.qcow2": 16808448, "vztmpl/lab-busybox_1.0_amd64.tar.gz": archive,
		"9000/base-9000-disk-0.qcow2": 1 << 30, "9001/base-9001-disk-0.qcow2": 50 << 20, "9001/vm-9001-cloudinit.qcow2": 4 << 20,
	} {
		v, err := local.addFile("pve1", name, size)
		if err != nil {
			return err
		}
		if v.content == "import" {
			v.virtual = 50 << 20
		}
	}
	recordersTemplate(l, 9000, guestConfig{
		"name": "tmpl-empty", "memory": "128", "boot": "order=scsi0;net0", "scsihw": "virtio-scsi-single",
		"scsi0": "local:9000/base-9000-disk-0.qcow2,size=1G", "net0": "virtio=BC:24:11:00:90:00,bridge=vmbr0",
	})
	recordersTemplate(l, 9001, guestConfig{
		"name": "tmpl-guest", "memory": "192", "boot": "order=scsi0", "scsihw": "virtio-scsi-single", "agent": "1",
		"ostype": "l26", "ide2": "local:9001/vm-9001-cloudinit.qcow2,media=cdrom,size=4M",
		"scsi0": "local:9001/base-9001-disk-0.qcow2,size=50M", "net0": "virtio=BC:24:11:00:90:01,bridge=vmbr0",
	})
	return nil
}

// withoutTemplates puts the node in its state at the start of topics v1 to va.
func withoutTemplates(l *Lab) {
	files := l.storages["local"].at("pve1")
	for _, vmid := range []int{9000, 9001} {
		for _, volid := range l.guests[vmid].volumes() {
			delete(files, volid)
		}
		delete(l.guests, vmid)
	}
	files["local:import/lab-guest.qcow2"].virtual = 64 << 20
}

func recordersTemplate(l *Lab, vmid int, conf guestConfig) {
	g := newGuest("qemu", vmid, "pve1")
	g.conf = conf
	conf["template"], conf["meta"] = "1", "creation-qemu=10.0.13,ctime=1795996709"
	conf["smbios1"], conf["vmgenid"] = "uuid="+newUUID(), newUUID()
	l.guests[vmid] = g
}

// step is something the recorder did without recording it.
type step func(*replay)

// asRoot sends a request as root@pam!lab, expects it to succeed, and waits for any task that it
// starts.
func asRoot(method, path, query string) step {
	return func(r *replay) {
		got := request(r, method, path, query)
		m, _ := got.decoded().(map[string]any)
		if upid, ok := m["data"].(string); ok && upidIn(upid) != "" {
			r.wait(upid)
		}
	}
}

// earlierGuest makes the cluster remember the statistics of a deleted VM 110, as it did when 9.2
// was recorded.
func earlierGuest(r *replay) {
	if r.lab.opts.Version == "8.4" {
		return
	}
	createGuest("vmid=110&name=c110&memory=64&scsi0=local:1")(r)
	broadcastNow(r)
	freeGuest(110)(r)
}

// begin is like asRoot but does not wait.
func begin(method, path, query string) step {
	return func(r *replay) { request(r, method, path, query) }
}

func request(r *replay, method, path, query string) labResponse {
	r.t.Helper()
	values, err := url.ParseQuery(query)
	if err != nil {
		r.t.Fatal(err)
	}
	got := r.do(method, path, values)
	if got.status != http.StatusOK {
		r.t.Errorf("topic %s: unrecorded %s %s: %d %s", r.topic.id, method, path, got.status, got.reason)
	}
	return got
}

// pause advances simulated time.
func pause(d time.Duration) step {
	return func(r *replay) {
		r.lab.clock.Thaw()
		time.Sleep(r.lab.clock.scale(d))
	}
}

// unrecorded lists the recorder's steps by topic and by the exchange that they precede.
var unrecorded = map[string]map[int][]step{
	"tp": {30: {broadcastNow}},
	"03": {5: {asRoot("PUT", "/nodes/pve1/dns", "search=lab.invalid&dns1=127.0.0.1")}},
	"05": {
		51: {
			earlierGuest,
			stop, begin("POST", "/nodes/pve1/qemu", "vmid=110&name=c110&memory=64&scsi0=local:1&tags=a%3Bb"),
		},
		52: {pause(12 * time.Second), broadcastNow},
	},
	"a3": {55: {offerRecordedAppliances}},
	"12": {
		26: {asRoot("POST", "/nodes/pve1/qemu", "vmid=122&memory=64")},
		34: {asRoot("DELETE", "/pools", "poolid=tfpool/sub")},
		35: {
			asRoot("POST", "/access/roles", "roleid=TFPool&privs=VM.Clone,VM.Allocate,VM.Audit,VM.Config.Disk,VM.PowerMgmt,Datastore.AllocateSpace,Pool.Audit"),
			asRoot("POST", "/access/roles", "roleid=TFBridge&privs=SDN.Use"),
			asRoot("POST", "/access/users", "userid=tfpooluser@pve"),
			asRoot("POST", "/access/users/tfpooluser@pve/token/tok1", "privsep=1"),
		},
		39: {grantPoolRole("/pool/tfpool", "TFPool")},
		41: {grantPoolRole("/vms/9000", "PVETemplateUser")},
		42: {grantPoolRole("/storage/local", "PVEDatastoreUser")},
		43: {grantPoolRole("/sdn/zones/localnetwork", "TFBridge")},
		59: {
			asRoot("DELETE", "/nodes/pve1/qemu/120", ""),
			asRoot("DELETE", "/nodes/pve1/qemu/121", ""),
			asRoot("DELETE", "/nodes/pve1/qemu/123", ""),
		},
	},
	"13": {
		37: {
			createGuest("vmid=222&name=x-222&memory=64&scsi0=local:0.1&scsi1=local:0.1"),
			createGuest("vmid=223&name=x-223&memory=64"),
		},
	},
	"17": {
		1: {
			createGuest("vmid=160&name=x-160&memory=64&scsi0=local:1"),
			asRoot("POST", "/nodes/pve1/qemu/9001/clone", "newid=161&full=1"),
			asRoot("DELETE", "/nodes/pve1/qemu/161", ""),
		},
		8:  {cloneStarted(161)},
		12: {waitForAllTasks},
		17: {cloneStarted(161)},
		19: {waitForAllTasks},
		20: {interruptClone},
	},
}

// broadcastNow does what pvestatd does every ten seconds. During a replay, it broadcasts only on
// demand.
func broadcastNow(r *replay) { r.lab.locked(func() { broadcastWithoutExpiry(r.lab) }) }

// broadcastWithoutExpiry broadcasts a status that never expires, however long the replay takes.
func broadcastWithoutExpiry(l *Lab) {
	l.broadcastAll()
	for id, told := range l.status {
		told.at = told.at.Add(time.Hour)
		l.status[id] = told
	}
}

// stop freezes the lab's clock.
func stop(r *replay) { r.lab.clock.Freeze() }

// cloneStarted lets a clone run until its first disk is done. From then on, its configuration is
// complete except for the other disks.
func cloneStarted(vmid int) step {
	return func(r *replay) {
		stepUntil(r.t, r.lab.clock, func() (done bool) {
			r.lab.locked(func() { done = r.lab.guests[vmid] != nil && r.lab.guests[vmid].conf["memory"] != "" })
			return done
		})
	}
}

// interruptClone advances to the point at which the recorder's abort reached the clone: during the
// creation of the first disk or, on 8.4, after the clone had ended.
func interruptClone(r *replay) {
	if r.lab.opts.Version == "8.4" {
		waitForAllTasks(r)
		return
	}
	stepUntil(r.t, r.lab.clock, func() bool {
		return slices.ContainsFunc(r.lab.tasks.busy(), func(t *task) bool { return t.wrote("Formatting ") })
	})
}

// stepUntil wakes sleeping goroutines one sleep at a time, and leaves the clock frozen once done
// returns true.
func stepUntil(t *testing.T, clock *Clock, done func() bool) {
	t.Helper()
	clock.Freeze()
	eventually(t, "what the clock is stepped for", func() bool {
		// Wake only the goroutines that were already waiting before the check, or the clock would
		// advance one step too far.
		later := make(chan struct{})
		clock.mu.Lock()
		earlier := clock.thawed
		clock.thawed = later
		clock.mu.Unlock()
		if !done() {
			close(earlier)
			return false
		}
		go func() {
			<-later
			close(earlier)
		}()
		return true
	})
}

// waitForAllTasks waits until no task is running.
func waitForAllTasks(r *replay) {
	r.lab.clock.Thaw()
	for _, t := range r.lab.tasks.busy() {
		<-t.done
	}
}

// busy returns the running tasks.
func (s *taskStore) busy() []*task {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.started)
}

// wrote reports whether the task has ended or its log has a line that starts with prefix.
func (t *task) wrote(prefix string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.exit != "" || slices.ContainsFunc(t.log, func(l string) bool { return strings.HasPrefix(l, prefix) })
}

// freeGuest destroys a guest if it exists, because a VMID that PVE accepted for a new guest must
// have been free.
func freeGuest(vmid int) step {
	return func(r *replay) {
		kind, running := "", false
		r.lab.locked(func() {
			if g := r.lab.guests[vmid]; g != nil {
				kind, running = g.kind, g.run != nil
			}
		})
		if kind == "" {
			return
		}
		path := fmt.Sprintf("/nodes/pve1/%s/%d", kind, vmid)
		if running {
			asRoot("POST", path+"/status/stop", "")(r)
		}
		asRoot("DELETE", path, "purge=1")(r)
	}
}

// uploadNames are the file names that the recorder sent in topic 04. The recordings show only which
// file it was.
var uploadNames = map[int]string{
	35: "tiny.iso", 39: "tiny.iso", 40: "tiny.iso", 41: "tiny2.iso", 44: "tiny3.iso", 47: "tiny.iso", 48: "tiny.tar.gz",
	49: "tiny.txt", 50: "tiny.iso", 51: "tiny.iso", 52: "tiny.iso", 53: "tiny.iso", 54: "tiny.iso", 56: "tiny übung 1.iso", 57: "tiny.iso",
}

// grantPoolRole grants a role to the user of topic 12 and to its token.
func grantPoolRole(path, role string) step {
	return asRoot("PUT", "/access/acl", url.Values{
		"path": {path}, "roles": {role}, "users": {"tfpooluser@pve"}, "tokens": {"tfpooluser@pve!tok1"},
	}.Encode())
}

// overlapping lists the calls after which the recorder continued immediately, while the task was
// still running.
var overlapping = map[string]map[int]bool{
	"08": {19: true},
	"17": {4: true, 14: true, 19: true},
	"a3": {64: true},
}
