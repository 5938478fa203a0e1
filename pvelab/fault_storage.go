package pvelab

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// HangStorage makes a storage take too long to report its status and content, like LVM under load or
// a stale NFS mount. Passing false restores it.
//
// PVE reads the status of all of a node's storages for each request, so the node's list of storages
// and the status of every storage fail with status 596 after 30 seconds, unless their content filter
// excludes this one. Tasks still work.
func (f *Faults) HangStorage(id string, hangs bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hanging[id] = hangs
}

// MissingPool removes what storages are built on from all nodes, or restores it. The name is that of
// a volume group, a thin pool ("pve/data"), a ZFS dataset, a Ceph pool or a namespace ("rbd/ns"). A
// path names a directory that is not on Btrfs. By default, every name exists.
func (f *Faults) MissingPool(name string, missing bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.missing[name] = missing
}

// StopRemovals makes the removal of an RBD storage's images stop halfway, as if its task was stopped.
// Such an image stays, and fails every listing of the storage. Passing false finishes the removals,
// as "rbd rm" does. It fails if there is no such RBD storage.
func (f *Faults) StopRemovals(id string, stop bool) (err error) {
	f.lab.locked(func() {
		s := f.lab.storages[id]
		if s == nil || s.kind != typeRBD {
			err = fmt.Errorf("there is no RBD storage %q", id)
			return
		}
		if s.stopsRemovals = stop; stop {
			return
		}
		for _, volid := range s.halfRemoved {
			delete(s.at(""), volid)
		}
		s.halfRemoved = nil
	})
	return err
}

func (l *Lab) storageHangs(id string) bool {
	l.faults.mu.Lock()
	defer l.faults.mu.Unlock()
	return l.faults.hanging[id]
}

// poolMissing reports whether [Faults.MissingPool] has removed a name or one of its parents.
func (l *Lab) poolMissing(name string) bool {
	l.faults.mu.Lock()
	defer l.faults.mu.Unlock()
	for gone, missing := range l.faults.missing {
		if missing && strings.HasPrefix(name+"/", gone+"/") {
			return true
		}
	}
	return false
}

// errProxyTimeout is pveproxy's response when the daemon behind it takes more than 30 seconds.
func errProxyTimeout() error {
	return &apiError{status: statusTimeout, text: "Connection timed out", bare: true, delay: 30 * time.Second}
}

// checkStatusHangs fails a request for the status of storages if one that PVE reads for it hangs.
func (c *call) checkStatusHangs() error {
	for _, s := range c.lab.storages {
		if s.enabled(c.node) && s.hasWantedContent(c) && c.lab.storageHangs(s.id) {
			return errProxyTimeout()
		}
	}
	return nil
}

// checkPool returns the error of activating a storage whose thin pool or Btrfs file system is
// missing. The other types are activated without a check.
func (l *Lab) checkPool(kind string, config map[string]string) error {
	switch pool := config["vgname"] + "/" + config["thinpool"]; {
	case kind == typeThin && l.poolMissing(pool):
		return fail("no such logical volume %s", pool)
	case kind == typeBtrfs && l.poolMissing(config["path"]):
		return fail("'%s' is not a btrfs file system", config["path"])
	}
	return nil
}

// keyringRE matches a Ceph keyring with a key.
var keyringRE = regexp.MustCompile(`\[\S+\]\s*key\s*=\s*\S+==`)

// toolError returns the error of LVM, ZFS or RBD if the storage is activated but unusable.
func (s *storage) toolError() error {
	l, pool := s.lab, s.config["pool"]
	away := l.storageAway(s.id)
	switch {
	case s.isLVM() && (away || l.poolMissing(s.config["vgname"])):
		return fail("no such volume group '%s'", s.config["vgname"])
	case s.kind == typeZFS && (away || l.poolMissing(pool)):
		return fail("zfs error: cannot open '%s': dataset does not exist", pool)
	case s.kind != typeRBD:
		return nil
	case s.badKeyring:
		return fail("Not a proper rbd authentication file: /etc/pve/priv/ceph/%s.keyring", s.id)
	case away:
		return fail("rbd error: 'storage-%s'-locked command timed out - aborting", s.id)
	case l.poolMissing(orDefault(pool, "rbd") + "/" + s.config["namespace"]):
		return errRBDList()
	}
	return nil
}

func errRBDList() error {
	return fail("rbd error: rbd: listing images failed: (2) No such file or directory")
}

// active reports whether the storage reports a size. Ceph reports that of the pool, even if the
// storage's namespace is missing.
func (s *storage) active() bool {
	if s.kind == typeRBD {
		return !s.badKeyring && !s.lab.storageAway(s.id) && !s.lab.poolMissing(orDefault(s.config["pool"], "rbd"))
	}
	return s.activate() == nil && s.toolError() == nil
}

// listable returns the error of listing the storage's volumes. A missing volume group has none.
func (s *storage) listable() (hasVolumes bool, err error) {
	if s.lab.storageHangs(s.id) || s.kind == typeRBD && s.lab.storageAway(s.id) {
		return false, errProxyTimeout()
	}
	if len(s.halfRemoved) > 0 {
		return false, errRBDList()
	}
	if err = s.toolError(); s.isLVM() {
		return err == nil, nil
	}
	return err == nil, err
}
