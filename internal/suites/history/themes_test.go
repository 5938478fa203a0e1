package history

// theme is a choice of features, acts and chances that have to meet for a guard to fire. Drawn one by
// one they would hardly ever do so. The steps of such a history are as random as any.
type theme struct {
	// guests has the addresses that each guest may have.
	guests [][]string
	// with has the values that the guests begin with, by path.
	with        object
	edits       []func(*editor) []edit
	acts        []string
	storages    []string
	troubles    []troubleKind
	createFirst bool
	chances
}

var (
	oneVM        = [][]string{{"proxmox_vm.a"}}
	oneContainer = [][]string{{"proxmox_container.c"}}
	oneGuest     = [][]string{{"proxmox_vm.a", "proxmox_container.c"}}

	snapshotStorages = []string{"local-lvm", "local-zfs", "ceph", "local-btrfs", "local-dir"}
)

func edits(all ...func(*editor) []edit) []func(*editor) []edit { return all }

var themes = []theme{
	{ // New systems do not become ready.
		guests: oneVM, with: object{"wait_for": "agent", "power": "running", "reinstall.trigger": "first"},
		edits: edits(reinstall, reinstall, reinstall, power, readiness, onBoot), silence: 0.6,
	},
	{ // A volume with snapshots is detached, and deleted.
		guests: oneVM, edits: edits(heldVolume), acts: []string{"snapshot"}, storages: snapshotStorages,
		drift: 0.5, replace: 0.1,
	},
	{ // A volume with snapshots outlives its VM.
		guests: oneVM, edits: edits(heldVolume, snapshot, notes, notes), acts: []string{"delete"}, storages: []string{"local-dir"},
		with: object{"disks.scsi0.format": "qcow2"}, drift: 0.3, replace: 0.1,
	},
	{ // Slots get other disks.
		guests: oneGuest, with: object{"power": "stopped", "on_destroy.unknown_disks": "destroy"}, edits: edits(disks),
		acts:  []string{"replace a disk", "replace a disk", "add a disk", "swap"},
		drift: 0.4, replace: 0.3, meddle: 0.3,
	},
	{ // Guests use each other's volumes.
		guests: oneVM, edits: edits(disks), acts: []string{"lend a disk", "borrow a disk", "leave a volume"},
		drift: 0.4, replace: 0.2,
	},
	{ // A container is started and stopped while it moves.
		guests: oneContainer, with: object{"reboot": "auto"}, edits: edits(placement, systemDisk), acts: []string{"start", "stop"},
		drift: 0.5,
	},
	{ // A group rolls.
		guests: [][]string{oneGuest[0], {"proxmox_vm.b", "proxmox_container.d"}},
		with:   object{"power": "running", "rolling_update": object{"group": "web", "ready_url": readyURL}},
		edits:  edits(rollout, rollout, tags), acts: []string{"stop", "start", "tag"}, drift: 0.2, meddle: 0.3,
	},
	{ // Disks with pending options change.
		guests: oneVM, with: object{"power": "running", "reboot": "never", "disks.scsi0": nil}, edits: edits(diskOptions, systemDisk),
		acts: []string{"set an option"}, drift: 0.2, danger: 0.25,
	},
	{ // Reinstalls with other changes fail.
		guests: oneGuest, with: object{"reinstall.trigger": "first"}, edits: edits(reinstall, reinstall, disks, nics, onBoot),
		danger: 0.35,
	},
	{ // Operators change the same settings, or take the guest's place.
		guests: oneGuest, with: object{"tags": []any{"one"}}, edits: edits(tags, tags, nics, sizing), acts: []string{"tag", "tag", "add a NIC", "take the VMID"},
		drift: 0.25, meddle: 0.7,
	},
}

// rareThemes need few histories. Their keys are odd remainders of the seed by rarePeriod.
var rareThemes = map[uint64]theme{
	1: { // Guests are replaced with create_before_destroy, by successors that may not work.
		guests: [][]string{oneVM[0], {"proxmox_container.d"}}, createFirst: true,
		with:  object{"power": "running", "vmid": nil},
		edits: edits(successorChecks, successorChecks, notes), chances: chances{silence: 0.4, replace: 0.6, danger: 0.15},
	},
	3: { // The network devices of a group change.
		guests: [][]string{oneGuest[0], {"proxmox_vm.b", "proxmox_container.d"}},
		with:   object{"power": "running", "network.net1.bridge": "vmbr0", "rolling_update": object{"group": "web", "ready_url": readyURL}},
		edits:  edits(rewiring, rewiring, nics), acts: []string{"stop", "start"}, chances: chances{drift: 0.15, danger: 0.15},
	},
	5: { // The names of a reinstall's old disks come back, and so does its record.
		guests: oneVM, with: object{"wait_for": "agent", "power": "running", "reinstall.trigger": "first"},
		edits: edits(reinstall, reinstall, disks), acts: []string{"replace unused", "replace unused", "restore in place", "restore in place", "add a twin"},
		chances: chances{silence: 0.6, drift: 0.55},
	},
	7: { // The names and slots of volumes come back whose deletion has failed, or was not seen.
		guests: oneGuest, with: object{"power": "stopped"}, edits: edits(destroyedDisk), acts: []string{"replace unused", "add a twin"},
		troubles: []troubleKind{taskHangs, outage, freeLocked}, chances: chances{drift: 0.55, danger: 0.45},
	},
	9: { // Lines of a running container are set, changed and deleted while their changes are pending.
		guests: oneContainer, with: object{"power": "running", "reboot": "never", "network.net1": object{"bridge": "vmbr0", "ipv4": object{"method": "dhcp"}}},
		edits: edits(pendingLine, pendingLine, pendingLine, pendingMount, pendingMount, rewiring, rebootMode), acts: []string{"stop", "start"},
		chances: chances{drift: 0.1, danger: 0.2},
	},
	11: { // Guests with data get new sources and backups, while tasks fail and the provider is killed.
		guests: oneGuest, edits: edits(newSource, restoreFrom, restoreFrom, disks), acts: []string{"back up"},
		chances: chances{drift: 0.6, danger: 0.4, meddle: 0.1},
	},
	13: { // Restores are interrupted, repeated and withdrawn.
		guests: oneGuest, edits: edits(restoreFrom, restoreFrom, restoreFrom, disks), acts: []string{"back up"},
		chances: chances{drift: 0.6, danger: 0.6},
	},
}

// destroyedDisk adds a disk or mount point that is deleted on removal, or removes it.
func destroyedDisk(e *editor) []edit {
	path, disk := "disks.scsi1", object{"size_gib": 1, "on_removal": "destroy"}
	if typeOf(e.address) == containerType {
		path, disk["path"], disk["backup"] = "mount_points.mp0", "/mp0", true
	}
	if get(e.block, path) != nil {
		return e.set(path, nil)
	}
	return e.set(path, disk)
}

// pendingLine sets, changes or deletes a setting that a running container gets only at its next start.
func pendingLine(e *editor) []edit {
	lines := map[string][]any{"console.tty_count": {1.0, 3.0}, "dns.domain": {"a.test", "b.test"}, "features.nesting": {true, false}}
	path := pick(e.generator, keys(lines)...)
	if e.has(path) && e.chance(0.6) {
		return e.set(path, nil)
	}
	return e.change(path, lines[path]...)
}

// pendingMount adds a mount point, changes its path, or removes it.
func pendingMount(e *editor) []edit {
	const path = "mount_points.mp0"
	switch {
	case !e.has(path):
		return e.newDisk("mount_points.", "mp0")
	case e.chance(0.5):
		return e.change(path+".path", "/mp0", "/other")
	}
	return e.set(path, nil)
}

func rebootMode(e *editor) []edit { return e.change("reboot", "never", "auto") }

const rarePeriod = 28

func themeValues(e *editor) (all []edit) {
	for _, path := range keys(e.with) {
		all = append(all, e.set(path, e.with[path])...)
	}
	return all
}

// follow makes the generator draw from a theme.
func (g *generator) follow(t theme, h *history) {
	g.with, g.acts, g.chances, h.CreateFirst = t.with, t.acts, t.chances, t.createFirst
	for _, addresses := range t.guests {
		g.guests = append(g.guests, pick(g, addresses...))
	}
	for _, edit := range t.edits {
		g.features = append(g.features, feature{edit: edit})
	}
	if t.troubles != nil {
		g.troubles = t.troubles
	}
	if t.storages != nil {
		h.Storage = pick(g, t.storages...)
	}
}
