package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strconv"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/vmids"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// VMIDFree reports whether no guest in the cluster has the VMID. It needs no privilege, which makes
// it the only proof that a guest does not exist: a 403 or a missing list entry proves nothing.
func (s *ClusterService) VMIDFree(ctx context.Context, vmid int) (bool, error) {
	isTaken, err := s.c.FindToChange(ctx, func(ctx context.Context) (bool, error) {
		isTaken, err := s.isTaken(ctx, vmid)
		if apierrors.IsVMIDForbidden(err) {
			return false, nil // PVE checks next-id only for a VMID that no guest has.
		}
		return isTaken, err
	})
	return !isTaken && err == nil, err
}

// VMIDAvailable is [ClusterService.VMIDFree] for the VMID of a guest that is yet to be created. It is no
// proof that a guest is gone, and needs none, because PVE rejects the creation if the VMID is taken or the
// node has no quorum. So all calls within a few seconds share one check of the quorum. A VMID that the cluster
// option next-id forbids is an error: see [apierrors.AsForbiddenVMID].
func (s *ClusterService) VMIDAvailable(ctx context.Context, vmid int) (bool, error) {
	isTaken, err := s.isTaken(wire.RequireRecentQuorum(ctx), vmid)
	return !isTaken && err == nil, err
}

// isTaken counts any unknown objection to a valid VMID as taken, because PVE's versions word that differently.
func (s *ClusterService) isTaken(ctx context.Context, vmid int) (bool, error) {
	err := s.c.get(ctx, at("cluster", "nextid"), url.Values{"vmid": {strconv.Itoa(vmid)}}, nil)
	isRejected := vmids.IsValid(vmid) && apierrors.RejectsParam(err, "vmid")
	if isRejected && !apierrors.IsVMIDForbidden(err) {
		return true, nil
	}
	return false, err
}

// NextID is the cluster option next-id. A bound that is 0 has its default.
type NextID struct {
	Lower   codec.Int  `json:"lower"`
	Upper   codec.Int  `json:"upper"`
	Unique  codec.Bool `json:"unique"`
	Enforce codec.Bool `json:"enforce"`
}

// The defaults of the bounds of next-id. The upper bound is exclusive.
const (
	defaultNextIDLower = 100
	defaultNextIDUpper = 1_000_000
)

// The reasons for which next-id forbids a VMID.
const (
	onlyWithinBounds = "new guests can get only the VMIDs %d to %d"
	onlyOnce         = "each VMID can be used only once"
)

// allowed returns the lowest and the highest VMID that a new guest can get.
func (o NextID) allowed() (first, last int) {
	if !o.Enforce {
		return defaultNextIDLower, highestVMID
	}
	return cmp.Or(int(o.Lower), defaultNextIDLower), cmp.Or(int(o.Upper), defaultNextIDUpper) - 1
}

func (o NextID) forbidsReuse() bool { return bool(o.Enforce && o.Unique) }

// NextID reads the option once in a run. It is the zero value on a version that cannot enforce it.
func (v *View) NextID(ctx context.Context) (NextID, error) {
	return Remember(ctx, v, "next-id", func(ctx context.Context) (NextID, error) {
		if mayEnforce, err := v.c.Cluster.mayHaveOptionsOf93(ctx); !mayEnforce {
			return NextID{}, err
		}
		return clusterOption[NextID](ctx, v, "next-id")
	})
}

// EnforcesNextID reports whether next-id is known to have the flag enforce.
func (v *View) EnforcesNextID(ctx context.Context) bool {
	option, err := v.NextID(ctx)
	return err == nil && bool(option.Enforce)
}

// highestVMID is above the bounds of next-id, unless its upper bound is the highest possible one.
const highestVMID = 999_999_999

// HidesEnforcedNextID reports whether next-id is known to have the flag enforce, and is hidden from the token. Any token
// may ask whether a free VMID is allowed, which reveals that flag, but not whether a VMID in use can be used again.
func (v *View) HidesEnforcedNextID(ctx context.Context) bool {
	isHidden, _ := Remember(ctx, v, "hidden next-id", func(ctx context.Context) (bool, error) {
		if mayEnforce, err := v.c.Cluster.mayHaveOptionsOf93(ctx); !mayEnforce {
			return false, err
		}
		if granted, err := v.Permissions(ctx); err != nil || granted.Holds("/", "Sys.Audit") {
			return false, err
		}
		_, err := v.c.Cluster.isTaken(ctx, highestVMID)
		if apierrors.IsVMIDForbidden(err) {
			return true, nil
		}
		return false, err
	})
	return isHidden
}

// WhyVMIDIsNotReusable returns why no guest can get an existing guest's VMID after its destroy, or "". It also returns ""
// for a token without Sys.Audit on /, from which PVE hides next-id: see [View.HidesEnforcedNextID].
func (v *View) WhyVMIDIsNotReusable(ctx context.Context, vmid int) (string, error) {
	option, err := v.NextID(ctx)
	first, last := option.allowed()
	switch {
	case err != nil:
		return "", err
	case vmid < first || vmid > last:
		return fmt.Sprintf(onlyWithinBounds, first, last), nil
	case option.forbidsReuse():
		return onlyOnce, nil
	}
	return "", nil
}
