package actions_test

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

func TestMain(m *testing.M) { acctest.Main(m) }

var backupID = regexp.MustCompile(`local:backup/vzdump-lxc-[0-9A-Za-z_.-]+`)

// TestAccActions snapshots a VM and rolls it back, and backs up a container.
func TestAccActions(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx, workspace := context.Background(), target.Workspace(t)
	acctest.NeedActions(t, workspace)
	acctest.Must(t, workspace.Write(target.Translate(target.Provider()+target.VMWithSnapshot(t, "acc-actions")+fmt.Sprintf(`
resource "proxmox_container" "web" {
  hostname    = "acc-actions-ct"
  node        = %[1]q
  template    = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
  root_volume = { storage = "local-lvm", size_gib = 1 }
}

action "proxmox_rollback" "db" {
  config {
    vmid     = proxmox_vm.db.vmid
    snapshot = proxmox_snapshot.before.name
  }
}

action "proxmox_backup" "web" {
  config {
    vmid    = proxmox_container.web.vmid
    uid     = proxmox_container.web.uid
    storage = "local"
    notes   = "{{guestname}}"
  }
}
`, target.Node))))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	if changes, output, err := workspace.Plan(ctx); err != nil || changes {
		t.Errorf("the plan is not empty: %v\n%s", err, output)
	}

	target.ConfigureByHand(t, "acc-actions", byhand.Params{"cores": 2})
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-invoke=action.proxmox_rollback.db")
	config, err := target.Hand.Config(ctx, target.One(t, "acc-actions").VMID)
	acctest.Must(t, err)
	if config["cores"] == "2" || !strings.Contains(config["description"], "terraform-proxmox-uid=") {
		t.Errorf("configuration after the rollback is %v, want the old cores and the marker", config)
	}

	output := acctest.MustRun(t, workspace, "apply", "-auto-approve", "-invoke=action.proxmox_backup.web")
	backup := backupID.FindString(output)
	if backup == "" {
		t.Fatalf("the output does not contain the backup's volume ID:\n%s", output)
	}
	acctest.Must(t, target.Hand.Task(ctx, http.MethodDelete, "/nodes/"+target.Node+"/storage/local/content/"+backup, nil))
	if output = acctest.MustRun(t, workspace, "destroy", "-auto-approve"); strings.Contains(output, "has snapshots, which are deleted with it") {
		t.Errorf("the output warns about the snapshot that the plan destroys:\n%s", output)
	}
}

// TestAccRollbackToNamesake applies a saved plan after its snapshot was deleted and taken again.
func TestAccRollbackToNamesake(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "it moves the clock")
	ctx, workspace := t.Context(), target.Workspace(t)
	acctest.NeedActions(t, workspace)
	acctest.Must(t, workspace.Write(target.Provider()+target.VMWithSnapshot(t, "acc-namesake")+`
action "proxmox_rollback" "db" {
  config {
    vmid             = proxmox_vm.db.vmid
    snapshot         = proxmox_snapshot.before.name
    snapshot_created = var.created == null ? proxmox_snapshot.before.created : var.created
  }
}

variable "created" { default = null }
`))
	const invoke = "-invoke=action.proxmox_rollback.db"
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "apply", "-auto-approve", invoke)
	if output, err := workspace.Run(ctx, "plan", "-var=created=", invoke); err == nil || !strings.Contains(output, "snapshot_created") {
		t.Errorf("an empty time turns the check off: %v\n%s", err, output)
	}
	acctest.MustRun(t, workspace, "plan", "-out=saved", invoke)

	guest := target.One(t, "acc-namesake")
	snapshots := fmt.Sprintf("/nodes/%s/qemu/%d/snapshot", guest.Node, guest.VMID)
	acctest.Must(t, target.Hand.Task(ctx, http.MethodDelete, snapshots+"/before", nil))
	target.Lab.Clock().Skew(time.Minute)
	acctest.Must(t, target.Hand.Task(ctx, http.MethodPost, snapshots, byhand.Params{"snapname": "before"}))
	target.ConfigureByHand(t, "acc-namesake", byhand.Params{"onboot": 1})

	if output, err := workspace.Run(ctx, "apply", "saved"); err == nil || !strings.Contains(output, "changed since the plan") {
		t.Errorf("the apply does not reject the namesake: %v\n%s", err, output)
	}
	if output, err := workspace.Run(ctx, "plan", "-refresh=false", invoke); err == nil || !strings.Contains(output, "another snapshot has the name") {
		t.Errorf("the plan does not reject the namesake: %v\n%s", err, output)
	}
	if config, err := target.Hand.Config(ctx, guest.VMID); err != nil || config["onboot"] != "1" {
		t.Errorf("the VM was rolled back: %v, %v", config, err)
	}
}

// TestAccMigrate migrates a running VM to another of its allowed nodes, and checks that the next
// plan leaves it there.
func TestAccMigrate(t *testing.T) {
	t.Parallel()
	target := acctest.NewOn(t, 2)
	workspace := target.Workspace(t)
	acctest.NeedActions(t, workspace)
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_vm" "web" {
  name          = "acc-migrate"
  template      = %d
  storage       = "shared-nfs"
  allowed_nodes = ["pve1", "pve2"]
}

action "proxmox_migrate" "web" {
  config {
    vmid = proxmox_vm.web.vmid
    node = "pve2"
  }
}
`, target.Template)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	before := target.One(t, "acc-migrate")
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-invoke=action.proxmox_migrate.web")
	if after := target.One(t, "acc-migrate"); after.Node == before.Node || after.Status != "running" {
		t.Errorf("the VM was on %s and is %s on %s, want it running on another node", before.Node, after.Status, after.Node)
	}
	acctest.MustRun(t, workspace, "plan", "-detailed-exitcode")
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}
