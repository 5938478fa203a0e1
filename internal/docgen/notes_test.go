package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestNotesBelongToPages checks that no file of details and no note is left without its page.
func TestNotesBelongToPages(t *testing.T) {
	t.Parallel()

	files, err := filepath.Glob(filepath.Join(root, "templates/resources/*"+detailsSuffix))
	if acctest.Must(t, err); len(files) == 0 {
		t.Fatal("no page has details: this test looks in the wrong place")
	}
	var noted []string
	for _, file := range files {
		noted = append(noted, "resources/proxmox_"+strings.TrimSuffix(filepath.Base(file), detailsSuffix))
	}
	for page := range simulatedOnly {
		noted = append(noted, page)
	}
	existing := pagesOf(read(t))
	for _, page := range noted {
		if dir, name, _ := strings.Cut(page, "/"); !slices.Contains(existing[dir], name) {
			t.Errorf("there is no page %s", page)
		}
	}
}
