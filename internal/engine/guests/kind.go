// Package guests implements what the VM and container resources share: plan, apply, refresh, import
// and destroy of a guest whose settings are in a table. A [Kind] adds its table, its texts and its
// own steps.
package guests

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// Kind describes what differs between the VM and the container resource.
type Kind struct {
	guestconfig.Kind
	// OnlyTemplates is set if each guest of the kind is a template, which has no status, groups or
	// addresses. Otherwise TemplateAttribute names the flag that makes one a template, if there is one.
	OnlyTemplates     bool
	TemplateAttribute string
	// RenewClones tells, for messages, how the clones of a template get its new disks.
	RenewClones string
	// NameAttribute is the attribute that contains the guest's name.
	NameAttribute string
	// FallbackIdentity describes, for messages, what identifies a guest that has no marker.
	FallbackIdentity string
	// Table contains the settings.
	Table *settings.Group
	// Network is the group of network devices. MAC extracts a device's MAC address.
	Network *settings.Group
	MAC     func(value string) (mac string, ok bool)
	// Clones reports whether a new guest inherits devices from its source.
	Clones func(config settings.Document) bool
	// Content is the content type that a storage must allow for the guest's volumes.
	Content string
	// Addresses returns the addresses of a guest's network devices. If asks is set, it queries the
	// guest once, without waiting. d is the guest's plan or state.
	Addresses func(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, d settings.Document, asks bool) guestnet.FoundAddresses
	// Awaited tests a value of wait_for once. d is the guest's plan, or empty if that is not known.
	Awaited func(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, d settings.Document, what string) (bool, error)
	// AddressInputs returns the values that a network device's addresses depend on, apart from
	// cloud-init's.
	AddressInputs func(d settings.Document, slot string) []attr.Value
}

// title returns the kind's name for the start of a sentence.
func (k *Kind) title() string {
	if k.Kind == guestconfig.KindContainer {
		return "Container"
	}
	return k.String()
}

// isTemplate reports whether a configuration or a state is that of a template.
func (k *Kind) isTemplate(d settings.Document) bool {
	if k.OnlyTemplates {
		return d.Exists()
	}
	return settings.IsTrue(d.Values[k.TemplateAttribute])
}

// capability returns the name of the kind's capability for an action.
func (k *Kind) capability(action string) string { return strings.ToLower(k.String()) + "." + action }

// isDevice reports whether a configuration key appears in "devices".
func (k *Kind) isDevice(key string) bool {
	hasDevice := func(g *settings.Group) bool { return g.InDevices && g.Has(key) }
	return isDetached(key) || slices.ContainsFunc(k.Table.Groups, hasDevice)
}

// isVolume reports whether a configuration key contains a volume that is destroyed with the guest.
func (k *Kind) isVolume(key, value string) bool {
	hasVolume := func(g *settings.Group) bool { return g.Volume != nil && g.Has(key) && g.Volume(value) }
	return isDetached(key) || slices.ContainsFunc(k.Table.Groups, hasVolume)
}

// AllSettings reads all settings in a configuration's values into an object of the table's type.
func (k *Kind) AllSettings(values map[string]string) attr.Value {
	return (&settings.Reader{Values: values, Purpose: settings.Importing}).Object(k.Table, "", nil)
}

// Describe names the guest of a state for messages.
func (k *Kind) Describe(state settings.Document) string {
	return proxmox.NameGuest(k.Kind, state.VMID(), state.Text(k.NameAttribute), "")
}

// pendingAttributes returns the sorted names of the attributes whose change from prior to planned stays
// pending until the guest's next start.
func (k *Kind) pendingAttributes(planned, prior map[string]attr.Value, waits func(settings.Live) bool) []string {
	var names []string
	for i := range k.Table.Settings {
		s := &k.Table.Settings[i]
		if s.Waits(planned[s.Name], prior[s.Name], waits) {
			names = append(names, s.Name)
		}
	}
	for _, g := range k.Table.Groups {
		if g.Waits(planned[g.Name], prior[g.Name], waits) {
			names = append(names, g.Name)
		}
	}
	slices.Sort(names)
	return names
}

// progress returns a function that forwards task log lines to Terraform's log.
func progress(ctx context.Context) func(string) {
	return func(line string) { tfbase.LogInfo(ctx, line) }
}
