package pvelab

import "maps"

// armFiles are the files of the storage local in a lab with ARM nodes, beside those for x86.
var armFiles = map[string]int64{
	"vztmpl/debian-13-standard_13.1-2_arm64.tar.zst": 120 << 20,
	"import/debian-13-genericcloud-arm64.qcow2":      400 << 20,
}

var armAppliance = newAppliance("debian-13", "Debian 13 Trixie (standard)", "debian-13-standard_13.1-2_arm64.tar.zst")

// makeARMTemplate gives a default template the hardware that PVE's web interface offers for ARM.
func (l *Lab) makeARMTemplate(g *guest, s *storage) error {
	variables, err := s.alloc(g.node, g.vmid, "raw", "", 64*mib)
	if err != nil {
		return err
	}
	if variables, err = l.makeBase(g.node, variables.volid); err != nil {
		return err
	}
	maps.Copy(g.conf, guestConfig{"bios": "ovmf", "cpu": "host", "efidisk0": variables.volid + ",efitype=4m,size=64M", "scsi2": g.conf["ide2"]})
	delete(g.conf, "ide2")
	delete(g.conf, "vmgenid")
	return nil
}
