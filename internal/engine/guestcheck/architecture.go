package guestcheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// System is the source of a guest's operating system: an image, a template or a backup.
type System struct {
	// At is the attribute that names the image, template or backup.
	At path.Path
	// Name is how a message refers to the image, template or backup.
	Name string
	// Architecture is "" if it is not known.
	Architecture proxmox.Architecture
}

// ForeignSystem warns if the operating system is built for another CPU architecture than that of the guest's node. This
// is no error, because the architecture may be guessed from a misleading file name, and a node may have an emulator for
// programs. If the provider chooses among allowed_nodes, the node is ruled out if another allowed node has the right
// architecture.
func ForeignSystem(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, system System) {
	if system.Architecture == "" || c.Node == "" {
		return
	}
	fits := func(node string) bool {
		if c.Client.View.IsARMNode(ctx, node) {
			return system.Architecture == proxmox.ARM
		}
		return system.Architecture == proxmox.X86
	}
	if fits(c.Node) {
		return
	}
	actual, err := c.Client.View.Architecture(ctx, c.Node)
	if f.CouldNotCheck("the architecture of the node", err) || actual == "" {
		return
	}
	detail := fmt.Sprintf("Choose a node with the architecture %s, or a system for %s. The %s would not run on %s, which is an %[2]s node, because %[5]s is for %[1]s.",
		system.Architecture, actual, c.Kind, c.Node, system.Name)
	if c.Creates() && c.IsForCandidate() && slices.ContainsFunc(c.Config.AllowedNodes(), fits) {
		f.Forecast(forecast.Settings.Finds(system.At, foreignSystemSummary, detail))
	} else {
		f.AddAttributeWarning(system.At, foreignSystemSummary, detail)
	}
}

const foreignSystemSummary = "A guest gets a system for another architecture"

// WarnOfForeignImage is like [ForeignSystem] for a VM whose architecture is set explicitly, and so does not depend on
// its node. The argument own is the VM's architecture.
func WarnOfForeignImage(c *guestplan.Change, f *guestplan.Findings, system System, own proxmox.Architecture) {
	if system.Architecture != own {
		f.AddAttributeWarning(system.At, foreignSystemSummary,
			fmt.Sprintf("Choose an image for %s, or change architecture. The %s would not boot, because %s is for %s.", own, c.Kind, system.Name, system.Architecture))
	}
}

// whyArchitectureBlocksMigration returns why the guest cannot migrate to a node of another CPU architecture, or "" if
// it can. PVE checks the architecture neither in migrate_vm_precondition nor in the migration's task.
func whyArchitectureBlocksMigration(ctx context.Context, c *guestplan.Change) (refusal string, _ error) {
	view, target := c.Client.View, c.Plan.Node()
	if view.IsARMNode(ctx, c.State.Node()) == view.IsARMNode(ctx, target) {
		return "", nil
	}
	// The cluster has an ARM node, so the architectures have been read already, and these lookups make no API call.
	from, _ := view.Architecture(ctx, c.State.Node())
	to, _ := view.Architecture(ctx, target)
	c, err := c.Read(ctx)
	if err != nil || from == "" || to == "" {
		return "", err
	}
	before := c.Before().Current
	if c.Kind.Kind == guestconfig.KindContainer {
		if system := cmp.Or(proxmox.ArchitectureNamed(before.Get("arch").Text), from); system != to {
			return fmt.Sprintf("the container's system is for %s, but %s is an %s node", system, target, to), nil
		}
		return "", nil
	}

	// PVE's create_vm sets vmgenid only for x86 VMs, so vmgenid reveals the architecture that a VM was created for. If
	// HA or an operator has moved the VM to a node of the other architecture, this migration may bring it back.
	returns := (before.Get("vmgenid").Text != "") == (to == proxmox.X86) && (to == proxmox.X86 || before.Get("bios").Text == "ovmf")
	isPinned := c.After().Wanted.Get("arch").Text != "" || c.HasUnknown("architecture")
	staysEmulated := before.Get("arch").Text != "" && before.Get("kvm").Text == "0"
	switch {
	case !isPinned && !returns: // See get_vm_arch in qemu-server.
		return fmt.Sprintf("the %s takes its architecture from its node, so its system is for %s, but %s is an %s node. "+
			"To run it there in an emulator, which is slow, set architecture = %[2]q", c.Kind, from, target, to), nil
	case c.KeepsRunning() && !staysEmulated: // PVE's config_to_command uses KVM on only one of the two nodes.
		return fmt.Sprintf(`a running VM cannot migrate from an %s node to an %s node, so set power = "stopped" for this apply`, from, to), nil
	}
	return "", nil
}

// awaitsSourceArchitecture reports whether a new guest is checked on a candidate node for placement while its template
// or image is not known yet. Their architecture may still rule that node out.
func awaitsSourceArchitecture(c *guestplan.Change) bool {
	if !c.Creates() || !c.IsForCandidate() {
		return false
	}
	mayInheritArchitecture := !c.After().Wanted.Get("arch").IsKnown() && c.Source == nil
	return mayInheritArchitecture || c.HasUnknown("template") || !settings.IsFullyKnown(c.Config.Values["disks"])
}
