package lifecycle

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// maxFakeCalls is more calls than any test of a [fakeNode] needs.
const maxFakeCalls = 250

// proxyPage is the reply with which a reverse proxy rejects a call.
var proxyPage = pvetest.On("proxy")

func (n *fakeNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	_ = r.ParseForm()
	call, _, _ := strings.Cut(pvetest.CallOf(r), "?")
	if n.calls = append(n.calls, call); len(n.calls) == maxFakeCalls {
		n.t.Errorf("the operation does not end: %q", n.calls[maxFakeCalls-8:])
		n.interrupt()
	}
	serve := func() pvetest.Step { return n.serve(call, r.Form) }
	reply := n.replies[call]
	if reply == nil {
		pvetest.Respond(w, serve())
		return
	}
	nth := len(slices.DeleteFunc(slices.Clone(n.calls), func(each string) bool { return each != call }))
	if response := reply(nth, serve); response.Call != proxyPage.Call {
		pvetest.Respond(w, response)
		return
	}
	w.Header().Set("Content-Type", "text/html")
	w.WriteHeader(http.StatusForbidden)
	_, _ = w.Write([]byte("<html><title>Forbidden</title></html>"))
}

func (n *fakeNode) serve(call string, form url.Values) pvetest.Step {
	switch call {
	case "GET /version", "GET /nodes/pve1/version":
		return replyData(clienttest.Entry{"version": "9.2.11"})
	case permissions:
		return replyData(n.granted)
	case "GET /storage", "GET /nodes/pve1/storage":
		return replyData(n.storages)
	case "GET /nodes":
		return replyData([]clienttest.Entry{{"node": "pve1", "status": "online"}})
	case "GET /nodes/pve2/tasks", "GET /nodes/pve1/qemu", "GET /nodes/pve1/lxc", "GET /cluster/replication", "GET " + clienttest.HAStatus:
		return replyData(nil)
	case "GET /cluster/resources":
		return replyData(n.listGuests())
	case callNextID:
		if n.config != nil {
			return pvetest.TakenStep()
		}
		return replyData(form.Get("vmid"))
	case callTasks:
		return replyData(n.listTasks(form))
	case callCreateVM, "POST /nodes/pve1/lxc", clone:
		return n.create(call, form)
	}
	method, path, _ := strings.Cut(call, " ")
	switch parts := strings.SplitN(path, "/", 6); {
	case len(parts) == 6 && parts[3] == "storage" && method == http.MethodGet:
		return n.listVolumes(parts[4], form.Get("content"))
	case len(parts) == 6 && parts[3] == "storage":
		n.addVolumes(parts[4] + ":" + form.Get("filename"))
		return replyData(nil)
	case len(parts) < 5 || parts[4] != "10000":
	case n.config == nil || parts[2] != n.node || parts[3] != string(n.kind):
		return pvetest.On("").Fail(500, pvetest.NotHere)
	default:
		return n.serveGuest(method+" "+strings.Join(parts[5:], ""), form)
	}
	return n.unexpected(call)
}

func (n *fakeNode) unexpected(call string) pvetest.Step {
	n.t.Errorf("unexpected call: %s", call)
	return pvetest.On("").Fail(http.StatusNotImplemented, "Method not implemented")
}

func (n *fakeNode) serveGuest(call string, form url.Values) pvetest.Step {
	switch call {
	case "GET pending":
		entries := clienttest.Cluster{"": append(pvetest.PendingOf(n.config), clienttest.Entry{"key": "digest", "value": "d1"})}
		for key, value := range n.pending {
			if entries.Find("", key) == nil {
				entries.Add("", clienttest.Entry{"key": key})
			}
			entries.Find("", key)["pending"] = value
		}
		return replyData(entries[""])
	case "GET status/current":
		status := maps.Clone(n.status)
		status["lock"] = n.config["lock"]
		return replyData(responding(status))
	case "GET snapshot":
		return replyData([]clienttest.Entry{{"name": "current"}})
	case "PUT config":
		n.configure(form)
		return replyData(nil)
	case "POST config":
		return n.runTask("qmconfig", func() { n.configure(form) })
	case "POST move_disk":
		return n.runTask("qmmove", func() { n.moveDisk(form) })
	case "DELETE ":
		return n.destroy()
	}
	return n.unexpected(call)
}

func (n *fakeNode) listGuests() []clienttest.Entry {
	if n.config == nil {
		return n.others
	}
	listed := pvetest.VMResource(10000, n.node, n.listedName)
	listed["type"] = string(n.kind)
	return append([]clienttest.Entry{listed}, n.others...)
}

func (n *fakeNode) listTasks(form url.Values) []clienttest.Entry {
	since, _ := strconv.ParseInt(form.Get("since"), 10, 64)
	return slices.DeleteFunc(slices.Clone(n.tasks), func(task clienttest.Entry) bool {
		end, hasEnded := task["endtime"].(int64)
		return hasEnded && end < since
	})
}

// listVolumes lists a volume as a container's only while a container has its VMID, and none for a token that may not see it.
func (n *fakeNode) listVolumes(name, content string) pvetest.Step {
	storage := n.storage(name)
	if storage == nil {
		return pvetest.On("").Fail(500, "storage '"+name+"' does not exist")
	}
	if n.granted["/storage/"+name] != nil {
		return replyData(nil)
	}
	is := "images"
	if n.config != nil && n.kind == guestconfig.KindContainer {
		is = "rootdir"
	}
	isShown := storage["active"] == 1 && strings.Contains(fmt.Sprint(storage["content"]), is) && cmp.Or(content, is) == is
	var listed []clienttest.Entry
	for _, volid := range n.volumes {
		if isShown && strings.HasPrefix(volid, name+":") {
			listed = append(listed, clienttest.Entry{"volid": volid, "vmid": codec.VolumeOwner(volid), "content": is, "size": 1 << 30})
		}
	}
	return replyData(listed)
}

// runTask runs a task to its end.
func (n *fakeNode) runTask(kind string, effect func()) pvetest.Step {
	var end taskEnd
	if next := n.ends[kind]; len(next) > 0 {
		end, n.ends[kind] = next[0], next[1:]
	}
	if end.exit == "" || strings.HasPrefix(end.exit, "WARNINGS") {
		effect()
	}
	return replyData(n.addEndedTask(kind, end))
}

// addEndedTask adds a task of our token that has just ended, and returns its ID.
func (n *fakeNode) addEndedTask(kind string, end taskEnd) string {
	n.started++
	upid, exit := fmt.Sprintf("UPID:pve1:%08X:000C7B33:6B0CD66F:%s:10000:terraform@pve!test:", n.started, kind), cmp.Or(end.exit, "OK")
	n.tasks = slices.Insert(n.tasks, 0, clienttest.Entry{"upid": upid, "status": exit, "endtime": n.clock.Now().Unix()})
	n.respond(callTasks+"/"+upid+"/status", clienttest.Entry{"status": "stopped", "exitstatus": exit})
	var lines []clienttest.Entry
	for _, line := range append(slices.Clone(end.log), "TASK "+exit) {
		lines = append(lines, clienttest.Entry{"t": line})
	}
	if n.respond(callTasks+"/"+upid+"/log", lines); end.hidesLog {
		n.reject(callTasks+"/"+upid+"/log", 500, "read failed")
	}
	n.addVolumes(end.leaves...)
	n.setUpWith(end.then)
	return upid
}

// lastTask returns the call that reads the status of the newest task.
func (n *fakeNode) lastTask() string {
	return fmt.Sprint(callTasks, "/", n.tasks[0]["upid"], "/status")
}

func (n *fakeNode) create(call string, form url.Values) pvetest.Step {
	if n.config != nil {
		return pvetest.On("").Fail(500, "unable to create VM 10000: config file already exists")
	}
	kind := guestconfig.KindVM
	if strings.HasSuffix(call, "lxc") {
		kind = guestconfig.KindContainer
	}
	return n.runTask("qmcreate", func() {
		n.kind, n.config = kind, map[string]string{}
		for key := range form {
			if slices.Contains([]string{"description", "name"}, key) || strings.HasPrefix(key, "unused") {
				n.config[key] = form.Get(key)
			}
		}
	})
}

func (n *fakeNode) destroy() pvetest.Step {
	kind := map[guestconfig.Kind]string{guestconfig.KindVM: "qmdestroy", guestconfig.KindContainer: "vzdestroy"}[n.kind]
	return n.runTask(kind, func() {
		for _, value := range n.config {
			if volid := codec.VolumeIn(value); codec.VolumeOwner(volid) == 10000 && !strings.Contains(value, "media=cdrom") {
				n.deleteVolume(volid)
			}
		}
		n.config = nil
	})
}

// configure changes the guest as PVE changes a stopped one: a removed volume becomes unused, unless it was, or force is set.
func (n *fakeNode) configure(form url.Values) {
	for key := range form {
		if slices.Contains([]string{"delete", "revert", "force", "digest"}, key) {
			continue
		}
		value := form.Get(key)
		if codec.RequestsVolume(value) {
			value = keyOf(value).storage + ":vm-10000-disk-1,size=1G"
			n.addVolumes(codec.VolumeIn(value))
		}
		maps.DeleteFunc(n.config, func(slot, had string) bool { return strings.HasPrefix(slot, "unused") && had == codec.VolumeIn(value) })
		if had := codec.VolumeIn(n.config[key]); had != codec.VolumeIn(value) {
			n.keepUnused(had)
		}
		n.config[key] = value
	}
	delete(n.pending, form.Get("revert"))
	for key := range strings.SplitSeq(form.Get("delete"), ",") {
		if volid := codec.VolumeIn(cmp.Or(n.config[key], n.pending[key])); strings.HasPrefix(key, "unused") || form.Has("force") {
			n.deleteVolume(volid)
		} else {
			n.keepUnused(volid)
		}
		delete(n.config, key)
		delete(n.pending, key)
	}
}

func (n *fakeNode) keepUnused(volid string) {
	for i := 0; volid != ""; i++ {
		if slot := fmt.Sprint("unused", i); n.config[slot] == "" {
			n.config[slot] = volid
			return
		}
	}
}

func (n *fakeNode) moveDisk(form url.Values) {
	slot, copied := form.Get("disk"), form.Get("storage")+":vm-10000-disk-0"
	source := codec.VolumeIn(n.config[slot])
	n.config[slot] = strings.Replace(n.config[slot], source, copied, 1)
	if n.addVolumes(copied); form.Get("delete") == "1" {
		n.deleteVolume(source)
	} else {
		n.keepUnused(source)
	}
}
