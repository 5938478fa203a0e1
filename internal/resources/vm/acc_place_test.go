package vm_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// move migrates a VM as an operator or HA would.
func move(t *testing.T, target *acctest.Target, vmid int, to string) {
	t.Helper()
	ctx := context.Background()
	from, err := target.Hand.Node(ctx, vmid)
	acctest.Must(t, err)
	path := fmt.Sprintf("/nodes/%s/qemu/%d/migrate", from, vmid)
	acctest.Must(t, target.Hand.Task(ctx, http.MethodPost, path, byhand.Params{"target": to, "online": 1, "with-local-disks": 1}))
}

// TestAccVM_movedAllowed checks that a migrated VM is never replaced. On an allowed node the plan
// is empty. From any other node the VM is migrated back live.
func TestAccVM_movedAllowed(t *testing.T) {
	t.Parallel()
	target := acctest.NewOn(t, 3)
	ctx, nodes := context.Background(), target.Nodes(t)
	one, two, three := nodes[0], nodes[1], nodes[2]
	config := func(body string) string {
		return target.Provider() + vmBlock("test", target, "acc-moved", "storage = \"shared-nfs\"\n"+body)
	}
	workspace, vm := applied(t, target, config(`allowed_nodes = ["pve1", "pve2"]`))
	vmid := vmidOf(vm)
	move(t, target, vmid, two)
	acctest.EmptyPlan(t, workspace)
	move(t, target, vmid, three)
	output := acctest.MustRun(t, workspace, applyArgs...)
	wantInOutput(t, output, fmt.Sprintf("moves from %s to %s", three, one), "is migrated live by this apply", "0 destroyed")
	if node, err := target.Hand.Node(ctx, vmid); err != nil || node != one {
		t.Errorf("the VM is on %s (%v), want the first node", node, err)
	}
	apply(t, workspace, config(`node = "pve2"`))
	if node, err := target.Hand.Node(ctx, vmid); err != nil || node != two {
		t.Errorf("the VM is on %s (%v), want the second node", node, err)
	}
	if status, err := target.Hand.Status(ctx, vmid); err != nil || status != "running" {
		t.Errorf("the VM is %s (%v), want running", status, err)
	}
	acctest.EmptyPlan(t, workspace)

	acctest.Must(t, workspace.Write(config(`node = "pve9"`)))
	planFails(t, workspace, "no node pve9")
	// The plan fails if the token lacks the privilege to migrate.
	other := restricted(t, target, "Resident", "VM.Audit,VM.Allocate,VM.Config.Options,VM.PowerMgmt,Datastore.Audit,SDN.Use")
	acctest.Must(t, workspace.Write(strings.ReplaceAll(config(`node = "pve1"`), providerSecret(target), providerSecret(other))))
	planFails(t, workspace, "VM.Migrate")
	apply(t, workspace, config(`node = "pve2"`))
	acctest.MustRun(t, workspace, destroyArgs...)
}

// TestAccVM_templateOnAnotherNode clones to shared storage on another node in one call. The clone of a
// local template is migrated before its first start instead.
func TestAccVM_templateOnAnotherNode(t *testing.T) {
	t.Parallel()
	target := acctest.NewOn(t, 2)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(plain(target, "acc-elsewhere", "node = \"pve2\"\nstorage = \"shared-nfs\"")))
	count := counted(t, target, workspace, applyArgs...)
	if clones := count.Requests["POST /nodes/{node}/qemu/{vmid}/clone"]; clones != 1 || count.Requests["POST /nodes/{node}/qemu/{vmid}/migrate"] != 0 {
		t.Errorf("want one clone and no migration, got %v", count.Requests)
	}
	acctest.MustRun(t, workspace, destroyArgs...)
	if target.Lab == nil {
		return // Its template is on shared storage.
	}

	local := *target
	local.Template = 9001
	acctest.Must(t, workspace.Write(local.Provider()+vmBlock("test", &local, "acc-elsewhere", "node = \"pve2\"")))
	acctest.MustRun(t, workspace, "plan", "-out", "create.plan")
	count = counted(t, target, workspace, "apply", "create.plan")
	within(t, "create on another node", count.ExcludingPolls(), 20, count) // Two of them check the copies to LVM-thin, and four list backups.
	for call, number := range map[string]int{"clone": 1, "migrate": 1, "status/start": 1} {
		if got := count.Requests["POST /nodes/{node}/qemu/{vmid}/"+call]; got != number {
			t.Errorf("got %d %s requests, want 1: %v", got, call, count.Requests)
		}
	}
	if node, err := target.Hand.Node(t.Context(), target.One(t, "acc-elsewhere").VMID); err != nil || node != "pve2" {
		t.Errorf("the VM is on %s (%v), want pve2", node, err)
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, destroyArgs...)
}

// TestAccVM_linkedClone creates a linked clone, grows its disk and starts it.
func TestAccVM_linkedClone(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	facts := target.Facts(t)
	target.NeedStorageType(t, facts.Storage, "dir", "nfs", "cifs", "zfspool", "rbd") // Their volume IDs name a clone's base.
	config := target.Provider() + vmBlock("test", target, "acc-linked", fmt.Sprintf(`
  linked_clone = true
  agent        = { enabled = true }
  wait_for     = "agent"
  disks        = { %s = { size_gib = %d } }
`, facts.BootDisk, facts.SizeGiB+1))
	workspace, vm := applied(t, target, config)
	real, err := target.Hand.Config(context.Background(), vmidOf(vm))
	acctest.Must(t, err)
	if disk := real[facts.BootDisk]; !strings.HasPrefix(disk, facts.Volume+"/") || !strings.Contains(disk, fmt.Sprintf("vm-%d-disk-", vmidOf(vm))) {
		t.Errorf("%s is %s, want a linked clone of the template's disk", facts.BootDisk, disk)
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, destroyArgs...)
	checkNoOrphanedVolumes(t, target)
	if _, err := target.Hand.Config(context.Background(), target.Template); err != nil {
		t.Errorf("cannot read the template after the destroy: %v", err)
	}
}

// rich configures a VM with settings of every kind.
func rich(target *acctest.Target, facts acctest.Facts) string {
	return target.Provider() + vmBlock("test", target, "acc-rich", fmt.Sprintf(`
  description = "All of it\n\n* with a list"
  tags        = ["b", "a"]
  on_boot     = true
  bios        = "ovmf"
  efi_disk    = { storage = "local-lvm" }
  cpu         = { cores = 2, sockets = 1, type = "host" }
  memory      = { mib = 1024, balloon_mib = 512 }
  agent       = { enabled = true }
  disks = {
    %s    = { size_gib = %d, discard = true }
    scsi4 = { size_gib = 1, storage = "local-lvm", ssd = true, iothread = true }
  }
  network = {
    net0 = { bridge = "vmbr0", firewall = true }
    net1 = { bridge = "vmbr0", vlan = 20, model = "e1000" }
  }
  cloud_init = {
    user       = "ops"
    ssh_keys   = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl ops@example"]
    dns        = { servers = ["10.0.0.1"], domain = "example.org" }
    interfaces = { net0 = { ipv4 = { address = "10.0.0.9/24", gateway = "10.0.0.1" } } }
  }
`, facts.BootDisk, facts.SizeGiB+1))
}

// TestAccVM_generatedConfiguration imports a VM with many settings through an import block, has the
// CLI generate its configuration, and expects no changes.
func TestAccVM_generatedConfiguration(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	facts := target.Facts(t)
	first, vm := applied(t, target, rich(target, facts))
	second := target.Workspace(t)
	second.RunAsPlugin()
	acctest.Must(t, second.Write(target.Provider()+fmt.Sprintf(`
import {
  to = proxmox_vm.generated
  id = "%d"
}
`, vmidOf(vm))))
	output, err := second.Run(context.Background(), "plan", "-generate-config-out=generated.tf")
	if err != nil {
		generated, _ := os.ReadFile(filepath.Join(second.Dir(), "generated.tf"))
		t.Fatalf("%v\n%s", err, generated)
	}
	wantInOutput(t, output, "1 to import, 0 to add, 0 to change, 0 to destroy")
	generated, err := os.ReadFile(filepath.Join(second.Dir(), "generated.tf"))
	acctest.Must(t, err)
	if choice := regexp.MustCompile(`(?m)^ +(reboot|replace|wait_for|on_wait_timeout|force) += [^n].*`).Find(generated); choice != nil {
		t.Errorf("the generated configuration turns a default off: %s", choice)
	}
	output = acctest.MustRun(t, second, applyArgs...)
	wantInOutput(t, output, "1 imported, 0 added, 0 changed, 0 destroyed")
	if changes, output, err := second.Plan(context.Background()); err != nil || changes {
		t.Errorf("the plan of the generated configuration is not empty: %v\n%s\n%s", err, generated, output)
	}
	acctest.MustRun(t, first, destroyArgs...)
}

// TestAccVM_adopt adopts a manually created VM. Only the marker is written, and nothing is
// restarted.
func TestAccVM_adopt(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	vmid := target.First + 3
	acctest.Must(t, target.Hand.Clone(ctx, target.Template, vmid, "acc-adopted", byhand.Params{"full": 1}))
	acctest.Must(t, target.Hand.Configure(ctx, vmid, byhand.Params{"description": "made by hand", "cores": 2}))
	acctest.Must(t, target.Hand.Power(ctx, vmid, "start"))
	before, err := target.Hand.Config(ctx, vmid)
	acctest.Must(t, err)

	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+vmBlock("test", target, "acc-adopted", "")))
	expectCommandFails(t, workspace, []string{"import", address, fmt.Sprint(vmid)}, "has no marker", fmt.Sprintf("adopt:%d", vmid))
	acctest.MustRun(t, workspace, "import", address, fmt.Sprintf("adopt:%d", vmid))
	if config, err := target.Hand.Config(ctx, vmid); err != nil || config["digest"] != before["digest"] {
		t.Errorf("the import changed something: %v (%v)", config, err)
	}
	count := counted(t, target, workspace, applyArgs...)
	if count.Requests["PUT /nodes/{node}/qemu/{vmid}/config"] != 1 {
		t.Errorf("want exactly one config write, for the marker, got %v", count.Requests)
	}
	after, err := target.Hand.Config(ctx, vmid)
	acctest.Must(t, err)
	vm := acctest.Resource(t, workspace, address)
	if want := fmt.Sprintf("made by hand\n\nterraform-proxmox-uid=%v/%d", vm.Values["uid"], vmid); after["description"] != want {
		t.Errorf("the description is %q, want %q", after["description"], want)
	}
	for key, value := range before {
		if key != "digest" && key != "description" && after[key] != value {
			t.Errorf("%s changed from %s to %s", key, value, after[key])
		}
	}
	if status, err := target.Hand.Status(ctx, vmid); err != nil || status != "running" || vm.Values["marked"] != true {
		t.Errorf("the VM is %s (%v), marked %v; want running and marked", status, err, vm.Values["marked"])
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, "state", "rm", address)
	expectCommandFails(t, workspace, []string{"import", address, fmt.Sprintf("adopt:%d", vmid)}, "already has a marker")
	acctest.MustRun(t, workspace, "import", address, fmt.Sprint(vmid))
	acctest.MustRun(t, workspace, destroyArgs...)
	onlyTemplatesLeft(t, target)
}

// TestAccVM_restoreMarker checks that restore_marker rewrites a manually deleted marker.
func TestAccVM_restoreMarker(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	workspace, vm := applied(t, target, plain(target, "acc-restored", ""))
	original, err := target.Hand.Config(ctx, vmidOf(vm))
	acctest.Must(t, err)
	acctest.Must(t, target.Hand.Configure(ctx, vmidOf(vm), byhand.Params{"description": "cleaned up"}))
	acctest.Must(t, workspace.Write(plain(target, "acc-restored", `tags = ["x"]`)))
	expectCommandFails(t, workspace, applyArgs, "lost its marker", "restore_marker")
	apply(t, workspace, plain(target, "acc-restored", "tags = [\"x\"]\nrestore_marker = true"))
	config, err := target.Hand.Config(ctx, vmidOf(vm))
	acctest.Must(t, err)
	if line := strings.TrimSpace(original["description"]); !strings.HasSuffix(config["description"], line) || config["tags"] != "x" {
		t.Errorf("got description %q and tags %q, want the marker %q and the tag x", config["description"], config["tags"], line)
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, destroyArgs...)
}

// TestAccVM_movedBlock renames a VM's resource with a moved block, without changing the VM.
func TestAccVM_movedBlock(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace, _ := applied(t, target, plain(target, "acc-renamed", ""))
	renamed := strings.Replace(plain(target, "acc-renamed", ""), `"proxmox_vm" "test"`, `"proxmox_vm" "other"`, 1)
	acctest.Must(t, workspace.Write(renamed+"\nmoved {\n  from = proxmox_vm.test\n  to   = proxmox_vm.other\n}\n"))
	output := acctest.MustRun(t, workspace, applyArgs...)
	wantInOutput(t, output, "0 added, 0 changed, 0 destroyed")
	acctest.MustRun(t, workspace, destroyArgs...)
}

// TestAccVM_twoApplies applies two independent configurations concurrently.
func TestAccVM_twoApplies(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	const number = 5
	run := func(name string) (func() string, func()) {
		workspace := target.Workspace(t) //nolint:contextcheck // The provider outlives each command.
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_vm" "many" {
  count    = %d
  name     = "acc-%s-${count.index}"
  template = %d
  power    = "stopped"
}
`, number, name, target.Template)))
		process, err := workspace.Start(ctx, applyArgs...)
		acctest.Must(t, err)

		return func() string {
			output, err := process.Wait()
			acctest.Must(t, err)
			return output
		}, func() { acctest.MustRun(t, workspace, destroyArgs...) } //nolint:contextcheck // Commands of the CLI run to their end.
	}
	waitA, destroyA := run("one")
	waitB, destroyB := run("two")
	for _, output := range []string{waitA(), waitB()} {
		wantInOutput(t, output, fmt.Sprintf("%d added", number))
	}
	for name := range 2 * number {
		target.One(t, fmt.Sprintf("acc-%s-%d", []string{"one", "two"}[name/number], name%number))
	}
	destroyA()
	destroyB()
	onlyTemplatesLeft(t, target)
}
