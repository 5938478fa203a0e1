package settings

import (
	_ "embed" // For the patterns.
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// The CLI prints the whole of "applied" whenever it changes, so its words are abbreviated. Each becomes
// the code of its pattern, grouped by slot: `name memory.mib disks["scsi0"] disks["scsi0"].size_gib`
// is stored as "2:al,scsi0=pq", after a label. A word without a pattern is stored as it is, as in earlier releases.

// appliedPatterns has a pattern on each line, with [] for the slot. States store the positions, so the
// file never changes; a new setting needs no line.
//
//go:embed applied_patterns.txt
var appliedPatterns string

const (
	// label tells the reader of a diff what the value is. Earlier releases take its words for paths that no setting has.
	label = "configured settings, encoded; safe to ignore: "
	// formerLabel is in released states.
	formerLabel = "bookkeeping, safe to ignore: "
	codesMark   = "2:"
	slotMark    = "[]"
	codeLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
)

var (
	// slotInWord matches the slot in a path, or in the word for a volume.
	slotInWord = lazyregexp.New(`\["([\w.-]+)"\]|^` + volumeMark + `([\w.-]+)$`)

	codeOf, patternOf = numberPatterns()
)

// numberPatterns gives the first, most common patterns a letter, and the others a digit and a letter.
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

// splitSlot returns the pattern of a word, and its slot or "".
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

// abbreviate returns the text that stores the words.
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
	return label + strings.Join(plain, " ")
}

// expand returns the words that a text stores.
func expand(text string) (words []string) {
	for word := range strings.FieldsSeq(strings.TrimPrefix(strings.TrimPrefix(text, label), formerLabel)) {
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
			continue // A code ends with its letter.
		}
		if pattern, exists := patternOf[codes[start:i+1]]; exists {
			words = append(words, joinSlot(pattern, slot))
		}
		start = i + 1
	}
	return words
}
