package settings

import (
	"cmp"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"terraform-provider-proxmox/internal/proxmox"
)

// Setting is one attribute: its schema, and where and how PVE stores it. The table of settings
// drives the schema, plan, refresh and update, so adding a setting takes one more row.
type Setting struct {
	Name string
	Doc  string
	Form Form
	// Key is PVE's configuration key. It is empty inside a map of slots, where the slot determines the key.
	Key string
	// Place locates the setting within the key's value.
	Place place
	// Absent is the setting's default: the value that applies when PVE's configuration omits the setting. nil means
	// null.
	Absent attr.Value
	// Default replaces Absent in the description's sentence "Defaults to …", for example "the
	// node's keyboard". [NoDefault] omits the sentence.
	Default string
	// Source says whether the value is stored in PVE's configuration, exists only in the provider, is computed, or is
	// write-only.
	Source source
	// Policy decides what happens to PVE's value if the configuration omits the setting, stops setting it, or imports it.
	Policy Policy
	// Fixed is set if PVE cannot change the setting after its device or object is created.
	Fixed bool
	// Since is the first PVE version that supports the setting, such as "9.1"; "" means all.
	Since string

	ForGuest
	ForObject
}

// ForGuest has the fields of a [Setting] that only the settings of VMs, templates and containers use.
type ForGuest struct {
	// Live is when a change takes effect in a running guest.
	Live Live
	// Implied is set if the setting's default depends on other settings. It reports whether the given text is the
	// default, so that it need not be written. It returns false if that is not certain.
	Implied func(text string, in Surroundings) bool
	// Otherwise is set if the setting's default is not always [Setting.Absent], but depends on other settings. It
	// returns the default for the given guest, a null value if that is not known, or nil if [Setting.Absent] applies.
	Otherwise func(in Surroundings) attr.Value
	// Initial is set for a setting of a device that gets a value from the provider, if the provider adds the device and
	// the setting is not configured. It returns that value in PVE's syntax, or "" for PVE's default. Removing the
	// setting from the configuration returns to it. A device that is inherited, or exists already, keeps its value.
	Initial func(slot string, in Surroundings) string
	// Imported is the value that an import gives a setting which exists only in the provider ([Local]). If it is nil,
	// [Setting.Absent] is used.
	Imported attr.Value
	// Rewritable is optional for a [Structural] setting, which normally needs an API call of its own to change. If it
	// returns true for both the old and the new value, in PVE's syntax, a plain write of the guest's PVE configuration
	// makes the change instead.
	Rewritable func(value string) bool
	// ByName marks a set of NAME=value items. The provider manages only the names that the configuration lists.
	ByName bool
	// Secrecy limits where the provider stores and prints the value of a top-level setting that may contain a secret.
	Secrecy Secrecy
	// BootHardware marks a setting of a VM whose operating system may not boot with another value.
	BootHardware bool
	// Filled marks a setting of a device that PVE assigns itself, such as a MAC address. It is in the state even if
	// it is not configured.
	Filled bool
	// Root reports whether PVE accepts a value, given in PVE's syntax, only from root@pam logged in with a password. It
	// is nil if no value has that restriction.
	Root func(value string) bool
	// Buses lists the disk buses that support the setting; nil means all.
	Buses []string
	// Uses lists the capabilities that changing the setting requires.
	Uses []Use
}

// ForObject has the fields of a [Setting] that only the settings of objects, such as pools and storages, use.
type ForObject struct {
	// AlwaysSent settings are sent with every update, because PVE requires them.
	AlwaysSent bool
	// Repeated settings are sent as one parameter for each line of their value.
	Repeated bool
	// Shrinks marks a set from which PVE removes deleted members, such as the groups of a user or the guests of an
	// HA rule. Such a removal, possibly in the same run, does not block the object's deletion.
	Shrinks bool
	// RemovableSince is the first PVE version that can delete a setting with the policy [Keep]. From that version on,
	// removing the attribute deletes the value. One that the last apply did not configure, such as an imported one, stays.
	RemovableSince string
}

// Secrecy is how the provider protects a guest's setting whose text may contain a secret.
type Secrecy int

const (
	// Public settings contain no secret.
	Public Secrecy = iota
	// Confidential settings are recorded in the guest's [Inheritance] only while they are configured.
	Confidential
	// Masked settings are treated like [Confidential] settings. In addition, the warning about reverting such a setting
	// does not print its value, and the provider does not record the value that comes from a backup of the same guest.
	Masked
)

// IsConfidential reports whether the setting is [Confidential] or [Masked].
func (s *Setting) IsConfidential() bool { return s.Secrecy != Public }

// IsMasked reports whether warnings have to hide the setting's value.
func (s *Setting) IsMasked() bool { return s.Secrecy == Masked }

// SupportedIn reports whether a PVE version supports the setting.
func (s *Setting) SupportedIn(version proxmox.Version) bool {
	return s.Since == "" || isAtLeast(version, s.Since)
}

func isAtLeast(version proxmox.Version, least string) bool {
	since, err := proxmox.ParseVersion(least)
	return err == nil && version.AtLeast(since.Major, since.Minor)
}

// IsRewritten reports whether a plain configuration write can change a [Structural] setting from its current text to
// the planned value. For an unknown planned value, it reports whether that may be possible.
func (s *Setting) IsRewritten(text string, planned attr.Value) bool {
	if s.Rewritable == nil || IsNull(planned) || !s.Rewritable(text) {
		return false
	}
	return IsUnknown(planned) || s.Rewritable(s.Form.Print(planned))
}

// Always returns true for any value. Use it as [ForGuest.Root] for a setting that only root@pam may set.
func Always(string) bool { return true }

// Live is when a change takes effect in a running guest.
type Live int

const (
	// AtRestart changes take effect at the guest's next start.
	AtRestart Live = iota
	// Immediate changes take effect immediately, regardless of the hotplug setting.
	Immediate
	// AtRestartUnlisted changes take effect at the next start, but PVE treats them as applied immediately
	// and does not list them as pending.
	AtRestartUnlisted
	// AtCloudInit changes take effect when cloud-init runs at the next boot. PVE does not list them as
	// pending.
	AtCloudInit
	// MostlyImmediate changes take effect immediately, unless a device is added or removed.
	MostlyImmediate
	// HotplugDisk changes take effect immediately if the VM's hotplug setting includes the feature
	// and the guest OS cooperates.
	HotplugDisk
	// HotplugNetwork is like [HotplugDisk], for the hotplug feature "network".
	HotplugNetwork
	// HotplugUSB is like [HotplugDisk], for the hotplug feature "usb".
	HotplugUSB
	// HotplugCPU is like [HotplugDisk], for the hotplug feature "cpu".
	HotplugCPU
	// HotplugMemory is like [HotplugDisk], for the hotplug feature "memory".
	HotplugMemory
)

// source is where a setting's value comes from.
type source int

const (
	// Configured settings are stored in PVE's configuration, and inherited from the template unless
	// they are set.
	Configured source = iota
	// Required settings are like [Configured] settings, but must be set.
	Required
	// Structural settings are read like [Configured] settings, but are changed by API calls other than a
	// configuration write. Examples are a disk's size and its storage.
	Structural
	// Local settings exist only in the provider; PVE does not store them.
	Local
	// Reported settings are computed at refresh and cannot be configured.
	Reported
	// Secret settings are write-only: they are in neither plan nor state, and cannot be read back
	// from PVE.
	Secret
)

// None returns the setting's value when PVE's configuration omits it.
func (s *Setting) None() attr.Value {
	if s.Absent != nil {
		return s.Absent
	}
	return s.Form.Null()
}

// keyIn returns the setting's configuration key. slotKey is the key of the enclosing slot, or "".
func (s *Setting) keyIn(slotKey string) string {
	return cmp.Or(s.Key, slotKey)
}

// attribute returns the setting's schema.
func (s *Setting) attribute(parent *Group) schema.Attribute {
	return s.Form.Attribute(s.Description()+parent.writeOnlyNote(s), mode{
		required: s.Source == Required,
		optional: s.Source != Required && s.Source != Reported,
		computed: s.Source != Required && s.Source != Secret,
		secret:   s.Source == Secret,
	})
}
