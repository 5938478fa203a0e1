// Package clustercheck has the checks of nodes, storages and volumes that the plans of several resources share.
package clustercheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// contentNames maps storage content types to their display names.
var contentNames = map[string]string{
	"images": "disk images", "iso": "ISO images", "rootdir": "container volumes", "vztmpl": "container templates", "import": "images for import",
	"backup": "backups", "snippets": "snippets",
}

// CheckNode adds an error if a node does not exist or is offline. The provider's ignore_checks can turn the error about
// an offline node into a warning. CheckNode returns whether the plan can continue.
func CheckNode(ctx context.Context, client *proxmox.Client, node string, at path.Path, diags *diag.Diagnostics) bool {
	nodes, err := client.View.Nodes(ctx)
	if err != nil {
		return !forecast.In(ctx).Report(diags, forecast.Cluster.CannotRead(at, "list the cluster's nodes", err))
	}
	var all []string
	for _, each := range nodes {
		if each.Node == node && !each.Online() {
			return !forecast.In(ctx).Report(diags, forecast.Cluster.Finds(at, "Node "+node+" is "+each.Status,
				"Start the node, or choose another node. Where node is not set, the provider's defaults.node applies."))
		}
		if each.Node == node {
			return true
		}
		all = append(all, each.Node)
	}
	slices.Sort(all)
	diags.AddAttributeError(at, "There is no node "+node, "The cluster's nodes are "+strings.Join(all, ", ")+".")
	return false
}

// FindStorage returns the named storage if the node can use it for the content type. Otherwise it adds an error, which
// the provider's ignore_checks can turn into a warning. It also returns whether the plan can continue. If the node does
// not list the storage, the returned storage has only its name.
func FindStorage(ctx context.Context, client *proxmox.Client, storages proxmox.NodeStorages, node, name, content string, at path.Path, diags *diag.Diagnostics) (proxmox.NodeStorage, bool) {
	storage, found := findUsableStorage(ctx, client, storages, node, name, content, at, diags)
	if storage.HasOnlyLUNs() {
		diags.AddAttributeError(at, fmt.Sprintf("Cannot create a volume on storage %q: it has only LUNs", name),
			"Set the storage attribute to another storage. To attach an existing iSCSI LUN to a VM, set the lun attribute of a disk.")
		return proxmox.NodeStorage{}, false
	}
	return storage, found
}

func findUsableStorage(ctx context.Context, client *proxmox.Client, storages proxmox.NodeStorages, node, name, content string, at path.Path, diags *diag.Diagnostics) (proxmox.NodeStorage, bool) {
	var summary, detail string
	storage, listed := storages.Lookup(name)
	switch {
	case !listed && !client.Facts.KnowsAllCreated():
		fails := ReportMissing(ctx, client, forecast.Storage, at, fmt.Sprintf("There is no storage %q on node %s", name, node), "Create it first, or choose another storage.", diags)
		return proxmox.NodeStorage{Storage: name}, !fails
	case !listed && MayBeHidden(ctx, client, name):
		summary = fmt.Sprintf("The token cannot see a storage %q on node %s", name, node)
		needed := "Datastore.Audit and Datastore.AllocateSpace"
		if slices.Contains([]string{"iso", "import", "vztmpl"}, content) {
			needed = "Datastore.Audit" // Images and templates are no guest volumes, so they need no Datastore.AllocateSpace.
		}
		detail = fmt.Sprintf("If the storage exists, grant the token %s on /storage/%s. Storages that the "+
			"token can see there: %s.", needed, name, enabledStorages(storages))
	case !listed:
		summary = fmt.Sprintf("There is no storage %q on node %s", name, node)
		detail = "Storages that the token can see there: " + enabledStorages(storages) + "." + ifProvidedLater
	case !bool(storage.Enabled):
		summary = fmt.Sprintf("Storage %q is not enabled on node %s", name, node)
		detail = "It is " + WhyNotEnabled(ctx, client, name) + ". Enable it in Proxmox VE, or choose another." + ifProvidedLater
	case !bool(storage.Active):
		summary = fmt.Sprintf("Storage %q is not active on node %s", name, node)
		detail = "The storage is enabled, but the node cannot reach it right now. Check it with `pvesm status`, or choose another storage."
	case !storage.Allows(content):
		summary = fmt.Sprintf("Storage %q does not allow %s", name, contentNames[content])
		detail = fmt.Sprintf("It allows %s; %s need the content type %s.", strings.Join(storage.Content, ", "), contentNames[content], content) + ifProvidedLater
	default:
		return storage, true
	}
	if forecast.In(ctx).Report(diags, forecast.Storage.Finds(at, summary, detail)) {
		return proxmox.NodeStorage{}, false
	}
	storage.Storage = name
	return storage, true
}

// MayBeHidden reports whether PVE would omit a storage of this name from the token's lists.
func MayBeHidden(ctx context.Context, client *proxmox.Client, storage string) bool {
	granted, err := client.View.Permissions(ctx)
	if err != nil {
		return true
	}
	return !granted.Holds("/storage/"+storage, "Datastore.Audit") && !granted.Holds("/storage/"+storage, "Datastore.AllocateSpace")
}

// WhyNotEnabled returns why a storage is not enabled on a node, such as "disabled", to complete the sentence "It is …".
// The node's storage list does not include the reason, so the function reads the cluster's storage configuration. If
// that read fails, it names both possible reasons.
func WhyNotEnabled(ctx context.Context, client *proxmox.Client, storage string) string {
	switch config, isVisible, _ := client.View.StorageConfig(ctx, storage); {
	case !isVisible:
		return "disabled, or limited to other nodes"
	case bool(config.Disabled):
		return "disabled"
	default:
		return "limited to other nodes: " + strings.Join(config.Nodes, ", ")
	}
}

// enabledStorages names the storages that are enabled on a node. The node's list also has the storages that are
// disabled, or limited to other nodes.
func enabledStorages(storages proxmox.NodeStorages) string {
	var all []string
	for _, s := range storages {
		if s.Enabled {
			all = append(all, s.Storage)
		}
	}
	slices.Sort(all)
	return cmp.Or(strings.Join(all, ", "), "none")
}

// ifProvidedLater is advice for an error about a missing or unusable object, such as a storage, that another resource
// may create or change in the same apply. The plan of a resource sees such a change only if it depends on that
// resource.
const ifProvidedLater = " If this apply creates or changes it, refer to its resource, or name that in depends_on."

// ReportMissing adds an error for an object that neither exists in the cluster nor is planned in this run, and returns
// whether the plan fails. It adds a warning instead if both of these hold: another provider block may create the object
// without this process knowing, and a failed apply would not lose a guest.
func ReportMissing(ctx context.Context, client *proxmox.Client, check forecast.Check, at path.Path, summary, detail string, diags *diag.Diagnostics) (fails bool) {
	switch policy := forecast.In(ctx); {
	case client.Facts.KnowsAllCreated():
		return policy.Report(diags, check.Finds(at, summary, detail+ifProvidedLater))
	case policy != nil && policy.RisksGuest:
		return policy.Report(diags, check.Finds(at, summary, detail+" If another provider block creates it, apply that resource first, with -target."+client.Facts.WhyNoPeers()))
	}
	diags.AddAttributeWarning(at, "An object that the plan refers to does not exist yet",
		summary+". The apply fails unless another provider block creates it."+client.Facts.WhyNoPeers())
	return false
}
