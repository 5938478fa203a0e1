package provider

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/resources/fenceaction"
	"terraform-provider-proxmox/internal/server/clusters"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// caLength is how much of a CA's fingerprint a resource records: eight bytes, with colons.
const caLength = 23

const (
	checkConnection = "Check the provider's endpoint, the PROXMOX_* environment variables and the selected workspace."
	setPrevious     = "set previous_cluster = %q in the provider block, or PROXMOX_PREVIOUS_CLUSTER, for one apply."
)

// connectedCluster compares the cluster behind the endpoint with the one that a state has recorded. The
// CAs decide if both are known, and otherwise the names.
type connectedCluster struct {
	client *proxmox.Client
	// previous is the setting previous_cluster.
	previous string
	timeout  time.Duration
	// destroys is set in a destroy, which takes no cluster for rebuilt. The CLI shows no warning of its refresh,
	// so a wrong endpoint would empty the state in silence.
	destroys bool
	// trusted returns the certificates of ca_file or ca_pem.
	trusted func() []proxmox.CA

	mu        sync.Mutex
	status    proxmox.ClusterStatus
	authority proxmox.CA
	// statusErr is why there is no status, and caErr why there is no authority.
	statusErr, caErr error
	// reread is set once the status was requested from a node with quorum.
	reread bool
	// warned is set once the run has warned of a node's address.
	warned bool
}

// trustedCAs returns a function that reads the certificates of ca_file or ca_pem at most once.
func trustedCAs(connection proxmox.Connection) func() []proxmox.CA {
	return sync.OnceValue(func() []proxmox.CA {
		text := string(connection.CAPEM)
		if connection.CAFile != "" {
			text, _ = textfile.Read(connection.CAFile) // The client has read it.
		}
		certificates, _ := textfile.Certificates(text) // There are none if neither is set.
		return proxmox.CAsIn(certificates)
	})
}

func shortened(fingerprint string) string { return fingerprint[:min(len(fingerprint), caLength)] }

func (c *connectedCluster) ca() string { return shortened(c.authority.Fingerprint) }

// hasCA reports whether the cluster has the recorded CA, whose certificate may have been renewed with the same key.
func (c *connectedCluster) hasCA(recorded clusters.Identity) bool {
	if recorded.CA == c.ca() {
		return true
	}
	if recorded.CAKey != "" {
		return recorded.CAKey == shortened(c.authority.Key)
	}
	// Earlier releases recorded no key, but ca_file may still have the recorded certificate.
	return slices.ContainsFunc(c.trusted(), func(trusted proxmox.CA) bool {
		return shortened(trusted.Fingerprint) == recorded.CA && trusted.Key == c.authority.Key
	})
}

// Check judges the cluster for a resource.
func (c *connectedCluster) Check(ctx context.Context, recorded clusters.Identity, effort clusters.Effort) clusters.Verdict {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case recorded == clusters.Identity{}:
		return clusters.Verdict{Current: c.identity(recorded)}
	case c.isPrevious(recorded):
		if c.statusErr == nil || apierrors.IsPermission(c.statusErr) {
			recorded.CA, recorded.CAKey = "", "" // Otherwise a CA that can no longer be read would be asked for forever.
		}
		return clusters.Verdict{Current: c.identity(recorded), Relation: handover.ClusterConfirmed}
	}
	c.readMissing(ctx, recorded, effort)
	switch {
	case recorded.CA == "" || c.ca() == "":
		return c.checkName(recorded, effort)
	case c.hasCA(recorded) && !c.isOffshoot(recorded):
		return clusters.Verdict{Current: c.identity(recorded), Relation: handover.ClusterConfirmed}
	case !c.hasCA(recorded) && !c.destroys && c.looksRebuilt(ctx, recorded):
		return clusters.Verdict{Current: c.identity(recorded), Relation: handover.ClusterRebuilt, Refusal: c.refusal(recorded,
			"\n\nThe connected cluster has no guests, so a plan with a refresh takes it for rebuilt, and creates what is missing. "+
				"If it already has this object and that is somebody else's, remove the resource with terraform state rm, "+
				"and rename or remove it in the configuration.")}
	}
	return clusters.Verdict{Refusal: c.refusal(recorded, "")}
}

// checkName judges the cluster if one of the CAs is not known. It accepts any name if the token may not read it.
func (c *connectedCluster) checkName(recorded clusters.Identity, effort clusters.Effort) (v clusters.Verdict) {
	action := "check that the provider is connected to " + recorded.String()
	isUnread := c.statusErr != nil && !apierrors.IsPermission(c.statusErr)
	switch {
	case recorded.Name != "" && c.statusErr == nil && !c.status.Is(recorded.Name):
		v.Refusal = c.refusal(recorded, "")
	case effort == clusters.Insist && recorded.CA != "":
		var failed diag.Diagnostics
		explain.AddError(&failed, action, c.caErr)
		for _, each := range failed {
			v.Refusal.AddError(each.Summary(), each.Detail()+fmt.Sprintf("\n\nIf a proxy blocks GET /nodes/localhost/certificates/info, allow that call. "+
				"To go on without it, check the endpoint and "+setPrevious, recorded.CA))
		}
	case effort == clusters.Insist && isUnread:
		explain.AddError(&v.Refusal, action, c.statusErr)
	case c.hasOtherAddress(recorded) && effort != clusters.Lenient:
		v.Refusal.AddError(otherNode, c.describeAddress(recorded))
	case c.hasOtherAddress(recorded), recorded.CA != "", isUnread:
		v.Current = recorded // A cluster that is in doubt is not recorded.
	default:
		v.Current = c.identity(recorded)
	}
	return v
}

// readMissing reads again what the login could not, as far as the verdict depends on it.
func (c *connectedCluster) readMissing(ctx context.Context, recorded clusters.Identity, effort clusters.Effort) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	retries := effort >= clusters.Retry
	if retries && recorded.CA != "" && c.caErr != nil {
		c.authority, c.caErr = c.client.Cluster.CA(ctx)
	}
	isNameSettled := recorded.Name == "" || c.status.Is(recorded.Name)
	if isNameSettled || apierrors.IsPermission(c.statusErr) || ctx.Err() != nil {
		return
	}
	needsRetry := c.statusErr != nil && retries && recorded.CA == ""
	// A node that has booted without corosync responds like a standalone node.
	mayLackCorosync := c.statusErr == nil && c.status.Name == "" && !c.reread
	if needsRetry || mayLackCorosync {
		_, c.status, c.statusErr = c.client.QuorateStatus(ctx)
		c.reread = true
	}
}

// identity returns what a resource records from now on. It keeps what cannot be read.
func (c *connectedCluster) identity(recorded clusters.Identity) clusters.Identity {
	current := recorded
	if name := c.status.Identity(); name != "" {
		current.Name, current.Address = name, c.status.AddressOf(name)
	}
	if c.ca() != "" {
		current.CA, current.CAKey = c.ca(), shortened(c.authority.Key)
	}
	current.NameIsSpent = current.CA != "" && c.previous != "" && c.previous == current.Name
	return current
}

// isPrevious reports whether previous_cluster names the recorded cluster. A fingerprint stops matching once
// the new CA is recorded. A name may stay the same, so it counts only if it was set after the last record.
func (c *connectedCluster) isPrevious(recorded clusters.Identity) bool {
	namesCA := recorded.CA != "" && strings.HasPrefix(strings.ToUpper(c.previous), recorded.CA)
	namesCluster := recorded.Name != "" && c.previous == recorded.Name && !recorded.NameIsSpent
	return namesCA || namesCluster
}

// isOffshoot reports whether a standalone node only has a copy of the recorded cluster's CA: it was separated
// from that cluster, or is a clone of that node with another name and address.
func (c *connectedCluster) isOffshoot(recorded clusters.Identity) bool {
	name := c.status.Identity()
	hasOtherName := recorded.Name != "" && name != "" && name != recorded.Name
	isStandalone := c.status.Name == ""
	if !hasOtherName || !isStandalone {
		return false
	}
	return recorded.Address != c.status.AddressOf(name)
}

// looksRebuilt reports whether the cluster has the recorded name and address, as far as they are known, and
// no guests except templates.
func (c *connectedCluster) looksRebuilt(ctx context.Context, recorded clusters.Identity) bool {
	canCompare := recorded.Name != "" && !apierrors.IsPermission(c.statusErr)
	if canCompare && (recorded.Name != c.status.Identity() || c.hasOtherAddress(recorded)) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	guests, err := c.client.View.Guests(ctx)
	return err == nil && !slices.ContainsFunc(guests, func(guest proxmox.Resource) bool { return !guest.IsKnownTemplate() })
}

func (c *connectedCluster) refusal(recorded clusters.Identity, more string) (diags diag.Diagnostics) {
	diags.AddError("The state belongs to another cluster", fmt.Sprintf(
		"This resource is in %s, but the provider is connected to %s. The resource was not changed, and stays in the state. "+checkConnection+
			"\n\nIf the cluster has a new CA, or the connected one is its successor, "+setPrevious+
			" The state then manages the objects of the same names there, and creates what is missing.%s",
		recorded, clusters.Identity{Name: c.status.Identity(), CA: c.ca()}, cmp.Or(recorded.CA, recorded.Name), more))
	return diags
}

func (c *connectedCluster) hasOtherAddress(recorded clusters.Identity) bool {
	address := c.status.AddressOf(recorded.Name)
	return recorded.Address != "" && address != "" && address != recorded.Address
}

const otherNode = "The state may belong to another node"

func (c *connectedCluster) describeAddress(recorded clusters.Identity) string {
	return fmt.Sprintf("The state is of %q at %s, but the provider is connected to a node of that name at %s. "+
		"The resources of the state are neither changed nor removed until that is settled. "+checkConnection+"\n\nIf the node has a new address, "+setPrevious,
		recorded.Name, recorded.Address, c.status.AddressOf(recorded.Name), cmp.Or(recorded.CA, recorded.Name))
}

// Doubt warns once if no CA identifies a standalone node, and the node of its name has another address.
func (c *connectedCluster) Doubt(recorded clusters.Identity) (diags diag.Diagnostics) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.warned {
		return diags
	}
	lacksCA := recorded.CA == "" || c.ca() == ""
	if lacksCA && !c.isPrevious(recorded) && c.hasOtherAddress(recorded) {
		c.warned = true
		diags.AddWarning(otherNode, c.describeAddress(recorded))
	}
	return diags
}

// MayBeDownFor is true for the fence, which is there for a cluster that does not respond.
func (*connectedCluster) MayBeDownFor(resourceType string) bool {
	return resourceType == typeName+"_"+fenceaction.Name
}
