package volume_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestMain(m *testing.M) { acctest.Main(m) }

type object = protocol.Object

const (
	fast       = 1000
	holderPath = "/nodes/pve1/qemu/20000"
)

func newLab(t *testing.T, version string) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: fast}, provider.New("test")(), "full", object{"vmid_range": object{"first": 20000, "last": 20999}})
}

// do makes a call as root, with parameters given as name and value pairs.
func do(t *testing.T, lab *protocol.Lab, method, path string, pairs ...string) any {
	t.Helper()
	params := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		params[pair[0]] = pair[1]
	}
	data, err := lab.Do(method, path, params)
	protocol.Must(t, err)
	return data
}

func configOf(t *testing.T, lab *protocol.Lab, vmid int) map[string]string {
	t.Helper()
	config, err := lab.Hand.Config(t.Context(), vmid)
	protocol.Must(t, err)
	return config
}

func with(config, extra object) object {
	config = maps.Clone(config)
	maps.Copy(config, extra)
	return config
}

func volumeOn(storage string, extra object) object {
	return with(object{"name": "data", "storage": storage, "size_gib": 1.0, "node": "pve1"}, extra)
}

// vmWith configures a running clone that uses a volume.
func vmWith(volid any, extra object) object {
	return with(object{"name": "db", "template": 9000, "node": "pve1", "disks": object{"scsi1": object{"volume": volid, "discard": true}}}, extra)
}

// apply refreshes, plans and applies in a separate run.
func apply(t *testing.T, lab *protocol.Lab, r *protocol.Resource, config object) protocol.Diagnostics {
	t.Helper()
	refresh(t, lab, r)
	diagnostics := r.Apply(t, config)
	if len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
	return diagnostics
}

func refresh(t *testing.T, lab *protocol.Lab, resources ...*protocol.Resource) {
	t.Helper()
	lab.NextRun(t)
	for _, r := range resources {
		if r.State == nil {
			continue
		}
		if diagnostics := r.Refresh(t).Errors(); len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
	}
}

func wantEmpty(t *testing.T, lab *protocol.Lab, r *protocol.Resource, config object) {
	t.Helper()
	lab.NextRun(t)
	r.WantEmpty(t, config)
}

// wantRefused expects a plan to fail with the given words.
func wantRefused(t *testing.T, r *protocol.Resource, config object, words ...string) {
	t.Helper()
	_, diagnostics := r.Plan(t, config)
	diagnostics.Errors().WantContains(t, words...)
}

// created creates a volume whose holder is VM 20000, and returns it with its ID.
func created(t *testing.T, lab *protocol.Lab, storage string) (*protocol.Resource, string) {
	t.Helper()
	volume := lab.Manage(t, "proxmox_volume")
	apply(t, lab, volume, volumeOn(storage, nil))
	return volume, fmt.Sprint(volume.State["volume_id"])
}

// volumesOn lists the IDs of the volumes of guests in the range.
func volumesOn(t *testing.T, lab *protocol.Lab, storage string) []string {
	t.Helper()
	var volids []string
	listed, _ := do(t, lab, "GET", "/nodes/pve1/storage/"+storage+"/content").([]any)
	for _, each := range listed {
		if fields, _ := each.(map[string]any); strings.Contains(fmt.Sprint(fields["volid"]), "-200") {
			volids = append(volids, fmt.Sprint(fields["volid"]))
		}
	}
	return volids
}

func TestVolumeOutlivesItsVMs(t *testing.T) {
	t.Parallel()
	for kind, version := range map[string]string{"dir": "8.4", "lvmthin": "9.2", "zfspool": "8.4", "rbd": "9.2"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, version)
			storage := lab.DiskStorage(kind)
			volume, volid := created(t, lab, storage)
			wantEmpty(t, lab, volume, volumeOn(storage, nil))
			data := lab.Contents(20000)["scsi0"]

			vm := lab.Manage(t, "proxmox_vm")
			apply(t, lab, vm, vmWith(volid, nil))
			wantEmpty(t, lab, vm, vmWith(volid, nil))
			grown := volumeOn(storage, object{"size_gib": 2250.0 / 1024, "name": "renamed"})
			apply(t, lab, volume, grown)
			wantEmpty(t, lab, volume, grown)
			wantEmpty(t, lab, vm, vmWith(volid, nil))
			holder, user := configOf(t, lab, 20000), configOf(t, lab, 20001)
			if !strings.Contains(user["scsi1"], "size=2250M") || strings.Contains(user["scsi1"], "backup") || !strings.Contains(holder["scsi0"], "backup=0") ||
				holder["protection"] != "1" || holder["name"] != "volume-renamed" {
				t.Errorf("the VM has %s, the holder %v; want a grown disk that only the VM backs up, and a protected, renamed holder", user["scsi1"], holder)
			}

			apply(t, lab, vm, nil)
			built := vmWith(volid, object{"template": nil})
			apply(t, lab, vm, built)
			wantEmpty(t, lab, vm, built)
			if got := lab.Contents(20001)["scsi1"]; got != data || data == "" {
				t.Errorf("the second VM's disk contains %q, want the volume's data %q", got, data)
			}
			apply(t, lab, vm, nil)
			apply(t, lab, volume, nil)
			if node, err := lab.Hand.Node(t.Context(), 20000); node != "" || err != nil || len(volumesOn(t, lab, storage)) != 0 {
				t.Errorf("got a holder on %q (%v) and volumes %v, want neither", node, err, volumesOn(t, lab, storage))
			}
		})
	}
}

func TestRefreshIsOneCall(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, _ := created(t, lab, "local-lvm")
	refresh(t, lab, volume) // Loads the lists that all resources of a run share.
	before := lab.Counters().Snapshot()
	volume.WantEmpty(t, volumeOn("local-lvm", nil))
	if calls := lab.Counters().Snapshot().Sub(before); calls.Total != 1 {
		t.Errorf("refresh and plan sent %v, want one request", calls.Requests)
	}
}

func TestVolumePlanRejectsInvalidConfig(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, volid := created(t, lab, "local-lvm")
	for words, config := range map[string]object{
		"does not support the format qcow2": volumeOn("local-lvm", object{"format": "qcow2"}),
		"There is no storage":               volumeOn("nowhere", nil),
		"The volume needs a node":           volumeOn("local-lvm", object{"node": nil}),
	} {
		lab.NextRun(t)
		wantRefused(t, lab.Manage(t, "proxmox_volume"), config, words)
	}
	refresh(t, lab, volume)
	wantRefused(t, volume, volumeOn("local-lvm", object{"size_gib": 0.5}), "Cannot shrink")
	wantRefused(t, volume, volumeOn("local-lvm", object{"node": "pve2"}), "its storage is local")
	wantRefused(t, lab.Manage(t, "proxmox_volume"), volumeOn("local-lvm", nil), "Two volumes have the name")

	do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "100", "scsi3", volid)
	do(t, lab, "POST", "/nodes/pve1/qemu/100/snapshot", "snapname", "old")
	do(t, lab, "POST", "/nodes/pve1/qemu/100/status/start")
	refresh(t, lab, volume)
	wantRefused(t, volume, nil, "it is in use", "VM 100")
	wantRefused(t, volume, volumeOn("local-lvm", object{"size_gib": 2.0}), "stop that guest first")
	wantRefused(t, lab.Manage(t, "proxmox_vm"), vmWith(volid, nil), "Cannot attach a volume that is in use")

	do(t, lab, "POST", "/nodes/pve1/qemu/100/status/stop")
	do(t, lab, "PUT", "/nodes/pve1/qemu/100/resize", "disk", "scsi3", "size", "3G")
	do(t, lab, "PUT", "/nodes/pve1/qemu/100/config", "delete", "scsi3")
	refresh(t, lab, volume)
	wantRefused(t, volume, nil, "snapshot old")
	wantRefused(t, volume, volumeOn("local-lvm", object{"size_gib": 2.0}), "Set size_gib to at least 3")
	apply(t, lab, volume, volumeOn("local-lvm", object{"size_gib": 3.0}))
	wantEmpty(t, lab, volume, volumeOn("local-lvm", object{"size_gib": 3.0}))

	do(t, lab, "DELETE", "/nodes/pve1/qemu/100")
	refresh(t, lab, volume)
	plan, _ := volume.Plan(t, nil)
	do(t, lab, "POST", "/nodes/pve1/lxc", "vmid", "101", "ostemplate", "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "rootfs", "local-lvm:1", "mp0", volid+",mp=/data")
	lab.NextRun(t)
	plan.Apply(t).Errors().WantContains(t, "it is in use", "container 101")
}

func TestHolderOnSharedStorageMigrates(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume := lab.Manage(t, "proxmox_volume")
	apply(t, lab, volume, volumeOn("shared-nfs", object{"node": nil, "format": "qcow2"}))
	volume.State.Want(t, object{"node": "pve1", "format": "qcow2"})
	apply(t, lab, volume, volumeOn("shared-nfs", object{"node": "pve2"}))
	wantEmpty(t, lab, volume, volumeOn("shared-nfs", object{"node": "pve2"}))
}

func TestHolderDriftIsRepaired(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, volid := created(t, lab, "local-lvm")
	uid := volume.State["uid"]
	for _, drift := range [][]string{{"protection", "0"}, {"onboot", "1"}, {"boot", "order=scsi0"}, {"delete", "machine"}, {"delete", "usb0"}, {"scsi0", volid}, {"description", "tidied up"}} {
		do(t, lab, "PUT", holderPath+"/config", drift...)
		refresh(t, lab, volume)
		volume.State.Want(t, object{"protected": false})
		apply(t, lab, volume, volumeOn("local-lvm", nil))
		wantEmpty(t, lab, volume, volumeOn("local-lvm", nil))
		volume.State.Want(t, object{"volume_id": volid, "uid": uid})
	}

	do(t, lab, "POST", holderPath+"/move_disk", "disk", "scsi0", "storage", "local-zfs", "delete", "1")
	wantEmpty(t, lab, volume, volumeOn("local-zfs", nil))

	lab.Through(t, "pve2")
	protocol.Must(t, lab.Faults().NodeOffline("pve1"))
	volume.Refresh(t).Warnings().WantContains(t, "its last known state is kept")
}

func TestAnotherVMUnderTheHoldersIDIsLeftAlone(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, volid := created(t, lab, "local-lvm")
	refreshed, _ := lab.Import(t, "proxmox_volume", volid, nil)
	forgetful, _ := lab.Import(t, "proxmox_volume", volid, nil)
	plan, _ := volume.Plan(t, nil)
	do(t, lab, "PUT", holderPath+"/config", "protection", "0")
	do(t, lab, "DELETE", holderPath)
	do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "20000", "scsi0", "local-lvm:1")
	before := lab.Contents(20000)
	if diagnostics := plan.Apply(t); len(diagnostics) != 0 || !maps.Equal(lab.Contents(20000), before) {
		t.Errorf("the other VM contains %v, want it unchanged and no diagnostics: %s", lab.Contents(20000), diagnostics)
	}
	forgetful.LosePrivate()
	forgetful.Refresh(t).Errors().WantContains(t, "but no marker")
	refreshed.Refresh(t).Warnings().WantContains(t, "was deleted outside Terraform")
}

func TestFailedDeletionProtectsTheHolderAgain(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, _ := created(t, lab, "local-lvm")
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: holderPath, Status: http.StatusInternalServerError, Text: "not now"})
	volume.Apply(t, nil).Errors().WantContains(t, "not now")
	wantEmpty(t, lab, volume, volumeOn("local-lvm", nil))
}

func TestVolumeOfAnotherStateIsLeftAlone(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	first, volid := created(t, lab, "shared-nfs")
	second := lab.Manage(t, "proxmox_volume")
	apply(t, lab, second, volumeOn("shared-nfs", nil)).WantContains(t, volid+" has the same name", "It is left alone")
	if second.State["volume_id"] == volid {
		t.Error("the volume was taken over")
	}
	wantEmpty(t, lab, first, volumeOn("shared-nfs", nil))
	wantEmpty(t, lab, second, volumeOn("shared-nfs", nil))
}

func TestImportAndList(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, volid := created(t, lab, "local-lvm")
	vm := lab.Manage(t, "proxmox_vm")
	apply(t, lab, vm, vmWith(volid, nil))

	found, diagnostics := lab.List(t, "proxmox_volume", object{"storage": "local-lvm"}, 0, true)
	if len(found) != 1 || found[0].Resource["name"] != "data" {
		t.Fatalf("listed %v, want only the volume data: %s", found, diagnostics)
	}
	if found, _ := lab.List(t, "proxmox_volume", object{"storage": "local-zfs"}, 0, false); len(found) != 0 {
		t.Errorf("listed %v on another storage, want none", found)
	}
	if vms, _ := lab.List(t, "proxmox_vm", object{}, 0, false); len(vms) != 1 || !strings.HasPrefix(vms[0].Name, "db") {
		t.Errorf("listed the VMs %v, want only db", vms)
	}
	imported, _ := lab.Import(t, "proxmox_volume", "", found[0].Identity)
	imported.State.Want(t, volume.State)
	wantEmpty(t, lab, imported, volumeOn("local-lvm", nil))

	user, _ := lab.Import(t, "proxmox_vm", "20001", nil)
	user.State.At(t, "disks", "scsi0").Want(t, object{"volume": nil})
	wantEmpty(t, lab, user, vmWith(volid, object{"template": nil}))

	own, _, _ := strings.Cut(configOf(t, lab, 20001)["scsi0"], ",")
	for id, words := range map[string]string{
		"20000": "Invalid import id", own: "is destroyed with that VM", "local-lvm:vm-20000-disk-7": "it is not a disk of", "adopt:local-lvm:vm-100-disk-0": "outside",
	} {
		_, diagnostics := lab.Import(t, "proxmox_volume", id, nil)
		diagnostics.Errors().WantContains(t, words)
	}
	_, diagnostics = lab.Import(t, "proxmox_vm", "20000", nil)
	diagnostics.Errors().WantContains(t, "is a holder VM")
}

func TestAdoptADataVMWithTwoDisks(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "20000", "name", "data-vm", "description", "Managed by Terraform", "onboot", "1", "scsi0", "local-lvm:1", "scsi1", "local-lvm:1")
	data := lab.Contents(20000)
	_, diagnostics := lab.Import(t, "proxmox_volume", "local-lvm:vm-20000-disk-0", nil)
	diagnostics.Errors().WantContains(t, `import "adopt:local-lvm:vm-20000-disk-0"`)

	var volumes []*protocol.Resource
	var plans []*protocol.Plan
	named := func(i int) object { return volumeOn("local-lvm", object{"name": fmt.Sprint("data-", i)}) }
	for i := range 2 {
		volume, _ := lab.Import(t, "proxmox_volume", fmt.Sprint("adopt:local-lvm:vm-20000-disk-", i), nil)
		wantRefused(t, volume, nil, "the stopped VM that owns it, has no marker")
		plan, diagnostics := volume.Plan(t, named(i))
		diagnostics.Warnings().WantContains(t, "becomes the holder VM of")
		volumes, plans = append(volumes, volume), append(plans, plan)
	}
	for i, plan := range plans {
		if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		wantEmpty(t, lab, volumes[i], named(i))
	}

	apply(t, lab, volumes[0], nil)
	wantEmpty(t, lab, volumes[1], named(1))
	if holder := configOf(t, lab, 20000); lab.Contents(20000)["scsi1"] != data["scsi1"] || len(volumesOn(t, lab, "local-lvm")) != 1 || !strings.HasPrefix(holder["description"], "Managed by") {
		t.Errorf("the holder has %v, want only the second volume, and its description kept", holder)
	}
	apply(t, lab, volumes[1], nil)
	if left := volumesOn(t, lab, "local-lvm"); len(left) != 0 {
		t.Errorf("volumes %v remain, want none", left)
	}
}
