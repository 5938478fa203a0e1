package pvelab

import (
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// guestStatus returns the status of a VM or container as its node reports it.
func (l *Lab) guestStatus(g *guest) map[string]any {
	if g.kind == kindLXC {
		return l.ctStatus(g)
	}
	return l.vmStatus(g, false)
}

// ctStatus returns a container's entry in its node's list.
func (l *Lab) ctStatus(g *guest) map[string]any {
	s := map[string]any{
		"vmid": g.vmid, "status": g.status(), "name": g.ctName(), "type": kindLXC, "cpus": l.ctCPUs(g),
		"maxmem": ctMiB(g.conf["memory"], defaultMiB), "maxswap": ctMiB(g.conf["swap"], 0), "maxdisk": g.rootSize(),
		"disk": 0, "mem": 0, "swap": 0, "cpu": 0, "netin": 0, "netout": 0, "diskread": 0, "diskwrite": 0, "uptime": 0,
	}
	if g.isTemplate() {
		s["template"] = 1
	}
	for _, key := range []string{"lock", "tags"} {
		if value, ok := g.conf[key]; ok {
			s[key] = value
		}
	}
	if g.run == nil {
		return s
	}
	s["pid"] = g.run.pid
	s["disk"] = usedDisk
	s["uptime"] = int64(l.clock.Now().Sub(g.run.started).Seconds())
	if l.has(pressures) {
		for _, what := range []string{"cpu", "io", "memory"} {
			s["pressure"+what+"some"], s["pressure"+what+"full"] = "0.00", "0.00"
		}
	}
	return s
}

const (
	// defaultMiB is the default size of a container's memory and swap.
	defaultMiB = 512
	// usedDisk is the usage reported for a running container's root file system.
	usedDisk = 300 << 20
	// defaultRootSize is the size that PVE assumes for a root volume without one.
	defaultRootSize = 4 * gib
)

func ctMiB(value string, otherwise int64) int64 {
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		n = otherwise
	}
	return n * mib
}

func (l *Lab) ctCPUs(g *guest) any {
	if n := parseCount(g.conf["cores"]); n > 0 {
		return n
	}
	if limit := g.conf["cpulimit"]; limit != "" && limit != "0" {
		if l.has(numericCPULimit) {
			return asNumber(limit)
		}
		return limit
	}
	return hostCPUs
}

func (g *guest) rootSize() int64 {
	if bytes, _, ok := guestconf.ParseSize(guestconf.ParseMount(g.conf["rootfs"])["size"]); ok {
		return bytes
	}
	return defaultRootSize
}

func ctCurrent(c *call) (any, error) {
	g, err := c.ct()
	if err != nil {
		return nil, err
	}
	s := c.lab.ctStatus(g)
	s["ha"] = c.lab.haStatus(g)
	g.addUID(s)
	return s, nil
}

// ctInterfaces handles …/interfaces. It returns null if the container is stopped or does not exist.
func ctInterfaces(c *call) (any, error) {
	g, err := c.ct()
	if err != nil || g.run == nil {
		return nil, nil //nolint:nilerr // so does PVE.
	}
	list := []map[string]any{ctInterface("lo", "00:00:00:00:00:00", c.lab.loopbackAddresses(g)...)}
	for _, key := range sortedKeys(g.conf) {
		if !guestconf.IsNet(key) {
			continue
		}
		link, nic := g.link(key), guestconf.ParseProps(g.conf[key], "")
		isLeftToSystem := g.runsApplication() && nic["host-managed"] != "1"
		if isLeftToSystem && !link.wasReaddressed {
			list = append(list, ctInterface(nic["name"], strings.ToLower(nic["hwaddr"])))
			continue
		}
		list = append(list, link.leasedInterface(nic, c.lab.leases(g) && !isLeftToSystem))
	}
	return list, nil
}

// leasedInterface returns an interface with its static addresses, and with those from DHCP or SLAAC if
// leases is set.
func (link ctLink) leasedInterface(p guestconf.Props, leases bool) map[string]any {
	mac := strings.ToLower(p["hwaddr"])
	if p["link_down"] == "1" {
		return ctInterface(p["name"], mac)
	}
	var addresses []string
	if strings.Contains(p["ip"], "/") {
		addresses = append(addresses, p["ip"])
	}
	for i, name := range addressProperties {
		network := link.families[i].leasedIn
		if lease, ok := network.lease(name+"="+p[name], mac); ok && leases && network != (segment{}) {
			addresses = append(addresses, lease.String())
		}
	}
	addresses = append(addresses, strings.Fields(link.addresses6)...)
	if local, ok := linkLocal(mac); ok {
		addresses = append(addresses, local.String())
	}
	return ctInterface(p["name"], mac, addresses...)
}

// ctInterface is an entry of …/interfaces; addresses are in CIDR form.
func ctInterface(name, mac string, addresses ...string) map[string]any {
	out := map[string]any{"name": name, "hwaddr": mac, "hardware-address": mac}
	list := []map[string]any{}
	for _, cidr := range addresses {
		address, prefix, _ := strings.Cut(cidr, "/")
		family := "inet"
		if strings.Contains(address, ":") {
			family = "inet6"
		}
		out[family] = cidr
		list = append(list, map[string]any{"ip-address": address, "ip-address-type": family, "prefix": prefix})
	}
	out["ip-addresses"] = list
	return out
}
