package pvelab

import (
	"slices"
	"strconv"
)

// cephFS is a file system.
type cephFS struct {
	// metadata and data are the names of its pools.
	metadata string
	data     []string
	// isFailed is set by `ceph fs fail`, and wantsHotStandby by allow_standby_replay.
	isFailed, wantsHotStandby bool
	// files has the [storage.volumes] of each storage that has mounted it.
	files map[string]map[string]map[string]*volume
}

func (f *Faults) withCephFS(name string, change func(*cephCluster, *cephFS)) (err error) {
	f.lab.locked(func() {
		ceph := f.lab.ceph
		if ceph.fileSystems[name] == nil {
			err = fail("no such cephfs '%s'", name)
			return
		}
		change(ceph, ceph.fileSystems[name])
		ceph.assignRanks()
	})
	return err
}

// AddCephDataPool creates a pool and adds it to a file system, like `ceph fs add_data_pool`.
func (f *Faults) AddCephDataPool(fileSystem, pool string) error {
	return f.withCephFS(fileSystem, func(ceph *cephCluster, fs *cephFS) {
		ceph.add(pool, 8).application = "cephfs"
		fs.data = append(fs.data, pool)
	})
}

// AllowCephHotStandby sets allow_standby_replay, so that a file system takes a second server.
func (f *Faults) AllowCephHotStandby(fileSystem string) error {
	return f.withCephFS(fileSystem, func(_ *cephCluster, fs *cephFS) { fs.wantsHotStandby = true })
}

// FailCephFS takes a file system offline, like `ceph fs fail`. Its servers become standbys.
func (f *Faults) FailCephFS(fileSystem string) error {
	return f.withCephFS(fileSystem, func(ceph *cephCluster, fs *cephFS) {
		fs.isFailed = true
		for _, server := range ceph.servers {
			if server.serves == fileSystem {
				server.serves, server.isHotStandby = "", false
			}
		}
	})
}

// UnmountCephFS unmounts a storage on all nodes, which then mount the file system that it names now.
func (f *Faults) UnmountCephFS(id string) {
	f.lab.locked(func() {
		s := f.lab.lastStorages[id]
		if f.lab.ceph.mounts[id] == nil || s == nil {
			return
		}
		delete(f.lab.ceph.mounts, id)
		s.volumes = map[string]map[string]*volume{}
		if f.lab.storages[id] == s {
			s.mountCephFS()
		}
	})
}

// mountCephFS mounts the file system of a storage, unless any is mounted at its path.
func (s *storage) mountCephFS() {
	ceph := s.lab.ceph
	fs := ceph.fileSystems[s.config["fs-name"]]
	isLocalCephFS := s.kind == "cephfs" && s.config["monhost"] == ""
	if !isLocalCephFS || s.disabled || fs == nil || ceph.mounts[s.id] != nil {
		return
	}
	ceph.mounts[s.id] = fs
	if fs.files[s.id] == nil {
		fs.files[s.id] = s.volumes
	}
	s.takeVolumes(fs.files[s.id])
}

func cephFSList(c *call) (any, error) {
	ceph, list := c.lab.ceph, []map[string]any{}
	for _, name := range sortedKeys(ceph.fileSystems) {
		fs := ceph.fileSystems[name]
		out := map[string]any{"name": name, "metadata_pool": fs.metadata, "data_pool": fs.data[0]}
		if c.lab.has(cephFSDetails) {
			var ids []int
			for _, pool := range fs.data {
				ids = append(ids, ceph.pools[pool].id)
			}
			out["metadata_pool_id"], out["data_pools"], out["data_pool_ids"] = ceph.pools[fs.metadata].id, slices.Clone(fs.data), ids
		}
		list = append(list, out)
	}
	return list, nil
}

func cephFSCreate(c *call) (any, error) {
	l, ceph, name := c.lab, c.lab.ceph, c.params.str("name")
	data, metadata, groups := name+"_data", name+"_metadata", number(orDefault(c.params.str("pg_num"), "128"))
	isRunning := func(server string) bool { return !ceph.servers[server].isStopped }
	ceph.assignRanks()
	switch {
	case ceph.pools[data] != nil || ceph.pools[metadata] != nil:
		return nil, fail("ceph pools '%s' and/or '%s' already exist", data, metadata)
	case !slices.ContainsFunc(sortedKeys(ceph.servers), isRunning):
		return nil, fail("no running Metadata Server (MDS) found!")
	case ceph.serverOf("") == nil:
		return nil, fail("no standby Metadata Server (MDS) found!")
	case c.params.boolean("add-storage"):
		return nil, fail("the lab adds no storage with a file system")
	}
	return c.startCephTask("cephfscreate", name, func(log logger) error {
		log("creating data pool '%s'...", data)
		if err := l.createCephPool(data, map[string]string{"application": "cephfs", "pg_num": strconv.Itoa(groups)}, log); err != nil {
			return err
		}
		log("creating metadata pool '%s'...", metadata)
		if err := l.createMetadataPool(metadata, groups, log); err != nil {
			log("Encountered error after creating at least one pool")
			log("cleaning up left over pool '%s'", data)
			delete(ceph.pools, data)
			return err
		}
		ceph.fileSystems[name] = &cephFS{metadata: metadata, data: []string{data}, files: map[string]map[string]map[string]*volume{}}
		for _, s := range l.storages {
			s.mountCephFS()
		}
		ceph.assignRanks()
		return nil
	}), nil
}

// createMetadataPool gives the pool a quarter of the placement groups. Ceph creates it with a fraction rounded down, but
// rejects that as a setting.
func (l *Lab) createMetadataPool(name string, dataGroups int, log logger) error {
	groups := max(float64(dataGroups)/4, 8)
	if groups == float64(int(groups)) {
		return l.createCephPool(name, map[string]string{"application": "cephfs", "pg_num": strconv.Itoa(int(groups))}, log)
	}
	l.ceph.add(name, int(groups))
	log("pool %s: applying pg_num = %v", name, groups)
	log("error with 'osd pool set': mon_command failed - error parsing integer value '%v': Expected option value to be integer, got '%[1]v'", groups)
	return fail("Could not set: pg_num ")
}

// cephFSDestroy checks neither the data nor, without remove-storages, the storages. Ceph rejects it while a server has the rank.
func cephFSDestroy(c *call) (any, error) {
	l, ceph, name := c.lab, c.lab.ceph, c.params.str("name")
	fs := ceph.fileSystems[name]
	switch {
	case fs == nil:
		return nil, fail("no such cephfs '%s'", name)
	case c.params.boolean("remove-storages"):
		return nil, fail("the lab removes no storage with a file system")
	}
	return c.startCephTask("cephdestroyfs", name, func(log logger) error {
		ceph.assignRanks()
		if ceph.serverOf(name) != nil {
			return cephError("fs rm", "all MDS daemons must be inactive/failed before removing filesystem. See `ceph fs fail`.")
		}
		delete(ceph.fileSystems, name)
		for id, files := range fs.files {
			clear(files)
			if ceph.mounts[id] == fs {
				delete(ceph.mounts, id)
			}
		}
		for _, pool := range append([]string{fs.metadata}, fs.data...) {
			if c.params.boolean("remove-pools") && ceph.pools[pool] != nil {
				l.destroyCephPool(ceph.pools[pool], false, log)
			}
		}
		return nil
	}), nil
}

// isOfFileSystem reports whether a file system has a pool, which Ceph then does not delete.
func (ceph *cephCluster) isOfFileSystem(pool string) bool {
	for _, fs := range ceph.fileSystems {
		if fs.metadata == pool || slices.Contains(fs.data, pool) {
			return true
		}
	}
	return false
}

// cephFSUsage returns the objects and bytes that a file system has in a pool: the files of its storages in
// the first data pool, and its journal and tables in the metadata pool, even while it is empty.
func (l *Lab) cephFSUsage(pool string) (objects, stored int64) {
	for _, fs := range l.ceph.fileSystems {
		if fs.metadata == pool {
			return 22, 2300
		}
		if fs.data[0] != pool {
			continue
		}
		for _, files := range fs.files {
			for _, v := range files[""] {
				objects, stored = objects+1+v.taken()/cephObjectSize, stored+v.taken()
			}
		}
	}
	return objects, stored
}
