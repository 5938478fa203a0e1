package ctmodel

import (
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// SourceDigest returns the marker's progress of a container that is being created: a hash of
// its template and reinstall trigger.
func SourceDigest(d settings.Document) string {
	trigger := settings.TextOf(d.Reinstall()["trigger"])
	return records.ContainerSource(d.Text("template"), trigger)
}

// IsUnfinishedFrom reports whether a container is an unfinished one from the given source, such as a [SourceDigest].
func IsUnfinishedFrom(config *guestconfig.Config, source string) bool {
	marker, _ := config.Marker()
	return marker.Creating && records.SourceIn(marker.Progress) == source
}

// ChangesTemplate reports whether a plan has, or may have, another OS template than the state.
func ChangesTemplate(plan, state settings.Document) bool {
	return plan.Text("template") != state.Text("template")
}

// ForcesHolder reports whether a reinstall needs a holder container even if it keeps no volume, because HA,
// replication or a rolling update refers to the container's VMID.
func ForcesHolder(plan settings.Document) bool {
	hasServices := !settings.IsNull(plan.Values["ha"]) || !settings.IsNull(plan.Values["replication"])
	return hasServices || guests.PolicyOf(plan).Group != ""
}

// KeptSlots returns the sorted entries of reinstall.keep.
func KeptSlots(d settings.Document) []string {
	return settings.ItemsOf(d.Reinstall()["keep"])
}

// ErasedSlots returns the sorted entries of reinstall.erase.
func ErasedSlots(d settings.Document) []string {
	return settings.ItemsOf(d.Reinstall()["erase"])
}

// IsFromImage reports whether PVE writes a raw key itself when it unpacks an OCI image.
func IsFromImage(key string) bool {
	return strings.HasPrefix(key, "lxc.init.") || key == "lxc.signal.halt"
}

// RawRemedy is the way out if a reinstall or restore, which verb names, would lose lxc.* lines.
func RawRemedy(verb string, vmid int) string {
	return fmt.Sprintf("No API call can write these lines, not even for root@pam. Remove them from /etc/pve/lxc/%d.conf, %s with power = \"stopped\", "+
		"and add them again before the container starts", vmid, verb)
}
