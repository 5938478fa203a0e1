package proxmox

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
)

// MachineTypes lists the versions of machine types that a node's QEMU has, such as pc-q35-10.0+pve1.
func (v *View) MachineTypes(ctx context.Context, node string) ([]string, error) {
	return shared(ctx, v, viewKey[[]string]{viewID{what: "machines", node: node}}, func(ctx context.Context) ([]string, error) {
		var machines []struct {
			ID string `json:"id"`
		}
		err := v.c.get(ctx, at("nodes", node, "capabilities", "qemu", "machines"), nil, &machines)
		ids := make([]string, len(machines))
		for i, machine := range machines {
			ids[i] = machine.ID
		}
		return ids, err
	})
}

// ProcessorFlags lists the features of a node's processor, as Linux names them. It needs Sys.Audit on the node.
func (v *View) ProcessorFlags(ctx context.Context, node string) ([]string, error) {
	return shared(ctx, v, viewKey[[]string]{viewID{what: "processor", node: node}}, func(ctx context.Context) ([]string, error) {
		var status struct {
			Processor struct {
				Flags string `json:"flags"`
			} `json:"cpuinfo"`
		}
		err := v.c.get(ctx, at("nodes", node, "status"), nil, &status)
		return strings.Fields(status.Processor.Flags), err
	})
}

// DefaultMTU is the MTU of an interface for which none is configured.
const DefaultMTU = 1500

// LargestMTU returns the largest MTU that a bridge can have, or 0 if that is not known. The API has only
// the node's configuration, in which an interface without an MTU may get it from those below it. It
// tells nothing about a VNet, or while changes are staged or planned.
func (v *View) LargestMTU(ctx context.Context, node, bridge string) int {
	network, err := v.NetworkConfig(ctx, node)
	if err != nil || network.PendingDiff != "" {
		return 0
	}
	largest, names := 0, []string{bridge}
	for i := 0; i < len(names); i++ {
		found := network.Interface(names[i])
		mtu, _ := strconv.Atoi(found["mtu"])
		below := strings.Fields(found["bridge_ports"] + " " + found["ovs_ports"] + " " + found["slaves"] + " " + found["ovs_bonds"] + " " + found["vlan-raw-device"])
		parent, _, isVLAN := strings.Cut(names[i], ".")
		if isVLAN {
			below = append(below, parent)
		}
		isScripted := strings.Contains(found["options"], "mtu")
		isUnknown := found == nil && !isVLAN
		if isUnknown || isScripted || v.ChangesInterface(node, names[i]) {
			return 0
		}
		largest = max(largest, cmp.Or(mtu, DefaultMTU))
		if mtu == 0 {
			names = append(names, slices.DeleteFunc(below, func(name string) bool { return slices.Contains(names, name) })...)
		}
	}
	return largest
}
