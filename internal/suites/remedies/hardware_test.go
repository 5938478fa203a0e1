package remedies

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/pvelab"
)

// planIsSilent checks that the plan has neither an error nor a warning.
func planIsSilent(u *user) {
	u.t.Helper()
	if said := u.plan().Planning; len(said) > 0 {
		u.t.Errorf("the plan says: %s", said)
	}
}

// worksSilently applies a plan without messages, after which the next one must be empty.
var worksSilently = do(planIsSilent, apply, isSettled)

func withoutFeature(flag string) action {
	return func(u *user) { protocol.Must(u.t, u.lab.Faults().RemoveCPUFlags("pve1", flag)) }
}

// listsNoFeatures leaves the node's status without any feature of its processor.
func listsNoFeatures(u *user) {
	var status struct{ CPUInfo struct{ Flags string } }
	protocol.Must(u.t, u.lab.Hand.Call(u.t.Context(), http.MethodGet, "/nodes/pve1/status", nil, &status))
	protocol.Must(u.t, u.lab.Faults().RemoveCPUFlags("pve1", strings.Fields(status.CPUInfo.Flags)...))
}

func gpuOn(node string) action {
	return inPVE(http.MethodPost, "/cluster/mapping/pci", params{"id": "gpu", "map": "node=" + node + ",path=0000:01:00.0,id=10de:2204"})
}

const hookScript = "local:snippets/hook.pl"

func withHookScript(u *user) {
	_, err := u.lab.Do(http.MethodPut, "/nodes/pve1/qemu/9000/config", map[string]string{"hookscript": hookScript})
	protocol.Must(u.t, err)
}

var withLostHookScript = do(withHookScript, inPVE(http.MethodDelete, "/nodes/pve1/storage/local/content/"+hookScript, nil))

func TestBootDevices(t *testing.T) {
	t.Parallel()
	const none = "has none of the devices in its boot order"
	follow(t, vm, []remedy{{
		"Correct boot_order, or add the device", set("template", 9001, "boot_order", list{"virtio0", "scsi1"}),
		either(set("boot_order", list{"virtio0"}), set("disks.scsi1.size_gib", 1)),
	}})
	story(t, vm, set("boot_order", list{"scsi0", "ide2", "net0"}), worksSilently, set("boot_order", list{"scsi1", "scsi0"}, "disks.scsi1.size_gib", 1), apply)
	story(t, vm, set("boot_order", list{"scsi0", "ide0"}, "cdrom.ide0.volume_id", installer), worksSilently)
	story(t, vm, set("boot_order", list{"scsi0", "ide0"}, "seed", object{"storage": "local", "slot": "ide0", "user_data": "#cloud-config\n"}), isNotTold("boot_order"), apply, isSettled)

	// Without a template, Proxmox VE accepts any slot.
	built := do(omit("template"), set("disks.scsi0", object{"storage": "local-zfs", "import_from": cloudImage}))
	story(t, vm, built, set("boot_order", list{"scsi0", "net0"}), worksSilently, set("boot_order", list{"virtio0"}), taint, isForecast(forecast.Settings, none))
	story(t, vm, built, set("boot_order", list{"virtio0"}), planSays(none), apply)
	story(t, vm, omit("template"), set("boot_order", list{"virtio0"}), isNotTold(none), apply) // It has no disk to boot from instead.
	story(t, template, set("boot_order", list{"scsi0", "net0"}), worksSilently)
}

func TestProcessor(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, template} {
		story(t, s, set("cpu", object{"type": "x86-64-v4", "flags": list{"+aes", "-pcid", "+nested-virt"}}), worksSilently)
		follow(t, s, []remedy{{"Remove +avx2 from cpu.flags", set("cpu.flags", list{"+aes", "+avx2"}), either(set("cpu.flags", list{"+aes"}))}})
	}
	tooNew := do(withoutFeature("avx2"), set("cpu.type", "x86-64-v3"))
	follow(t, vm, []remedy{
		{"The processor lacks avx2", tooNew, either(set("cpu.type", "host"), set("cpu.type", "x86-64-v2"), set("node", "pve2"))},
		{"Lower cpu.cores", templateHas(params{"cores": "500"}), either(set("cpu.cores", 2))},
	})
	follow(t, vm, []remedy{{"a number from 32 to 52", set("cpu.phys_bits", "53"), either(set("cpu.phys_bits", "52"), set("cpu.phys_bits", "host"), omit("cpu"))}})
	story(t, vm, set("cpu", object{"type": "host", "phys_bits": "64"}), worksSilently)
	story(t, vm, tooNew, set("power", "stopped"), worksSilently)
	story(t, vm, tooNew, set("kvm", false), worksSilently)
	story(t, template, tooNew, set("cpu.cores", 500), worksSilently)
	story(t, vm, listsNoFeatures, set("cpu.type", "x86-64-v3"), planIsSilent)
}

func TestNestedVirtualizationNeedsPVE9(t *testing.T) {
	t.Parallel()
	onPVE8 := func(u *user) {
		u.lab = u.lab.StartLab(u.t, pvelab.Options{Version: "8.4", Speed: 10}, "full", object{"vmid_range": object{"first": 20000, "last": 20099}, "defaults": object{"node": "pve1"}})
		loseState(u)
	}
	story(t, vm, onPVE8, set("cpu.flags", list{"+aes"}), worksSilently, set("cpu.flags", list{"+nested-virt"}), isForecast(forecast.Settings, "does not support the CPU flag"),
		ignoresChecks(forecast.Settings), func(u *user) { u.finish(u.plan()).Errors().WantContains(u.t, "must be a subset of") })
}

func TestMoreMemoryThanTheNode(t *testing.T) {
	t.Parallel()
	const warning, nodeMiB = "more memory than its node", 32 << 10
	story(t, vm, set("memory.mib", nodeMiB+1), planSays(warning), func(u *user) { u.finish(u.plan()).Errors().WantContains(u.t, "Cannot allocate memory") })
	follow(t, vm, []remedy{
		{warning, templateHas(params{"memory": "81920"}), either(set("memory.mib", 2048))},
		{warning, do(apply, set("memory.mib", 81920)), either(set("memory.mib", 2048))},
	})
	story(t, vm, set("memory.mib", nodeMiB), worksSilently, later, withAnotherVMID, isNotTold(warning), apply)
	// The old VM shows that the node can run that much, which it has got by hotplug.
	story(t, vm, applied("cpu.numa", true, "hotplug", list{"memory"}), applied("memory.mib", 41<<10), taint, isNotTold(warning), set("memory.mib", 42<<10), planSays(warning))
	story(t, vm, set("memory.mib", 81920, "power", "stopped"), worksSilently)
	story(t, template, set("memory.mib", 81920), worksSilently)
}

func TestResourceMappings(t *testing.T) {
	t.Parallel()
	const lacks = "its node lacks a resource mapping"
	usesGPU := set("pci.hostpci0.mapping", "gpu")
	follow(t, vm, []remedy{
		{"Create the mapping", usesGPU, either(gpuOn("pve1"))},
		{"has no entry for node pve1", do(gpuOn("pve2"), usesGPU), either(set("node", "pve2"))},
		{lacks, do(usesGPU, applied("power", "stopped"), set("power", "running")), either(gpuOn("pve1"))},
		{lacks, do(apply, usesGPU), either(omit("pci"))},
	})
	story(t, vm, gpuOn("pve1"), templateHas(params{"hostpci0": "mapping=gpu"}), worksSilently, replace, isNotTold(lacks))
	story(t, vm, stickMapping, set("usb.usb0.mapping", "stick"), worksSilently)
	story(t, vm, usesGPU, set("power", "stopped"), worksSilently)
	story(t, template, usesGPU, worksSilently)
	story(t, vm, usesGPU, func(u *user) {
		u.lab.Restart(u.t)
		_, said := u.lab.Manage(u.t, "proxmox_pci_mapping").Plan(u.t, object{"name": "gpu", "devices": protocol.Unknown})
		u.must(said)
		if _, said = u.managed.Plan(u.t, u.config); len(said) > 0 {
			u.t.Errorf("with a mapping that the run creates, the plan says: %s", said)
		}
	})
}

func TestInheritedHookScript(t *testing.T) {
	t.Parallel()
	story(t, vm, withHookScript, worksSilently)
	story(t, vm, withLostHookScript, planSays("hook script is missing"), set("power", "stopped"), worksSilently)
}

// The CLI plans an update of the old VM before it considers -replace.
func TestBootOrderOfAnIgnoredTemplate(t *testing.T) {
	t.Parallel()
	edited := do(apply, ignore("template"), set("template", 9001, "boot_order", list{"virtio0"}))
	isReplaced := do(apply, has("template", "9001"), isSettled)
	story(t, vm, edited, replace, isReplaced)
	story(t, vm, edited, planSays("fails unless the VM is replaced"), isTold("invalid bootorder"), has("status", "running"), replace, isReplaced)
	story(t, vm, edited, set("boot_order", list{"virtio0", "scsi0"}), planSays("has no boot device virtio0", "terraform taint"),
		set("disks.virtio0", object{}, "disks.scsi0", object{"size_gib": 1, "storage": "local-lvm"}), taint, isReplaced)
}
