package fencing

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// UnreachableError reports that a fence's target cannot be reached, so that only an attestation can
// take the place of the fence.
type UnreachableError struct{ Err error }

func (e *UnreachableError) Error() string { return e.Err.Error() }

func (e *UnreachableError) Unwrap() error { return e.Err }

// CheckReachable returns an [*UnreachableError] if no endpoint responds, or the node that has the target now
// does not. A node that responds is reachable, even if it has no quorum or rejects the token.
func CheckReachable(ctx context.Context, c *proxmox.Client, f Request) error {
	node := f.Node
	guests, err := c.Cluster.Resources(ctx, "vm")
	if i := slices.IndexFunc(guests, func(guest proxmox.Resource) bool { return guest.VMID == f.VMID }); i >= 0 {
		node = guests[i].Node
	}
	if err == nil {
		_, err = c.Nodes.Version(ctx, node)
	}
	var minority *apierrors.NoQuorumError
	if errors.As(err, &minority) && slices.Contains(minority.Offline, node) {
		return &UnreachableError{fmt.Errorf("node %s is offline, and %w", node, err)}
	}
	if !isSilence(err) || ctx.Err() != nil {
		return nil //nolint:nilerr // An interrupted check proves nothing, and the fence reports it.
	}
	return &UnreachableError{err}
}

func isSilence(err error) bool { return apierrors.IsUnavailable(err) && !apierrors.IsNoQuorum(err) }

// attest returns the result of a fence whose target cannot be reached, for the given cause.
func attest(c *proxmox.Client, f Request, cause error) (Proof, error) {
	if !f.Foreign {
		if err := c.Gate.CheckRange(f.guest()); err != nil {
			return Proof{}, err
		}
	}
	proof := newProof(c)
	proof.State, proof.Reasons = Attested, []string{"the target cannot be reached: " + cause.Error(), "an operator attests: " + f.Attestation}
	if f.Precondition.Job != "" {
		proof.Reasons = append(proof.Reasons, "the precondition on replication job "+f.Precondition.Job+" could not be checked")
	}
	return *proof, nil
}

// markUnreachable returns the error of a fence, as an [*UnreachableError] if its target cannot be reached.
func markUnreachable(ctx context.Context, c *proxmox.Client, f Request, err error) error {
	if isSilence(err) || CheckReachable(ctx, c, f) != nil {
		return &UnreachableError{err}
	}
	return err
}
