package pvelab

import (
	"maps"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

func (l *Lab) routeLXC() {
	const cts = "/nodes/{node}/lxc"
	const ct = cts + "/{vmid}"
	l.handle("GET", cts, listCTs)
	l.handle("POST", cts, createCT)
	l.handle("GET", ct, guestIndex("config", "pending", "status", "vncproxy", "termproxy", "vncwebsocket", "spiceproxy",
		"migrate", "clone", "rrd", "rrddata", "firewall", "snapshot", "resize", "interfaces"))
	l.handle("DELETE", ct, destroyCT)
	l.handle("GET", ct+"/config", ctConfig)
	l.handle("PUT", ct+"/config", updateCT)
	l.handle("GET", ct+"/pending", ctPending)
	l.handle("PUT", ct+"/resize", resizeMount)
	l.handle("POST", ct+"/move_volume", moveVolume)
	l.handle("POST", ct+"/clone", cloneCT)
	l.handle("POST", ct+"/migrate", migrateCT)
	if l.has(ctPreconditions) {
		l.handle("GET", ct+"/migrate", withAffinity(migrateCTPreconditions, "allowed-nodes", "not-allowed-nodes"))
	}
	l.handle("POST", ct+"/template", makeCTTemplate)
	l.handle("GET", ct+"/feature", ctFeature)
	l.handle("GET", ct+"/interfaces", ctInterfaces)
	l.routeCTPower(ct + "/status")
	l.routeSnapshots(ct + "/snapshot")
}

// ct returns the container that the request names, if its configuration is on the node.
func (c *call) ct() (*guest, error) { return c.lab.ctOn(c.node, c.params.integer("vmid")) }

func (l *Lab) ctOn(node string, vmid int) (*guest, error) {
	g := l.guests[vmid]
	if g == nil || g.kind != kindLXC || g.node != node {
		return nil, fail("Configuration file 'nodes/%s/lxc/%d.conf' does not exist", node, vmid)
	}
	return g, nil
}

// runsCT reports whether a container is running. PVE checks the host, not the configuration.
func (c *call) runsCT() bool {
	g := c.lab.guests[c.params.integer("vmid")]
	return g != nil && g.kind == kindLXC && g.node == c.node && g.status() == "running"
}

const (
	kindQemu = "qemu"
	kindLXC  = "lxc"
)

// taskPrefix maps a guest kind to the prefix of its task types.
var taskPrefix = map[string]string{kindQemu: "qm", kindLXC: "vz"}

// starters maps a guest kind to the constructor of its start worker.
var starters = map[string]func(vmid int, node string) func(*task) error{kindQemu: startWorker, kindLXC: startCTWorker}

// kind returns the guest kind in the request's path.
func (c *call) kind() string {
	if strings.HasPrefix(c.path, "/nodes/"+c.node+"/lxc/") {
		return kindLXC
	}
	return kindQemu
}

// namedGuest returns the guest that the request names, which must be of the kind in its path.
func (c *call) namedGuest() (*guest, error) {
	return c.lab.guestOn(c.kind(), c.node, c.params.integer("vmid"))
}

func (l *Lab) guestOn(kind, node string, vmid int) (*guest, error) {
	if kind == kindLXC {
		return l.ctOn(node, vmid)
	}
	return l.vmOn(node, vmid)
}

// volumeKeys returns the sorted keys of conf that contain a volume, according to the guest's kind.
func (g *guest) volumeKeys(conf guestConfig) []string {
	if g.kind == kindLXC {
		return conf.mounts()
	}
	return conf.drives()
}

func (l *Lab) canSnapshot(g *guest) bool {
	if g.kind == kindLXC {
		return l.ctHasFeature(g.conf, "snapshot", "")
	}
	return l.hasFeature(g.conf, "snapshot", "")
}

func (l *Lab) isCT(vmid int) bool { return l.guests[vmid] != nil && l.guests[vmid].kind == kindLXC }

// checkUnused rejects a VMID that any guest in the cluster uses.
func (l *Lab) checkUnused(vmid int) error {
	if old := l.guests[vmid]; old != nil {
		return fail("%s %d already exists on node '%s'", old.typeName(), vmid, old.node)
	}
	return nil
}

func listCTs(c *call) (any, error) {
	list := []map[string]any{}
	for _, vmid := range sortedKeys(c.lab.guests) {
		g := c.lab.guests[vmid]
		if g.kind == kindLXC && g.node == c.node && c.can(guestPath(vmid), "VM.Audit") {
			list = append(list, c.lab.ctStatus(g))
		}
	}
	return list, nil
}

func ctConfig(c *call) (any, error) {
	g, conf, err := c.requestedConfig(c.ct)
	if err != nil {
		return nil, err
	}
	out := g.show(c.readable(g, conf))
	out["digest"] = g.digest()
	return out, nil
}

func ctPending(c *call) (any, error) {
	g, err := c.ct()
	if err != nil {
		return nil, err
	}
	list := g.pendingList()
	if c.can(guestPath(g.vmid), "VM.Config.Options") {
		return list, nil
	}
	shown := list[:0]
	for _, item := range list {
		if item["key"] != "env" {
			shown = append(shown, item)
		}
	}
	return shown, nil
}

// readable omits the options that VM.Audit alone may not read.
func (c *call) readable(g *guest, conf guestConfig) guestConfig {
	if c.can(guestPath(g.vmid), "VM.Config.Options") {
		return conf
	}
	conf = maps.Clone(conf)
	delete(conf, "env")
	return conf
}

// show returns a container's configuration as it appears in PVE's JSON.
func (g *guest) show(conf guestConfig) map[string]any {
	out := make(map[string]any, len(conf)+1)
	for key, value := range conf {
		out[key] = g.optionValue(key, value)
	}
	return out
}

// optionValue returns a value as it appears in PVE's JSON. For a container, booleans and integers,
// including memory, are numbers, and cpulimit is a string.
func (g *guest) optionValue(key, value string) any {
	if g.kind != kindLXC {
		return optionValue(key, value)
	}
	if key == rawLines {
		return rawPairs(value)
	}
	if ctNumeric[key] {
		if n, err := strconv.ParseInt(value, 10, 64); err == nil {
			return n
		}
	}
	return value
}

var ctNumeric = map[string]bool{
	"console": true, "cores": true, "cpuunits": true, "debug": true, "memory": true, "onboot": true,
	"protection": true, "snaptime": true, "swap": true, "template": true, "tty": true, "unprivileged": true,
}

// ctDescription returns a description as it reads back from a container's configuration file: every
// line ends with a newline, and a text of only newlines becomes empty.
func ctDescription(text string) string {
	if text = strings.TrimRight(text, "\n"); text == "" {
		return ""
	}
	return text + "\n"
}

// ctName returns the container's name in lists.
func (g *guest) ctName() string {
	return orDefault(strings.ReplaceAll(g.conf["hostname"], " ", ""), "CT"+strconv.Itoa(g.vmid))
}

// Contents returns an ID for the data in each of a guest's volumes, by configuration key. Volumes
// with the same ID contain the same data, and a volume keeps its ID when it is renamed or moved.
// The map is empty for an unknown guest.
func (l *Lab) Contents(vmid int) map[string]string {
	out := map[string]string{}
	l.locked(func() {
		g := l.guests[vmid]
		if g == nil {
			return
		}
		for key, value := range g.conf {
			if !g.isVolumeKey(key) && !guestconf.UnusedRE.MatchString(key) {
				continue
			}
			if v, err := l.volume(g.node, guestconf.ParseDrive(value).File()); err == nil {
				out[key] = strings.TrimSuffix(v.contentID, with2023Certificates)
			}
		}
	})
	return out
}
