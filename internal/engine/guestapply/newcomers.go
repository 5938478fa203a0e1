package guestapply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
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

// releaseName completes the marker of a new guest that only failed its wait. The state keeps it as not provisioned. With
// create_before_destroy, its successor would otherwise mistake it for the leftover of a killed run. An interrupted run
// may be just that.
func (a *Apply) releaseName(expired context.Context, err error) {
	reachesState := a.created && !a.State.Exists() && !errors.Is(expired.Err(), context.Canceled)
	if errors.As(err, new(*WaitError)) && (a.hasNamesake || reachesState) {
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
	if a.newcomers.byVMID == nil {
		a.newcomers.byVMID = map[int]*newcomer{}
	}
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
