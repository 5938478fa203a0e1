// Package netreload coordinates the resources that reload a node's network: interfaces and the SDN. Proxmox VE keeps
// all pending interface changes of a node in one file, and each reload activates all of them.
//
// Applying the SDN reloads every node, so it takes the same [Lock] as a change of an interface.
// resources/network/edit_foreign.go and package sdnapply handle pending changes that others have made.
//
// Changes that may cut a node off happen one at a time ([TakeTurn]), and [Reload] tells a slow reload from a lockout.
package netreload

import (
	"context"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

var (
	locks runfacts.Turns[string]
	// activated maps a node to the diff of the network changes that somebody else had left pending there, and that this
	// run has activated by reloading the network.
	activated runfacts.Map[string, string]
)

// Lock waits until this run's other changes of a node's network have finished. So any change that is pending when the
// lock is acquired was made outside this run.
func Lock(ctx context.Context, client *proxmox.Client, node string) (unlock func(), err error) {
	if unlock, err = locks.Take(ctx, client.Facts, node); err != nil {
		return nil, fmt.Errorf("stopped waiting for other changes of the network of node %s: %w", node, err)
	}
	return unlock, nil
}

// Read reads a node's network configuration while no change of this run is in progress there.
func Read(ctx context.Context, client *proxmox.Client, node string) (proxmox.NetworkConfig, error) {
	unlock, err := Lock(ctx, client, node)
	if err != nil {
		return proxmox.NetworkConfig{}, err
	}
	defer unlock()
	return client.Nodes.NetworkConfig(ctx, node)
}

// Hunks returns the diff of a node's pending network changes without the diff's header, which contains the modification
// times of the files.
func Hunks(network proxmox.NetworkConfig) string {
	if at := strings.Index(network.PendingDiff, "\n@@ "); at >= 0 {
		return strings.TrimSpace(network.PendingDiff[at:])
	}
	return ""
}

// RecordActivation records the diff of the changes that were pending on a node before this run, and that the run now
// activates.
func RecordActivation(client *proxmox.Client, node, hunks string) {
	if hunks != "" {
		activated.Claim(client.Facts, node, hunks)
	}
}

// Activated returns the diff that [RecordActivation] has recorded for a node, or "".
func Activated(client *proxmox.Client, node string) string {
	hunks, _ := activated.Get(client.Facts, node)
	return hunks
}
