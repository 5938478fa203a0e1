package startcheck

import (
	"fmt"
	"strings"
)

var containerRules = []rule{
	{at: "network.*.mtu", summary: mtuSummary, then: failsWrite, check: aboveBridgeMTU},
	quota("root_volume.quota"), quota("mount_points.*.quota"),
	overlappingIDs("root_volume.id_map"), overlappingIDs("mount_points.*.id_map"),
	{
		at: "network.*.ipv6.method", summary: "SLAAC does not work with host_managed", then: failsWrite,
		check: when(func(g *guest) bool {
			return g.text("network.*.ipv6.method") == "auto" && g.on("network.*.host_managed") && !g.on("network.*.link_down")
		}, "Use the method dhcp or a static address, or set host_managed = false."),
	},
	gatewayWithoutAddress("ipv4"), gatewayWithoutAddress("ipv6"),
	{at: "network.*.name", summary: nameSummary, awaitsStart: true, check: func(g *guest) string {
		if g.Running {
			return ""
		}
		return repeatedName(g)
	}},
	{at: "network.*.name", summary: nameSummary, then: failsWrite, check: func(g *guest) string {
		if !g.Running {
			return ""
		}
		return repeatedName(g)
	}},
	{
		at: "network.*.name", summary: "An interface gets no address: its name is too long", then: failsInGuest,
		check: when(func(g *guest) bool { return len(g.text("network.*.name")) > longestInterfaceName },
			"Use a name of at most 15 characters. LXC shortens the name of the interface, but not that in the container's network configuration."),
	},
	{
		at: "hostname", summary: "The host name is too long for a container", awaitsStart: true,
		check: when(func(g *guest) bool { return len(g.text("hostname")) > longestHostname }, "Use a hostname of at most 64 characters, including its domain."),
	},
	{
		at: "root_volume.mount_options", summary: "A container cannot run programs from a root volume with noexec", awaitsStart: true,
		check: when(func(g *guest) bool { return g.has("root_volume.mount_options", "noexec") }, "Remove noexec from root_volume.mount_options."),
	},
	{at: "passthrough.*.path", summary: "A device is passed through twice", awaitsStart: true, check: func(g *guest) string {
		if other := g.earlierWithSame("passthrough", "path"); other != "" {
			return fmt.Sprintf("%s and %s are both %s. Remove one of them.", other, g.slot, g.text("passthrough.*.path"))
		}
		return ""
	}},
}

// These are Linux's limits for the length of an interface name and of a host name.
const (
	longestInterfaceName = 15
	longestHostname      = 64
)

const nameSummary = "Two interfaces of a container have the same name"

func repeatedName(g *guest) string {
	name := g.text("network.*.name")
	if name == "lo" {
		return fmt.Sprintf("The loopback interface and %s are both named lo. Give %[1]s another name.", g.slot)
	}
	if other := g.earlierWithSame("network", "name"); other != "" {
		return fmt.Sprintf("%s and %s are both named %s. Give one of them another name. The default is eth0 for net0, and so on.", other, g.slot, name)
	}
	return ""
}

// earlierWithSame looks for a duplicate of the device that is being checked. It returns the slot of an earlier device
// in the same map that has the same value of the given attribute, or "".
func (g *guest) earlierWithSame(devices, attribute string) string {
	own := g.text(devices + ".*." + attribute)
	for _, slot := range g.someSlots(devices) {
		if slot == g.slot {
			break
		}
		if other, _ := g.source.text(devices + "." + slot + "." + attribute); other != "" && other == own {
			return slot
		}
	}
	return ""
}

// gatewayWithoutAddress returns the rule that a host-managed interface with a gateway needs a static address of the
// same family. LXC adds the route of such an interface before DHCP runs.
func gatewayWithoutAddress(family string) rule {
	at := "network.*." + family
	return rule{
		at: at + ".gateway", summary: "With host_managed, a gateway needs a static address", awaitsStart: true,
		check: when(func(g *guest) bool {
			gateway := g.text(at + ".gateway")
			needsAddress := gateway != "" && !strings.HasPrefix(strings.ToLower(gateway), "fe80:")
			isStatic := strings.Contains(g.text(at+".address"), "/")
			lacksAddress := needsAddress && !isStatic
			return lacksAddress && g.on("network.*.host_managed") && !g.on("network.*.link_down")
		}, "Remove the gateway, or set an address."),
	}
}

func quota(path string) rule {
	return rule{
		at: path, summary: "An unprivileged container cannot use quotas",
		check: when(func(g *guest) bool { return g.Unprivileged && g.on(path) }, "Remove the quota attribute."),
	}
}

// idRange is one entry of a volume's id_map. It has the kind (u for user IDs, g for group IDs), the first ID in the
// container, the first ID on the disk, and the number of IDs.
type idRange struct {
	kind                   string
	container, disk, count int64
}

func (r idRange) overlaps(other idRange) bool {
	meet := func(a, b int64) bool { return a < b+other.count && b < a+r.count }
	return r.kind == other.kind && (meet(r.container, other.container) || meet(r.disk, other.disk))
}

func overlappingIDs(path string) rule {
	return rule{at: path, summary: "The ranges of id_map overlap", then: failsWrite, check: func(g *guest) string {
		var ranges []idRange
		entries := g.items(path)
		for _, entry := range entries {
			fields := strings.Split(entry, ":")
			if len(fields) != 4 {
				return "" // The entry is "passthrough", or is invalid, which its validator reports.
			}
			next := idRange{fields[0], atoi(fields[1]), atoi(fields[2]), atoi(fields[3])}
			for i, earlier := range ranges {
				if next.overlaps(earlier) {
					return fmt.Sprintf("%s and %s have an id in common. Map each id only once.", entries[i], entry)
				}
			}
			ranges = append(ranges, next)
		}
		return ""
	}}
}
