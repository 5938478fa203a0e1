package seedconfig

import (
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/seed"
)

// Former is what is known about the seed image that a guest had before the planned change.
type Former struct {
	// Model is the prior state.
	Model
	// Digest is the digest of the state's image. The image itself may no longer exist.
	Digest string
	// HasGuest is set if the seed image belongs to a guest that may already have booted, with or without a seed image.
	HasGuest bool
	// FirstKeys are the SSH keys that the guest may have from a seed without [seed.FollowKeys], or nil until an apply has
	// recorded them: see [Former.FirstKeysWith].
	FirstKeys []string
	// NotLegacy is set if the seed image is recorded as written by release 3128b596. Such an image does not have the
	// oldest (legacy) format.
	NotLegacy bool
}

// IsNamedByBytes reports whether the digest in the seed image's file name is a hash of the image's bytes, as releases
// up to 3128b596 wrote it. Later releases hash the image's inputs instead. For such an older image, only the state
// shows what the inputs were.
func (f Former) IsNamedByBytes() bool { return f.Digest != "" && !isOfInputs(f.Digest) }

// hasSizeOf reports whether the previous seed image has the same size as the given image. If the given image is in a
// newer format, equal sizes prove that the previous image is not in the oldest (legacy) format, which has fewer
// sectors.
func (f Former) hasSizeOf(image Image) bool { return f.Size.ValueInt64() == image.Size() }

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

// sameAsFormer checks whether the Terraform configuration still describes a seed image from an earlier release, whose
// digest is a hash of its bytes. If so, it returns the rebuilt image with such a digest, and true. An image in the
// oldest (legacy) format keeps that format until its inputs change, because a newer format would make the guest apply
// the network configuration at each boot.
func (m Model) sameAsFormer(c Context) (_ Image, found bool, _ error) {
	former := c.Former
	image, err := m.namedByBytes(c, current)
	if err != nil || image.Digest == former.Digest {
		return image, true, err
	}
	sameInputs := m.SameInputs(former.Model)
	if !sameInputs && !former.IsImported() {
		return Image{}, false, nil
	}
	if image, err = m.namedByBytes(c, of3128b596); err != nil || image.Digest == former.Digest {
		return image, true, err
	}
	if former.NotLegacy || m.Extra.isSet() || former.hasSizeOf(image) {
		image.Digest = former.Digest
		return image, c.KeepsDigest && sameInputs && image.InstanceID == former.InstanceID.ValueString(), nil
	}
	image, err = m.namedByBytes(c, legacy)
	return image, err != nil || c.RepeatsSecrets || image.Digest == former.Digest, err
}

// namedByBytes builds an image whose digest is computed from its bytes, as earlier releases did. Like a digest of
// inputs, this digest covers the password's version instead of its hash, and omits the node's DNS settings.
func (m Model) namedByBytes(c Context, f format) (Image, error) {
	files, err := m.files()
	if err != nil {
		return Image{}, err
	}
	login := m.login(c)
	image, err := m.build(c, files, login, f)
	if err != nil {
		return Image{}, err
	}
	if login.Password != "" {
		login.Password = m.passwordStandIn()
	}
	c.NodeResolver = seed.Resolver{}
	named, err := m.build(c, files, login, f)
	if err != nil {
		return Image{}, err
	}
	image.Digest, err = named.SHA256()
	return image, err
}

// passwordStandIn returns the text that replaces the password in a digest. It looks like a password hash, so that it is
// not hashed again.
func (m Model) passwordStandIn() string { return "$6$version$" + m.PasswordWOVersion.String() }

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
