package guests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

const placementName = "placement"

func placementAttribute(kind string) schema.Attribute {
	return schema.StringAttribute{
		Optional: true,
		Validators: []validator.String{
			stringvalidator.OneOf("spread"), stringvalidator.AlsoRequires(path.MatchRoot("allowed_nodes")), stringvalidator.ConflictsWith(path.MatchRoot("node")),
		},
		MarkdownDescription: fmt.Sprintf("How the node of a new %[1]s is chosen. The only value, `spread`, chooses during the apply: of the `allowed_nodes` that are online and have "+
			"the %[1]s's storages and bridges, it takes the node with the least configured guest memory relative to its total memory. "+
			"With `anti_affinity`, the node with the fewest members comes first. Guests that the same apply creates are counted. It never moves an existing %[1]s.", kind),
	}
}

// spreads reports whether a new guest's node is chosen during the apply.
func spreads(config settings.Document) bool { return !settings.IsNull(config.Values[placementName]) }

// placements tracks the node choices of one run.
type placements struct {
	mu sync.Mutex
	// created lists the guests that this run is creating or has created. The cluster lists a new
	// guest late, and at first with its template's node and memory.
	created []*placement
	// vmids is the set of their VMIDs, once they have one.
	vmids map[int]bool
}

// placement is a guest, its node, its anti-affinity group and its memory in bytes.
type placement struct {
	name, node, group string
	memory            int64
}

// memoryOf returns the memory in a guest's settings in bytes, or 0 if it is not known.
func memoryOf(values map[string]attr.Value) int64 {
	mib, _ := settings.Fields(values["memory"])["mib"].(types.Int64)
	return mib.ValueInt64() << 20
}

// defaultMemory is the memory of a VM or container that sets none, in bytes.
const defaultMemory = 512 << 20

// checkNodes runs a plan's checks. For a new guest with placement it runs them once per allowed
// node, and returns the nodes that pass.
func (d *Draft) checkNodes(check func()) []string {
	if !d.Creates() || !spreads(d.Config) || d.Client == nil {
		check()
		return nil
	}
	allowed := d.Config.AllowedNodes()
	if len(allowed) == 0 { // Unknown until apply.
		d.Diags.Append(d.checkOn(types.StringUnknown(), check)...)
		return nil
	}
	var fit, reasons []string
	var failures []diag.Diagnostics
	for _, node := range slices.Sorted(slices.Values(allowed)) {
		found := d.checkOn(types.StringValue(node), check)
		d.Diags.Append(slices.DeleteFunc(found.Warnings(), isAboutNode)...)
		if !found.HasError() {
			fit = append(fit, node)
			continue
		}
		failures, reasons = append(failures, found.Errors()), append(reasons, node+": "+found.Errors()[0].Summary())
	}
	if len(fit) == 0 {
		d.Diags.Append(slices.Concat(failures...)...)
		return nil
	}
	if len(reasons) > 0 {
		d.Diags.AddAttributeWarning(settings.At("allowed_nodes"), "Placement skips some of allowed_nodes",
			fmt.Sprintf("%s\n\nThe %s is created on %s.", strings.Join(reasons, "\n"), d.Kind, strings.Join(fit, " or ")))
	}
	return fit
}

// decidePlacement lets the apply choose among the nodes that passed the checks.
func (d *Draft) decidePlacement(fit []string) {
	if len(fit) > 0 {
		d.Decided.Nodes, d.Decided.Memory = fit, cmp.Or(memoryOf(d.PlannedSettings()), defaultMemory)
	}
}

// isAboutNode reports whether a diagnostic applies only to the node that was checked.
func isAboutNode(found diag.Diagnostic) bool {
	located, ok := found.(diag.DiagnosticWithPath)
	return ok && located.Path().Equal(settings.At("node"))
}

// checkOn runs the checks as if node were configured, and returns their diagnostics.
func (d *Draft) checkOn(node attr.Value, check func()) diag.Diagnostics {
	var found diag.Diagnostics
	diags, configured, planned := d.Diags, d.Config.Values["node"], d.Plan.Values["node"]
	d.Diags, d.Config.Values["node"], d.Plan.Values["node"] = &found, node, node
	check()
	d.Diags, d.Config.Values["node"], d.Plan.Values["node"] = diags, configured, planned
	return found
}

// withPlacement calls work, after choosing the node if the guest is new.
func (a *Apply) withPlacement(ctx context.Context, work func(context.Context) error) error {
	if _, isGuest := a.Managed.Values[placementName]; !isGuest || a.State.Exists() {
		return work(ctx)
	}
	guest, err := a.place(ctx)
	if err == nil {
		err = work(ctx)
	}
	if a.Guest.VMID == 0 {
		a.placements.forget(guest)
	}
	return err
}

// place chooses the node of a new guest with placement. Any new guest whose node and memory are
// known is counted in later choices.
func (a *Apply) place(ctx context.Context) (*placement, error) {
	run := a.placements
	guest := &placement{name: a.Plan.Text(a.Kind.NameAttribute), node: a.Plan.Node(), group: a.Plan.Text(antiAffinityName), memory: memoryOf(a.Plan.Values)}
	run.mu.Lock()
	defer run.mu.Unlock()
	if spreads(a.Managed) {
		guest.memory = a.Decided.Memory
		var err error
		if guest.node, err = run.leastLoaded(ctx, a.Client, a.Decided, guest.group); err != nil {
			return nil, fmt.Errorf("choose its node: %w", err)
		}
		a.Plan.SetNode(guest.node)
	}
	if guest.node != "" && (guest.memory != 0 || guest.group != "") {
		run.created = append(run.created, guest)
	}
	return guest, nil
}

// forget stops counting a guest that was not created.
func (p *placements) forget(guest *placement) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.created = slices.DeleteFunc(p.created, func(other *placement) bool { return other == guest })
}

// leastLoaded returns the candidate with the fewest members of the group and, among those, the lowest
// share of its memory allocated once it has the guest. If the token cannot read the memory of all nodes, they are treated as equal in size.
func (p *placements) leastLoaded(ctx context.Context, client *proxmox.Client, of Decision, group string) (string, error) {
	nodes, err := client.View.Nodes(ctx)
	if err != nil {
		return "", err
	}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n proxmox.Node) bool { return !n.Online() || !slices.Contains(of.Nodes, n.Node) })
	if len(nodes) == 0 {
		return "", errors.New("no online node in allowed_nodes has the storages and bridges that the guest needs; plan again")
	}
	configured, err := p.configuredMemory(ctx, client)
	if err != nil {
		return "", err
	}
	members, err := p.members(ctx, client, group)
	if err != nil {
		return "", err
	}
	sized := !slices.ContainsFunc(nodes, func(n proxmox.Node) bool { return n.MaxMem == 0 })
	load := func(n proxmox.Node) float64 {
		if sized {
			return float64(configured[n.Node]+of.Memory) / float64(n.MaxMem)
		}
		return float64(configured[n.Node])
	}
	return slices.MinFunc(nodes, func(a, b proxmox.Node) int {
		return cmp.Or(cmp.Compare(members[a.Node], members[b.Node]), cmp.Compare(load(a), load(b)), cmp.Compare(a.Node, b.Node))
	}).Node, nil
}

// configuredMemory adds up the memory of the guests on each node, running or not, without templates.
func (p *placements) configuredMemory(ctx context.Context, client *proxmox.Client) (map[string]int64, error) {
	listed, err := client.View.Guests(ctx)
	if err != nil {
		return nil, err
	}
	memory, counted := map[string]int64{}, map[string]bool{}
	for _, guest := range p.created {
		memory[guest.node] += guest.memory
		counted[guest.name] = guest.memory != 0
	}
	for _, guest := range listed {
		if isCounted := client.IDs.IsOurs(guest.VMID) && (counted[guest.Name] || guest.Lock != ""); !isCounted && !bool(guest.Template) {
			memory[guest.Node] += int64(guest.MaxMem)
		}
	}
	return memory, nil
}
