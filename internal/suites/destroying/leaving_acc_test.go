package destroying

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// The CLI deletes the old pool before it updates the guests that were in it.
func TestAccGuestsLeaveAPoolThatTheSameApplyDeletes(t *testing.T) {
	t.Parallel()

	acctest.NeedContainerTemplate(t)
	target, unmanaged := acctest.New(t).Narrowed()
	workspace := target.Workspace(t)
	inPool := func(name string) string {
		return target.Provider() + strings.NewReplacer("POOL", target.Own("acc-"+name), "VMID", strconv.Itoa(target.First)).Replace(`
resource "proxmox_pool" "POOL" { name = "POOL" }
resource "proxmox_vm" "web" {
  name     = "web"
  vmid     = VMID
  template = 9000
  power    = "stopped"
  pool     = proxmox_pool.POOL.name
}
resource "proxmox_container" "db" {
  hostname    = "db"
  template    = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
  root_volume = { storage = "local-zfs" }
  power       = "stopped"
  pool        = proxmox_pool.POOL.name
  depends_on  = [proxmox_vm.web]
}
output "uid" { value = proxmox_vm.web.uid }
`)
	}
	for _, name := range []string{"first", "second"} {
		acctest.Must(t, workspace.Write(inPool(name)))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		acctest.EmptyPlan(t, workspace)
	}

	acctest.Must(t, workspace.Write(inPool("third")))
	target.Proxy.Inject(proxy.Fault{Method: http.MethodPut, Path: "/pools.*", Skip: 1, Status: http.StatusInternalServerError, Text: "the file is damaged"})
	if output, err := workspace.Run(t.Context(), "apply", "-auto-approve"); err == nil || !strings.Contains(output, "damaged") {
		t.Errorf("the apply does not say why the second guest stays in the pool: %s", output)
	}
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, workspace)

	acctest.Must(t, workspace.Write(inPool("fourth")))
	acctest.MustRun(t, workspace, "plan", "-out=saved")
	config, err := target.Hand.Config(t.Context(), target.First)
	acctest.Must(t, err)
	ours, _, _ := strings.Cut(acctest.MustRun(t, workspace, "output", "-raw", "uid"), "\n")
	acctest.Must(t, target.Hand.Configure(t.Context(), target.First, byhand.Params{"description": strings.ReplaceAll(config["description"], ours, records.NewUID())}))
	third := target.Own("acc-third")
	staysFor := func(cause string, apply ...string) {
		output, err := workspace.Run(t.Context(), apply...)
		if pool, _ := target.Hand.Pool(t.Context(), target.First); err == nil || pool != third {
			t.Errorf("the VM is in the pool %q, although %s: %s", pool, cause, output)
		}
	}
	staysFor("it is another state's since the plan", "apply", "saved")

	acctest.Must(t, target.Hand.Configure(t.Context(), target.First, byhand.Params{"description": config["description"]}))
	acctest.Must(t, target.Hand.CreateVM(t.Context(), target.Node, unmanaged, byhand.Params{"pool": third}))
	staysFor("an unmanaged VM keeps the old one", "apply", "-auto-approve")
}

// This follows "Give a disk to another VM" in the guide on a VM's settings.
func TestAccDiskGoesToAnotherVM(t *testing.T) {
	t.Parallel()

	target := acctest.New(t)
	workspace := target.Workspace(t)
	const disk, copied = `disks = { scsi1 = { size_gib = 1, storage = "local-zfs", on_removal = "destroy" } }`,
		`disks = { scsi1 = { import_from = "VOLUME", storage = "local-zfs" } }`
	volume := ""
	for _, step := range [][3]string{{"running", disk, ""}, {"stopped", disk, copied}, {"running", "", copied}} {
		taken := strings.ReplaceAll(step[2], "VOLUME", volume)
		acctest.Must(t, workspace.Write(target.Provider()+strings.NewReplacer("POWER", step[0], "GIVEN", step[1], "TAKEN", taken, "VMID", strconv.Itoa(target.First)).Replace(`
resource "proxmox_vm" "from" {
  name     = "from"
  vmid     = VMID
  template = 9000
  storage  = "local-lvm"
  power    = "POWER"
  GIVEN
}
resource "proxmox_vm" "to" {
  name       = "to"
  template   = 9000
  depends_on = [proxmox_vm.from]
  TAKEN
}
`)))
		if output := acctest.MustRun(t, workspace, "apply", "-auto-approve"); strings.Contains(output, "interrupts the running VM") {
			t.Errorf("the plan warns of a VM that it stops first: %s", output)
		}
		acctest.EmptyPlan(t, workspace)
		if volume == "" {
			config, err := target.Hand.Config(t.Context(), target.First)
			acctest.Must(t, err)
			volume, _, _ = strings.Cut(config["scsi1"], ",")
		}
	}
}
