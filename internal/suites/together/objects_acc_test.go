package together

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

func TestMain(m *testing.M) { acctest.Main(m) }

// pair is an object, which is called NAME, and its user. With local.wide, the object offers more, and the user takes that.
type pair struct {
	version, object, user string
	// isKeptForUser is set if the object cannot be deleted before its user has left it.
	isKeptForUser bool
}

func block(kind, name string, lines ...string) string {
	return fmt.Sprintf("resource \"proxmox_%s\" %q {\n%s\n}\n", kind, name, strings.Join(lines, "\n"))
}

const osTemplate = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"

func vm(lines ...string) string {
	return block("vm", "user", append(lines, `name = "user"`, `reboot = "auto"`, `template = 9000`, `storage = "shared-nfs"`)...)
}

func container(lines ...string) string {
	return block("container", "user", append(lines, `hostname = "user"`, `reboot = "auto"`, `template = "`+osTemplate+`"`)...)
}

func named(kind string, lines ...string) string {
	return block(kind, "NAME", append(lines, `name = "NAME"`)...)
}

func pairs() map[string]pair {
	const (
		moves     = "node = local.node"
		stopped   = `power = "stopped"` // A running VM cannot migrate with a mapped device.
		directory = `dir = { path = "/mnt/NAME" }`
	)
	disks := named("storage", directory, `content = ["images", "rootdir"]`, "nodes = local.nodes")
	group := named("ha_group", "nodes = { (local.node) = 1 }", "restricted = true")
	return map[string]pair{
		"storage of a VM":        {object: disks, user: vm(moves, "disks = { scsi1 = { storage = proxmox_storage.NAME.name, size_gib = 1 } }"), isKeptForUser: true},
		"storage of a container": {object: disks, user: container(moves, "root_volume = { storage = proxmox_storage.NAME.name, size_gib = 2 }"), isKeptForUser: true},
		"storage of an image": {
			object: named("storage", directory, `content = local.wide ? ["iso", "import"] : ["iso"]`),
			user: block("image", "user", `for_each = toset(local.wide ? ["iso", "import"] : ["iso"])`, "storage = proxmox_storage.NAME.name",
				"content = each.key", `source_file = "${local.files}/${each.key == "iso" ? "disc.iso" : "disk.raw"}"`),
		},
		"storage of a seed": {
			object: named("storage", directory, `content = ["iso"]`, "nodes = local.nodes"),
			user:   vm(moves, `seed = { storage = proxmox_storage.NAME.name, user_data = "#cloud-config\n" }`), isKeptForUser: true,
		},
		"pool": {object: named("pool"), user: vm("pool = proxmox_pool.NAME.name"), isKeptForUser: true},
		"bridge": {
			object: block("network_interface", "NAME", "for_each = toset(local.nodes)", "node = each.key", `name = "vmbrNAME"`, "bridge = {}"),
			user:   vm(moves, "network = { net0 = { bridge = proxmox_network_interface.NAME[local.node].name } }"),
		},
		"VNet": {
			object: named("sdn_zone", "simple = {}", "nodes = local.nodes") + named("sdn_vnet", "zone = proxmox_sdn_zone.NAME.name"),
			user: block("sdn_apply", "all", "triggers = [proxmox_sdn_zone.NAME, proxmox_sdn_vnet.NAME]") +
				vm(moves, "network = { net0 = { bridge = proxmox_sdn_vnet.NAME.name } }", "depends_on = [proxmox_sdn_apply.all]"),
		},
		"USB mapping": {
			object: named("usb_mapping", `devices = [for node in local.nodes : { node = node, id = "0627:0001" }]`),
			user:   vm(moves, stopped, "usb = { usb0 = { mapping = proxmox_usb_mapping.NAME.name } }"),
		},
		"PCI mapping": {
			object: named("pci_mapping", `devices = [for node in local.nodes : { node = node, path = "0000:0a:00.0", id = "10de:2204" }]`),
			user:   vm(moves, stopped, "pci = { hostpci0 = { mapping = proxmox_pci_mapping.NAME.name } }"),
		},
		"directory mapping": {
			object: named("directory_mapping", `directories = [for node in local.nodes : { node = node, path = "/srv" }]`),
			user:   vm(moves, stopped, "virtiofs = { virtiofs0 = { mapping = proxmox_directory_mapping.NAME.name } }"),
		},
		"CPU model": {
			object: named("cpu_model", `reported_model = "EPYC"`), isKeptForUser: true,
			user: vm(`cpu = { type = proxmox_cpu_model.NAME.cpu_type, flags = ["+aes"] }`),
		},
		"HA group of a VM": {version: "8.4", object: group, user: vm(moves, "ha = { group = proxmox_ha_group.NAME.name }"), isKeptForUser: true},
		"HA group of a container": {
			version: "8.4", object: group, isKeptForUser: true,
			user: container(moves, `root_volume = { storage = "shared-nfs", size_gib = 2 }`, "ha = { group = proxmox_ha_group.NAME.name }"),
		},
		"ISO image": {
			object: block("image", "NAME", `storage = "local"`, `content = "iso"`, `file_name = "NAME.iso"`, `source_file = "${local.files}/disc.iso"`),
			user:   vm("cdrom = { ide0 = { volume_id = proxmox_image.NAME.volume_id } }"), isKeptForUser: true,
		},
		"seed": {
			object: block("seed_iso", "NAME", `storage = "local"`, `user_data = "#cloud-config\n"`),
			user:   vm("cdrom = { ide0 = { volume_id = proxmox_seed_iso.NAME.volume_id } }"),
		},
	}
}

// editor edits and applies one configuration.
type editor struct {
	*testing.T
	target    *acctest.Target
	workspace *cli.Workspace
	files     string
	// status is what each guest must have after an apply.
	status string
}

func newEditor(t *testing.T, version string) *editor {
	t.Helper()
	target := acctest.OnlyLab(t, "It changes storages, networks and devices of two nodes.", pvelab.Options{Version: version})
	e := &editor{T: t, target: target, workspace: target.Workspace(t), files: t.TempDir(), status: "running"}
	for _, name := range []string{"disc.iso", "disk.raw"} {
		acctest.Must(t, os.WriteFile(filepath.Join(e.files, name), make([]byte, 1<<20), 0o600))
	}
	return e
}

func (e *editor) write(isWide bool, blocks ...string) {
	e.Helper()
	acctest.Must(e.T, e.workspace.Write(e.target.Provider()+fmt.Sprintf(`locals {
  wide  = %t
  node  = local.wide ? "pve2" : "pve1"
  nodes = distinct(["pve1", local.node])
  files = %q
}
`, isWide, e.files)+strings.Join(blocks, "")))
}

// settle applies a configuration, after which the plan must be empty. It returns the apply's output.
func (e *editor) settle(isWide bool, blocks ...string) string {
	e.Helper()
	e.write(isWide, blocks...)
	output := acctest.MustRun(e.T, e.workspace, "apply", "-auto-approve")
	e.wantNoGuestDown()
	acctest.EmptyPlan(e.T, e.workspace)
	return output
}

// guests returns the test's VMs and containers.
func (e *editor) guests() []byhand.Guest {
	e.Helper()
	all, err := e.target.Hand.LiveGuests(e.Context())
	acctest.Must(e.T, err)
	return slices.DeleteFunc(all, func(guest byhand.Guest) bool { return !e.target.InRange(guest.VMID) })
}

func (e *editor) wantNoGuestDown() {
	e.Helper()
	for _, guest := range e.guests() {
		if status := statusOf(e.T, e.target.Hand, guest); status != e.status {
			e.Errorf("guest %d is %s, want %s", guest.VMID, status, e.status)
		}
	}
}

func (e *editor) wantFailure(command []string, words ...string) {
	e.Helper()
	output, err := e.workspace.Run(e.Context(), command...)
	if err == nil {
		e.Fatalf("%v succeeds:\n%s", command, output)
	}
	_, failure, _ := strings.Cut(output, "Error:")
	acctest.OutputContains(e.T, failure, words...)
	e.wantNoGuestDown()
}

// TestAccObjectAndUser adds both, widens the object and uses that, switches to a new object, and removes both.
func TestAccObjectAndUser(t *testing.T) {
	t.Parallel()
	for name, p := range pairs() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newEditor(t, p.version)
			if strings.Contains(p.user, "stopped") {
				e.status = "stopped"
			}
			old, successor := strings.NewReplacer("NAME", "old").Replace, strings.NewReplacer("NAME", "new").Replace
			e.settle(false, old(p.object+p.user))
			if strings.Contains(p.user, "local.") {
				e.settle(true, old(p.object+p.user))
			}

			if p.isKeptForUser {
				e.write(true, successor(p.object+p.user))
				acctest.MustRun(t, e.workspace, "plan", "-out=saved")
				e.wantFailure([]string{"apply", "saved"}, "two applies")
				e.settle(true, old(p.object), successor(p.object+p.user))
			}
			e.settle(true, successor(p.object+p.user))

			if output := e.settle(true); strings.Contains(acctest.Unwrap(output), "two applies") && p.isKeptForUser || len(e.guests()) > 0 {
				t.Errorf("want both removed, without a warning of each other:\n%s", output)
			}
		})
	}
}

// TestAccGuestAndHARule follows both ways out of the refusal. A rule refers to its guest, and so is planned too late.
func TestAccGuestAndHARule(t *testing.T) {
	t.Parallel()
	e := newEditor(t, "")
	rule := block("ha_rule", "db", `name = "db"`, "guests = [proxmox_vm.user.vmid]", "nodes = { (local.node) = 1 }", "strict = true")
	awaitHA := func(node string) {
		acctest.Eventually(t, "HA has migrated the VM", func() bool {
			found := e.target.Named(t, "user") // The nodes are listed in turn, so a migrating VM can be on both or on neither.
			return len(found) == 1 && found[0].Node == node
		})
	}
	e.settle(false, rule, vm("ha = {}", "node = local.node"))
	e.write(true, rule, vm("ha = {}", "node = local.node"))
	e.wantFailure([]string{"plan"}, "first apply the new nodes of the HA rule db", "both nodes in allowed_nodes")

	e.workspace.RunAsPlugin() // Only a provider that the CLI starts knows which plan and apply belong together.
	e.write(true, rule, vm("ha = {}", `node = "pve1"`))
	if output := acctest.MustRun(t, e.workspace, "apply", "-auto-approve"); strings.Count(acctest.Unwrap(output), "HA has no other node") != 1 {
		t.Errorf("want one warning of the rule's single node:\n%s", output)
	}
	awaitHA("pve2")
	e.settle(true, rule, vm("ha = {}", "node = local.node"))

	e.write(false, rule, vm("ha = {}", "node = local.node", `allowed_nodes = ["pve1", "pve2"]`))
	acctest.MustRun(t, e.workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, e.workspace)
	awaitHA("pve1") // Until then, the VM may leave its node before its status is read.
	e.wantNoGuestDown()
	acctest.EmptyPlan(t, e.workspace)
}

// TestAccObjectThatIsChangedLater checks that a user sees neither what a later resource adds nor what it takes away.
func TestAccObjectThatIsChangedLater(t *testing.T) {
	t.Parallel()
	e := newEditor(t, "")
	storage := func(lines ...string) string {
		return block("storage", "sata", append(lines, `name = "sata"`, `dir = { path = "/mnt/sata" }`)...)
	}
	on := func(storage string) string {
		return container("root_volume = { size_gib = 2, storage = " + storage + " }")
	}
	const later = "depends_on = [proxmox_container.user]"
	e.settle(false, storage("enabled = false"))
	e.write(false, storage(later), on(`"sata"`))
	e.wantFailure([]string{"plan"}, "is not enabled", "refer to its resource")
	e.settle(false, storage(), on("proxmox_storage.sata.name"))
	e.settle(false, storage("enabled = false", later), on(`"local-lvm"`))
}

func TestAccConvertedVMIsKeptByARemovedBlock(t *testing.T) {
	t.Parallel()
	e := newEditor(t, "")
	e.status = "stopped"
	e.settle(false, vm(`power = "stopped"`))
	acctest.Must(t, e.target.Hand.Task(t.Context(), http.MethodPost, e.target.One(t, "user").Path()+"/template", nil))
	acctest.OutputContains(t, acctest.MustRun(t, e.workspace, "plan"), "removed block that has destroy = false")
	e.settle(false, "removed {\nfrom = proxmox_vm.user\nlifecycle { destroy = false }\n}\n")
	if left := e.guests(); len(left) != 1 {
		t.Errorf("want the template, got %v", left)
	}
}

// TestAccReplacedStorageReturnsToItsPool follows both remedies of the warning.
func TestAccReplacedStorageReturnsToItsPool(t *testing.T) {
	t.Parallel()
	e := newEditor(t, "")
	pooled := func(path string, lines ...string) string {
		return block("pool", "team", `name = "team"`) +
			block("storage", "sata", `name = "sata"`, fmt.Sprintf("dir = { path = %q }", path)) +
			block("pool_storage", "sata", append(lines, "pool = proxmox_pool.team.name", "storage = proxmox_storage.sata.name")...)
	}
	e.settle(false, pooled("/mnt/first"))

	e.write(false, pooled("/mnt/second"))
	acctest.OutputContains(t, acctest.MustRun(t, e.workspace, "apply", "-auto-approve"), "leaves its pools", "in the next apply", "replace_triggered_by")
	acctest.OutputContains(t, e.settle(false, pooled("/mnt/second")), "proxmox_pool_storage.sata will be created")

	e.settle(false, pooled("/mnt/third", "lifecycle { replace_triggered_by = [proxmox_storage.sata] }"))
}
