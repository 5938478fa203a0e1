package guestapply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// privateNamesake marks an unfinished guest that was created beside a managed guest of the same name. The
// apply that creates it writes the key for the one that finishes it.
const privateNamesake tfbase.PrivateKey[bool] = "namesake"

// newcomers is what the destroys of a run know of its creates and updates.
type newcomers struct {
	mu sync.Mutex
	// byVMID has the guests that this run has provisioned, or tried to, and the members that it has seen ready
	// after an earlier run did not. One that was never created has a negative key.
	byVMID map[int]*newcomer
	// running has the applies that have not ended, and waitFor the planned wait_for of each updated guest.
	running map[*Apply]guests.Successor
	waitFor map[int]string
	// lastBusy is when a waiting destroy has last seen a running apply.
	lastBusy time.Time
}

type newcomer struct {
	guests.Successor

	kind  *guests.Kind
	group string
	// unfinished is why it is not fully provisioned, or nil. hasFailed is set if its apply ends with an error.
	unfinished error
	hasFailed  bool
	// isStopped is set if it is finished without having run. wasToRun is set if an earlier apply tried to run it.
	isStopped, wasToRun bool
	// namesakes is the number of managed guests that had its name when this run created it.
	namesakes int
	// check waits for the checks of a member that has not passed them yet, or is nil.
	check func(context.Context) error
	// isPaired is set once a deposed guest counts it as its successor.
	isPaired atomic.Bool
}

// asSuccessor returns the guest of an apply.
func (a *Apply) asSuccessor() guests.Successor {
	return guests.Successor{VMID: a.Guest.VMID, UID: a.Guest.UID, Name: a.Plan.Text(a.Kind.NameAttribute), WaitFor: a.Plan.WaitFor()}
}

// announceRunning registers the apply until the returned function is called.
func (a *Apply) announceRunning() (end func()) {
	all := a.newcomers
	if all == nil {
		return func() {}
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.running == nil {
		all.byVMID, all.running, all.waitFor = map[int]*newcomer{}, map[*Apply]guests.Successor{}, map[int]string{}
	}
	guest := a.asSuccessor()
	if a.State.Provisioned() {
		all.waitFor[guest.VMID], guest.Name = guest.WaitFor, "" // Only a guest that has waited for it before knows it.
	}
	all.running[a] = guest
	return func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		delete(all.running, a)
	}
}

const (
	// updateGrace is how long a destroy waits for an update to begin that may not be planned at all.
	updateGrace = 2 * time.Second
	// idleLimit is how long it waits for a planned successor while no guest is created or updated. The CLI may be
	// busy with another provider, have skipped the successor after an error, or have no parallelism left.
	idleLimit        = 30 * time.Second
	newcomerInterval = 100 * time.Millisecond
)

// await waits until the applies of the expected successors have ended, and those of the selected guests that have begun, or do
// so at once if hasGrace is set. It returns the expected ones that have not begun in time.
func (all *newcomers) await(
	ctx context.Context, client *proxmox.Client, kind *guests.Kind, expected []string, hasGrace bool, selects func(guests.Successor) bool,
) (missing []string, _ error) {
	for begin := client.Clock.Now(); ; {
		all.mu.Lock()
		running, now := slices.Collect(maps.Values(all.running)), client.Clock.Now()
		if len(running) > 0 || all.lastBusy.IsZero() {
			all.lastBusy = now
		}
		isIdle, ended := now.Sub(all.lastBusy) > idleLimit, slices.Collect(maps.Values(all.byVMID))
		all.mu.Unlock()

		missing = slices.DeleteFunc(slices.Clone(expected), func(name string) bool {
			return slices.ContainsFunc(ended, func(n *newcomer) bool { return n.kind == kind && (n.Name == name || name == "") })
		})
		isRunning := slices.ContainsFunc(running, func(guest guests.Successor) bool {
			return selects(guest) || guest.Name != "" && (slices.Contains(expected, guest.Name) || slices.Contains(expected, ""))
		})
		if isEarly := hasGrace && now.Sub(begin) < updateGrace; !isEarly && !isRunning && (len(missing) == 0 || isIdle) {
			return missing, nil
		}
		if err := client.Clock.Sleep(ctx, newcomerInterval); err != nil {
			return nil, err
		}
	}
}

// expectReady makes a started member pass its checks if it replaces one of the same name. Other new
// members may get their service from a later step of the run.
func (a *Apply) expectReady(ctx context.Context) error {
	if !a.hasNamesake || a.turn.member == nil {
		return nil
	}
	if replaces, err := a.turn.member.HasNamesake(ctx); err != nil || !replaces {
		return err
	}
	return a.tagNotReady(ctx)
}

// releaseName completes the marker of a successor that only failed its wait. The state keeps it as not
// provisioned. Its own successor would otherwise mistake it for the leftover of a killed run.
func (a *Apply) releaseName(expired context.Context, err error) {
	if waited := new(WaitError); errors.As(err, &waited) && (a.hasNamesake || !a.State.Exists() && a.createsFirst != nil && a.createsFirst()) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(expired), readBackTimeout)
		defer cancel()
		_, _ = a.Client.Complete(ctx, a.Guest, nil) // If it fails, the error of that create has a remedy.
	}
}

// announceNewcomer records how the provisioning of a guest has ended.
func (a *Apply) announceNewcomer(err error) {
	hasRecovered := a.turn.served && !a.turn.taken
	if a.newcomers == nil || a.State.Provisioned() && (!hasRecovered || a.Diags.HasError()) {
		return
	}
	n := &newcomer{
		Successor: a.asSuccessor(), kind: a.Kind, group: guests.PolicyOf(a.Plan).Group, unfinished: err, hasFailed: a.Diags.HasError(),
		isStopped: err == nil && a.Status() != guests.PowerRunning && !a.Kind.IsTemplate(a.Plan), wasToRun: a.State.Exists() && guests.ShouldRun(a.State), namesakes: a.namesakes,
	}
	if err == nil && a.turn.member != nil && !a.turn.served && a.Status() == guests.PowerRunning {
		n.check = a.lateCheck()
	}
	a.newcomers.mu.Lock()
	defer a.newcomers.mu.Unlock()
	a.newcomers.byVMID[cmp.Or(a.Guest.VMID, -1-len(a.newcomers.byVMID))] = n
}

// lateCheck returns a function that waits for a member's checks after its apply, once for all callers. If
// they fail, the member stays tagged as not ready, so the next run plans an update that waits again.
func (a *Apply) lateCheck() func(context.Context) error {
	late := &Apply{
		Approved: a.Approved, Kind: a.Kind, Client: a.Client, Diags: new(diag.Diagnostics),
		Outcome: Outcome{Guest: a.Guest, Unprovisioned: true, reached: guests.PowerRunning, turn: turn{run: a.turn.run}},
	}
	var isBegun atomic.Bool // A caller that waits in a sync.Once would stop the clock of testing/synctest.
	var err error
	done := make(chan struct{})
	return func(ctx context.Context) error {
		if !isBegun.Swap(true) {
			late.interrupted = ctx.Done()
			bounded, cancel := late.withDeadline(ctx)
			defer cancel()
			err = late.inGroup(bounded, late.tagNotReady)
			close(done)
		}
		<-done
		return err
	}
}

// ofKind returns the newcomers of a guest's kind, without itself, sorted by VMID.
func (all *newcomers) ofKind(kind *guests.Kind, old int) (found []*newcomer) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.byVMID, old)
	for _, vmid := range slices.Sorted(maps.Keys(all.byVMID)) {
		if n := all.byVMID[vmid]; n.kind == kind {
			found = append(found, n)
		}
	}
	return found
}

// plannedWaitFor returns the wait_for of an earlier run's guest, as this run has updated it.
func (all *newcomers) plannedWaitFor(guest guests.Successor) string {
	all.mu.Lock()
	defer all.mu.Unlock()
	return cmp.Or(all.waitFor[guest.VMID], guest.WaitFor)
}

// evadesChecks reports whether the guest is stopped after a failed attempt to replace one that works. A first
// attempt that is configured as stopped has nothing to prove.
func (n *newcomer) evadesChecks(old settings.Document) bool {
	attempts := n.namesakes
	if n.Name == old.Text(n.kind.NameAttribute) {
		attempts--
	}
	return n.isStopped && (n.wasToRun || attempts > 0) && old.Provisioned() && guests.ShouldRun(old)
}

// whyNotReady waits for the checks that are due, and returns "" if the guest is ready to replace the old one.
func (n *newcomer) whyNotReady(ctx context.Context, old settings.Document) string {
	failure := n.unfinished
	if n.check != nil {
		failure = n.check(ctx)
	}
	switch {
	case failure != nil:
		return describeFailure(failure)
	case n.evadesChecks(old):
		return reasonStopped
	}
	return ""
}
