package settings

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestAppliedPatternsNeverChange(t *testing.T) {
	t.Parallel()
	const want = "8a41bbe262261546d8ef58a46bea22cdeb4c874b8605464da360bbc361680d0f"
	lines := strings.Join(strings.Fields(appliedPatterns), "\n") + "\n"
	if got := fmt.Sprintf("%x", sha256.Sum256([]byte(lines))); got != want {
		t.Errorf("the patterns have the digest %s: stored states would name other settings", got)
	}
}

func TestAppliedIsAbbreviated(t *testing.T) {
	t.Parallel()
	for stored, words := range map[string]string{
		"":                               "",
		"2:al,scsi0=pq":                  `name memory.mib disks["scsi0"] disks["scsi0"].size_gib`,
		"2:scsi0=o":                      "volume:scsi0",
		"2:a later.setting":              "name later.setting",
		"adopts:abc":                     "adopts:abc",
		"volume:local-lvm:vm-100-disk-1": "volume:local-lvm:vm-100-disk-1",
	} {
		got := abbreviate(strings.Fields(words))
		if got != AppliedLabel+stored && (stored != "" || got != "") {
			t.Errorf("%s is stored as %q, want %q", words, got, stored)
		}
		for _, text := range []string{got, stored, words} { // The label and the codes are optional.
			if got := strings.Join(expand(text), " "); got != words {
				t.Errorf("%q is read as %s, want %s", text, got, words)
			}
		}
	}
}

func TestEveryAppliedPatternIsReadBack(t *testing.T) {
	t.Parallel()
	var words []string
	for pattern := range strings.FieldsSeq(appliedPatterns) {
		words = append(words, joinSlot(pattern, "net0"), joinSlot(pattern, "pve-2.a"))
	}
	words = slices.Compact(slices.Sorted(slices.Values(words)))
	stored := abbreviate(words)
	if got := slices.Sorted(slices.Values(expand(stored))); !slices.Equal(got, words) || strings.Contains(strings.TrimPrefix(stored, AppliedLabel), " ") {
		t.Errorf("%q is read as %q", stored, got)
	}
}
