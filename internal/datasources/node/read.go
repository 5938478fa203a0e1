package node

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// reader reads nodes.
type reader struct {
	client *proxmox.Client
	// apiNode is the name of the node that serves the API, or "" if the token may not read it.
	apiNode string
}

// newReader determines which node serves the API. Only /cluster/status reports that, and it
// requires Sys.Audit on /.
func newReader(ctx context.Context, client *proxmox.Client, diags *diag.Diagnostics) reader {
	r := reader{client: client}
	status, err := client.View.ClusterStatus(ctx)
	if apierrors.IsPermission(err) {
		return r
	}
	explain.AddError(diags, "identify the node that serves the API", err)
	for _, member := range status.Nodes {
		if member.Local {
			r.apiNode = member.Name
		}
	}
	return r
}

// read adds the values that only the node itself can report. For an unreachable node they stay
// null, with a warning if the cluster lists it as online.
func (r reader) read(ctx context.Context, node proxmox.Node, diags *diag.Diagnostics) model {
	m := fromNode(node)
	if r.apiNode != "" {
		m.AnswersAPI = new(node.Node == r.apiNode)
	}
	architecture, err := r.client.View.Architecture(ctx, node.Node)
	if !apierrors.IsUnavailable(err) { // Such as without quorum, of which the read of the details warns.
		explain.AddError(diags, "read the architectures of the nodes", err)
	}
	m.Architecture = nilIfZero(string(architecture))
	if !node.Online() {
		return m
	}
	err = r.readDetails(ctx, node.Node, &m, diags)
	action := fmt.Sprintf("read node %q", node.Node)
	if apierrors.IsUnavailable(err) {
		explain.AddWarning(diags, action, err)
		return m
	}
	explain.AddError(diags, action, err)
	return m
}

func (r reader) readDetails(ctx context.Context, name string, m *model, diags *diag.Diagnostics) error {
	version, err := r.client.Nodes.Version(ctx, name)
	if err != nil {
		return fmt.Errorf("version: %w", err)
	}
	bridges, err := r.client.View.Bridges(ctx, name)
	if err != nil {
		return fmt.Errorf("bridges: %w", err)
	}
	storages, err := r.client.View.Storages(ctx, name)
	if err != nil {
		return fmt.Errorf("storages: %w", err)
	}
	if len(storages) > 0 && storages[0].Unprobed {
		diags.AddWarning("A node timed out reading its storages",
			fmt.Sprintf("One of the storages of node %s is slow or does not respond, so active and available_bytes are null for all. `pvesm status` on the node shows which.", name))
	}
	m.Version = nilIfZero(version.String())
	m.Bridges = fromInterfaces(bridges)
	m.Storages = fromStorages(storages)
	return nil
}
