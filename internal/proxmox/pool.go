package proxmox

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// PoolService manages pools.
type PoolService struct{ c *Client }

// Pool is a resource pool.
type Pool struct {
	ID      string `json:"poolid"`
	Comment string `json:"comment"`
}

// List lists the pools that the token can see, including nested ones ("a/b").
func (s *PoolService) List(ctx context.Context) ([]Pool, error) {
	var pools []Pool
	err := s.c.get(ctx, at("pools"), nil, &pools)
	return pools, err
}

// Exists reports whether a pool exists. Before 9.2.23, PVE reports this even if the token lacks
// Pool.Audit on it.
func (s *PoolService) Exists(ctx context.Context, id string) (bool, error) {
	err := s.c.get(ctx, at("pools"), url.Values{"poolid": {id}}, nil)
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil, err
}

// Create creates a pool. It fails if the pool exists ([IsExists]), and needs Pool.Allocate.
func (s *PoolService) Create(ctx context.Context, id, comment string) error {
	params := url.Values{"poolid": {id}}
	setNonEmpty(params, "comment", comment)
	return s.c.call(ctx, http.MethodPost, at("pools"), params, nil)
}

// Delete removes an empty pool.
func (s *PoolService) Delete(ctx context.Context, id string) error {
	return s.c.call(ctx, http.MethodDelete, at("pools"), url.Values{"poolid": {id}}, nil)
}

// Join moves a guest from its current pool, if any, to another. PVE rejects a guest that is already
// a member. It needs Pool.Allocate on both pools and VM.Allocate on the guest.
func (s *PoolService) Join(ctx context.Context, own *Owned, id string) error {
	return s.changeMember(ctx, own, id, "allow-move")
}

// Leave takes a guest out of a pool. PVE rejects a guest that is no member.
func (s *PoolService) Leave(ctx context.Context, own *Owned, id string) error {
	return s.changeMember(ctx, own, id, "delete")
}

func (s *PoolService) changeMember(ctx context.Context, own *Owned, id, flag string) error {
	granted, err := own.spend()
	if err != nil {
		return err
	}
	params := url.Values{"poolid": {id}, "vms": {strconv.Itoa(granted.vmid)}, flag: {codec.FormatBool(true)}}
	defer s.c.View.dropPermissions()
	defer s.c.View.dropGuest(granted.node, granted.vmid)
	return s.c.call(granted.guard(ctx, params), http.MethodPut, at("pools"), params, nil)
}
