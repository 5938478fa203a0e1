package proxmox

import (
	"context"
	"net/url"

	"terraform-provider-proxmox/internal/proxmox/sharedread"
	"terraform-provider-proxmox/internal/proxmox/wire"
	"terraform-provider-proxmox/internal/runfacts"
)

// freshRead identifies the reads that can stand in for each other.
type freshRead struct {
	what string
	need wire.Need
}

var freshReads runfacts.Map[freshRead, *sharedread.Flight[any]]

// ReadFresh calls load once for the concurrent callers that name the same read. Nobody gets the result of a read that began
// before their call, so it is as good as their own. The result is shared and must not be modified.
func ReadFresh[T any](ctx context.Context, c *Client, what string, load func(context.Context) (T, error)) (T, error) {
	if wire.NeedsOwnConfirmation(ctx) {
		return load(ctx)
	}
	flight, _ := freshReads.Claim(c.Facts, freshRead{what, wire.NeedOf(ctx)}, &sharedread.Flight[any]{})
	result, err := flight.Do(ctx, func(ctx context.Context) (any, error) { return load(ctx) })
	value, _ := result.(T)
	return value, err
}

// ReadShared is [ObjectService.Read] through [ReadFresh], for a path that many resources read.
func (s *ObjectService) ReadShared(ctx context.Context, path ObjectPath, names map[string]string, query url.Values) ([]Object, error) {
	id, err := path.idOfRead(names, query)
	if err != nil {
		return nil, err
	}
	return ReadFresh(ctx, s.c, id, func(ctx context.Context) ([]Object, error) { return s.Read(ctx, path, names, query) })
}
