package seedconfig

import (
	"maps"
	"slices"
	"strings"
)

// Former is what is known about the seed image that a guest had before the planned change.
type Former struct {
	// Model is the prior state.
	Model
	// Digest is the digest of the state's image. The image itself may no longer exist.
	Digest string
	// HasGuest is set if the seed image belongs to a guest that may already have booted, with or without a seed image.
	HasGuest bool
	// AlwaysUpdates is set if an image in an older format is recorded to apply the network at each boot, even if it
	// configures none. It says nothing about an image in the current format.
	AlwaysUpdates bool
	// FirstKeys are the SSH keys that the guest may have from a seed without [seed.FollowKeys], or nil until an apply has
	// recorded them: see [Former.FirstKeysWith].
	FirstKeys []string
}

// IsOpaque reports whether the digest in the seed image's file name is no digest of inputs. Such an image is in an
// older format, and only the state shows what it was built from. It stays until it is lost, moved or changed.
func (f Former) IsOpaque() bool { return f.Digest != "" && !isOfInputs(f.Digest) }

// BuiltFor returns the inputs that an image takes from its VM, as text: the host name and the MAC addresses. The seed's
// attributes in the state do not show them.
func (m Model) BuiltFor(c Context) string {
	parts := []string{"name="}
	if m.MetaData.IsNull() && m.MetaDataWOVersion.IsNull() {
		parts[0] += m.hostName(c)
	}
	for _, slot := range slices.Sorted(maps.Keys(m.Interfaces.Elements())) {
		parts = append(parts, slot+"="+strings.ToUpper(c.MACs[slot]))
	}
	return strings.Join(parts, ",")
}

// IsImported reports whether a state has no contents for its image, as after an import.
func (m Model) IsImported() bool { return !slices.ContainsFunc(m.content(), isSet) && !m.UsesSecrets() }

// Repeats reports whether a planned seed has the same inputs and instance ID as the prior state. The seed is then
// treated as unchanged, even if a write-only value has changed while its version attribute has not.
func (m Model) Repeats(prior Model) bool {
	return m.SameInputs(prior) && m.InstanceID.Equal(prior.InstanceID)
}

// needsCleanup reports whether the seed image needs [seed.ProfileCleanup], because the guest may still have the network
// profile of an interface that the seed no longer configures. Once an image has needed the cleanup, all later images
// get it too, because the provider cannot know whether the guest has booted in between.
func (m Model) needsCleanup(c Context) bool {
	former := c.Former
	switch {
	case strings.HasSuffix(former.Digest, cleanupMark):
		return true
	case !former.HasGuest:
		return false
	case former.hasNetwork() != m.hasNetwork(), !sameValues(m.networkConfigInputs(), former.networkConfigInputs()):
		return true
	}
	names := m.networkIn(c).Names()
	return slices.ContainsFunc(former.networkIn(c).Names(), func(name string) bool { return !slices.Contains(names, name) })
}
