package fencing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

const (
	// fencePoll is the interval between checks of whether a fence holds yet.
	fencePoll = time.Second
	// haSettleTime is how long an earlier request to the HA manager can take to have an effect. The
	// manager runs every ten seconds.
	haSettleTime = 25 * time.Second
)

// Fence performs and verifies a fence, running until the context ends. All rejections happen before
// anything is stopped; see also [Request.Lapsed]. A later failure is a [*PartialError] that lists what has been stopped,
// wrapping an [*UnverifiedError] if the fence could not be verified in time. The returned Before is
// complete even on error, and empty after a rejection. With an attestation, a target that cannot be
// reached is [Attested].
func Fence(ctx context.Context, c *proxmox.Client, f Request) (Proof, Before, error) {
	if f.Attestation != "" {
		if cause := CheckReachable(ctx, c, f); cause != nil {
			proof, err := attest(ctx, c, f, cause)
			return proof, Before{}, err
		}
	}
	proof, before, err := fence(ctx, c, f.withSerialProgress())
	if err == nil {
		err = f.checkProof(proof)
	}
	if err != nil && f.Attestation == "" && !errors.Is(err, proxmox.ErrFenceScope) {
		err = markUnreachable(ctx, c, f, err)
	}
	if err != nil && !before.IsEmpty() {
		err = newPartialError(ctx, c, f, before, err)
	}
	return proof, before, err
}

// checkProof returns nil if the proof meets the request. For a node that was shut down, Unknown is
// the only possible state.
func (f Request) checkProof(proof Proof) error {
	bootsNothing, checked := proof.Checks[CheckOnBoot]
	mayStartAtBoot := checked && !bootsNothing
	switch {
	case proof.State == Lapsed, proof.State == Unknown && f.Action != Shutdown:
		return &UnverifiedError{Unmet: proof.Reasons}
	case f.RequireDurable && (proof.State == Transient || mayStartAtBoot):
		return &NotDurableError{Proof: proof}
	}
	return nil
}

func fence(ctx context.Context, c *proxmox.Client, f Request) (Proof, Before, error) {
	switch err := c.CheckQuorum(ctx); {
	case apierrors.IsBalanced(err):
		return Proof{}, Before{}, fmt.Errorf("nothing was stopped, because the fence could not be verified: %w", err)
	case err != nil:
		return Proof{}, Before{}, rejectWithCause(CheckQuorum, err, "the fence cannot be verified without quorum")
	}
	switch f.Action {
	case Stop:
		return fenceStop(ctx, c, f)
	case LinkDown:
		return fenceLinks(ctx, c, f)
	case StopGuests, Shutdown:
		return fenceNode(ctx, c, f)
	}
	return Proof{}, Before{}, fmt.Errorf("unknown fence action %q", f.Action)
}

// Prove verifies a fence again without changing anything. After two calls for quorum, it takes one
// for disconnected links, two for a stopped VM (three under HA), and for a node four lists and, unless
// a check has already failed, one call for each guest's onboot. A running backup adds a few for its log.
func Prove(ctx context.Context, c *proxmox.Client, f Request) (Proof, error) {
	switch f.Action {
	case Stop:
		return proveStopped(ctx, c, f)
	case LinkDown:
		return proveLinks(ctx, c, f)
	case StopGuests, Shutdown:
		return proveNode(ctx, c, f)
	}
	return Proof{}, fmt.Errorf("unknown fence action %q", f.Action)
}

// checkVM runs the checks common to all VM fences.
func checkVM(ctx context.Context, c *proxmox.Client, f Request) (proxmox.PowerPermission, error) {
	permit, err := c.Gate.Power(ctx, f.guest(), f.Foreign)
	if err != nil {
		return permit, err
	}
	config := permit.Config()
	switch {
	case config.Template():
		return permit, reject(CheckKind, "%s is a template, and templates cannot run", f.guest())
	case config.Node != f.Node && !f.Lapsed:
		return permit, reject(proxmox.CheckNode, "VM %d is on node %s, not on %s. To fence it there, set node = %[2]q", f.VMID, config.Node, f.Node)
	}
	if f.Action != Stop { // The check of a stop needs the VM's status.
		if err := rejectState(gueststate.Locked(config), gueststate.Edit); err != nil {
			return permit, err
		}
	}
	return permit, checkPrecondition(ctx, c, f.Precondition)
}

// rejectState rejects a fence unless the table of states lets its operation go on at once.
func rejectState(found gueststate.Found, operation gueststate.Operation) error {
	if check, obstacle := obstacleIn(found, operation); check != "" {
		return reject(check, "%s", obstacle)
	}
	return nil
}

// obstacleIn returns the check that a guest's state fails and why, or "".
func obstacleIn(found gueststate.Found, operation gueststate.Operation) (check, obstacle string) {
	judged := found.Judge(gueststate.Only(operation))
	if judged.Verdict < gueststate.Wait {
		return "", ""
	}
	if check = CheckHA; judged.Source == gueststate.Lock {
		check = CheckLock
	}
	return check, fmt.Sprintf("%s cannot be fenced, because %s. %s", judged.Guest, judged.Cause, strings.TrimSuffix(judged.Remedy, "."))
}

// checkPrecondition rejects the fence if a precondition is unmet or cannot be checked.
func checkPrecondition(ctx context.Context, c *proxmox.Client, p Precondition) error {
	if p.Job == "" {
		return nil
	}
	job, found, err := c.Replication.Job(ctx, p.Job)
	switch {
	case err != nil:
		return rejectWithCause(CheckReplication, err, "cannot determine the age of the replica of job %s", p.Job)
	case !found:
		return reject(CheckReplication, "there is no replication job %s, or the token cannot see it (that requires VM.Audit on its guest)", p.Job)
	}
	now, err := c.Replication.Now(ctx, job.Source)
	if err != nil {
		return rejectWithCause(CheckReplication, err, "cannot determine the age of the replica of job %s", p.Job)
	}
	replicas, err := failover.NewReplicas(ctx, c, p.MaxLag)
	if err != nil {
		return rejectWithCause(CheckReplication, err, "cannot determine whether the target of job %s is online", p.Job)
	}
	if problems := replicas.Problems(ctx, job, now); len(problems) > 0 {
		return reject(CheckReplication, "the replica is not ready: %s", problems[0])
	}
	return nil
}

// fenceStop stops a VM. For an HA-managed VM, PVE's stop is only a request: the manager stops the
// VM and sets its requested state to stopped, and fenceStop waits for both.
func fenceStop(ctx context.Context, c *proxmox.Client, f Request) (Proof, Before, error) {
	permit, err := checkVM(ctx, c, f)
	if err != nil {
		return Proof{}, Before{}, err
	}
	a, err := c.Activity(ctx, proxmox.Guest{Kind: guestconfig.KindVM, VMID: f.VMID, Node: permit.Config().Node})
	if err != nil {
		return Proof{}, Before{}, err
	}
	found := c.StateOf(ctx, a.Guest, a.Status)
	if isBackedUpStopped(a) {
		found.Lock = ""
	}
	if !found.IsUp && found.HA == proxmox.HAFreeze {
		if ha, err := haOf(ctx, c, a.Status, guestconfig.KindVM); err == nil && ha.KeepsDown() {
			found.HA, found.Disarm = "", "" // The fence needs nothing from HA.
		}
	}
	if err := rejectState(found, gueststate.Fence); err != nil {
		return Proof{}, Before{}, err
	}
	before, err := beforeStop(ctx, c, f, permit.Config(), a)
	if err != nil {
		return Proof{}, Before{}, err
	}
	if marker, _ := permit.Config().Marker(); marker.IsReopened() {
		f.cancelStart(ctx, c, permit, permit.Config())
		permit = nil
	}
	proof, err := stopUntilProven(ctx, c, f, permit, a)
	return proof, before, err
}

// cancelStart keeps later applies from starting a guest that an apply has left stopped. Its failure must not prevent
// the fence, whose token may be unable to edit notes.
func (f Request) cancelStart(ctx context.Context, c *proxmox.Client, permit proxmox.PowerPermission, config *guestconfig.Config) {
	if err := c.Guests(config.Kind).CancelStart(ctx, permit, config); err != nil {
		f.report("the next apply of %s may start it, because its marker cannot be closed: %v", proxmox.NameGuest(config.Kind, config.VMID, "", ""), err)
	}
}

// beforeStop records whether the VM is running, and runs the checks specific to a stop.
func beforeStop(ctx context.Context, c *proxmox.Client, f Request, config *guestconfig.Config, a proxmox.Activity) (Before, error) {
	status := a.Status
	ha, err := haOf(ctx, c, status, guestconfig.KindVM)
	if err != nil && f.checksDurabilityFirst() {
		return Before{}, rejectWithCause(CheckHA, err, "HA manages VM %d, and its requested state cannot be read", f.VMID)
	}
	if f.checksDurabilityFirst() && startsOnBoot(config) {
		return Before{}, reject(CheckOnBoot, "require_durable is set, but VM %d has onboot enabled and would start again when its node boots. "+
			onBootRemedy+", or remove require_durable", f.VMID)
	}
	if f.checksDurabilityFirst() && startsOnceArmed(ctx, c, f.VMID) {
		return Before{}, reject(CheckHA, msgStartsOnceArmed, f.guest())
	}
	var before Before
	if shouldRestart(ha, a.Power != proxmox.StatusStopped) {
		before.Guests = []Guest{{Kind: guestconfig.KindVM, VMID: f.VMID, HA: ha.Requested}}
	}
	f.reportHAGuests(before)
	return before, nil
}

// haOf returns the HA resource of the guest that status belongs to, or the zero value if HA does
// not manage it.
func haOf(ctx context.Context, c *proxmox.Client, status proxmox.GuestStatus, kind guestconfig.Kind) (proxmox.HAResource, error) {
	if !status.HA.Managed {
		return proxmox.HAResource{}, nil
	}
	all, err := c.HA.Status(ctx)
	return all.Services[proxmox.HASID(kind, status.VMID)], err
}

// startsOnBoot reports whether the guest starts when its node boots.
func startsOnBoot(config *guestconfig.Config) bool {
	return config.Get("onboot") == "1" || config.Wanted("onboot") == "1"
}

// stopUntilProven stops a VM and polls until that is verified. If HA takes too long, the stop is
// requested again, because a request is lost when the manager changes. If an operation starts the
// VM in the meantime, it is stopped again.
func stopUntilProven(ctx context.Context, c *proxmox.Client, f Request, permit proxmox.PowerPermission, a proxmox.Activity) (Proof, error) {
	var asked time.Time
	for {
		// There is nothing to stop yet, or only a backup's QEMU process. An HA-managed VM still
		// needs its requested state changed.
		idle := !bool(a.Status.HA.Managed) && (mayStart(a) || isBackedUpStopped(a))
		if !idle && c.Clock.Now().Sub(asked) > proxmox.HARetryInterval {
			if err := requestStop(ctx, c, f, permit); err != nil {
				return Proof{}, err
			}
			asked = c.Clock.Now()
		}
		permit = nil
		proof, settled, err := checkStopped(ctx, c, f, &a)
		if err != nil || settled {
			f.report("VM %d: %s", f.VMID, proof.State)
			return *proof, err
		}
		if a.Operation != "" && !a.Status.HA.Managed {
			asked = time.Time{}
		}
		if err := c.Clock.Sleep(ctx, fencePoll); err != nil {
			return *proof, &UnverifiedError{Unmet: proof.Reasons, Err: err}
		}
	}
}

// requestStop requests a stop. If permit is nil, it gets one from the gate.
func requestStop(ctx context.Context, c *proxmox.Client, f Request, permit proxmox.PowerPermission) error {
	if permit == nil {
		var err error
		if permit, err = c.Gate.Power(ctx, f.guest(), f.Foreign); err != nil {
			return err
		}
	}
	f.report("stopping VM %d on %s", f.VMID, permit.Config().Node)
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
	proof, _, err := checkStopped(ctx, c, f, nil)
	return *proof, err
}

// checkStopped checks whether a VM is stopped and will stay stopped. settled is false while HA is acting
// on it, or an operation that may start it is running. seen receives the VM's activity, and is nil
// in a refresh.
func checkStopped(ctx context.Context, c *proxmox.Client, f Request, seen *proxmox.Activity) (proof *Proof, settled bool, err error) {
	proof, ctx = newProof(c), c.ForFence(ctx)
	config, err := locateVM(ctx, c, f, proof)
	if config == nil || err != nil {
		return proof, true, err
	}
	a, err := activityOf(ctx, c, proxmox.Guest{VMID: f.VMID, Node: config.Node}, seen == nil && config.Lock() == "")
	if err != nil {
		return proof, !apierrors.IsNotFound(err), recordStatusError(f, err, proof)
	}
	if seen != nil {
		*seen = a
	}
	proof.check(CheckStopped, !a.Status.IsUp(), Lapsed, "VM %d is running on %s", f.VMID, config.Node)
	proof.recordOperation(a)
	proof.check(CheckOnBoot, !startsOnBoot(config), Transient, "VM %d has onboot enabled, so it will start again when its node boots", f.VMID)
	settled = proveHA(ctx, c, a.Status, guestconfig.KindVM, proof)
	return proof, settled && !a.Status.IsUp() && !shouldAwait(a), nil
}

// recordStatusError records Unknown if the status read failed because the node is unavailable or the VM just
// left it, as during a migration. It returns any other error.
func recordStatusError(f Request, err error, proof *Proof) error {
	if !apierrors.IsUnavailable(err) && !apierrors.IsNotFound(err) {
		return err
	}
	proof.check(CheckStopped, false, Unknown, "VM %d cannot be queried: %v", f.VMID, err)
	return nil
}

// locateVM finds the VM on whichever node it is now. If it returns no configuration, there is
// nothing more to check, and the proof has the reason.
func locateVM(ctx context.Context, c *proxmox.Client, f Request, proof *Proof) (*guestconfig.Config, error) {
	s, err := c.Gate.Observe(ctx, f.guest())
	if err != nil {
		return nil, err
	}
	if s.Config() != nil {
		proof.Checks[proxmox.CheckNode] = s.Config().Node == f.Node
		if s.Config().Node != f.Node {
			proof.Reasons = append(proof.Reasons, fmt.Sprintf("VM %d is now on node %s", f.VMID, s.Config().Node))
			err = provePreviousNode(ctx, c, f, proof)
		}
		return s.Config(), err
	}
	switch s.Ownership() {
	case proxmox.Gone:
		proof.Reasons = append(proof.Reasons, fmt.Sprintf("VM %d no longer exists", f.VMID))
		proof.Checks[CheckStopped] = true
		return nil, provePreviousNode(ctx, c, f, proof)
	case proxmox.Unreachable, proxmox.Unreadable:
		proof.check(CheckStopped, false, Unknown, "VM %d cannot be read, so it can only be verified as stopped outside the Proxmox VE API: %s", f.VMID, s.Detail())
	case proxmox.Ours, proxmox.Unfinished, proxmox.Damaged, proxmox.Stub, proxmox.Unmanaged, proxmox.OutOfRange:
		proof.check(CheckKind, false, Unknown, "VMID %d is no longer a VM: %s", f.VMID, s.Detail())
	}
	return nil, nil //nolint:nilnil // There is no configuration, and the proof says why.
}

// provePreviousNode checks the node that a VM was fenced on, after its configuration has left that node.
// Moving or deleting the file stops nothing, so a node that is offline or was removed from the
// cluster may still run the VM.
func provePreviousNode(ctx context.Context, c *proxmox.Client, f Request, proof *Proof) error {
	nodes, err := c.Nodes.List(ctx)
	if !slices.ContainsFunc(nodes, func(n proxmox.Node) bool { return n.Node == f.Node && n.Online() }) {
		proof.check(CheckStopped, false, Unknown, "the VM's previous node, %s, is not online in the cluster and may still be running "+
			"it: verify that the node is off by other means, such as its BMC", f.Node)
	}
	return err
}

const msgStartsOnceArmed = "require_durable is set, but HA is disarmed, and would start %s again once it is armed. " +
	"Arm HA with `ha-manager crm-command arm-ha`, or remove require_durable"

// startsOnceArmed reports whether a guest that seems to be without HA is only ignored by a disarmed one, which wants it to run.
func startsOnceArmed(ctx context.Context, c *proxmox.Client, vmid int) bool {
	if c.View.DisarmMode(ctx) != gueststate.DisarmIgnore {
		return false
	}
	status, err := c.View.HA(ctx)
	return err != nil || status.Service(vmid).WantsUp()
}

// proveHA checks whether HA will leave a guest stopped, and reports whether HA has settled.
func proveHA(ctx context.Context, c *proxmox.Client, status proxmox.GuestStatus, kind guestconfig.Kind, proof *Proof) (settled bool) {
	if !status.HA.Managed {
		proof.check(CheckHA, !startsOnceArmed(ctx, c, status.VMID), Transient, "HA is disarmed, and will start %s %d again once it is armed", kind, status.VMID)
		return true
	}
	ha, err := haOf(ctx, c, status, kind)
	if err != nil {
		proof.check(CheckHA, false, Transient, "HA manages %s %d, and its requested state cannot be read: %v", kind, status.VMID, err)
		return status.HA.State == proxmox.HAStopped
	}
	return proof.recordHA(kind, status.VMID, ha)
}

// recordHA records what HA would do, and reports whether HA has settled.
func (p *Proof) recordHA(kind guestconfig.Kind, vmid int, ha proxmox.HAResource) (settled bool) {
	switch {
	case ha.WantsUp():
		p.check(CheckHA, false, Transient, "the requested HA state of %s %d is started, so HA will start it", kind, vmid)
	case !ha.KeepsDown():
		p.check(CheckHA, false, Transient, "HA has not finished stopping %s %d: its current state is %q and its requested state is %q", kind, vmid, ha.State, ha.Requested)
	default:
		p.check(CheckHA, true, Fenced, "")
		return true
	}
	return false
}

const msgPendingLink = "%s of VM %d has a pending change, so the link would not go down until the VM's next start: revert that change, or stop the VM"

// fenceLinks takes network devices down.
func fenceLinks(ctx context.Context, c *proxmox.Client, f Request) (Proof, Before, error) {
	permit, err := checkVM(ctx, c, f)
	if err != nil {
		return Proof{}, Before{}, err
	}
	var before Before
	nics := permit.Config().NICs()
	for _, slot := range f.NICs {
		nic, there := nics[slot]
		if !there && !f.Lapsed {
			return Proof{}, Before{}, reject(CheckLinks, "VM %d has no network device %s; its devices are %v", f.VMID, slot, slices.Sorted(maps.Keys(nics)))
		}
		switch {
		case !there, nic.LinkDown != nil && *nic.LinkDown:
		case !slices.Contains(permit.Config().PendingKeys(), slot):
			before.LinksUp = append(before.LinksUp, slot)
		case !f.Lapsed:
			return Proof{}, Before{}, reject(CheckLinks, msgPendingLink, slot, f.VMID)
		}
	}
	if len(before.LinksUp) > 0 {
		f.report("taking down links %v of VM %d", before.LinksUp, f.VMID)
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

// proveLinks checks the current, not pending, network devices. PVE writes a link state to a running
// VM's configuration only after QEMU has applied it.
func proveLinks(ctx context.Context, c *proxmox.Client, f Request) (Proof, error) {
	proof, ctx := newProof(c), c.ForFence(ctx)
	config, err := locateVM(ctx, c, f, proof)
	if config == nil || err != nil {
		return *proof, err
	}
	nics, waiting := config.NICs(), config.PendingKeys()
	for _, slot := range f.NICs {
		nic, there := nics[slot]
		down := nic.LinkDown != nil && *nic.LinkDown
		switch {
		case !there:
			proof.Reasons = append(proof.Reasons, fmt.Sprintf("VM %d no longer has the network device %s", f.VMID, slot))
		case !down && slices.Contains(waiting, slot):
			proof.check(CheckLinks, false, Lapsed, "link %s of VM %d is up; "+msgPendingLink, slot, f.VMID, slot, f.VMID)
		case !down:
			proof.check(CheckLinks, false, Lapsed, "link %s of VM %d is up", slot, f.VMID)
		case slices.Contains(waiting, slot):
			proof.check(CheckLinks, false, Transient, "%s of VM %d has a pending change that takes effect at the VM's next start", slot, f.VMID)
		default:
			proof.check(CheckLinks, true, Fenced, "")
		}
	}
	return *proof, nil
}
