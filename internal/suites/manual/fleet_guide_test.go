package manual_test

import (
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// TestFleetGuideShowsItsExample checks that the guide's blocks add up to the module that is tested.
func TestFleetGuideShowsItsExample(t *testing.T) {
	t.Parallel()

	var blocks []string
	for _, match := range regexp.MustCompile("(?s)```terraform\n(.*?)```").FindAllSubmatch(checkout.Read(t, "templates/guides/first-fleet.md"), -1) {
		blocks = append(blocks, string(match[1]))
	}
	_, module, _ := strings.Cut(string(checkout.Read(t, "examples/first-fleet/main.tf")), "\n\n")
	if shown := strings.Join(blocks, "\n"); shown != module {
		t.Errorf("the guide shows\n%s\nbut the example is\n%s", shown, module)
	}
}
