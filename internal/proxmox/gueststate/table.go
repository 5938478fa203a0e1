package gueststate

import (
	"maps"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Source is where PVE keeps a state.
type Source int

// The sources.
const (
	// Lock is the lock in the guest's configuration.
	Lock Source = iota
	// HA is the manager's state of the guest's service.
	HA
	// Disarm is the resource mode of a disarmed HA stack.
	Disarm
	// Maintenance is the mode of the node that an HA guest is to migrate to. That of its own node prevents nothing.
	Maintenance
	// QEMU is the run state of a VM's process.
	QEMU
)

// The values that other packages name.
const (
	Hibernated    = "suspended"
	Paused        = "paused"
	DisarmIgnore  = "ignore"
	InMaintenance = "maintenance"
)

// HAErrorRemedy is the way out of HA's error state that needs only Terraform.
const HAErrorRemedy = `To clear the error, apply ha = { state = "disabled" }, with power = "stopped" if power is set. ` +
	`Then fix the cause, and apply ha = { state = "started" } with the former power`

// Row has the states of one source that have the same effect.
type Row struct {
	Source Source
	// Values are PVE's names for the states.
	Values []string
	// Kind is "" if both VMs and containers have the states.
	Kind guestconfig.Kind
	// Cause describes the state, and Remedy how to end it. See [Found.fill] for their placeholders.
	Cause, Remedy string
	// StaleAfter is how long a lock or a run state is waited for before the lack of a task counts as proof that it is stale.
	// HasNoTask is set for a lock that a command holds, which nothing proves to be stale.
	StaleAfter time.Duration
	HasNoTask  bool
	// Grace is how long an apply waits before it refuses, because the state may be a brief one.
	Grace time.Duration

	// verdicts has the operations that differ from otherwise, and inContainer those that differ for a container.
	verdicts, inContainer verdicts
	otherwise             Verdict
}

type verdicts map[Operation]Verdict

// AppliesTo reports whether a kind of guest can be in the row's states.
func (r Row) AppliesTo(kind guestconfig.Kind) bool { return r.Kind == "" || r.Kind == kind }

// Verdict returns what an operation does in the row's states.
func (r Row) Verdict(kind guestconfig.Kind, operation Operation) Verdict {
	if verdict, differs := r.inContainer[operation]; differs && kind == guestconfig.KindContainer {
		return verdict
	}
	if verdict, differs := r.verdicts[operation]; differs || operation == LeaveHA {
		return verdict
	}
	return r.otherwise
}

// Rows returns the table.
func Rows() []Row { return slices.Clone(table) }

const (
	vm, container = guestconfig.KindVM, guestconfig.KindContainer

	lockedCause  = "it is locked (<state>)"
	lockedRemedy = "Wait for the task that has locked it. If none is running, run `<tool> unlock <vmid>` on <node>."
	resumeRemedy = "Resume it with `qm resume <vmid>` on <node>."
	armRemedy    = "Arm HA with `ha-manager crm-command arm-ha`."
)

var (
	// A fence is urgent, and PVE stops no locked guest.
	whileLocked = verdicts{Fence: Refuse}

	// The manager acts on no request, and PVE gives it every start, stop and migration. A VM's reboot and a rollback
	// stop the guest directly, and leave only the start to the manager. PVE reboots a container by itself, and a
	// container's reinstall and a destroy remove the guest from HA first.
	withoutManager = verdicts{
		Reboot: Pending, Restart: Pending, Migrate: Refuse, Reinstall: Refuse, Start: Refuse, Shutdown: Refuse, Stop: Refuse,
		StartByHA: Refuse, StopByHA: Refuse, DisableHA: Refuse, Fence: Refuse, Rollback: Refuse,
	}
	containerWithoutManager = verdicts{Reboot: Proceed, Reinstall: Proceed}

	// The operating system does not run, so it cannot shut down.
	whileHalted = verdicts{Reboot: Force, Restart: Force, Reinstall: Force, Shutdown: Force, Destroy: Force}

	// otherLock and otherHalt also stand for values that a later version of PVE may add.
	otherLock = Row{
		Source: Lock, Values: []string{"backup", "clone", "create", "destroyed", "disk", "import", "migrate", "rollback", "suspending"},
		Cause: lockedCause, Remedy: lockedRemedy, StaleAfter: time.Minute, otherwise: Wait, verdicts: whileLocked,
	}
	otherHalt = Row{
		Source: QEMU, Kind: vm, Values: []string{"internal-error", "guest-panicked", "watchdog", "shutdown", "postmigrate", "debug", "colo"},
		Cause: "QEMU has halted it in the state <state>", Remedy: "Check its console, and resume it, or stop and start it.", verdicts: whileHalted,
	}
)

var table = []Row{
	otherLock,
	{
		// PVE leaves these in place if the task is killed, or if a deletion fails.
		Source: Lock, Values: []string{"snapshot", "snapshot-delete"},
		Cause: lockedCause, Remedy: lockedRemedy, otherwise: Wait, verdicts: whileLocked,
	},
	{
		Source: Lock, Kind: container, Values: []string{"fstrim"},
		Cause: lockedCause, Remedy: "Wait for `pct fstrim`. If it is not running, run `pct unlock <vmid>` on <node>.",
		HasNoTask: true, otherwise: Wait, verdicts: whileLocked,
	},
	{
		// PVE stops such a container, but does not shut it down, which HA does for a change of its requested state.
		Source: Lock, Kind: container, Values: []string{"mounted"},
		Cause: "its volumes are mounted on its node", Remedy: "Run `pct unmount <vmid>` on <node>.",
		otherwise: Refuse, verdicts: verdicts{Start: Proceed, Stop: Proceed, StartByHA: Proceed},
	},
	{
		Source: Lock, Kind: vm, Values: []string{Hibernated},
		Cause: "it is hibernated", Remedy: resumeRemedy + " To let the apply resume it first, set `power = \"running\"` and `enforce_power = true`.",
		verdicts: verdicts{Edit: Refuse, Reboot: Refuse, Restart: Refuse, Migrate: Refuse, Reinstall: Refuse, Copy: Refuse, Rollback: Refuse},
	},

	{Source: HA, Values: []string{"started", "stopped"}},
	{
		// The manager discards a request that it gets before the next change of state.
		Source: HA, Values: []string{"request_start", "request_start_balance", "migrate", "relocate"},
		Cause: "HA is starting or migrating it", Remedy: "If that does not end, check `ha-manager status`.",
		verdicts: verdicts{Reboot: Wait, Restart: Wait, Migrate: Wait, Reinstall: Wait, Shutdown: Wait, Stop: Wait, Rollback: Wait},
	},
	{
		Source: HA, Values: []string{"request_stop"},
		Cause: "HA is stopping it", Remedy: "If that does not end, check `ha-manager status`.",
		verdicts: verdicts{Reboot: Wait, Restart: Wait, Migrate: Wait, Reinstall: Wait, Rollback: Wait},
	},
	{
		// An upgrade of the node's packages restarts its agent.
		Source: HA, Values: []string{"freeze"}, Grace: time.Minute,
		Cause: "HA has frozen it", Remedy: "Start the service `pve-ha-lrm` on <node>. If HA is disarmed, run `ha-manager crm-command arm-ha`.",
		verdicts: withoutManager, inContainer: containerWithoutManager,
	},
	{
		Source: HA, Values: []string{"error"},
		Cause:    "its HA resource is in the error state",
		Remedy:   "Clear the error with `ha-manager set <sid> --state disabled`, which also stops the guest, and correct the cause, which its task history shows.",
		verdicts: with(with(withoutManager, DisableHA, Proceed), Migrate, Pending), inContainer: containerWithoutManager,
	},
	{
		// The guest will be on another node than any plan of this moment shows.
		Source: HA, Values: []string{"fence"},
		Cause: "its node has failed, and HA is about to recover it", Remedy: "Plan again in two minutes, when HA has recovered it.",
		otherwise: Refuse, verdicts: verdicts{Destroy: Proceed},
	},
	{
		// The state outlasts the node's failure if the HA rules no longer allow that node.
		Source: HA, Values: []string{"recovery"},
		Cause:     "its node has failed, and HA has found no other for it",
		Remedy:    "Bring <node> or another node that it may run on online, or change its HA rule or group.",
		otherwise: Refuse, verdicts: verdicts{Edit: Proceed, DisableHA: Proceed, Destroy: Proceed, Copy: Proceed},
	},

	{
		// The manager freezes no service that is new, or while another one is being recovered, but does not act on it either.
		Source: Disarm, Values: []string{"freeze"},
		Cause: "HA is disarmed, and has frozen it", Remedy: armRemedy, verdicts: withoutManager, inContainer: containerWithoutManager,
	},
	{
		// PVE treats the guest as one without HA, and keeps its requested state for the time after.
		Source: Disarm, Values: []string{DisarmIgnore},
		Cause: "HA is disarmed, and ignores it", Remedy: armRemedy,
		verdicts: verdicts{Start: Undone, Shutdown: Undone, Stop: Undone, Fence: Undone, StartByHA: Refuse, StopByHA: Refuse, DisableHA: Refuse},
	},

	{
		Source: Maintenance, Values: []string{InMaintenance},
		Cause:  "<target> is in maintenance mode, so HA migrates no guest to it",
		Remedy: "To end that, run `ha-manager crm-command node-maintenance disable <target>`.", verdicts: verdicts{Migrate: Pending},
	},

	{Source: QEMU, Kind: vm, Values: []string{"running", "stopped"}},
	{
		// PVE rejects the reboot. "suspended" is the sleep of the operating system, and "prelaunch" a VM that has not booted yet.
		Source: QEMU, Kind: vm, Values: []string{Paused, "suspended", "prelaunch"},
		Cause: "it is <state>, so its operating system cannot respond", Remedy: resumeRemedy, verdicts: with(whileHalted, Reboot, Pending),
	},
	{
		Source: QEMU, Kind: vm, Values: []string{"inmigrate", "finish-migrate", "save-vm", "restore-vm"},
		Cause: "QEMU is saving or loading its memory (<state>)", Remedy: "If no task is running for it, run `qm stop <vmid>` on <node>, and start it again.",
		StaleAfter: time.Minute,
		verdicts:   verdicts{Reboot: Wait, Restart: Wait, Migrate: Wait, Reinstall: Wait, Shutdown: Wait, Destroy: Wait},
	},
	{
		Source: QEMU, Kind: vm, Values: []string{"io-error"},
		Cause: otherHalt.Cause, Remedy: "Free space on its storages or reconnect them, and then run `qm resume <vmid>`.", verdicts: whileHalted,
	},
	otherHalt,
}

// with returns a copy of verdicts that differs for one operation.
func with(others verdicts, operation Operation, verdict Verdict) verdicts {
	changed := maps.Clone(others)
	changed[operation] = verdict
	return changed
}

// RowOf returns the row of a state. One that prevents nothing may have none, and gets the zero row.
func RowOf(source Source, value string) Row {
	i := slices.IndexFunc(table, func(row Row) bool { return row.Source == source && slices.Contains(row.Values, value) })
	switch {
	case i >= 0:
		return table[i]
	case value != "" && source == Lock:
		return otherLock
	case value != "" && source == QEMU:
		return otherHalt
	}
	return Row{}
}
