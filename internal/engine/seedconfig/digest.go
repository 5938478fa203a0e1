package seedconfig

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/seed"
)

// A seed image is recognized by a digest of its inputs, which is part of its file name. So a later release may write
// other bytes for the same inputs, and still keeps the images that exist.

// A digest of a seed image's inputs ends with one of these suffixes. cleanupMark means that the image also contains
// [seed.ProfileCleanup], which removes outdated network profiles in the guest.
const (
	plainMark   = "5eed0000"
	cleanupMark = "5eed0001"
)

// Identity returns a seed image's digest in the form for comparisons, with cleanupMark replaced by plainMark. Which
// suffix an image has depends on the guest's earlier seed images, but two images with the same inputs must compare
// equal.
func Identity(digest string) string {
	if inputs, found := strings.CutSuffix(digest, cleanupMark); found {
		return inputs + plainMark
	}
	return digest
}

func isOfInputs(digest string) bool { return strings.HasSuffix(Identity(digest), plainMark) }

// inputsDigest returns the digest of everything that a seed image is built from. The digest appears in the state, so it
// covers the password's version instead of the password. It omits the node's DNS settings, which a plan does not read.
//
// The digest is part of the file names of existing images, so it must not change. Never change the label under which a
// value is hashed, or the format of the value. A new input gets a new label.
func (m Model) inputsDigest(c Context, files seed.Files, mark string) string {
	digest := sha256.New()
	add := func(label string, values ...string) {
		for _, value := range values {
			if value != "" {
				_, _ = fmt.Fprintf(digest, "%s %d:%s\n", label, len(value), value)
			}
		}
	}
	add("network_config", files.NetworkConfig)
	add("user_data", files.UserData)
	add("vendor_data", files.VendorData)
	add("meta_data", files.MetaData)
	add("label", cmp.Or(files.Label, seed.Label))
	if m.hasOnlyFiles() {
		add("only", "files")
	}
	for _, name := range slices.Sorted(maps.Keys(files.More)) {
		add("file", name)
		add("content", files.More[name])
	}
	if files.MetaData == "" {
		add("instance_id", m.instanceID(c, files))
		add("host_name", m.hostName(c))
	}
	login := m.login(c)
	add("user", login.User)
	add("ssh_key", login.Keys...)
	if isSet(m.PasswordWOVersion) {
		add("password_version", m.PasswordWOVersion.String())
	}
	network := m.networkIn(c)
	for _, each := range network.Interfaces {
		add("interface", each.Name, each.MAC)
		add("ipv4", describeIP(each.IPv4))
		add("ipv6", describeIP(each.IPv6))
	}
	if servers := m.DNS.Attributes()["servers"]; servers != nil && isSet(servers) {
		add("servers", "["+strings.Join(network.Servers, " ")+"]")
	}
	add("search", network.Search...)
	return fmt.Sprintf("%.28x%s", digest.Sum(nil), mark)
}

func describeIP(ip seed.IP) string {
	switch {
	case ip.DHCP:
		return methodDHCP
	case ip.Auto:
		return methodAuto
	}
	return strings.TrimSpace(ip.Address + " " + ip.Gateway)
}
