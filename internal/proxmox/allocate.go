package proxmox

import (
	"context"
	"errors"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/sharedread"
	"terraform-provider-proxmox/internal/proxmox/vmids"
)

// The types of package vmids that the client's users need.
type (
	// VMIDRange is an inclusive range of VMIDs.
	VMIDRange = vmids.Range
	// VMIDNotes passes the configured VMIDs from a plan to its apply.
	VMIDNotes = vmids.Notes
	// ExhaustedError reports that a range has no VMID left.
	ExhaustedError = vmids.ExhaustedError
	// ForbiddenRangeError reports that the cluster forbids each VMID that a range has left.
	ForbiddenRangeError = vmids.ForbiddenRangeError
	// TakenError reports that the configured VMID belongs to another guest.
	TakenError = vmids.TakenError
	// ReservationPoolError reports that VMIDs cannot be reserved in the configured pool.
	ReservationPoolError = vmids.ReservationPoolError
)

// IsOutOfVMIDs reports whether the range has no VMID left that a new guest may get.
func IsOutOfVMIDs(err error) bool {
	return errors.As(err, new(*ExhaustedError)) || errors.As(err, new(*ForbiddenRangeError))
}

// NewVMIDRange returns a range that excludes the given VMIDs.
func NewVMIDRange(first, last int, except []int) VMIDRange {
	return vmids.NewRange(first, last, except)
}

// Allocator allocates the VMIDs of a client, and follows the tasks that create guests.
type Allocator struct {
	*vmids.Allocator

	c  *Client
	mu sync.Mutex
	// tasks contains the clones that this process started, by UPID.
	tasks map[string]bool
	// targets caches the target VMID from each clone's log, by UPID.
	targets map[string]int
	// scans lets parallel creates share a read of the cluster, by guest kind and task node.
	scans map[string]*sharedread.Flight[Scan]
}

func newAllocator(c *Client) *Allocator {
	options := vmids.Options{Range: c.options.VMIDRange, Pool: c.options.ReservationPool, Reuse: c.managesTemplates, Notes: c.options.VMIDNotes}
	return &Allocator{
		Allocator: vmids.New(allocationCalls{c}, options),
		c:         c, tasks: map[string]bool{}, targets: map[string]int{}, scans: map[string]*sharedread.Flight[Scan]{},
	}
}

// Take is [vmids.Allocator.Take] for the VMIDs of an inventory.
func (a *Allocator) Take(ctx context.Context, vmid int, found *Inventory, unseen bool) (int, error) {
	return a.Allocator.Take(ctx, vmid, &found.inUse, unseen)
}

// TakeSpare is [vmids.Allocator.TakeSpare] for the VMIDs of an inventory.
func (a *Allocator) TakeSpare(ctx context.Context, found *Inventory, unseen bool) (int, error) {
	return a.Allocator.TakeSpare(ctx, &found.inUse, unseen)
}

// allocationCalls is the client as a [vmids.Cluster].
type allocationCalls struct{ c *Client }

func (a allocationCalls) InUse(ctx context.Context) (vmids.InUse, error) {
	found, err := a.c.View.Inventory(ctx)
	return found.inUse, err
}

func (a allocationCalls) HasBackups(ctx context.Context, vmid int) bool {
	backups, _ := a.c.View.BackupsOf(ctx, vmid) // The guest's creation warns of a storage that cannot be listed.
	return len(backups) > 0
}

func (a allocationCalls) IsFree(ctx context.Context, vmid int) (bool, error) {
	return a.c.Cluster.VMIDAvailable(a.c.withQuorum(ctx), vmid)
}

func (a allocationCalls) SeemsFree(ctx context.Context, vmid int) (bool, error) {
	isTaken, err := a.c.Cluster.isTaken(ctx, vmid)
	return !isTaken && err == nil, err
}

func (a allocationCalls) MayForbid(ctx context.Context) (bool, error) {
	return a.c.Cluster.mayHaveOptionsOf93(ctx)
}

func (a allocationCalls) MayReserve(ctx context.Context, pool string) (bool, error) {
	granted, err := a.c.View.Permissions(ctx)
	return granted.Holds("/pool/"+pool, "Pool.Allocate"), err
}

func (a allocationCalls) Pools(ctx context.Context) ([]string, error) {
	pools, err := a.c.Pools.List(ctx)
	names := make([]string, len(pools))
	for i, pool := range pools {
		names[i] = pool.ID
	}
	return names, err
}

func (a allocationCalls) CreatePool(ctx context.Context, name, comment string) error {
	return a.c.Pools.Create(ctx, name, comment)
}

func (a allocationCalls) DeletePool(ctx context.Context, name string) error {
	return a.c.Pools.Delete(ctx, name)
}
