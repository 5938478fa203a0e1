package vmplan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// isARM tells whether a VM whose settings are written is an ARM VM on its planned node.
func (v *vmFacts) isARM(c *guestplan.Change, values predict.Values) predict.Fact {
	own, isKnown := values.Get(vmsettings.ArchitectureKey).Plain()
	switch {
	case !isKnown && (c.Creates() || c.HasUnknown("architecture")):
		return predict.Maybe
	case !isKnown:
		own = v.architecture
	}
	isUnplaced := c.Creates() && c.Plan.Node() == ""
	hasOpenNode := own == "" && isUnplaced && len(c.Decided.ARMNodes) > 0
	return predict.Known(vmsettings.IsARM(own, c.IsOnARMNode())).Unless(hasOpenNode)
}

// checkArchitecture compares the architecture of a VM that is created or reinstalled with that of its template or image.
func (v *vmFacts) checkArchitecture(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if _, err := c.Client.View.ARMNodes(ctx); f.CouldNotCheck("whether the node is an ARM node", err) || c.Node == "" {
		return
	}
	switch {
	case c.Creates() && c.Source != nil && !guests.IsRestored(c.Plan):
		checkTemplateArchitecture(ctx, c, f, c.Source, c.Source.Get(vmsettings.ArchitectureKey))
	case c.Decided.Rebuild.Runs() && v.reinstallFrom != nil && v.reinstalled != nil:
		checkTemplateArchitecture(ctx, c, f, v.reinstallFrom, v.reinstalled.Wanted(vmsettings.ArchitectureKey))
	case c.Creates() && !inherits(c.Plan), c.Decided.Rebuild.Runs():
		warnOfForeignImage(ctx, c, f)
	}
}

// checkTemplateArchitecture rejects a template whose system the VM would not boot. clone_vm copies the key arch, but
// without one, get_vm_arch gives the template and the VM the architectures of their nodes. inherited is the VM's key.
// A configured architecture is taken to be that of the system.
func checkTemplateArchitecture(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, template *guestconfig.Config, inherited string) {
	if !settings.IsNull(c.Config.Values["architecture"]) || len(c.Decided.ARMNodes) == 0 {
		return
	}
	ofSource, _ := c.Client.View.Architecture(ctx, template.Node) // With an ARM node in the cluster, these make no call.
	ofNode, _ := c.Client.View.Architecture(ctx, c.Node)
	system, actual := cmp.Or(template.Get(vmsettings.ArchitectureKey), string(ofSource)), cmp.Or(inherited, string(ofNode))
	if system == "" || actual == "" || system == actual {
		return
	}
	fails := f.Forecast(forecast.Settings.Finds(settings.At("template"), fmt.Sprintf("Template %d is for %s, but the VM on %s is an %s VM", template.VMID, system, c.Node, actual),
		fmt.Sprintf("The VM would not boot the template's system. Choose a template for %s, or a node with the architecture %s. "+
			"To run the VM on %s in an emulator, which is slow, set architecture = %[2]q.", actual, system, c.Node)))
	if fails {
		f.Halt()
	}
}

// warnOfForeignImage warns if the name of the image that a VM boots from has another architecture than the VM.
func warnOfForeignImage(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	slot := vmmodel.FirstToBoot(vmmodel.ConfiguredImages(c.Plan))
	image := settings.TextOf(settings.Field(c.Plan.Disks()[slot], "import_from"))
	system := guestcheck.System{
		At: settings.At("disks").AtMapKey(slot).AtName("import_from"), Name: "the image " + image, Architecture: proxmox.ArchitectureOfFile(image),
	}
	if system.Architecture == "" {
		return
	}
	switch own, isKnown := c.After().Wanted.Get(vmsettings.ArchitectureKey).Plain(); {
	case !isKnown:
	case own == "":
		guestcheck.ForeignSystem(ctx, c, f, system)
	default:
		guestcheck.WarnOfForeignImage(c, f, system, proxmox.Architecture(own))
	}
}

// suitsOtherArchitecture reports whether a node's list of CPU types, which is for its own architecture, says nothing of a
// VM's type. Package startcheck then judges it.
func suitsOtherArchitecture(c *guestplan.Change, model string) bool {
	ofModel := proxmox.ArchitectureOfCPUModel(model)
	if !settings.IsNull(c.Config.Values["architecture"]) {
		return true
	}
	return ofModel != "" && (ofModel == proxmox.ARM) != c.IsOnARMNode()
}

// warnOfStagingOnIDE warns if a reinstall has to copy a disk of an ARM VM into an IDE slot. That works unless the VM has to
// start before the disks are swapped. An ARM VM does start with a SATA disk, for which config_to_command adds a PCI controller.
func (v *vmFacts) warnOfStagingOnIDE(c *guestplan.Change, f *guestplan.Findings, spares []string) {
	usable := slices.DeleteFunc(slices.Clone(spares), func(slot string) bool { return strings.HasPrefix(slot, "ide") })
	needsIDE := len(usable) < len(c.NewDisks) && len(c.NewDisks) <= len(spares) && !vmreinstall.HasStaged(v.reinstalled)
	if needsIDE && vmsettings.IsARM(v.reinstalled.Wanted(vmsettings.ArchitectureKey), c.Decided.IsARMNode(v.reinstalled.Node)) {
		f.AddAttributeWarning(settings.At(vmsettings.ReinstallGroup.Name), "An ARM VM cannot start while its reinstall copies the disks",
			fmt.Sprintf("%s has too few free SATA slots, so a new disk is copied into an IDE slot, with which an ARM VM does not start. "+
				"If the reinstall is interrupted, apply again before you start the VM. To avoid this, free a SATA slot first, or add disks to reinstall.keep.",
				c.Kind.Describe(c.State)))
	}
}
