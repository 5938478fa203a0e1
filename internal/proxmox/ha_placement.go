package proxmox

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// HAAffinity is what the resource affinity rules mean for the migration of an HA guest. It names
// guests by their HA resource IDs.
type HAAffinity struct {
	// Dependents are migrated with the guest.
	Dependents []string
	// Blockers are, by node, the guests that the guest must stay apart from.
	Blockers map[string][]string
	// Forbidden are the nodes to which HA rejects a migration because of the guest's node rule. Older
	// versions report none, accept the migration and undo it.
	Forbidden []string
}

// Affinity reads a guest's resource affinity from the precondition check of a migration, which
// needs only VM.Migrate. It is empty before PVE 9.
func (s *HAService) Affinity(ctx context.Context, kind guestconfig.Kind, node string, vmid int) (HAAffinity, error) {
	type obstacles map[string]struct {
		Blocking []struct {
			SID   string `json:"sid"`
			Cause string `json:"cause"`
		} `json:"blocking-ha-resources"`
	}
	var check struct {
		Dependents  []string  `json:"dependent-ha-resources"`
		OfVM        obstacles `json:"not_allowed_nodes"`
		OfContainer obstacles `json:"not-allowed-nodes"`
	}
	err := s.c.get(ctx, s.c.Guests(kind).path(node, vmid, "migrate"), nil, &check)
	if apierrors.IsNotImplemented(err) {
		return HAAffinity{}, nil
	}
	affinity := HAAffinity{Dependents: check.Dependents, Blockers: map[string][]string{}}
	for _, nodes := range []obstacles{check.OfVM, check.OfContainer} {
		for name, against := range nodes {
			for _, blocker := range against.Blocking {
				if blocker.Cause == "node-affinity" {
					affinity.Forbidden = append(affinity.Forbidden, name)
					continue
				}
				affinity.Blockers[name] = append(affinity.Blockers[name], blocker.SID)
			}
		}
	}
	if err != nil {
		return affinity, err
	}
	return s.c.View.withPlannedRules(ctx, vmid, affinity)
}

// ParseHASID is the inverse of [HASID]. It also accepts a bare VMID.
func ParseHASID(sid string) (kind guestconfig.Kind, vmid int) {
	vmid, _ = strconv.Atoi(sid[strings.Index(sid, ":")+1:]) // 0 is no guest.
	if strings.HasPrefix(sid, "ct:") {
		return guestconfig.KindContainer, vmid
	}
	return guestconfig.KindVM, vmid
}

// HABinding is the node affinity rule or the group of an HA guest.
type HABinding struct {
	// Name is the name of the rule or group, or "" if the guest has none.
	Name string
	// Priorities has the nodes that it selects.
	Priorities map[string]int
	// Strict is set if the guest may not run on other nodes. Failback is set if the manager moves
	// the started guest to a node of the highest priority.
	Strict, Failback bool
	// IsGroup is set for a group.
	IsGroup bool
}

// Preferred returns the sorted nodes that have the highest priority among the given ones.
func (b HABinding) Preferred(among []string) []string {
	var preferred []string
	for _, node := range slices.Sorted(maps.Keys(b.Priorities)) {
		switch {
		case !slices.Contains(among, node):
		case len(preferred) == 0 || b.Priorities[node] > b.Priorities[preferred[0]]:
			preferred = []string{node}
		case b.Priorities[node] == b.Priorities[preferred[0]]:
			preferred = append(preferred, node)
		}
	}
	return preferred
}

// Binding returns a guest's node affinity rule or, before PVE 9, its group. The rule of one of its
// dependents applies to it too. It needs Sys.Audit on /.
func (s *HAService) Binding(ctx context.Context, kind guestconfig.Kind, vmid int) (HABinding, error) {
	sid := HASID(kind, vmid)
	var resource struct {
		Group    string      `json:"group"`
		Failback *codec.Bool `json:"failback"`
	}
	if err := s.c.get(ctx, at("cluster", "ha", "resources", sid), nil, &resource); err != nil {
		return HABinding{}, err
	}
	rules, rulesErr := s.Rules(ctx)
	nodes, nodesErr := s.c.View.Nodes(ctx)
	names := make([]string, len(nodes))
	for i, node := range nodes {
		names[i] = node.Node
	}
	rule := HARules(rules).after(s.c.View.savedHARules()).InEffect().NodeRuleOf(vmid, resource.Group)
	failback := !rule.NoFailback && (resource.Failback == nil || bool(*resource.Failback))
	return HABinding{rule.Name, rule.NodesAmong(names), rule.Strict, failback, resource.Group != "" && resource.Group == rule.Name}, cmp.Or(rulesErr, nodesErr)
}

// HAGroup is a group of nodes for HA guests, as used before PVE 9.
type HAGroup struct {
	Name  string `json:"group"`
	Nodes string `json:"nodes"`
	// Restricted is set if the group's guests may not run on other nodes.
	Restricted codec.Bool `json:"restricted"`
	NoFailback codec.Bool `json:"nofailback"`
}

// Preferred returns the nodes with the highest priority. Guests are placed on these as long
// as one is available.
func (r HARule) Preferred() []string {
	return HABinding{Priorities: r.Priorities}.Preferred(slices.Collect(maps.Keys(r.Priorities)))
}

// Groups lists the HA groups. It needs Sys.Audit on /. PVE 9 rejects the call once it has
// converted the groups to rules.
func (s *HAService) Groups(ctx context.Context) ([]HAGroup, error) {
	var groups []HAGroup
	err := s.c.get(ctx, at("cluster", "ha", "groups"), nil, &groups)
	return groups, err
}

// haPriorities parses a list such as "pve1:2,pve2".
func haPriorities(list string) map[string]int {
	priorities := map[string]int{}
	for each := range strings.SplitSeq(list, ",") {
		node, priority, _ := strings.Cut(strings.TrimSpace(each), ":")
		priorities[node], _ = strconv.Atoi(priority) // It defaults to 0.
	}
	return priorities
}
