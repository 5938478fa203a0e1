package fencing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// UnreachableError reports that a fence's target cannot be reached, so that only an attestation can
// take the place of the fence.
type UnreachableError struct {
	Err error
	// ClusterResponds is set if the other nodes respond and have quorum.
	ClusterResponds bool

	// node has the target, and guests are all that the cluster lists.
	node   string
	guests []proxmox.Resource
}

func (e *UnreachableError) Error() string { return e.Err.Error() }

func (e *UnreachableError) Unwrap() error { return e.Err }

// CheckReachable returns an error if no endpoint responds, or the node that has the target now
// does not. A node that responds is reachable, even if it has no quorum or rejects the token.
func CheckReachable(ctx context.Context, c *proxmox.Client, f Request) *UnreachableError {
	node := f.Node
	guests, err := c.Cluster.Resources(ctx, "vm")
	if i := slices.IndexFunc(guests, func(guest proxmox.Resource) bool { return guest.VMID == f.VMID }); i >= 0 {
		node = guests[i].Node
	}
	isListed := err == nil
	if isListed {
		_, err = c.Nodes.Version(ctx, node)
	}
	if minority, ok := errors.AsType[*apierrors.NoQuorumError](err); ok && slices.Contains(minority.Offline, node) {
		return &UnreachableError{Err: fmt.Errorf("node %s is offline, and %w", node, err)}
	}
	if !isSilence(err) || ctx.Err() != nil {
		return nil //nolint:nilerr // An interrupted check proves nothing, and the fence reports it.
	}
	return &UnreachableError{Err: err, ClusterResponds: isListed && c.CheckQuorum(ctx) == nil, node: node, guests: guests}
}

// targets returns the listed guests that the fence applies to.
func (e *UnreachableError) targets(f Request) []proxmox.Resource {
	return slices.DeleteFunc(slices.Clone(e.guests), func(guest proxmox.Resource) bool {
		isTarget := f.Action.IsNodeAction() || guest.VMID == f.VMID
		return guest.Node != e.node || !isTarget
	})
}

// CheckListed rejects a target that the cluster does not list, because it may be running elsewhere.
func (e *UnreachableError) CheckListed(ctx context.Context, c *proxmox.Client, f Request) error {
	switch {
	case !e.ClusterResponds || len(e.targets(f)) > 0:
	case !f.Action.IsNodeAction():
		return reject(CheckVisible, "the cluster does not list VM %d, which may be running on another node than %s. Check vmid, and grant the token "+
			"VM.Audit on /vms/%[1]d. If the VM no longer exists, remove the fence", f.VMID, f.Node)
	case c.View.IsRemoved(ctx, e.node):
		return reject(proxmox.CheckNode, "the cluster has no node %s, and lists no guest on it. Correct node, or remove the fence if the node has left the cluster", e.node)
	}
	return nil
}

// CheckAttestable rejects an attestation if the rest of the cluster does not list the target, or will start it again.
func (e *UnreachableError) CheckAttestable(ctx context.Context, c *proxmox.Client, f Request) error {
	if err := e.CheckListed(ctx, c, f); err != nil || !e.ClusterResponds {
		return err
	}
	if f.Action.IsNodeAction() {
		if err := checkNodePrivileges(ctx, c, f, nil); err != nil {
			return err
		}
	}
	managed := slices.DeleteFunc(e.targets(f), func(guest proxmox.Resource) bool { return guest.HAState == "" })
	if len(managed) == 0 {
		return nil
	}
	ha, err := c.HA.Status(ctx)
	if err != nil {
		return rejectWithCause(CheckHA, err, "the requested HA states cannot be read")
	}
	var commands []string
	for _, guest := range managed {
		if sid := proxmox.HASID(guestconfig.Kind(guest.Type), guest.VMID); ha.Services[sid].WantsUp() {
			commands = append(commands, "`ha-manager set "+sid+" --state disabled`")
		}
	}
	if len(commands) == 0 {
		return nil
	}
	return reject(CheckHA, "the attestation does not count, because the other nodes have quorum, and HA will start the guests of node %s there. "+
		"Run %s on one of them, and apply again. Or wait until HA has moved the guests, and fence them on their new nodes", e.node, strings.Join(commands, " and "))
}

// hidesJob reports whether the status of a replication job is lost too. Only the node of its guest has it.
func (e *UnreachableError) hidesJob(job string) bool {
	return !e.ClusterResponds || slices.ContainsFunc(e.guests, func(guest proxmox.Resource) bool {
		return guest.Node == e.node && strings.HasPrefix(job, strconv.Itoa(guest.VMID)+"-")
	})
}

func isSilence(err error) bool {
	return apierrors.IsUnavailable(err) && !apierrors.IsNoQuorum(err) && !apierrors.IsProxyRefusal(err)
}

// attest returns the result of a fence whose target cannot be reached, for the given cause.
func attest(ctx context.Context, c *proxmox.Client, f Request, cause *UnreachableError) (Proof, error) {
	if !f.Foreign {
		if err := c.Gate.CheckRange(f.guest()); err != nil {
			return Proof{}, err
		}
	}
	if err := cause.CheckAttestable(ctx, c, f); err != nil {
		return Proof{}, err
	}
	proof := newProof(c)
	proof.State, proof.Reasons = Attested, []string{"the target cannot be reached: " + cause.Error(), "an operator attests: " + f.Attestation}
	if f.Precondition.Job != "" && cause.hidesJob(f.Precondition.Job) {
		proof.Reasons = append(proof.Reasons, "the precondition on replication job "+f.Precondition.Job+" could not be checked")
	} else if err := checkPrecondition(ctx, c, f.Precondition); err != nil {
		return Proof{}, err
	}
	return *proof, nil
}

// markUnreachable returns the error of a fence, as an [*UnreachableError] if its target cannot be reached.
func markUnreachable(ctx context.Context, c *proxmox.Client, f Request, err error) error {
	if isSilence(err) && !apierrors.IsNodeRemoved(err) {
		return &UnreachableError{Err: err}
	}
	if cause := CheckReachable(ctx, c, f); cause != nil && cause.CheckListed(ctx, c, f) == nil {
		return &UnreachableError{Err: err}
	}
	return err
}
