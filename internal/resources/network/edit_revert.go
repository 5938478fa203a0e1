package network

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/netreload"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// revertTimeout is the timeout for reverting a change, independent of the apply's own.
const revertTimeout = 2 * time.Minute

// remainsError is the error of an apply after which the node may have some of the changes, pending or active.
type remainsError struct{ error }

func (e remainsError) Unwrap() error { return e.error }

// takeBack returns the node to the network from before a failed apply, and adds to the failure what is there now.
// It never discards or activates a change of somebody else.
func (s *staging) takeBack(ctx context.Context, failure error) error {
	// The changes must be reverted even if the apply has timed out.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), revertTimeout)
	defer cancel()
	written := s.last
	err := s.client.Retry(ctx, func() (again bool, err error) {
		err = s.read(ctx)
		return apierrors.CanKeepPolling(err), err
	})
	if err != nil && s.staged != nil {
		return s.lockedOut(err)
	}
	if err != nil {
		return s.remains(failure, "The node cannot be read, so nothing was reverted: "+err.Error())
	}
	hasEnded := errors.As(failure, new(*apierrors.TaskError)) || errors.As(failure, new(notUpError))
	wasReloaded := s.wasReloaded(hasEnded)
	if wasReloaded && !hasEnded {
		return remainsError{fmt.Errorf("%w\n\nThe reload has started, and its result is unknown, so nothing was reverted. The next plan shows whether it has succeeded", failure)}
	}
	isAllOurs := s.before.PendingDiff == "" && len(s.foreign) == 0
	mayDiscard := s.last.PendingDiff != "" && isAllOurs
	if mayDiscard && s.discard(ctx) == nil && len(s.reverts()) == 0 {
		return fmt.Errorf("%w\n\nThe pending changes were discarded, and the running network is unchanged", failure)
	}
	if len(s.reverts()) == 0 && !wasReloaded {
		return fmt.Errorf("%w\n\nThe running network is unchanged", failure)
	}

	isActive := wasReloaded || s.last.PendingDiff == ""
	if err := s.writeBack(ctx); err != nil {
		return s.remains(failure, "Reverting the changes failed too: "+err.Error())
	}
	if !isActive {
		return fmt.Errorf("%w\n\nThe changes were taken out of the pending configuration, and the running network is unchanged", failure)
	}
	if len(s.foreign) > 0 {
		return s.remains(failure, "The changes are still active, and their revert is pending, together with a change that someone else has made of "+strings.Join(s.foreign, ", "))
	}
	report := []string{"The changes were reverted"}
	if err := s.activate(ctx, nil); errors.As(err, new(*apierrors.TaskError)) {
		report = append(report, failsWithoutChange(s.node, err))
	} else if err != nil {
		return s.remains(failure, "The revert was written, but its reload failed: "+err.Error())
	}
	var touched []string
	for _, name := range slices.Sorted(maps.Keys(s.edited)) {
		if isDown(s.last.Interface(name)) && !isDown(s.before.Interface(name)) {
			report = append(report, name+" is down")
		}
		touched = slices.Concat(touched, netmodel.Of(s.before).Below(name), netmodel.Of(written).Below(name))
	}
	slices.Sort(touched)
	report = append(report, describeLines(s.before, s.last, slices.Compact(touched))...)
	return fmt.Errorf("%w\n\n%s", failure, strings.Join(report, ". "))
}

// wasReloaded reports whether the staged file has become the active one, which is the first step of a reload.
func (s *staging) wasReloaded(hasEnded bool) bool {
	if s.staged == nil || netreload.Hunks(s.last) == netreload.Hunks(*s.staged) {
		return false
	}
	return hasEnded || !slices.ContainsFunc(pendingChanges(s.last), func(change pendingChange) bool {
		return slices.ContainsFunc(change.owners, func(name string) bool { return s.edited[name] })
	})
}

// reverts returns the changes that restore the edited interfaces.
func (s *staging) reverts() layout {
	was, is := layoutOf(s.before), layoutOf(s.last)
	changes := layout{}
	for name := range s.edited {
		if !isRestored(was[name], is[name]) && !slices.Contains(s.foreign, name) {
			changes[name] = was[name]
		}
	}
	return changes
}

// writeBack writes the edited interfaces as they were.
func (s *staging) writeBack(ctx context.Context) error {
	current := layoutOf(s.last)
	writes, err := current.writesFor(s.reverts())
	for _, batch := range current.batchesOf(writes) {
		if err := s.sendBatch(ctx, batch); err != nil {
			return err
		}
	}
	return err
}

func (s *staging) remains(failure error, situation string) error {
	return remainsError{fmt.Errorf("%w\n\n%s. Check the pending changes under System > Network of node %s before it reboots, which activates them. "+
		"If the node is unreachable, correct /etc/network/interfaces at its console, and run `ifreload -a`", failure, situation, s.node)}
}

func failsWithoutChange(node string, reloadErr error) string {
	return "The reload fails without the change too (" + reloadErr.Error() + "), so the cause may be another interface of node " +
		node + ", or the SDN. The task's log names it. Repair that, and apply again"
}

// describeLines has a sentence for the lines of some interfaces that a revert has left, and one for those that it has lost.
func describeLines(before, now proxmox.NetworkConfig, touched []string) []string {
	var report []string
	if left := linesOnlyIn(now, before, touched); len(left) > 0 {
		report = append(report, "Proxmox VE has added these lines, which stay in /etc/network/interfaces: "+strings.Join(left, "; "))
	}
	if lost := linesOnlyIn(before, now, touched); len(lost) > 0 {
		report = append(report, "The revert could not restore these lines. Add them to /etc/network/interfaces on the node: "+strings.Join(lost, "; "))
	}
	return report
}

// isRestored reports whether an interface has the settings that it had, as far as the API can write them.
func isRestored(was, is proxmox.Object) bool {
	return !slices.ContainsFunc(writableKeys, func(key string) bool { return sortWords(was[key]) != sortWords(is[key]) })
}

// linesOnlyIn returns the lines of some interfaces that one configuration has and another lacks.
func linesOnlyIn(one, other proxmox.NetworkConfig, names []string) []string {
	var found []string
	for _, each := range names {
		kept := linesOf(other.Interface(each))
		for _, line := range linesOf(one.Interface(each)) {
			if !slices.ContainsFunc(kept, func(same string) bool { return sortWords(same) == sortWords(line) }) {
				found = append(found, fmt.Sprintf("%q for %s", line, each))
			}
		}
	}
	return found
}

// derivedKeys are the keys of an interface that are no line of the file, or repeat another key.
var derivedKeys = strings.Fields("active address address6 altnames exists families iface netmask netmask6 priority type")

// linesOf returns an interface's settings, approximately as the file spells them.
func linesOf(each proxmox.Object) []string {
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(each)) {
		for value := range strings.Lines(each[key]) {
			switch value = strings.TrimSpace(value); {
			case slices.Contains(derivedKeys, key):
			case key == "options", key == "options6":
				lines = append(lines, value)
			case key == "comments":
				lines = append(lines, "#"+value)
			case key == "autostart":
				lines = append(lines, "auto "+each["iface"])
			case key == "cidr", key == "cidr6":
				lines = append(lines, "address "+value)
			case key == "method", key == "method6":
				lines = append(lines, "iface "+each["iface"]+" inet"+strings.TrimPrefix(key, "method")+" "+value)
			case strings.HasPrefix(key, "ovs_"):
				lines = append(lines, key+" "+value)
			default:
				lines = append(lines, strings.ReplaceAll(key, "_", "-")+" "+value)
			}
		}
	}
	return lines
}
