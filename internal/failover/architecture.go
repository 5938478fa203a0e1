package failover

import (
	"cmp"
	"context"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// checkArchitecture requires a node that can run the guest's system. HA's select_service_node does not consider that.
func (c *Cluster) checkArchitecture(ctx context.Context, g Guest, node string) obstacle {
	if armNodes, _ := c.client.View.ARMNodes(ctx); len(armNodes) == 0 || g.AwaitsSystem { // The reader of the guest reports an error.
		return obstacle{}
	}
	from, _ := c.client.View.Architecture(ctx, g.Node)
	to, _ := c.client.View.Architecture(ctx, node)
	switch {
	case from == "" || to == "":
		return unknown("the cluster has ARM nodes, and does not report whether the node has the architecture of the guest's node.")
	case from == to:
		return obstacle{}
	}

	// A VM without the key arch gets the architecture of its node (qemu-server's get_vm_arch), and only a VM can be emulated.
	system := cmp.Or(proxmox.ArchitectureNamed(g.Values["arch"]), from)
	mayBeEmulated := g.Values["arch"] != "" && g.Values["rootfs"] == ""
	cpu, _ := codec.ParseProps(g.Values["cpu"]) // PVE has validated it.
	switch model := first(&cpu, "", "cputype"); {
	case system != to && !mayBeEmulated:
		return problem("the guest's system is for %s, but the node's architecture is %s. Keep the guest off that node with a strict HA rule.", system, to)
	case system != to && (model == "host" || g.Values["kvm"] == "1"): // get_command_for_arch, initialize_cpu_models
		return problem(`the node has to emulate %s, which needs a VM without kvm = true and the CPU type host. Remove both, or keep the VM off that node with a strict HA rule.`, system)
	case system == to && g.Values["kvm"] != "0" && proxmox.NeedsEmulation(model):
		return problem(`KVM does not run the CPU type %s. Set cpu.type = "max", or kvm = false.`, model)
	}
	return obstacle{}
}
