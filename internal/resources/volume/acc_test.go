package volume_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

func volumeBlock(size int) string {
	return fmt.Sprintf(`
resource "proxmox_volume" "data" {
  name     = "acc-data"
  storage  = "local-lvm"
  node     = "pve1"
  size_gib = %d
}
`, size)
}

func vmBlock(rest string) string {
	return fmt.Sprintf(`
resource "proxmox_vm" "db" {
  name     = "acc-db"
  template = 9000
  node     = "pve1"
  stop     = { shutdown_timeout = "0s" }
%s
}
`, rest)
}

const attached = `  disks = { scsi1 = { volume = proxmox_volume.data.volume_id } }`

// inventory counts the test's guests, and lists its volumes on local-lvm.
func inventory(t *testing.T, target *acctest.Target) (guests int, volids []string) {
	t.Helper()
	all, err := target.Hand.LiveGuests(t.Context())
	acctest.Must(t, err)
	for _, guest := range all {
		if target.InRange(guest.VMID) {
			guests++
		}
	}
	var listed []struct {
		VolID string `json:"volid"`
	}
	acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/local-lvm/content", nil, &listed))
	for _, volume := range listed {
		if strings.Contains(volume.VolID, ":vm-200") {
			volids = append(volids, volume.VolID)
		}
	}
	return guests, volids
}

func wantFailure(t *testing.T, workspace *cli.Workspace, words string, args ...string) {
	t.Helper()
	output, err := workspace.Run(t.Context(), args...)
	if err == nil || !strings.Contains(acctest.Unwrap(output+err.Error()), words) {
		t.Errorf("%v does not fail with %q: %v\n%s", args, words, err, output)
	}
}

// TestAccVolume_replacedVM checks that a volume survives its VM's replacement. It depends on the
// CLI's real order of plans and applies.
func TestAccVolume_replacedVM(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "it compares the data in volumes", pvelab.Options{Speed: fast})
	workspace := target.Workspace(t)
	write := func(blocks string) { acctest.Must(t, workspace.Write(target.Provider()+blocks)) }
	write(volumeBlock(1) + vmBlock(attached))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	data := target.Lab.Contents(target.First)["scsi0"]
	wantData := func(step string) {
		t.Helper()
		vmid, _ := acctest.Resource(t, workspace, "proxmox_vm.db").Values["vmid"].(float64)
		if guests, _ := inventory(t, target); guests != 2 || target.Lab.Contents(int(vmid))["scsi1"] != data || data == "" {
			t.Errorf("%s: got %d guests and VM disks %v, want 2 guests and the volume's data in scsi1", step, guests, target.Lab.Contents(int(vmid)))
		}
	}

	write(volumeBlock(2) + vmBlock(attached))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace", "proxmox_vm.db")
	wantData("replaced")
	acctest.EmptyPlan(t, workspace)
	wantFailure(t, workspace, "it is in use", "plan", "-replace", "proxmox_volume.data")

	write(volumeBlock(2) + vmBlock(attached+"\n  lifecycle {\n    create_before_destroy = true\n  }"))
	wantFailure(t, workspace, "cannot have create_before_destroy", "apply", "-auto-approve", "-replace", "proxmox_vm.db")
	wantData("create_before_destroy")

	write(vmBlock(""))
	wantFailure(t, workspace, "it is in use", "plan")

	write(volumeBlock(2) + vmBlock(attached))
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	if guests, volids := inventory(t, target); guests != 0 || len(volids) != 0 {
		t.Errorf("%d guests and the volumes %v remain, want none", guests, volids)
	}
}

// TestAccVolume_killed kills the provider after each mutating call in a volume's lifecycle. The
// next apply finishes the step, and there is never a second volume.
func TestAccVolume_killed(t *testing.T) {
	acctest.Long(t, "applies twice for every mutating call in a volume's lifecycle")
	target := acctest.OnlyLab(t, "it compares the data in volumes", pvelab.Options{Speed: fast})
	workspace := target.Workspace(t)
	run := func(blocks string) {
		acctest.Must(t, workspace.Write(target.Provider()+blocks))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
	}
	// sweep kills the provider at each call of the step from before(i) to after(i).
	sweep := func(step string, least, guests, volumes int, before, after func(i int) string) {
		for calls := 0; ; calls++ {
			if blocks := before(calls); blocks != "" {
				run(blocks)
			}
			data := target.Lab.Contents(holderOf(t, target))["scsi0"]
			acctest.Must(t, workspace.Write(target.Provider()+after(calls)))
			acctest.MustRun(t, workspace, "plan", "-out", "step.plan")
			_, killed := target.StopAt(t, workspace, proxy.Fault{Changes: true, Skip: calls}, (*cli.Process).KillProvider, "apply", "step.plan")
			if !killed {
				if calls < least {
					t.Errorf("%s: killed after only %d calls, want at least %d", step, calls, least)
				}
				return
			}
			target.Settle(t)
			run(after(calls))
			acctest.EmptyPlan(t, workspace)
			gotGuests, volids := inventory(t, target)
			if now := target.Lab.Contents(holderOf(t, target))["scsi0"]; gotGuests != guests || len(volids) != volumes || volumes > 0 && data != "" && now != data {
				t.Errorf("%s, killed after call %d: got %d guests and volumes %v with data %q, want %d guests and %d volumes with data %q", step, calls, gotGuests, volids, now, guests, volumes, data)
			}
		}
	}
	fixed := func(blocks string) func(int) string { return func(int) string { return blocks } }
	const nothing = "\n"
	sweep("create", 2, 1, 1, fixed(nothing), fixed(volumeBlock(1)))
	sweep("attach", 2, 2, 1, fixed(volumeBlock(1)+vmBlock("")), fixed(volumeBlock(1)+vmBlock(attached)))
	sweep("grow", 2, 2, 1, fixed(""), func(i int) string { return volumeBlock(2+i) + vmBlock(attached) })
	run(nothing)
	sweep("delete", 2, 0, 0, fixed(volumeBlock(1)), fixed(nothing))
}

// holderOf returns the VMID of the test's holder, or 0 if there is none.
func holderOf(t *testing.T, target *acctest.Target) int {
	t.Helper()
	all, err := target.Hand.LiveVMs(t.Context())
	acctest.Must(t, err)
	for _, guest := range all {
		if guest.Name == "volume-acc-data" {
			return guest.VMID
		}
	}
	return 0
}
