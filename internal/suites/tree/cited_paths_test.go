package tree_test

import (
	"path/filepath"
	"regexp"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// citedPath is a path between backticks, without a placeholder such as <name>.
var citedPath = regexp.MustCompile("`([a-z][a-z_]*/[A-Za-z_*./-]*)`")

// TestContributorDocsCiteExistingPaths checks the paths in the pages that describe the source
// tree. A path is relative to the root or to internal/.
func TestContributorDocsCiteExistingPaths(t *testing.T) {
	t.Parallel()

	for _, page := range []string{"ARCHITECTURE.md", "CONTRIBUTING.md", "RELEASING.md", "internal/suites/README.md"} {
		cited := citedPath.FindAllStringSubmatch(string(checkout.Read(t, page)), -1)
		if len(cited) == 0 {
			t.Errorf("%s cites no path: this test looks for the wrong pattern", page)
		}
		for _, match := range cited {
			fromRoot, _ := filepath.Glob(filepath.Join(checkout.Root, match[1]))
			fromInternal, _ := filepath.Glob(filepath.Join(checkout.Root, "internal", match[1]))
			if len(fromRoot)+len(fromInternal) == 0 {
				t.Errorf("%s cites %s, which does not exist", page, match[1])
			}
		}
	}
}
