package manual_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/pvelab"
)

// ciGuests are the guests whose names the guide on CI shows. The apply waits for no address.
const ciGuests = `
variable "mib" { default = 1024 }
variable "keys" {
  type    = list(string)
  default = ["a", "b"]
}

resource "proxmox_vm" "web" {
  for_each   = { for i, key in var.keys : key => i }
  name       = "web-${substr(each.key, 0, 1)}"
  template   = 9000
  memory     = { mib = var.mib }
  reboot     = "auto"
  cloud_init = { interfaces = { net0 = { ipv4 = { address = "192.0.2.${10 + each.value}/24" } } } }
}
resource "proxmox_container" "cache" {
  hostname    = "cache"
  template    = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
  root_volume = { storage = "local-lvm", size_gib = 2 }
  network     = { net0 = { bridge = "vmbr0", ipv4 = { method = "dhcp" } } }
}
`

func applied(t *testing.T, target *acctest.Target, configuration string, args ...string) *cli.Workspace {
	t.Helper()

	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+configuration))
	acctest.MustRun(t, workspace, append([]string{"apply", "-auto-approve"}, args...)...)
	return workspace
}

// wantShown compares a script's lines with the guide's block that contains a text.
func wantShown(t *testing.T, got, text string) {
	t.Helper()

	if want := blockWith(t, ciGuide, "text", text); allocatedVMID.ReplaceAllString(got, "VMID") != allocatedVMID.ReplaceAllString(want, "VMID") {
		t.Errorf("the script prints\n%s\nbut the guide shows\n%s", got, want)
	}
}

func TestAccCheckPlan(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "the output is compared with the guide's")
	needJQ(t)
	workspace := applied(t, target, ciGuests)
	check := func(downtime, loss string, args ...string) scriptRun {
		return runScript(t, workspace, checkPlanScript, []string{"ALLOW_DOWNTIME=" + downtime, "ALLOW_DATA_LOSS=" + loss}, args...)
	}

	check("", "").want(t, 0, "no downtime")
	check("*", "*", "-var=mib=1").want(t, 1, "error: ", "The plan has failed")
	check("*", "proxmox_vm.web", "-destroy").want(t, 2, "NOT ALLOWED: data loss: proxmox_container.cache: plan to delete")

	change := []string{"-var=mib=2048", "-replace=proxmox_container.cache", "-out=tfplan"}
	refused := check(`proxmox_vm.web["a"]`, "", change...)
	refused.want(t, 2, "has to restart for the change of memory")
	wantShown(t, strings.Join(refused.findings(), "\n")+"\n", "NOT ALLOWED")
	check("proxmox_vm.web", "proxmox_container.cache", change...).want(t, 0)
	acctest.MustRun(t, workspace, "apply", "tfplan")
	check("", "", change[0]).want(t, 0, "no downtime")
}

func TestAccCheckPlanReadsTheSavedPlan(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	needJQ(t)
	workspace := applied(t, target, `
variable "power" { default = "running" }
variable "down" { default = false }
resource "proxmox_vm" "web" {
  name     = "web"
  template = 9000
  power    = var.power
  network  = { net0 = { link_down = var.down } }
}
`)
	runScript(t, workspace, checkPlanScript, nil, "-var=power=stopped").want(t, 2, "NOT ALLOWED: downtime: proxmox_vm.web: plan to set power to stopped")
	runScript(t, workspace, checkPlanScript, nil, "-var=down=true", "-out", "tfplan").want(t, 2, "NOT ALLOWED: downtime: proxmox_vm.web: plan to set link_down of net0")
	acctest.MustRun(t, workspace, "apply", "tfplan")
}

func TestAccCheckPlanWithDisksBackupsAndStorages(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "its storage would leave a directory on each node")
	needJQ(t)
	workspace := applied(t, target, `
variable "edit" { default = false }
variable "enabled" { default = true }
resource "proxmox_vm" "removed" {
  name     = "removed"
  template = 9000
  disks    = { scsi1 = var.edit ? null : { size_gib = 5 } }
}
resource "proxmox_vm" "moved" {
  name     = "moved"
  template = 9000
  disks    = { (var.edit ? "virtio1" : "scsi1") = { size_gib = var.edit ? 6 : 5, storage = proxmox_storage.files.name } }
}
resource "proxmox_volume" "data" {
  name     = "data"
  storage  = "local-lvm"
  size_gib = 10
}
resource "proxmox_vm" "shared" {
  name     = "shared"
  template = 9000
  disks    = { scsi1 = var.edit ? null : { volume = proxmox_volume.data.volume_id } }
}
resource "proxmox_backup_job" "nightly" {
  id        = "nightly"
  schedule  = "02:00"
  storage   = "local"
  guests    = [proxmox_vm.shared.vmid]
  mode      = var.edit ? "stop" : "snapshot"
  retention = { keep_last = var.edit ? 1 : 30 }
}
resource "proxmox_storage" "files" {
  name      = "files"
  dir       = { path = "/srv/files" }
  content   = ["images", "backup"]
  enabled   = var.enabled
  retention = { keep_last = var.edit ? 1 : 30 }
}`)
	runScript(t, workspace, checkPlanScript, nil, "-var=enabled=false").want(t, 2, "NOT ALLOWED: downtime: proxmox_storage.files: Guests lose access")
	runScript(t, workspace, checkPlanScript, nil, "-var=edit=true", "-out=tfplan").want(t, 2,
		"downtime: proxmox_vm.removed", "downtime: proxmox_vm.moved", "downtime: proxmox_vm.shared", `"shared" has a disk unplugged by this apply`,
		"downtime: proxmox_backup_job.nightly", "data loss: proxmox_backup_job.nightly", "data loss: proxmox_storage.files")
	acctest.MustRun(t, workspace, "apply", "tfplan")
	runScript(t, workspace, checkPlanScript, nil, "-var=edit=true").want(t, 0, "no downtime")
}

func TestAccCheckPlanWithOddKeys(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	acctest.NeedContainerTemplate(t)
	needJQ(t)
	const keys, odd = `-var=keys=["a", "a\"].x\n* $(date)"]`, `proxmox_vm.web["a\"].x\n* $(date)"]`
	workspace := applied(t, target, ciGuests, keys)

	runScript(t, workspace, checkPlanScript, []string{`ALLOW_DOWNTIME=proxmox_vm.web["a"]`}, keys, "-var=mib=2048").want(t, 2, "NOT ALLOWED: downtime: "+odd)
	runScript(t, workspace, checkPlanScript, []string{`ALLOW_DOWNTIME=proxmox_vm.web["a"]` + "\n" + odd}, keys, "-var=mib=2048").want(t, 0)
}

// TestAccCheckPlanWithTheSameGuestInTwoClusters has two equal warnings, of which Terraform prints one.
func TestAccCheckPlanWithTheSameGuestInTwoClusters(t *testing.T) {
	t.Parallel()
	first, second := acctest.OnlyLab(t, "it needs two clusters"), acctest.OnlyLab(t, "it needs two clusters")
	needJQ(t)
	second.First, second.Last = first.First, first.Last
	required, _, _ := strings.Cut(first.Provider(), "provider \"proxmox\"")
	workspace, module := first.Workspace(t), `
module %q {
  source    = "./site"
  providers = { proxmox = %s }
  mib       = var.mib
}`
	acctest.Must(t, workspace.Write(first.Provider()+strings.TrimPrefix(second.Provider(`alias = "b"`), required)+
		`variable "mib" { default = 1024 }`+fmt.Sprintf(module+module, "a", "proxmox", "b", "proxmox.b")))
	acctest.Must(t, os.Mkdir(filepath.Join(workspace.Dir(), "site"), 0o700))
	write(t, workspace.Dir(), "site/main.tf", []byte(required+`
variable "mib" {}
resource "proxmox_vm" "web" {
  name     = "web"
  template = 9000
  memory   = { mib = var.mib }
  reboot   = "auto"
}`))
	workspace.RunAsPlugin() // The CLI then starts a provider for each block.
	acctest.MustRun(t, workspace, "get")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")

	runScript(t, workspace, checkPlanScript, nil, "-var=mib=2048").want(t, 2, "downtime: module.a.proxmox_vm.web", "downtime: module.b.proxmox_vm.web")
}

func TestAccCheckPlanWithActions(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	needJQ(t)
	acctest.NeedActions(t, target.Workspace(t))
	const invoke = "-invoke=action.proxmox_backup.db"
	workspace := applied(t, target, `
resource "proxmox_vm" "db" {
  name     = "db"
  template = 9000
}
action "proxmox_backup" "db" {
  config {
    vmid    = proxmox_vm.db.vmid
    storage = "local"
    keep    = { last = 1 }
  }
}`)
	target.DeleteNewBackups(t, target.One(t, "db").VMID)
	runScript(t, workspace, checkPlanScript, nil, invoke).want(t, 2, "NOT ALLOWED: downtime: action.proxmox_backup.db: plan to invoke")
	acctest.MustRun(t, workspace, "apply", "-auto-approve", invoke)
	runScript(t, workspace, checkPlanScript, []string{"ALLOW_DOWNTIME=*"}, invoke).want(t, 2, "NOT ALLOWED: data loss: ", "The backup prunes older backups")
	runScript(t, workspace, checkPlanScript, []string{"ALLOW_DATA_LOSS=action.proxmox_backup.db"}, invoke).want(t, 0)
}

func TestAccDriftReport(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "it takes a node down", pvelab.Options{Nodes: []string{"pve1", "pve2", "pve3"}})
	needJQ(t)
	workspace := applied(t, target, ciGuests+`
resource "proxmox_vm" "far" {
  name     = "far"
  node     = "pve2"
  template = 9000
}
resource "proxmox_firewall" "far" {
  scope   = { vm = proxmox_vm.far.vmid }
  options = { policy_in = "DROP" }
}`)
	report := func(env ...string) scriptRun { return runScript(t, workspace, driftScript, env) }
	stored := content(t, filepath.Join(workspace.Dir(), "terraform.tfstate"))

	acctest.Eventually(t, "a guest reports its addresses", func() bool {
		changes, _, err := workspace.Plan(t.Context(), "-refresh-only")
		acctest.Must(t, err)
		return changes
	})
	if quiet := report(); quiet != (scriptRun{}) {
		t.Errorf("nothing has changed, but the script exits with %d, and prints:\n%s", quiet.status, quiet.output)
	}

	target.PowerByHand(t, "web-b", "stop")
	report("IGNORE=proxmox_vm.node proxmox_vm.status").want(t, 0)
	target.ConfigureByHand(t, "web-a", byhand.Params{"memory": 4096})
	cache := acctest.Resource(t, workspace, "proxmox_container.cache").Values["vmid"].(float64)
	acctest.Must(t, target.Hand.Destroy(t.Context(), int(cache)))
	loud := report()
	loud.want(t, 2)
	wantShown(t, loud.output, "no longer exists")
	if !slices.Equal(stored, content(t, filepath.Join(workspace.Dir(), "terraform.tfstate"))) {
		t.Error("the report has written the state")
	}

	acctest.MustRun(t, workspace, "apply", "-refresh-only", "-auto-approve")
	report().want(t, 0)
	runScript(t, workspace, driftScript, nil, "-var=undeclared=1").want(t, 1, "undeclared", "The refresh has failed")
	acctest.Must(t, target.Lab.Faults().NodeOffline("pve2"))
	report().want(t, 1, "The report is incomplete", "pve2")
}

func TestAccDriftReportAfterAReboot(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	acctest.NeedContainerTemplate(t)
	target.NeedSmallSCSIDisk(t)
	needJQ(t)
	workspace := applied(t, target, `
variable "mib" { default = 512 }
locals { old = var.mib == 512 }
resource "proxmox_vm" "web" {
  name       = "web"
  template   = 9000
  memory     = { mib = var.mib }
  cloud_init = { user = local.old ? "old" : "new" }
  disks = {
    sata1 = local.old ? { size_gib = 1 } : null
    sata2 = local.old ? { size_gib = 2, on_removal = "destroy" } : null
    sata3 = local.old ? null : { size_gib = 3 }
    scsi0 = { ssd = !local.old }
  }
}
resource "proxmox_container" "cache" {
  hostname     = "cache"
  template     = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
  root_volume  = { storage = "local-lvm", size_gib = 2 }
  mount_points = { mp0 = local.old ? { storage = "local-lvm", size_gib = 1, path = "/data" } : null }
}
resource "proxmox_vm" "db" {
  name     = "db"
  template = 9000
  power    = "running"
}`)
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-var=mib=768")
	target.PowerByHand(t, "web", "reboot")
	cache := acctest.Resource(t, workspace, "proxmox_container.cache").Values["vmid"].(float64)
	acctest.Must(t, target.Hand.Task(t.Context(), http.MethodPost, fmt.Sprintf("/nodes/%s/lxc/%.0f/status/reboot", target.Node, cache), nil))
	runScript(t, workspace, driftScript, nil, "-var=mib=768").want(t, 0)

	target.ConfigureByHand(t, "web", byhand.Params{"cores": 3, "scsi5": target.Translate("local-lvm:1")})
	target.PowerByHand(t, "db", "stop")
	runScript(t, workspace, driftScript, nil, "-var=mib=768").want(t, 2, "proxmox_vm.web: changed: devices, reboot_required", "proxmox_vm.db: changed: status")
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-var=mib=1024")
	runScript(t, workspace, driftScript, nil, "-var=mib=1024").want(t, 0)
}

// TestAccConditionals plans each line that the guide on settings shows as working or failing.
func TestAccConditionals(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	plan := func(line string) (string, error) {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_vm" "app" {
  for_each = { with = true, without = false }
  name     = each.key
  template = 9000
  %s
}`, strings.ReplaceAll(line, "var.data", "each.value"))))
		return workspace.Run(t.Context(), "plan", "-no-color")
	}
	for line := range strings.Lines(blockWith(t, settingsGuide, "hcl", ": null") + blockWith(t, settingsGuide, "hcl", "merge(")) {
		if output, err := plan(line); err != nil || !strings.Contains(output, "2 to add") {
			t.Errorf("%s%v\n%s", line, err, output)
		}
	}
	quoted := slices.Collect(strings.Lines(blockWith(t, settingsGuide, "text", "are required")))
	for i, line := range slices.Collect(strings.Lines(blockWith(t, settingsGuide, "hcl", `{ user = "ops" } : {}`))) {
		output, _ := plan(line)
		acctest.OutputContains(t, output, strings.Split(strings.TrimSpace(quoted[i]), " … ")...)
	}
}
