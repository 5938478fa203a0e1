package history

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab"
)

// The operations of this file bring a volume's name or a record back. A twin is a new volume with the storage and
// the size of a deleted one, which usually gets its name too.

// noteFreed notes the volumes that have gone since an earlier look.
func (w *world) noteFreed(before *truth) {
	for _, v := range before.volumes {
		if v.Content == "images" && !strings.Contains(v.ID, "cloudinit") && find(w.now.volumes, v.Node, v.ID).ID == "" {
			w.freed[v.VMID] = v
		}
	}
}

// addTwin fills an empty slot with a twin of the guest's last deleted volume.
func (o operator) addTwin() error {
	if o.freed[o.guest.vmid].ID == "" || o.guest.config[o.Slot]+o.guest.current[o.Slot] != "" {
		return errors.New("no volume was deleted, or the slot is not empty")
	}
	return o.addTwinOf(o.freed[o.guest.vmid], o.Slot)
}

func (o operator) addTwinOf(v pvelab.Volume, slot string) error {
	if err := o.attach(slot, fmt.Sprintf("%s:%g", storageOf(v), float64(v.Size)/(1<<30))); err != nil {
		return err
	}
	twin := find(o.lab.Volumes(), o.guest.node, volumeIn(o.read(o.guest.path()+"/config", nil)[slot]))
	if twin.ID == "" {
		return nil // A running container gets the volume at its next start.
	}
	o.restored[placeOf(twin)] = true
	return o.lab.WriteVolume(o.guest.node, twin.ID)
}

// replaceUnused deletes an unused disk, and adds and detaches a twin.
func (o operator) replaceUnused() error {
	v, spare := o.now.in(o.guest, o.Slot), "scsi9"
	if !o.isVM() {
		spare = "mp9"
	}
	if v.ID == "" {
		return errors.New("there is no such volume")
	}
	if err := o.configure(params{"delete": o.Slot}); err != nil {
		return err
	}
	if err := o.addTwinOf(v, spare); err != nil {
		return err
	}
	return o.configure(params{"delete": spare})
}

// restoreInPlace restores the first backup of a VM over it. The volumes that the backup lacks become unused disks.
func (o operator) restoreInPlace() error {
	i := slices.IndexFunc(o.now.volumes, func(v pvelab.Volume) bool { return v.Content == "backup" && v.VMID == o.guest.vmid })
	if i < 0 || !o.isVM() {
		return errors.New("there is no backup of a VM")
	}
	with := params{"vmid": strconv.Itoa(o.guest.vmid), "archive": o.now.volumes[i].ID, "force": "1"}
	if o.history.Version == "9.3" {
		with["allow-identity-mismatch"] = "1"
	}
	if o.guest.running {
		_ = o.do("POST", "/status/stop", nil) // The restore reports a VM that still runs.
		o.settle()
		with["start"] = "1"
	}
	err := o.call("POST", "/nodes/"+o.guest.node+"/qemu", with)
	o.noteRestored(err == nil)
	return err
}
