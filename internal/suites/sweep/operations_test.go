package sweep

import (
	"maps"
	"slices"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

type o = protocol.Object

// edits has values by their paths, which are written as in ignore_changes.
type edits = o

const omitted = protocol.Omitted

// operation is an edit that takes several steps. The sweep finds those steps by itself.
type operation struct {
	name string
	// from turns the kind's configuration into the one with which the guest is created, and to that into the edited one.
	from, to edits
	// earlier is applied between the creation and the operation. A revert returns to it.
	earlier edits
	// creates and destroys mean that there is no guest before the operation, or none after it.
	creates, destroys bool
	// lasting are the edits of to that cannot be undone, so that a revert keeps them.
	lasting edits
	// deletes has the slots whose contents the edit gives up.
	deletes []string
	// replaces has the slots that a reinstall or a restore in place gives other contents.
	replaces []string
	// hasFirewall gives the guest a firewall that Terraform does not manage.
	hasFirewall bool
	// breaks is set if the guest does not work with the edit, so that no apply of it may succeed.
	breaks bool
	// trouble is a state of the lab during the first apply, which may therefore fail. It returns what ends the state.
	trouble func(*world) (end func())
	// only limits the operation to one kind of guest, and withoutHA to the guests that begin without HA.
	only      *kind
	withoutHA bool
}

// operations returns the table of operations, in the words of one kind of guest.
func operations(t *testing.T, k *kind) []operation {
	var (
		disk, newDisk = k.disk(k.dataSlot), k.disk(k.newSlot)
		adds          = edits{newDisk: k.volume(k.newSlot).With(t, "size_gib", 2)}
		removes       = edits{disk: omitted}
		disposable    = edits{disk + ".on_removal": "destroy"}
		grows         = edits{disk + ".size_gib": 5}
		forced        = edits{"stop.force": true} // HA forces each shutdown in the end.
		movesSystem   = edits{"disks.virtio0": o{"moved_from": k.systemSlot}}
		movesData     = edits{disk: omitted, "disks.virtio1": k.volume(k.dataSlot).With(t, "moved_from", k.dataSlot)}
		local         = edits{k.storage: "local-zfs", disk + ".storage": "local-zfs"}
		replicated    = and(local, edits{"replication.pve3": o{}})
		options       = edits{"on_boot": true, "description": "notes", "network.net0.mtu": 1400, "network.net1.bridge": "vmbr1", "cpu.units": 50}
		waits         = edits{"wait_for": k.waitFor}
		seeded        = func(host string) edits {
			return edits{"seed": o{"storage": "seeds", "user_data": "#cloud-config\nhostname: " + host + "\n"}}
		}
		eager = edits{"reboot": "auto-cloud-init"}

		system, backedUp = []string{k.systemSlot}, []string{k.systemSlot, k.dataSlot}
		reinstallable    = and(waits, edits{"reinstall": o{}})
		rollsBack        = and(waits, edits{"reinstall": o{"rollback": true}})
		reinstalls       = edits{"template": k.newTemplate}
		hasExcluded      = and(waits, edits{newDisk: k.volume(k.newSlot).With(t, "backup", false)})
		restores         = k.restores()
		setting          = edits{"on_boot": true, "network.net0.mtu": 1400}
	)
	return []operation{
		{name: "creation", creates: true, from: and(waits, edits{"pool": "terraform", disk + ".backup": true})},
		{name: "creation with a seed", only: vm, creates: true, from: seeded("one")},
		{name: "creation with replication", creates: true, from: replicated},
		{name: "creation from a local template", only: vm, withoutHA: true, creates: true, from: and(local, edits{"template": 9001})},
		{name: "destroy", destroys: true, from: edits{"power": "running"}},
		{name: "destroy with a seed", only: vm, destroys: true, from: and(seeded("one"), edits{"power": "running"})},
		{name: "destroy with replication", destroys: true, from: and(replicated, edits{"power": "running"})},

		{name: "restart", from: waits, to: k.restarts},
		{name: "restart in a group", from: and(waits, edits{"rolling_update.group": "web"}), to: k.restarts},
		{name: "late shutdown", to: k.restarts, trouble: slowShutdown},
		{name: "stop", from: edits{"power": "running", "stop.force": true}, to: and(k.restarts, edits{"power": "stopped"})},
		{name: "start", from: edits{"power": "stopped", "stop.force": true}, to: and(k.restarts, adds, edits{"power": "running", newDisk + ".on_removal": "destroy"})},
		{name: "added settings", to: and(k.restarts, options)},
		{name: "removed settings", from: options, to: and(k.restarts, without(options), edits{"network.net1": omitted})},
		{name: "pool and tags", from: edits{"pool": "terraform", "tags": []any{"one"}}, to: edits{"pool": "other", "tags": []any{"two"}, "protection": true}},
		{name: "added HA", withoutHA: true, to: and(k.restarts, edits{"ha": o{}})},
		{name: "removed HA", withoutHA: true, from: edits{"ha": o{}}, to: and(k.restarts, edits{"ha": omitted})},
		{name: "added replication", from: local, to: and(k.restarts, edits{"replication.pve3": o{}})},
		{name: "changed services", withoutHA: true, from: and(replicated, edits{"ha": o{}}), to: edits{"ha.max_restart": 3, "replication": o{"pve1": o{"schedule": "*/5"}}}},

		{name: "added disk", to: and(k.restarts, adds)},
		{name: "detached disk", to: and(k.restarts, removes)},
		{name: "deleted disk", from: disposable, to: and(k.restarts, removes), deletes: []string{k.dataSlot}},
		{name: "grown disk", to: and(k.restarts, grows), lasting: grows},
		{name: "disk move", to: edits{disk + ".storage": "other"}},
		{name: "disk move of a stopped guest", withoutHA: true, from: edits{"power": "stopped"}, to: edits{disk + ".storage": "other"}},
		{name: "slot move", only: vm, from: and(disposable, forced), to: and(k.restarts, movesData)},
		{name: "slot move of an inherited disk", only: vm, from: and(waits, forced), to: movesSystem},
		{name: "slot move back", only: vm, withoutHA: true, from: movesSystem, to: edits{"disks.virtio0": omitted, "disks.scsi0": o{}}},
		{name: "slot move of a stopped VM", only: vm, withoutHA: true, from: edits{"power": "stopped"}, to: and(movesData, edits{"disks.virtio1.storage": "other"})},
		{name: "slot move to another storage", only: vm, withoutHA: true, to: and(movesData, edits{"disks.virtio1.storage": "other"})},
		{name: "creation with a slot move", only: vm, withoutHA: true, creates: true, from: movesSystem},
		{name: "rollback of a slot move", only: vm, breaks: true, from: forced, to: and(k.failsToStart, movesSystem, movesData)},
		{name: "migration", to: and(k.restarts, edits{"node": "pve3"})},
		{name: "migration of local disks", from: local, to: edits{"node": "pve3"}},

		{name: "added seed", only: vm, from: eager, to: seeded("two")},
		{name: "changed seed", only: vm, from: and(eager, seeded("one")), to: seeded("two")},
		{name: "removed seed", only: vm, from: and(eager, seeded("one")), to: and(k.restarts, edits{"seed": omitted})},
		{name: "changed cloud-init", only: vm, from: and(eager, edits{"cloud_init.user": "one"}), to: edits{"cloud_init.user": "two"}},

		{name: "rollback", breaks: true, to: and(k.failsToStart, options)},
		{name: "rollback of disks", breaks: true, from: disposable, to: and(k.failsToStart, adds, removes)},
		{name: "rollback of a pending removal", breaks: true, from: and(k.pending, edits{"reboot": "never"}), earlier: without(k.pending), to: and(k.failsToStart, edits{"reboot": "auto"}), lasting: edits{"reboot": "auto"}},
		{name: "rollback of a seed", only: vm, breaks: true, from: and(waits, eager, seeded("one")), to: seeded(crashingHost)},
		{name: "rollback after a wait", only: vm, breaks: true, from: and(waits, findsDisk, edits{"on_wait_timeout": "rollback"}), to: findsNoDisk},
		{name: "failed wait", only: vm, breaks: true, from: and(waits, findsDisk), to: findsNoDisk},

		{name: "reinstall", hasFirewall: true, from: reinstallable, to: reinstalls, replaces: system},
		{name: "reinstall with a setting", withoutHA: true, from: reinstallable, to: and(reinstalls, setting), replaces: system},
		{name: "reinstall of a broken system", only: vm, breaks: true, from: rollsBack, to: edits{"template": brokenTemplate}, replaces: system},
		{name: "reinstall with a bad setting", only: vm, breaks: true, from: rollsBack, to: and(reinstalls, k.failsToStart), replaces: system},
		{name: "restore", hasFirewall: true, from: hasExcluded, to: restores, replaces: backedUp},
		{name: "restore after a slot move", only: vm, withoutHA: true, earlier: movesData, to: restores, replaces: []string{k.systemSlot, "virtio1"}},
		{name: "restore with a setting", withoutHA: true, from: waits, to: and(restores, setting), replaces: backedUp},
	}
}

var findsDisk, findsNoDisk = edits{"boot_order": []any{"scsi0"}}, edits{"boot_order": []any{"net0"}}

func slowShutdown(w *world) (end func()) {
	const takes = 4 * time.Minute
	w.Faults().SlowShutdown(vmid, takes)
	return func() {
		w.Faults().SlowShutdown(vmid, 0)
		time.Sleep(takes)
	}
}

// kind has what differs between a VM and a container.
type kind struct {
	name   string
	config o
	// disks is the attribute with the data disks, and storage the path of the system's storage.
	disks, storage string
	// dataSlot has a disk from the beginning, and newSlot is free.
	systemSlot, dataSlot, newSlot string
	waitFor                       string
	// newTemplate has another system than the configured one.
	newTemplate any
	// backup is what a restore's guest was right after its creation.
	backup string
	// restarts changes a configured setting, and needs a restart. So does the removal of pending.
	restarts, pending edits
	failsToStart      edits
}

var (
	vm = &kind{
		name: "vm", disks: "disks", storage: "storage", systemSlot: "scsi0", dataSlot: "scsi1", newSlot: "scsi2", waitFor: "agent",
		newTemplate: newTemplate, backup: "backups:backup/vzdump-qemu-20000-1999_01_01-00_00_00.vma",
		config:   o{"name": "app", "template": 9000, "storage": "shared-nfs", "cpu": o{"cores": 1}},
		restarts: edits{"cpu.cores": 3}, pending: edits{"cpu.type": "host"}, failsToStart: edits{"memory.mib": 4000000},
	}
	container = &kind{
		name: "container", disks: "mount_points", storage: "root_volume.storage", systemSlot: "rootfs", dataSlot: "mp0", newSlot: "mp1", waitFor: "addresses",
		newTemplate: "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst", backup: "backups:backup/vzdump-lxc-20000-1999_01_01-00_00_00.tar",
		config: o{
			"hostname": "app", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "console": o{"tty_count": 1},
			"root_volume": o{"size_gib": 2, "storage": "shared-nfs"}, "network": o{"net0": o{"ipv4": o{"method": "dhcp"}}},
		},
		restarts: edits{"console.tty_count": 3}, pending: edits{"console.mode": "shell"}, failsToStart: edits{"entrypoint": "/sbin/" + missingProgram},
	}
)

func (k *kind) disk(slot string) string { return k.disks + "." + slot }

// plain returns the configuration that each operation begins with.
func (k *kind) plain(t *testing.T) o {
	return edited(t, k.config, edits{"vmid": vmid, "node": home, "reboot": "auto", "network.net0.bridge": "vmbr0", k.disk(k.dataSlot): k.volume(k.dataSlot)})
}

// restores returns the edits that ask for a restore in place.
func (k *kind) restores() edits { return edits{"restore_from": k.backup, "restore_trigger": "1"} }

func (k *kind) volume(slot string) o {
	if k == container {
		return o{"size_gib": 1, "storage": "shared-nfs", "path": "/" + slot, "backup": true}
	}
	return o{"size_gib": 1, "storage": "shared-nfs"}
}

// subject is an operation on one kind of guest, with or without HA.
type subject struct {
	operation
	*kind
	// created is the guest's first configuration, edited that of the operation, and reverted that of its revert.
	// before is the one at the operation's start. Each is nil if it has no guest.
	created, before, edited, reverted o
	// id is the subtest's name.
	id string
}

// subjects returns each operation for a VM and a container, with and without HA.
func subjects(t *testing.T) (all []subject) {
	for _, k := range []*kind{vm, container} {
		plain := k.plain(t)
		for _, op := range operations(t, k) {
			if op.only != nil && op.only != k {
				continue
			}
			if all = append(all, op.on(t, k, k.name, plain)); !op.withoutHA {
				all = append(all, op.on(t, k, k.name+" with HA", plain.With(t, "ha", o{})))
			}
		}
	}
	return all
}

func (op operation) on(t *testing.T, k *kind, variant string, config o) subject {
	s := subject{operation: op, kind: k, id: op.name + "/" + variant, created: edited(t, config, op.from)}
	s.before = edited(t, s.created, op.earlier)
	s.edited, s.reverted = edited(t, s.before, op.to), edited(t, s.before, op.lasting)
	if op.creates {
		s.created, s.before, s.reverted = nil, nil, nil
	}
	if op.destroys {
		s.edited = nil
	}
	return s
}

// edited applies the shortest paths first, and skips those below an object that is removed.
func edited(t *testing.T, config o, with edits) o {
	for _, path := range slices.Sorted(maps.Keys(with)) {
		if with[path] != omitted || config.Get(t, path) != nil {
			config = config.With(t, path, with[path])
		}
	}
	return config
}

func and(each ...edits) edits {
	all := edits{}
	for _, some := range each {
		maps.Copy(all, some)
	}
	return all
}

// without returns the edits that delete the lines of others.
func without(lines edits) edits {
	all := edits{}
	for path := range lines {
		all[path] = omitted
	}
	return all
}
