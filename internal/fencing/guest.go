package fencing

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

const (
	// fencePoll is how often a fence looks whether it holds yet.
	fencePoll = time.Second
	// haSettled is when what the manager was asked for before has taken effect: it
	// looks every ten seconds.
	haSettled = 25 * time.Second
)

// Fence performs a fence and proves it. What is refused is refused before
// anything is stopped; what fails later is a
// [*BegunError] that tells what is stopped by now, around a
// [*UnprovenError] where it could not be proven in time. It goes on as long
// as the context lives. What it returns to bring back is complete even beside an
// error, and empty beside a refusal.
func Fence(ctx context.Context, c *proxmox.Client, f Request) (Proof, Before, error) {
	proof, before, err := fence(ctx, c, f.inTurn())
	if err == nil {
		err = f.satisfied(proof)
	}
	if err != nil && !before.IsEmpty() {
		err = begun(ctx, c, f, before, err)
	}
	return proof, before, err
}

// satisfied is nil for a proof that the fence asked for. A node that was shut down
// can only be unknown.
func (f Request) satisfied(proof Proof) error {
	unproven := proof.State == Lapsed ||
		proof.State == Unknown && f.Action != Shutdown ||
		proof.State == Transient && f.RequireDurable
	if !unproven {
		return nil
	}
	return &UnprovenError{Left: proof.Reasons}
}

func fence(ctx context.Context, c *proxmox.Client, f Request) (Proof, Before, error) {
	if err := c.CheckQuorum(ctx); err != nil {
		return Proof{}, Before{}, refusedBy(CheckQuorum, err, "nothing could be proven")
	}
	switch f.Action {
	case Stop:
		return fenceStop(ctx, c, f)
	case LinkDown:
		return fenceLinks(ctx, c, f)
	case StopGuests, Shutdown:
		return fenceNode(ctx, c, f)
	}
	return Proof{}, Before{}, fmt.Errorf("no such fence: %q", f.Action)
}

// Prove proves a fence again, and changes nothing.
func Prove(ctx context.Context, c *proxmox.Client, f Request) (Proof, error) {
	switch f.Action {
	case Stop:
		return proveStopped(ctx, c, f)
	case LinkDown:
		return proveLinks(ctx, c, f)
	case StopGuests, Shutdown:
		return proveNode(ctx, c, f)
	}
	return Proof{}, fmt.Errorf("no such fence: %q", f.Action)
}

// admit makes the checks that every fence of a VM has in common.
func admit(ctx context.Context, c *proxmox.Client, f Request) (proxmox.PowerPermission, error) {
	permit, err := c.Gate.Power(ctx, f.guest(), f.Foreign)
	if err != nil {
		return permit, err
	}
	config := permit.Config()
	switch {
	case config.Template():
		return permit, refuse(CheckKind, "%s is a template, which never runs", f.guest())
	case config.Node != f.Node:
		return permit, refuse(proxmox.CheckNode, "VM %d is on node %s, not on %s", f.VMID, config.Node, f.Node)
	case config.Lock() != "" && (f.Action != Stop || !proxmox.IsOperationLock(config.Lock())):
		return permit, refuseLocked(f, config.Lock())
	}
	return permit, checkPrecondition(ctx, c, f.Precondition)
}

func refuseLocked(f Request, lock string) error {
	return refusedBy(CheckLock, &proxmox.LockedError{Kind: guestconfig.KindVM, VMID: f.VMID, Node: f.Node, Lock: lock}, "another operation holds VM %d", f.VMID)
}

// checkPrecondition refuses where a condition does not hold or cannot be told.
func checkPrecondition(ctx context.Context, c *proxmox.Client, p Precondition) error {
	if p.Job == "" {
		return nil
	}
	job, found, err := c.Replication.Job(ctx, p.Job)
	switch {
	case err != nil:
		return refusedBy(CheckReplication, err, "cannot determine the age of the replica of job %s", p.Job)
	case !found:
		return refuse(CheckReplication, "there is no replication job %s, or the token may not see it (VM.Audit on its guest)", p.Job)
	}
	now, err := c.Replication.Now(ctx, job.Source)
	if err != nil {
		return refusedBy(CheckReplication, err, "cannot determine the age of the replica of job %s", p.Job)
	}
	if problems := job.Problems(now, p.MaxLag); len(problems) > 0 {
		return refuse(CheckReplication, "the replica is not ready: %s", problems[0])
	}
	return nil
}

// fenceStop stops a VM. Where HA manages it, PVE's stop is only a request: the
// manager stops the VM and sets its own requested state to stopped, so that both
// are waited for.
func fenceStop(ctx context.Context, c *proxmox.Client, f Request) (Proof, Before, error) {
	permit, err := admit(ctx, c, f)
	if err != nil {
		return Proof{}, Before{}, err
	}
	a, err := c.Activity(ctx, f.guest())
	if err != nil {
		return Proof{}, Before{}, err
	}
	if a.Status.Lock != "" && !isBackedUpStopped(a) {
		return Proof{}, Before{}, refuseLocked(f, a.Status.Lock)
	}
	before, err := beforeStop(ctx, c, f, permit.Config(), a)
	if err != nil {
		return Proof{}, Before{}, err
	}
	proof, err := stopUntilProven(ctx, c, f, permit, a)
	return proof, before, err
}

// beforeStop notes what runs, and makes the checks that only a stop needs.
func beforeStop(ctx context.Context, c *proxmox.Client, f Request, config *guestconfig.Config, a proxmox.Activity) (Before, error) {
	status := a.Status
	ha, err := haOf(ctx, c, status, guestconfig.KindVM)
	if err != nil && f.RequireDurable {
		return Before{}, refusedBy(CheckHA, err, "HA manages VM %d, and its requested state cannot be read", f.VMID)
	}
	switch {
	case ha.State == proxmox.HAError || status.HA.State == proxmox.HAError:
		return Before{}, refuse(CheckHA, "VM %d is in HA's error state, in which PVE refuses every request; disable it in HA and correct it first", f.VMID)
	case f.RequireDurable && startsOnBoot(config):
		return Before{}, refuse(CheckOnBoot, "VM %d has onboot set and would start again with its node, but the fence is to be durable", f.VMID)
	}
	var before Before
	if ran(ha, a.Power != proxmox.StatusStopped) {
		before.Guests = []Guest{{Kind: guestconfig.KindVM, VMID: f.VMID, HA: ha.Requested}}
	}
	f.tellWanted(before)
	return before, nil
}

// haOf is what the manager is asked for about a guest whose status was read, the
// zero value where it does not manage it.
func haOf(ctx context.Context, c *proxmox.Client, status proxmox.GuestStatus, kind guestconfig.Kind) (proxmox.HAResource, error) {
	if !status.HA.Managed {
		return proxmox.HAResource{}, nil
	}
	all, err := c.HA.Status(ctx)
	return all.Services[proxmox.HASID(kind, status.VMID)], err
}

// startsOnBoot reports whether a node that boots starts the guest.
func startsOnBoot(config *guestconfig.Config) bool {
	return config.Get("onboot") == "1" || config.Wanted("onboot") == "1"
}

// stopUntilProven stops a VM and looks until that is proven. HA is asked again
// when it has let too much time go by: a request is lost when its manager changes.
// A VM that an operation has started meanwhile is stopped again.
func stopUntilProven(ctx context.Context, c *proxmox.Client, f Request, permit proxmox.PowerPermission, a proxmox.Activity) (Proof, error) {
	var asked time.Time
	for {
		// There is nothing to stop yet, or only the QEMU of a backup. What HA wants is changed all the same.
		idle := !bool(a.Status.HA.Managed) && (mayStart(a) || isBackedUpStopped(a))
		if !idle && c.Clock.Now().Sub(asked) > proxmox.HAPatience {
			if err := askStop(ctx, c, f, permit); err != nil {
				return Proof{}, err
			}
			asked = c.Clock.Now()
		}
		permit = nil
		proof, settled, err := stopped(ctx, c, f, &a)
		if err != nil || settled {
			f.tell("VM %d: %s", f.VMID, proof.State)
			return *proof, err
		}
		if a.Operation != "" && !a.Status.HA.Managed {
			asked = time.Time{}
		}
		if err := c.Clock.Sleep(ctx, fencePoll); err != nil {
			return *proof, &UnprovenError{Left: proof.Reasons, Err: err}
		}
	}
}

// askStop asks for a stop; without a permission it asks the gate for one.
func askStop(ctx context.Context, c *proxmox.Client, f Request, permit proxmox.PowerPermission) error {
	if permit == nil {
		var err error
		if permit, err = c.Gate.Power(ctx, f.guest(), f.Foreign); err != nil {
			return err
		}
	}
	f.tell("stopping VM %d on %s", f.VMID, permit.Config().Node)
	return c.Gate.PerformPower(ctx, f.guest(), f.Foreign, permit, func(p proxmox.PowerPermission) error { return stopOnce(ctx, c, f, p) })
}

func stopOnce(ctx context.Context, c *proxmox.Client, f Request, permit proxmox.PowerPermission) error {
	upid, err := c.VMs.Stop(ctx, permit)
	if err == nil {
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: f.Progress})
	}
	if apierrors.IsStopped(err) {
		return nil
	}
	return err
}

func proveStopped(ctx context.Context, c *proxmox.Client, f Request) (Proof, error) {
	proof, _, err := stopped(ctx, c, f, nil)
	return *proof, err
}

// stopped looks whether a VM is stopped, and stays so. settled is false while HA is at work on
// it, or an operation that may start it. seen receives its activity; it is nil in a refresh.
func stopped(ctx context.Context, c *proxmox.Client, f Request, seen *proxmox.Activity) (proof *Proof, settled bool, err error) {
	proof, ctx = newProof(c), c.Proving(ctx)
	config, err := lookFor(ctx, c, f, proof)
	if config == nil || err != nil {
		return proof, true, err
	}
	a, err := activityOf(ctx, c, proxmox.Guest{VMID: f.VMID, Node: config.Node}, seen == nil && config.Lock() == "")
	if err != nil {
		return proof, !apierrors.IsNotFound(err), noStatus(f, err, proof)
	}
	if seen != nil {
		*seen = a
	}
	proof.check(CheckStopped, !a.Status.IsUp(), Lapsed, "VM %d runs on %s", f.VMID, config.Node)
	proof.judgeOperation(a)
	proof.check(CheckOnBoot, !startsOnBoot(config), Transient, "VM %d has onboot set: it starts again with its node", f.VMID)
	settled = proveHA(ctx, c, a.Status, guestconfig.KindVM, proof)
	return proof, settled && !a.Status.IsUp() && !isAwaited(a), nil
}

// noStatus is a status that nobody answers for, or that is not where the VM was a
// moment ago, as while somebody moves it: nothing is known then.
func noStatus(f Request, err error, proof *Proof) error {
	if !apierrors.IsUnavailable(err) && !apierrors.IsNotFound(err) {
		return err
	}
	proof.check(CheckStopped, false, Unknown, "VM %d cannot be queried: %v", f.VMID, err)
	return nil
}

// lookFor finds the VM wherever it is now. Without a configuration there is
// nothing left to look at, and the proof says why.
func lookFor(ctx context.Context, c *proxmox.Client, f Request, proof *Proof) (*guestconfig.Config, error) {
	s, err := c.Gate.Look(ctx, f.guest())
	if err != nil {
		return nil, err
	}
	if s.Config() != nil {
		proof.Checks[proxmox.CheckNode] = s.Config().Node == f.Node
		if s.Config().Node != f.Node {
			proof.Reasons = append(proof.Reasons, fmt.Sprintf("VM %d is on node %s now", f.VMID, s.Config().Node))
			err = proveLeft(ctx, c, f, proof)
		}
		return s.Config(), err
	}
	switch s.Ownership() {
	case proxmox.Gone:
		proof.Reasons = append(proof.Reasons, fmt.Sprintf("VM %d does not exist any more", f.VMID))
		proof.Checks[CheckStopped] = true
		return nil, proveLeft(ctx, c, f, proof)
	case proxmox.Unreachable, proxmox.Unreadable:
		proof.check(CheckStopped, false, Unknown, "VM %d cannot be read, and only another path can prove it stopped: %s", f.VMID, s.Detail())
	case proxmox.Ours, proxmox.Unfinished, proxmox.Damaged, proxmox.Stub, proxmox.Stranger, proxmox.OutOfRange:
		proof.check(CheckKind, false, Unknown, "%d is no VM any more: %s", f.VMID, s.Detail())
	}
	return nil, nil //nolint:nilnil // There is no configuration, and the proof says why.
}

// proveLeft is for a VM whose configuration has left the node that it was fenced on. A
// node that is offline may run it still, and so may one that the cluster has dropped: to
// move or delete the file stops nothing.
func proveLeft(ctx context.Context, c *proxmox.Client, f Request, proof *Proof) error {
	nodes, err := c.Nodes.List(ctx)
	if !slices.ContainsFunc(nodes, func(n proxmox.Node) bool { return n.Node == f.Node && n.Online() }) {
		proof.check(CheckStopped, false, Unknown, "node %s, where it was, is not online in the cluster and may still run it: only another path, such as its BMC, can prove it off", f.Node)
	}
	return err
}

// proveHA judges whether HA leaves a guest stopped, and reports whether it has
// settled.
func proveHA(ctx context.Context, c *proxmox.Client, status proxmox.GuestStatus, kind guestconfig.Kind, proof *Proof) (settled bool) {
	if !status.HA.Managed {
		proof.Checks[CheckHA] = true
		return true
	}
	ha, err := haOf(ctx, c, status, kind)
	if err != nil {
		proof.check(CheckHA, false, Transient, "HA manages %s %d, and its requested state cannot be read: %v", kind, status.VMID, err)
		return status.HA.State == proxmox.HAStopped
	}
	return proof.judgeHA(kind, status.VMID, ha)
}

// judgeHA notes what HA would do, and reports whether it has settled.
func (p *Proof) judgeHA(kind guestconfig.Kind, vmid int, ha proxmox.HAResource) (settled bool) {
	switch {
	case ha.WantsUp():
		p.check(CheckHA, false, Transient, "HA wants %s %d started", kind, vmid)
	case !ha.IsDown():
		p.check(CheckHA, false, Transient, "HA has not settled on %s %d: it is %q, and asked for is %q", kind, vmid, ha.State, ha.Requested)
	default:
		p.check(CheckHA, true, Fenced, "")
		return true
	}
	return false
}

// fenceLinks takes network devices down.
func fenceLinks(ctx context.Context, c *proxmox.Client, f Request) (Proof, Before, error) {
	permit, err := admit(ctx, c, f)
	if err != nil {
		return Proof{}, Before{}, err
	}
	var before Before
	nics := permit.Config().NICs()
	for _, slot := range f.NICs {
		nic, there := nics[slot]
		if !there {
			return Proof{}, Before{}, refuse(CheckLinks, "VM %d has no network device %s, but %v", f.VMID, slot, slices.Sorted(maps.Keys(nics)))
		}
		if nic.LinkDown != nil && *nic.LinkDown {
			continue
		}
		if slices.Contains(permit.Config().PendingKeys(), slot) {
			return Proof{}, Before{}, refuse(CheckLinks, "a change of %s waits for the next start of VM %d, and its link would wait with it", slot, f.VMID)
		}
		before.LinksUp = append(before.LinksUp, slot)
	}
	if len(before.LinksUp) > 0 {
		f.tell("taking %v of VM %d down", before.LinksUp, f.VMID)
		if err := setLinks(ctx, c, f, permit, before.LinksUp, true); err != nil {
			return Proof{}, before, err
		}
	}
	proof, err := proveLinks(ctx, c, f)
	return proof, before, err
}

func setLinks(ctx context.Context, c *proxmox.Client, f Request, permit proxmox.PowerPermission, slots []string, down bool) error {
	return c.Gate.PerformPower(ctx, f.guest(), f.Foreign, permit, func(p proxmox.PowerPermission) error {
		return c.VMs.SetLinks(ctx, p, p.Config(), slots, down)
	})
}

// proveLinks reads the devices as they are in force: PVE writes a link's state
// into the configuration of a running VM only when QEMU has it.
func proveLinks(ctx context.Context, c *proxmox.Client, f Request) (Proof, error) {
	proof, ctx := newProof(c), c.Proving(ctx)
	config, err := lookFor(ctx, c, f, proof)
	if config == nil || err != nil {
		return *proof, err
	}
	nics, waiting := config.NICs(), config.PendingKeys()
	for _, slot := range f.NICs {
		nic, there := nics[slot]
		down := there && nic.LinkDown != nil && *nic.LinkDown
		switch {
		case !there:
			proof.Reasons = append(proof.Reasons, fmt.Sprintf("VM %d has no %s any more", f.VMID, slot))
		case !down:
			proof.check(CheckLinks, false, Lapsed, "%s of VM %d is up", slot, f.VMID)
		case slices.Contains(waiting, slot):
			proof.check(CheckLinks, false, Transient, "a change of %s waits for the next start of VM %d", slot, f.VMID)
		default:
			proof.check(CheckLinks, true, Fenced, "")
		}
	}
	return *proof, nil
}
