package pvelab

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"time"
)

// node is a cluster node.
type node struct {
	lab    *Lab
	name   string
	id     int
	ip     string
	online bool
	// isARM is set for a node with the architecture aarch64.
	isARM bool
	// shuttingDown is set while the node shuts down, and until it boots again.
	shuttingDown bool
	booted       time.Time
	network      interfaces
	// pendingNetwork is the network configuration that is pending a reload, or nil.
	pendingNetwork *interfaces
	// previousNetwork is the configuration before the last reload.
	previousNetwork interfaces
	// active are the interfaces that are up.
	active map[string]bool
	// nics are the network cards that were plugged (true) or unplugged (false). Others are taken to work.
	nics map[string]bool
	// altNames has the kernel's name of each card that the interfaces file names by an alternative name.
	altNames map[string]string
	// hasVirtualCards is set if the other cards are devices that PVE does not report as existing, as on most recorded nodes.
	hasVirtualCards bool
	// guestVLANs are the VLAN devices that PVE has put into a bridge for guests, with that bridge. They stay until a boot.
	guestVLANs map[string]string
	// releasedPorts are in no bridge until the next reload or boot.
	releasedPorts []string
	// plugs has where the guests' network devices were last connected.
	plugs map[guestSlot]bridgeVLAN
	// isRouted is set if clients reach the node through its gateway.
	isRouted bool
	// sourcedBridges are defined below /etc/network/interfaces.d.
	sourcedBridges []string
	// lacksVLANs is set if the kernel cannot create VLAN devices.
	lacksVLANs bool
	// removed is set once the node has left the cluster. It is then offline for good.
	removed bool
	// directoryDeleted is set once a removed node has lost its directory in /etc/pve/nodes.
	directoryDeleted bool
	// lacksOVS is set if Open vSwitch is not installed.
	lacksOVS bool
	// links are the addresses of the node's additional corosync links. The first link uses ip.
	links []string
	// addedPCI are the PCI devices in addition to those that every node has.
	addedPCI []PCIDevice
	// removedFlags are the features that the node's processor lacks.
	removedFlags []string
	// disks are the physical disks, and zpools the ZFS pools on them.
	disks  []*physicalDisk
	zpools map[string]*zfsPool
	// certificate is the node's custom certificate, or nil.
	certificate *customCertificate
	// repositories are the node's package sources.
	repositories []*aptRepository
	// sdnVersion is the version of the SDN configuration that the node runs.
	sdnVersion int
	sdnDevices sdnDevices
	nodeSettings
}

const (
	nodeCPUs   = 8
	nodeMemory = 32 << 30
	nodeDisk   = 252 << 30
)

func newNode(l *Lab, name string, id int) *node {
	n := &node{
		lab: l, name: name, id: id, ip: fmt.Sprintf("10.99.0.%d", id), online: true,
		booted: l.clock.Now().Add(-time.Hour),
	}
	n.nodeSettings = newNodeSettings(name, n.ip)
	n.initNetwork()
	n.initAPT()
	return n
}

// uptime returns the node's uptime in whole seconds.
func (n *node) uptime() int64 { return int64(n.lab.clock.Now().Sub(n.booted).Seconds()) }

// memory returns the bytes used by the node's guests and its own system.
func (n *node) memory() int64 {
	used := int64(1272999936)
	for _, g := range n.lab.guests {
		if g.node == n.name && g.run != nil {
			used += g.memory() * mib
		}
	}
	return min(used, nodeMemory)
}

// metrics returns the node's values for a broadcast.
func (n *node) metrics() map[string]any {
	return map[string]any{
		"uptime": n.uptime(), "cpu": 0.01, "maxcpu": nodeCPUs, "mem": n.memory(), "maxmem": int64(nodeMemory),
		"disk": int64(baseUsed), "maxdisk": int64(nodeDisk),
	}
}

func (l *Lab) routeNodes() {
	l.handle("GET", "/nodes", nodeList)
	l.handle("GET", "/nodes/{node}", nodeIndex)
	l.handle("GET", "/nodes/{node}/status", nodeStatus)
	l.handle("GET", "/nodes/{node}/version", versionRead)
	l.handle("GET", "/nodes/{node}/capabilities/qemu/cpu", withCustomCPUModels(nodeCPUModels))
	l.handle("GET", "/nodes/{node}/capabilities/qemu/machines", nodeMachineTypes)
	l.routeNodeSettings()
}

func nodeList(c *call) (any, error) {
	out := []map[string]any{}
	for _, name := range c.lab.members() {
		entry := c.lab.nodeResource(c.lab.nodes[name], c.can("/nodes/"+name, "Sys.Audit"))
		entry["ssl_fingerprint"] = c.lab.server.fingerprint(name)
		out = append(out, entry)
	}
	return out, nil
}

func nodeIndex(c *call) (any, error) {
	names := words("aplinfo apt capabilities ceph certificates config disks dns firewall hardware hosts journal lxc" +
		" migrateall netstat network qemu query-url-metadata replication report rrd rrddata scan sdn services spiceshell" +
		" startall status stopall storage subscription suspendall syslog tasks termproxy time version vncshell vzdump wakeonlan query-oci-repo-tags")
	return subdirs("name", c.lab.index(names, ociImages, "query-oci-repo-tags")...), nil
}

// nodeCPUModels lists the built-in CPU models for VMs. PVE does not forward the call, so c.node is the responding node.
func nodeCPUModels(c *call) (any, error) {
	out := []map[string]any{}
	for _, model := range c.lab.cpuModelsOf(cmp.Or(c.params.str("arch"), c.lab.hostArch(c.node)), c.node) {
		out = append(out, map[string]any{"name": model, "custom": 0, "vendor": "default"})
	}
	return out, nil
}

func nodeStatus(c *call) (any, error) {
	l := c.lab
	n := l.nodes[c.node]
	kernel := map[string]any{
		"sysname": "Linux", "machine": l.hostArch(c.node), "release": l.release.kernel, "version": "#1 SMP PREEMPT_DYNAMIC PMX",
	}
	memory := map[string]any{"total": int64(nodeMemory), "used": n.memory(), "free": nodeMemory - n.memory()}
	cpu := map[string]any{
		"cores": nodeCPUs, "cpus": nodeCPUs, "sockets": 1, "model": "AMD EPYC", "mhz": "2596.134", "hvm": "1", "user_hz": 100,
		"flags": strings.Join(n.processorFlags(), " "),
	}
	if l.has(nodeDetails) {
		maps.Copy(cpu, map[string]any{"family": "25", "vendor": "AuthenticAMD"})
		memory["available"] = memory["free"]
	}
	return map[string]any{
		"uptime": n.uptime(), "cpu": 0.01, "wait": 0, "idle": 0, "loadavg": []string{"0.10", "0.12", "0.09"},
		"cpuinfo": cpu, "memory": memory, "swap": map[string]any{"total": 0, "used": 0, "free": 0}, "ksm": map[string]any{"shared": 0},
		"rootfs":     map[string]any{"total": int64(nodeDisk), "used": int64(baseUsed), "free": nodeDisk - int64(baseUsed), "avail": nodeDisk - int64(baseUsed)},
		"pveversion": fmt.Sprintf("pve-manager/%s/%s", l.release.number, l.release.repoid),
		"kversion":   fmt.Sprintf("Linux %s %s", kernel["release"], kernel["version"]), "current-kernel": kernel,
		"boot-info": map[string]any{"mode": "legacy-bios"},
	}, nil
}
