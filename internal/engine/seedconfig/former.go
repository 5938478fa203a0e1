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
	// HasGuest is set if a guest may have booted before, with this seed or without any.
	HasGuest bool
	// NotLegacy is set if release 3128b596 has recorded that it wrote the image, which then does not have the legacy
	// format.
	NotLegacy bool
}

// IsNamedByBytes reports whether a release up to 3128b596 wrote the image. The digest in its name is then computed from
// the image's bytes rather than from its inputs, so only the state shows the inputs.
func (f Former) IsNamedByBytes() bool { return f.Digest != "" && !isOfInputs(f.Digest) }

// hasSizeOf reports whether the former image has the size of image, which is built in a later format. An image in the
// legacy format has fewer sectors, so the same size rules that format out.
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

// Repeats reports whether a plan has the same inputs and instance ID as the prior state. The seed is then treated as
// unchanged, even if a write-only value has changed without its version.
func (m Model) Repeats(prior Model) bool {
	return m.SameInputs(prior) && m.InstanceID.Equal(prior.InstanceID)
}

// sameAsFormer checks whether the configuration still describes the former image, whose digest was computed from its
// bytes. If so, it returns the image with that kind of digest, and found is set. A seed in the legacy format keeps its
// format until its inputs change, because a later format would make the guest apply the network at each boot.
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

// needsCleanup reports whether the guest may still have the network profile of an interface that the seed no longer
// names. Once an image has needed the cleanup, all later images get it too, because the provider cannot know whether
// the guest has booted in between.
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
