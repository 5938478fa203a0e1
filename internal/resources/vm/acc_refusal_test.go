package vm_test

import (
	"context"
	"fmt"
	"regexp"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccVM_rejectedAtPlan covers the errors that can be detected before anything is changed.
func TestAccVM_rejectedAtPlan(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	facts := target.Facts(t)
	ctx := context.Background()
	noTemplate := target.UnmanagedVMID(0)
	acctest.Must(t, target.Hand.CreateVM(ctx, target.Node, noTemplate, nil))
	t.Cleanup(func() { acctest.Must(t, target.Hand.Destroy(ctx, noTemplate)) })

	withTemplate := func(template int) string {
		return target.Provider() + fmt.Sprintf("resource \"proxmox_vm\" \"test\" {\n  name = \"acc-refused\"\n  template = %d\n}\n", template)
	}
	insideRange := *target
	insideRange.First, insideRange.Last = target.Template-1, target.Template+1

	for name, test := range map[string]struct {
		config string
		want   []string
	}{
		"id below the range":      {plain(target, "acc-refused", fmt.Sprintf("vmid = %d", target.First-1)), []string{"vmid", "range"}},
		"id above the range":      {plain(target, "acc-refused", fmt.Sprintf("vmid = %d", target.Last+1)), []string{"vmid", "range"}},
		"template inside range":   {plain(&insideRange, "acc-refused", ""), []string{"template", "range"}},
		"VM is not a template":    {withTemplate(noTemplate), []string{"template"}},
		"template does not exist": {withTemplate(999999), []string{"999999"}},
		"boot disk in wrong slot": {plain(target, "acc-refused", fmt.Sprintf("disks = { %s = { size_gib = %d } }", otherSlot(facts.BootDisk), facts.SizeGiB+1)), []string{facts.BootDisk}},
		"smaller than template":   {plain(target, "acc-refused", fmt.Sprintf("disks = { %s = { size_gib = 0 } }", facts.BootDisk)), []string{"size_gib"}},
		"unknown node":            {plain(target, "acc-refused", `node = "nowhere"`), []string{"nowhere"}},
		"unknown storage":         {plain(target, "acc-refused", `storage = "nothing"`), []string{"nothing"}},
		"unknown bridge":          {plain(target, "acc-refused", `network = { net0 = { bridge = "vmbr99" } }`), []string{"vmbr99"}},
		"no such slot":            {plain(target, "acc-refused", `disks = { scsi31 = { size_gib = 1 } }`), []string{"scsi31"}},
		"name with underscore":    {plain(target, "acc_refused", ""), []string{"name"}},
	} {
		t.Run(name, func(t *testing.T) {
			workspace := target.Workspace(t)
			acctest.Must(t, workspace.Write(test.config))
			planFails(t, workspace, test.want...)
		})
	}
	acctest.Must(t, target.CheckGone("acc-refused")(nil))
}

// otherSlot returns the first slot of the other common bus.
func otherSlot(bootDisk string) string {
	if bootDisk == "scsi0" {
		return "virtio0"
	}

	return "scsi0"
}

// TestAccVM_createRequiresVMIDRange checks that guests cannot be created without a vmid_range.
func TestAccVM_createRequiresVMIDRange(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	provider := regexp.MustCompile(`(?m)^ *(vmid_range|defaults) .*$`).ReplaceAllString(target.Provider(), "")
	acctest.Must(t, workspace.Write(provider+vmBlock("test", target, "acc-no-range", "")))
	workspace.Setenv("PROXMOX_VMID_RANGE", "")
	planFails(t, workspace, "vmid_range")
}

// TestAccVM_shrinkIsRejected checks that shrinking a disk is rejected before anything is sent.
func TestAccVM_shrinkIsRejected(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	facts := target.Facts(t)
	disks := func(size int) string {
		return fmt.Sprintf("disks = { %s = { size_gib = %d } }", facts.BootDisk, size)
	}
	workspace, vm := applied(t, target, plain(target, "acc-shrink", disks(facts.SizeGiB+1)))
	check := untouched(t, target, vmidOf(vm))

	acctest.Must(t, workspace.Write(plain(target, "acc-shrink", disks(facts.SizeGiB)+"\ntags = [\"too\"]")))
	planFails(t, workspace, facts.BootDisk, "shr")
	check()
	acctest.Must(t, workspace.Write(plain(target, "acc-shrink", disks(facts.SizeGiB+1))))
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// TestAccVM_destroyDespitePlanError covers a plan error that also blocks a destroy, because the CLI
// plans the configuration first. The error names the workaround.
func TestAccVM_destroyDespitePlanError(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	one := plain(target, "acc-destroyed", "")
	workspace, _ := applied(t, target, one)
	acctest.Must(t, workspace.Write(one+"resource \"proxmox_vm\" \"other\" {\n  name = \"acc-other\"\n  template = 999999\n  depends_on = [proxmox_vm.test]\n}\n"))
	workspace.RunAsPlugin() // The CLI then starts the provider, which sees its command.
	expectCommandFails(t, workspace, []string{"destroy", "-auto-approve"}, "999999", "terraform apply -refresh-only", "with -refresh=false")
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-refresh-only")
	acctest.MustRun(t, workspace, "destroy", "-auto-approve", "-refresh=false")
	acctest.Must(t, target.CheckGone("acc-destroyed")(nil))
}
