package seedconfig

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// WarnOfUnsentFiles warns if the content of a write-only attribute has changed but its version attribute has not, so
// that the plan keeps the old seed image. It detects the change by the image's digest, which does not show which file
// has changed, and does not depend on the password. The argument seed is the seed's name in the warning.
func (d *Draft) WarnOfUnsentFiles(ctx context.Context, seed string, diags *diag.Diagnostics) {
	if !d.Exists || d.Moved {
		return
	}
	versions := d.Config.fileVersions()
	if len(versions) == 0 || !d.same() {
		return
	}
	otherID := d.derivesOtherID()
	// Build with the instance ID from the state, because a seed image that was moved has kept that ID.
	d.Config.InstanceID = d.State.InstanceID
	d.Config.PasswordWO = types.StringNull() // The digest has only its version, and hashing takes time.
	image, err := d.image(ctx)
	if err == nil && (image.Digest == "" || Identity(image.Digest) == Identity(d.State.Digest)) {
		return
	}
	if err == nil && !otherID && d.State.IsOpaque() {
		return // Only the instance ID can show a change of such an image.
	}
	detail := fmt.Sprintf("The configuration gives another image than %s, which stays as it is. To write the new image, change %s. "+
		"If the value differs in every run, as a short-lived token does, list the write-only attribute in lifecycle { ignore_changes }.", seed, strings.Join(versions, " or "))
	if d.Config.hasCompressedSecret() {
		detail += " Do the same if only the CLI has changed: the bytes of base64gzip() differ between its versions."
	}
	if d.Context.HostName != "" {
		detail += " The image also differs if the VM got another name or MAC address outside Terraform."
	}
	// The warning has no attribute path, because the CLI would then print the configuration's line, which may contain
	// the secret.
	diags.AddWarning("A write-only value of a seed has changed without its version", detail)
}

// derivesOtherID reports whether the configured data gives another instance ID than the state's.
func (d *Draft) derivesOtherID() bool {
	files, err := d.Config.files()
	if err != nil || d.Context == nil || !isSet(d.State.InstanceID) {
		return false
	}
	return d.Config.instanceID(Context{Scope: d.Context.Scope, Former: d.State}, files) != d.State.InstanceID.ValueString()
}

// fileVersions returns the names of the version attributes of the configured write-only files. It returns none if
// ignore_changes hides the value of one of these files.
func (m Model) fileVersions() (names []string) {
	for _, file := range []struct {
		name           string
		value, version attr.Value
	}{
		{"user_data_wo", m.UserDataWO, m.UserDataWOVersion},
		{"vendor_data_wo", m.VendorDataWO, m.VendorDataWOVersion},
		{"meta_data_wo", m.MetaDataWO, m.MetaDataWOVersion},
		{"network_config_wo", m.NetworkConfigWO, m.NetworkConfigWOVersion},
		{"files_wo", m.Extra.FilesWO, m.Extra.FilesWOVersion},
	} {
		switch {
		case file.version.IsNull():
		case file.value.IsNull():
			return nil
		default:
			names = append(names, version(file.name))
		}
	}
	return names
}
