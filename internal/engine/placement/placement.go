// Package placement chooses the node of a new or migrating guest, by anti-affinity and then by configured memory.
package placement

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/rolling"
)

// members counts the members of an anti-affinity group on each node, including the guests that this run creates.
func (p *Run) members(ctx context.Context, client *proxmox.Client, group string) (map[string]int, error) {
	counts := map[string]int{}
	if group == "" {
		return counts, nil
	}
	listed, err := client.View.Guests(ctx)
	for _, guest := range listed {
		if !IsMember(client, guest, group) || p.vmids[guest.VMID] {
			continue
		}
		// A guest that was copied from a member outside Terraform has the group's tag too, but is not counted.
		// Detecting such a copy takes a read, so only stopped guests are checked: most copies are stopped, and most
		// members run.
		if guest.IsUp() || !rolling.IsCopy(ctx, client, rolling.GuestOf(guest)) {
			counts[guest.Node]++
		}
	}
	for _, guest := range p.created {
		if guest.Group == group {
			counts[guest.Node]++
		}
	}
	return counts, err
}

// RecordCreated records the VMID of a new guest that [Run.Add] or [Run.Spread] has already counted on a node, so that
// the guest is not counted twice once it appears in the cluster's list of guests.
func (p *Run) RecordCreated(vmid int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.vmids == nil {
		p.vmids = map[int]bool{}
	}
	p.vmids[vmid] = true
}

// Run tracks on which nodes one Terraform run has placed guests.
type Run struct {
	mu sync.Mutex
	// created lists the guests that this run creates, or migrates to a node that it has chosen. The cluster's list
	// cannot be used for them, because it shows a new guest late, and at first with its template's node and memory.
	created []*Guest
	// vmids has the VMIDs of the guests in created, once they are allocated.
	vmids map[int]bool
}

// Add counts a new guest towards its node's load when nodes are chosen for later guests. It does nothing if the guest
// has no node, or has neither a memory size nor an anti-affinity group.
func (p *Run) Add(guest *Guest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.add(guest)
}

func (p *Run) add(guest *Guest) {
	hasWeight := guest.Memory != 0 || guest.Group != ""
	if guest.Node != "" && hasWeight {
		p.created = append(p.created, guest)
	}
}

// Spread sets the guest's node to the least loaded of the candidates, and counts the guest on that node in later
// choices.
func (p *Run) Spread(ctx context.Context, client *proxmox.Client, guest *Guest, candidates []string) (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	guest.Node, err = p.leastLoaded(ctx, client, guest, candidates)
	p.add(guest)
	return err
}

// Forget stops counting a guest that was not created.
func (p *Run) Forget(guest *Guest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.created = slices.DeleteFunc(p.created, func(other *Guest) bool { return other == guest })
}

// leastLoaded returns the candidate node with the fewest members of the guest's anti-affinity group. Among several such
// nodes, it returns the one with the lowest share of its memory allocated, including the new guest. If the token cannot
// read the memory of all nodes, they are treated as equal in size.
func (p *Run) leastLoaded(ctx context.Context, client *proxmox.Client, guest *Guest, candidates []string) (string, error) {
	nodes, err := client.View.Nodes(ctx)
	if err != nil {
		return "", err
	}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n proxmox.Node) bool { return !n.Online() || !slices.Contains(candidates, n.Node) })
	if len(nodes) == 0 {
		return "", errors.New("no online node in allowed_nodes has the storages and bridges that the guest needs; plan again")
	}
	configured, err := p.configuredMemory(ctx, client)
	if err != nil {
		return "", err
	}
	members, err := p.members(ctx, client, guest.Group)
	if err != nil {
		return "", err
	}
	sized := !slices.ContainsFunc(nodes, func(n proxmox.Node) bool { return n.MaxMem == 0 })
	load := func(n proxmox.Node) float64 {
		if sized {
			return float64(configured[n.Node]+guest.Memory) / float64(n.MaxMem)
		}
		return float64(configured[n.Node])
	}
	return slices.MinFunc(nodes, func(a, b proxmox.Node) int {
		return cmp.Or(cmp.Compare(members[a.Node], members[b.Node]), cmp.Compare(load(a), load(b)), cmp.Compare(a.Node, b.Node))
	}).Node, nil
}

// configuredMemory adds up the memory of the guests on each node, running or not, without templates.
func (p *Run) configuredMemory(ctx context.Context, client *proxmox.Client) (map[string]int64, error) {
	listed, err := client.View.Guests(ctx)
	if err != nil {
		return nil, err
	}
	memory, counted := map[string]int64{}, map[string]bool{}
	for _, guest := range p.created {
		memory[guest.Node] += guest.Memory
		counted[guest.Name] = guest.Memory != 0
	}
	for _, guest := range listed {
		reported, isKnown := guest.Reported()
		if !isKnown {
			continue // The cluster's list does not have this guest's memory either.
		}
		mayBeNew := counted[reported.Name] || guest.Lock != ""
		isCounted := (client.IDs.IsOurs(guest.VMID) || p.vmids[guest.VMID]) && mayBeNew
		if !isCounted && !reported.Template {
			memory[guest.Node] += int64(guest.MaxMem)
		}
	}
	return memory, nil
}

// Guest is a guest for which a node is chosen. Group is its anti-affinity group, and Memory is in bytes.
type Guest struct {
	Name, Node, Group string
	Memory            int64
}

// IsMember reports whether a listed guest belongs to an anti-affinity group.
func IsMember(client *proxmox.Client, guest proxmox.Resource, group string) bool {
	_, tags := records.SplitTags(guest.Tags)
	return group != "" && tags.AntiAffinity == group && client.VMIDRange().Contains(guest.VMID)
}
