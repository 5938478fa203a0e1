package startcheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
)

// NodeOf returns the facts about the node on which the plan checks the guest. They are empty if the node is unknown.
func NodeOf(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) Node {
	name := c.Node
	if name == "" || c.Client == nil {
		return Node{}
	}
	processorOf := func(node string) processor {
		return processor{c.Decided.IsARMNode(node), func() bool {
			architecture, err := c.Client.View.Architecture(ctx, node)
			return !f.CouldNotCheck("the architecture of the node", err) && architecture == proxmox.X86
		}}
	}
	return Node{
		name: name, isNew: c.Moves() && c.KeepsRunning(), processor: processorOf(name), former: processorOf(c.State.Node()),
		bridgeMTU: func(bridge string) int { return c.Client.View.LargestMTU(ctx, name, bridge) },
		machineTypes: func() []string {
			types, err := c.Client.View.MachineTypes(ctx, name)
			f.CouldNotCheck("whether the node has the machine type", err)
			return types
		},
	}
}

const mtuSummary = "The MTU of a network device exceeds its bridge's"

// nodeRules are the rules that depend on the VM's node.
var nodeRules = []rule{
	{at: "machine.type", summary: "The node does not have the machine type", nodeMayChange: true, check: missingMachineType},
	{at: "network.*.mtu", summary: mtuSummary, nodeMayChange: true, check: func(g *guest) string {
		if g.text("network.*.model") != "virtio" {
			return "" // PVE ignores the MTU of other models.
		}
		return aboveBridgeMTU(g)
	}},
	{at: "disks.*.aio", summary: "Native I/O does not work with the host's page cache", check: func(g *guest) string {
		cache := g.text("disks.*.cache")
		isCached := slices.Contains([]string{"writeback", "writethrough", "unsafe"}, cache)
		isNativeWithCache := isCached && g.text("disks.*.aio") == "native"
		if isNativeWithCache && g.Node.OpensByPath != nil && g.Node.OpensByPath(g.slot) {
			return fmt.Sprintf(`aio is native, and cache is %s. Set aio = "threads", or set cache to none or directsync.`, cache)
		}
		return ""
	}},
}

func aboveBridgeMTU(g *guest) string {
	mtu, bridge := g.integer("network.*.mtu"), g.text("network.*.bridge")
	if mtu <= 1 || g.undecided || g.Node.bridgeMTU == nil {
		return ""
	}
	most := int64(g.Node.bridgeMTU(bridge))
	if most == 0 || mtu <= most {
		return ""
	}
	return fmt.Sprintf("mtu is %d, but the bridge %s on node %s has %d. Set mtu to at most %[4]d, or raise the MTU in the bridge's configuration first. "+
		"If the same apply does that, add the bridge's proxmox_network_interface to depends_on.", mtu, bridge, g.Node.name, most)
}

// listedMachine matches the machine types that a node would list: the family, the version and PVE's revision.
var listedMachine = lazyregexp.New(`^(pc-i440fx-|pc-q35-|pc-)(\d+\.\d+)(?:\+pve0|(\+pve\d+))?(?:\.pxe)?$`)

func missingMachineType(g *guest) string {
	m := listedMachine.FindStringSubmatch(g.text("machine.type"))
	if m == nil || g.Node.machineTypes == nil {
		return ""
	}
	wanted := m[1] + m[2]
	family := slices.DeleteFunc(slices.Clone(g.Node.machineTypes()), func(id string) bool { return !strings.HasPrefix(id, m[1]) })
	if listsRevisions := slices.ContainsFunc(family, func(id string) bool { return strings.Contains(id, "+pve") }); listsRevisions {
		wanted += m[3]
	}
	if len(family) == 0 || slices.Contains(family, wanted) {
		return ""
	}
	newest := slices.MaxFunc(family, func(a, b string) int { return cmp.Compare(versionOf(a), versionOf(b)) })
	return fmt.Sprintf("Node %s does not have %s. Choose a version that it has, or upgrade the node. Its newest is %s.", g.Node.name, m[0], newest)
}
