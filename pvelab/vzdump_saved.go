package pvelab

import (
	"fmt"
	"maps"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// save captures the content of a guest's backup.
func (l *Lab) save(g *guest) *backupContent {
	held := &backupContent{kind: g.kind, conf: maps.Clone(g.conf), volumes: map[string]savedVolume{}}
	for _, key := range words("lock parent") {
		delete(held.conf, key)
	}
	maps.DeleteFunc(held.conf, func(key, _ string) bool { return g.kind == kindQemu && guestconf.UnusedRE.MatchString(key) })
	if file := l.firewalls[guestFirewallFile(g.vmid)]; file != nil {
		held.firewall = file.clone()
	}
	for _, key := range g.volumeKeys(g.conf) {
		v, err := l.volume(g.node, guestconf.ParseDrive(g.conf[key]).File())
		if included, _ := inBackup(g.kind, key, g.conf); err == nil && included {
			held.volumes[key] = savedVolume{
				size: v.size, filled: v.filled, storage: v.storageID, format: v.format, contentID: v.contentID, unpacked: v.unpacked, contents: v.contents,
			}
		}
	}
	return held
}

// size returns the total size of the volumes in bytes.
func (s *backupContent) size() (size int64) {
	for _, v := range s.volumes {
		size += v.size
	}
	return size
}

// inBackup reports whether backups include a volume, and why. By default, a VM's disks are included
// and a container's mount points are not.
func inBackup(kind, key string, conf guestConfig) (included bool, why string) {
	value := conf[key]
	if kind == kindQemu {
		switch d := guestconf.ParseDrive(value); {
		case d.IsCDROM():
			return false, ""
		case key == "efidisk0" && conf["bios"] != "ovmf":
			return false, "efidisk but no OVMF BIOS"
		case d["backup"] == "0":
			return false, "backup=no"
		}
		return true, "backup=yes"
	}
	switch m := guestconf.ParseMount(value); {
	case key == "rootfs":
		return true, "rootfs"
	case m.Kind() != "volume":
		return false, "not a volume"
	case m["backup"] == "1":
		return true, "enabled"
	}
	return false, "disabled"
}

func (b *backup) logVolumes(t *task, g *guest, held *backupContent) {
	if g.kind == kindQemu {
		if name := g.conf["name"]; name != "" {
			t.logf("INFO: VM Name: %s", name)
		}
		for _, key := range g.conf.drives() {
			d := guestconf.ParseDrive(g.conf[key])
			included, why := inBackup(g.kind, key, g.conf)
			switch {
			case included:
				t.logf("INFO: include disk '%s' '%s' %s", key, d.File(), guestconf.FormatSize(held.volumes[key].size))
			case why != "":
				t.logf("INFO: exclude disk '%s' '%s' (%s)", key, d.File(), why)
			}
		}
		return
	}
	t.logf("INFO: CT Name: %s", g.ctName())
	for _, key := range g.conf.mounts() {
		m := guestconf.ParseMount(g.conf[key])
		included, why := inBackup(g.kind, key, g.conf)
		at := orDefault(m["mp"], "/")
		if included {
			t.logf("INFO: including mount point %s ('%s') in backup", key, at)
			continue
		}
		t.logf("INFO: excluding %s mount point %s ('%s') from backup (%s)", m.Kind(), key, at, why)
	}
}

// backupConfig returns the configuration file in a backup.
func backupConfig(c *call) (any, error) {
	volid := c.params.str("volume")
	if err := c.useVolume(0, volid, "backup"); err != nil {
		return nil, err
	}
	name, err := c.lab.parseVolume(volid)
	if err != nil {
		return nil, err
	}
	if err := c.require(guestPath(name.vmid), "VM.Backup"); err != nil {
		return nil, err
	}
	v, err := c.lab.volume(c.node, volid)
	if err != nil {
		return nil, fail("ERROR: file '%s' does not exist", c.lab.storages[name.storageID].pathOf(name))
	}
	if v.saved == nil {
		return nil, fail("ERROR: archive contains no configuration file")
	}
	return v.saved.file(), nil
}

// file returns the configuration as stored in the archive. For a VM, it also maps the data to the
// drives.
func (s *backupContent) file() string {
	var b strings.Builder
	if text, described := s.conf["description"]; described {
		for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
			fmt.Fprintf(&b, "#%s\n", encodeText(line))
		}
	}
	for _, key := range sortedKeys(s.conf) {
		if key != "description" && key != rawLines && key != "env" {
			fmt.Fprintf(&b, "%s: %s\n", key, s.conf[key])
		}
	}
	for variable := range strings.FieldsFuncSeq(s.conf["env"], func(r rune) bool { return r == 0 }) {
		fmt.Fprintf(&b, "lxc.environment.runtime: %s\n", variable)
	}
	if lines := s.conf[rawLines]; lines != "" {
		b.WriteString(lines + "\n")
	}
	for _, key := range sortedKeys(s.volumes) {
		if v := s.volumes[key]; s.kind == kindQemu {
			fmt.Fprintf(&b, "#qmdump#map:%s:drive-%s:%s:%s:\n", key, key, v.storage, v.format)
		}
	}
	return b.String()
}

// encodeText encodes notes for a comment as PVE does, escaping control characters, colons, percent
// signs and non-ASCII bytes.
func encodeText(line string) string {
	var b strings.Builder
	for _, c := range []byte(line) {
		if c < ' ' || c >= 0x7f || c == ':' || c == '%' {
			fmt.Fprintf(&b, "%%%02X", c)
			continue
		}
		b.WriteByte(c)
	}
	return b.String()
}

// subtype returns the guest type that a backup's name indicates.
func (v *volume) subtype() string {
	for kind, typ := range pbsTypes {
		if v.format == "pbs-"+typ {
			return kind
		}
	}
	m := strings.SplitN(v.file, "-", 3)
	if len(m) < 3 || m[0] != "vzdump" {
		return ""
	}
	return m[1]
}
