package storagefiles

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// Inventory finds files across the cluster. Files on a shared storage are found once.
type Inventory struct {
	Client *proxmox.Client
	// Node and Storage restrict the search, unless empty.
	Node, Storage string
	// Contents are the content types to search.
	Contents []string
	// Wants selects the files to return.
	Wants func(proxmox.Volume) bool

	found []Found
	// shared marks the shared storages that have been read.
	shared map[string]bool
	missed []missed
}

// missed is a storage that a node could not read.
type missed struct {
	storage proxmox.NodeStorage
	err     error
}

// Search returns the files, sorted by node and volume ID. gaps has an error for each node or storage that could not be
// read.
func (c *Inventory) Search(ctx context.Context) (found []Found, gaps []error, err error) {
	c.shared = map[string]bool{}
	nodes, err := c.Client.View.Nodes(ctx)
	if err != nil {
		return nil, nil, err
	}
	nodes = slices.Clone(nodes)
	slices.SortFunc(nodes, func(a, b proxmox.Node) int { return strings.Compare(a.Node, b.Node) })
	for _, node := range nodes {
		if c.Node != "" && c.Node != node.Node {
			continue
		}
		if err := c.searchNode(ctx, node); err != nil {
			gaps = append(gaps, fmt.Errorf("images that only node %s can read are not listed: %w", node.Node, err))
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, nil, err
	}
	if c.shared[c.Storage] {
		return c.found, nil, nil // One node was enough to list the whole storage.
	}
	for _, each := range c.missed {
		if !c.shared[each.storage.Storage] {
			gaps = append(gaps, each.err)
		}
	}
	return c.found, gaps, nil
}

// Shared reports whether a storage is shared and has been read.
func (c *Inventory) Shared(storage string) bool { return c.shared[storage] }

// searchNode searches those storages of a node that may contain the wanted files.
func (c *Inventory) searchNode(ctx context.Context, node proxmox.Node) error {
	if !node.Online() {
		return errors.New("it is offline")
	}
	storages, err := c.Client.View.Storages(ctx, node.Node)
	if err != nil {
		return err
	}
	for _, storage := range storages {
		if !c.matches(storage) || c.shared[storage.Storage] {
			continue
		}
		files, err := c.read(ctx, node.Node, storage)
		if apierrors.IsDeletedStorage(err) {
			continue
		}
		if err != nil {
			err = fmt.Errorf("images of storage %s on node %s are not listed: %w", storage.Storage, node.Node, err)
			c.missed = append(c.missed, missed{storage, err})
			continue
		}
		c.shared[storage.Storage] = bool(storage.Shared)
		c.found = append(c.found, files...)
	}
	return nil
}

func (c *Inventory) matches(storage proxmox.NodeStorage) bool {
	isSelected := c.Storage == "" || c.Storage == storage.Storage
	return isSelected && bool(storage.Enabled) && slices.ContainsFunc(c.Contents, storage.Allows)
}

// read lists the files of one storage through a node.
func (c *Inventory) read(ctx context.Context, node string, storage proxmox.NodeStorage) ([]Found, error) {
	if !storage.Active {
		return nil, errors.New("the storage is not active")
	}
	var found []Found
	for _, content := range c.Contents {
		if !storage.Allows(content) {
			continue
		}
		volumes, err := c.Client.View.Files(ctx, node, storage.Storage, content)
		if err != nil {
			return nil, err
		}
		for _, volume := range volumes {
			if c.Wants(volume) {
				found = append(found, Found{node, volume})
			}
		}
	}
	slices.SortFunc(found, func(a, b Found) int { return strings.Compare(a.VolID, b.VolID) })
	return found, nil
}
