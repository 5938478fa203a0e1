package remedies

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/pvelab"
)

const goneVolume = "local-zfs:subvol-8000-disk-7"

// byRoot changes the lab as root@pam.
func byRoot(method, path string, with map[string]string) action {
	return func(u *user) {
		_, err := u.lab.Do(method, path, with)
		protocol.Must(u.t, err)
	}
}

func inTemplateByRoot(key, value string) action {
	return byRoot(http.MethodPut, "/nodes/pve1/qemu/9000/config", map[string]string{key: value})
}

func storageAway(name string) action {
	return do(justAway(name), later)
}

// justAway takes a storage away that the cluster's list still shows as available.
func justAway(name string) action {
	return func(u *user) { u.lab.Faults().StorageAway(name, true) }
}

func tagOptions(key, value string) action {
	return do(byRoot(http.MethodPut, "/cluster/options", map[string]string{key: value}), later)
}

func withoutSysModify(u *user) {
	withVMPrivilegesAnd("Sys.Audit Pool.Audit VM.Config.CPU VM.Config.Memory VM.Config.Cloudinit Datastore.AllocateSpace")(u)
}

func withGPUInUse(u *user) {
	protocol.Must(u.t, u.lab.Faults().AddPCIDevice("pve1", pvelab.PCIDevice{Path: "0000:01:00.0", ID: "10de:2204", IOMMUGroup: -1}))
	do(gpuOn("pve1"), unmanagedVM(params{"vmid": 700, "hostpci0": "mapping=gpu"}), post("/nodes/pve1/qemu/700/status/start", nil), later)(u)
}

var (
	cloneOfContainer  = do(clonedContainer, containerSourceHas(params{"delete": "mp0"}), containerSourceHas(params{"delete": "unused0"}))
	lockedTemplate    = inTemplateByRoot("lock", "backup")
	lockedContainer   = byRoot(http.MethodPut, "/nodes/pve1/lxc/8000/config", map[string]string{"lock": "backup"})
	withRegisteredTag = do(tagOptions("registered-tags", "prod"), withoutSysModify, set("tags", list{"prod"}))
	withGoneVolume    = set("mount_points.mp0", object{"volume": goneVolume, "path": "/data", "backup": true})
)

// Each mistake fails the replacement of a running guest in the plan, and in the lab if the check is ignored.
func TestMistakesOfANewGuestFailInTheLab(t *testing.T) {
	t.Parallel()
	replaced, reinstalled := do(apply, taint), applied("reinstall.trigger", "1")
	again, soon := set("reinstall.trigger", "2"), set("timeouts", object{"create": "2m"})
	for _, test := range []struct {
		check forecast.Check
		subject
		situation     action
		says, labSays string
	}{
		{forecast.Cluster, vm, do(replaced, soon, lockedTemplate), "qm unlock 9000", "its source is still locked (backup)"},
		{forecast.Cluster, container, do(cloneOfContainer, replaced, soon, lockedContainer), "pct unlock 8000", "its source is still locked (backup)"},
		{forecast.Storage, vm, do(set("storage", "local-lvm"), replaced, justAway("shared-nfs")), "shared-nfs is not active", "shared-nfs"},
		{
			forecast.Storage, container,
			do(cloneOfContainer, containerSourceHas(params{"mp0": "shared-nfs:1,mp=/data"}), set("root_volume.storage", "local-lvm"), replaced, storageAway("shared-nfs")),
			"Its mp0 is on that storage", "shared-nfs",
		},
		{forecast.Storage, vm, do(asRoot, replaced, inTemplateByRoot("scsi1", "/dev/sdb")), "passed-through host disk", "/dev/sdb"},
		{forecast.Privileges, vm, do(replaced, withRegisteredTag), "may not set its tags", "modifying tag 'prod'"},
		{forecast.Privileges, vm, do(replaced, templateHas(params{"tags": "prod"}), withRegisteredTag, set("tags", list{"web"})), "VM: prod.", "modifying tag 'prod'"},
		{forecast.Privileges, container, do(reinstalled, again, withRegisteredTag), "may not set its tags", "modifying tag 'prod'"},
		{
			forecast.Privileges, container, do(replaced, withRegisteredTag, tagOptions("user-tag-access", "user-allow=list,user-allow-list=db"), set("tags", list{"db", "web"})),
			"container: web.", "modifying tag 'web'",
		},
		{forecast.Storage, container, do(replaced, withGoneVolume), "mount point is missing", "subvol-8000-disk-7"},
		{forecast.Storage, container, do(reinstalled, again, withGoneVolume), "does not exist on node pve1", "subvol-8000-disk-7"},
		{forecast.Settings, vm, do(replaced, withoutFeature("rtm"), templateHas(params{"cpu": "Skylake-Server"})), "lacks rtm", "QEMU exited"},
		{forecast.Settings, vm, do(replaced, withoutFeature("sse4a"), set("cpu.type", "Opteron_G5")), "lacks sse4a", "QEMU exited"},
		{forecast.Settings, vm, do(replaced, inTemplateByRoot("affinity", "8-15,20")), "has the processors 0-7", "QEMU exited"},
		{forecast.Settings, vm, do(asRoot, apply, set("cpu.affinity", "8", "reboot", "auto")), "has the affinity 8", "QEMU exited"},
	} {
		t.Run(test.resource+"/"+test.says, func(t *testing.T) {
			t.Parallel()
			story(t, test.subject, test.situation, isForecast(test.check, test.says))
			story(t, test.subject, ignoresChecks(test.check), test.situation, failsInApply(test.labSays))
		})
	}
}

func TestHarmlessNeighboursOfTheMistakesOfANewGuest(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		subject
		situation action
	}{
		"another storage is away":  {vm, do(set("storage", "local-zfs"), storageAway("local-lvm"))},
		"a free tag":               {vm, do(withRegisteredTag, set("tags", list{"web"}))},
		"an inherited tag":         {vm, do(templateHas(params{"tags": "prod"}), withRegisteredTag)},
		"a tag of another guest":   {container, do(templateHas(params{"tags": "web"}), withRegisteredTag, tagOptions("user-tag-access", "user-allow=existing"), set("tags", list{"web"}))},
		"an Intel type on AMD":     {vm, set("cpu.type", "IvyBridge")},
		"an Intel type lacks TSX":  {vm, set("cpu.type", "Haswell-noTSX")},
		"one processor exists":     {vm, inTemplateByRoot("affinity", "7-15")},
		"a stopped VM has the GPU": {vm, do(withGPUInUse, post("/nodes/pve1/qemu/700/status/stop", nil), later, set("pci.hostpci0.mapping", "gpu"))},
		"an existing volume": {container, do(
			post("/nodes/pve1/lxc", params{"vmid": 8000, "ostemplate": osTemplate, "rootfs": "local-zfs:1", "unprivileged": 1, "mp0": "local-zfs:1,mp=/data"}),
			later, withGoneVolume, set("mount_points.mp0.volume", "local-zfs:subvol-8000-disk-1"))},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, test.subject, test.situation, worksSilently)
		})
	}
}

func TestCloneWaitsForARunningBackupOfItsSource(t *testing.T) {
	t.Parallel()
	story(t, vm, func(u *user) {
		backup := labtest.Backup{VMID: 9000, Phase: pvelab.BackupCopying}.Hold(u.t, u.lab.Lab)
		defer time.AfterFunc(2*time.Minute, backup.Release).Stop()
		worksSilently(u)
		backup.Finish(u.t)
	})
	story(t, vm, lockedTemplate, withVMPrivilegesAnd("VM.Config.Cloudinit"), planSays("cannot see whether a task holds the lock"))
	story(t, vm, lockedTemplate, planSays("stale lock"), func(u *user) { u.lab.Faults().Unlock(9000) }, worksSilently)
}

func TestPCIMappingInUse(t *testing.T) {
	t.Parallel()
	const says = "devices of its PCI mapping are in use"
	wanted := do(withGPUInUse, set("pci.hostpci0.mapping", "gpu"))
	story(t, vm, wanted, planSays(says, "VM 700"), failsInApply("already in use by VMID '700'"))
	story(t, vm, wanted, post("/nodes/pve1/qemu/700/status/stop", nil), later, apply, later, withAnotherVMID, isNotTold(says), apply, isSettled)

	secondCard := do(func(u *user) {
		protocol.Must(u.t, u.lab.Faults().AddPCIDevice("pve1", pvelab.PCIDevice{Path: "0000:02:00.0", ID: "10de:2204", IOMMUGroup: -1}))
	}, post("/cluster/mapping/pci", params{"id": "second", "map": "node=pve1,path=0000:02:00.0,id=10de:2204"}))
	story(t, vm, withGPUInUse, secondCard, set("pci.hostpci0.mapping", "second"), worksSilently)
}
