package guests

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// OnDestroy reports whether an on_destroy option is true.
func OnDestroy(state settings.Document, option string) bool {
	return settings.IsTrue(settings.Fields(state.Values["on_destroy"])[option])
}

// DestroysUnknownDisks reports whether on_destroy allows destroying unknown volumes.
func DestroysUnknownDisks(d settings.Document) bool {
	return settings.TextOf(settings.Fields(d.Values["on_destroy"])["unknown_disks"]) == guestschema.UnknownDestroy
}

// CheckVolumes returns an error if destroying the guest would delete an unknown volume, unless the guest allows any
// disks. A volume is known if it comes from the Terraform configuration or from the guest's source (a template,
// container or backup). While the guest's first creation is unfinished, the volumes in its [CreationSlots] also
// count as known. This does not cover a VM's unused disks, because a restore also adds all older volumes with the
// VM's VMID.
func (k *Kind) CheckVolumes(guest run.ManagedGuest, config *guestconfig.Config) error {
	if guest.AnyDisks {
		return nil
	}
	known := guest.Known.Slots
	if marker, _ := config.Marker(); guest.Unfinished && !marker.IsReopened() {
		attached, isAdded := k.Attached(AllValues(config)), CreationSlots(guest.CreationSlots).Excludes
		if k.Kind == guestconfig.KindContainer && !slices.ContainsFunc(attached, isAdded) {
			return nil
		}
		known = slices.Concat(known, slices.DeleteFunc(attached, isAdded))
	}
	return k.checkKnown(config, known, guest.Proven)
}

// checkKnown returns an [UnknownDisksError] if the guest has volumes other than those in the known slots and the unused
// disks in volids.
func (k *Kind) checkKnown(config *guestconfig.Config, known, volids []string) error {
	known = slices.Concat(known, config.PendingDestroy) // PVE deletes these volumes at the next stop anyway.
	swap, _ := vmreinstall.SwapOf(config)
	known = append(known, swap.AddedSlots(config)...)
	var detaching []string
	for _, slot := range k.DetachedByAStop(config) {
		volid := codec.VolumeIn(config.Get(slot))
		if config.Wanted(slot) == "" {
			known = append(known, slot) // Its volume is reported below, as one that a stop detaches.
		}
		if slices.Contains(known, slot) && !slices.Contains(volids, volid) {
			detaching = append(detaching, slot+UntilReboot+"="+volid)
		}
	}
	if disks := slices.Concat(k.unknownDisks(config.VMID, AllValues(config), known, volids), detaching); len(disks) > 0 {
		return &UnknownDisksError{Kind: k.Kind, Disks: disks}
	}
	return nil
}

// unknownDisks returns the volumes that come from neither the template nor the Terraform configuration, in PVE's
// syntax. Detached volumes count as unknown unless their IDs are known. Other guests' volumes and host devices are
// omitted, because they survive the guest.
func (k *Kind) unknownDisks(vmid int, values map[string]string, known, volids []string) []string {
	var unknown []string
	for _, slot := range k.VolumeSlots(values) {
		volid := codec.VolumeIn(values[slot])
		survives := !codec.MayBelongTo(volid, vmid)
		isKnown := slices.Contains(known, slot)
		if IsDetached(slot) {
			isKnown = slices.Contains(volids, volid)
		}
		if !survives && !isKnown && !vmreinstall.IsStaged(values[slot]) {
			unknown = append(unknown, slot+"="+values[slot])
		}
	}
	return unknown
}

// IsDetached reports whether a slot is that of an unused disk.
func IsDetached(slot string) bool { return guestconfig.UnusedSlots.Has(slot) }

// VolumeSlots returns the sorted slots whose volumes are destroyed with the guest.
func (k *Kind) VolumeSlots(values map[string]string) []string {
	var slots []string
	for key, value := range values {
		if k.IsVolume(key, value) {
			slots = append(slots, key)
		}
	}
	slices.Sort(slots)
	return slots
}

// Attached is like [Kind.VolumeSlots], but omits unused disks.
func (k *Kind) Attached(values map[string]string) []string {
	return slices.DeleteFunc(k.VolumeSlots(values), IsDetached)
}

// UnknownDisksError reports a guest that was not destroyed because it has unknown volumes.
type UnknownDisksError struct {
	Kind guestconfig.Kind
	// Disks are slot=value pairs in PVE's syntax.
	Disks []string
}

func (e *UnknownDisksError) Error() string {
	var reasons []string
	for _, group := range []struct {
		detached bool
		what     string
	}{
		{true, "volumes that were detached, by a change of the configuration or manually, or that a restore found under its VMID, and that it still owns"},
		{false, "disks that come from neither the template nor the configuration"},
	} {
		disks := slices.DeleteFunc(slices.Clone(e.Disks), func(disk string) bool {
			slot, _, _ := strings.Cut(disk, "=")
			return (IsDetached(slot) || strings.HasSuffix(slot, UntilReboot)) != group.detached
		})
		if len(disks) > 0 {
			reasons = append(reasons, "it has "+group.what+": "+strings.Join(disks, "; "))
		}
	}
	inUse := ""
	if slices.ContainsFunc(e.Disks, func(disk string) bool { return strings.Contains(disk, UntilReboot+"=") }) {
		inUse = fmt.Sprintf(". A volume whose slot ends in %s can be removed or reassigned only once the %s has stopped or rebooted", UntilReboot, e.Kind)
	}
	return strings.Join(reasons, "; and ") + inUse + fmt.Sprintf(". Nothing was stopped or destroyed. "+
		`To delete them, remove them in Proxmox VE, or set on_destroy = { unknown_disks = "destroy" } and apply that first. `+
		"To keep one, reassign it to another %[1]s in Proxmox VE (Reassign Owner); detaching it is not enough", e.Kind)
}

// AllValues returns all values of a guest's configuration in PVE, current or pending. Current values take precedence.
func AllValues(config *guestconfig.Config) map[string]string {
	values := maps.Clone(config.Pending)
	if values == nil {
		values = map[string]string{}
	}
	maps.Copy(values, config.Current)
	return values
}
