package seedconfig

import (
	"cmp"
	"slices"

	"terraform-provider-proxmox/internal/seed"
)

// Image is the image built from a configuration.
type Image struct {
	*seed.Image
	InstanceID string
	// Digest distinguishes the image from the owner's other images. It appears in the state and in
	// the image's name, where the real digest could be used to test password guesses. It is
	// therefore the digest of the image with the password's version in place of its hash. It also
	// leaves out the node's resolver, so that a plan gets it from the configuration alone.
	Digest string
	// Legacy is set if the image has the legacy format.
	Legacy bool
}

// DigestToKeep returns the [Context.LegacyDigest] for a configuration. digest is that of the prior
// state's image, which may have been lost.
func (m Model) DigestToKeep(prior Model, digest string) string {
	if m.SameInputs(prior) || prior.isImported() {
		return digest
	}
	return ""
}

// RepeatsSecrets reports whether a plan has write-only values, and the inputs and the instance ID of the
// prior state. It is then the same seed, even if such a value has changed without its version, and the
// digest with it.
func (m Model) RepeatsSecrets(prior Model) bool {
	return m.UsesSecrets() && m.SameInputs(prior) && m.InstanceID.Equal(prior.InstanceID)
}

// Image builds the image.
func (m Model) Image(c Context) (Image, error) {
	image, err := m.imageIn(c, false)
	if err != nil || c.LegacyDigest == "" || c.LegacyDigest == image.Digest || m.Extra.isSet() {
		return image, err
	}
	if legacy, err := m.imageIn(c, true); err != nil || c.StaysLegacy || legacy.Digest == c.LegacyDigest {
		return legacy, err
	}
	return image, nil
}

// imageIn builds the image in one format, with its digest.
func (m Model) imageIn(c Context, legacy bool) (Image, error) {
	login := m.login(c)
	image, err := m.build(c, login, legacy)
	if err != nil {
		return Image{}, err
	}
	named := image
	if login.Password != "" || len(c.NodeResolver.Servers) > 0 {
		if login.Password != "" {
			login.Password = m.passwordStandIn()
		}
		c.NodeResolver = seed.Resolver{}
		if named, err = m.build(c, login, legacy); err != nil {
			return Image{}, err
		}
	}
	image.Digest, err = named.SHA256()
	return image, err
}

// passwordStandIn takes the password's place in the digest. It looks like a hash, so it is not hashed again.
func (m Model) passwordStandIn() string { return "$6$version$" + m.PasswordWOVersion.String() }

func (m Model) build(c Context, login seed.Login, legacy bool) (Image, error) {
	image := Image{Legacy: legacy}
	files, err := m.files()
	if err = cmp.Or(err, files.CheckSize()); err != nil {
		return image, err
	}
	if files.OnlyMore = m.HasOtherLabel() && !slices.ContainsFunc(m.cloudInitContent(), isSet); files.OnlyMore {
		image.Image, err = seed.NewImage(files)
		return image, err
	}
	defaults := seed.Defaults{User: login.User}
	if search := m.resolver().Search; len(search) > 0 {
		defaults.Domain = search[0]
	}
	if files.MetaData == "" {
		image.InstanceID, defaults.HostName = m.instanceID(c.Scope, files), cmp.Or(m.HostName.ValueString(), c.HostName)
		if files.MetaData, err = seed.MetaData(image.InstanceID, defaults.HostName, login.Keys...); err != nil {
			return image, err
		}
	}
	if !m.Interfaces.IsNull() {
		if files.NetworkConfig, err = m.networkConfig(c, seed.SystemOf(files.UserData), legacy); err != nil {
			return image, err
		}
	}
	var below string
	if !legacy && !c.ForTemplate {
		if below, err = defaults.VendorData(files); err != nil {
			return image, err
		}
	}
	if files.VendorData, err = login.VendorData(below, files.VendorData); err != nil {
		return image, err
	}
	if legacy {
		image.Image = seed.NewLegacyImage(files)
		return image, nil
	}
	image.Image, err = seed.NewImage(files)
	return image, err
}

// instanceID returns the ID that the guest reads, given the configured files.
func (m Model) instanceID(scope string, files seed.Files) string {
	switch {
	case files.MetaData != "":
		return seed.InstanceIDIn(files.MetaData)
	case m.InstanceID.ValueString() != "":
		return m.InstanceID.ValueString()
	}
	return seed.InstanceID(scope, files, m.loginID()...)
}
