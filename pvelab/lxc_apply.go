package pvelab

import (
	"errors"
	"maps"
	"slices"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// draft returns a copy of the container on which to try a change.
func (g *guest) draft() *guest {
	d := *g
	d.conf, d.pending, d.pendingDelete = maps.Clone(g.conf), maps.Clone(g.pending), maps.Clone(g.pendingDelete)
	return &d
}

// adopt replaces the container's configuration with the draft's.
func (g *guest) adopt(d *guest) {
	if g.run != nil && g.kind == kindLXC {
		g.followChange(d.conf)
	}
	g.conf, g.pending, g.pendingDelete = d.conf, d.pending, d.pendingDelete
}

// hotplugged reports whether a change to an option of a running container is only stored, and never pending.
func hotplugged(key string) bool {
	return slices.Contains(words("description onboot startup protection hostname hookscript cores tags lock"), key)
}

// errSkip leaves a change pending.
var errSkip = errors.New("skip")

// hotplug applies the changes to touched options that a running container supports, and leaves the
// others pending.
func (ch *ctChange) hotplug() {
	g := ch.g
	for _, key := range ch.deletions() {
		ch.recordResult(key, ch.unplug(key), func() {
			delete(g.conf, key)
			delete(g.pendingDelete, key)
		})
	}
	for _, key := range ch.additions() {
		value, err := ch.plug(key)
		ch.recordResult(key, err, func() { g.commitPending(key, value) })
	}
}

func (g *guest) commitPending(key, value string) {
	delete(g.pending, key)
	if key == "description" && value == "" {
		delete(g.conf, key)
		return
	}
	g.conf[key] = value
}

func (ch *ctChange) deletions() []string { return ch.onlyTouched(sortedKeys(ch.g.pendingDelete)) }

func (ch *ctChange) additions() []string { return ch.onlyTouched(sortedKeys(ch.g.pending)) }

func (ch *ctChange) onlyTouched(keys []string) []string {
	return slices.DeleteFunc(keys, func(key string) bool { return ch.touched != nil && !ch.touched[key] })
}

func (ch *ctChange) recordResult(key string, err error, done func()) {
	switch {
	case err == nil:
		done()
	case errors.Is(err, errSkip):
	case ch.g.run != nil:
		ch.errors[key] = "unable to hotplug " + key + ": " + err.Error() + "\n"
	default:
		ch.errors[key] = "unable to apply pending change " + key + " : " + err.Error() + "\n"
	}
}

func (ch *ctChange) unplug(key string) error {
	switch {
	case hotplugged(key) || key == "swap" || key == "cpulimit" || key == "cpuunits":
		return nil
	case guestconf.IsNet(key) && len(key) == len("net0"): // A device in a slot with two digits stays until the next start.
		ch.c.lab.disconnect(ch.g, key)
		return nil
	case guestconf.UnusedRE.MatchString(key):
		return ch.removeUnused(key)
	}
	return errSkip
}

func (ch *ctChange) plug(key string) (string, error) {
	g := ch.g
	value := g.pending[key]
	switch {
	case hotplugged(key) || key == "memory" || key == "swap" || key == "cpulimit" || key == "cpuunits":
		return value, nil
	case guestconf.IsNet(key):
		value = guestconf.ContainerNIC(value)
		if g.usesInterfaceName(key, value) {
			return "", ch.rejectInterfaceName(key, value)
		}
		return value, ch.plugNIC(key, value)
	case mountRE.MatchString(key) && g.conf[key] == "":
		return ch.resolveMount(key, value)
	case isMount(key) && ch.c.lab.has(mountFlagHotplug) && withoutFlags(value) == withoutFlags(g.conf[key]):
		return value, nil
	case deviceRE.MatchString(key) && g.conf[key] == "" && ch.c.lab.has(deviceHotplug):
		return value, nil
	}
	return "", errSkip
}

// withoutFlags returns a mount point without the options that a running container does not depend on.
func withoutFlags(value string) string {
	m := guestconf.ParseMount(value)
	delete(m, "backup")
	delete(m, "replicate")
	return m.Print()
}

// apply applies all changes to a container that is stopped or starting.
func (ch *ctChange) apply() {
	g := ch.g
	for _, key := range ch.deletions() {
		ch.recordResult(key, ch.release(key), func() {
			delete(g.conf, key)
			delete(g.pendingDelete, key)
		})
	}
	g.cleanupPending()
	for _, key := range ch.additions() {
		value, err := g.pending[key], error(nil)
		switch {
		case mountRE.MatchString(key):
			value, err = ch.resolveMount(key, value)
		case guestconf.IsNet(key):
			value = guestconf.ContainerNIC(value)
		}
		ch.recordResult(key, err, func() { g.commitPending(key, value) })
	}
}

// release handles the volume of a deleted option: a mount point's volume is kept as unusedN, and an
// unused volume is destroyed.
func (ch *ctChange) release(key string) error {
	switch {
	case mountRE.MatchString(key):
		return ch.markUnused(key)
	case guestconf.UnusedRE.MatchString(key):
		return ch.removeUnused(key)
	}
	return nil
}

func (ch *ctChange) markUnused(key string) error {
	m := guestconf.ParseMount(ch.g.conf[key])
	if m.Kind() != "volume" || m.Volume() == "" {
		return nil
	}
	_, err := ch.g.conf.addUnused(m.Volume())
	return err
}

func (ch *ctChange) removeUnused(key string) error {
	g, l := ch.g, ch.c.lab
	volid := guestconf.ParseMount(g.conf[key]).Volume()
	if g.inUse(volid) || !l.owns(g, volid) {
		return nil
	}
	return l.freeVolume(g.node, volid)
}

// resolveMount allocates or looks up the volume of a mount point. The mount point's previous volume
// becomes unusedN.
func (ch *ctChange) resolveMount(key, value string) (string, error) {
	g, l := ch.g, ch.c.lab
	m := guestconf.ParseMount(value)
	if storage, size, isNew := m.NewVolume(); isNew {
		v, err := l.allocCT(g.node, g.vmid, storage, size, discardLog)
		if err != nil {
			return "", err
		}
		ch.created = append(ch.created, v)
		m["volume"] = v.volid
		m.SetSize(size)
	} else if v, err := l.volume(g.node, m.Volume()); err == nil {
		m.SetSize(v.size)
	}
	if g.conf[key] != "" && guestconf.ParseMount(g.conf[key]).Volume() != m.Volume() {
		if err := ch.markUnused(key); err != nil {
			return "", err
		}
	}
	return m.Print(), nil
}
