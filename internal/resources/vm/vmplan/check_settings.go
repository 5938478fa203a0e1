package vmplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// checkBus rejects settings that PVE supports only on other buses.
func checkBus(f *guestplan.Findings, at path.Path, slot string, disk map[string]attr.Value) {
	bus := strings.TrimRight(slot, "0123456789")
	for i := range vmsettings.DisksGroup.Settings {
		s := &vmsettings.DisksGroup.Settings[i]
		value := disk[s.Name]
		if s.SupportedOnBus(slot) || !settings.IsKnown(value) || s.IsAbsent(value) {
			continue
		}
		f.Forecast(forecast.Settings.Finds(at.AtName(s.Name), fmt.Sprintf("%s is not supported on %s disks", s.Name, bus),
			fmt.Sprintf("PVE supports it on %s disks only.", strings.Join(s.Buses, ", "))))
	}
}

// LimitKinds are the units of a disk's I/O limits, and limitSubjects the operations that they apply
// to: all, reads or writes.
var (
	LimitKinds    = []string{"mbps", "iops"}
	LimitSubjects = []string{"", "_read", "_write"}
)

func checkLimits(f *guestplan.Findings, at path.Path, limits map[string]attr.Value) {
	for _, kind := range LimitKinds {
		for _, subject := range LimitSubjects {
			bound := kind + subject
			checkLimitRequires(f, at, limits, bound+"_max", bound)
			checkLimitRequires(f, at, limits, bound+"_max_seconds", bound+"_max")
			if subject != "" && !isZero(limits[bound]) && !isZero(limits[kind]) {
				f.Forecast(forecast.Settings.Finds(at.AtName(bound), fmt.Sprintf("%s and %s are mutually exclusive", bound, kind),
					"Set either the combined limit, or separate limits for reads and writes."))
			}
		}
	}
}

func checkLimitRequires(f *guestplan.Findings, at path.Path, limits map[string]attr.Value, name, needed string) {
	if !isZero(limits[name]) && isZero(limits[needed]) && !settings.IsUnknown(limits[needed]) {
		f.Forecast(forecast.Settings.Finds(at.AtName(name), name+" needs "+needed, "A burst setting is only valid together with "+needed+". Set "+needed+" too."))
	}
}

// isZero reports whether a limit is null, unknown or zero.
func isZero(value attr.Value) bool {
	return !settings.IsKnown(value) || value.Equal(types.Int64Value(0)) || value.Equal(types.Float64Value(0))
}

// checkMappingOrHost requires exactly one of mapping and host.
func checkMappingOrHost(f *guestplan.Findings, at path.Path, device map[string]attr.Value) {
	mapping, host := device["mapping"], device["host"]
	switch {
	case settings.IsNull(mapping) && settings.IsNull(host):
		f.AddAttributeError(at, "Missing mapping or host for a passthrough device", "Set mapping to the name of a resource mapping, or set host to a device of the node.")
	case !settings.IsNull(mapping) && !settings.IsNull(host):
		f.AddAttributeError(at.AtName("host"), "mapping and host are mutually exclusive", "Set only one of them.")
	}
}

// integerOf returns a number's value, or 0 if it is null or unknown.
func integerOf(value attr.Value) int64 {
	number, _ := value.(types.Int64)
	return number.ValueInt64()
}

// checkBootOrder rejects removing a device that is listed in boot_order, because PVE would drop it
// from the order.
func checkBootOrder(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if isEmpty := settings.IsKnown(c.Config.Values["boot_order"]) && len(c.Config.List("boot_order")) == 0; isEmpty && !c.Creates() && c.Differs("boot_order") {
		f.AddAttributeWarning(settings.At("boot_order"), "A VM without a boot order does not boot from its disks",
			`List the boot disk, as in boot_order = ["scsi0"], or remove boot_order.`)
	}
	for _, name := range []string{"network", "cdrom"} {
		for _, slot := range c.Removed(name) {
			_, isDisk := c.Config.Disks()[slot]
			if !isDisk && slices.Contains(c.Config.List("boot_order"), slot) {
				f.AddAttributeError(settings.At("boot_order"), "boot_order names "+slot+", which this plan removes", "Remove "+slot+" from boot_order too, or keep it in the "+name+" attribute.")
			}
		}
	}
}

// checkFixedSettings rejects the change of a setting that counts only when its device is created.
func checkFixedSettings(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	c.EachChange(func(s *settings.Setting, at path.Path, _, prior attr.Value) {
		if s.Fixed && settings.IsKnown(prior) && !c.Creates() {
			f.AddAttributeError(at, fmt.Sprintf("%s cannot be changed after the device is created", at),
				`To change it, first apply the device as it is, with on_removal = "destroy". Then remove it from the configuration, apply, and add it again. `+
					"The data on the device is lost when you do so."+explain.TaintRemedy(c.Kind.String()))
		}
	})
}

// checkDeviceOptions checks the options of each disk, USB device and PCI device against each other.
func checkDeviceOptions(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for slot, disk := range c.Elements("disks") {
		here := settings.At("disks").AtMapKey(slot)
		checkBus(f, here, slot, disk)
		checkLimits(f, here.AtName("limits"), settings.Fields(disk["limits"]))
	}
	for _, g := range []*settings.Group{vmsettings.USBGroup, vmsettings.PCIGroup} {
		for slot, device := range c.Elements(g.Name) {
			checkMappingOrHost(f, settings.At(g.Name).AtMapKey(slot), device)
		}
	}
}
