package datasources_test

import (
	"context"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

func TestMain(m *testing.M) { acctest.Main(m) }

// TestAccExampleKeepsRestoredGuest checks that a new backup of the original does not replace the
// restored copy.
func TestAccExampleKeepsRestoredGuest(t *testing.T) {
	acctest.NeedLab(t, "the example names its guest and node")
	t.Parallel()

	example, err := os.ReadFile("../../examples/data-sources/proxmox_backups/data-source.tf")
	acctest.Must(t, err)
	target := acctest.New(t, pvelab.Options{Speed: 500})
	acctest.Must(t, target.Hand.CreateVM(t.Context(), "pve1", 110, byhand.Params{"scsi0": "local-lvm:1"}))
	backUp := func() {
		acctest.Must(t, target.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/vzdump", byhand.Params{"vmid": 110, "storage": "local"}))
	}
	resources, _, _ := strings.Cut(strings.ReplaceAll(string(example), "20001", "110"), "output ")
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+resources))
	backUp()
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	target.Lab.Clock().Skew(time.Hour)
	backUp()
	if changes, output, err := workspace.Plan(context.Background()); err != nil || changes {
		t.Errorf("the plan after the next backup is not empty: %v\n%s", err, output)
	}
}
