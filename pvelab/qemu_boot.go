package pvelab

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// findsSystem reports whether a VM's firmware finds an operating system. PVE lets it try only the devices in the boot
// order, and the lab has no network boot server. A VM without disks always boots, so that a test needs none.
func (l *Lab) findsSystem(g *guest) bool {
	if l.lacksFirmware(g) {
		return false
	}
	order, legacy := bootOrder(g.conf["boot"]), orDefault(guestconf.ParseProps(strings.TrimSpace(g.conf["boot"]), "legacy")["legacy"], "cdn")
	hasDisks := false
	for _, slot := range guestconf.BootSlots {
		value, exists := g.conf[slot]
		if !exists {
			continue
		}
		drive := guestconf.ParseDrive(value)
		isTried := slices.Contains(order, slot)
		switch {
		case len(order) > 0:
		case drive.IsCDROM():
			isTried = strings.Contains(legacy, "d")
		default:
			isTried = strings.Contains(legacy, "c") && g.conf["bootdisk"] == slot
		}
		if isTried && (!drive.IsCDROM() || l.isInstaller(g, drive)) {
			return true
		}
		hasDisks = hasDisks || !drive.IsCDROM()
	}
	return !hasDisks
}

// isInstaller reports whether a CD-ROM drive contains an image other than a seed.
func (l *Lab) isInstaller(g *guest, drive guestconf.Drive) bool {
	if !drive.IsPlainCDROM() {
		return false
	}
	v, err := l.volume(g.node, drive.File())
	return err == nil && (v.data == nil || seedFiles(v.data) == nil)
}
