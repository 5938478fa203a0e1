package gueststate

import (
	"slices"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Operation is something that the provider does with a guest. Its value is its name in the manual.
type Operation string

// The operations.
const (
	// Edit is any write to the guest's configuration or volumes.
	Edit Operation = "edit"
	// Reboot is PVE's reboot, and Restart a shutdown followed by a start.
	Reboot  Operation = "reboot"
	Restart Operation = "restart"

	Migrate   Operation = "migrate"
	Reinstall Operation = "reinstall"
	// Start also resumes a VM that is paused or hibernated.
	Start Operation = "start"
	// Shutdown asks the operating system, and Stop does not.
	Shutdown Operation = "shutdown"
	Stop     Operation = "stop"
	// StartByHA, StopByHA and DisableHA change the requested HA state, and wait for its effect.
	StartByHA Operation = "HA start"
	StopByHA  Operation = "HA stop"
	DisableHA Operation = "HA disable"
	// LeaveHA removes the guest from HA, or has HA ignore it. It goes on in every state.
	LeaveHA Operation = "leave HA"

	Fence   Operation = "fence"
	Destroy Operation = "destroy"
	// Copy is a snapshot, its deletion, a backup or a clone.
	Copy     Operation = "copy"
	Rollback Operation = "rollback"
)

// Operations lists the operations that a state can affect.
func Operations() []Operation {
	return []Operation{Edit, Reboot, Restart, Migrate, Reinstall, Start, Shutdown, Stop, StartByHA, StopByHA, DisableHA, Fence, Destroy, Copy, Rollback}
}

// AsksHA reports whether the operation changes the requested HA state.
func (o Operation) AsksHA() bool { return o == StartByHA || o == StopByHA || o == DisableHA }

// Steps are the operations of one apply or action, in their order.
type Steps struct {
	Operations []Operation `json:",omitempty"`
	// MayForce is set if a guest that cannot shut down may be stopped.
	MayForce bool `json:",omitempty"`
}

// Only returns the steps of operations that force nothing.
func Only(operations ...Operation) Steps { return Steps{Operations: operations} }

// DependOnHA reports whether the state of an HA guest whose node is online can keep the steps from going on.
func (s Steps) DependOnHA(kind guestconfig.Kind) bool { return s.reach(Wait, HA, kind) }

// DependOnQEMU reports whether QEMU's status can rule the steps out.
func (s Steps) DependOnQEMU(kind guestconfig.Kind) bool { return s.reach(Pending, QEMU, kind) }

// reach reports whether a step gets at least a verdict in a state of a source that lets other operations go on.
func (s Steps) reach(least Verdict, source Source, kind guestconfig.Kind) bool {
	return slices.ContainsFunc(table, func(row Row) bool {
		if row.Source != source || !row.AppliesTo(kind) || row.otherwise != Proceed {
			return false
		}
		return slices.ContainsFunc(s.Operations, func(operation Operation) bool { return s.verdict(row, kind, operation) >= least })
	})
}

func (s Steps) verdict(row Row, kind guestconfig.Kind, operation Operation) Verdict {
	if verdict := row.Verdict(kind, operation); verdict != Force || !s.MayForce {
		return verdict
	}
	return Proceed
}

// Verdict is what an operation does in a state. A stricter one is greater.
type Verdict int

// The verdicts.
const (
	// Proceed goes on.
	Proceed Verdict = iota
	// Undone goes on, and the plan warns that HA will undo the change.
	Undone
	// Wait goes on once the state has ended by itself.
	Wait
	// Pending leaves the step out of the plan. An apply whose plan has the step refuses it.
	Pending
	// Force stops the guest without a shutdown if [Steps.MayForce] is set, and otherwise refuses.
	Force
	// Refuse fails with the way out.
	Refuse
)
