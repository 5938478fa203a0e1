package main

import (
	"fmt"
	"os"
	"path/filepath"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// What the operations on guests need. Each change passes the gate, which reads the guest first, and "OK is no proof", so
// the result is read afterwards.
var (
	// The cluster's list has each guest's node, and the node's list its power state. HA and replication have one list each.
	refreshGuests = calls{once: 4, each: 1}
	// A lookup also reads the guest's own status, because another provider block may have just changed it.
	lookUpGuests = calls{once: 4, each: 2}
	// The gate, the write and its result. The plan and the apply each read the lists for their checks.
	changeGuests = calls{once: 8, each: 3}
	// The gate, the task, and the proof that the volumes are gone. Any other guest may have attached one of them.
	destroyGuests = calls{once: 6, each: 4, perGuest: 1}
	// A running guest also takes a task to shut down, and the gate again.
	destroyRunningGuests = calls{once: 6, each: 7, perGuest: 1}
	// The plan's check of the guest, then the gate, the task and the guest's state before and after it. The plan and the apply
	// each list the guests and HA's resources.
	actOnGuests = calls{once: 4, each: 6}
	// Both plans check the guest, its snapshots and its storages' support. The apply has the gate, the task and the result.
	takeSnapshots = calls{once: 4, each: 2*3 + 4}
)

// guestChecks is what the plan of a new guest reads, and the apply again: the guests, nodes, storages, bridges, pools, HA
// and replication, and the template.
const guestChecks = 2 * 8

const osTemplate = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"

func managedID(i int) int { return firstID + i }

// ofGuest returns a block that names one of the managed guests.
func ofGuest(block o) func(*world, int) o {
	return func(_ *world, i int) o { return objecttest.With(o{"vmid": managedID(i)}, block) }
}

func stoppedVM(_ *world, i int) o {
	return o{"name": fmt.Sprint("vm-", i+1), "vmid": managedID(i), "template": template, "linked_clone": true, "power": "stopped"}
}

func runningVM(_ *world, i int) o {
	return o{"name": fmt.Sprint("vm-", i+1), "vmid": managedID(i), "template": template, "linked_clone": true, "memory": o{"mib": 512}}
}

func container(power string) func(*world, int) o {
	return func(_ *world, i int) o {
		return o{
			"hostname": fmt.Sprint("ct-", i+1), "vmid": managedID(i), "template": osTemplate, "power": power,
			"root_volume": o{"storage": "local-zfs", "size_gib": 1},
			"network":     o{"net0": o{"ipv4": o{"address": fmt.Sprintf("10.50.0.%d/24", i+1)}}},
		}
	}
}

func withVMs(config func(*world, int) o) func(*world) {
	return func(w *world) { w.provide("vm", w.size, config) }
}

// withUnmanagedVMs creates a VM for each resource, with a disk that can be replicated.
func withUnmanagedVMs(w *world) {
	for i := range w.size {
		w.post("/nodes/pve1/qemu", fmt.Sprint("vmid=", unmanagedID(i)), "memory=128", "scsi0=local-zfs:1", "net0=virtio,bridge=vmbr0")
	}
}

func guestRows() []row {
	retag := set(o{"tags": []any{"changed"}})
	fence := func(block o) func(*world, int) o {
		return func(_ *world, i int) o {
			return objecttest.With(block, o{"node": node, "vmid": unmanagedID(i), "foreign": true})
		}
	}
	return []row{
		{
			kind: "vm", config: stoppedVM, edit: retag,
			// The clone's task, the gate, the settings and the result. A VMID is free only by a fresh list.
			create:  calls{once: guestChecks, each: 5, perTen: 1},
			refresh: refreshGuests, change: changeGuests, destroy: destroyGuests,
			list: &calls{once: 4, each: 1, perNode: 1},
			sources: []use{
				{kind: "vm", config: numbered(o{}, "name", "vm-%d"), fewest: lookUpGuests},
				{kind: "guests", fewest: calls{once: 2, perNode: 1}},
				// The marker and the devices are in each guest's configuration, which all blocks can share.
				{kind: "guests", variant: "marked", config: set(o{"marked": true}), fewest: calls{once: 2, perNode: 1, perGuest: 1}},
				{kind: "guests", variant: "details", only: o{"details": true}, fewest: calls{once: 2, perNode: 1, perGuest: 1}},
				// The guests, HA's resources, rules and status, replication and storages, and each node's bridges.
				{kind: "failover", config: func(_ *world, i int) o { return o{"vmids": []any{managedID(i)}} }, fewest: calls{once: 6, each: 1, perNode: 1}},
				// The log is read from its end, so its length comes first.
				{kind: "firewall_log", config: ofGuest(nil), fewest: calls{once: 1, each: 2}},
			},
			// Each plan of a migration reads the guest, and asks PVE whether it is possible.
			actions: []use{{kind: "migrate", config: ofGuest(o{"node": "pve2"}), fewest: calls{once: 6, each: 2*2 + 4}}},
		},
		{
			kind: "vm", variant: "running", config: runningVM, edit: retag,
			// Also the gate and the task of the start, its proof, and the agent's response and addresses.
			create:  calls{once: guestChecks, each: 11, perTen: 1},
			refresh: calls{once: 4, each: 2}, change: calls{once: 8, each: 4}, destroy: destroyRunningGuests,
			sources: []use{
				{kind: "guest_file", config: ofGuest(o{"path": "/etc/hostname"}), fewest: calls{once: 1, each: 2}}, // The gate and the read.
				{kind: "guest_probe", config: ofGuest(nil), fewest: calls{once: 1, each: 3}},                       // Power, agent and addresses.
			},
			actions: []use{
				{kind: "guest_command", config: ofGuest(o{"command": []any{"echo"}}), fewest: actOnGuests},
				{kind: "vm_power", config: ofGuest(o{"command": "reboot"}), fewest: actOnGuests},
			},
			exceptions: except{"action.vm_power": {1.7, awaitsRestart}},
		},
		{
			kind: "container", config: container("stopped"), edit: retag,
			create:  calls{once: guestChecks, each: 5, perTen: 1},                       // As for a VM: the second write ends the record "unfinished".
			refresh: refreshGuests, change: changeGuests, destroy: destroyRunningGuests, // An action has started them.
			list:    &calls{once: 4, each: 1, perNode: 1},
			sources: []use{{kind: "container", config: numbered(o{}, "hostname", "ct-%d"), fewest: lookUpGuests}},
			actions: []use{
				{kind: "backup", config: ofGuest(o{"storage": "local"}), fewest: calls{once: 6, each: 6}},
				{kind: "container_power", config: ofGuest(o{"command": "start"}), fewest: actOnGuests},
			},
		},
		{
			kind: "template", size: 3, edit: retag,
			config: numbered(o{"storage": "local-zfs", "disks": o{"scsi0": o{"import_from": "local:import/debian-13-genericcloud-amd64.qcow2"}}}, "name", "golden-%d"),
			// As for a VM, and the gate and the task of the conversion.
			create:  calls{once: guestChecks, each: 8, perTen: 1},
			refresh: refreshGuests, change: changeGuests, destroy: destroyGuests,
			sources: []use{{kind: "template", config: numbered(o{}, "name", "golden-%d"), fewest: calls{once: 1, each: 1}}},
		},
		{
			kind: "snapshot", prepare: withVMs(stoppedVM), config: ofGuest(o{"name": "before"}), edit: set(o{"description": "Changed"}),
			// The marker tells whose snapshot it is, and the list has the snapshot.
			refresh: calls{once: 1, each: 2},
			create:  takeSnapshots, change: calls{once: 1, each: 2},
			// A deletion or a rollback can reach a volume that another guest has attached, so the plan and the apply read all guests.
			destroy: calls{once: 1, each: 4, perGuest: 2},
			actions: []use{
				{kind: "rollback", config: ofGuest(o{"snapshot": "before"}), fewest: calls{once: 4, each: 6 + 2, perGuest: 2}}, // Also the snapshot, twice.
				{kind: "snapshot", config: ofGuest(nil), fewest: takeSnapshots},
			},
		},
		{
			kind: "snapshot", variant: "one_guest", size: 3, prepare: func(w *world) { w.provide("vm", 1, stoppedVM) },
			config:  numbered(o{"vmid": managedID(0)}, "name", "s%d"),
			refresh: calls{once: 3}, create: calls{once: 4 + 2*3, each: 4}, destroy: calls{once: 1, each: 4, perGuest: 2},
			exceptions: except{"create": {3, snapshotsTakeTurns}, "destroy": {2, provesSnapshot}},
		},
		{
			kind: "guest_command", prepare: withVMs(runningVM), config: ofGuest(o{"command": []any{"echo"}}),
			// A refresh reads whether the guest was reinstalled. A destroy does nothing.
			refresh: calls{once: 1, each: 1}, create: actOnGuests,
		},
		{
			kind: "fence_action", size: 3, config: fence(o{"action": "vm.stop"}),
			prepare: func(w *world) {
				withUnmanagedVMs(w)
				for i := range w.size {
					w.post(fmt.Sprintf("/nodes/pve1/qemu/%d/status/start", unmanagedID(i)))
				}
			},
			// A fence reads the guest's configuration and power before and after its task, with a proof of quorum and of HA's state.
			create: calls{once: 4, each: 6, perTen: 4}, refresh: calls{once: 3, each: 2},
			actions: []use{{kind: "fence", config: fence(o{"action": "vm.link-down", "nics": []any{"net0"}}), fewest: calls{once: 4, each: 5, perTen: 4}}},
		},
	}
}

func fileRows() []row {
	// Any guest may have attached the file or volume. The plan reads all for its warning, and the apply for its proof.
	const scans = 2
	image := func(w *world, i int) o {
		file := filepath.Join(w.files, fmt.Sprintf("image-%d.iso", i+1))
		protocol.Must(w.t, os.WriteFile(file, []byte(file), 0o600))
		return o{"storage": "seeds", "content": "iso", "source_file": file}
	}
	// A list asks each node for its storages, and each storage for its content.
	listFiles := calls{once: 2, perNode: 3}
	return []row{
		{
			kind: "volume", config: numbered(o{"storage": storage, "size_gib": 1}, "name", "data-%d"), edit: set(o{"size_gib": 2}),
			// Each volume has a holder. The holder's task allocates it, and the holder is read for the volume's name.
			create:  calls{once: 8, each: 5, perTen: 1},
			refresh: calls{once: 2, each: 1},
			change:  calls{once: 4, each: 4, perGuest: scans}, destroy: calls{once: 4, each: 4, perGuest: scans, rescans: 1},
			list:       &calls{once: 2, each: 1},
			exceptions: except{"change": {2.1, provesUnused}, "destroy": {2.4, searchesSnapshots}},
		},
		{
			kind: "image", config: image,
			// The upload's task. The name must be free before it, and the file there after it.
			create:  calls{once: 6, each: 2, perTen: 2},
			refresh: calls{once: 2}, destroy: calls{once: 2, each: 2, perTen: 2, perGuest: scans, rescans: 2}, list: &listFiles,
			sources: []use{{kind: "storage", only: o{"name": "seeds", "node": node, "content": "iso"}, fewest: calls{once: 2}}},
		},
		{
			kind: "seed_iso", config: numbered(o{"storage": "seeds"}, "host_name", "seed-%d"),
			create:  calls{once: 6, each: 2, perTen: 2},
			refresh: calls{once: 2}, destroy: calls{once: 2, each: 2, perTen: 2, perGuest: scans, rescans: 2}, list: &listFiles,
		},
	}
}

func firewallRules(n, firstPort int) []any {
	return sequence(n, func(i int) any {
		return o{"direction": "in", "action": "ACCEPT", "protocol": "tcp", "destination_port": fmt.Sprint(firstPort + i)}
	})
}

func firewallRows() []row {
	group := func(i int) o { return o{"security_group": fmt.Sprint("group", i+1)} }
	otherLastPort := func(*world, int) o { return o{"rules": append(firewallRules(4, 1000), firewallRules(1, 2000)...)} }
	ipSets := func(network int) func(*world, int) o {
		return func(w *world, _ int) o {
			sets := o{}
			for i := range w.size {
				sets[fmt.Sprint("set", i)] = []any{fmt.Sprintf("10.%d.%d.1", network, i)}
			}
			return o{"scope": o{"cluster": true}, "foreign": true, "ip_sets": sets}
		}
	}
	// PVE deletes a group or an IP set that rules still use, so its destroy reads the rules of every guest and node once.
	// Rules are addressed by position, so each change of one carries a digest, which needs a read.
	return []row{
		{
			kind: "firewall", variant: "groups", edit: otherLastPort,
			config:  func(_ *world, i int) o { return o{"scope": group(i), "foreign": true, "rules": firewallRules(5, 1000)} },
			create:  calls{once: 4, each: 1 + 5 + 1}, // The group, its rules, and their order.
			refresh: calls{once: 1, each: 1}, change: calls{once: 2, each: 3},
			destroy: calls{once: 4, each: 1 + 5 + 1, perGuest: 1, rescans: 1, perNode: 1},
			list:    &calls{once: 7, each: 1, perNode: 2, perGuest: 5}, filter: o{"foreign": true},
			exceptions: except{
				"change": {1.8, sharesInTime}, "destroy": {3, scansInTurn},
			},
		},
		{
			kind: "firewall", variant: "guests", prepare: withVMs(stoppedVM), edit: otherLastPort,
			config: func(_ *world, i int) o { return o{"scope": o{"vm": managedID(i)}, "rules": firewallRules(5, 1000)} },
			// An import reads the marker, and the options, rules, aliases and IP sets. These firewalls write no options.
			refresh: calls{once: 1, each: 5},
			create:  calls{once: 4, each: createFirewall - 2}, change: calls{once: 2, each: changeFirewall}, destroy: calls{once: 2, each: destroyFirewall - 2},
		},
		{
			kind: "firewall", variant: "rules", size: 20, sizedBy: entries,
			config: func(w *world, i int) o {
				return o{"scope": group(i), "foreign": true, "rules": firewallRules(w.size, 1000)}
			},
			edit:    func(w *world, _ int) o { return o{"rules": firewallRules(w.size, 2000)} },
			refresh: calls{once: 2}, create: calls{once: 6, each: 1}, change: calls{once: 3, each: 2},
			destroy:    calls{once: 6, each: 2, perGuest: 1, perNode: 1},
			exceptions: except{"change": {3.5, provesEachRule}},
		},
		{
			kind: "firewall", variant: "ip_sets", sizedBy: entries, config: ipSets(1), edit: ipSets(2),
			refresh: calls{once: 4, each: 1},
			// Each apply reads the sets before it writes, and a create or change also afterwards.
			create: calls{once: 12, each: 3}, change: calls{once: 8, each: 4}, destroy: calls{once: 8, each: 2, perGuest: 1, perNode: 1},
		},
	}
}
