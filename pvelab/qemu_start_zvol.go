package pvelab

import (
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// zvolPoll is how often a start looks for the device of a ZFS volume.
const zvolPoll = 10 * time.Second

// awaitZvols makes a start wait for the disks that the VM's node lacks on ZFS. If they arrive, as by replication,
// the start goes on, even if the VM's file is on another node by then. Only QEMU's network script notices that.
func (t *task) awaitZvols(node string, vmid int) error {
	var g *guest
	var missing string
	t.lab.locked(func() {
		if g = t.lab.guests[vmid]; g != nil && g.node == node && g.run == nil && !g.isTemplate() && g.checkLock() == nil {
			missing = t.lab.missingZvol(node, g)
		}
	})
	if missing == "" {
		return nil
	}
	hasMoved := false
	for waited := time.Duration(0); missing != ""; waited += zvolPoll {
		if waited >= zvolTimeout {
			return errNoZvol(missing, zvolTimeout)
		}
		if err := t.pause(zvolPoll); err != nil {
			return err
		}
		t.lab.locked(func() { missing, hasMoved = t.lab.missingZvol(node, g), g.node != node })
	}
	if hasMoved {
		t.logf("Configuration file 'nodes/%s/qemu-server/%d.conf' does not exist", node, vmid)
		return fail(qemuExited)
	}
	return nil
}

// missingZvol returns the name of the first of a VM's disks that a node's ZFS pool lacks, or "".
func (l *Lab) missingZvol(node string, g *guest) string {
	for _, key := range g.conf.drives() {
		drive := guestconf.ParseDrive(g.conf[key])
		name, err := l.parseVolume(drive.File())
		if err != nil || drive.IsCDROM() || key == g.conf.cloudInitSlot("") {
			continue
		}
		if s := l.storages[name.storageID]; s != nil && s.kind == typeZFS && s.enabled(node) && s.active() && s.at(node)[drive.File()] == nil {
			return name.file
		}
	}
	return ""
}

func errNoZvol(name string, timeout time.Duration) error {
	return fail("timeout: no zvol device link for '%s' found after %.0f sec.", name, timeout.Seconds())
}
