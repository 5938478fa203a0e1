package datasources_test

import (
	"context"
	"os"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

func TestMain(m *testing.M) { acctest.Main(m) }

// TestAccExampleKeepsRestoredGuest checks that a new backup of the original does not replace the
// restored copy.
func TestAccExampleKeepsRestoredGuest(t *testing.T) {
	t.Parallel()

	example, err := os.ReadFile("../../examples/data-sources/proxmox_backups/data-source.tf")
	acctest.Must(t, err)
	target, original := acctest.New(t, pvelab.Options{Speed: 500}).Narrowed()
	acctest.Must(t, target.Hand.CreateVM(t.Context(), target.Node, original, byhand.Params{"scsi0": target.Translate("local-lvm:1")}))
	resources, _, _ := strings.Cut(strings.ReplaceAll(string(example), "20001", strconv.Itoa(original)), "output ")
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+resources))
	target.BackUp(t, original)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	target.BackUp(t, original)
	if changes, output, err := workspace.Plan(context.Background()); err != nil || changes {
		t.Errorf("the plan after the next backup is not empty: %v\n%s", err, output)
	}
}
