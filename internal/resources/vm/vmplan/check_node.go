package vmplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkNode rejects changes to something that the node does not have. PVE would reject them only
// after the VM is created, or when it starts.
func (d *vmDraft) checkNode(ctx context.Context, c *guestplan.Checker) {
	d.EachChange(func(s *settings.Setting, at path.Path, planned, _ attr.Value) {
		switch {
		case s.Key == "cpu" && s.Name == "type" && settings.IsNull(d.Config.Values["architecture"]):
			d.checkCPUType(ctx, c, at, settings.TextOf(planned))
		case s.Key == "cores", s.Key == "sockets":
			d.checkCPUCount(ctx, c)
		case s.Name == "mdev", s.Name == "mapping" && strings.HasPrefix(at.String(), "pci["):
			d.checkMediated(ctx, c, at.ParentPath())
		case s.Key == "cicustom", s.Key == "hookscript":
			d.checkSnippet(ctx, c, at, settings.TextOf(planned))
		}
	})
}

// checkCPUCount rejects a running VM with more vCPUs than the node has processors, because PVE would
// not start it. Only some tokens can see the node's processor count.
func (d *vmDraft) checkCPUCount(ctx context.Context, c *guestplan.Checker) {
	nodes, err := c.Client.View.Nodes(ctx)
	i := slices.IndexFunc(nodes, func(n proxmox.Node) bool { return n.Node == c.Node })
	if err != nil || i < 0 || nodes[i].MaxCPU == 0 || d.Plan.Power() == guests.PowerStopped {
		return
	}
	cpu := d.PlannedGroup("cpu")
	count := max(integerOf(cpu["cores"]), 1) * max(integerOf(cpu["sockets"]), 1)
	if most := int64(nodes[i].MaxCPU); count > most {
		d.Diags.AddAttributeError(settings.At("cpu"), fmt.Sprintf("Too many vCPUs: node %s has %d processors, not %d", c.Node, most, count), "PVE does not start a VM with more vCPUs "+
			"than its node has. Lower cpu.cores or cpu.sockets, or choose another node.")
	}
}

// checkCPUType requires a CPU type that the node supports.
func (d *vmDraft) checkCPUType(ctx context.Context, c *guestplan.Checker, at path.Path, model string) {
	models, err := c.Client.View.CPUModels(ctx, c.Node)
	if err != nil {
		c.ExplainNode(ctx, err)
		return
	}
	if slices.Contains(models, model) {
		return
	}
	detail := "See qm cpu-models or the CPU types in PVE's web interface; the name of a custom model starts with custom-."
	i := slices.IndexFunc(models, func(known string) bool { return strings.EqualFold(known, strings.TrimSpace(model)) })
	switch {
	case i >= 0:
		detail = "It is spelled " + models[i] + "."
	case strings.HasPrefix(model, "custom-"):
		detail = "The cluster has no such custom model, or the token cannot see it: that requires Mapping.Use on /mapping/cpu, and in PVE 8 Sys.Audit on /nodes."
	}
	d.Diags.AddAttributeError(at, fmt.Sprintf("Node %s has no CPU type %q", c.Node, model), detail)
}

// checkSnippet requires a snippet to exist, if the token can list snippets. PVE omits all snippets
// from the list for a token without Datastore.Allocate, but still lets it use them.
func (d *vmDraft) checkSnippet(ctx context.Context, c *guestplan.Checker, at path.Path, volid string) {
	storage, _, err := codec.SplitVolID(volid)
	if err != nil {
		explain.AddAttributeError(d.Diags, at, "use the snippet "+volid, err)
		return
	}
	snippets, err := c.Client.View.Snippets(ctx, c.Node, storage)
	if err != nil && !apierrors.IsPermission(err) {
		explain.AddAttributeError(d.Diags, at, fmt.Sprintf("list the snippets of storage %q on node %s", storage, c.Node), err)
	}
	if err != nil || slices.ContainsFunc(snippets, func(v proxmox.Volume) bool { return v.VolID == volid }) {
		return
	}
	where := "/storage/" + storage
	if granted, err := c.Client.Access.Permissions(ctx, where); err != nil || !granted.Has(where, "Datastore.Allocate") {
		return
	}
	d.Diags.AddAttributeError(at, fmt.Sprintf("There is no snippet %s on node %s", volid, c.Node),
		"The VM would not start. Put the snippet on the node first. If a resource in the same apply creates the snippet, take its name "+
			"from a computed attribute of that resource.")
}

// checkPrerequisites rejects a cloud-init interface without its network device. has is what the VM already
// has, or inherits from its template.
func (d *vmDraft) checkPrerequisites(has attr.Value) {
	devices, configured := settings.Fields(has)["network"], d.Config.Network()
	if vmmodel.IsUnknown(d.Config.Values["network"]) || vmmodel.IsUnknown(devices) {
		return
	}
	actual := guestnet.MACs(d.State)
	for slot := range settings.Entries(settings.Fields(d.Config.Values["cloud_init"])["interfaces"]) {
		_, given := configured[slot]
		_, inState := settings.Entries(devices)[slot]
		if _, there := actual[slot]; !given && !inState && !there {
			d.Diags.AddAttributeError(settings.At("cloud_init").AtName("interfaces").AtMapKey(slot), "The VM has no network device "+slot,
				fmt.Sprintf("Configure network.%s, or remove %[1]s from cloud_init.interfaces.", slot))
		}
	}
}
