package network

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/list/schema"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/listing"
)

// Read refreshes the listed interfaces. PVE returns their pending values, so that only applied shows whether they are active.
func (r *NodeNetwork) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	diags := &resp.Diagnostics
	state := settings.Load(ctx, req.State, diags)
	client := r.Client(diags)
	if diags.HasError() {
		return
	}
	node, isImport := state.Text("node"), settings.IsNull(state.Values["applied"])
	tfbase.SetIdentity(ctx, resp.Identity, identityOf(node, entriesOf(state).names()), diags)
	recordListed(r.Data, state)
	if r.Data.KeepsState(ctx, diags) {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts().Read, r.Data.Timeouts.Read, diags)
	defer cancel()

	network, err := client.View.NetworkConfig(ctx, node)
	var problem string
	if err == nil {
		problem, err = readReloadProblem(ctx, client, node, true)
	}
	switch {
	case apierrors.IsUnavailable(err) && !isImport && client.View.IsRemoved(ctx, node):
		diags.AddWarning("The node of a resource was removed from the cluster",
			"Node "+node+" has left the cluster, and with it its network. Remove the resource from the configuration, or choose another node.")
		resp.State.RemoveResource(ctx)
	case apierrors.IsUnavailable(err) && !isImport:
		r.Data.WarnNotRefreshed(diags, "network of node "+node, err)
	case err != nil:
		explain.AddError(diags, "read the network of node "+node, err)
	case isImport && !checkImported(state, network, diags):
	case lacksInterface(state, network) && !manageUse(node).IsGranted(ctx, client):
		diags.AddWarning("Cannot tell whether a network interface still exists: the token lacks privileges",
			"Grant the token the privileges to manage the network of node "+node+" again, without which Proxmox VE does not list its bridges. The last known state is kept.")
	default:
		now := refreshedNetwork(state, network, problem, diags)
		if len(entriesOf(now)) == 0 && len(entriesOf(state)) > 0 {
			resp.State.RemoveResource(ctx)
			return
		}
		if problem != "" && settings.IsFalse(now.Values["applied"]) {
			warnOfFailedReload(diags, "Network of node "+node, problem)
		}
		save(ctx, now, &resp.State, resp.Identity, diags)
	}
}

func manageUse(node string) tfbase.Use {
	return tfbase.Use{Capability: nodeResource, Action: "manage the network of node " + node, Scope: privileges.Scope{"node": {node}}}
}

func lacksInterface(state settings.Document, network proxmox.NetworkConfig) bool {
	return slices.ContainsFunc(entriesOf(state).names(), func(name string) bool { return network.Interface(name) == nil })
}

// refreshedNetwork returns a state with the values of the node. An entry stays while its deletion is pending, and
// until the reload that deletes it has succeeded.
func refreshedNetwork(state settings.Document, network proxmox.NetworkConfig, reloadProblem string, diags *diag.Diagnostics) settings.Document {
	all, current, pending := entriesOf(state), layoutOf(network), pendingChanges(network)
	isApplied := true
	for name, entry := range all {
		found := current[name]
		switch {
		case found == nil && (isPending(pending, name) || reloadProblem != ""):
			isApplied = false
		case found == nil:
			delete(all, name)
		default:
			found = maps.Clone(found)
			found["node"], found[reloadProblemKey] = state.Text("node"), reloadProblem
			all[name] = networkInterface.Refreshed(entry, found, diags)
			isApplied = isApplied && settings.IsTrue(all[name].Values["applied"])
		}
	}
	return withEntries(state, all, isApplied)
}

// namesWhere returns the sorted names of the interfaces that match.
func namesWhere(network proxmox.NetworkConfig, matches func(proxmox.Object) bool) []string {
	all := layoutOf(network)
	return slices.DeleteFunc(all.names(), func(name string) bool { return !matches(all[name]) })
}

// checkImported reports whether the node has all interfaces of an import id.
func checkImported(state settings.Document, network proxmox.NetworkConfig, diags *diag.Diagnostics) bool {
	has := namesWhere(network, func(each proxmox.Object) bool { return isWorthImporting(each) || isBlankCard(each) })
	for _, name := range entriesOf(state).names() {
		if !slices.Contains(has, name) {
			diags.AddError("Cannot import network interface "+state.Text("node")+"/"+name+": the node has no such bridge, bond, VLAN or card",
				"Name only these in the import id: "+objects.JoinNames(has)+".")
		}
	}
	return !diags.HasError()
}

// ImportState imports the named interfaces of a node. It never imports all, because the plan would delete those
// that the configuration does not list.
func (r *NodeNetwork) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	node, names, _ := strings.Cut(req.ID, "/")
	if req.ID == "" {
		node = tfbase.IdentityText(ctx, req.Identity, "node", &resp.Diagnostics)
		names = tfbase.IdentityText(ctx, req.Identity, "interfaces", &resp.Diagnostics)
	}
	var problems diag.Diagnostics
	rows.NodeSetting.Check(ctx, path.Root("node"), node, &problems)
	all, isValid := entries{}, !problems.HasError()
	for name := range strings.SplitSeq(names, ",") {
		all[name] = blankEntry(types.StringValue(node), name)
		isValid = isValid && interfaceName.MatchString(name)
	}
	if req.ID == "" && names == "" { // The identity of a resource without entries.
		all, isValid = entries{}, !problems.HasError()
	}
	if !isValid {
		resp.Diagnostics.AddError("Invalid import id for proxmox_"+nodeResource,
			fmt.Sprintf("%q is not of the form {node}/{interfaces}. Name the node and the interfaces to manage, as in pve1/vmbr0 or pve1/bond0,vmbr0.", cmp.Or(req.ID, node+"/"+names)))
		return
	}
	resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("node"), node)...)
	resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("interfaces"), all.value())...)
}

var _ list.ListResourceWithConfigure = (*NodeNetwork)(nil)

// NewNodeNetworkList returns the list resource.
func NewNodeNetworkList() list.ListResource { return NewNodeNetwork().(*NodeNetwork) }

// ListResourceConfigSchema describes the query, which has no arguments.
func (r *NodeNetwork) ListResourceConfigSchema(_ context.Context, _ list.ListResourceSchemaRequest, resp *list.ListResourceSchemaResponse) {
	resp.Schema = schema.Schema{MarkdownDescription: "Lists each node with all its bridges, bonds and VLANs that the token can see, and its network cards that have settings.\n\nThe list does not show " +
		"which of them Terraform manages: import only those that are yours."}
}

// List lists the networks of the nodes.
func (r *NodeNetwork) List(ctx context.Context, req list.ListRequest, stream *list.ListResultsStream) {
	client := listing.Open(ctx, req, stream, &r.ResourceBase, &struct{}{})
	if client == nil {
		return
	}
	candidates := func(ctx context.Context) ([]listing.Candidate, error) {
		nodes, err := client.View.Nodes(ctx)
		var all []listing.Candidate
		for _, node := range nodes {
			if !node.Online() {
				all = append(all, listing.Gap(fmt.Errorf("node %s is offline, so its network is not listed", node.Node)))
				continue
			}
			all = append(all, func(ctx context.Context) (*listing.Item, error) {
				network, err := client.View.NetworkConfig(ctx, node.Node)
				names := namesWhere(network, isWorthImporting)
				if len(names) == 0 {
					return nil, err
				}
				return &listing.Item{Name: node.Node, Identity: identityOf(node.Node, names)}, nil
			})
		}
		return all, err
	}
	listing.Search{Kind: r, Action: "list the networks of the nodes", Timeout: r.Data.Timeouts.Read, Candidates: candidates}.Stream(ctx, req, stream)
}
