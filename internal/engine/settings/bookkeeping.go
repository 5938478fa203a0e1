package settings

import (
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
)

// AppliedName is the name of the attribute that stores a guest's [Bookkeeping]. The data is not in private state,
// because Terraform keeps the state but drops private state if the provider is killed during an update. A plan also
// forces an update by marking the attribute unknown.
const AppliedName = "applied"

// The attribute "applied" is a list of words. A word that starts with none of these prefixes is an attribute path.
const (
	adoptsMark = "adopts:"
	// updateMark starts the word with [Bookkeeping.Update], and openWord stands for [Bookkeeping.IsOpen].
	updateMark = "update:"
	openWord   = updateMark + "open"
	// rebuiltMark starts the word with [Bookkeeping.Rebuilt].
	rebuiltMark = "rebuilt:"
	// borrowedMark starts a word with one of [Bookkeeping.Borrowed].
	borrowedMark = "borrowed:"
	// volumeMark starts a word that records one of the guest's volumes. It is followed by the volume's slot, or by the
	// ID of a leftover volume that an apply could not delete.
	volumeMark = "volume:"
	// fingerprintMark starts a word that records a [proxmox.VolumeFingerprint]. It is followed by the digest of the
	// volume's ID, which has digestLength characters, and then by the fingerprint's value.
	fingerprintMark = volumeMark + "copy-"
	digestLength    = 12
	// sentMark and sentEnd enclose the attribute paths that were written to a new guest whose creation has not
	// finished. They are set apart, because any other path is a sign that the guest is fully configured. [expand] skips
	// the enclosed text, which looks like a slot that has no settings.
	sentMark, sentEnd = codesMark + "sent:", "="
)

// Bookkeeping is what a guest's state records about its import and its applies, in the attribute "applied".
type Bookkeeping struct {
	// Applied lists the paths that were applied. Until a new guest is fully configured, it lists the paths that the
	// creation may have written.
	Applied Applied
	Known   proxmox.KnownVolumes
	// AdoptedUID is the uid of a guest that was imported without an ownership marker. It is set until an apply has
	// configured the guest.
	AdoptedUID string
	// WasConfigured is false only for a new guest whose settings no apply has completely written yet.
	WasConfigured bool
	// Borrowed are the slots of the devices that the guest already had when an update, which then failed or was killed,
	// first configured them. A revert takes back their options, and does not remove them.
	Borrowed []string
	// Update is the serial number of the last record of an update that the state has taken over from the guest's notes.
	Update int
	// IsOpen is set while the guest runs, and its last update has a wait or a restart to finish. The attribute
	// provisioned is then false, so that the plan shows this, but the guest is planned like any finished one.
	IsOpen bool
	// Rebuilt identifies a reinstall or a restore in place that has ended although no apply has saved it, or is "". The
	// state's template and triggers are then those from before.
	Rebuilt string
}

// IsAsCopied reports whether a guest is new and not configured yet. Such a guest may still have all devices of the
// template or backup that it was copied from.
func (b Bookkeeping) IsAsCopied() bool { return !b.WasConfigured }

// BookkeepingIn decodes the attribute "applied" of a state.
func BookkeepingIn(state Document) Bookkeeping {
	b := Bookkeeping{Applied: Applied{}}
	for _, word := range expand(state.Text(AppliedName)) {
		volume, isVolume := strings.CutPrefix(word, volumeMark)
		switch digests, isFingerprint := strings.CutPrefix(word, fingerprintMark); {
		case strings.HasPrefix(word, adoptsMark):
			b.AdoptedUID = word[len(adoptsMark):]
		case strings.HasPrefix(word, borrowedMark):
			b.Borrowed = append(b.Borrowed, word[len(borrowedMark):])
		case strings.HasPrefix(word, rebuiltMark):
			b.Rebuilt = word[len(rebuiltMark):]
		case word == openWord:
			b.IsOpen = true
		case strings.HasPrefix(word, updateMark):
			b.Update, _ = strconv.Atoi(word[len(updateMark):])
		case !isVolume:
			b.Applied[word] = true
		// Only a volume ID contains a colon. This case comes first, because a storage's name may start with "copy-",
		// like the prefix in the next case.
		case strings.Contains(volume, ":"):
			b.Known.Leftovers = append(b.Known.Leftovers, volume)
		case isFingerprint && len(digests) >= digestLength:
			b.Known.Fingerprints = append(b.Known.Fingerprints, proxmox.VolumeFingerprint{IDDigest: digests[:digestLength], Value: digests[digestLength:]})
		default:
			b.Known.Slots = append(b.Known.Slots, volume)
		}
	}
	b.WasConfigured = state.Provisioned() || len(b.Applied) > 0 || b.AdoptedUID != ""
	if _, sent, found := strings.Cut(state.Text(AppliedName), sentMark); found {
		sent, _ = url.QueryUnescape(strings.TrimSuffix(sent, sentEnd)) // A word that cannot be decoded yields no paths.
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
		words, sent = nil, sentMark+url.QueryEscape(strings.TrimPrefix(abbreviate(words), AppliedLabel))+sentEnd
	}
	if b.AdoptedUID != "" {
		words = append(words, adoptsMark+b.AdoptedUID)
	}
	for _, slot := range b.Borrowed {
		words = append(words, borrowedMark+slot)
	}
	if b.Update > 0 {
		words = append(words, updateMark+strconv.Itoa(b.Update))
	}
	if b.IsOpen {
		words = append(words, openWord)
	}
	if b.Rebuilt != "" {
		words = append(words, rebuiltMark+b.Rebuilt)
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
