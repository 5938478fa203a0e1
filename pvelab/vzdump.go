package pvelab

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

func (l *Lab) routeBackups() {
	l.handle("POST", "/nodes/{node}/vzdump", backUp)
	l.handle("GET", "/nodes/{node}/vzdump/extractconfig", backupConfig)
	l.handle("GET", "/nodes/{node}/vzdump/defaults", backupDefaults)
	l.handle("GET", "/cluster/backup-info/not-backed-up", notBackedUp)
}

// backup is a POST to a node's vzdump endpoint. PVE serializes the backups of a node, but the lab
// runs them concurrently.
type backup struct {
	c       *call
	vmids   []int
	storage string
	mode    string
	params  params
	keep    map[string]string
	failed  bool
}

// backupContent is the content of a backup: the guest's configuration, without snapshots and pending
// changes, and the included volumes by key.
type backupContent struct {
	kind     string
	conf     guestConfig
	volumes  map[string]savedVolume
	firewall *firewallConf
}

// savedVolume is a volume in a backup.
type savedVolume struct {
	size, filled                         int64
	storage, format, contentID, unpacked string
	contents                             VolumeContents
}

func backUp(c *call) (any, error) {
	b := &backup{
		c: c, params: maps.Clone(c.params), storage: orDefault(c.params.str("storage"), "local"), mode: orDefault(c.params.str("mode"), modeSnapshot),
	}
	if c.params.has("prune-backups") {
		if err := c.require("/storage/"+b.storage, "Datastore.Allocate"); err != nil {
			return nil, err
		}
	}
	included, err := b.includedGuests()
	if err != nil {
		return nil, err
	}
	for _, vmid := range included {
		// Guests on other nodes are skipped. Guests that do not exist fail visibly.
		if g := c.lab.guests[vmid]; g == nil || g.node == c.node {
			b.vmids = append(b.vmids, vmid)
		}
	}
	if len(b.vmids) == 0 && !b.params.boolean("all") {
		return statusOK, nil
	}
	slices.Sort(b.vmids)
	if err := c.require("/storage/"+b.storage, "Datastore.AllocateSpace"); err != nil {
		return nil, err
	}
	id := ""
	if len(b.vmids) == 1 {
		id = fmt.Sprint(b.vmids[0])
	}
	return c.lab.startTask(c, c.node, "vzdump", id, b.work), nil
}

// includedGuests returns the guests of the cluster that the parameters select.
func (b *backup) includedGuests() (vmids []int, _ error) {
	given, lab := b.params, b.c.lab
	for _, name := range words("all exclude pool") {
		if given.str("vmid") != "" && given.str(name) != "" && given.str(name) != "0" {
			return nil, badParams(map[string]string{name: "option conflicts with option 'vmid'"})
		}
	}
	if given.has("exclude") && !given.has("pool") {
		given["all"] = "1"
	}
	switch {
	case given.has("pool"):
		pool := lab.pools[given.str("pool")]
		if pool == nil {
			return nil, fail("pool '%s' does not exist", given.str("pool"))
		}
		return sortedKeys(pool.vms), nil
	case given.boolean("all"): // It skips the guests that the caller may not back up.
		return slices.DeleteFunc(sortedKeys(lab.guests), func(vmid int) bool {
			return slices.Contains(given.list("exclude"), fmt.Sprint(vmid)) || !b.c.can(guestPath(vmid), "VM.Backup")
		}), nil
	case len(given.list("vmid")) == 0:
		return nil, badParams(map[string]string{"vmid": "property is missing"})
	}
	for _, vmid := range given.list("vmid") {
		vmids = append(vmids, number(vmid))
	}
	return vmids, nil
}

// backupOptions are the options in the first log line, which PVE prints in random order.
var backupOptions = words("all exclude pool compress mode storage remove notes-template protected prune-backups")

func (b *backup) commandLine() string {
	var line strings.Builder
	line.WriteString(strings.Join(append(words("vzdump"), b.params.list("vmid")...), " "))
	for _, name := range backupOptions {
		if !b.params.has(name) {
			continue
		}
		value := b.params.str(name)
		if strings.ContainsAny(value, " {}") {
			value = "'" + value + "'"
		}
		line.WriteString(" --" + name + " " + value)
	}
	return line.String() + " --node " + b.c.node
}

func (b *backup) work(t *task) error {
	if err := t.step(b.begin); err != nil {
		return err
	}
	t.logf("INFO: starting new backup job: %s", b.commandLine())
	for _, vmid := range b.vmids {
		if err := t.step(func() error { return b.c.require(guestPath(vmid), "VM.Backup") }); err != nil {
			return fmt.Errorf("403 %w", err)
		}
	}
	for _, vmid := range b.vmids {
		err := b.guest(t, vmid)
		if errors.Is(err, errTaskLost) {
			return err
		}
		if err != nil {
			b.failed = true
			t.logf("ERROR: Backup of VM %d failed - %s", vmid, interrupted(err))
			t.logf("INFO: Failed at %s", t.lab.clock.Now().UTC().Format(time.DateTime))
		}
		if errors.Is(err, errInterrupted) {
			break
		}
	}
	if b.failed {
		t.logf("INFO: Backup job finished with errors")
		return errors.New("job errors")
	}
	t.logf("INFO: Backup job finished successfully")
	return nil
}

// begin looks up the storage and the retention settings, which default to the storage's.
func (b *backup) begin() error {
	s, err := b.c.lab.storage(b.c.node, b.storage)
	if err != nil && s != nil {
		return fail("could not activate storage '%s': %s", b.storage, err)
	}
	if err != nil {
		return fail("could not get storage information for '%s': %s", b.storage, err)
	}
	if !s.allows("backup") {
		return fail("could not get storage information for '%s': can't use storage '%s' for backups - wrong content type", b.storage, b.storage)
	}
	b.keep = parsePairs(orDefault(b.params.str("prune-backups"), s.config["prune-backups"]))
	return nil
}

// archive reads the guest and stores the backup. A file appears once it is complete. A Proxmox
// Backup Server lists the backup from the start, and removes it on failure.
func (b *guestBackup) archive() error {
	t, g := b.t, b.g
	var held *backupContent
	var listed *volume
	began := t.lab.clock.Now()
	file := fmt.Sprintf("vzdump-%s-%d-%s.%s", g.kind, g.vmid, began.UTC().Format("2006_01_02-15_04_05"), b.extension(g.kind))
	err := t.step(func() error {
		held = t.lab.save(g)
		s, err := t.lab.storage(b.c.node, b.storage)
		if err != nil {
			return err
		}
		if s.kind != kindPBS {
			t.logf("INFO: creating vzdump archive '%s/dump/%s'", s.path, file)
			return nil
		}
		if listed, err = s.beginOnPBS(g, began); err == nil {
			t.logf("INFO: creating Proxmox Backup Server archive '%s'", listed.file)
		}
		return err
	})
	if err == nil {
		err = b.read(held.size())
	}
	if err == nil {
		err = t.step(func() error { return b.keepArchive(held, file, listed) })
	}
	if err != nil && listed != nil {
		t.lab.locked(func() { delete(listed.storage.at(b.c.node), listed.volid) })
	}
	return err
}

func (b *guestBackup) read(size int64) error {
	if b.g.kind == kindQemu {
		if err := b.beginJob(); err != nil {
			return err
		}
	}
	if err := b.reach(BackupCopying); err != nil {
		return err
	}
	return b.copy(b.t, b.g.kind, size)
}

// copy simulates the time needed to read the volumes. For a VM, it logs QEMU's progress.
func (b *backup) copy(t *task, kind string, size int64) error {
	if kind == kindLXC {
		err := t.sleep(copyTime(size))
		t.logf("INFO: Total bytes written: %d (%s, 240MiB/s)", size/100, guestconf.FormatSize(size/100))
		return err
	}
	const steps = 4
	for i := range steps {
		if err := t.sleep(copyTime(size) / steps); err != nil {
			return err
		}
		t.logf("INFO: %3d%% (%.1f GiB of %.1f GiB) in %ds, read: 400.0 MiB/s, write: 100.0 MiB/s",
			(i+1)*100/steps, float64(size)*float64(i+1)/steps/gib, float64(size)/gib, i+1)
	}
	return nil
}

// keepArchive stores the finished backup and removes older ones. v is the backup that a Proxmox
// Backup Server already lists, or nil for a file.
func (b *guestBackup) keepArchive(held *backupContent, file string, v *volume) error {
	t, g := b.t, b.g
	s, err := t.lab.storage(b.c.node, b.storage)
	if err != nil {
		return err
	}
	if v == nil {
		size := held.size()/100 + 1
		if strings.HasSuffix(file, ".tar") { // tar fills its last record of 20 blocks.
			size += 10240 - size%10240
		}
		if v, err = s.addFile(b.c.node, "backup/"+file, size); err != nil {
			return err
		}
		t.logf("INFO: archive file size: %dMB", v.size>>20)
	} else {
		v.size = held.size() + int64(len(held.file()))
	}
	v.saved = held
	if template := b.params.str("notes-template"); template != "" {
		t.logf("INFO: adding notes to backup")
		v.notes = t.lab.notesOf(g, template)
	}
	if b.params.boolean("protected") {
		t.logf("INFO: marking backup as protected")
		v.protected = true
	}
	if !b.params.has("remove") || b.params.boolean("remove") {
		b.prune(t, g)
	}
	return nil
}

// notesOf expands a notes template.
func (l *Lab) notesOf(g *guest, template string) string {
	name := orDefault(g.conf["name"], fmt.Sprintf("VM %d", g.vmid))
	if g.kind == kindLXC {
		name = g.ctName()
	}
	return strings.NewReplacer(`\n`, "\n", `\\`, `\`, "{{guestname}}", name, "{{node}}", g.node, "{{vmid}}", fmt.Sprint(g.vmid),
		"{{uid}}", parsePairs(g.conf["meta"])["uid"], "{{cluster}}", orDefault(l.clusterName, "standalone node")).Replace(template)
}

func (b *backup) extension(kind string) string {
	format := map[string]string{kindQemu: "vma", kindLXC: "tar"}[kind]
	switch b.params.str("compress") {
	case "zstd":
		return format + ".zst"
	case "gzip":
		return format + ".gz"
	case "lzo", "1":
		return format + ".lzo"
	}
	return format
}
