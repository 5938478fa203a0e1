package convert_test

import (
	"strings"
	"testing"
)

const (
	storedHolder = `@vm.data {"id": "410", "started": false, "disk": [` +
		`{"interface": "scsi0", "datastore_id": "nas", "path_in_datastore": "410/vm-410-disk-0.raw", "file_format": "raw"}, ` +
		`{"interface": "scsi1", "datastore_id": "local-lvm", "path_in_datastore": "vm-410-disk-0"}]}`
	storedBorrower = `@vm.db {"id": "520", "disk": [{"interface": "scsi0", "path_in_datastore": "vm-520-disk-0"}, ` +
		`{"interface": "scsi1", "path_in_datastore": "vm-410-disk-0"}]}`
	holderDisks = `disk {; interface = "scsi0"; datastore_id = "nas"; file_format = "qcow2"; }; disk {; interface = "scsi1"; size = 4; }`
)

func convertHolder(t *testing.T, holder, borrower, stored string) outcome {
	t.Helper()
	text := requiring("bpg/proxmox") + block("@vm", "data", `node_name = "pve1"; started = false; `+holder) + block("@vm", "db", `name = "db"; `+borrower)
	return run(t, tree{"main.tf": text}, options(stateOf("bpg/proxmox", stored, storedBorrower)))
}

func TestHolderBecomesVolumes(t *testing.T) {
	t.Parallel()
	got := convertHolder(t, `name = "store"; protection = true; `+holderDisks,
		`disk {; interface = "scsi1"; path_in_datastore = @vm.data.disk[1].path_in_datastore; size = @vm.data.disk[1].size; }`,
		strings.Replace(storedHolder, `"started"`, `"protection": true, "started"`, 1))
	expect(t, got.files["main.tf"],
		`resource "proxmox_volume" "data_scsi0" { name = "store-scsi0" node = "pve1" storage = "nas" size_gib = 8 lifecycle { prevent_destroy = true } }`,
		`resource "proxmox_volume" "data_scsi1" { name = "store-scsi1" node = "pve1" size_gib = 4 storage = "local-lvm" lifecycle { prevent_destroy = true } }`,
		`scsi1 = { volume = proxmox_volume.data_scsi1.volume_id,`, `!resource "proxmox_vm" "data"`)
	expect(t, got.files["pveconvert.tf"], bpgText("removed { from = @vm.data lifecycle { destroy = false } }"),
		storedImport("proxmox_volume.data_scsi0", "adopt:nas:410/vm-410-disk-0.raw"), storedImport("proxmox_volume.data_scsi1", "adopt:local-lvm:vm-410-disk-0"))
	expect(t, got.files["providers.tf"], "first = 400, last = 599 }")
	expect(t, got.report, "!to do", "they are backed up only with the VM that uses them", "the disk is raw although qcow2 is configured")
}

func TestFormsOfABorrowedDisk(t *testing.T) {
	t.Parallel()
	for borrower, want := range map[string]string{
		`disk {; interface = "scsi1"; path_in_datastore = "vm-410-disk-0"; }`: `scsi1 = { volume = "local-lvm:vm-410-disk-0",`,
		`dynamic "disk" {; for_each = @vm.data.disk; content {; interface = "scsi${disk.key + 1}"; datastore_id = disk.value.datastore_id; ` +
			`path_in_datastore = disk.value.path_in_datastore; size = disk.value.size; }; }`: `{ volume = "${disk.datastore_id}:${disk.path_in_datastore}",`,
		`for_each = @vm.data; disk {; interface = "scsi1"; path_in_datastore = each.value.disk[1].path_in_datastore; }`: `volume = proxmox_volume.data_scsi1[each.key].volume_id,`,
		`dynamic "disk" {; for_each = [{ path = null }, { path = "vm-410-disk-0" }]; content {; interface = "scsi${disk.key}"; ` +
			`path_in_datastore = disk.value.path; }; }`: `size_gib = disk.path == null ? 8 : null`,
	} {
		holder := holderDisks
		if strings.HasPrefix(borrower, "for_each") {
			holder += `; for_each = toset(["a"]); name = each.key`
		}
		got := convertHolder(t, holder, borrower, storedHolder)
		expect(t, got.files["main.tf"]+got.report, want, "!to do")
	}
}

func TestHolderThatIsNotConverted(t *testing.T) {
	t.Parallel()
	const borrower = `disk {; interface = "scsi1"; path_in_datastore = "vm-410-disk-0"; }`
	for _, holder := range []string{
		`dynamic "disk" {; for_each = var.disks; content { interface = disk.value }; }`, holderDisks + "; lifecycle { ignore_changes = [disk] }",
	} {
		expect(t, convertHolder(t, holder, borrower, storedHolder).report, "data stays with bpg/proxmox: it holds the disks of other VMs", "to do: disk.path_in_datastore")
	}
	running := convertHolder(t, holderDisks, borrower, strings.Replace(storedHolder, "false", "true", 1))
	expect(t, running.files["main.tf"]+running.report, `resource "proxmox_vm" "data"`, "to do: disk.path_in_datastore")
}

func TestContainerMountsTheVolumeOfAnother(t *testing.T) {
	t.Parallel()
	files := tree{"main.tf": requiring("bpg/proxmox") + block("@container", "photos", `vm_id = 400; mount_point { volume = "local-lvm" }`) +
		block("@container", "gallery", `vm_id = 401; mount_point { volume = @container.photos.mount_point[0].path_in_datastore }`)}
	got := run(t, files, options(""))
	expect(t, got.files["main.tf"]+got.report, "mp0 = { volume = proxmox_container.photos.mount_points.mp0.volume,", "!regex", "!to do",
		"differs: the container is no longer destroyed or replaced while another guest mounts")

	got = run(t, files, options(stateOf("bpg/proxmox", `@container.photos {"id": "400", "network_interface": []}`)))
	expect(t, got.files["main.tf"], bpgText("volume = @container.photos.mount_point[0].path_in_datastore"), "!regex")
	expect(t, got.report, "photos stays with bpg/proxmox: a container is recognized by a MAC address")
	got = run(t, files, options(stateOf("bpg/proxmox", `@container.photos {"id": "400", "network_interface": [], "clone": [{"vm_id": 900}]}`)))
	expect(t, got.report, "!stays")
}
