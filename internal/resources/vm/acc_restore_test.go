package vm_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// restored configures a VM from a backup, with some settings of its own.
func restored(target *acctest.Target, name, backup, body string) string {
	return target.Provider() + fmt.Sprintf(`
resource "proxmox_vm" "test" {
  name         = %q
  node         = "pve1"
  restore_from = %q
  cpu          = { cores = 2 }
  %s
}
`, name, backup, body)
}

// TestAccVM_restore creates a VM from the backup of one that still exists. Both are managed, and
// they share neither address nor uid.
func TestAccVM_restore(t *testing.T) {
	t.Parallel()
	acctest.EachVersion(t, func(t *testing.T, target *acctest.Target) {
		original, vm := applied(t, target, plain(target, "acc-original", "description = \"what it is for\"\ncpu = { cores = 1 }"))
		backup := target.BackUp(t, vmidOf(vm))

		copied, restoredVM := applied(t, target, restored(target, "acc-copy", backup, ""))
		acctest.EmptyPlan(t, copied)
		acctest.EmptyPlan(t, original)
		for _, name := range []string{"vmid", "uid"} {
			if restoredVM.Values[name] == vm.Values[name] {
				t.Errorf("the original and the restored VM have the same %s, %v", name, vm.Values[name])
			}
		}
		before, err := target.Hand.Config(context.Background(), vmidOf(vm))
		acctest.Must(t, err)
		after, err := target.Hand.Config(context.Background(), vmidOf(restoredVM))
		acctest.Must(t, err)
		if after["cores"] != "2" || after["memory"] != before["memory"] || !strings.HasPrefix(after["description"], "what it is for") {
			t.Errorf("the restored VM has %v, want 2 cores and the original's memory and description", after)
		}
		if after["net0"] == before["net0"] || after["smbios1"] == before["smbios1"] {
			t.Errorf("the restored VM has net0 %s and smbios1 %s, want both to differ from the original's", after["net0"], after["smbios1"])
		}

		// An import does not know the backup. The next apply records it.
		imported := target.Workspace(t)
		acctest.Must(t, imported.Write(restored(target, "acc-copy", backup, "")))
		acctest.MustRun(t, imported, "import", address, fmt.Sprint(vmidOf(restoredVM)))
		wantInOutput(t, apply(t, imported, restored(target, "acc-copy", backup, "")), "1 changed", "0 destroyed")
		acctest.EmptyPlan(t, imported)

		// Adding a template next to restore_from does not replace the VM.
		wantInOutput(t, apply(t, copied, restored(target, "acc-copy", backup, fmt.Sprintf("template = %d", target.Template))), "0 destroyed")
		acctest.EmptyPlan(t, copied)

		// A different backup replaces the VM only with replace = "auto".
		newer := target.BackUp(t, vmidOf(restoredVM))
		wantInOutput(t, apply(t, copied, restored(target, "acc-copy", newer, `replace = "never"`)), "0 destroyed", "A backup is not restored without a new restore_trigger")
		replaceable := restored(target, "acc-copy", newer, `replace = "auto"`)
		wantInOutput(t, apply(t, copied, replaceable), "1 added", "1 destroyed")

		// Removing restore_from does not replace it either way.
		wantInOutput(t, apply(t, copied, strings.Replace(replaceable, "restore_from", "# ", 1)), "0 destroyed")
		acctest.MustRun(t, copied, destroyArgs...)
		acctest.MustRun(t, original, destroyArgs...)
		checkNoOrphanedVolumes(t, target)
	}, pvelab.Options{Speed: fast})
}

// TestAccVM_restoreKilled kills the provider after each call of a create from a backup. In the end
// there is one VM, and the original is untouched.
func TestAccVM_restoreKilled(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	unmanaged, check := bystander(t, target)
	backup := target.BackUp(t, unmanaged)
	calls, more := 0, true
	for ; more; calls++ {
		name := fmt.Sprintf("acc-restore-killed-%d", calls)
		more, _ = killedCreate(t, target, name, restored(target, name, backup, ""), proxy.Fault{Skip: calls})
		checkNoOrphanedVolumes(t, target, unmanaged)
		check()
	}
	wantKills(t, calls-1, 10) // Reads count too.
}

// TestAccVM_restoreFaults checks that a lost response creates no second VM, and that a failed
// restore leaves none behind.
func TestAccVM_restoreFaults(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	unmanaged, _ := bystander(t, target)
	backup := target.BackUp(t, unmanaged)
	for name, drop := range map[string]pvelab.Drop{"before": pvelab.DropBefore, "after": pvelab.DropAfter} {
		hits := target.Proxy.Inject(proxy.Fault{Method: "POST", Path: createPath, Drop: drop}).Hits
		workspace, vm := applied(t, target, restored(target, "acc-restore-"+name, backup, ""))
		if hits() == 0 {
			t.Error("the fault did not happen: the test proves nothing")
		}
		if one := target.One(t, "acc-restore-"+name); one.VMID != vmidOf(vm) {
			t.Errorf("the state has VM %d, but PVE has VM %d", vmidOf(vm), one.VMID)
		}
		acctest.MustRun(t, workspace, destroyArgs...)
	}

	checkNoOrphanedVolumes(t, target, unmanaged)

	t.Run("full storage", func(t *testing.T) {
		acctest.NeedLab(t, "a storage has to be full")
		workspace := target.Workspace(t)
		acctest.Must(t, workspace.Write(restored(target, "acc-restore-fails", backup, "")))
		acctest.MustRun(t, workspace, "plan", "-out", "create.plan")
		target.Lab.Faults().FillStorage("local-lvm", true)
		expectCommandFails(t, workspace, []string{"apply", "create.plan"}, "reached threshold")
		guests, err := target.Hand.Guests(context.Background())
		acctest.Must(t, err)
		for _, guest := range guests {
			if target.InRange(guest.VMID) && guest.VMID != unmanaged {
				t.Errorf("VM %d %q is left behind", guest.VMID, guest.Name)
			}
		}
		target.Lab.Faults().FillStorage("local-lvm", false)
		acctest.MustRun(t, workspace, applyArgs...)
		acctest.MustRun(t, workspace, destroyArgs...)
		checkNoOrphanedVolumes(t, target, unmanaged)
	})
}
