package settings

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
)

// AppliedName is the attribute that stores a guest's [Bookkeeping]. It
// is not in private state, because Terraform keeps the state but drops private state if the
// provider is killed during an update. It also cannot be a constant: turning it unknown is how a
// plan forces an update, and earlier releases read from it which volumes a destroy may delete.
const AppliedName = "applied"

// The attribute is a list of words. One without a mark is a path.
const (
	adoptsMark = "adopts:"
	// volumeMark is followed by a slot, or by the ID of a leftover.
	volumeMark = "volume:"
	// fingerprintMark is followed by both parts of a [proxmox.VolumeFingerprint], the first of digestLength.
	fingerprintMark = volumeMark + "copy-"
	digestLength    = 12
	// sizeMark starts the size of a leftover, which earlier releases wrote. It proves nothing.
	sizeMark = volumeMark + "left-"
	// sentMark and sentEnd enclose the paths of a guest that is not configured yet. Earlier releases treat a guest with
	// any path as configured. To them, as to [expand], this word is a slot without codes, which they skip.
	sentMark, sentEnd = codesMark + "sent:", "="
)

// Bookkeeping is what a guest's state records of its import and its applies.
type Bookkeeping struct {
	// Applied has, until the guest is configured, the paths that its creation may have written.
	Applied Applied
	Known   proxmox.KnownVolumes
	// AdoptedUID is the uid of a guest that was imported without a marker, until an apply has configured it.
	AdoptedUID string
	// WasConfigured is set unless the guest is new, and no apply has written all of its settings.
	WasConfigured bool
}

// IsAsCopied reports whether a guest is new and not configured yet. It may still have all devices of its source.
func (b Bookkeeping) IsAsCopied() bool { return !b.WasConfigured }

// BookkeepingIn reads the bookkeeping of a state.
func BookkeepingIn(state Document) Bookkeeping {
	b := Bookkeeping{Applied: Applied{}}
	for _, word := range expand(state.Text(AppliedName)) {
		volume, isVolume := strings.CutPrefix(word, volumeMark)
		switch digests, isFingerprint := strings.CutPrefix(word, fingerprintMark); {
		case strings.HasPrefix(word, adoptsMark):
			b.AdoptedUID = word[len(adoptsMark):]
		case !isVolume:
			b.Applied[word] = true
		case strings.Contains(volume, ":"): // The name of a storage may start like a mark.
			b.Known.Leftovers = append(b.Known.Leftovers, volume)
		case isFingerprint && len(digests) >= digestLength:
			b.Known.Fingerprints = append(b.Known.Fingerprints, proxmox.VolumeFingerprint{IDDigest: digests[:digestLength], Value: digests[digestLength:]})
		case !strings.HasPrefix(word, sizeMark):
			b.Known.Slots = append(b.Known.Slots, volume)
		}
	}
	b.WasConfigured = state.Provisioned() || len(b.Applied) > 0 || b.AdoptedUID != ""
	if _, sent, found := strings.Cut(state.Text(AppliedName), sentMark); found {
		sent, _ = url.QueryUnescape(strings.TrimSuffix(sent, sentEnd)) // A damaged word has no paths.
		for _, at := range expand(sent) {
			b.Applied[at] = true
		}
	}
	return b
}

// Value encodes the bookkeeping as the attribute's value.
func (b Bookkeeping) Value() attr.Value {
	words, sent := slices.Sorted(maps.Keys(b.Applied)), ""
	if b.IsAsCopied() && len(words) > 0 {
		words, sent = nil, sentMark+url.QueryEscape(strings.TrimPrefix(abbreviate(words), label))+sentEnd
	}
	if b.AdoptedUID != "" {
		words = append(words, adoptsMark+b.AdoptedUID)
	}
	var volumes []string
	for _, each := range slices.Concat(b.Known.Slots, b.Known.Leftovers) {
		volumes = append(volumes, volumeMark+each)
	}
	for _, each := range b.Known.Fingerprints {
		volumes = append(volumes, fingerprintMark+each.IDDigest+each.Value)
	}
	slices.Sort(words)
	slices.Sort(volumes)
	return types.StringValue(strings.TrimSpace(abbreviate(append(words, slices.Compact(volumes)...)) + " " + sent))
}
