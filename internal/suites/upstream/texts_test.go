package main

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// excused lists the patterns that are not watched, by the reason.
var excused = map[string][]string{
	"without a match, a creation only waits longer": {"textRestoredBackup"},
	"it only chooses advice, or what a message shows": {
		"textBrokenRBDList", "textChecksum", "textContentRefused", "textCopyLeft", "textEmptyLog", "textKeptLocked", "textNoBridge", "textNoLogicalVolume",
		"textNoSnapshots", "textNoSpace", "textNotQCOW2", "textPaused", "textProgress", "textRuleConflict", "textSDNLocked", "textStorageDead", "textUnpacking",
	},
	"its text comes from QEMU, LVM or the C library": {"textCloneVolume", "textClosedTray", "textCreatedName", "textNoVolume"},
	"it matches common words of any error":           {"textProblem"},
	"it matches the path of a call":                  {"guestPath", "storagePath"},
}

// declaredPatterns returns all patterns of package apierrors, and those for texts in package proxmox.
func declaredPatterns(t *testing.T) []string {
	t.Helper()
	declaration := regexp.MustCompile(`(\w+) += lazyregexp\.New\(`)
	var names []string
	for _, file := range checkout.FilesMatching(t, regexp.MustCompile(`\.go$`)) {
		inAPIErrors := path.Dir(file) == "internal/proxmox/apierrors"
		inClient := inAPIErrors || path.Dir(file) == "internal/proxmox"
		if !inClient || strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, found := range declaration.FindAllStringSubmatch(string(checkout.Read(t, file)), -1) {
			if inAPIErrors || strings.HasPrefix(found[1], "text") {
				names = append(names, found[1])
			}
		}
	}
	return names
}

func TestEveryPatternIsWatchedOrExcused(t *testing.T) {
	t.Parallel()
	declared := declaredPatterns(t)
	var listed []string
	for _, texts := range watched {
		for _, each := range texts {
			listed = append(listed, strings.Split(each.usedBy, ", ")...)
		}
	}
	for reason, names := range excused {
		for _, name := range names {
			if !slices.Contains(declared, name) || slices.Contains(listed, name) {
				t.Errorf("%s is excused because %s, but it is gone or listed twice: remove it from excused", name, reason)
			}
			listed = append(listed, name)
		}
	}
	for _, name := range declared {
		if !slices.Contains(listed, name) {
			t.Errorf("%s is not watched: add PVE's literal to texts.go, or the pattern to excused", name)
		}
	}
}
