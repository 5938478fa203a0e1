package volume_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/proxmox/codec"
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

func vmBlock(target *acctest.Target, rest string) string {
	return fmt.Sprintf(`
resource "proxmox_vm" "db" {
  name     = "acc-db"
  template = %d
  node     = "pve1"
  stop     = { shutdown_timeout = "0s" }
%s
}
`, target.Template, rest)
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
	// The VM's own disks may be on the same storage.
	return guests, slices.DeleteFunc(target.Volumes(t, "local-lvm"), func(volid string) bool {
		return slices.ContainsFunc(all, func(guest byhand.Guest) bool { return guest.Name == "acc-db" && guest.VMID == codec.VolumeOwner(volid) })
	})
}

// dataIn identifies what a VM has in a slot, or returns "" if it has no volume there. The lab
// identifies the data. On a real node the volume's ID stands for it.
func dataIn(t *testing.T, target *acctest.Target, vmid int, slot string) string {
	t.Helper()
	if vmid == 0 {
		return ""
	}
	if target.Lab != nil {
		return target.Lab.Contents(vmid)[slot]
	}
	config, err := target.Hand.Config(t.Context(), vmid)
	acctest.Must(t, err)
	return codec.VolumeIn(config[slot])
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
	target := acctest.New(t, pvelab.Options{Speed: fast})
	workspace := target.Workspace(t)
	write := func(blocks string) { acctest.Must(t, workspace.Write(target.Provider()+blocks)) }
	write(volumeBlock(1) + vmBlock(target, attached))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	data := dataIn(t, target, holderOf(t, target), "scsi0")
	wantData := func(step string) {
		t.Helper()
		vmid, _ := acctest.Resource(t, workspace, "proxmox_vm.db").Values["vmid"].(float64)
		got := dataIn(t, target, int(vmid), "scsi1")
		if guests, _ := inventory(t, target); guests != 2 || got != data || data == "" {
			t.Errorf("%s: got %d guests and %q in scsi1, want 2 guests and the volume's data, %q", step, guests, got, data)
		}
	}

	write(volumeBlock(2) + vmBlock(target, attached))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace", "proxmox_vm.db")
	wantData("replaced")
	acctest.EmptyPlan(t, workspace)
	wantFailure(t, workspace, "it is in use", "plan", "-replace", "proxmox_volume.data")

	write(volumeBlock(2) + vmBlock(target, attached+"\n  lifecycle {\n    create_before_destroy = true\n  }"))
	wantFailure(t, workspace, "cannot have create_before_destroy", "apply", "-auto-approve", "-replace", "proxmox_vm.db")
	wantData("create_before_destroy")

	write(vmBlock(target, ""))
	wantFailure(t, workspace, "it is in use", "plan")

	write(volumeBlock(2) + vmBlock(target, attached))
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	if guests, volids := inventory(t, target); guests != 0 || len(volids) != 0 {
		t.Errorf("%d guests and the volumes %v remain, want none", guests, volids)
	}
}

// TestAccVolume_moved checks that one apply moves a volume and starts its VM with it, and that a new address needs a
// moved block.
func TestAccVolume_moved(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	if target.Translate("local-lvm") == target.Translate("shared-nfs") {
		t.Skip("needs two storages: set PROXMOX_SHARED_STORAGE")
	}
	workspace := target.Workspace(t)
	write := func(blocks string) { acctest.Must(t, workspace.Write(target.Provider()+blocks)) }
	withPower := func(power string) string { return vmBlock(target, fmt.Sprintf("%s\n  power = %q", attached, power)) }
	moved := strings.Replace(volumeBlock(1), "local-lvm", "shared-nfs", 1)
	write(volumeBlock(1) + withPower("running"))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	data := dataIn(t, target, holderOf(t, target), "scsi0")

	write(moved + withPower("running"))
	wantFailure(t, workspace, `apply power = "stopped"`, "plan")
	write(volumeBlock(1) + withPower("stopped"))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	write(moved + withPower("running"))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, workspace)

	renamed := strings.NewReplacer(`"data"`, `"database"`, ".data.", ".database.").Replace(moved + withPower("running"))
	write(renamed)
	wantFailure(t, workspace, "without a moved block", "plan")
	write(renamed + "moved {\n  from = proxmox_volume.data\n  to = proxmox_volume.database\n}\n")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, workspace)

	vmid, _ := acctest.Resource(t, workspace, "proxmox_vm.db").Values["vmid"].(float64)
	got := dataIn(t, target, int(vmid), "scsi1")
	if target.Lab == nil { // There, the ID stands for the data.
		data = dataIn(t, target, holderOf(t, target), "scsi0")
	}
	if _, sources := inventory(t, target); got != data || len(sources) != 0 {
		t.Errorf("the VM has %q and local-lvm %v, want the volume's data %q and no source", got, sources, data)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// TestAccVolume_shifted removes the first name of a list, with which count would rename its volume and destroy the last one.
func TestAccVolume_shifted(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	workspace := target.Workspace(t)
	write := func(instances, blocks string) {
		acctest.Must(t, workspace.Write(target.Provider()+strings.Replace(volumeBlock(1), `name     = "acc-data"`, instances, 1)+blocks))
	}
	write("name = [\"logs\", \"database\"][count.index]\n  count = 2", "")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	database := acctest.Resource(t, workspace, "proxmox_volume.data[1]").Values["uid"]

	write("name = [\"database\"][count.index]\n  count = 1", "")
	wantFailure(t, workspace, "without a moved block", "plan")
	write("name = each.key\n  for_each = toset([\"database\"])", "moved {\n  from = proxmox_volume.data[1]\n  to = proxmox_volume.data[\"database\"]\n}\n")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, workspace)
	if kept := acctest.Resource(t, workspace, `proxmox_volume.data["database"]`).Values["uid"]; kept != database {
		t.Errorf("the volume has the uid %v, want %v", kept, database)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// TestAccVolume_killed kills the provider after each mutating call in a volume's lifecycle. The
// next apply finishes the step, and there is never a second volume.
func TestAccVolume_killed(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	workspace := target.Workspace(t)
	workspace.RunAsPlugin() // The CLI then starts each provider, which thus finds the notes of its state.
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
			data := dataIn(t, target, holderOf(t, target), "scsi0")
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
			if now := dataIn(t, target, holderOf(t, target), "scsi0"); gotGuests != guests || len(volids) != volumes || volumes > 0 && data != "" && now != data {
				t.Errorf("%s, killed after call %d: got %d guests and volumes %v with data %q, want %d guests and %d volumes with data %q", step, calls, gotGuests, volids, now, guests, volumes, data)
			}
		}
	}
	fixed := func(blocks string) func(int) string { return func(int) string { return blocks } }
	const nothing = "\n"
	sweep("create", 2, 1, 1, fixed(nothing), fixed(volumeBlock(1)))
	sweep("attach", 2, 2, 1, fixed(volumeBlock(1)+vmBlock(target, "")), fixed(volumeBlock(1)+vmBlock(target, attached)))
	sweep("grow", 2, 2, 1, fixed(""), func(i int) string { return volumeBlock(2+i) + vmBlock(target, attached) })
	run(nothing)
	sweep("delete", 2, 0, 0, fixed(volumeBlock(1)), fixed(nothing))
}

// holderOf returns the VMID of the test's holder, or 0 if there is none.
func holderOf(t *testing.T, target *acctest.Target) int {
	t.Helper()
	all, err := target.Hand.LiveVMs(t.Context())
	acctest.Must(t, err)
	for _, guest := range all {
		if guest.Name == "volume-acc-data" && target.InRange(guest.VMID) {
			return guest.VMID
		}
	}
	return 0
}
