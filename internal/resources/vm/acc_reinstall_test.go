package vm_test

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// TestAccVM_killedInReinstall kills the provider after each mutating call of a reinstall.
func TestAccVM_killedInReinstall(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	facts := target.Facts(t)
	generation := func(n int) string {
		return target.Provider() + vmBlock("test", target, "acc-reinstall", fmt.Sprintf(`
  power     = "running"
  disks     = { %s = { size_gib = 40 }, scsi5 = { size_gib = 1 } }
  stop      = { shutdown_timeout = "0s" }
  reinstall = { keep = ["scsi5"], trigger = "%d" }
`, facts.BootDisk, n))
	}
	workspace, vm := applied(t, target, generation(0))
	vmid := vmidOf(vm)
	read := func(params byhand.Params) map[string]string {
		t.Helper()
		var config map[string]any
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, fmt.Sprintf("/nodes/%s/qemu/%d/config", target.Node, vmid), params, &config))
		texts := map[string]string{}
		for key, value := range config {
			texts[key] = fmt.Sprint(value)
		}
		texts["description"] = reinstallRecords.ReplaceAllString(texts["description"], "")
		return texts
	}
	first, volumeCount := read(nil), len(volumes(t, target))

	kills := 0
	var lastApply proxy.Count
	for more := true; more; kills++ {
		before := read(nil)
		acctest.Must(t, workspace.Write(generation(kills+1)))
		lastApply = target.Proxy.During(func() {
			more = killedAt(t, target, workspace, proxy.Fault{Changes: true, Skip: kills}, "apply", "-auto-approve")
		})
		killed := read(byhand.Params{"current": 1})
		if system := volumeIn(killed[facts.BootDisk]); volumes(t, target)[target.Node+" "+system] == 0 || killed["boot"] != first["boot"] {
			t.Errorf("call %d: got boot order %s and system disk %q, want the original order and an existing volume", kills, killed["boot"], system)
		}

		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		after := read(nil)
		if !slices.Equal(slices.Sorted(maps.Keys(after)), slices.Sorted(maps.Keys(first))) || after["scsi5"] != first["scsi5"] ||
			after["description"] != first["description"] || !strings.HasSuffix(after[facts.BootDisk], "size=40G") || len(volumes(t, target)) != volumeCount {
			t.Errorf("call %d: got config %v and volumes %v, want the original layout", kills, after, volumes(t, target))
		}
		// If killed after the last call, the VM is reinstalled again, and the disk gets its first
		// name back.
		if finished := killed["description"] == first["description"]; !finished && after[facts.BootDisk] == before[facts.BootDisk] {
			t.Errorf("call %d: the VM kept its system disk", kills)
		}
		if status, err := target.Hand.Status(t.Context(), vmid); err != nil || status != "running" {
			t.Errorf("call %d: the VM is %s (%v), want running", kills, status, err)
		}
	}
	// A call that a busy node rejects is repeated. That adds a kill, but does not count in the last apply,
	// which was not killed.
	changes := 0
	for call, number := range lastApply.Requests {
		if !strings.HasPrefix(call, http.MethodGet) {
			changes += number
		}
	}
	if kills-1 < 6 || changes > 6 {
		t.Errorf("the provider was killed at %d calls and needs %d, want 6: copy, stop, swap, resize, start, delete. Its calls: %v", kills-1, changes, lastApply.Requests)
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	checkNoOrphanedVolumes(t, target)
}

// TestAccTemplate_clonesFollow replaces a template in each way. One plan shows its clones replaced or
// reinstalled, and the plan after the apply is empty.
func TestAccTemplate_clonesFollow(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	target.NeedStorageType(t, "shared-nfs", "dir", "nfs", "cifs", "btrfs", "lvmthin", "zfspool", "rbd") // Those with linked clones.
	workspace := target.Workspace(t)
	write := func(size int, createFirst bool) {
		acctest.Must(t, workspace.Write(target.ProviderWithTemplates()+fmt.Sprintf(`
resource "proxmox_template" "base" {
  name    = "base"
  node    = "pve1"
  storage = "shared-nfs"
  disks   = { scsi0 = { size_gib = %d } }
  replace = "auto"
  lifecycle { create_before_destroy = %t }
}
resource "proxmox_vm" "linked" {
  name         = "linked"
  template     = proxmox_template.base.vmid
  linked_clone = true
  replace      = "auto"
  power        = "stopped"
}
resource "proxmox_vm" "kept" {
  name      = "kept"
  template  = proxmox_template.base.vmid
  power     = "stopped"
  reinstall = {}
}
`, size, createFirst)))
	}
	write(1, false)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	kept := target.One(t, "kept").VMID
	for round, step := range []struct {
		size        int
		createFirst bool
		args        []string
	}{{2, false, nil}, {2, false, []string{"-replace=proxmox_template.base"}}, {3, true, nil}} {
		old := target.One(t, "base").VMID
		write(step.size, step.createFirst)
		plan := acctest.MustRun(t, workspace, append([]string{"plan", "-out=next.plan"}, step.args...)...)
		wantInOutput(t, plan, "proxmox_vm.linked must be replaced", "proxmox_vm.kept will be updated in-place", "is reinstalled by this apply")
		acctest.MustRun(t, workspace, "apply", "next.plan")
		// On a real node, earlier tests may have used the range up to its end.
		if vmid := target.One(t, "base").VMID; vmid == old || vmid != old+1 && old != target.Last {
			t.Errorf("round %d: the new template has the VMID %d, want the one after %d", round, vmid, old)
		}
		for _, name := range []string{"linked", "kept"} {
			config, err := target.Hand.Config(t.Context(), target.One(t, name).VMID)
			if want := fmt.Sprintf("size=%dG", step.size); err != nil || !strings.HasSuffix(config["scsi0"], want) || target.One(t, "kept").VMID != kept {
				t.Errorf("round %d: %s has %s (%v), want %s", round, name, config["scsi0"], err, want)
			}
		}
		acctest.EmptyPlan(t, workspace)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// reinstallRecords matches the lines of a description that each reinstall changes.
var reinstallRecords = regexp.MustCompile(`terraform-proxmox-(reinstalls|update)=\d+.*\n`)
