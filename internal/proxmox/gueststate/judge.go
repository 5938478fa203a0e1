package gueststate

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// States are the states of one guest. A field is "" if the guest has no such state, or it was not read.
type States struct {
	Lock string `json:"lock,omitempty"`
	HA   string `json:"ha,omitempty"`
	// Disarm is set only if HA manages the guest, or is about to.
	Disarm string `json:"disarm,omitempty"`
	QEMU   string `json:"qemu,omitempty"`
}

// Found is a guest as an operation finds it.
type Found struct {
	States
	Kind guestconfig.Kind
	VMID int
	Node string
	// IsUp is set if the guest runs, or is paused or halted.
	IsUp bool
	// TargetInMaintenance is the target of an HA guest's migration if that is in maintenance mode.
	TargetInMaintenance string
}

// Locked returns a guest of which only the configuration was read.
func Locked(config *guestconfig.Config) Found {
	return Found{Lock: config.Lock(), Kind: config.Kind, VMID: config.VMID, Node: config.Node}
}

// Lasting returns the states that do not end by themselves, and affect an operation.
func (s States) Lasting() States {
	keep := func(source Source, value string) string {
		row := RowOf(source, value)
		lasts := slices.ContainsFunc(Operations(), func(operation Operation) bool { return row.Verdict(vm, operation) > Wait })
		if !lasts || row.otherwise == Wait {
			return ""
		}
		return value
	}
	if s.Lock != "" {
		s.QEMU = ""
	}
	return States{Lock: keep(Lock, s.Lock), HA: keep(HA, s.HA), Disarm: keep(Disarm, s.Disarm), QEMU: keep(QEMU, s.QEMU)}
}

// Judgment is the strictest verdict on some steps, with the state that it is due to.
type Judgment struct {
	Verdict   Verdict
	Operation Operation
	Source    Source
	// Guest names the guest. Cause completes "Cannot update the guest:", and Remedy has whole sentences.
	Guest, Cause, Remedy string
	// Grace is the [Row.Grace] of the state.
	Grace time.Duration
}

// Judge returns the strictest verdict on steps, each of which finds the guest as the earlier ones have left it.
func (f Found) Judge(steps Steps) Judgment {
	var strictest Judgment
	for _, operation := range steps.Operations {
		for _, source := range []Source{Lock, Disarm, HA, Maintenance, QEMU} {
			row := RowOf(source, f.valueOf(source))
			verdict := steps.verdict(row, f.Kind, operation)
			if verdict > strictest.Verdict && (verdict == Wait || !f.isSpared(source, operation)) {
				strictest = f.Describe(source)
				strictest.Verdict, strictest.Operation, strictest.Grace = verdict, operation, row.Grace
			}
		}
		f = f.after(operation)
	}
	return strictest
}

// Describe returns the words for the guest's state of one source, without a verdict.
func (f Found) Describe(source Source) Judgment {
	state := f.valueOf(source)
	row := RowOf(source, state)
	return Judgment{Source: source, Guest: fmt.Sprintf("%s %d", f.Kind, f.VMID), Cause: f.fill(row.Cause, state), Remedy: f.fill(row.Remedy, state)}
}

func (f Found) valueOf(source Source) string {
	switch {
	case source == Lock:
		return f.Lock
	case source == HA && f.Disarm != DisarmIgnore:
		return f.HA
	case source == Disarm:
		return f.Disarm
	case source == Maintenance && f.TargetInMaintenance != "":
		return InMaintenance
	case source == QEMU && f.Lock == "": // Backups, snapshots and migrations have run states of their own.
		return f.QEMU
	}
	return ""
}

// isSpared reports whether an operation does not need the power change that a state prevents.
func (f Found) isSpared(source Source, operation Operation) bool {
	switch operation {
	case Start, StartByHA:
		return f.IsUp
	case Shutdown, Stop, StopByHA, DisableHA:
		return !f.IsUp
	case Reinstall, Rollback:
		return !f.IsUp && source != Lock
	default:
		return false
	}
}

// after returns the guest as an operation leaves it.
func (f Found) after(operation Operation) Found {
	switch {
	case operation == LeaveHA, operation == Reinstall && f.Kind == container:
		f.HA, f.Disarm = "", ""
	case operation == Shutdown, operation == Stop:
		f.IsUp, f.QEMU = false, ""
	case operation == Start:
		f.IsUp = true
		if f.Lock == Hibernated {
			f.Lock = ""
		}
		if f.QEMU == Paused {
			f.QEMU = ""
		}
	}
	return f
}

// fill replaces the placeholders of a row's text.
func (f Found) fill(text, state string) string {
	vmid, service := strconv.Itoa(f.VMID), "vm:"
	if f.Kind == container {
		service = "ct:"
	}
	return strings.NewReplacer(
		"<state>", state, "<vmid>", vmid, "<sid>", service+vmid, "<tool>", f.Kind.Tool(), "<node>", cmp.Or(f.Node, "its node"), "<target>", f.TargetInMaintenance,
	).Replace(text)
}

// MayEnd reports whether an apply waits for the state, at least for a time.
func (j Judgment) MayEnd() bool {
	waitsForGrace := j.Verdict > Wait && j.Grace > 0
	return j.Verdict == Wait || waitsForGrace
}

// Refusal returns nil if the steps can go on or wait.
func (j Judgment) Refusal() *RefusedError {
	switch {
	case j.Verdict <= Wait:
		return nil
	case j.Verdict == Force:
		j.Remedy += " Or allow a forced stop with `stop.force = true`, which is `force_stop` in an action."
	}
	return &RefusedError{j}
}

// Err is [Judgment.Refusal] as an error.
func (j Judgment) Err() error {
	if refused := j.Refusal(); refused != nil {
		return refused
	}
	return nil
}

// RefusedError reports that a guest's state rules out an operation, which was not begun.
type RefusedError struct{ Judgment }

// Summary names the guest and the operation.
func (e *RefusedError) Summary() string {
	return fmt.Sprintf("the state of %s rules out the step %q", e.Guest, e.Operation)
}

func (e *RefusedError) Error() string {
	return fmt.Sprintf("%s: %s. %s", e.Summary(), e.Cause, strings.TrimSuffix(e.Remedy, "."))
}
