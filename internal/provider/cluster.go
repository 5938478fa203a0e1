package provider

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/resources/fenceaction"
	"terraform-provider-proxmox/internal/server/clusters"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// connectedCluster compares the cluster behind the endpoint with the one that a state has recorded.
type connectedCluster struct {
	client *proxmox.Client
	// previous is the setting previous_cluster.
	previous string
	timeout  time.Duration

	mu     sync.Mutex
	status proxmox.ClusterStatus
	// err is why there is no status.
	err error
	// reread is set once the status was requested from a node with quorum.
	reread bool
	// warned is set once the run has warned of a node's address.
	warned bool
}

// Identity returns what a resource records from now on. That stays as it is while the cluster's name
// cannot be read, or the operator has yet to confirm a node's new address.
func (c *connectedCluster) Identity(recorded clusters.Identity) clusters.Identity {
	c.mu.Lock()
	defer c.mu.Unlock()
	name := c.status.Identity()
	if name == "" || c.hasOtherAddress(recorded) {
		return recorded
	}
	return clusters.Identity{Name: name, Address: c.status.AddressOf(name)}
}

func (c *connectedCluster) hasOtherAddress(recorded clusters.Identity) bool {
	address := c.status.AddressOf(recorded.Name)
	return recorded.Name != c.previous && recorded.Address != "" && address != "" && address != recorded.Address
}

// Doubt warns once if the node with a standalone node's name has another address. Many nodes are named
// pve, but a node may also get a new address, so this is no error.
func (c *connectedCluster) Doubt(recorded clusters.Identity) (diags diag.Diagnostics) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.warned || !c.hasOtherAddress(recorded) {
		return nil
	}
	c.warned = true
	diags.AddWarning("The state may belong to another node", fmt.Sprintf(
		"The state is of %[1]q at %[2]s, but the provider is connected to a node of that name at %[3]s. If that is another node, do not apply: "+
			"objects of the same names would be changed there, and guests would leave the state. "+
			"Check the provider's endpoint, the PROXMOX_* environment variables and the selected workspace.\n\n"+
			"If the node has a new address, set previous_cluster = %[1]q in the provider block, or PROXMOX_PREVIOUS_CLUSTER, for one apply.",
		recorded.Name, recorded.Address, c.status.AddressOf(recorded.Name)))
	return diags
}

// Check rejects a resource of another cluster. It accepts any if the token may not read the name.
func (c *connectedCluster) Check(ctx context.Context, recorded string, effort clusters.Effort) (diags diag.Diagnostics) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if recorded == c.previous || c.status.Is(recorded) || apierrors.IsPermission(c.err) {
		return nil
	}
	// A node that has booted without corosync responds like a standalone node.
	if c.err != nil && effort != clusters.IfKnown || c.err == nil && c.status.Name == "" && !c.reread {
		bounded, cancel := context.WithTimeout(ctx, c.timeout)
		defer cancel()
		_, c.status, c.err = c.client.QuorateStatus(bounded)
		c.reread = true
	}
	switch {
	case c.err == nil && !c.status.Is(recorded):
		diags.AddError("The state belongs to another cluster", fmt.Sprintf(
			"This resource is in %[1]q, but the provider is connected to %[2]q. The resource was not changed, and stays in the state. "+
				"Check the provider's endpoint, the PROXMOX_* environment variables and the selected workspace.\n\n"+
				"If %[1]q was renamed or rebuilt as %[2]q, set previous_cluster = %[1]q in the provider block, or PROXMOX_PREVIOUS_CLUSTER, for one apply.",
			recorded, c.status.Identity()))
	case effort == clusters.Insist && !apierrors.IsPermission(c.err):
		explain.AddError(&diags, fmt.Sprintf("check that the provider is connected to the cluster %q", recorded), c.err)
	}
	return diags
}

// MayBeDownFor is true for the fence, which is there for a cluster that does not respond.
func (*connectedCluster) MayBeDownFor(resourceType string) bool {
	return resourceType == typeName+"_"+fenceaction.Name
}
