package pvelab

import (
	"fmt"
	"slices"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// Disconnect is downtime of a running guest: a change has unplugged one of its network devices, or has
// taken its bridge, its link or its address away, even if only for a moment.
type Disconnect struct {
	Time time.Time
	VMID int
	Slot string
}

// Disconnects returns those of all guests, oldest first.
func (l *Lab) Disconnects() (all []Disconnect) {
	l.locked(func() { all = slices.Clone(l.disconnects) })
	return all
}

// LostNICs returns the slots of the network devices that failed changes have left disconnected in a
// running guest. A VM's configuration does not show that.
func (l *Lab) LostNICs(vmid int) (slots []string) {
	l.locked(func() {
		if g := l.guests[vmid]; g != nil && g.run != nil {
			slots = slices.Sorted(slices.Values(g.run.lostNICs))
		}
	})
	return slots
}

// FailNICPlugs makes the next attempts to connect a network device of a running guest fail, as if its
// bridge were missing. The guest need not exist yet.
func (f *Faults) FailNICPlugs(vmid, times int) {
	f.lab.locked(func() { f.lab.failingPlugs[vmid] = times })
}

// disconnect records the downtime of a network device, unless its link was down.
func (l *Lab) disconnect(g *guest, slot string) {
	if guestconf.ParseProps(g.conf[slot], "")["link_down"] == "1" {
		return
	}
	l.disconnects = append(l.disconnects, Disconnect{Time: l.clock.Now(), VMID: g.vmid, Slot: slot})
}

// connect attaches a network device of a running guest to its bridge.
func (l *Lab) connect(g *guest, slot string, nic map[string]string) error {
	err := l.checkVLANs(g.node, pluggedProps(g, nic))
	if !l.hasBridge(g.node, nic["bridge"]) || l.failingPlugs[g.vmid] > 0 {
		err = fmt.Errorf("bridge '%s' does not exist", nic["bridge"])
	}
	if l.failingPlugs[g.vmid] > 0 {
		l.failingPlugs[g.vmid]--
	}
	g.run.lostNICs = slices.DeleteFunc(g.run.lostNICs, func(lost string) bool { return lost == slot })
	if err != nil {
		g.loseNIC(slot)
		return fail("%s", err)
	}
	l.plug(g, slot, nic)
	return nil
}

// loseNIC records that a running guest lacks the device that it had in a slot, if it had one.
func (g *guest) loseNIC(slot string) {
	if g.conf[slot] != "" {
		g.run.lostNICs = append(g.run.lostNICs, slot)
	}
}

// plugNIC adds or changes an interface of a running container. For another name or MAC address, PVE first
// deletes the interface, also from the configuration. After any other failure it returns to the old bridge.
func (ch *ctChange) plugNIC(slot, value string) error {
	g, l := ch.g, ch.c.lab
	old, n := guestconf.ParseProps(g.conf[slot], ""), guestconf.ParseProps(value, "")
	isCreated := !sameProps(old, n, "name", "hwaddr")
	isMoved := !sameProps(old, n, "bridge", "tag", "firewall", "link_down")
	losesAddress := slices.ContainsFunc([]string{"ip", "ip6", "gw", "gw6"}, func(name string) bool { return old[name] != "" && old[name] != n[name] })
	if g.conf[slot] != "" && (isCreated || isMoved || losesAddress) {
		l.disconnect(g, slot)
	}
	if n["bridge"] == "" || !isCreated && !isMoved {
		return nil
	}
	err := l.connect(g, slot, n)
	if err == nil {
		return nil
	}
	switch stored := l.guests[g.vmid]; {
	case !isCreated:
		_ = l.connect(g, slot, old) // PVE only warns of that failure.
	case g.conf[slot] != "": // That much is saved, although the draft is discarded.
		delete(stored.conf, slot)
		stored.pending[slot] = value
	}
	return err
}
