package pvelab

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// volumeUse describes how a guest's configuration, pending changes and snapshots refer to a volume.
type volumeUse struct {
	volid string
	// slot is the last slot that refers to the volume, and size the first size specified.
	slot string
	size int64
	// snapshots are the snapshots that refer to the volume.
	snapshots []string

	attached, unused, pending, vmstate  bool
	cdrom, cloudInit, shared, replicate bool
}

// volumeUses returns the uses of the guest's volumes, sorted by volume ID.
func (g *guest) volumeUses() []*volumeUse {
	uses := map[string]*volumeUse{}
	note := func(conf guestConfig, reference func(u *volumeUse)) {
		for _, key := range sortedKeys(conf) {
			d := guestconf.ParseDrive(conf[key])
			if !g.isVolumeKey(key) && !guestconf.UnusedRE.MatchString(key) && key != "vmstate" || d.File() == "none" {
				continue
			}
			if uses[d.File()] == nil {
				uses[d.File()] = &volumeUse{volid: d.File(), cdrom: true}
			}
			uses[d.File()].add(g, key, d)
			reference(uses[d.File()])
		}
	}
	note(g.conf, func(u *volumeUse) { u.attached = u.attached || !u.unused })
	note(g.pending, func(u *volumeUse) { u.pending = true })
	for _, name := range sortedKeys(g.snapshots) {
		note(g.snapshots[name], func(u *volumeUse) { u.snapshots = append(u.snapshots, name) })
	}
	return slices.SortedFunc(maps.Values(uses), func(a, b *volumeUse) int { return strings.Compare(a.volid, b.volid) })
}

func (u *volumeUse) add(g *guest, key string, d guestconf.Drive) {
	u.cdrom = u.cdrom && d.IsCDROM()
	u.cloudInit = u.cloudInit || d.IsCloudInit()
	u.shared = u.shared || d["shared"] == "1"
	u.replicate = u.replicate || d["replicate"] != "0"
	u.unused = u.unused || guestconf.UnusedRE.MatchString(key)
	u.vmstate = u.vmstate || key == "vmstate"
	if u.size == 0 {
		u.size = d.Size()
	}
	if g.isVolumeKey(key) {
		u.slot = key
	}
}

// localVolume is a volume that a migration has to copy.
type localVolume struct {
	*volume

	// mirrored means that QEMU copies it while the VM runs, to any storage and in that storage's
	// format. replicated means that the target node already has it on the same storage.
	mirrored, replicated bool
	// mirroredSlot is the slot of a mirrored volume.
	mirroredSlot string
}

// scan lists the volumes that must be copied, and logs the reason for each one that cannot be.
func (m *migration) scan(t *task, g *guest, check func(*volumeUse, localVolume) error) (locals []localVolume, ok bool) {
	ok = true
	for _, u := range g.volumeUses() {
		local, err := m.local(g, u)
		if err == nil && local.volume != nil {
			locals = append(locals, local)
			err = check(u, local)
		}
		if err != nil {
			m.logf(t, "can't migrate local %s '%s': %s", volumeWord[g.kind], u.volid, err)
			ok = false
		}
	}
	return locals, ok
}

var volumeWord = map[string]string{kindQemu: "disk", kindLXC: "volume"}

// local returns the volume of a use, or the zero value if nothing needs to be copied.
func (m *migration) local(g *guest, u *volumeUse) (localVolume, error) {
	l := m.lab
	id, _, isVolume := guestconf.VolumeParts(u.volid)
	switch {
	case g.kind == kindLXC && (!isVolume || guestconf.NewRE.MatchString(u.volid)):
		return localVolume{}, nil
	case u.volid == "cdrom":
		return localVolume{}, fail("can't migrate local cdrom drive")
	case !isVolume && u.shared:
		return localVolume{}, nil
	case !isVolume:
		return localVolume{}, fail("local file/device")
	}
	s, err := l.storageConfig(id)
	if err != nil || s.shared {
		return localVolume{}, err
	}
	if u.cdrom && !u.cloudInit {
		return localVolume{}, fail("local cdrom image")
	}
	v, err := l.volume(m.from, u.volid)
	if err != nil {
		return localVolume{}, err
	}
	replicated := s.kind == typeZFS && u.replicate && !u.cdrom && l.replicatesTo(g.vmid, m.to)
	mirrored := m.online && u.attached && !u.cloudInit && u.slot != "tpmstate0" && !replicated
	local := localVolume{volume: v, mirrored: mirrored, replicated: replicated}
	if mirrored {
		local.mirroredSlot = u.slot
	}
	return local, nil
}

// transfer copies the volumes to the target node and then points the guest at the copies. On
// failure it removes the copies.
func (m *migration) transfer(t *task, locals []localVolume) error {
	// The mirrored ones come last, and get their names in the alphabetical order of their slots.
	slices.SortStableFunc(locals, func(a, b localVolume) int { return strings.Compare(a.mirroredSlot, b.mirroredSlot) })
	var copies []*volume
	err := func() error {
		if err := t.step(m.replicateToTarget); err != nil { // Without a volume to send, the job still deletes old replicas.
			return err
		}
		for _, v := range locals {
			m.logf(t, "copying local disk image '%s'", v.volid)
			if err := t.sleep(copyTime(v.size)); err != nil {
				return err
			}
			err := t.step(func() error {
				made, err := m.copyVolume(v)
				if err == nil {
					copies = append(copies, made)
				}
				return err
			})
			if err != nil {
				return fmt.Errorf("storage migration for '%s' to storage '%s' failed - %w", v.volid, m.storages.of(v.storageID), err)
			}
		}
		return t.sleep(switchTime)
	}()
	if errors.Is(err, errTaskLost) {
		return err
	}
	t.do(func() {
		if err == nil {
			m.freeSources(t, locals)
			m.finish(locals, copies)
			return
		}
		for i, v := range copies {
			if !locals[i].replicated {
				delete(v.storage.at(m.to), v.volid)
			}
		}
	})
	return err
}

// copyVolume creates a copy on the target node, with the same name if that is free.
func (m *migration) copyVolume(v localVolume) (*volume, error) {
	if v.replicated {
		return m.lab.volume(m.to, v.volid)
	}
	s, err := m.lab.storage(m.to, m.storages.of(v.storageID))
	if err != nil {
		return nil, err
	}
	if v.mirrored || s.isLVM() { // The others are received without the lock.
		if err := s.lock(m.to, StorageAlloc); err != nil {
			return nil, err
		}
	}
	format, file := s.resolveFormat(v.format), ""
	if !v.mirrored {
		if file, err = v.nameOn(s); err != nil {
			return nil, err
		}
		if v.format == "qcow2" && (v.storage.isLVM() || s.isLVM()) { // Such an image is sent as if it had snapshots, and LVM has no stream for those.
			return nil, fail("cannot migrate from storage type '%s' to '%s'", v.storage.kind, s.kind)
		}
	}
	name, err := s.parse(s.volumePath(m.vmid, file))
	if file == "" || err == nil && s.at(m.to)[s.id+":"+name.name] != nil {
		if file, err = s.freeName(m.to, m.vmid, format); err == nil {
			name, err = s.parse(s.volumePath(m.vmid, file))
		}
	}
	if err == nil {
		err = cmp.Or(s.checkSpace(name), s.checkSize(m.to, name, v.size))
	}
	if err != nil {
		return nil, err
	}
	made := s.put(m.to, name, v.size)
	made.isInflated = v.inflates(s)
	if err := made.receive(m.to, v.volume, v.mirrored); err != nil {
		return nil, err
	}
	made.contentID, made.unpacked, made.snapshots = v.contentID, v.unpacked, slices.Clone(v.snapshots)
	made.system, made.contents = v.system, v.contents
	if !v.mirrored && s.kind == typeZFS {
		made.stream = v.stream
	}
	return made, nil
}

// freeSources removes the volumes that were copied. The guest migrates even if that fails.
// PVE keeps a replicated volume as the replica.
func (m *migration) freeSources(t *task, locals []localVolume) {
	for _, v := range locals {
		if v.replicated {
			continue
		}
		if err := v.storage.lock(m.from, StorageFree); err != nil {
			m.logf(t, "ERROR: removing local copy of '%s' failed - %s", v.volid, err)
			m.problems = true
			continue
		}
		delete(v.storage.at(m.from), v.volid)
		v.logFree()
	}
}

// end logs the result of a migration that has moved the guest.
func (m *migration) end(t *task) error {
	if m.problems {
		m.logf(t, "ERROR: migration finished with problems (duration %s)", m.duration(t))
		return fail("migration problems")
	}
	m.logf(t, "migration finished successfully (duration %s)", m.duration(t))
	return nil
}

// finish moves the guest to the target node, unlocks it and replaces its volumes with the copies.
func (m *migration) finish(locals []localVolume, copies []*volume) {
	g := m.lab.guests[m.vmid]
	if g == nil {
		return
	}
	renamed := map[string]string{}
	for i, v := range locals {
		renamed[v.volid] = copies[i].volid
	}
	for _, conf := range append(mapValues(g.snapshots), g.conf, g.pending) {
		for key, value := range conf {
			old := guestconf.ParseDrive(value).File()
			if renamed[old] != "" && (g.isVolumeKey(key) || guestconf.UnusedRE.MatchString(key) || key == "vmstate") {
				conf[key] = strings.Replace(value, old, renamed[old], 1)
			}
		}
	}
	for i, v := range locals {
		if v.mirrored { // The target node writes this line, and always names the format.
			d := guestconf.ParseDrive(g.conf[v.mirroredSlot])
			if d.File() == copies[i].volid {
				d["format"] = copies[i].format
				g.conf[v.mirroredSlot] = d.Print()
			}
		}
	}
	delete(g.conf, "lock")
	m.lab.setNode(g, m.to)
	m.lab.updateReplicationSources(m.vmid)
}

// abort ends a migration that failed before it changed anything.
func (m *migration) abort(t *task, err error) error {
	m.logf(t, "ERROR: migration aborted (duration %s): %s", m.duration(t), strings.TrimSpace(err.Error()))
	return fail("migration aborted")
}

// cleanUp unlocks the guest after a migration failed partway.
func (m *migration) cleanUp(t *task, err error) {
	m.logf(t, "ERROR: %s", err)
	m.logf(t, "aborting phase 1 - cleanup resources")
	t.lab.locked(func() {
		if g := m.lab.guests[m.vmid]; g != nil {
			delete(g.conf, "lock")
		}
	})
}
