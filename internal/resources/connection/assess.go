package connection

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

const (
	// maxSkew is the clock difference at which PVE rejects another node's tickets.
	maxSkew = 5 * time.Minute
	// skewStep is the precision of the reported difference. A finer one would change with every
	// refresh.
	skewStep = 10 * time.Second
)

// assessment is one check of a cluster against the declared requirements.
type assessment struct {
	client    *proxmox.Client
	vmidRange proxmox.VMIDRange
	diags     *diag.Diagnostics

	cluster      string
	pool         string
	capabilities []string
	storages     map[string]storageClass
	networks     map[string]networkClass
	templates    []int

	granted proxmox.Permissions
	// vnets are the declared bridges that are VNets. They are in their own zone, which the nodes'
	// lists do not show.
	vnets map[string]bool

	identity, answering string
	version             proxmox.Version
	nodes               map[string]nodeModel
	online              []string
	privileges          map[string]privilegeModel
	conditions          []condition
}

func newAssessment(ctx context.Context, client *proxmox.Client, bounds proxmox.VMIDRange, m *model, diags *diag.Diagnostics) *assessment {
	a := &assessment{
		client: client, vmidRange: bounds, diags: diags, cluster: m.Cluster.ValueString(), pool: m.Pool.ValueString(),
		vnets: map[string]bool{}, nodes: map[string]nodeModel{}, privileges: map[string]privilegeModel{}, online: []string{},
	}
	diags.Append(m.Capabilities.ElementsAs(ctx, &a.capabilities, false)...)
	diags.Append(listed(ctx, m.StorageClasses).ElementsAs(ctx, &a.storages, false)...)
	diags.Append(listed(ctx, m.NetworkClasses).ElementsAs(ctx, &a.networks, false)...)
	diags.Append(m.Templates.ElementsAs(ctx, &a.templates, false)...)
	slices.Sort(a.capabilities)
	slices.Sort(a.templates)
	return a
}

// value unwraps the result of a conversion, and adds its diagnostics to the assessment's.
func value[T any](converted T, problems diag.Diagnostics) func(*assessment) T {
	return func(a *assessment) T {
		a.diags.Append(problems...)
		return converted
	}
}

func (a *assessment) add(kind, subject, status, format string, args ...any) {
	a.conditions = append(a.conditions, condition{Type: kind, Subject: subject, Status: status, Reason: fmt.Sprintf(format, args...)})
}

// met adds a condition that is met.
func (a *assessment) met(kind, subject string) { a.add(kind, subject, met, "") }

// identify determines which cluster responds. If it is not the declared or previously known one,
// that is an error, and nothing else is checked.
func (a *assessment) identify(ctx context.Context, known string) bool {
	status, err := a.client.Cluster.Status(ctx)
	if apierrors.IsPermission(err) {
		return a.unidentified(known)
	}
	if err != nil {
		explain.AddError(a.diags, "identify the cluster behind the endpoint", err)
		return false
	}
	a.identity = status.Identity()
	for _, node := range status.Nodes {
		if node.Local {
			a.answering = node.Name
		}
	}
	switch {
	case a.cluster != "" && !status.Is(a.cluster):
		a.diags.AddAttributeError(path.Root("cluster"), "The endpoint belongs to an unexpected cluster",
			fmt.Sprintf("The configuration expects %q, but the endpoint belongs to %s. Nothing was changed. Correct the provider's "+
				"endpoint or the cluster attribute.", a.cluster, clusterOf(status)))
		return false
	case known != "" && !status.Is(known) && handover.ClusterOf(ctx) != handover.ClusterConfirmed:
		a.diags.AddError("The endpoint belongs to an unexpected cluster",
			fmt.Sprintf("This connection was created for %q, but the endpoint belongs to %s. Nothing was changed. Correct the "+
				"provider's endpoint. If the cluster was renamed or rebuilt, set previous_cluster = %[1]q in the provider block for one apply.", known, clusterOf(status)))
		return false
	}
	a.met("cluster", a.identity)
	// Only a node with quorum is queried, so the response proves quorum.
	a.met("quorum", a.identity)
	return true
}

// unidentified handles a token that may not identify the cluster. The condition is unmet if a
// cluster was declared, and unknown otherwise.
func (a *assessment) unidentified(known string) bool {
	const needed = "identifying the cluster requires Sys.Audit on /, which need not propagate"
	if a.cluster != "" {
		a.add("cluster", a.cluster, unmet, needed)
		return true
	}
	a.identity = known
	a.add("cluster", known, unknown, needed)
	return true
}

// ensurePool creates the pool if it does not exist.
func (a *assessment) ensurePool(ctx context.Context, pool string) {
	if a.checkPool(ctx, pool) {
		return
	}
	err := a.client.Pools.Create(ctx, pool, "Guests and reserved guest ids of Terraform")
	a.conditions = slices.DeleteFunc(a.conditions, func(c condition) bool { return c.Type == "pool" })
	switch {
	// A pool that turns out to exist is fine.
	case err == nil, apierrors.IsExists(err):
		a.met("pool", pool)
	case apierrors.IsPermission(err):
		a.add("pool", pool, unmet, "it does not exist or is not visible, and creating it requires Pool.Allocate on /pool/%s", pool)
	default:
		explain.AddAttributeError(a.diags, path.Root("pool"), fmt.Sprintf("create the pool %q", pool), err)
	}
}

// checkPool reports whether the pool exists, and records the condition.
func (a *assessment) checkPool(ctx context.Context, pool string) bool {
	pools, err := a.client.Pools.List(ctx)
	if err != nil {
		explain.AddAttributeError(a.diags, path.Root("pool"), "list the pools", err)
		return false
	}
	if slices.ContainsFunc(pools, func(p proxmox.Pool) bool { return p.ID == pool }) {
		a.met("pool", pool)
		return true
	}
	a.add("pool", pool, unmet, "it does not exist, or the token lacks Pool.Audit on /pool/%s to see it", pool)
	return false
}

// examine checks everything except the identity and the pool.
func (a *assessment) examine(ctx context.Context) {
	if a.diags.HasError() {
		return
	}
	var err error
	if a.version, err = a.client.Cluster.Version(ctx); err != nil {
		explain.AddError(a.diags, "read the version of Proxmox VE", err)
		return
	}
	if a.granted, err = a.client.Access.Permissions(ctx, ""); err != nil {
		explain.AddError(a.diags, "read the token's privileges", err)
		return
	}
	if a.version.AtLeast(8, 4) {
		a.met("version", a.version.String())
	} else {
		a.add("version", a.version.String(), unmet, "the provider needs Proxmox VE 8.4 or 9")
	}
	a.examineNodes(ctx)
	a.examineStorages(ctx)
	a.examineNetworks(ctx)
	a.examineCapabilities()
	a.examineTemplates(ctx)
}

// examineNodes checks the nodes and their clocks.
func (a *assessment) examineNodes(ctx context.Context) {
	nodes, err := a.client.Nodes.List(ctx)
	if err != nil {
		explain.AddError(a.diags, "list the cluster's nodes", err)
		return
	}
	for _, node := range nodes {
		found := nodeModel{Online: types.BoolValue(node.Online())}
		if node.Online() {
			a.online = append(a.online, node.Node)
			a.examineNode(ctx, node.Node, &found)
		} else {
			a.add("node", node.Node, unknown, "it is %s, so its storages and bridges were not checked", node.Status)
		}
		a.nodes[node.Node] = found
	}
	slices.Sort(a.online)
}

func (a *assessment) examineNode(ctx context.Context, node string, found *nodeModel) {
	version, err := a.client.Nodes.Version(ctx, node)
	if err != nil {
		a.add("node", node, unknown, "it does not respond: %v", err)
		return
	}
	found.Version = types.StringValue(version.String())
	a.met("node", node)
	asked := time.Now()
	clock, err := a.client.Nodes.Time(ctx, node)
	switch {
	case apierrors.IsPermission(err):
		a.add("clock", node, unknown, "reading it requires Sys.Audit on /nodes/%s", node)
	case err != nil:
		a.add("clock", node, unknown, "it cannot be read: %v", err)
	default:
		// PVE reports whole seconds. Assume that it read its clock halfway through the request.
		skew := clock.Sub(asked.Add(time.Since(asked) / 2)).Truncate(skewStep)
		found.ClockSkew = types.Int64Value(int64(skew / time.Second))
		a.recordClock(node, skew)
	}
}

func (a *assessment) recordClock(node string, skew time.Duration) {
	if skew.Abs() < maxSkew {
		a.met("clock", node)
		return
	}
	direction := "ahead of"
	if skew < 0 {
		direction = "behind"
	}
	a.add("clock", node, unmet, "it is %s %s the clock of the machine that runs Terraform, which affects the validity of certificates and tickets", skew.Abs(), direction)
}

// examineCapabilities checks the token's privileges against the declared capabilities.
func (a *assessment) examineCapabilities() {
	for _, name := range a.capabilities {
		capability, _ := privileges.CapabilityOf(name)
		proof, lacks := privileges.Check(a.granted, capability, a.scope(), a.version)
		if slices.Contains(capability.Needs, privileges.NeedAllocate) {
			privileges.ForNewGuest(a.granted, lacks, a.mayHaveNewGuest)
		}
		for _, lack := range lacks {
			proof = min(proof, lack.Proof)
		}
		found := privilegeModel{State: proof.String(), Missing: []string{}, Inferred: []string{}}
		for _, lack := range lacks {
			if lack.Proof == privileges.Missing {
				found.Missing = append(found.Missing, lack.String())
			} else {
				found.Inferred = append(found.Inferred, lack.String())
			}
		}
		a.privileges[name] = found
		a.recordCapability(name, found)
	}
}

// mayHaveNewGuest reports whether a new guest can be at an ACL path. A resource may choose another pool than the default.
func (a *assessment) mayHaveNewGuest(path string, _ privileges.Need) bool {
	vmid := privileges.VMIDOf(path)
	isGuestOrPool := vmid != 0 || strings.HasPrefix(path, "/pool/")
	if !isGuestOrPool || slices.Contains(a.templates, vmid) {
		return false
	}
	isInRange := vmid != 0 && a.vmidRange.Contains(vmid)
	return isInRange || a.granted.Has(path, privileges.NeedAllocate.Privilege)
}

// scope returns the declared objects.
func (a *assessment) scope() privileges.Scope {
	scope := privileges.Scope{"node": a.online}
	if a.pool != "" {
		scope["pool"] = []string{a.pool}
	}
	for _, vmid := range a.templates {
		scope["template"] = append(scope["template"], fmt.Sprint(vmid))
	}
	for _, name := range slices.Sorted(maps.Keys(a.networks)) {
		if bridge := a.networks[name].Bridge; !a.vnets[bridge] {
			scope["bridge"] = append(scope["bridge"], bridge)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(a.storages)) {
		scope["storage"] = append(scope["storage"], a.storages[name].Storage)
		for _, content := range a.storages[name].Content {
			scope[content] = append(scope[content], a.storages[name].Storage)
		}
	}
	return scope
}
