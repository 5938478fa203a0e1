package container_test

import (
	"context"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

// TestAccContainer_privileged checks that planning a privileged container requires the privilege
// for it.
func TestAccContainer_privileged(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(block(target, oldTemplate, `unprivileged = false`)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	if _, present := config(t, target, only(t, target))["unprivileged"]; present {
		t.Error("the container is unprivileged, want privileged")
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	if target.Lab == nil {
		return // A real node has no token that lacks the privilege.
	}

	target.TokenID, target.TokenSecret = target.Lab.Token("least")
	least := target.Workspace(t)
	acctest.Must(t, least.Write(block(target, oldTemplate, "unprivileged = false\n  pool = \"terraform\"")))
	output, err := least.Run(context.Background(), "plan")
	if err == nil || !strings.Contains(acctest.Unwrap(output+err.Error()), "Sys.Modify") {
		t.Errorf("the plan does not ask for Sys.Modify: %v\n%s", err, output)
	}
	acctest.Must(t, least.Write(block(target, oldTemplate, `pool = "terraform"`)))
	acctest.MustRun(t, least, "apply", "-auto-approve")
	acctest.MustRun(t, least, "destroy", "-auto-approve")
}

// TestAccContainer_version checks that the plan rejects settings that PVE 8 does not support.
func TestAccContainer_version(t *testing.T) {
	t.Parallel()
	acctest.NeedLab(t, "it compares two versions of PVE")
	for version, refused := range map[string]bool{"8.4": true, labtest.Version(): false} {
		target := newTarget(t, pvelab.Options{Version: version})
		workspace := target.Workspace(t)
		acctest.Must(t, workspace.Write(block(target, oldTemplate, "entrypoint = \"/sbin/init\"\n  environment = [\"A=1\", \"B=two words\"]")))
		output, err := workspace.Run(context.Background(), "apply", "-auto-approve")
		if (err != nil) != refused {
			t.Errorf("%s: %v\n%s", version, err, output)
		}
		if refused && !strings.Contains(acctest.Unwrap(output+err.Error()), "PVE 8.4 does not support") {
			t.Errorf("%s: %v", version, err)
		}
		if !refused {
			acctest.EmptyPlan(t, workspace)
			acctest.MustRun(t, workspace, "destroy", "-auto-approve")
		}
	}
}
