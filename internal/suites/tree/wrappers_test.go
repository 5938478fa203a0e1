package tree_test

import (
	"path"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// TestWrappersHaveHeaders checks that each package of the protocol's stack says why it exists and
// when it can go, and that every canary test exists.
func TestWrappersHaveHeaders(t *testing.T) {
	t.Parallel()

	header := regexp.MustCompile(`(?s)- Symptom: .+?- Upstream: .+?- Canary: (Test\w+) .+?- Remove: `)
	test := regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	tests, canaries := map[string]bool{}, map[string][]string{}
	for _, file := range goFiles(t) {
		switch dir := path.Dir(file); {
		case strings.HasSuffix(file, "_test.go"):
			for _, found := range test.FindAllSubmatch(checkout.Read(t, file), -1) {
				tests[string(found[1])] = true
			}
		case path.Dir(dir) == "internal/server" && path.Base(dir) != "rawvalue":
			names := canaries[dir]
			for _, found := range header.FindAllSubmatch(checkout.Read(t, file), -1) {
				names = append(names, string(found[1]))
			}
			canaries[dir] = names
		}
	}
	if len(canaries) == 0 {
		t.Fatal("there are no wrappers: this test looks in the wrong place")
	}
	for dir, names := range canaries {
		if len(names) == 0 {
			t.Errorf("%s has no comment with its Symptom, Upstream, Canary and Remove", dir)
		}
		for _, name := range names {
			if !tests[name] {
				t.Errorf("%s: the canary %s does not exist", dir, name)
			}
		}
	}
}
