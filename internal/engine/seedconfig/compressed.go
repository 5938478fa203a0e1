package seedconfig

import (
	"encoding/base64"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/seed"
)

// The output of base64gzip() depends on the version of Go that the CLI was built with. Digests and instance IDs are
// computed from the compressed bytes, and must stay valid. So a plan keeps the state's value if it unpacks to the same
// content as the configured value. The CLI accepts such a plan, and the apply builds any new image from the state's
// value.

// WithPriorCompression returns the configured seed, but with the state's value wherever the two differ only in their
// compression.
func (m Model) WithPriorCompression(prior Model) Model {
	m.UserData = PriorIfSameUnpacked(m.UserData, prior.UserData)
	m.VendorData = PriorIfSameUnpacked(m.VendorData, prior.VendorData)
	m.MetaData = PriorIfSameUnpacked(m.MetaData, prior.MetaData)
	if isSameDecoded(m.UserDataBase64, prior.UserDataBase64) {
		m.UserDataBase64 = prior.UserDataBase64
	}
	files := m.Extra.Files.Elements()
	if len(files) > 0 && maps.EqualFunc(files, prior.Extra.Files.Elements(), isSameUnpacked) {
		// The CLI lets a plan keep the state's map only as a whole, not entry by entry.
		m.Extra.Files = prior.Extra.Files
	}
	return m
}

// UndecidedFiles returns the paths in the attribute "files" for which the plan cannot decide yet whether to keep the
// state's value. These files differ from the state only in their compression, but another file in the map is unknown.
// If that file turns out to be unchanged, the second plan, during the apply, keeps the state's whole map.
func (e Extra) UndecidedFiles(prior Extra) (paths path.Paths) {
	if settings.IsFullyKnown(e.Files) {
		return nil
	}
	priorFiles := prior.Files.Elements()
	for name, content := range e.Files.Elements() {
		if before, exists := priorFiles[name]; exists && !content.Equal(before) && isSameUnpacked(content, before) {
			paths.Append(path.Root("files").AtMapKey(name))
		}
	}
	return paths
}

// PriorIfSameUnpacked returns the state's text if the configured one differs only in its compressed parts, and
// otherwise the configured one.
func PriorIfSameUnpacked(configured, prior types.String) types.String {
	if isSameUnpacked(configured, prior) {
		return prior
	}
	return configured
}

func isSameUnpacked(a, b attr.Value) bool {
	if a.Equal(b) {
		return true
	}
	return settings.IsKnown(a) && settings.IsKnown(b) && seed.IsSameUnpacked(text(a), text(b))
}

// isSameDecoded is like [isSameUnpacked] for texts in base64. It returns false for equal texts.
func isSameDecoded(a, b types.String) bool {
	if !settings.IsKnown(a) || !settings.IsKnown(b) || a.Equal(b) {
		return false
	}
	decodedA, errA := base64.StdEncoding.DecodeString(a.ValueString())
	decodedB, errB := base64.StdEncoding.DecodeString(b.ValueString())
	return errA == nil && errB == nil && seed.IsSameUnpacked(string(decodedA), string(decodedB))
}

// hasCompressedSecret reports whether a write-only file has compressed parts.
func (m Model) hasCompressedSecret() bool {
	secrets := slices.AppendSeq([]attr.Value{m.UserDataWO, m.VendorDataWO, m.MetaDataWO}, maps.Values(m.Extra.FilesWO.Elements()))
	return slices.ContainsFunc(secrets, func(secret attr.Value) bool { return seed.HasCompressed(text(secret)) })
}
