package together

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
)

func nodeBridges(names ...string) string {
	entries := ""
	for _, name := range names {
		entries += name + " = { bridge = {} }\n"
	}
	return block("node_network", "all", `node = "pve1"`, "interfaces = {\n"+entries+"}")
}

func vmOn(bridge string) string { return vm("network = { net0 = { bridge = " + bridge + " } }") }

// TestAccBridgeInUse runs the provider as the CLI's own process, which reads a saved plan instead of its notes.
func TestAccBridgeInUse(t *testing.T) {
	t.Parallel()
	for name, each := range map[string]struct {
		bridge    func(name string) string
		reference string
	}{
		"interface":    {func(name string) string { return singleBridge(name) }, "proxmox_network_interface.NAME.name"},
		"node network": {func(name string) string { return nodeBridges(name) }, `proxmox_node_network.all.interfaces["NAME"].name`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newEditor(t, "")
			e.workspace.RunAsPlugin()
			used := func(name string) string {
				return each.bridge(name) + vmOn(strings.ReplaceAll(each.reference, "NAME", name))
			}
			e.settle(false, used("vmbr7"))

			e.write(false, each.bridge("vmbr8"), vmOn(`"vmbr7"`))
			e.wantFailure([]string{"plan"}, "it is in use", "leaves guests on it")

			e.write(false, used("vmbr8"))
			acctest.MustRun(t, e.workspace, "plan", "-out=saved")
			acctest.MustRun(t, e.workspace, "apply", "saved")
			e.settle(false, used("vmbr9"))

			acctest.Must(t, e.target.Hand.CreateVM(t.Context(), "pve1", 110, byhand.Params{"name": "db", "net0": "virtio,bridge=vmbr9"}))
			e.wantFailure([]string{"destroy", "-auto-approve"}, "it is in use", "110 (db)")
			if len(e.guests()) != 1 {
				t.Error("the destroy has begun before it failed")
			}
			acctest.Must(t, e.target.Hand.Destroy(t.Context(), 110))
			acctest.MustRun(t, e.workspace, "destroy", "-auto-approve")
		})
	}
}

// TestAccDestroyWithLiteralNames has a guest that the CLI does not order with its objects.
func TestAccDestroyWithLiteralNames(t *testing.T) {
	t.Parallel()
	e := newEditor(t, "")
	e.workspace.RunAsPlugin()
	objects := nodeBridges("vmbr7") + block("storage", "sata", `name = "sata"`, `dir = { path = "/mnt/sata" }`) +
		block("usb_mapping", "stick", `name = "stick"`, `devices = [{ node = "pve1", id = "0627:0001" }]`)
	e.settle(false, objects)
	e.settle(false, objects, vm(`network = { net0 = { bridge = "vmbr7" } }`, `disks = { scsi1 = { storage = "sata", size_gib = 1 } }`, `usb = { usb0 = { mapping = "stick" } }`))
	acctest.MustRun(t, e.workspace, "destroy", "-auto-approve")
	if left := e.guests(); len(left) > 0 {
		t.Errorf("want no guest, got %v", left)
	}
}

// TestAccNarrowedStorage has users that refer to the storage also after they have left it, so the CLI changes the storage first.
func TestAccNarrowedStorage(t *testing.T) {
	t.Parallel()
	e := newEditor(t, "")
	e.workspace.RunAsPlugin()
	storage := func(content string) string {
		return block("storage", "sata", `name = "sata"`, `dir = { path = "/mnt/sata" }`, "content = "+content)
	}
	const on = `local.wide ? proxmox_storage.sata.name : "shared-nfs"`
	users := vm("disks = { scsi1 = { storage = "+on+", size_gib = 1 } }") +
		block("backup_job", "nightly", `id = "nightly"`, `schedule = "02:00"`, "storage = "+on, "guests = [proxmox_vm.user.vmid]")
	e.settle(true, storage(`["images", "backup"]`), users)

	for content, user := range map[string]string{`["images"]`: "backup job nightly", `["backup"]`: "removes images from its content"} {
		e.write(true, storage(content), users)
		e.wantFailure([]string{"plan"}, "Cannot change storage sata", user)
	}

	e.settle(false, storage(`["iso"]`), users)
}

func TestAccReplacedSeedUnderItsVM(t *testing.T) {
	t.Parallel()
	e, p := newEditor(t, ""), pairs()["seed"]
	e.settle(false, p.object, p.user)
	acctest.MustRun(t, e.workspace, "apply", "-auto-approve", "-replace=proxmox_seed_iso.NAME")
	acctest.EmptyPlan(t, e.workspace)
}

func singleBridge(name string, lines ...string) string {
	return block("network_interface", name, append(lines, `node = "pve1"`, fmt.Sprintf("name = %q", name), "bridge = {}")...)
}

// TestAccOneBridgeAcceptsAPendingChange lets the CLI choose the order of two bridges.
func TestAccOneBridgeAcceptsAPendingChange(t *testing.T) {
	t.Parallel()
	e := newEditor(t, "")
	e.workspace.RunAsPlugin()
	acctest.Must(t, e.target.Hand.Call(t.Context(), http.MethodPost, objecttest.NetworkPath, objecttest.PendingManualBridge.Params, nil))
	e.write(false, singleBridge("vmbr7"), singleBridge("vmbr8", "apply_waiting = true"))
	for range 10 {
		acctest.MustRun(t, e.workspace, "plan", "-parallelism=1", "-out=saved")
	}
	acctest.MustRun(t, e.workspace, "apply", "-parallelism=1", "saved")
	acctest.EmptyPlan(t, e.workspace)
}

func TestAccErrorNamesTheDirectoryOfNotes(t *testing.T) {
	t.Parallel()
	e, temporary := newEditor(t, ""), t.TempDir()
	e.workspace.Setenv("TMPDIR", temporary)
	e.workspace.Setenv("PLUGIN_UNIX_SOCKET_DIR", os.TempDir()) // Socket paths must be short.
	used := func(name string) string { return singleBridge(name) + vmOn("proxmox_network_interface."+name+".name") }
	e.settle(false, used("vmbr7"))
	directory := shareNotesIn(t, temporary)
	e.write(false, used("vmbr8"))
	e.wantFailure([]string{"apply", "-auto-approve"}, "it is in use", "others can write to it", "TMPDIR")
	acctest.Must(t, os.RemoveAll(directory))
	e.settle(false, used("vmbr8"))
}
