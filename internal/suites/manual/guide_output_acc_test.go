package manual_test

import (
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/samples"
)

var (
	textBlock = regexp.MustCompile("(?s)```text\n(.*?)```")
	// allocatedVMID differs between runs, because instances are created in any order.
	allocatedVMID = regexp.MustCompile(`\b2\d{4}\b`)
)

// TestAccGuidesShowRealOutput applies a guide's example, changes it as the guide describes, and
// compares the CLI's output with the guide's block of text.
func TestAccGuidesShowRealOutput(t *testing.T) {
	t.Parallel()

	for _, test := range []struct {
		guide, resource, from, to string
		// stopped is a guest that is stopped by hand first; the change is then applied, and fails.
		stopped string
	}{
		{guide: "vm-settings", resource: "web", from: "cores = 2", to: "cores = 4"},
		{guide: "replace-or-reinstall", resource: "database", from: "9000", to: "9001"},
		{guide: "rolling-out-a-new-image", resource: "web", from: "default = null", to: "default = 9001", stopped: "web-2"},
	} {
		t.Run(test.guide, func(t *testing.T) {
			t.Parallel()

			guide := string(checkout.Read(t, "templates/guides/"+test.guide+".md"))
			target := acctest.OnlyLab(t, "the guides show the lab's names")
			example := target.Provider() + exampleWith(t, guide, `resource "proxmox_vm" "`+test.resource+`"`)
			workspace := target.Workspace(t)
			acctest.Must(t, workspace.Write(example))
			acctest.MustRun(t, workspace, "apply", "-auto-approve")

			acctest.Must(t, workspace.Write(strings.Replace(example, test.from, test.to, 1)))
			if test.stopped == "" {
				showsOutput(t, guide, acctest.MustRun(t, workspace, "plan"))
				return
			}
			target.PowerByHand(t, test.stopped, "stop")
			output, err := workspace.Apply(t.Context())
			if err == nil {
				t.Error("the apply succeeded")
			}
			showsOutput(t, guide, output)
		})
	}
}

// exampleWith returns the guide's first configuration that contains the text.
func exampleWith(t *testing.T, guide, text string) string {
	t.Helper()

	for _, block := range samples.TerraformBlock.FindAllStringSubmatch(guide, -1) {
		if strings.Contains(block[1], text) {
			return block[1]
		}
	}
	t.Fatalf("the guide has no example with %s", text)
	return ""
}

// showsOutput checks that the guide's first block of text is in the output. A "…" stands for
// omitted text, and line breaks may differ.
func showsOutput(t *testing.T, guide, output string) {
	t.Helper()

	shown := textBlock.FindStringSubmatch(guide)
	if shown == nil {
		t.Fatalf("the guide shows nothing of:\n%s", output)
	}
	plain := func(text string) string {
		return allocatedVMID.ReplaceAllString(strings.Join(strings.Fields(text), " "), "VMID")
	}
	rest := plain(output)
	for part := range strings.SplitSeq(shown[1], "…") {
		_, after, found := strings.Cut(rest, plain(part))
		if !found {
			t.Fatalf("the guide shows\n%s\nbut the CLI prints\n%s", part, output)
		}
		rest = after
	}
}
