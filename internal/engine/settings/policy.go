package settings

// Policy decides what happens to PVE's value of a setting that the configuration does not set: because it never did,
// because the attribute was removed, or because the resource was imported. ARCHITECTURE.md compares the policies in a
// table.
type Policy int

// These policies apply to both guests and objects.
const (
	// Revert is the default. A guest inherits a setting that was never configured, and removing the attribute
	// restores the value from before it was configured. An object's setting is reset to PVE's default whenever it is
	// not configured.
	Revert Policy = iota
	// Keep leaves the value as it is when the attribute is removed, and the plan warns of that. It is for settings
	// that have no default in PVE, or that describe how a device was created. A [Reported] setting with this policy
	// keeps a value that PVE returns only once, such as a token's secret.
	Keep
)

// These policies apply only to guests.
const (
	// RevertIfKnown restores the earlier value if the provider knows it, and otherwise acts like [Keep].
	RevertIfKnown Policy = Keep + 1 + iota
	// KeepAttached is [Keep] for a setting that attaches an existing volume. The state always records that it is
	// configured, because the checks of that volume need to know.
	KeepAttached
)

// These policies apply only to objects. They leave a value that an operator has set alone until the setting is first
// configured, and then act like [Revert]. A new attribute needs one of them if users may have set its value manually.
// They differ in what happens to a value that an import has read into the state.
const (
	// ResetOnceSetOrImported manages an imported value at once, so the next plan resets it unless it is configured.
	ResetOnceSetOrImported Policy = KeepAttached + 1 + iota
	// ResetOnceWritten keeps an imported value until an update of the object runs while the setting is configured.
	ResetOnceWritten
	// ResetOnceConfigured keeps an imported value until the setting is configured. If the configured value equals the
	// imported value, the plan shows an update of the attribute "reapply", which only records that the setting is now
	// managed.
	ResetOnceConfigured
)

// MayKeep reports whether removing the attribute from the configuration can leave PVE's value as it is.
func (p Policy) MayKeep() bool { return p.AlwaysKeeps() || p == RevertIfKnown }

// AlwaysKeeps reports whether removing the attribute from the configuration never changes PVE's value.
func (p Policy) AlwaysKeeps() bool { return p == Keep || p == KeepAttached }

// StartsUnmanaged reports whether the provider ignores PVE's value until the setting is configured or imported.
func (p Policy) StartsUnmanaged() bool { return p == ResetOnceSetOrImported || p.KeepsImported() }

// KeepsImported reports whether an object keeps an imported value that is not configured.
func (p Policy) KeepsImported() bool { return p == ResetOnceWritten || p == ResetOnceConfigured }
