package pvelab

import (
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// localDevice matches the slots that may refer to a device of the node.
var localDevice = regexp.MustCompile(`^(usb|hostpci|serial|parallel|virtiofs)\d+$`)

// localResources returns the keys that tie a VM to its node, and the resource mapping names by key.
func (g *guest) localResources() (bound []string, mapped map[string]string) {
	bound, mapped = []string{}, map[string]string{}
	if g.conf["ivshmem"] != "" {
		bound = append(bound, "ivshmem")
	}
	for _, key := range sortedKeys(g.conf) {
		if !localDevice.MatchString(key) {
			continue
		}
		device, isPCI := guestconf.ParseProps(g.conf[key], "host"), strings.HasPrefix(key, "hostpci")
		name := device["mapping"]
		if strings.HasPrefix(key, "virtiofs") {
			name = guestconf.ParseProps(g.conf[key], "dirid")["dirid"]
		}
		if name != "" {
			mapped[key] = name
		}
		switch {
		case strings.HasPrefix(key, "usb") && strings.EqualFold(device["host"], "spice"):
		case strings.HasPrefix(key, "serial") && g.conf[key] == "socket":
		case isPCI && name != "" && g.run == nil: // The target has the mapped device too.
		default:
			bound = append(bound, key)
		}
	}
	return bound, mapped
}

// missingUSB returns the slots of a VM whose USB mappings have no device on a node. PVE crashes on
// a mapping that does not exist.
func (l *Lab) missingUSB(g *guest, node string) ([]string, error) {
	var missing []string
	_, mapped := g.localResources()
	for _, key := range sortedKeys(mapped) {
		if !strings.HasPrefix(key, "usb") {
			continue
		}
		mapping, exists := l.objectFile("mapping/usb.cfg").byID[mapped[key]]
		if !exists {
			return nil, fail("Can't use an undefined value as an ARRAY reference at /usr/share/perl5/PVE/QemuMigrate/Helpers.pm line 63.")
		}
		if len(mappedTo(mapping["map"], node)) == 0 {
			missing = append(missing, key)
		}
	}
	return missing, nil
}

// checkDevices rejects migrating a VM that uses devices of its node. Mapped devices are allowed if
// the VM is not running.
func (m *migration) checkDevices(g *guest) error {
	missing, err := m.lab.missingUSB(g, m.to)
	if err != nil {
		return err
	}
	bound, mapped := g.localResources()
	blocking := slices.DeleteFunc(bound, func(key string) bool { return mapped[key] != "" })
	if len(blocking) > 0 {
		return fail("can't migrate VM which uses local devices: %s", strings.Join(blocking, ", "))
	}
	if len(missing) > 0 {
		return fail("can't migrate to '%s': missing mapped devices %s", m.to, strings.Join(missing, ", "))
	}
	if g.run == nil || len(mapped) == 0 {
		return nil
	}
	var names []string
	for _, key := range sortedKeys(mapped) {
		names = append(names, key+":"+mapped[key])
	}
	return fail("can't live migrate running VM which uses following mapped devices: %s", strings.Join(names, ", "))
}

// localDisks describes the volumes and images that are not on shared storage, whether the
// configuration, a pending change or a snapshot refers to them.
func (l *Lab) localDisks(g *guest) []map[string]any {
	list := []map[string]any{}
	for _, u := range g.volumeUses() {
		id, _, _ := guestconf.VolumeParts(u.volid)
		if s := l.storages[id]; !u.shared && (s == nil || !s.shared) {
			list = append(list, l.localDisk(u))
		}
	}
	return list
}

func (l *Lab) localDisk(u *volumeUse) map[string]any {
	disk := map[string]any{
		"volid": u.volid, "cdrom": boolInt(u.cdrom), "is_unused": boolInt(u.unused), "is_attached": boolInt(u.attached),
		"is_tpmstate": boolInt(u.slot == "tpmstate0"), "is_vmstate": boolInt(u.vmstate), "shared": 0, "replicate": boolInt(u.replicate),
	}
	if l.has(localCloudInit) {
		disk["is_cloudinit"] = boolInt(u.cloudInit)
	}
	if u.size != 0 {
		disk["size"] = u.size
	}
	if u.slot != "" {
		disk["drivename"] = u.slot
	}
	if u.pending {
		disk["referenced_in_pending"] = 1
	}
	if len(u.snapshots) > 0 {
		snapshots := map[string]int{}
		for _, name := range u.snapshots {
			snapshots[name] = 1
		}
		disk["referenced_in_snapshot"] = snapshots
	}
	return disk
}
