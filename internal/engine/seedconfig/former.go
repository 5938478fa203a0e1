package seedconfig

import (
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/seed"
)

// Former is what is known of the seed that a guest has had so far.
type Former struct {
	// Model is the prior state.
	Model
	// Digest is that of its image, which may have been lost.
	Digest string
	// HasGuest is set if a guest may have booted before, with this seed or without any.
	HasGuest bool
	// NotLegacy is set if release 3128b596 has recorded that it wrote the image.
	NotLegacy bool
}

// IsNamedByBytes reports whether a release up to 3128b596 wrote the image. Its digest is then that of its bytes,
// and only the state tells its inputs.
func (f Former) IsNamedByBytes() bool { return f.Digest != "" && !isOfInputs(f.Digest) }

// hasSizeOf reports whether the former image is as large as one in a later format. The legacy one has fewer sectors.
func (f Former) hasSizeOf(image Image) bool { return f.Size.ValueInt64() == image.Size() }

// BuiltFor returns what an image takes from its VM, and so what a seed's state does not tell of its inputs.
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

// IsImported reports whether a state has an image whose contents it does not know.
func (m Model) IsImported() bool { return !slices.ContainsFunc(m.content(), isSet) && !m.UsesSecrets() }

// Repeats reports whether a plan has the inputs and the instance ID of the prior state. It is then the same seed,
// even if a write-only value has changed without its version.
func (m Model) Repeats(prior Model) bool {
	return m.SameInputs(prior) && m.InstanceID.Equal(prior.InstanceID)
}

// sameAsFormer returns the configured image under the digest of its bytes, if that is the former one's. A seed in the
// legacy format keeps it until its inputs change, because another would apply the network at each boot.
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

// namedByBytes builds an image with the digest of its bytes. Like one of inputs, that has the password's version in
// place of its hash, and lacks the node's resolver.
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

// passwordStandIn takes the password's place in the digest. It looks like a hash, so it is not hashed again.
func (m Model) passwordStandIn() string { return "$6$version$" + m.PasswordWOVersion.String() }

// needsCleanup reports whether the guest may have the profile of an interface that the seed no longer names. Once
// that is so, it stays so: nothing tells whether the guest has booted since.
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
