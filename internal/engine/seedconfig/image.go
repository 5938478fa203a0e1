package seedconfig

import (
	"cmp"
	"slices"

	"terraform-provider-proxmox/internal/seed"
)

// Image is a seed image that was built from a seed's attributes.
type Image struct {
	*seed.Image
	InstanceID string
	// Digest distinguishes the image from the other images of the same VM or resource: see [Model.inputsDigest].
	Digest string
}

// Image builds the seed image from the configuration, and computes its digest.
func (m Model) Image(c Context) (Image, error) {
	mark := plainMark
	if m.needsCleanup(c) {
		mark = cleanupMark
	}
	files, err := m.files()
	if err != nil {
		return Image{}, err
	}
	image, err := m.build(c, files, mark == cleanupMark)
	if err != nil {
		return Image{}, err
	}
	image.Digest = m.inputsDigest(c, files, mark)
	return image, nil
}

func (m Model) build(c Context, files seed.Files, withCleanup bool) (image Image, err error) {
	if err = files.CheckSize(); err != nil {
		return image, err
	}
	if files.OnlyMore = m.hasOnlyFiles(); files.OnlyMore {
		image.Image, err = seed.NewImage(files)
		return image, err
	}
	login := m.login(c)
	defaults := seed.Defaults{User: login.User}
	if search := m.resolver().Search; len(search) > 0 {
		defaults.Domain = search[0]
	}
	if files.MetaData == "" {
		image.InstanceID, defaults.HostName = m.instanceID(c, files), m.hostName(c)
		if files.MetaData, err = seed.MetaData(image.InstanceID, defaults.HostName, login.Keys...); err != nil {
			return image, err
		}
	}
	system := seed.SystemOf(files.UserData)
	switch {
	case !m.Interfaces.IsNull():
		if files.NetworkConfig, err = m.networkConfig(c, system); err != nil {
			return image, err
		}
	case system == seed.CloudInit:
		files.NetworkConfig = seed.LowerMACs(files.NetworkConfig)
	}
	var below, cleanup, keys string
	if !c.ForTemplate {
		if below, err = defaults.VendorData(files); err != nil {
			return image, err
		}
	}
	if withCleanup && system == seed.CloudInit {
		cleanup = seed.ProfileCleanup
	}
	if keys, err = m.followKeys(c, files); err != nil {
		return image, err
	}
	if files.VendorData, err = login.VendorData(below, cleanup, keys, files.VendorData); err != nil {
		return image, err
	}
	image.Image, err = seed.NewImage(files)
	return image, err
}

// hasOnlyFiles reports whether the image contains only the files from the attributes files and files_wo, and no
// cloud-init data.
func (m Model) hasOnlyFiles() bool {
	return m.HasOtherLabel() && !slices.ContainsFunc(m.cloudInitContent(), isSet)
}

func (m Model) hostName(c Context) string { return cmp.Or(m.HostName.ValueString(), c.HostName) }
