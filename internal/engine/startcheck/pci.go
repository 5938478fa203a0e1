package startcheck

import (
	"fmt"
	"slices"
	"strings"
)

// pciRules are the rules for PCI passthrough.
var pciRules = []rule{
	{
		at: "pci.*.pcie", summary: "PCI Express requires the q35 machine type",
		check: when(func(g *guest) bool { return g.on("pci.*.pcie") && !g.isQ35() }, `Set machine = { type = "q35" }, or remove the pcie attribute.`),
	},
	{
		at: "pci.*.mdev", summary: "A mediated device needs a single PCI function",
		check: when(func(g *guest) bool { return g.text("pci.*.mdev") != "" && len(g.items("pci.*.host")) > 1 }, "Set host to one address, or remove mdev."),
	},
	{at: "pci.*.host", summary: "A PCI device is passed through twice", check: assignedTwice},
	legacyIGD("is allowed for only one device", "Remove legacy_igd from the other devices", func(g *guest) bool {
		return slices.ContainsFunc(g.someSlots("pci"), func(other string) bool { return other < g.slot && g.on("pci."+other+".legacy_igd") })
	}),
	legacyIGD("requires a VM without a display", `Set vga = { type = "none" }, without memory_mib`, func(g *guest) bool {
		return g.text("vga.type") != "none" || g.text("vga.memory_mib") != ""
	}),
	legacyIGD("requires rombar", "Set rombar = true", func(g *guest) bool { return !g.on("pci.*.rombar") }),
	legacyIGD("does not work with primary_gpu", "Remove primary_gpu", func(g *guest) bool { return g.on("pci.*.primary_gpu") }),
	legacyIGD("does not work with mdev", "Remove mdev", func(g *guest) bool { return g.text("pci.*.mdev") != "" }),
	legacyIGD("does not work with the q35 machine type", `Set machine.type = "pc"`, (*guest).isQ35),
	legacyIGD("works only for the device 00:02.0", `Set host = "0000:00:02.0"`, func(g *guest) bool {
		hosts := g.items("pci.*.host")
		isOtherDevice := len(hosts) == 1 && !strings.HasSuffix(firstFunction(hosts[0]), ":02.0")
		return len(hosts) > 1 || isOtherDevice
	}),
}

func legacyIGD(summary, remedy string, broken func(*guest) bool) rule {
	return rule{
		at: "pci.*.legacy_igd", summary: "legacy_igd " + summary,
		check: when(func(g *guest) bool { return g.on("pci.*.legacy_igd") && broken(g) }, remedy+", or remove legacy_igd."),
	}
}

// firstFunction returns the full address of a PCI function. An address without a function stands for all
// functions of a device, of which only the first is certain to exist.
func firstFunction(address string) string {
	if strings.Count(address, ":") == 1 {
		address = "0000:" + address
	}
	if !strings.Contains(address, ".") {
		address += ".0"
	}
	return address
}

// assignedTwice checks whether the current slot passes through a PCI device that an earlier slot already has. Mediated
// devices are exempt, because they can share one PCI device.
func assignedTwice(g *guest) string {
	if g.text("pci.*.host") == "" || g.text("pci.*.mdev") != "" {
		return ""
	}
	holders := map[string]string{}
	for _, slot := range g.someSlots("pci") {
		if slot > g.slot || g.text("pci."+slot+".mdev") != "" {
			continue
		}
		for _, host := range g.items("pci." + slot + ".host") {
			address := firstFunction(host)
			if holder := holders[address]; holder != "" && slot == g.slot {
				return fmt.Sprintf("%s is already in %s. Remove one of the two.", address, holder)
			}
			holders[address] = slot
		}
	}
	return ""
}
