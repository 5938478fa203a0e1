package container_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// backedUp creates an unmanaged container outside the provider's range, backs it up, and returns
// the backup's volume ID.
func backedUp(t *testing.T, target *acctest.Target) (inner *acctest.Target, backup string) {
	t.Helper()
	ctx := context.Background()
	inner, source := target.Narrowed()
	acctest.Must(t, target.Hand.Task(ctx, http.MethodPost, "/nodes/"+target.Node+"/lxc", byhand.Params{
		"vmid": source, "hostname": "acc-original", "ostemplate": target.Translate(oldTemplate), "unprivileged": 1, "memory": 128, "description": "what it is for",
		"rootfs": target.Translate("local-lvm:1"), "mp0": target.Translate("local-lvm:1,mp=/data,backup=1"), "net0": "name=eth0,bridge=vmbr0",
	}))
	t.Cleanup(func() { acctest.Must(t, target.Hand.Destroy(ctx, source)) })
	acctest.Must(t, target.Hand.Task(ctx, http.MethodPost, "/nodes/"+target.Node+"/vzdump", byhand.Params{"vmid": source, "storage": "local", "compress": "zstd"}))
	var found []struct{ VolID string }
	content := "/nodes/" + target.Node + "/storage/local/content"
	acctest.Must(t, target.Hand.List(ctx, content, byhand.Params{"content": "backup", "vmid": source}, &found))
	if len(found) != 1 {
		t.Fatalf("got backups %v, want exactly one", found)
	}
	t.Cleanup(func() {
		acctest.Must(t, target.Hand.Task(ctx, http.MethodDelete, content+"/"+found[0].VolID, nil))
	})

	return inner, found[0].VolID
}

func restored(target *acctest.Target, name, backup string) string {
	return target.Provider() + fmt.Sprintf(`
resource "proxmox_container" "test" {
  hostname     = %q
  node         = %q
  restore_from = %q
  cpu          = { cores = 1 }
  mount_points = { mp0 = { path = "/data", size_gib = 2 } }
}
`, name, target.Node, backup)
}

// TestAccContainer_restore restores a container from the backup of one that still exists.
func TestAccContainer_restore(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	inner, backup := backedUp(t, target)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(restored(inner, "acc-copy", backup)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, workspace)
	made := vmidIn(t, workspace)
	before, after := config(t, target, target.Last), config(t, target, made)
	for key, want := range map[string]acctest.Want{
		"hostname": acctest.Equal("acc-copy"), "memory": acctest.Equal("128"), "cores": acctest.Equal("1"),
		"mp0": acctest.Contains("mp=/data", "backup=1", "size=2G"), "description": acctest.HasPrefix("what it is for"),
	} {
		if err := want(after[key], after[key] != ""); err != nil {
			t.Errorf("%s %v", key, err)
		}
	}
	if before["net0"] == after["net0"] {
		t.Errorf("the source and the restored container both have net0 %s, want different MAC addresses", after["net0"])
	}

	checkImport(t, target, restored(inner, "acc-copy", backup), made)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// checkImport imports a container, and checks that the next apply records its source, which an
// import cannot know.
func checkImport(t *testing.T, target *acctest.Target, configuration string, vmid int) {
	t.Helper()
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(configuration))
	acctest.MustRun(t, workspace, "import", address, fmt.Sprint(vmid))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, workspace)
	if now := vmidIn(t, workspace); now != vmid {
		t.Errorf("container %d was replaced by %d", vmid, now)
	}
}

// TestAccContainer_restoreKilled kills the provider after every change of a restore. Exactly one
// container exists in the end.
func TestAccContainer_restoreKilled(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target, backup := backedUp(t, newTarget(t, pvelab.Options{Speed: fast}))
	killDuringCreate(t, target, target.Node, restored(target, "acc-restored", backup))
}
