package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/convert/mapping"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/pvelab"
)

const (
	bpgURL       = "https://github.com/bpg/terraform-provider-proxmox"
	bpgChangelog = "terraform-provider-proxmox/CHANGELOG.md"
	pveChangelog = "pve-manager/debian/changelog"
)

var (
	pveHeading = lazyregexp.New(`(?m)^pve-manager \((\d+\.\d+)`)
	bpgHeading = lazyregexp.New(`(?m)^#+ \[?v?(\d+\.\d+\.\d+)`)
)

// skippedDirectories may keep a text that the API no longer returns.
var skippedDirectories = []string{".git", "test", "tests", "CLI"}

func repositoryURLs() []string {
	var urls []string
	for _, repository := range slices.Sorted(maps.Keys(watched)) {
		urls = append(urls, "https://github.com/proxmox/"+repository)
	}
	return append(urls, bpgURL)
}

// findChanges returns a sentence for each change.
func findChanges(checkouts fs.FS) ([]string, error) {
	if err := requireCheckouts(checkouts); err != nil {
		return nil, err
	}
	versions, err := unknownVersions(checkouts)
	if err != nil {
		return nil, err
	}
	texts, err := missingTexts(checkouts)
	if err != nil {
		return nil, err
	}
	return append(versions, texts...), nil
}

func requireCheckouts(checkouts fs.FS) error {
	var missing []error
	for _, url := range repositoryURLs() {
		if _, err := fs.Stat(checkouts, path.Base(url)); err != nil {
			missing = append(missing, fmt.Errorf("%w: clone %s into the directory", err, url))
		}
	}
	return errors.Join(missing...)
}

func unknownVersions(checkouts fs.FS) ([]string, error) {
	pve, err := newestVersion(checkouts, pveChangelog, pveHeading)
	if err != nil {
		return nil, err
	}
	bpg, err := newestVersion(checkouts, bpgChangelog, bpgHeading)
	if err != nil {
		return nil, err
	}
	var changes []string
	if err := simulate(pve); err != nil {
		changes = append(changes, fmt.Sprintf("The lab cannot simulate Proxmox VE %s: %v.", pve, err))
	}
	if slices.Compare(numbersOf(bpg), numbersOf(mapping.KnownBPGVersion)) > 0 {
		changes = append(changes, fmt.Sprintf("bpg/proxmox has released %s, and the converter knows only %s.", bpg, mapping.KnownBPGVersion))
	}
	return changes, nil
}

// newestVersion returns the version in a changelog's first heading.
func newestVersion(checkouts fs.FS, changelog string, heading *lazyregexp.Regexp) (string, error) {
	content, err := fs.ReadFile(checkouts, changelog)
	if err != nil {
		return "", err
	}
	found := heading.FindStringSubmatch(string(content))
	if found == nil {
		return "", fmt.Errorf("%s has no version: no line matches %s", changelog, heading.String())
	}
	return found[1], nil
}

// simulate creates a lab of a version, without starting it.
func simulate(version string) error {
	lab, err := pvelab.New(pvelab.Options{Version: version, Standalone: true, Empty: true})
	if err != nil {
		return err
	}
	return lab.Close()
}

func numbersOf(version string) []int {
	var numbers []int
	for part := range strings.SplitSeq(version, ".") {
		number, _ := strconv.Atoi(part) // A version has only digits and dots.
		numbers = append(numbers, number)
	}
	return numbers
}

func missingTexts(checkouts fs.FS) ([]string, error) {
	var changes []string
	for _, repository := range slices.Sorted(maps.Keys(watched)) {
		source, err := readSource(checkouts, repository)
		if err != nil {
			return nil, err
		}
		if source == "" {
			return nil, fmt.Errorf("%s has no Perl or Rust source: clone it again", repository)
		}
		for _, each := range watched[repository] {
			if !strings.Contains(source, each.literal) {
				changes = append(changes, fmt.Sprintf("%s does not contain `%s`. Check %s.", repository, each.literal, each.usedBy))
			}
		}
	}
	return changes, nil
}

// readSource returns a repository's Perl and Rust source as one text.
func readSource(checkouts fs.FS, repository string) (string, error) {
	var source strings.Builder
	err := fs.WalkDir(checkouts, repository, func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(skippedDirectories, entry.Name()):
			return fs.SkipDir
		case !entry.Type().IsRegular():
			return nil
		}
		content, err := fs.ReadFile(checkouts, file)
		isModule := path.Ext(file) == ".pm" || path.Ext(file) == ".rs"
		if isModule || bytes.HasPrefix(content, []byte("#!/usr/bin/perl")) {
			source.Write(content)
		}
		return err
	})
	return source.String(), err
}
