package releases

import (
	"cmp"
	"os"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/samples"
	"terraform-provider-proxmox/internal/provider"
)

// recordedSource matches the provider's address in a configuration or a state, whichever owner it had
// when the release was recorded.
var recordedSource = regexp.MustCompile(`(source\s*=\s*"|provider\[\\"[\w.]+/)[\w-]+/proxmox\b`)

// readdressed does what a user does after the owner has changed: it edits the source, or runs
// `state replace-provider`.
func readdressed(text string) string {
	return recordedSource.ReplaceAllString(text, "${1}"+acctest.Source)
}

// write copies an example into a workspace, with the provider's current address.
func (e example) write(t *testing.T, workspace *cli.Workspace, target *acctest.Target) {
	t.Helper()

	setup := samples.Setup{Name: e.Name, Configuration: readdressed(e.Configuration), Variables: e.Variables, Provider: e.Provider}
	setup.Write(t, workspace, target)
}

// open returns a lab that contains what the example's state describes, and a workspace with that
// state and the provider from this tree.
func (e example) open(t *testing.T) (*acctest.Target, *cli.Workspace) {
	t.Helper()

	target := samples.NewLab(t, e.Version)
	workspace := target.Workspace(t)
	if len(samples.Blocks(t, e.Name, e.Configuration, "action")) != 0 {
		acctest.NeedActions(t, workspace)
	}
	e.write(t, workspace, target)

	renamed := samples.Replay(t, target, e.Requests)
	settle(t, target, e.Guests)
	// OpenTofu uses a different registry than the Terraform that recorded the state.
	registry, _, _ := strings.Cut(provider.Address, "/")
	renamed = append(renamed, registry, cmp.Or(os.Getenv("TF_ACC_PROVIDER_HOST"), registry))
	writeFile(t, workspace.Dir(), "terraform.tfstate", []byte(strings.NewReplacer(renamed...).Replace(readdressed(string(e.State)))))
	return target, workspace
}
