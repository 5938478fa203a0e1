package history

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab"
)

// operator is someone who works on a guest in PVE's interface.
type operator struct {
	*world
	act
	guest *guest
}

// operations are what operators do. PVE may reject those of a generated history.
var operations = map[string]func(operator) error{
	"detach":         func(o operator) error { return o.configure(params{"delete": o.Slot}) },
	"delete unused":  func(o operator) error { return o.configure(params{"delete": o.Slot}) },
	"attach unused":  func(o operator) error { return o.attach(o.To, o.guest.config[o.Slot]) },
	"add a disk":     operator.addDisk,
	"replace a disk": operator.replaceDisk,
	"borrow a disk":  operator.borrowDisk,
	"leave a volume": operator.leaveVolume,
	"set an option":  operator.setOption,
	"swap":           operator.swap,
	"attach twice":   func(o operator) error { return o.attach(o.To, volumeIn(o.guest.config[o.Slot])) },
	"move":           operator.move,
	"lend a disk":    func(o operator) error { return o.attach(o.Slot, o.now.guests[namesake].config["scsi0"]) },
	"add a NIC":      operator.addNIC,
	"delete a NIC":   func(o operator) error { return o.configure(params{"delete": o.Slot}) },
	"tag":            func(o operator) error { return o.configure(params{"tags": o.guest.config["tags"] + ";" + o.To}) },
	"set memory":     func(o operator) error { return o.configure(params{"memory": o.To}) },
	"protect":        func(o operator) error { return o.configure(params{"protection": "1"}) },
	"stop":           func(o operator) error { return o.do("POST", "/status/stop", nil) },
	"start":          func(o operator) error { return o.do("POST", "/status/start", nil) },
	"migrate":        operator.migrate,
	"replicate":      operator.replicate,
	"snapshot":       func(o operator) error { return o.do("POST", "/snapshot", params{"snapname": o.To}) },
	"drop snapshot":  func(o operator) error { return o.do("DELETE", "/snapshot/"+o.To, nil) },
	"roll back":      func(o operator) error { return o.do("POST", "/snapshot/"+o.guest.config["parent"]+"/rollback", nil) },
	"back up":        operator.backUp,
	"restore":        operator.restore,
	"copy":           operator.copy,
	"delete":         operator.delete,
	"take the VMID":  operator.takeVMID,

	"add a twin":       operator.addTwin,
	"replace unused":   operator.replaceUnused,
	"restore in place": operator.restoreInPlace,
}

// onlyInThemes are the operations that a history without a theme does not draw. One more choice there would
// change the history of each such seed.
var onlyInThemes = []string{"attach twice", "add a twin", "replace unused", "restore in place"}

// operate carries acts out, and reports whether there were any.
func (w *world) operate(acts []act) (acted bool) {
	for _, a := range acts {
		g := w.now.guestOf(w.state.values(a.On))
		if g == nil {
			w.miss("%v finds no guest", a)
			continue
		}
		acted = true
		w.byHand(func() { w.carryOut(a, g) })
	}
	return acted
}

func (w *world) carryOut(a act, g *guest) {
	w.isDisturbed = true
	delete(w.additions, g.uid())
	err := operations[a.Do](operator{w, a, g})
	w.note("operator: %v on %d: %v", a, g.vmid, err)
	if err == nil {
		w.counts[succeededActs+a.Do]++
	}
	if (err != nil) != a.Fails {
		w.miss("%+v ends with the error %v", a, err)
	}
}

// byHand makes changes outside the provider, which is not to blame for the volumes that they leave.
func (w *world) byHand(change func()) {
	from, before := w.now, w.now.orphans()
	change()
	w.settle()
	w.observe()
	w.noteOperator(from, w.now)
	for _, v := range w.now.orphans() {
		if !slices.Contains(before, v) {
			w.accounted[placeOf(v)] = true
		}
	}
	for vmid, config := range w.unmanaged {
		if config == nil && w.now.guests[vmid] != nil {
			w.unmanaged[vmid] = w.now.guests[vmid].config
			w.write(w.now.guests[vmid], everyDisk)
			w.observe()
		}
	}
}

func (o operator) call(method, path string, with params) error {
	_, err := o.lab.Do(method, path, with)
	return err
}

func (o operator) do(method, below string, with params) error {
	return o.call(method, o.guest.path()+below, with)
}

func (o operator) configure(with params) error { return o.do("PUT", "/config", with) }

func (o operator) isVM() bool { return o.guest.kind == "qemu" }

func (o operator) attach(slot, volume string) error {
	if volume == "" {
		return errors.New("there is no such volume")
	}
	if !o.isVM() && !strings.Contains(volume, "mp=") {
		volume += ",mp=/" + slot
	}
	return o.configure(params{slot: volume})
}

// addDisk adds a disk with data. What is in the slot becomes an unused disk. Each has a size of its
// own, unlike that of [operator.addTwin].
func (o operator) addDisk() error {
	o.added++
	if err := o.attach(o.Slot, o.history.Storage+":"+strconv.Itoa(20+o.added)); err != nil {
		return err
	}
	volid := volumeIn(o.read(o.guest.path()+"/config", nil)[o.Slot])
	if newVolume.MatchString("=" + volid) {
		return nil // A running container gets the volume at its next start.
	}
	o.operatorsDisks = append(o.operatorsDisks, find(o.lab.Volumes(), o.guest.node, volid).Contents.Disk)
	return o.lab.WriteVolume(o.guest.node, volid)
}

// replaceDisk deletes a disk and adds another, which usually gets its name.
func (o operator) replaceDisk() error {
	if err := o.unlink(o.Slot); err != nil {
		return err
	}
	return o.addDisk()
}

// borrowedSlot is where the unmanaged VM has a disk of a managed guest.
const borrowedSlot = "scsi1"

func (o operator) borrowDisk() error {
	v := o.now.in(o.guest, o.Slot)
	if v.VMID != o.guest.vmid {
		return errors.New("the guest has no such volume")
	}
	o.guest, o.unmanaged[namesake] = o.now.guests[namesake], nil
	return o.attach(borrowedSlot, v.ID)
}

// leaveVolume creates a volume with data that has the guest's VMID and is not in its configuration, as an
// earlier guest may have left one.
func (o operator) leaveVolume() error {
	o.added++
	name := fmt.Sprintf("vm-%d-disk-%d", o.guest.vmid, 20+o.added)
	if slices.Contains([]string{"shared-nfs", "local-dir", "local-btrfs"}, o.history.Storage) {
		name += ".raw"
	}
	volid, err := o.lab.Do("POST", "/nodes/"+o.guest.node+"/storage/"+o.history.Storage+"/content", params{"vmid": strconv.Itoa(o.guest.vmid), "filename": name, "size": "1G"})
	if err != nil {
		return err
	}
	return o.lab.WriteVolume(o.guest.node, fmt.Sprint(volid))
}

// setOption gives a disk the option in To, which stays pending on a running VM.
func (o operator) setOption() error {
	name, _, _ := strings.Cut(o.To, "=")
	if disk := o.guest.config[o.Slot]; disk == "" || strings.Contains(disk, name+"=") {
		return errors.New("there is no disk without that option")
	}
	return o.configure(params{o.Slot: o.guest.config[o.Slot] + "," + o.To})
}

func (o operator) swap() error {
	first, second := o.guest.config[o.Slot], o.guest.config[o.To]
	if first == "" || second == "" {
		return errors.New("a slot is empty")
	}
	if err := o.configure(params{"delete": o.Slot + "," + o.To}); err != nil {
		return err
	}
	return errors.Join(o.attach(o.Slot, second), o.attach(o.To, first))
}

func (o operator) move() error {
	if o.isVM() {
		return o.do("POST", "/move_disk", params{"disk": o.Slot, "storage": o.To, "delete": "1"})
	}
	return o.do("POST", "/move_volume", params{"volume": o.Slot, "storage": o.To, "delete": "1"})
}

func (o operator) addNIC() error {
	if o.isVM() {
		return o.configure(params{o.Slot: "virtio,bridge=vmbr1"})
	}
	return o.configure(params{o.Slot: "name=late" + o.Slot + ",bridge=vmbr1"})
}

func (o operator) migrate() error {
	if o.isVM() {
		return o.do("POST", "/migrate", params{"target": o.To, "online": "1", "with-local-disks": "1"})
	}
	return o.do("POST", "/migrate", params{"target": o.To, "restart": "1"})
}

// byOperator is the number of the replication jobs that operators add.
const byOperator = "-7"

func (o operator) replicate() error {
	return o.call("POST", "/cluster/replication", params{"id": strconv.Itoa(o.guest.vmid) + byOperator, "type": "local", "target": o.To})
}

func (o operator) backUp() error {
	return o.call("POST", "/nodes/"+o.guest.node+"/vzdump", params{"vmid": strconv.Itoa(o.guest.vmid), "storage": "shared-nfs"})
}

// lastBackup returns the volume id of a guest's last backup, or "".
func (t *truth) lastBackup(g *guest) (volid string) {
	for _, v := range t.volumes {
		if v.Content == "backup" && v.VMID == g.vmid && strings.Contains(v.ID, "-"+g.kind+"-") {
			volid = v.ID
		}
	}
	return volid
}

// isRecoveryOf reports whether the state lists a uid as one that the guest had before a recovery.
func (o operator) isRecoveryOf(uid string) bool {
	return slices.ContainsFunc(keys(o.state), func(address string) bool {
		values := o.state.values(address)
		earlier, _ := values["earlier_uids"].([]any)
		return values["uid"] == o.guest.uid() && slices.Contains(earlier, any(uid))
	})
}

// restore replaces the guest with its last backup.
func (o operator) restore() error {
	archive := o.now.lastBackup(o.guest)
	if archive == "" {
		return errors.New("there is no backup")
	}
	if err := o.delete(); err != nil {
		return err
	}
	with := params{"vmid": strconv.Itoa(o.guest.vmid), "archive": archive}
	if !o.isVM() {
		with = params{"vmid": with["vmid"], "ostemplate": archive, "restore": "1", "storage": o.history.Storage}
	}
	if o.history.Pool != "" {
		with["pool"] = o.history.Pool
	}
	err := o.call("POST", "/nodes/"+o.guest.node+"/"+o.guest.kind, with)
	o.noteRestored(err == nil)
	return err
}

// noteRestored notes the guest and the volumes that a restore has left under the VMID.
func (o operator) noteRestored(hasSucceeded bool) {
	if restored := (guest{vmid: o.guest.vmid, config: o.look().configOf(o.guest.vmid)}); restored.config != nil && restored.uid() != o.guest.uid() && !o.isRecoveryOf(restored.uid()) {
		o.unmanaged[o.guest.vmid] = nil // The backup is of an earlier guest with this VMID, or the restore failed.
	}
	for _, v := range o.lab.Volumes() {
		if hasSucceeded && v.VMID == o.guest.vmid {
			o.restored[placeOf(v)] = true
		}
	}
}

func (t *truth) configOf(vmid int) map[string]string {
	if g := t.guests[vmid]; g != nil {
		return g.config
	}
	return nil
}

// copy clones the guest, with its marker.
func (o operator) copy() error {
	vmid := slices.Max(slices.Collect(maps.Keys(o.now.guests))) + 1
	err := o.do("POST", "/clone", params{"newid": strconv.Itoa(vmid), "full": "1"})
	if err == nil {
		o.unmanaged[vmid] = nil
	}
	return err
}

func (o operator) delete() error {
	if o.guest.running {
		_ = o.do("POST", "/status/stop", nil) // The deletion reports a guest that still runs.
		o.settle()
	}
	if err := o.do("DELETE", "", params{"purge": "1"}); err != nil {
		return err
	}
	for _, replica := range o.lab.Replicas() {
		if replica.VMID == o.guest.vmid { // A purge deletes the replication jobs, and leaves their replicas.
			o.accounted[placeOf(replica)] = true
		}
	}
	for name := range o.guest.snapshots {
		o.abandoned[name] = true
		if o.Do == "restore" || !o.managesSnapshot(name) {
			o.outlived[name] = append(o.outlived[name], o.snapshots[keyOf(o.guest, name)]...)
		}
	}
	return nil
}

func (o operator) managesSnapshot(name string) bool {
	return slices.ContainsFunc(keys(o.state), func(address string) bool {
		values := o.state.values(address)
		return typeOf(address) == "proxmox_snapshot" && text(values, "name") == name && number(values, "vmid") == o.guest.vmid
	})
}

// takeVMID replaces the guest with an unmanaged VM of the same name. If To is a uid, the VM has it in
// a marker, like that of another workspace.
func (o operator) takeVMID() error {
	if err := o.delete(); err != nil {
		return err
	}
	o.unmanaged[o.guest.vmid] = nil
	with := params{"vmid": strconv.Itoa(o.guest.vmid), "name": o.guest.name(), "scsi0": o.history.Storage + ":1"}
	if o.To != "" {
		with["description"] = "terraform-proxmox-uid=" + o.To + "/" + with["vmid"]
	}
	return o.call("POST", "/nodes/"+o.guest.node+"/qemu", with)
}

// place identifies a volume for as long as it keeps its name.
type place struct {
	node, id string
	disk     int
}

func placeOf(v pvelab.Volume) place { return place{v.Node, v.ID, v.Contents.Disk} }
