package objects

import (
	"context"
	"net/url"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// Read reads the objects at a path, from this run's cache if isCached is set. The result must not be modified.
func Read(ctx context.Context, client *proxmox.Client, at proxmox.ObjectPath, names map[string]string, query url.Values, isCached bool) ([]proxmox.Object, error) {
	if isCached {
		return client.View.List(ctx, at, names, query)
	}
	return client.Objects.ReadShared(ctx, at, names, query)
}

// Parents describes objects that each have a list of child objects, as a VNet has its subnets.
type Parents struct {
	List proxmox.ObjectPath
	// Key is the key that holds a parent's name in the list of parents.
	Key string
	// ChildKey is the key that holds the parent's name among a child's identifying keys.
	ChildKey string
}

// Children lists the child objects of one parent, whose name is in the argument names, or of all parents if that
// argument is nil. A parent that no longer exists has no children.
func (p Parents) Children(ctx context.Context, client *proxmox.Client, names map[string]string, isCached bool, read func(parent string) ([]proxmox.Object, error)) ([]proxmox.Object, error) {
	parents := []proxmox.Object{{p.Key: names[p.ChildKey]}}
	if names == nil {
		var err error
		if parents, err = Read(ctx, client, p.List, nil, nil, isCached); err != nil {
			return nil, err
		}
	}
	all, err := proxmox.ReadAll(parents, func(parent proxmox.Object) ([]proxmox.Object, error) {
		children, err := read(parent[p.Key])
		if apierrors.IsNotFound(err) {
			return nil, nil
		}
		return children, err
	})
	if err != nil {
		return nil, err
	}
	return slices.Concat(all...), nil
}
