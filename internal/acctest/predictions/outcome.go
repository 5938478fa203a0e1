package predictions

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// Start is the lab before an apply.
type Start struct {
	lab     *pvelab.Lab
	time    time.Time
	volumes []pvelab.Volume
	// nodes has the node of each guest.
	nodes map[int]string
	// twinSlots has the slot of each attached volume of which its guest has a second copy.
	twinSlots map[pvelab.Volume]string
	// strayTwins are the second copies that their guests do not refer to.
	strayTwins []pvelab.Volume
	// powerChanges and disconnects are the lengths of the lab's records.
	powerChanges, disconnects int
	// restores are the tasks that have restored a backup.
	restores []string
}

// Before reads the lab before an apply.
func Before(t testing.TB, lab *pvelab.Lab) *Start {
	t.Helper()
	s := &Start{lab: lab, time: lab.Clock().Now(), volumes: lab.Volumes(), nodes: map[int]string{}, powerChanges: len(lab.PowerChanges()), disconnects: len(lab.Disconnects())}
	s.twinSlots, s.restores = map[pvelab.Volume]string{}, s.listRestores(t)
	for _, each := range s.list(t, "/cluster/resources", map[string]string{"type": "vm"}) {
		vmid, _ := strconv.Atoi(each["vmid"])
		s.nodes[vmid] = each["node"]
		s.readTwinSlots(t, each["type"], vmid)
	}
	return s
}

func (s *Start) listRestores(t testing.TB) (upids []string) {
	t.Helper()
	for _, task := range s.list(t, "/cluster/tasks", nil) {
		if strings.HasSuffix(task["type"], "restore") {
			upids = append(upids, task["upid"])
		}
	}
	return upids
}

func (s *Start) readTwinSlots(t testing.TB, kind string, vmid int) {
	t.Helper()
	node := s.nodes[vmid]
	own := slices.DeleteFunc(slices.Clone(s.volumes), func(v pvelab.Volume) bool {
		return v.VMID != vmid || v.Content != "images" || v.Node != "" && v.Node != node
	})
	for _, v := range own {
		if !slices.ContainsFunc(own, func(other pvelab.Volume) bool { return other != v && other.Contents.Disk == v.Contents.Disk }) {
			continue
		}
		isReferred := false
		for _, entry := range s.list(t, fmt.Sprintf("/nodes/%s/%s/%d/pending", node, kind, vmid), nil) {
			device, pending := predict.Value{Text: entry["value"]}, predict.Value{Text: entry["pending"]}
			isReferred = isReferred || device.Volume() == v.ID || pending.Volume() == v.ID
			if guestconfig.IsDrive(entry["key"]) && device.Volume() == v.ID {
				s.twinSlots[v] = entry["key"]
			}
		}
		if !isReferred {
			s.strayTwins = append(s.strayTwins, v)
		}
	}
}

// Outcome is a guest in the lab after an apply, and what has happened to it.
type Outcome struct {
	// GrownByOthers has the volumes that other resources have grown in the apply, which the guest's plan cannot know.
	GrownByOthers []string

	vmid int
	node string
	isUp bool
	// current and wanted lack the provider's own records. pending are the keys in which PVE lists a change.
	current, wanted map[string]string
	pending         []string
	// outgoing has the guest's own devices that leave their slots at the next start.
	outgoing map[string]string
	// had are the IDs that the guest's volumes with data had before the apply. deleted and unused have volumes by those IDs.
	had             []string
	deleted, unused map[string]bool
	// isUnclear has the volumes whose contents are still there, but may be those of a restored copy.
	isUnclear map[string]bool

	wentDown, cameBack, wasRebooted, wasDisconnected bool
}

// Outcome reads a guest after the apply.
func (s *Start) Outcome(t testing.TB, vmid int) *Outcome {
	t.Helper()
	o := &Outcome{vmid: vmid, current: map[string]string{}, wanted: map[string]string{}, outgoing: map[string]string{}}
	var path string
	for _, each := range s.list(t, "/cluster/resources", map[string]string{"type": "vm"}) {
		if each["vmid"] == strconv.Itoa(vmid) {
			o.node, path = each["node"], fmt.Sprintf("/nodes/%s/%s/%d", each["node"], each["type"], vmid)
		}
	}
	if path == "" {
		t.Errorf("the lab has no guest %d", vmid)
		return o
	}
	doomed := o.readValues(s.list(t, path+"/pending", nil))
	o.pending = append(o.pending, s.lab.LostNICs(vmid)...) // The guest gets such a device back at its next start.
	o.pending = append(o.pending, s.lab.AwaitingStart(vmid)...)
	o.readVolumes(s, doomed, slices.ContainsFunc(s.listRestores(t), func(upid string) bool { return !slices.Contains(s.restores, upid) }))
	o.readEvents(s)
	if o.wentDown {
		tasks := s.list(t, "/nodes/"+o.node+"/tasks", map[string]string{"vmid": strconv.Itoa(vmid), "since": strconv.FormatInt(s.time.Unix(), 10)})
		o.wasRebooted = slices.ContainsFunc(tasks, func(task map[string]string) bool { return strings.HasSuffix(task["type"], "reboot") })
	}
	return o
}

// readValues reads PVE's list of current and pending values, and returns the slots whose removal deletes their volumes.
func (o *Outcome) readValues(entries []map[string]string) (doomed []string) {
	for _, entry := range entries {
		key := entry["key"]
		pending, changes := entry["pending"]
		if changes && guestconfig.UnusedSlots.Has(key) { // The volume is unused at once, although PVE lists the entry as pending.
			o.current[key], o.wanted[key] = pending, pending
			continue
		}
		o.current[key], o.wanted[key] = entry["value"], entry["value"]
		if changes || entry["delete"] != "" {
			o.wanted[key], o.pending = pending, append(o.pending, key)
		}
		if entry["delete"] == "2" {
			doomed = append(doomed, key)
		}
	}
	for _, values := range []map[string]string{o.current, o.wanted} {
		values["description"] = records.SplitDescription(values["description"])
		values["tags"], _ = records.SplitTags(values["tags"])
	}
	return doomed
}

// readVolumes reads which volumes are outgoing, unused or deleted.
func (o *Outcome) readVolumes(s *Start, doomed []string, hasRestored bool) {
	now := s.lab.Volumes()
	volumeIn := func(device string) pvelab.Volume {
		volid := predict.Value{Text: device}.Volume()
		i := slices.IndexFunc(now, func(v pvelab.Volume) bool { return v.ID == volid && (v.Node == "" || v.Node == o.node) })
		if i < 0 || strings.Contains(device, "media=cdrom") {
			return pvelab.Volume{}
		}
		return now[i]
	}
	isUnused, isAttached := map[pvelab.Volume]bool{}, map[pvelab.Volume]bool{}
	for key, device := range o.current {
		switch v := volumeIn(device); {
		case guestconfig.UnusedSlots.Has(key):
			isUnused[v] = true
		case guestconfig.IsDrive(key) && v.VMID == o.vmid && v != volumeIn(o.wanted[key]):
			o.outgoing[key], isUnused[v] = device, !slices.Contains(doomed, key)
		}
		if guestconfig.IsDrive(key) {
			isAttached[volumeIn(o.wanted[key])] = true
		}
	}
	// A moved disk stays in its slot. That tells it from a deleted copy, whose name it may have taken.
	moved, others := map[pvelab.Volume]pvelab.Volume{}, slices.Clone(now)
	for was, slot := range s.twinSlots {
		hasLeft := !slices.ContainsFunc(now, func(v pvelab.Volume) bool { return isSameVolume(v, was) })
		if is := volumeIn(o.current[slot]); was.VMID == o.vmid && hasLeft && is.Contents == was.Contents {
			moved[was], others = is, slices.DeleteFunc(others, func(v pvelab.Volume) bool { return v == is })
		}
	}
	o.deleted, o.unused, o.isUnclear = map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, was := range s.volumes {
		if was.Content != "images" || was.Node != "" && was.Node != s.nodes[o.vmid] {
			continue
		}
		is, exists := moved[was]
		if !exists {
			is, exists = s.follow(was, others)
		}
		if isRestoredContainer := hasRestored && o.current["rootfs"] != ""; isRestoredContainer {
			// Its restore renames the volumes that it keeps, and a restored copy may have the name and contents of any of them.
			exists = slices.ContainsFunc(now, func(v pvelab.Volume) bool { return v.Contents == was.Contents })
			o.isUnclear[was.ID] = exists
		} else if hasRestored && was.VMID == o.vmid && !isSameVolume(is, was) {
			exists = false // The new volume has the contents of the old one's backup.
		}
		o.deleted[was.ID], o.unused[was.ID] = !exists, exists && isUnused[is] && !isAttached[is]
		if (was.VMID == o.vmid || o.unused[was.ID]) && !strings.Contains(was.ID, "cloudinit") { // A cloud-init drive has no data.
			o.had = append(o.had, was.ID)
		}
	}
	for key, volid := range o.current { // PVE also lists a volume that does not exist.
		if guestconfig.UnusedSlots.Has(key) && volumeIn(volid).ID == "" {
			o.deleted[volid], o.unused[volid] = false, true
		}
	}
}

// follow returns what has become of a volume. A move or a migration renames it, so it is found by its contents.
// Those are not unique: a restore and a move that could not delete its source leave two copies.
func (s *Start) follow(was pvelab.Volume, now []pvelab.Volume) (is pvelab.Volume, exists bool) {
	if slices.Contains(s.strayTwins, was) && slices.Contains(s.lab.Replicas(), was) {
		return was, true // The lab lists an old replica as a volume only while its guest is on that node.
	}
	for _, v := range now {
		switch {
		case isSameVolume(v, was):
			return v, true
		case v.Contents.Disk == was.Contents.Disk && !slices.ContainsFunc(s.volumes, func(old pvelab.Volume) bool { return isSameVolume(old, v) }):
			is, exists = v, true
		}
	}
	return is, exists
}

func isSameVolume(a, b pvelab.Volume) bool {
	return a.ID == b.ID && a.Node == b.Node && a.Contents.Disk == b.Contents.Disk
}

func (o *Outcome) readEvents(s *Start) {
	for i, change := range s.lab.PowerChanges() {
		if change.VMID != o.vmid {
			continue
		}
		if o.isUp = change.Running; i >= s.powerChanges {
			o.wentDown = o.wentDown || !change.Running
		}
	}
	o.cameBack = o.wentDown && o.isUp
	o.wasDisconnected = slices.ContainsFunc(s.lab.Disconnects()[s.disconnects:], func(d pvelab.Disconnect) bool { return d.VMID == o.vmid })
}

// list returns the fields of the objects that an API path lists.
func (s *Start) list(t testing.TB, path string, params map[string]string) (all []map[string]string) {
	t.Helper()
	data, err := s.lab.Do(http.MethodGet, path, params)
	if err != nil {
		t.Errorf("the lab cannot be read: %v", err)
	}
	entries, _ := data.([]any)
	for _, entry := range entries {
		fields, _ := entry.(map[string]any)
		texts := make(map[string]string, len(fields))
		for name, value := range fields {
			switch v := value.(type) {
			case string:
				texts[name] = v
			case float64:
				texts[name] = strconv.FormatFloat(v, 'f', -1, 64)
			}
		}
		all = append(all, texts)
	}
	return all
}
