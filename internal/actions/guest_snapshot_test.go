package actions_test

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// snapshotsAt returns the descriptions of a guest's snapshots by their names.
func snapshotsAt(t *testing.T, call func(out any) error) map[string]string {
	t.Helper()
	var listed []struct{ Name, Description string }
	protocol.Must(t, call(&listed))
	found := map[string]string{}
	for _, each := range listed {
		found[each.Name] = strings.TrimSpace(each.Description)
	}
	delete(found, "current")
	return found
}

func TestSnapshotActionTakesAFreeNameAndKeepsAllOthers(t *testing.T) {
	t.Parallel()
	for vmid, kind := range map[int]string{vm: "qemu", container: "lxc"} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab, path := newGuestLab(t, "9.3"), fmt.Sprintf("/nodes/pve1/%s/%d/snapshot", kind, vmid)
			want, start := map[string]string{}, time.Now().UTC()
			for second := range 3 { // Somebody else has the names of the next seconds.
				name := "up" + start.Add(time.Duration(second)*time.Second).Format("-20060102-150405")
				protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, path, byhand.Params{"snapname": name, "description": "theirs"}))
				want[name] = "theirs"
			}
			for range 2 {
				said := mustInvoke(t, lab, "proxmox_snapshot", protocol.Object{"vmid": vmid, "uid": uid, "name_prefix": "up", "description": "ours"})
				want[regexp.MustCompile(`up-\d{8}-\d{6}$`).FindString(said)] = "ours"
			}
			got := snapshotsAt(t, func(out any) error { return lab.Hand.Call(t.Context(), http.MethodGet, path, nil, out) })
			if len(want) != 5 || !maps.Equal(got, want) {
				t.Errorf("the snapshots are %v, want five: %v", got, want)
			}
		})
	}
}

func TestSnapshotActionRejectsInThePlan(t *testing.T) {
	t.Parallel()
	lab := newGuestLab(t, "9.2")
	raw := byhand.Params{"description": "terraform-proxmox-uid=" + uid + "/20003", "scsi0": "shared-nfs:1,format=raw"}
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20003, raw))
	for want, config := range map[string]protocol.Object{
		"does not support snapshots": {"vmid": 20003},
		"Cannot include RAM":         {"vmid": container, "include_ram": true},
		"at most 24":                 {"vmid": vm, "name_prefix": strings.Repeat("a", 25)},
		"must begin with a letter":   {"vmid": vm, "name_prefix": "1st"},
		"marker":                     {"vmid": 20002},
	} {
		lab.PlanAction(t, "proxmox_snapshot", config).Errors().Single(t, want)
	}
	mustInvoke(t, lab, "proxmox_snapshot", protocol.Object{"vmid": vm, "name_prefix": strings.Repeat("a", 24)})
}

func TestAccSnapshotPrecedesEachUpdate(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "a snapshot must fail")
	ctx, workspace := t.Context(), target.Workspace(t)
	acctest.NeedActions(t, workspace)
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
variable "size" { default = 1 }

resource "proxmox_vm" "db" {
  name   = "acc-before-update"
  vmid   = %[1]d
  node   = %[2]q
  cpu    = { cores = var.size }
  disks  = { scsi0 = { storage = "local-lvm", size_gib = var.size } }
  reboot = "auto"

  lifecycle {
    action_trigger {
      events  = [before_update]
      actions = [action.proxmox_snapshot.db]
    }
  }
}

action "proxmox_snapshot" "db" {
  config { vmid = %[1]d }
}
`, target.First, target.Node)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	path := fmt.Sprintf("/nodes/%s/qemu/%d/snapshot", target.Node, target.First)

	before, err := target.Hand.Config(ctx, target.First)
	acctest.Must(t, err)
	labtest.Inject(t, target.Lab, pvelab.Fault{Method: http.MethodPost, Path: path, Status: http.StatusInternalServerError, Text: "out of order"})
	if output, err := workspace.Run(ctx, "apply", "-auto-approve", "-var=size=2"); err == nil || !strings.Contains(output, "out of order") {
		t.Fatalf("the apply does not fail with the snapshot: %v\n%s", err, output)
	}
	if after, err := target.Hand.Config(ctx, target.First); err != nil || !maps.Equal(after, before) {
		t.Fatalf("the VM has changed from %v to %v: %v", before, after, err)
	}

	for _, size := range []string{"-var=size=2", "-var=size=3"} {
		acctest.MustRun(t, workspace, "apply", "-auto-approve", size)
		acctest.MustRun(t, workspace, "plan", "-detailed-exitcode", size)
	}
	saved := map[int]bool{}
	for name := range snapshotsAt(t, func(out any) error { return target.Hand.Call(ctx, http.MethodGet, path, nil, out) }) {
		var config struct{ Cores int }
		acctest.Must(t, target.Hand.Call(ctx, http.MethodGet, path+"/"+name+"/config", nil, &config))
		saved[config.Cores] = true
	}
	if !maps.Equal(saved, map[int]bool{1: true, 2: true}) {
		t.Errorf("the snapshots have the cores %v, want those from before each update", saved)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve", "-var=size=3")
}
