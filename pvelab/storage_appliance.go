package pvelab

import (
	"fmt"
	"strings"
)

// appliance is an entry in the list of container templates that Proxmox offers, as nodes return it.
type appliance map[string]any

const applianceSource = "http://download.proxmox.com/images"

// defaultAppliances is a subset of that list.
var defaultAppliances = []appliance{
	newAppliance("debian-13", "Debian 13 Trixie (standard)", "debian-13-standard_13.1-2_amd64.tar.zst"),
	newAppliance("debian-12", "Debian 12 Bookworm (standard)", "debian-12-standard_12.12-1_amd64.tar.zst"),
	newAppliance("ubuntu-24.04", "Ubuntu 24.04 Noble (standard)", "ubuntu-24.04-standard_24.04-2_amd64.tar.zst"),
	newAppliance("alpine", "LXC default image for alpine 3.22 (20250617)", "alpine-3.22-default_20250617_amd64.tar.xz"),
}

// newAppliance returns an entry with made-up checksums, which match no real file.
func newAppliance(os, title, template string) appliance {
	name, rest, _ := strings.Cut(template, "_")
	version, _, _ := strings.Cut(rest, "_")
	return appliance{
		"template": template, "package": name, "version": version, "os": os, "type": "lxc", "section": "system", "architecture": templateArch(template),
		"headline": title, "description": "A small " + os + " system.", "maintainer": "Proxmox Support Team <support@proxmox.com>",
		"infopage": "https://pve.proxmox.com/wiki/Linux_Container", "source": applianceSource, "location": applianceSource + "/system/" + template,
		"md5sum": sum("md5", []byte(template)), "sha512sum": sum("sha512", []byte(template)),
	}
}

// OfferAppliance adds a container template, such as debian-13-standard_13.2-1_amd64.tar.zst, to the nodes' list of
// appliances, as their daily update does.
func (l *Lab) OfferAppliance(template string) {
	name, _, _ := strings.Cut(template, "_")
	l.locked(func() { l.appliances = append(l.appliances, newAppliance(name, name, template)) })
}

func (a appliance) text(field string) string { return fmt.Sprint(a[field]) }

func applianceList(c *call) (any, error) { return append([]appliance{}, c.lab.appliances...), nil }

func applianceDownload(c *call) (any, error) {
	l, template := c.lab, c.params.str("template")
	for _, each := range l.appliances {
		if each.text("template") != template {
			continue
		}
		s, err := l.storage(c.node, c.params.str("storage"))
		if err != nil {
			return nil, err
		}
		if !s.allows("vztmpl") {
			return nil, fail("storage '%s' does not support templates", s.id)
		}
		name, err := s.parse("vztmpl/" + template)
		if err != nil {
			return nil, err
		}
		d := download{
			lab: l, node: c.node, storage: s, name: name, url: each.text("location"), algorithm: "sha512", checksum: each.text("sha512sum"),
		}
		return l.startTask(c, c.node, "download", template, d.run), nil
	}
	return nil, badParams(map[string]string{"template": "no such template"})
}
