package pvelab

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// periods lists the retention options in PVE's order, each with the time layout that identifies its
// period.
var periods = []struct{ option, layout string }{
	{"keep-last", "2006-01-02 15:04:05"}, {"keep-hourly", "2006-01-02 15"}, {"keep-daily", "2006-01-02"}, {"keep-weekly", ""}, {"keep-monthly", "2006-01"}, {"keep-yearly", "2006"},
}

// backupsOf returns a guest's backups on the storage, newest first.
func (b *backup) backupsOf(g *guest) []*volume {
	var list []*volume
	for _, v := range b.c.lab.storages[b.storage].at(b.c.node) {
		if v.content == "backup" && v.vmid == g.vmid && v.subtype() == g.kind {
			list = append(list, v)
		}
	}
	slices.SortFunc(list, func(x, y *volume) int { return strings.Compare(y.file, x.file) })
	return list
}

// limit returns the maximum number of backups to keep, or 0 for no limit.
func (b *backup) limit() (n int) {
	if b.keep["keep-all"] == "1" {
		return 0
	}
	for _, period := range periods {
		n += number(b.keep[period.option])
	}
	return n
}

// overLimit rejects a new backup if the retention limit is reached and pruning is disabled, or if it is
// one protected backup too many.
func (b *backup) overLimit(g *guest) error {
	if b.params.boolean("protected") {
		return b.c.checkProtectedLimit(b.c.lab.storages[b.storage], g.vmid, g.kind)
	}
	limit, count := b.limit(), 0
	for _, v := range b.backupsOf(g) {
		if !v.protected {
			count++
		}
	}
	if limit == 0 || !b.params.has("remove") || b.params.boolean("remove") || count < limit {
		return nil
	}
	return fail("There is a max backup limit of %d enforced by the target storage or the vzdump parameters. Either increase the limit or delete old backups.", limit)
}

// checkProtectedLimit fails if a guest may have no further protected backup on a storage. Without
// max-protected-backups, only a caller who lacks Datastore.Allocate has a limit.
func (c *call) checkProtectedLimit(s *storage, vmid int, kind string) error {
	const unprivilegedLimit = 5
	limit, count := -1, 0
	if configured := s.config["max-protected-backups"]; configured != "" {
		limit = number(configured)
	} else if !c.can("/storage/"+s.id, "Datastore.Allocate") {
		limit = unprivilegedLimit
	}
	for _, v := range s.at(c.node) {
		if v.protected && v.vmid == vmid && v.subtype() == kind {
			count++
		}
	}
	if limit < 0 || count < limit {
		return nil
	}
	return fail("The number of protected backups per guest is limited to %d on storage '%s'", limit, s.id)
}

// RenameBackup gives a backup's file another name, as an operator does to keep it from being pruned. The
// backup is then listed with the time of the renaming.
func (l *Lab) RenameBackup(node, volid, file string) error { return l.RenameFile(node, volid, file) }

// RenameFile renames a backup, ISO image or other file in its directory, as in a node's shell. Unlike
// an upload, that can give it any name. Each byte of the name is listed as one character.
func (l *Lab) RenameFile(node, volid, file string) (err error) {
	l.locked(func() {
		var v *volume
		if v, err = l.volume(node, volid); err != nil {
			return
		}
		var name volumeName
		if name, err = v.storage.parse(v.content + "/" + asBytes(file)); err != nil {
			return
		}
		delete(v.storage.at(node), volid)
		v.volumeName, v.volid, v.ctime, v.renamed = name, v.storage.id+":"+name.name, l.clock.Now().Unix(), true
		v.storage.at(node)[v.volid] = v
	})
	return err
}

// prune removes the backups that retention does not keep.
func (b *backup) prune(t *task, g *guest) {
	if b.limit() == 0 {
		return
	}
	var kept []string
	for _, name := range sortedKeys(b.keep) {
		kept = append(kept, name+"="+b.keep[name])
	}
	t.logf("INFO: prune older backups with retention: %s", strings.Join(kept, ", "))
	list := slices.DeleteFunc(b.backupsOf(g), func(v *volume) bool { return v.renamed })
	stays, pruned := b.retained(list), 0
	for _, v := range list {
		if stays[v] || v.protected {
			continue
		}
		t.logf("INFO: removing backup '%s'", v.volid)
		delete(b.c.lab.storages[b.storage].at(b.c.node), v.volid)
		pruned++
	}
	more := ""
	if pruned > 0 {
		more = " not covered by keep-retention policy"
	}
	t.logf("INFO: pruned %d backup(s)%s", pruned, more)
}

// retained reports which of a guest's backups, newest first, retention keeps.
func (b *backup) retained(list []*volume) map[*volume]bool {
	stays := map[*volume]bool{}
	for _, period := range periods {
		keepOf(list, stays, number(b.keep[period.option]), period.layout)
	}
	return stays
}

// keepOf keeps the newest backup in each of count periods. A period that already has a kept backup
// does not count. The other backups of a counted period go, whatever a later option would keep.
func keepOf(list []*volume, stays map[*volume]bool, count int, layout string) {
	name := func(v *volume) string {
		at := time.Unix(v.ctime, 0).UTC()
		if layout != "" {
			return at.Format(layout)
		}
		year, week := at.ISOWeek()
		return strconv.Itoa(year) + "/" + strconv.Itoa(week)
	}
	covered, counted := map[string]bool{}, map[string]bool{}
	for v, kept := range stays {
		covered[name(v)] = covered[name(v)] || kept
	}
	for _, v := range list {
		_, decided := stays[v]
		if at := name(v); !v.protected && !decided && !covered[at] && (counted[at] || len(counted) < count) {
			stays[v], counted[at] = !counted[at], true
		}
	}
}

// backupDefaults returns the defaults of a node with an empty vzdump.conf, for backups to a storage.
func backupDefaults(c *call) (any, error) {
	id := orDefault(c.params.str("storage"), "local")
	if err := c.requireAny("/storage/"+id, "Datastore.Audit", "Datastore.AllocateSpace"); err != nil {
		return nil, err
	}
	s, err := c.lab.storageConfig(id)
	if err != nil {
		return nil, err
	}
	if !s.allows("backup") {
		return nil, fail("can't use storage '%s' for backups - wrong content type", id)
	}
	defaults := map[string]any{
		"storage": id, "mode": "snapshot", "compress": "0", "remove": 1, "prune-backups": orDefault(s.config["prune-backups"], "keep-all=1"),
		"all": 0, "bwlimit": 0, "ionice": 7, "lockwait": 180, "pigz": 0, "quiet": 0, "stdexcludes": 1, "stop": 0, "stopwait": 10, "zstd": 1,
		"mailnotification": "always", "notification-mode": "auto",
		"fleecing": map[string]int{"enabled": 0}, "performance": map[string]int{"max-workers": 16, "pbs-entries-max": 1 << 20},
	}
	if path := s.config["path"]; path != "" {
		defaults["dumpdir"] = path + "/dump"
	}
	if c.lab.opts.Version == "8.4" {
		defaults["notification-policy"] = "always"
	}
	return defaults, nil
}
