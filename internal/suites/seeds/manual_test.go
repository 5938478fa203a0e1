package seeds

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestDocumentedSeedsHaveARouteAndAResolver checks the seeds with a static address that readers copy.
func TestDocumentedSeedsHaveARouteAndAResolver(t *testing.T) {
	t.Parallel()
	seeds := regexp.MustCompile(`(?ms)^  (seed|customize) += \{$.*?^  \}|^resource "proxmox_seed_iso".*?^\}`)
	static, checked := regexp.MustCompile(`\baddress += `), 0
	for _, pattern := range []string{"README.md", "templates/guides/*.md", "examples/*/*.tf", "examples/*/*/*.tf"} {
		names, err := filepath.Glob("../../../" + pattern)
		protocol.Must(t, err)
		for _, name := range names {
			text, err := os.ReadFile(name)
			protocol.Must(t, err)
			for _, seed := range seeds.FindAllString(string(text), -1) {
				if !static.MatchString(seed) {
					continue
				}
				checked++
				if !strings.Contains(seed, "gateway") || !strings.Contains(seed, "servers") {
					t.Errorf("%s: a seed with a static address lacks gateway or dns.servers:\n%s", name, seed)
				}
			}
		}
	}
	if checked < 3 {
		t.Errorf("only %d seeds with a static address were found", checked)
	}
}
