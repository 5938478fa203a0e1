package fencing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

func running(guests []nodeGuest) []nodeGuest {
	return slices.DeleteFunc(slices.Clone(guests), func(g nodeGuest) bool { return !g.IsUp() })
}

func names(guests []nodeGuest) string {
	list := make([]string, len(guests))
	for i, g := range guests {
		list[i] = g.String()
	}
	return strings.Join(list, ", ")
}

// nodeFence is the state of fencing one node.
type nodeFence struct {
	c      *proxmox.Client
	f      Request
	permit *proxmox.FenceNode
	// guests are the node's guests before the fence.
	guests []nodeGuest
	// skipped has the guests that a lapsed fence cannot stop, each with the reason.
	skipped map[int]string

	mu sync.Mutex
	// requestedAt records when each guest's stop was requested, and failed the error if that failed.
	requestedAt map[int]time.Time
	failed      map[int]error
}

// fenceNode stops all guests of a node, then shuts the node down if requested.
func fenceNode(ctx context.Context, c *proxmox.Client, f Request) (Proof, Before, error) {
	n := &nodeFence{c: c, f: f, requestedAt: map[int]time.Time{}, failed: map[int]error{}, skipped: map[int]string{}}
	before, err := n.check(ctx)
	if err != nil {
		return Proof{}, Before{}, err
	}
	f.reportHAGuests(before)
	if err := n.stopAll(ctx); err != nil {
		return Proof{}, before, err
	}
	n.cancelStarts(ctx)
	if len(n.skipped) > 0 {
		return Proof{}, before, &UnverifiedError{Unmet: slices.Sorted(maps.Values(n.skipped))}
	}
	var booting []nodeGuest
	var unread error
	if f.Action == Shutdown {
		if f.Lapsed && f.RequireDurable { // The node cannot be asked afterwards.
			booting, unread = bootingGuests(ctx, c, f.Node)
		}
		if err := n.shutDown(ctx); err != nil {
			return Proof{}, before, err
		}
	}
	proof, err := proveNode(ctx, c, f)
	if unread != nil {
		proof.check(CheckOnBoot, false, Transient, "the onboot settings of the guests on node %s could not be read: %v", f.Node, unread)
	} else if len(booting) > 0 {
		proof.check(CheckOnBoot, false, Transient, msgOnBoot, f.Node, names(booting))
	}
	return proof, before, err
}

// check runs all checks before the first stop.
func (n *nodeFence) check(ctx context.Context) (Before, error) {
	c, f := n.c, n.f
	if !f.Foreign {
		return Before{}, reject(CheckScope, "fencing node %s stops unmanaged guests: it requires foreign = true", f.Node)
	}
	var err error
	if n.permit, _, err = c.Gate.FenceNode(ctx, f.Node); err != nil {
		return Before{}, err
	}
	guests, err := n.awaitOperations(ctx)
	if err != nil {
		return Before{}, err
	}
	n.guests = guests
	if err := checkNodePrivileges(ctx, c, f, running(guests)); err != nil {
		return Before{}, err
	}
	ha, err := c.HA.Status(ctx)
	if err != nil {
		return Before{}, rejectWithCause(CheckHA, err, "the requested HA states cannot be read")
	}
	if err := n.checkGuests(ctx, guests, ha); err != nil {
		return Before{}, err
	}
	if err := checkPrecondition(ctx, c, f.Precondition); err != nil {
		return Before{}, err
	}
	return beforeNode(guests, ha), nil
}

func beforeNode(guests []nodeGuest, ha proxmox.HAStatus) Before {
	var before Before
	for _, g := range guests {
		service := ha.Services[proxmox.HASID(g.kind, g.VMID)]
		if ha.DisarmMode == gueststate.DisarmIgnore {
			service = proxmox.HAResource{} // The fence leaves its requested state as it is.
		}
		if shouldRestart(service, g.IsUp() || g.activity.Restarts) {
			before.Guests = append(before.Guests, Guest{Kind: g.kind, VMID: g.VMID, HA: service.Requested})
		}
	}
	return before
}

const msgGuestsHidden = "the token may not be able to see every guest of node %s, so the provider cannot verify that none is running: grant VM.Audit on /vms"

const msgTasksHidden = "the token cannot see the node's tasks, so the provider cannot detect a backup that is about to restart a guest " +
	"that is no longer locked: grant Sys.Audit on /nodes/%s"

// seesGuests reports whether the token can see every guest.
func seesGuests(p proxmox.Permissions) bool {
	// This privilege has the same name in PVE 8, so the version does not matter.
	proof, _ := privileges.CheckNeeds(p, []privileges.Need{privileges.NeedSeeAllGuests}, nil, proxmox.Version{})
	return proof == privileges.Proven
}

// checkNodePrivileges rejects a token that cannot see all guests of the node, or cannot stop the running
// ones. PVE omits from its lists what a token cannot read, so the fence could not be verified.
func checkNodePrivileges(ctx context.Context, c *proxmox.Client, f Request, running []nodeGuest) error {
	version, err := c.Cluster.Version(ctx)
	if err != nil {
		return err
	}
	granted, err := c.Access.Permissions(ctx, "")
	if err != nil {
		return err
	}
	if !seesGuests(granted) {
		return reject(CheckVisible, msgGuestsHidden, f.Node)
	}
	needs, scope := []privileges.Need{privileges.NeedPower}, privileges.Scope{"node": {f.Node}}
	if f.Action == Shutdown {
		needs = append(needs, privileges.NeedShutdown)
	}
	for _, g := range running {
		scope["vmid"] = append(scope["vmid"], strconv.Itoa(g.VMID))
	}
	_, lacks := privileges.CheckNeeds(granted, needs, scope, version)
	if i := slices.IndexFunc(lacks, func(l privileges.Lack) bool { return l.Proof == privileges.Missing }); i >= 0 {
		return reject(CheckVisible, "the token lacks %s", lacks[i])
	}
	return nil
}

// fenceConcurrency returns how many guests of a node are stopped or started concurrently. One fence
// covers all of them, so the CLI's parallelism does not apply.
func fenceConcurrency(c *proxmox.Client) int { return cmp.Or(c.Limits().TasksPerNode, 4) }

// forEachGuest calls work for every guest, at most atOnce at a time, and returns all errors.
func forEachGuest(ctx context.Context, guests []nodeGuest, atOnce int, work func(context.Context, int, nodeGuest) error) error {
	errs := make([]error, len(guests))
	var all errgroup.Group
	all.SetLimit(max(1, atOnce))
	for i, g := range guests {
		all.Go(func() error {
			errs[i] = work(ctx, i, g)
			return nil
		})
	}
	_ = all.Wait()
	return errors.Join(errs...)
}

// stopAll stops guests until none is running and HA agrees, including guests that start in the
// meantime.
func (n *nodeFence) stopAll(ctx context.Context) error {
	for {
		left, err := n.round(ctx)
		if err != nil || len(left) == 0 {
			return err
		}
		if stopped := n.c.Clock.Sleep(ctx, fencePoll); stopped != nil {
			return &UnverifiedError{Unmet: left, Err: errors.Join(stopped, n.failures())}
		}
	}
}

// cancelStarts calls [Request.cancelStart] for each guest.
func (n *nodeFence) cancelStarts(ctx context.Context) {
	_ = forEachGuest(ctx, n.guests, fenceConcurrency(n.c), func(ctx context.Context, _ int, g nodeGuest) error {
		config, err := n.c.Pending(ctx, g.kind, n.f.Node, g.VMID)
		if err != nil {
			return err
		}
		target, err := n.c.Gate.GuestOfNode(n.f.Node, g.kind, g.VMID)
		if err == nil {
			n.f.cancelStart(ctx, n.c, target, config)
		}
		return err
	})
}

func (n *nodeFence) failures() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	var all []error
	for vmid, err := range n.failed {
		all = append(all, fmt.Errorf("stopping guest %d: %w", vmid, err))
	}
	return errors.Join(all...)
}

// round stops the guests whose stop was not requested recently, and describes those that are not
// down yet.
func (n *nodeFence) round(ctx context.Context) (left []string, err error) {
	guests, err := nodeGuests(ctx, n.c, n.f.Node)
	if err != nil {
		return []string{fmt.Sprintf("the guests of node %s cannot be listed: %v", n.f.Node, err)}, ignoreTransient(err)
	}
	ha, err := n.c.HA.Status(ctx)
	if err != nil {
		return []string{fmt.Sprintf("the requested HA states cannot be read: %v", err)}, ignoreTransient(err)
	}
	var due []nodeGuest
	for _, g := range guests {
		service, managed := ha.Services[proxmox.HASID(g.kind, g.VMID)]
		managed = managed && service.Requested != proxmox.HAIgnored && ha.DisarmMode != gueststate.DisarmIgnore
		switch {
		case n.skipped[g.VMID] != "":
			continue
		case g.IsUp():
			left = append(left, g.String()+" is running")
		case shouldAwait(g.activity):
			left = append(left, g.activity.String())
			n.forget(g.VMID)
			continue
		case managed && !service.KeepsDown():
			left = append(left, g.String()+" has not reached the HA state stopped")
		default:
			continue
		}
		if (g.IsUp() || service.WantsUp()) && n.isDue(g.VMID) {
			due = append(due, g)
		}
	}
	n.stop(ctx, due)
	return left, nil
}

// ignoreTransient returns err, or nil if a busy node may have caused it.
func ignoreTransient(err error) error {
	if apierrors.CanKeepPolling(err) {
		return nil
	}
	return err
}

func (n *nodeFence) isDue(vmid int) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.c.Clock.Now().Sub(n.requestedAt[vmid]) > proxmox.HARetryInterval
}

// forget clears a guest's last stop request, so that it is stopped as soon as it runs again.
func (n *nodeFence) forget(vmid int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.requestedAt, vmid)
}

// stop stops guests in parallel, within the client's per-node task limit.
func (n *nodeFence) stop(ctx context.Context, guests []nodeGuest) {
	var done int
	_ = forEachGuest(ctx, guests, fenceConcurrency(n.c), func(ctx context.Context, _ int, g nodeGuest) error {
		err := n.c.RunHeavy(ctx, limiter.Site{Node: n.f.Node}, func(ctx context.Context) error { return n.shutDownGuest(ctx, g) })
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.failed, g.VMID)
		if err != nil {
			n.failed[g.VMID] = err
		} else if !g.activity.Restarts {
			n.requestedAt[g.VMID] = n.c.Clock.Now()
		}
		done++
		outcome := "stop requested"
		if err != nil {
			outcome = "stop failed"
		}
		n.f.report("%s: %s (%d of %d)", g, outcome, done, len(guests))
		return nil
	})
}

// shutDownGuest shuts a guest down, and force-stops it after the timeout.
func (n *nodeFence) shutDownGuest(ctx context.Context, g nodeGuest) error {
	service := n.c.Guests(g.kind)
	target, err := n.c.Gate.GuestOfNode(n.f.Node, g.kind, g.VMID)
	if err != nil {
		return err
	}
	upid, err := service.Shutdown(ctx, target, proxmox.ShutdownOptions{Timeout: n.f.GuestTimeout, ForceStop: true})
	if err == nil {
		_, err = n.c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{})
	}
	if apierrors.IsStopped(err) || apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// shutDown shuts the node down and waits until it is offline. If it stays online, the error is an
// [*UnverifiedError].
func (n *nodeFence) shutDown(ctx context.Context) error {
	n.f.report("shutting down node %s", n.f.Node)
	if err := n.c.Nodes.Shutdown(ctx, n.permit); err != nil && !apierrors.IsLostResponse(err) {
		return err
	}
	for {
		status, err := n.c.Cluster.Status(ctx)
		if err == nil && !online(status, n.f.Node) {
			return nil
		}
		if stopped := n.c.Clock.Sleep(ctx, fencePoll); stopped != nil {
			left := fmt.Sprintf("all guests are stopped, but node %s is still online", n.f.Node)
			if err != nil {
				left = fmt.Sprintf("all guests are stopped, but it is unknown whether node %s is still online", n.f.Node)
			}
			return &UnverifiedError{Unmet: []string{left}, Err: errors.Join(stopped, err)}
		}
	}
}

// proveNode checks whether any guest of the node is running or would start. For an offline node,
// the state is Unknown.
func proveNode(ctx context.Context, c *proxmox.Client, f Request) (Proof, error) {
	proof := newProof(c)
	ctx, status, err := c.QuorateStatus(ctx)
	if apierrors.IsPermission(err) || apierrors.IsNoQuorum(err) {
		proof.check(proxmox.CheckNode, false, Unknown, "cannot determine whether node %s is online: %v", f.Node, err)
		return *proof, nil
	}
	if err != nil {
		return *proof, err
	}
	if !online(status, f.Node) {
		proof.check(proxmox.CheckNode, false, Unknown, "node %s is offline and cannot be queried: verify that it is off by other means, such as its BMC", f.Node)
		return *proof, nil
	}
	guests, err := nodeGuests(ctx, c, f.Node)
	if err != nil && apierrors.IsUnavailable(err) {
		proof.check(proxmox.CheckNode, false, Unknown, "node %s does not respond, so it can only be verified as off by other means, such as its BMC: %v", f.Node, err)
		return *proof, nil
	}
	if err != nil {
		return *proof, err
	}
	granted, err := c.View.Permissions(ctx)
	if err != nil {
		return *proof, err
	}
	proof.check(CheckVisible, seesGuests(granted), Unknown, msgGuestsHidden, f.Node)
	up := running(guests)
	proof.check(CheckStopped, len(up) == 0, Lapsed, "these guests are running on node %s: %s", f.Node, names(up))
	for _, g := range guests {
		proof.recordOperation(g.activity)
	}
	if !granted.SeesTasks(f.Node) {
		proof.Reasons = append(proof.Reasons, fmt.Sprintf(msgTasksHidden, f.Node))
	}
	proof.check(proxmox.CheckNode, f.Action != Shutdown, Transient, "node %s is online", f.Node)
	return *proof, proveDurable(ctx, c, f.Node, guests, proof)
}

// proveDurable checks whether the guests of a node will stay stopped. PVE exposes onboot only in
// each guest's configuration, at one request per guest, so that check is skipped for a fence that
// does not hold anyway.
func proveDurable(ctx context.Context, c *proxmox.Client, node string, guests []nodeGuest, proof *Proof) error {
	ha, err := c.HA.Status(ctx)
	if err != nil {
		return err
	}
	proof.Checks[CheckHA] = true
	for _, g := range guests {
		service, managed := ha.Services[proxmox.HASID(g.kind, g.VMID)]
		if managed && service.Requested != proxmox.HAIgnored {
			proof.recordHA(g.kind, g.VMID, service)
		}
	}
	if severity[proof.State] > severity[Transient] {
		return nil
	}
	onBoot, err := onBoot(ctx, c, node, guests)
	if err != nil {
		return err
	}
	proof.check(CheckOnBoot, len(onBoot) == 0, Transient, msgOnBoot, node, names(onBoot))
	return nil
}

// unfenceNode restarts the guests that the fence stopped and that are still on the node. A guest
// whose requested HA state was started gets a start request even if it is running, because an
// earlier stop request is invisible until the manager processes it.
func unfenceNode(ctx context.Context, c *proxmox.Client, f Request, before Before) (left []string, err error) {
	if len(before.Guests) == 0 {
		return nil, nil
	}
	if err := awaitNode(ctx, c, f, f.Node); err != nil {
		return nil, err
	}
	guests, err := nodeGuests(ctx, c, f.Node)
	if err != nil {
		return nil, err
	}
	var down []nodeGuest
	for _, b := range before.Guests {
		i := slices.IndexFunc(guests, func(g nodeGuest) bool { return g.VMID == b.VMID && g.kind == b.Kind })
		if i < 0 {
			left = append(left, fmt.Sprintf("%s %d was not started because it is no longer on node %s", b.Kind, b.VMID, f.Node))
		} else if guests[i].activity.Power != proxmox.StatusRunning || b.wantedByHA() {
			down = append(down, guests[i])
		}
	}
	return left, forEachGuest(ctx, down, fenceConcurrency(c), func(ctx context.Context, _ int, g nodeGuest) error {
		f.report("starting %s", g)
		return startAgain(ctx, c, g.kind, func(context.Context) (proxmox.PowerPermission, string, error) {
			target, err := c.Gate.GuestOfNode(f.Node, g.kind, g.VMID)
			return target, f.Node, err
		}, g.VMID)
	})
}
