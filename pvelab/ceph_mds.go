package pvelab

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

const (
	// cephJoinTime is how long a server is still listed as stopped after systemd has started it again.
	cephJoinTime = 3 * time.Second
	// systemd allows a server cephStartLimit starts within cephStartInterval of the first, by [Clock.Now].
	cephStartLimit    = 3
	cephStartInterval = 30 * time.Minute

	cephVersion = "ceph version 18.2.7 (6b0e988052ec84cf2d4a54ff9bbbc5e720b621ad) reef (stable)"
)

// cephMDS is a metadata server.
type cephMDS struct {
	node      string
	isStopped bool
	// serves is the file system whose rank it has or follows as a hot standby, or "" for a standby.
	serves       string
	isHotStandby bool
	// joinsAt is when a stopped server that was started reaches the monitors, and zero otherwise.
	joinsAt time.Time
	// starts is the number of starts since firstStart.
	starts     int
	firstStart time.Time
}

func (s *cephMDS) stop() {
	s.isStopped, s.serves, s.isHotStandby, s.joinsAt = true, "", false, time.Time{}
}

// countStart reports whether systemd allows a start.
func (s *cephMDS) countStart(now time.Time) bool {
	if now.Sub(s.firstStart) > cephStartInterval {
		s.starts, s.firstStart = 0, now
	}
	s.starts++
	return s.starts <= cephStartLimit
}

// assignRanks admits the servers that have started, and gives a standby to each file system that has no server, as
// Ceph's monitors do.
func (ceph *cephCluster) assignRanks() {
	for _, server := range ceph.servers {
		if !server.joinsAt.IsZero() && !time.Now().Before(server.joinsAt) {
			server.isStopped, server.joinsAt = false, time.Time{}
		}
	}
	for _, name := range sortedKeys(ceph.fileSystems) {
		if ceph.fileSystems[name].isFailed || ceph.serverOf(name) != nil {
			continue
		}
		if next := cmp.Or(ceph.hotStandbyOf(name), ceph.serverOf("")); next != nil {
			next.serves, next.isHotStandby = name, false
		}
	}
	for _, name := range sortedKeys(ceph.fileSystems) {
		lacksHotStandby := ceph.fileSystems[name].wantsHotStandby && ceph.serverOf(name) != nil && ceph.hotStandbyOf(name) == nil
		if standby := ceph.serverOf(""); standby != nil && lacksHotStandby {
			standby.serves, standby.isHotStandby = name, true
		}
	}
}

func (ceph *cephCluster) hotStandbyOf(fileSystem string) *cephMDS {
	for _, server := range ceph.servers {
		if server.isHotStandby && server.serves == fileSystem {
			return server
		}
	}
	return nil
}

// serverOf returns the active server of a file system, or a standby for "". It returns nil if there is none.
func (ceph *cephCluster) serverOf(fileSystem string) *cephMDS {
	for _, name := range sortedKeys(ceph.servers) {
		if server := ceph.servers[name]; !server.isStopped && !server.isHotStandby && server.serves == fileSystem {
			return server
		}
	}
	return nil
}

// cephMDSList lists the servers of all nodes.
func cephMDSList(c *call) (any, error) {
	c.lab.ceph.assignRanks()
	list := []map[string]any{}
	for i, name := range sortedKeys(c.lab.ceph.servers) {
		server := c.lab.ceph.servers[name]
		out := map[string]any{"name": name, "host": server.node, "addr": server.node, "service": true, "direxists": true, "state": "stopped"}
		if !server.isStopped {
			out["addr"] = fmt.Sprintf("%s:%d/1", c.lab.nodes[server.node].ip, 6801+2*i)
			out["ceph_version"], out["ceph_version_short"] = cephVersion, strings.Fields(cephVersion)[2]
		}
		switch {
		case server.isStopped:
		case server.isHotStandby:
			out["state"], out["rank"], out["standby_replay"], out["fs_name"] = "up:standby-replay", 0, true, server.serves
		case server.serves == "":
			out["state"], out["rank"], out["standby_replay"] = "up:standby", -1, false
		default:
			out["state"], out["rank"], out["standby_replay"], out["fs_name"] = "up:active", 0, false, server.serves
		}
		list = append(list, out)
	}
	return list, nil
}

func cephMDSCreate(c *call) (any, error) {
	ceph, name := c.lab.ceph, c.params.str("name")
	if strings.ContainsAny(name[:1], "0123456789") {
		return nil, fail("ID of the MDS cannot start with a number!")
	}
	return c.startCephTask("cephcreatemds", "mds."+name, func(logger) error {
		if ceph.servers[name] != nil {
			return fail("MDS '%s' already referenced in ceph config, abort!", name)
		}
		ceph.servers[name] = &cephMDS{node: c.node, starts: 1, firstStart: c.lab.clock.Now()}
		ceph.assignRanks()
		return nil
	}), nil
}

// cephMDSDestroy does not check that the server exists, or that a file system can do without it. It deletes the key of
// another node's server too, which then cannot run.
func cephMDSDestroy(c *call) (any, error) {
	ceph, name := c.lab.ceph, c.params.str("name")
	return c.startCephTask("cephdestroymds", "mds."+name, func(logger) error {
		if server := ceph.servers[name]; server != nil && server.node != c.node {
			server.stop()
		} else {
			delete(ceph.servers, name)
		}
		ceph.assignRanks()
		return nil
	}), nil
}

// cephService returns the handler that starts or stops a service. The lab has only those of single metadata servers.
func cephService(kind string, stops bool) handler {
	return func(c *call) (any, error) {
		ceph, service := c.lab.ceph, c.params.str("service")
		name, isMDS := strings.CutPrefix(service, "mds.")
		if !isMDS {
			return nil, fail("the lab starts and stops only single metadata servers")
		}
		return c.startCephTask(kind, service, func(log logger) error {
			switch server := ceph.servers[name]; {
			case server == nil || server.node != c.node:
			case stops:
				server.stop()
			case !server.isStopped || !server.joinsAt.IsZero():
			case !server.countStart(c.lab.clock.Now()):
				return startLimitError("ceph-mds@"+name, log)
			default:
				server.joinsAt = time.Now().Add(c.lab.clock.scale(cephJoinTime))
			}
			ceph.assignRanks()
			return nil
		}), nil
	}
}

// startLimitError logs what systemd says about a unit that was started too often.
func startLimitError(unit string, log logger) error {
	log("Job for %s.service failed because start of the service was attempted too often.", unit)
	log(`See "systemctl status %s.service" and "journalctl -xeu %[1]s.service" for details.`, unit)
	log(`To force a start use "systemctl reset-failed %s.service"`, unit)
	log(`followed by "systemctl start %s.service" again.`, unit)
	return fail("command '/bin/systemctl start %s' failed: exit code 1", unit)
}
