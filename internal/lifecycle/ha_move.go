package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// HAMove describes how the HA rules affect the migration of an HA-managed guest.
type HAMove struct {
	// Along lists the other managed guests that HA migrates together with the guest.
	Along []proxmox.Guest
	// Refusal is the reason why the migration must not be requested, or "" if it may be.
	Refusal string

	affinity proxmox.HAAffinity
}

// CheckHAMove checks the migration of an HA-managed guest against the resource affinity rules. Among other reasons,
// it sets [HAMove.Refusal] if HA would also migrate a guest that the provider cannot prove it manages.
func CheckHAMove(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, target string) (HAMove, error) {
	affinity, err := c.HA.Affinity(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	move := HAMove{affinity: affinity}
	if err != nil {
		return move, err
	}
	if blockers := affinity.Blockers[target]; len(blockers) > 0 {
		move.Refusal = fmt.Sprintf("a negative HA affinity rule keeps it apart from %[1]s on %[2]s. If that is to leave %[2]s, migrate %[1]s first, "+
			"in an apply of its own, for example with -target. Two guests can swap their nodes only by way of a third node", strings.Join(blockers, ", "), target)
		return move, nil
	}
	if move.Refusal = move.rejectionOf(ctx, c, guest, target); move.Refusal != "" {
		return move, nil
	}
	var unmanaged []string
	for _, sid := range affinity.Dependents {
		kind, vmid := proxmox.ParseHASID(sid)
		listed, _, err := c.View.Guest(ctx, vmid)
		if err != nil {
			return move, err
		}
		if listed.Node == target {
			continue
		}
		var notOurs *proxmox.OwnershipError
		switch other, err := c.Gate.Marked(ctx, kind, vmid); {
		case err == nil:
			move.Along = append(move.Along, other)
		case proxmox.HasOwnership(err, proxmox.Gone):
		case errors.As(err, &notOurs), !c.VMIDRange().Contains(vmid):
			unmanaged = append(unmanaged, listed.Describe())
		default:
			return move, fmt.Errorf("cannot read %s, which HA migrates with it: %w", sid, err)
		}
	}
	if len(unmanaged) > 0 {
		move.Refusal = "a positive HA affinity rule would also migrate guests that are unmanaged, or that the provider cannot read: " +
			strings.Join(unmanaged, ", ") + ". Take them out of the rule, or migrate the guest in Proxmox VE"
	}
	return move, nil
}

// rejectionOf returns why the HA manager would reject or discard a migration to a node, or "".
func (m HAMove) rejectionOf(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, target string) string {
	switch judged := JudgeTarget(ctx, c, target); {
	case judged.Verdict != gueststate.Proceed:
		return judged.Cause + ". " + strings.TrimSuffix(judged.Remedy, ".")
	case slices.Contains(m.affinity.Forbidden, target):
		detailed, _ := m.WhyHAMovesBack(ctx, c, guest, target, true)
		return cmp.Or(detailed, "its HA rule does not allow "+target+", or prefers another node while failback is on")
	}
	return ""
}

// JudgeTarget returns whether an HA-managed guest can be migrated to a node, which depends on whether the node is in
// maintenance mode.
func JudgeTarget(ctx context.Context, c *proxmox.Client, target string) gueststate.Judgment {
	var found gueststate.Found
	if slices.Contains(c.View.NodesInMaintenance(ctx), target) {
		found.TargetInMaintenance = target
	}
	return found.Judge(gueststate.Only(gueststate.Migrate))
}

// IsTied reports whether a positive affinity rule ties the guest to other guests, whichever nodes they are on.
func (m HAMove) IsTied() bool { return len(m.affinity.Dependents) > 0 }

// runningContainers returns the running containers among the guest and the guests that HA migrates with it. HA stops
// these containers for the migration, and starts them again in a later round of its manager. The argument runs says
// whether the guest itself is running.
func (m HAMove) runningContainers(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, runs bool) ([]proxmox.Guest, error) {
	var running []proxmox.Guest
	if runs && guest.GuestKind() == guestconfig.KindContainer {
		running = append(running, guest)
	}
	for _, other := range m.Along {
		if other.GuestKind() != guestconfig.KindContainer {
			continue
		}
		status, _, err := statusAnywhere(ctx, c, other)
		if err != nil {
			return nil, err
		}
		if status.Running() {
			running = append(running, other)
		}
	}
	return running, nil
}

// AlongNames returns the names of the guests in [HAMove.Along], separated by commas.
func (m HAMove) AlongNames() string {
	names := make([]string, len(m.Along))
	for i, guest := range m.Along {
		names[i] = guest.String()
	}
	return strings.Join(names, ", ")
}

// WhyHAMovesBack returns why HA would move the guest away from target again after a migration, or "" if it would not.
// PVE may allow such a migration anyway. Without Sys.Audit on /, the HA rules are unknown and the result is "". The
// argument started says whether the guest will be running.
func (m HAMove) WhyHAMovesBack(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, target string, started bool) (string, error) {
	binding, err := c.HA.Binding(ctx, guest.GuestKind(), guest.VMID)
	if apierrors.IsPermission(err) {
		return "", nil
	}
	if err != nil || binding.Name == "" {
		return "", err
	}
	if _, listed := binding.Priorities[target]; binding.Strict && !listed {
		return fmt.Sprintf("HA keeps it on %s (%s), and would move it back. %s", strings.Join(slices.Sorted(maps.Keys(binding.Priorities)), ", "), binding.Name, howToMoveWith(binding)), nil
	}
	nodes, err := c.View.Nodes(ctx)
	var online []string
	inMaintenance := c.View.NodesInMaintenance(ctx)
	for _, node := range nodes {
		if node.Online() && !slices.Contains(inMaintenance, node.Node) {
			online = append(online, node.Node)
		}
	}
	preferred := slices.DeleteFunc(binding.Preferred(online), func(node string) bool { return len(m.affinity.Blockers[node]) > 0 })
	prefersOtherNode := len(preferred) > 0 && !slices.Contains(preferred, target)
	if !started || !binding.Failback || !prefersOtherNode {
		return "", err
	}
	return fmt.Sprintf("HA prefers %s (%s), and would move it back. %s. Or turn off failback "+
		"(ha.failback; on PVE 8, the group's nofailback) in a separate apply first", strings.Join(preferred, ", "), binding.Name, howToMoveWith(binding)), nil
}

// howToMoveWith returns advice on how to move a guest together with its HA rule or group. The advice differs, because
// a guest refers to its group, but a rule refers to its guests, so Terraform updates a rule only after its guests.
func howToMoveWith(binding proxmox.HABinding) string {
	if binding.IsGroup {
		return fmt.Sprintf("To move it, change the nodes of the HA group %s too, and let ha.group refer to that resource. "+
			"To give it another group, apply that first, and node afterwards", binding.Name)
	}
	return fmt.Sprintf("To move it, first apply the new nodes of the HA rule %s, which makes HA migrate it, and change node in a second apply. "+
		"With both nodes in allowed_nodes, one apply does both", binding.Name)
}
