package guests

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Kind describes what differs between the VM and the container resource.
type Kind struct {
	guestconfig.Kind
	// OnlyTemplates is set if every guest of this kind is a template, which has no status, groups or addresses.
	OnlyTemplates bool
	// TemplateAttribute is the boolean attribute that turns a guest of this kind into a template, or "" if there is
	// none.
	TemplateAttribute string
	// RenewClones is a text for messages that explains how the clones of a template get the template's new disks.
	RenewClones string
	// NameAttribute is the attribute that contains the guest's name.
	NameAttribute string
	// SourceAttribute is the attribute that contains the VMID of a clone's source, or "".
	SourceAttribute string
	// FallbackIdentity describes, for messages, what identifies a guest that has no ownership marker.
	FallbackIdentity string
	// Table declares the settings of this kind of guest.
	Table *settings.Group
	// Network declares the attribute network, which has the network devices.
	Network *settings.Group
	// MAC extracts the MAC address from a network device's property string.
	MAC func(value string) (mac string, ok bool)
	// Clones reports whether a new guest inherits devices from the template or container that it is cloned from.
	Clones func(config settings.Document) bool
	// VolumesWithoutSource returns the slots of a template's volumes that its configuration would not fill again, and
	// whether it has a source for any volume. actual has the settings in PVE, and may be nil.
	VolumesWithoutSource func(config, state settings.Document, actual attr.Value) (slots []string, hasSource bool)
	// Content is the content type that a storage must allow for the guest's volumes.
	Content string
	// Addresses returns the IP addresses of a guest's network devices. If the argument asks is set, it queries the
	// guest once, without waiting. d is the guest's plan or state.
	Addresses func(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, d settings.Document, asks bool) guestnet.FoundAddresses
	// Awaited checks once whether a guest meets a condition of wait_for, which the argument what names. d is the
	// guest's plan, or empty if the plan is not known. The result unmet describes what the guest still lacks. The
	// condition is met if unmet is "" and there is no error.
	Awaited func(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, d settings.Document, what string) (unmet string, err error)
	// CanAwait reports whether a guest's settings let it ever meet a condition of wait_for.
	CanAwait func(config *guestconfig.Config, what string) bool
	// ExpectedAtCreation returns the addresses that a new guest is known to get, and to be able to report. The argument
	// managed has the values that its Terraform configuration sets.
	ExpectedAtCreation func(config *guestconfig.Config, plan, managed settings.Document) guestnet.Expected
	// AddressInputs returns the values that a network device's addresses depend on, apart from
	// cloud-init's.
	AddressInputs func(d settings.Document, slot string) []attr.Value
}

// Title returns the kind's name for the start of a sentence.
func (k *Kind) Title() string {
	if k.Kind == guestconfig.KindContainer {
		return "Container"
	}
	return k.String()
}

// IsTemplate reports whether a Terraform configuration or a state is that of a template.
func (k *Kind) IsTemplate(d settings.Document) bool {
	if k.OnlyTemplates {
		return d.Exists()
	}
	return settings.IsTrue(d.Values[k.TemplateAttribute])
}

// Capability returns the name under which package privileges lists an action for this kind, such as "vm.create".
func (k *Kind) Capability(action string) string { return strings.ToLower(k.String()) + "." + action }

// IsDevice reports whether a key of a guest's configuration in PVE appears in the attribute devices.
func (k *Kind) IsDevice(key string) bool {
	hasDevice := func(g *settings.Group) bool { return g.InDevices && g.Has(key) }
	return IsDetached(key) || slices.ContainsFunc(k.Table.Groups, hasDevice)
}

// IsVolume reports whether a key of a guest's configuration in PVE contains a volume that is destroyed with the guest.
func (k *Kind) IsVolume(key, value string) bool {
	hasVolume := func(g *settings.Group) bool { return g.Volume != nil && g.Has(key) && g.Volume(value) }
	return IsDetached(key) || slices.ContainsFunc(k.Table.Groups, hasVolume)
}

// AllSettings converts the values of a guest's configuration in PVE to a Terraform object with all settings of this
// kind of guest.
func (k *Kind) AllSettings(values map[string]string) attr.Value {
	return k.AllSettingsOn(values, false)
}

// AllSettingsOn is like [Kind.AllSettings], but uses the defaults of an ARM node if isOnARMNode is set.
func (k *Kind) AllSettingsOn(values map[string]string, isOnARMNode bool) attr.Value {
	return (&settings.Reader{Values: values, Purpose: settings.Importing, IsOnARMNode: isOnARMNode}).Object(k.Table, "", nil)
}

// Describe names the guest of a state for messages.
func (k *Kind) Describe(state settings.Document) string {
	return proxmox.NameGuest(k.Kind, state.VMID(), state.Text(k.NameAttribute), "")
}

// PVE removes no drive from a protected guest, and changes no mount point of a protected container. It checks the
// protection that the guest had before the request. So an update turns protection off in a separate request, then
// deletes volumes, and turns protection on in the main write.

// ProtectionName is the attribute, and PVE's key, that protects a guest and its volumes from removal.
const ProtectionName = "protection"

// DeviceIn returns the value that a Terraform configuration, plan or state has for the device in a slot, or nil.
func (k *Kind) DeviceIn(d settings.Document, slot string) attr.Value {
	for _, g := range k.Table.Groups {
		value := d.Values[g.Name]
		switch {
		case !g.Has(slot) || settings.IsNull(value):
		case g.Slots == nil || value.IsUnknown():
			return value
		case settings.Entries(value)[slot] != nil:
			return settings.Entries(value)[slot]
		}
	}
	return nil
}

// SlotAt returns the slot of the device that an attribute belongs to, or "".
func (k *Kind) SlotAt(at path.Path) string {
	steps := at.Steps()
	for _, g := range k.Table.Groups {
		if !steps[0].Equal(path.PathStepAttributeName(g.Name)) {
			continue
		}
		if slot, isKey := steps[1].(path.PathStepElementKeyString); isKey {
			return string(slot)
		}
		return g.Device
	}
	return ""
}
