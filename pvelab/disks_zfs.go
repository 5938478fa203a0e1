package pvelab

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// zfsPool is a pool that was created on a node's disks. The pools of other storages exist only by name.
type zfsPool struct {
	level   string
	members []zfsMember
	// written is set by [Faults.WriteToZFSPool].
	written int64
	// unavailable is set by [Faults.LoseZFSPool].
	unavailable bool
}

// zfsMember is a partition in a pool, with the path under which it was added.
type zfsMember struct {
	blockDevice
	path string
}

// format gives a device to ZFS, which partitions a whole disk.
func (b blockDevice) format() zfsMember {
	if b.number == 0 {
		b.number, b.disk.partitions = 1, map[int]string{9: "ZFS reserved"}
	}
	b.disk.partitions[b.number] = "ZFS"
	if link := b.disk.link(); link != "" {
		return zfsMember{b, fmt.Sprint(link, "-part", b.number)}
	}
	return zfsMember{b, b.disk.partition(b.number)}
}

// wipe clears the partition, or the whole disk if its only other partition is the reserved one. PVE does not
// find that on an NVMe disk, because it looks under a name without the "p".
func (m zfsMember) wipe() {
	if d := m.disk; len(d.partitions) == 2 && d.partitions[9] == "ZFS reserved" && !d.isNVMe() {
		d.partitions = nil
	} else if d.partitions != nil {
		d.partitions[m.number] = ""
	}
}

const (
	zpoolTime = 2 * time.Second
	// emptyZpool is the allocated space of a pool without data.
	emptyZpool = 600 << 10
)

var leastDisks = map[string]int{"single": 1, "mirror": 2, "raid10": 4, "raidz": 3, "raidz2": 4, "raidz3": 5, "draid": 3, "draid2": 4, "draid3": 5}

func (l *Lab) routeDisks() {
	const pools = "/nodes/{node}/disks/zfs"
	l.handle("GET", "/nodes/{node}/disks/list", diskList)
	l.handle("GET", pools, zpoolList)
	l.handle("POST", pools, zpoolCreate)
	l.handle("GET", pools+"/{name}", zpoolStatus)
	l.handle("DELETE", pools+"/{name}", zpoolDestroy)
}

// ReplaceZFSDisk simulates `zpool replace`: an unused disk takes the place of the one with a serial number.
func (f *Faults) ReplaceZFSDisk(name, serial, device string) error {
	return f.withNode(name, func(_ *Lab, n *node) error {
		spare, err := n.unusedDevice(device)
		if err != nil {
			return err
		}
		for _, pool := range n.zpools {
			if i := slices.IndexFunc(pool.members, func(m zfsMember) bool { return m.disk.Serial == serial }); i >= 0 {
				pool.members[i] = spare.format()
				return nil
			}
		}
		return fmt.Errorf("no pool has the disk %q", serial)
	})
}

// WriteToZFSPool sets how many bytes a pool has in addition to the empty volumes of its storages.
func (f *Faults) WriteToZFSPool(name, pool string, bytes int64) error {
	return f.withNode(name, func(_ *Lab, n *node) error {
		if n.zpools[pool] == nil {
			return fmt.Errorf("no ZFS pool %q", pool)
		}
		n.zpools[pool].written = bytes
		return nil
	})
}

// LoseZFSPool makes a pool unavailable, as after a boot without enough of its disks, or restores it. ZFS still lists
// and destroys it, but has no numbers for it, which PVE reports as 0. Its storages are not affected: see [Faults.MissingPool].
func (f *Faults) LoseZFSPool(name, pool string, lost bool) error {
	return f.withNode(name, func(_ *Lab, n *node) error {
		if n.zpools[pool] == nil {
			return fmt.Errorf("no ZFS pool %q", pool)
		}
		n.zpools[pool].unavailable = lost
		return nil
	})
}

// storagesOnZpool returns the storages, also deleted ones, that keep their data in a pool.
func (l *Lab) storagesOnZpool(name string) (found []*storage) {
	for _, s := range l.lastStorages {
		if s.kind == typeZFS && strings.HasPrefix(s.config["pool"]+"/", name+"/") || !s.shared && strings.HasPrefix(s.path+"/", "/"+name+"/") {
			found = append(found, s)
		}
	}
	return found
}

func (p *zfsPool) health(n *node) string {
	if p.unavailable {
		return "UNAVAIL"
	}
	if slices.ContainsFunc(p.members, func(m zfsMember) bool { return !slices.Contains(n.disks, m.disk) }) {
		return "DEGRADED"
	}
	return "ONLINE"
}

func zpoolList(c *call) (any, error) {
	n, list := c.lab.nodes[c.node], []map[string]any{}
	for _, name := range sortedKeys(n.zpools) {
		size, allocated := int64(diskSize), emptyZpool+n.zpools[name].written
		for _, s := range c.lab.storagesOnZpool(name) {
			for _, v := range s.volumes[c.node] {
				allocated += v.used + v.filled
			}
		}
		if n.zpools[name].unavailable {
			size, allocated = 0, 0
		}
		list = append(list, map[string]any{
			"name": name, "size": size, "alloc": allocated, "free": size - allocated, "frag": 0, "dedup": 1, "health": n.zpools[name].health(n),
		})
	}
	return list, nil
}

func vdev(name, state string, children []map[string]any) map[string]any {
	out := map[string]any{"name": name, "state": state, "read": 0, "write": 0, "cksum": 0, "msg": "", "leaf": 1}
	if children != nil {
		out["children"], out["leaf"] = children, 0
	}
	return out
}

func zpoolStatus(c *call) (any, error) {
	n, name := c.lab.nodes[c.node], c.params.str("name")
	pool := n.zpools[name]
	if pool == nil {
		return nil, fail("command '/sbin/zpool status -P %s' failed: exit code 1", name)
	}
	var leaves, top []map[string]any
	for _, m := range pool.members {
		state := "ONLINE"
		if !slices.Contains(n.disks, m.disk) {
			state = "REMOVED"
		}
		leaves = append(leaves, vdev(m.path, state, nil))
	}
	health := pool.health(n)
	switch pool.level {
	case "single":
		top = leaves
	case "raid10":
		for pair := range slices.Chunk(leaves, 2) {
			top = append(top, vdev(fmt.Sprint("mirror-", len(top)), health, pair))
		}
	case "raidz", "draid":
		top = append(top, vdev(pool.level+"1-0", health, leaves))
	default:
		top = append(top, vdev(pool.level+"-0", health, leaves))
	}
	return map[string]any{"name": name, "state": health, "errors": "No known data errors", "leaf": 0, "children": []map[string]any{vdev(name, health, top)}}, nil
}

// newZpool checks the parameters of a new pool.
func (c *call) newZpool() (*zfsPool, error) {
	n, pool := c.lab.nodes[c.node], &zfsPool{level: c.params.str("raidlevel")}
	least := leastDisks[pool.level]
	if c.params.has("draid-config") && !strings.HasPrefix(pool.level, "draid") {
		return nil, fail("draid-config set without using dRAID level")
	}
	for _, device := range c.params.list("devices") {
		found, err := n.unusedDevice(device)
		if err != nil {
			return nil, err
		}
		pool.members = append(pool.members, zfsMember{blockDevice: found})
	}
	var data, spares int
	layout := parsePairs(c.params.str("draid-config"))
	_, _ = fmt.Sscan(layout["data"]+" "+layout["spares"], &data, &spares) // The schema has checked both.
	switch count := len(pool.members); {
	case n.zpools[c.params.str("name")] != nil:
		return nil, fail("pool '%s' already exists on node '%s'", c.params.str("name"), c.node)
	case pool.level == "raid10" && count%2 != 0:
		return nil, fail("raid10 needs an even number of disks")
	case pool.level == "single" && count > 1:
		return nil, fail("please give only one disk for single disk mode")
	case count < least:
		return nil, fail("%s needs at least %d disks", pool.level, least)
	case count < least-2+data+spares:
		return nil, fail("At least %d disks needed for current dRAID config", least-2+data+spares)
	}
	return pool, nil
}

// startDiskTask starts a task that changes a node's disks in one step.
func (c *call) startDiskTask(kind string, change func(n *node, name string) error) string {
	return c.lab.startTask(c, c.node, kind, c.params.str("name"), func(t *task) error {
		err := t.sleep(zpoolTime)
		if err == nil {
			c.lab.locked(func() { err = change(c.lab.nodes[c.node], c.params.str("name")) })
		}
		return err
	})
}

func zpoolCreate(c *call) (any, error) {
	if _, err := c.newZpool(); err != nil {
		return nil, err
	}
	if c.params.boolean("add_storage") {
		if err := c.require("/storage", "Datastore.Allocate"); err != nil {
			return nil, err
		}
	}
	return c.startDiskTask("zfscreate", func(n *node, name string) error {
		pool, err := c.newZpool()
		if err != nil {
			return err
		}
		for i, m := range pool.members {
			pool.members[i] = m.format()
		}
		if n.zpools == nil {
			n.zpools = map[string]*zfsPool{}
		}
		n.zpools[name] = pool
		if c.params.boolean("add_storage") && c.lab.storages[name] == nil {
			c.lab.addStorage(name, typeZFS, diskSize, map[string]string{"pool": name, "mountpoint": "/" + name, "content": "rootdir,images", "nodes": n.name})
		}
		return nil
	}), nil
}

// zpoolDestroy destroys a pool whatever it contains.
func zpoolDestroy(c *call) (any, error) {
	if c.params.boolean("cleanup-config") {
		if err := c.require("/storage", "Datastore.Allocate"); err != nil {
			return nil, err
		}
	}
	return c.startDiskTask("zfsremove", func(n *node, name string) error {
		pool := n.zpools[name]
		if pool == nil {
			return fail("command 'zpool destroy %s' failed: exit code 1", name)
		}
		delete(n.zpools, name)
		for _, s := range c.lab.storagesOnZpool(name) {
			delete(s.volumes, n.name)
			if c.params.boolean("cleanup-config") && s.config["pool"] == name && s.config["nodes"] == n.name {
				delete(c.lab.storages, s.id)
			}
		}
		if c.params.boolean("cleanup-disks") {
			for _, m := range pool.members {
				m.wipe()
			}
		}
		return nil
	}), nil
}
