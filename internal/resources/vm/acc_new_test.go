package vm_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// vmFromImageConfig configures a VM without a template, whose disk is a copy of the template's. It boots, and
// its agent responds.
func vmFromImageConfig(t *testing.T, target *acctest.Target, name, body string) string {
	t.Helper()
	facts := target.Facts(t)

	return target.Provider() + fmt.Sprintf(`
resource "proxmox_vm" "test" {
  name       = %q
  node       = %q
  storage    = %q
  os_type    = "l26"
  memory     = { mib = 256 }
  agent      = { enabled = true }
  serial     = { serial0 = {} }
  disks      = { scsi0 = { import_from = %q, size_gib = %d } }
  network    = { net0 = { bridge = %q } }
  cloud_init = { user = "ops", interfaces = { net0 = { ipv4 = { address = "10.0.0.9/24" } } } }
  wait_for   = "agent"
  %s
}
`, name, target.Node, facts.Storage, facts.Volume, facts.SizeGiB+1, facts.Bridges[0], body)
}

// TestAccVM_createFromImage creates a VM from a disk image in few calls, updates it in place, imports it and
// destroys it.
func TestAccVM_createFromImage(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(vmFromImageConfig(t, target, "acc-new", "")))
	acctest.MustRun(t, workspace, "plan", "-out", "create.plan")
	count := counted(t, target, workspace, "apply", "create.plan")
	waits := count.Requests["POST /nodes/{node}/qemu/{vmid}/agent/ping"]
	// During a slow boot, each failed ping but the first may be followed by a check that the VM still runs.
	waits += min(count.Requests["GET /nodes/{node}/qemu/{vmid}/status/current"], max(waits-2, 0))
	// Three of the calls check the template that owns the image: one read, and two for the quorum.
	budget := 14 + target.BackupLists(t)
	if target.StorageType(t, target.Facts(t).Storage) == "lvmthin" {
		budget++ // The provider checks that the copy has not filled the thin pool.
	}
	within(t, "create from an image", count.ExcludingPolls()-waits, budget, count)
	acctest.EmptyPlan(t, workspace)
	vm := acctest.Resource(t, workspace, address)
	if vm.Values["status"] != "running" || vm.Values["provisioned"] != true || vm.Values["template"] != nil {
		t.Errorf("got status %v, provisioned %v, template %v; want running, true, nil", vm.Values["status"], vm.Values["provisioned"], vm.Values["template"])
	}

	// PVE does not record the disk's source image.
	acctest.MustRun(t, workspace, "state", "rm", address)
	acctest.MustRun(t, workspace, "import", address, fmt.Sprint(vmidOf(vm)))
	acctest.RecordsOnly(t, workspace, address, "boot_order", "disks", "wait_for")
	wantInOutput(t, apply(t, workspace, vmFromImageConfig(t, target, "acc-new", `tags = ["a"]`)), "1 changed")
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, destroyArgs...)
	checkNoOrphanedVolumes(t, target)
}

// TestAccVM_diskSmallerThanImageIsRejected uses an image that the same run downloads, so its size is known only at
// apply. A smaller disk is rejected before anything is created from it.
func TestAccVM_diskSmallerThanImageIsRejected(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	url, name := target.Serve(t, map[string]string{"disk.raw": strings.Repeat("disk", 2<<20)}), fmt.Sprintf("acc-small-%d", target.First)
	config := func(mib int) string {
		return target.Provider() + fmt.Sprintf(`
resource "proxmox_image" "test" {
  storage   = "local"
  content   = "import"
  file_name = "%[1]s.raw"
  url       = "%[2]sdisk.raw"
}

resource "proxmox_vm" "test" {
  name    = %[1]q
  storage = %[3]q
  power   = "stopped"
  disks   = { scsi0 = { import_from = proxmox_image.test.volume_id, size_gib = %[4]d / 1024 } }
}
`, name, url, target.Facts(t).Storage, mib)
	}
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(config(4)))
	output, err := workspace.Apply(context.Background())
	if err == nil {
		t.Errorf("the apply succeeded, want an error:\n%s", output)
	}
	wantInOutput(t, output, "scsi0 is larger than configured", "configure at least size_gib = 0.0078125")
	checkNoOrphanedVolumes(t, target)
	wantInOutput(t, apply(t, workspace, config(16)), "1 added")
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, destroyArgs...)
	checkNoOrphanedVolumes(t, target)
}

const createPath = "/nodes/[^/]+/qemu"

// TestAccVM_newKilled kills the provider after each change of a create without a template. In the
// end there is one VM and no orphaned volume.
func TestAccVM_newKilled(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	unmanaged, check := bystander(t, target)
	calls, more := 0, true
	for ; more; calls++ {
		name := fmt.Sprintf("acc-new-killed-%d", calls)
		more, _ = killedCreate(t, target, name, vmFromImageConfig(t, target, name, ""), proxy.Fault{Changes: true, Skip: calls})
		checkNoOrphanedVolumes(t, target, unmanaged)
		check()
	}
	wantKills(t, calls-1, 4) // create, resize, start, mark as provisioned
}

// TestAccVM_newFaults checks that a user notices neither a lost response nor a lock timeout.
func TestAccVM_newFaults(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]proxy.Fault{
		"request lost":  {Method: http.MethodPost, Path: createPath, Drop: pvelab.DropBefore},
		"response lost": {Method: http.MethodPost, Path: createPath, Drop: pvelab.DropAfter},
		"lock timeout":  proxy.LockTimeout(http.MethodPost, createPath, 20000),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := acctest.New(t)
			hits := target.Proxy.Inject(fault).Hits
			workspace, vm := applied(t, target, vmFromImageConfig(t, target, "acc-new-fault", ""))
			if hits() == 0 {
				t.Error("the fault did not happen: the test proves nothing")
			}
			if one := target.One(t, "acc-new-fault"); one.VMID != vmidOf(vm) {
				t.Errorf("the state has VM %d, but PVE has VM %d", vmidOf(vm), one.VMID)
			}
			acctest.EmptyPlan(t, workspace)
			acctest.MustRun(t, workspace, destroyArgs...)
			checkNoOrphanedVolumes(t, target)
		})
	}
}

// TestAccVM_diskFromImageKilled adds a disk to a VM, and kills the provider at each change. The
// disk exists at most once.
func TestAccVM_diskFromImageKilled(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t)
	facts := target.Facts(t)
	source := "local:import/debian-13-genericcloud-amd64.qcow2"
	if target.Lab == nil {
		source = facts.Volume
	}
	config := func(disks string) string {
		return plain(target, "acc-disk", `disks = { scsi0 = {}, `+disks+` }`)
	}
	disk := fmt.Sprintf(`scsi1 = { import_from = %q, size_gib = %d, storage = "local-lvm", on_removal = "destroy" }`, source, max(4, facts.SizeGiB+1))
	workspace, vm := applied(t, target, config(""))
	before := len(volumesOn(t, target, target.Node))
	for skip, more := 0, true; more; skip++ {
		acctest.Must(t, workspace.Write(config(disk)))
		acctest.MustRun(t, workspace, "plan", "-out", "update.plan")
		if more = killedAt(t, target, workspace, proxy.Fault{Changes: true, Skip: skip}, "apply", "update.plan"); !more {
			wantKills(t, skip, 2) // import, resize
		}
		acctest.MustRun(t, workspace, applyArgs...)
		acctest.EmptyPlan(t, workspace)
		if after := volumesOn(t, target, target.Node); len(after) != before+1 {
			t.Errorf("call %d: the volumes are %v, want exactly one more than before", skip, after)
		}
		apply(t, workspace, config(""))
		if after := volumesOn(t, target, target.Node); len(after) != before {
			t.Errorf("call %d: the volumes are %v, want the added one deleted", skip, after)
		}
	}
	checkNoOrphanedVolumes(t, target, vmidOf(vm))
}
