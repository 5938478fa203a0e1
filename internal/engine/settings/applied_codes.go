package settings

import (
	_ "embed" // The go:embed directive of appliedPatterns needs this import.
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// A guest's attribute "applied" holds a list of words, mostly attribute paths. The CLI prints the whole attribute
// whenever it changes, so the words are abbreviated. A word's pattern is the word with [] in place of its slot, and
// each known pattern has a short code. The codes are grouped by slot: `name memory.mib disks["scsi0"]
// disks["scsi0"].size_gib` is stored as "2:al,scsi0=pq", after a label. A word without a known pattern is stored in
// full.

// appliedPatterns lists the attribute paths that have a short code, one per line, with [] for the slot. Users' states
// store codes that are derived from the line numbers, so the file must never change. A new setting needs no entry.
//
//go:embed applied_patterns.txt
var appliedPatterns string

const (
	// AppliedLabel is the text at the start of the attribute "applied", which explains the attribute to somebody who
	// reads a diff.
	AppliedLabel = "configured settings, encoded; safe to ignore: "
	codesMark    = "2:"
	slotMark     = "[]"
	codeLetters  = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
)

var (
	// slotInWord matches the slot in an attribute path, such as disks["scsi0"], or in a word such as volume:scsi0.
	slotInWord = lazyregexp.New(`\["([\w.-]+)"\]|^` + volumeMark + `([\w.-]+)$`)

	codeOf, patternOf = numberPatterns()
)

// numberPatterns assigns a code to each of the appliedPatterns, and returns the maps in both directions. The first
// patterns, which are the most common, get one letter, and the rest get a digit and a letter.
func numberPatterns() (codes, patterns map[string]string) {
	codes, patterns = map[string]string{}, map[string]string{}
	for i, pattern := range strings.Fields(appliedPatterns) {
		code := string(codeLetters[i%len(codeLetters)])
		if page := i / len(codeLetters); page > 0 {
			code = strconv.Itoa(page) + code
		}
		codes[pattern], patterns[code] = code, pattern
	}
	return codes, patterns
}

// splitSlot splits an attribute path such as disks["scsi0"], or another word of the attribute "applied", into its
// pattern and its slot. The pattern has [] in place of the slot. The slot is "" if the word has none.
func splitSlot(word string) (pattern, slot string) {
	switch found := slotInWord.FindStringSubmatch(word); {
	case found == nil:
		return word, ""
	case found[2] != "":
		return volumeMark + slotMark, found[2]
	default:
		return strings.Replace(word, found[0], slotMark, 1), found[1]
	}
}

// joinSlot is the inverse of [splitSlot].
func joinSlot(pattern, slot string) string {
	if pattern == volumeMark+slotMark {
		return volumeMark + slot
	}
	return strings.Replace(pattern, slotMark, `["`+slot+`"]`, 1)
}

// abbreviate encodes a list of words, such as attribute paths, as the short text that the state stores.
func abbreviate(words []string) string {
	bySlot := map[string]string{}
	var plain []string
	for _, word := range words {
		pattern, slot := splitSlot(word)
		if code, exists := codeOf[pattern]; exists {
			bySlot[slot] += code
		} else {
			plain = append(plain, word)
		}
	}
	var groups []string
	for _, slot := range slices.Sorted(maps.Keys(bySlot)) {
		groups = append(groups, strings.TrimPrefix(slot+"="+bySlot[slot], "="))
	}
	if len(groups) > 0 {
		plain = slices.Insert(plain, 0, codesMark+strings.Join(groups, ","))
	}
	if len(plain) == 0 {
		return ""
	}
	return AppliedLabel + strings.Join(plain, " ")
}

// expand decodes a text from [abbreviate] into its list of words.
func expand(text string) (words []string) {
	for word := range strings.FieldsSeq(strings.TrimPrefix(text, AppliedLabel)) {
		groups, isAbbreviated := strings.CutPrefix(word, codesMark)
		if !isAbbreviated {
			words = append(words, word)
			continue
		}
		for group := range strings.SplitSeq(groups, ",") {
			words = append(words, expandGroup(group)...)
		}
	}
	return words
}

func expandGroup(group string) (words []string) {
	slot, codes, hasSlot := strings.Cut(group, "=")
	if !hasSlot {
		slot, codes = "", group
	}
	start := 0
	for i, char := range codes {
		if !strings.ContainsRune(codeLetters, char) {
			continue // A code is a letter, or a digit and a letter, so read on to the letter.
		}
		if pattern, exists := patternOf[codes[start:i+1]]; exists {
			words = append(words, joinSlot(pattern, slot))
		}
		start = i + 1
	}
	return words
}
