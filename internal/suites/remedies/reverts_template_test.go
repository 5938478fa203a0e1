package remedies

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const (
	keepsValues   = "Removed settings keep their present values"
	cutsOff       = "Removed settings change the boot hardware or the network: "
	otherFirmware = "its template has another firmware"
	noWayBack     = "A rollback cannot restore the VM's boot hardware"
)

func builtTemplate(vmid int, hardware params) action {
	with := params{"vmid": vmid, "scsi0": "shared-nfs:1"}
	maps.Copy(with, hardware)
	return do(unmanagedVM(with), post(fmt.Sprintf("/nodes/pve1/qemu/%d/template", vmid), nil), later)
}

func deletedTemplate(vmid int) action {
	return do(inPVE(http.MethodDelete, fmt.Sprint("/nodes/pve1/qemu/", vmid), nil), later)
}

func unreadableTemplate(vmid int) action {
	return do(post(fmt.Sprintf("/nodes/pve1/qemu/%d/migrate", vmid), params{"target": "pve3"}), later, node("pve3", false))
}

// unknownInPlan applies a plan in which a value is unknown, and so are the results of the deleted lines.
func unknownInPlan(path string) action {
	return func(u *user) {
		u.next.Unknown = []string{path}
		saved := u.plan()
		if shown, isKnown := saved.After["reverted"].(object); isKnown || saved.Planning.Contains(keepsValues) {
			u.t.Errorf("the plan shows %v, and says: %s", shown, saved.Planning)
		}
		u.must(u.finish(saved))
	}
}

var (
	biosHardware = params{"memory": 1024, "net0": "virtio,bridge=vmbr0,tag=30"}
	uefiHardware = params{
		"memory": 4096, "net0": "virtio,bridge=vmbr1", "bios": "ovmf", "efidisk0": "shared-nfs:1", "cpu": "x86-64-v3", "machine": "q35", "scsihw": "virtio-scsi-single",
	}
	bothTemplates = do(builtTemplate(9010, biosHardware), builtTemplate(9011, uefiHardware), stopped, set("vmid", 20000, "template", 9010))
	onBIOS        = do(bothTemplates, applied("reinstall", object{}))

	uefiLines  = set("bios", "ovmf", "scsi_controller", "virtio-scsi-single", "cpu.type", "x86-64-v3", "machine.type", "q35", "efi_disk", object{})
	toUEFI     = do(set("template", 9011), uefiLines)
	tidied     = do(omit("bios"), omit("scsi_controller"), omit("cpu"), omit("machine"))
	backToBIOS = do(set("template", 9010), tidied, omit("efi_disk"))
	hasUEFI    = do(stores("bios", "ovmf"), stores("scsihw", "virtio-scsi-single"), stores("cpu", "x86-64-v3"), stores("machine", "q35"))
	hasBIOS    = do(stores("bios", ""), stores("scsihw", ""), stores("cpu", ""), stores("machine", ""))

	recoveredFromBackup = do(set("vmid", 20000), backedUp, replace, apply, later)
)

func prunedBackup(u *user) { freed(u.managed.State["restore_from"].(string))(u) }

// withAndWithoutRecord runs each story twice. Its second action follows the loss of the record, if there is one.
func withAndWithoutRecord(t *testing.T, s subject, stories map[string][2]action) {
	for name, halves := range stories {
		t.Run(name, func(t *testing.T) { story(t, s, halves[0], halves[1], isSettled) })
		t.Run(name+" without a record", func(t *testing.T) { story(t, s, halves[0], withoutRecord, halves[1], isSettled) })
	}
}

func TestBootHardwareFollowsTheInstalledSystem(t *testing.T) {
	t.Parallel()
	reinstalled, early := do(onBIOS, toUEFI, apply), do(onBIOS, uefiLines, apply)
	stays := do(tidied, announces(), apply, hasUEFI)
	isKept := do(tidied, announces(keepsValues), planSays(`machine.type = "q35"`), apply, hasUEFI)
	withAndWithoutRecord(t, vm, map[string][2]action{
		"git revert":          {reinstalled, do(backToBIOS, planSays(looksUp, `bios = "seabios"`), isNotTold(otherFirmware), apply, hasBIOS)},
		"tidied":              {reinstalled, stays},
		"template gone":       {do(reinstalled, deletedTemplate(9011)), isKept},
		"template unreadable": {do(reinstalled, unreadableTemplate(9011)), isKept},
		"late lines":          {do(onBIOS, applied("template", 9011), uefiLines, apply), stays},
		"imported":            {do(onBIOS, reimported, apply, toUEFI, apply), stays},
		"same commit":         {early, do(set("template", 9011), tidied, isNotTold("Removed settings"), isNotTold(otherFirmware), apply, hasUEFI)},
		"unknown template":    {early, do(deletedTemplate(9010), set("template", 9011), tidied, unknownInPlan("template"), hasUEFI)},
		"unknown, but same":   {early, do(tidied, unknownInPlan("template"), hasBIOS)},
		"unknown trigger": {
			do(early, deletedTemplate(9010), builtTemplate(9010, uefiHardware)), do(set("reinstall.trigger", "2"), tidied, unknownInPlan("reinstall.trigger"), hasUEFI),
		},
	})
	story(t, vm, onBIOS, applied("network.net0.vlan", 40), toUEFI, apply, omit("network.net0.vlan"), ends, stores("net0", ".*vmbr0,tag=30"))
	story(t, vm, reinstalled, configured(params{"machine": "pc-q35-9.0"}), deletedTemplate(9011), tidied, ends, stores("machine", "pc-q35-9.0"))
	story(t, vm, early, omit("template"), applied("disks.scsi0.import_from", cloudImage), deletedTemplate(9010), tidied, planSays(cutsOff), ends, hasBIOS)
	follow(t, vm, []remedy{{keepsValues, do(reinstalled, deletedTemplate(9011), omit("cpu")), either(
		do(applied("cpu.type", "host"), stores("cpu", "host")), do(apply, configured(params{"cpu": "host"}), apply, stores("cpu", "host")),
	)}})
}

func TestADeletedLineIsUndoneAfterARecovery(t *testing.T) {
	t.Parallel()
	lines, deleted := set("memory.mib", 8192, "tags", list{"quarantine"}, "network.net0.vlan", 66), do(omit("memory"), omit("tags"), omit("network.net0.vlan"))
	recovered := do(bothTemplates, lines, recoveredFromBackup)
	isUndone := do(stores("memory", "1024"), stores("tags", ""), stores("net0", ".*tag=30"))
	isKept := do(deleted, announces(keepsValues), apply, stores("memory", "8192"), stores("tags", "quarantine"), stores("net0", ".*tag=66.*"))
	withAndWithoutRecord(t, vm, map[string][2]action{
		"backup kept":         {recovered, do(deleted, planSays(looksUp+"template 9010"), apply, isUndone, reverts(set("memory.mib", 1024), announces()), reverts(lines))},
		"backup pruned":       {do(recovered, prunedBackup, omit("restore_from")), do(deleted, apply, isUndone, omit("network"), apply, isUndone)},
		"unknown template":    {recovered, do(deleted, unknownInPlan("template"), isUndone)},
		"template gone":       {do(bothTemplates, toUEFI, lines, recoveredFromBackup, deletedTemplate(9011)), do(tidied, isKept, hasUEFI)},
		"template unreadable": {do(recovered, unreadableTemplate(9010)), isKept},
		"template omitted":    {do(bothTemplates, lines, backedUp, omit("template"), replace, apply), isKept},
		"boot order": {
			do(set("boot_order", list{"net0", "scsi0"}), recovered, deletedTemplate(9010)), do(omit("boot_order"), announces(keepsValues), apply, stores("boot", "order=net0;scsi0")),
		},
		"later line": {do(recovered, deletedTemplate(9010), asRoot), reverts(set("cpu.cores", 4, "args", "-no-reboot"), announces())},
		"image": {
			do(omit("template"), set("disks.scsi0", object{"import_from": cloudImage, "storage": "local-zfs"}, "memory.mib", 8192), recoveredFromBackup),
			do(omit("memory"), announces(), apply, stores("memory", "2048")),
		},
	})
	variables := do(lines, set("environment", list{"A=3", "C=4"}), recoveredFromBackup)
	withAndWithoutRecord(t, container, map[string][2]action{
		"container":   {variables, do(deleted, applied("environment", list{"A=3"}), stores("tags", ""), stores("env", "A=3"))},
		"clone":       {do(clonedContainer, variables), do(deleted, omit("environment"), apply, stores("memory", "2048"), stores("env", "A=1.B=2"))},
		"source gone": {do(clonedContainer, variables, inPVE(http.MethodDelete, containerCT, nil), later), do(omit("environment"), isKept, stores("env", "B=2"))},
		"only device": {variables, do(omit("network"), apply, stores("net0", ".*tag=66.*"))},
	})
	const address = "cloud_init.interfaces.net0.ipv4"
	story(t, vm, set(address, object{"address": "10.0.0.9/24", "gateway": "10.0.0.1"}), recoveredFromBackup, applied(address+".address", "10.0.0.8/24"),
		omit("cloud_init"), ends, stores("ipconfig0", "ip=10.0.0.9/24,gw=10.0.0.1"))
}

func TestACopyKeepsWhatItsBackupHad(t *testing.T) {
	t.Parallel()
	copied := do(bothTemplates, toUEFI, set("network.net0.vlan", 77), backedUp, loseState, applied("vmid", 20001, "name", "copy", "template", 9010),
		func(u *user) { u.path = "/nodes/pve1/qemu/20001" })
	for _, backup := range []action{do(), prunedBackup} {
		story(t, vm, copied, backup, tidied, omit("network.net0.vlan"), announces(), ends, hasUEFI, stores("net0", ".*tag=77"))
	}
}

func TestARebuiltTemplateDecidesOnAllButFirmwareAndController(t *testing.T) {
	t.Parallel()
	for _, forgets := range []action{withoutRecord, do(reimported, applied("tags", list{"web"}))} {
		older := do(bothTemplates, toUEFI, applied("memory.mib", 8192), forgets, deletedTemplate(9011), tidied, omit("memory"))
		story(t, vm, older, builtTemplate(9011, uefiHardware), announces("template 9011: memory.mib = 4096"), ends, hasUEFI, stores("memory", "4096"))
		story(t, vm, older, builtTemplate(9011, biosHardware), planSays(keepsValues, looksUp, "machine.type = null"), ends,
			stores("bios", "ovmf"), stores("scsihw", "virtio-scsi-single"), stores("cpu", ""), stores("memory", "1024"))
	}
}

func TestThePlanWarnsOnceOfOtherBootHardwareOrNetworks(t *testing.T) {
	t.Parallel()
	const untagged = `network["net0"].vlan = null`
	vlan := set("network.net0", object{"bridge": "vmbr0", "vlan": 20})
	for s, power := range map[*subject]action{&vm: stopped, &container: stopped, &template: do()} {
		follow(t, *s, []remedy{{cutsOff, do(power, vlan, apply, omit("network.net0.vlan"), announces(cutsOff+untagged)), either(vlan)}})
	}
	story(t, vm, stopped, vlan, uefiLines, apply, tidied, omit("network.net0.vlan"), announces(untagged), planSays(cutsOff+`bios = "seabios"`, `machine.type = "q35"`))
	story(t, vm, onBIOS, vlan, toUEFI, applied("cpu.type", "host"), tidied, omit("network.net0.vlan"), announces(`cpu.type = "x86-64-v3", network["net0"].vlan = 30`))
}

func TestAReinstallWarnsOfAnotherFirmware(t *testing.T) {
	t.Parallel()
	follow(t, vm, []remedy{
		{otherFirmware, do(onBIOS, set("template", 9011), planSays(`Set bios = "ovmf" and efi_disk = {}`), noRefresh), either(do(uefiLines, isNotTold(otherFirmware)))},
		{otherFirmware, do(onBIOS, toUEFI, apply, set("template", 9010)), either(do(set("bios", "seabios"), isNotTold(otherFirmware)))},
	})
	story(t, vm, onBIOS, uefiLines, apply, set("template", 9000), isNotTold(otherFirmware))
}

func TestARevertAfterAFailedReinstallRestoresTheFirmware(t *testing.T) {
	t.Parallel()
	running := do(bothTemplates, omit("power"), applied("reinstall", object{}, "reboot", "auto"), later, set("template", 9011))
	fails := do(failsOnce(http.MethodPost, ".*/status/start"), stores("bios", "ovmf"), deletedTemplate(9010), backToBIOS, ends, hasBIOS, waitsFor())
	story(t, vm, running, uefiLines, isNotTold(noWayBack), fails)
	story(t, vm, running, set("reinstall.rollback", true), isNotTold(noWayBack), uefiLines, planSays(noWayBack, `bios = "seabios" and scsi_controller = "lsi"`), fails)
	story(t, vm, onBIOS, set("reinstall.rollback", true), toUEFI, isNotTold(noWayBack))
}

func TestARevertPrintsNoSecret(t *testing.T) {
	t.Parallel()
	printsNone := func(u *user) {
		if saved := u.plan(); strings.Contains(fmt.Sprint(saved.After["reverted"], saved.Planning), "hunter") {
			u.t.Errorf("the plan shows %v, and says: %s", saved.After["reverted"], saved.Planning)
		}
	}
	recordsNone := func(u *user) {
		if record := u.managed.Private(u.t, "inherited"); strings.Contains(record, "hunter") {
			u.t.Errorf("the record is %s", record)
		}
	}
	for _, test := range []struct {
		subject
		name, key, first string
		old, rotated     any
	}{
		{vm, "args", "args", "-name hunter1", "-name hunter2", "-name hunter3"},
		{container, "entrypoint", "entrypoint", "/hunter1", "/hunter2", "/hunter3"},
		{container, "environment", "env", "A=hunter1", list{"A=hunter2"}, list{"A=hunter3"}},
	} {
		source := do(asRoot, func(u *user) {
			_, err := u.lab.Do(http.MethodPut, "/nodes/pve1/qemu/9000/config", map[string]string{test.key: test.first})
			protocol.Must(u.t, err)
		})
		if test.resource == container.resource {
			source = do(clonedContainer, inPVE(http.MethodPut, containerCT+"/config", params{test.key: test.first}))
		}
		for _, life := range []action{do(), withoutRecord, do(recoveredFromBackup, recordsNone, applied(test.name, test.rotated), recordsNone)} {
			story(t, test.subject, source, stopped, applied(test.name, test.old), life, omit(test.name), showsReverted(test.name, "(not shown)"), printsNone,
				ends, stores(test.key, test.first), recordsNone)
		}
	}
}
