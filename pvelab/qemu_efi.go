package pvelab

import (
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// with2023Certificates ends the content ID of an EFI disk that has Microsoft's 2023 certificates.
const with2023Certificates = "+ms2023"

// Has2023Certificates reports whether the data of a VM's EFI disk has Microsoft's 2023 UEFI certificates,
// whatever its option ms-cert claims.
func (l *Lab) Has2023Certificates(vmid int) (has bool) {
	l.locked(func() {
		if g := l.guests[vmid]; g != nil {
			v, err := l.volume(g.node, guestconf.ParseDrive(g.conf["efidisk0"]).File())
			has = err == nil && strings.HasSuffix(v.contentID, with2023Certificates)
		}
	})
	return has
}

// UpdateFirmware gives the nodes a firmware package with which new EFI disks have Microsoft's 2023
// certificates. The recorded nodes created them without.
func (l *Lab) UpdateFirmware() { l.locked(func() { l.updatedFirmware = true }) }

func (v *volume) enroll(d guestconf.Drive) {
	v.contentID = strings.TrimSuffix(v.contentID, with2023Certificates) + with2023Certificates
	d["ms-cert"] = "2023k"
}

// fillEFIDisk gives a new EFI disk the certificates of the node's firmware package. A requested ms-cert
// is stored, and enrolls nothing.
func (l *Lab) fillEFIDisk(v *volume, d guestconf.Drive) {
	if l.updatedFirmware && d["pre-enrolled-keys"] == "1" && d["efitype"] == "4m" {
		v.enroll(d)
	}
}

// warnOfOldCertificates makes the task that starts QEMU end with a warning, if the VM's pre-enrolled keys
// are not marked as those of 2023.
func (l *Lab) warnOfOldCertificates(g *guest, t *task) {
	d := guestconf.ParseDrive(g.conf["efidisk0"])
	if l.has(certificateWarning) && !g.isTemplate() && g.conf["bios"] == "ovmf" && d["pre-enrolled-keys"] == "1" && d["ms-cert"] != "2023k" {
		t.warnf("EFI disk without 'ms-cert=2023k' option, suggesting that not all UEFI 2023")
		t.logf("certificates from Microsoft are enrolled yet.")
	}
}

// enrollPending enrolls the certificates if the pending EFI disk is the current volume with another
// ms-cert of 2023. Without pre-enrolled keys, the option is silently dropped.
func (l *Lab) enrollPending(g *guest, log logger) {
	old, d := guestconf.ParseDrive(g.conf["efidisk0"]), guestconf.ParseDrive(g.pending["efidisk0"])
	if old.File() != d.File() || old["ms-cert"] == d["ms-cert"] || !strings.HasPrefix(d["ms-cert"], "2023") {
		return
	}
	delete(d, "ms-cert")
	if v, err := l.volume(g.node, d.File()); err == nil && d["pre-enrolled-keys"] == "1" {
		log("efidisk0: enrolling Microsoft UEFI CA 2023")
		v.enroll(d)
	}
	g.pending["efidisk0"] = d.Print()
}
