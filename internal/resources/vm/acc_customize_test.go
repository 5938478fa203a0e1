package vm_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// TestAccTemplate_customize fails a customization, kills the next one while its VM boots, and then
// finishes it and a clone in one apply.
func TestAccTemplate_customize(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	storage := target.SeedStorage(t)
	target.NeedCloudInit(t)
	config := func(command string) string {
		return golden(t, target, "acc-customized", fmt.Sprintf(`
  customize = { storage = %q, user_data = "#cloud-config\nruncmd: [%s]\n" }
  lifecycle { create_before_destroy = true }`, storage, command)) + `
resource "proxmox_vm" "test" {
  name     = "acc-cloned"
  template = proxmox_template.test.vmid
  wait_for = "agent"
}
`
	}
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(config("exit 1")))
	output, err := workspace.Apply(t.Context())
	if err == nil || len(target.Named(t, "acc-cloned")) > 0 {
		t.Fatalf("a failed customization was cloned:\n%s", output)
	}
	wantInOutput(t, output, "exited with an error", "open Console")

	acctest.Must(t, workspace.Write(config("touch /etc/customized")))
	if !killedAt(t, target, workspace, proxy.Fault{Method: http.MethodPost, Path: ".*/status/start"}, applyArgs...) {
		t.Fatal("the VM was not started")
	}
	owners := seedOwners(t, target, "acc-customized")
	acctest.MustRun(t, workspace, applyArgs...)
	wantNoBuildSeeds(t, target, workspace, owners)
	if target.One(t, "acc-customized").VMID != vmidOf(acctest.Resource(t, workspace, templateAddress)) {
		t.Error("the state has a different template than PVE")
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, destroyArgs...)
	checkNoOrphanedVolumes(t, target)
}

// TestAccTemplate_correctedAfterInterrupt interrupts a build, as someone does who sees a mistake, and
// corrects its user data.
func TestAccTemplate_correctedAfterInterrupt(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	storage, workspace := target.SeedStorage(t), target.Workspace(t)
	target.NeedCloudInit(t)
	write := func(file string) {
		acctest.Must(t, workspace.Write(golden(t, target, "acc-corrected", fmt.Sprintf(`
  customize = { storage = %q, user_data = "#cloud-config\nruncmd: [touch /etc/%s]\n" }
  lifecycle { create_before_destroy = true }`, storage, file))))
	}
	write("wrong")
	if _, stopped := target.StopAt(t, workspace, proxy.Fault{Path: proxy.Polls("qmstart")}, (*cli.Process).Interrupt, applyArgs...); !stopped {
		t.Fatal("the VM was not started")
	}
	target.Settle(t)
	interrupted, owners := target.One(t, "acc-corrected").VMID, seedOwners(t, target, "acc-corrected")

	write("right")
	acctest.MustRun(t, workspace, applyArgs...)
	wantNoBuildSeeds(t, target, workspace, owners)
	if built := target.One(t, "acc-corrected").VMID; built == interrupted {
		t.Errorf("VM %d is left", interrupted)
	}
	acctest.MustRun(t, workspace, destroyArgs...)
}

// seedOwners returns what the seeds of the VMs with a name are named after.
func seedOwners(t *testing.T, target *acctest.Target, name string) (owners []string) {
	t.Helper()
	for _, guest := range target.Named(t, name) {
		config, err := target.Hand.Config(t.Context(), guest.VMID)
		acctest.Must(t, err)
		_, uid, isMarked := strings.Cut(config["description"], "terraform-proxmox-uid=")
		if !isMarked {
			t.Fatalf("VM %d has no marker: %v", guest.VMID, config)
		}
		owners = append(owners, records.SeedOwner(uid))
	}
	return owners
}

// wantNoBuildSeeds checks that no seed of the template, or of an earlier build, is left. On a real
// node, other tests have seeds on the same storage.
func wantNoBuildSeeds(t *testing.T, target *acctest.Target, workspace *cli.Workspace, earlier []string) {
	t.Helper()
	uid := fmt.Sprint(acctest.Resource(t, workspace, templateAddress).Values["uid"])
	for _, owner := range append(earlier, records.SeedOwner(uid), anySeed) {
		wantSeeds(t, target, target.SeedStorage(t), owner)
	}
}
