package vmplan

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/startcheck"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// changesRunning reports whether the update is certain to write to a running VM.
func changesRunning(c *guestplan.Change) bool {
	mayStop := c.Plan.Power() == guests.PowerStopped || settings.IsUnknown(c.Plan.Values["power"]) || c.Decided.Rebuild.Runs()
	mayStop = mayStop || c.Decided.StopsToMove || c.MayStopToMove
	return !c.Creates() && c.State.Status() == guests.PowerRunning && !mayStop
}

// checkStart rejects the settings with which PVE would not start the VM.
func checkStart(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	facts := startcheck.Facts{Running: changesRunning(c), Node: startcheck.NodeOf(ctx, c, f)}
	facts.InheritsGenerationID = c.Creates() && startcheck.IsGenerationID(c.Before().Wanted.Get("vmgenid").Text)
	if c.Client != nil {
		facts.Version = nodeVersion(ctx, c, f)
		facts.Node.OpensByPath = func(slot string) bool { return opensByPath(ctx, c, slot) }
	}
	startcheck.Check(ctx, c, f, facts, c.Kind.OnlyTemplates && !boots(c))
}

// boots reports whether the apply is certain to start or restart the VM. A template boots once if it is customized.
func boots(c *guestplan.Change) bool {
	if c.Kind.OnlyTemplates {
		return c.Creates() && settings.IsKnown(c.Config.Values[vmmodel.CustomizeName])
	}
	after := c.After()
	return after.Up == predict.Yes && (c.Before().Up == predict.No || after.GoesDown == predict.Yes)
}

// runsWith returns a property with which the VM, or the one that it replaces, runs on the checked node, or "".
func runsWith(ctx context.Context, c *guestplan.Change, key string, property settings.Prop) string {
	var value string
	if !c.Creates() {
		if before := c.Before(); before.Up == predict.Yes && before.Node == c.Node {
			value = before.Current.Get(key).Text
		}
	} else if old := c.OldGuest(ctx); old != nil && old.Node == c.Node && c.Data.Run().Guest(old.VMID).WasUp {
		value = old.Get(key)
	}
	text, _ := property.Get(value)
	return text
}

// opensByPath is [startcheck.Node.OpensByPath].
func opensByPath(ctx context.Context, c *guestplan.Change, slot string) bool {
	disk := c.After().Wanted.Get(slot)
	if isHostDevice := vmsettings.IsHostDevice(disk.Volume()); isHostDevice || c.Node == "" || disk.Storage() == "" {
		return isHostDevice
	}
	storages, _ := c.Client.View.Storages(ctx, c.Node) // The check of the storages reports an error.
	return storages.Usable(disk.Storage()).Features().OpenedByPath
}

// nodeVersion returns a function that reads the version of the VM's node, or the zero value if it cannot.
func nodeVersion(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) func() proxmox.Version {
	return func() proxmox.Version {
		if c.Node == "" {
			return proxmox.Version{}
		}
		version, err := c.Client.View.NodeVersion(ctx, c.Node)
		f.CouldNotCheck("the rules of the node's version", err)
		return version
	}
}

// checkWatchdog rejects a change to a watchdog of the model that PVE 9.3 has removed.
func checkWatchdog(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	watchdog := c.Plan.Values["watchdog"]
	isWritten := c.Creates() || !settings.IsSame(watchdog, c.State.Values["watchdog"])
	if !isWritten || settings.TextOf(settings.Field(watchdog, "model")) != "ib700" || c.Node == "" {
		return
	}
	version, err := c.Client.View.NodeVersion(ctx, c.Node)
	f.CouldNotCheck("the rules of the node's version", err)
	if version.AtLeast(9, 3) {
		f.Forecast(forecast.Settings.Finds(settings.At("watchdog").AtName("model"), "PVE "+version.Release+" does not support the watchdog ib700",
			`Set watchdog.model = "i6300esb".`))
	}
}

// checkMediated warns of mdev on a mapping without mediated devices. The same apply may change the mapping.
func checkMediated(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path) {
	device := settings.Fields(c.Config.At(at))
	name := settings.TextOf(device["mapping"])
	if name == "" || !settings.IsKnown(device["mdev"]) {
		return
	}
	mapping, err := c.Client.View.Object(ctx, "/cluster/mapping/pci", "id", name)
	mayBeMediated := mapping == nil || mapping["mdev"] == "1" || mapping["mdev"] == proxmox.UnknownValue
	if !f.CouldNotCheck("whether the PCI mapping is mediated", err) && !mayBeMediated {
		f.MayNotRun(forecast.Settings.Finds(at.AtName("mdev"), "mdev needs a mapping of mediated devices",
			fmt.Sprintf("The PCI mapping %s is not mediated, so Proxmox VE would not start the VM. Remove mdev, or use a mapping with mediated = true.", name)))
	}
}
