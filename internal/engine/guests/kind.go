// Package guests is what the resources of VMs and of containers have in common:
// plan, apply, refresh, import and destruction of a guest whose settings are in a
// table. A kind adds its table, its words and the steps that are its own.
package guests

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// Kind is what tells the resource of one kind of guests from that of the other.
type Kind struct {
	guestconfig.Kind
	// NameAttribute holds the guest's name.
	NameAttribute string
	// Birthmark is what a guest without a marker is known by, for a human.
	Birthmark string
	// Table are the settings.
	Table *settings.Group
	// Network is the group of the network devices, whose address MAC finds.
	Network *settings.Group
	MAC     func(value string) (mac string, ok bool)
	// Clones reports whether a new guest has devices of what it is made from.
	Clones func(config settings.Document) bool
	// Content is what a storage has to allow for the guest's volumes.
	Content string
	// Addresses finds the addresses of a guest's network devices, asking for them
	// once, without waiting, where asks is set; d is its plan or state.
	Addresses func(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, d settings.Document, asks bool) Found
	// AddressSources are what the addresses of a network device depend on.
	AddressSources func(d settings.Document, slot string) []attr.Value
}

// title is the kind at the beginning of a sentence.
func (k *Kind) title() string {
	if k.Kind == guestconfig.KindContainer {
		return "Container"
	}
	return k.String()
}

// capability names one of the kind's capabilities.
func (k *Kind) capability(action string) string { return strings.ToLower(k.String()) + "." + action }

// isDevice reports whether a configuration key shows in "devices".
func (k *Kind) isDevice(key string) bool {
	return isDetached(key) || slices.ContainsFunc(k.Table.Groups, func(g *settings.Group) bool { return g.InDevices && g.Has(key) })
}

// isVolume reports whether a configuration key holds a volume that goes with the guest.
func (k *Kind) isVolume(key, value string) bool {
	return isDetached(key) || slices.ContainsFunc(k.Table.Groups, func(g *settings.Group) bool { return g.Volume != nil && g.Has(key) && g.Volume(value) })
}

// Everything are all settings that a configuration's values hold, an object of the table.
func (k *Kind) Everything(values map[string]string) attr.Value {
	return (&settings.Reader{Values: values, Purpose: settings.Importing}).Object(k.Table, "", nil)
}

// Describe names the guest of a state for a human.
func (k *Kind) Describe(state settings.Document) string {
	return fmt.Sprintf("%s %d %q", k, state.Integer("vmid"), state.Text(k.NameAttribute))
}

// waiting names the attributes of the table that differ between what is planned and
// what is held in what waits for the guest's next start, sorted.
func (k *Kind) waiting(planned, held map[string]attr.Value, waits func(settings.Live) bool) []string {
	var names []string
	for i := range k.Table.Settings {
		s := &k.Table.Settings[i]
		if s.Waits(planned[s.Name], held[s.Name], waits) {
			names = append(names, s.Name)
		}
	}
	for _, g := range k.Table.Groups {
		if g.Waits(planned[g.Name], held[g.Name], waits) {
			names = append(names, g.Name)
		}
	}
	slices.Sort(names)
	return names
}

// Restarts reports whether an update may restart the guest, which is only the
// case where the plan says so.
func (k *Kind) Restarts(plan, state settings.Document) bool {
	stops := plan.Text("power") == PowerStopped && powers(plan, state)
	if plan.Text("reboot") != rebootAuto || state.Text("status") != PowerRunning || !state.Provisioned() || stops {
		return false
	}
	return len(state.List("reboot_required")) > 0 || len(k.waiting(plan.Values, state.Values, settings.MayWait)) > 0
}

// progress passes the lines of a task's log on to Terraform's log.
func progress(ctx context.Context) func(string) {
	return func(line string) { tfbase.Log(ctx, line, nil) }
}
