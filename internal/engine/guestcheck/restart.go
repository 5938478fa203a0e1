package guestcheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Restart warns that the update reboots the guest, or else of changes that will stay pending.
func Restart(_ context.Context, c *guestplan.Change, f *guestplan.Findings) { RestartWith(c, f, nil) }

// RestartWith is [Restart] for a VM. cloudInit lists the attributes that are known to change what cloud-init reads.
func RestartWith(c *guestplan.Change, f *guestplan.Findings, cloudInit []string) {
	isSettled := !c.Changes() && len(c.State.RebootRequired()) == 0
	switch {
	case isSettled, !c.UpdatesInPlace(), c.RunsReinstall:
	case c.Decided.Restarts:
		warnOfReboot(c, f, cloudInit)
	case !c.Unfinished() && slices.Contains([]string{guests.PowerRunning, guests.PowerPaused}, c.State.Status()) && c.KeepsRunning():
		warnOfPending(c, f, cloudInit)
	}
}

func warnOfReboot(c *guestplan.Change, f *guestplan.Findings, cloudInit []string) {
	after := c.After()
	names := changedAttributes(c, func(key string) bool { return after.Waited[key] != predict.No })
	withoutRestart := unlistedChanges(c)
	if guests.RebootsForCloudInit(c.Plan) {
		names = slices.Compact(slices.Sorted(slices.Values(append(names, c.CloudInitInputs()...))))
	} else {
		withoutRestart = append(withoutRestart, cloudInit...)
	}
	var why string
	switch pending := c.State.RebootRequired(); {
	case len(names) > 0:
		why = " (changing: " + strings.Join(names, ", ") + ")"
	case len(pending) > 0:
		why = " (pending: " + strings.Join(pending, ", ") + ")"
	case after.Waited["boot"] != predict.No:
		why = " (changing: the boot order, which Proxmox VE adapts to the devices)"
	}
	if after.Reboots == predict.Yes {
		f.AddAttributeWarning(settings.At("reboot"), fmt.Sprintf("The %s will be restarted", c.Kind),
			fmt.Sprintf("%s %d will be restarted: a change cannot be applied to the running %s, and the reboot attribute allows that%s.", c.Kind.Title(), c.State.VMID(), c.Kind, why))
		return
	}
	detail := fmt.Sprintf("%s %d may be restarted: the reboot attribute allows that if a change cannot be applied to the running %s%s.", c.Kind.Title(), c.State.VMID(), c.Kind, why)
	if len(withoutRestart) > 0 {
		detail += " Otherwise these are pending until its next boot: " + strings.Join(withoutRestart, ", ") + "."
	}
	f.AddAttributeWarning(settings.At("reboot"), fmt.Sprintf("The %s may be restarted", c.Kind), detail)
}

// warnOfPending warns of changes that stay pending on a running guest. The next plan will be empty, as if they
// were in effect. Changes that were pending before are only listed beside new ones.
func warnOfPending(c *guestplan.Change, f *guestplan.Findings, cloudInit []string) {
	before, after := c.Before(), c.After()
	listed := changedAttributes(c, func(key string) bool {
		// The apply warns of what only it finds pending, such as a value that may take a pending one back.
		isLeftToApply := before.Pending[key] != predict.No || c.Kind.IsDevice(key) && c.Config.IsFullyKnown()
		return after.Pending[key] == predict.Yes || after.Pending[key] == predict.Maybe && !isLeftToApply
	})
	added := slices.Concat(listed, unlistedChanges(c), cloudInit)
	waiting := slices.DeleteFunc(c.State.RebootRequired(), func(key string) bool { return after.Pending[key] == predict.No && !c.Kind.IsCloudInitKey(key) })
	isListed := len(listed)+len(cloudInit)+len(waiting) > 0
	// A failed change may have left the guest without that network device, which every plan reports.
	lacksNIC := slices.ContainsFunc(waiting, func(key string) bool { return guestconfig.NetworkSlots.Has(key) && after.Pending[key] == predict.Yes })
	if len(added) == 0 && !lacksNIC {
		return
	}
	for _, name := range added {
		if !slices.Contains(waiting, name) {
			waiting = append(waiting, name)
		}
	}
	if isListed {
		power := c.State.Status()
		if guests.ChangesPower(c.Plan, c.State) {
			power = c.Plan.Power()
		}
		c.Kind.WarnPending(&f.Diagnostics, c.State.VMID(), power, waiting)
		return
	}
	f.AddAttributeWarning(settings.At("reboot"), fmt.Sprintf("Changes are pending until the %s is rebooted", c.Kind),
		fmt.Sprintf("%s %d applies these at its next start: %s. Reboot it from Proxmox VE. "+
			"Proxmox VE does not list such changes as pending, so reboot_required omits them, and the reboot attribute does not restart the guest for them.",
			c.Kind.Title(), c.State.VMID(), strings.Join(waiting, ", ")))
}

// unlistedChanges returns the attributes whose change takes effect at the next start, although PVE does not list it.
func unlistedChanges(c *guestplan.Change) []string {
	return c.Kind.Table.ChangedAttributes(c.Before().Wanted, c.After().Wanted, settings.AtRestartUnlisted)
}

// changedAttributes returns the sorted attributes of the selected keys among those that the update changes.
func changedAttributes(c *guestplan.Change, selects func(key string) bool) (names []string) {
	before, after := c.Before().Wanted, c.After().Wanted
	for _, key := range after.Changed(before) {
		if !selects(key) {
			continue
		}
		for name := range c.Kind.Table.RowsOf(key, cmp.Or(after.Get(key).Text, before.Get(key).Text)) {
			if c.Differs(name) {
				names = append(names, name)
			}
		}
	}
	if c.Kind.Kind == guestconfig.KindVM && slices.ContainsFunc(after.Keys(guestconfig.DiskSlots), func(slot string) bool {
		return selects(slot) && after.Get(slot).IsCloudInit() && before.Get(slot).Exists() == predict.No
	}) {
		names = append(names, "cloud_init")
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Deletions shows the list of the volumes that the update deletes.
func Deletions(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.UpdatesInPlace() {
		return
	}
	deletions := slices.Concat(c.Decided.Deletes, finishedDeletions(c))
	if len(deletions) == 0 {
		return
	}
	var lines []string
	for _, deletion := range deletions {
		line := guestconfig.DescribeVolume(deletion.Volume, sizeOf(ctx, c, deletion))
		if deletion.Slot != "" {
			line = deletion.Slot + ": " + line
		}
		lines = append(lines, strings.TrimSuffix(line+", "+deletion.When, ", "))
	}
	f.AddWarning("The update deletes volumes with their data: "+c.Kind.Describe(c.State), losses.Bullets(lines))
}

// finishedDeletions returns the pending deletions that PVE carries out because the update stops or starts a VM.
func finishedDeletions(c *guestplan.Change) (deletions proxmox.Deletions) {
	if !c.Changes() || c.Kind.Kind != guestconfig.KindVM {
		return nil
	}
	before := c.Before()
	for _, slot := range before.Doomed {
		device := before.Current.Get(slot)
		if c.After().Deleted[device.Volume()] != predict.No && !c.Decided.Deletes.Has(device.Volume()) {
			deletion := proxmox.DeletionOf(slot, device.Text)
			deletion.When = "whose deletion is pending until the VM stops or starts"
			deletions = append(deletions, deletion)
		}
	}
	return deletions
}

// sizeOf returns a volume's size, or 0 if it cannot be read. Only its storage has that of an unused one.
func sizeOf(ctx context.Context, c *guestplan.Change, deletion proxmox.Deletion) codec.Size {
	if deletion.Slot != "" || c.Client == nil {
		return deletion.Size
	}
	storage := codec.Disk{Volume: deletion.Volume}.Storage()
	listed, _ := c.Client.Storage.VolumesOf(ctx, c.State.Node(), storage, c.Kind.Kind, c.State.VMID()) // The warning then names the volume without a size.
	if i := slices.IndexFunc(listed, func(v proxmox.Volume) bool { return v.VolID == deletion.Volume }); i >= 0 {
		return codec.Size(listed[i].Size)
	}
	return 0
}
