package vm_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// TestErrorsFoundInThePlan checks that the plan reports, at the right attribute, what PVE would
// reject only after creating the VM or when starting it.
func TestErrorsFoundInThePlan(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	for name, test := range map[string]struct {
		config   block
		at, says string
	}{
		"a device without bridge": {block{"network": block{"net1": block{}}}, "network.net1.bridge", "net1: it needs a bridge"},
		"an unknown CPU type":     {block{"cpu": block{"type": "Pentium9"}}, "cpu.type", `has no CPU type "Pentium9"`},
		"a misspelled CPU type":   {block{"cpu": block{"type": "KVM64"}}, "cpu.type", "It is spelled kvm64"},
		"a missing custom CPU model": {
			block{"cpu": block{"type": "custom-none"}}, "cpu.type", "The cluster has no such custom model, or the token cannot see it",
		},
		"too many vCPUs":     {block{"power": nil, "cpu": block{"cores": 5, "sockets": 2}}, "cpu", "has 8 processors, not 10"},
		"an invalid SSH key": {block{"cloud_init": block{"ssh_keys": []any{"ssh-ed25519 nonsense"}}}, "cloud_init", "SSH"},
		"a missing snippet": {
			block{"cloud_init": block{"custom": block{"user": "local:snippets/none.yaml"}}}, "cloud_init.custom.user", "There is no snippet local:snippets/none.yaml",
		},
		"a missing pool":                {block{"pool": "nowhere"}, "pool", `There is no pool "nowhere"`},
		"PCI Express without q35":       {block{"pci": block{"hostpci0": block{"mapping": "gpu", "pcie": true}}}, "pci.hostpci0.pcie", "PCI Express requires the q35 machine type"},
		"an interface without a device": {block{"cloud_init": block{"interfaces": block{"net1": block{"ipv4": block{"method": "dhcp"}}}}}, "cloud_init.interfaces.net1", "The VM has no network device net1"},
		"an unmanaged guest's vmid":     {block{"vmid": 20050}, "vmid", "vmid 20050 is taken"},
		"no such storage":               {block{"disks": block{"scsi0": block{}, "scsi1": block{"size_gib": 1, "storage": "nowhere"}}}, "disks.scsi1.storage", "nowhere"},
	} {
		t.Run(name, func(t *testing.T) {
			if test.config["vmid"] != nil {
				protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/nodes/pve1/qemu", byhand.Params{"vmid": 20050, "name": "theirs"}, nil))
			}
			plan, diagnostics := d.lab.Manage(t, "proxmox_vm").Plan(t, config(test.config))
			if plan != nil {
				t.Fatal("the plan succeeded, want an error")
			}
			for _, each := range diagnostics.Errors() {
				if strings.HasPrefix(protocol.Path(each), test.at) && strings.Contains(protocol.Diagnostics{each}.String(), test.says) {
					return
				}
			}
			t.Errorf("no error at %s contains %q: %s", test.at, test.says, diagnostics)
		})
	}
}

// TestUnlistedSnippetIsAccepted checks that a token without Datastore.Allocate can use a snippet,
// although PVE lists none to it.
func TestUnlistedSnippetIsAccepted(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{}))
	d.lab.Restrict(t, map[string]string{
		"/": "VM.Audit VM.Config.Cloudinit VM.Config.Network VM.Config.Options Sys.Audit", "/storage": "Datastore.Audit Datastore.AllocateSpace",
	})
	if plan, diagnostics := d.Plan(t, config(block{"cloud_init": block{"custom": block{"user": "local:snippets/user.yaml"}}})); plan == nil {
		t.Fatal(diagnostics)
	}
}

// TestPlanWarnsOfPendingChanges checks that changes that need a restart are reported in the plan,
// after the apply and for as long as they are pending. Changes that apply immediately are not.
func TestPlanWarnsOfPendingChanges(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	with := func(cores int, extra block) block {
		all := block{"power": nil, "cpu": block{"cores": cores}, "disks": block{"scsi0": block{}}}
		maps.Copy(all, extra)
		return config(all)
	}
	d.apply(t, with(2, nil))
	d.awaitBoot(t)
	d.apply(t, with(2, block{"disks": block{"scsi0": block{}, "scsi1": block{"size_gib": 1, "storage": "local-lvm"}}, "tags": []any{"x"}}))

	const want = "Changes are pending until the VM is rebooted"
	plan, diagnostics := d.Plan(t, with(3, nil))
	diagnostics.Warnings().WantContains(t, want, `VM 20000 "device"`, "applies these at its next start: cpu", `reboot = "auto"`)
	if said := plan.Apply(t); said.Contains(want) {
		t.Errorf("the apply repeats the warning: %s", said)
	}
	d.Refresh(t)
	again, diagnostics := d.Plan(t, with(3, nil))
	if !again.Empty() {
		t.Errorf("the plan changes %v, want an empty plan", again.Changes(t))
	}
	if diagnostics.Contains(want) {
		t.Errorf("a plan without changes repeats the warning: %s", diagnostics)
	}
	if _, diagnostics := d.Plan(t, with(3, block{"power": "stopped"})); strings.Contains(diagnostics.String(), want) {
		t.Errorf("got a warning about pending changes although the plan stops the VM: %s", diagnostics)
	}
}

// TestDiskInAnotherSlot checks that the plan fails if a disk's settings move to another slot, because its data
// would not follow. It only warns of a disk with another size.
func TestDiskInAnotherSlot(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	with := func(slot, removal string) block {
		return config(block{"disks": block{"scsi0": block{}, slot: block{"size_gib": 1, "storage": "local-lvm", "on_removal": removal}}})
	}
	d.apply(t, with("scsi1", "destroy"))
	d.wantPlanError(t, with("scsi2", "destroy"), "scsi2 would be a new, empty volume, and scsi1 would be destroyed")
	d.apply(t, with("scsi1", "detach"))
	d.wantPlanError(t, with("scsi2", "detach"), "the data of scsi1 would be left unused")
	plan, diagnostics := d.Plan(t, with("scsi2", "detach").With(t, "disks.scsi2.size_gib", 2))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	diagnostics.Warnings().WantContains(t, "scsi2 will be new", "scsi1 (local-lvm:vm-20000-disk-0) is detached and keeps its data", "attach")
}

// TestSeedAvoidsSlotOfImage checks that the seed takes another slot if an image is configured in its
// default slot, both in a new VM and in one whose seed is already there.
func TestSeedAvoidsSlotOfImage(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]block{"new": nil, "changed": {}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			with := func(extra block) block {
				all := block{"seed": block{"storage": "seeds", "user_data": "#cloud-config\n{}\n"}}
				maps.Copy(all, extra)
				return config(all)
			}
			if before != nil {
				d.apply(t, with(before))
			}
			d.apply(t, with(block{"cdrom": block{"ide2": block{"volume_id": "local:iso/debian-13.1.0-amd64-netinst.iso"}}}))
			real := d.real(t)
			if !strings.HasPrefix(real["ide2"], "local:iso/debian") || !strings.HasPrefix(real["ide0"], "seeds:iso/") {
				t.Errorf("the drives are ide2=%s, ide0=%s, want the image in ide2 and the seed in ide0", real["ide2"], real["ide0"])
			}
		})
	}
}

// TestTemplateWithoutDisks checks that a clone without volumes can go to any node, whatever the
// provider's default storage.
func TestTemplateWithoutDisks(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", block{
		"vmid_range": idRange["vmid_range"], "defaults": block{"storage": "local-lvm"},
	})
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 9500, byhand.Params{"name": "bare"}))
	protocol.Must(t, lab.Hand.Task(t.Context(), "POST", "/nodes/pve1/qemu/9500/template", nil))
	d := &device{lab.Manage(t, "proxmox_vm"), lab}
	d.apply(t, config(block{"template": 9500, "node": "pve2", "disks": block{"scsi1": block{"size_gib": 1}}}))
	if node := d.State["node"]; node != "pve2" {
		t.Errorf("the VM is on %v, want pve2", node)
	}
}

// TestVMIDTakenByAnotherGuest checks that only the apply fails if another managed guest has the
// VMID, which may be free by the time it is needed.
func TestVMIDTakenByAnotherGuest(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(nil))
	plan, diagnostics := d.lab.Manage(t, "proxmox_vm").Plan(t, config(block{"name": "other"}))
	if len(diagnostics) > 0 {
		t.Fatal(diagnostics)
	}
	plan.Apply(t).Single(t, "the VMID is already in use", "Choose another vmid")
}

// TestImportedBootOrder checks that the state of an imported VM immediately reflects the boot
// order, which PVE changes with the drives.
func TestImportedBootOrder(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(nil))
	imported, diagnostics := d.lab.Import(t, "proxmox_vm", "", block{"vmid": 20000})
	if imported == nil {
		t.Fatal(diagnostics)
	}
	vm := &device{imported, d.lab}
	vm.apply(t, config(block{"cdrom": block{"ide0": block{"volume_id": "local:iso/debian-13.1.0-amd64-netinst.iso"}}}))
	if order := vm.State["boot_order"]; !strings.Contains(fmt.Sprint(order), "ide0") {
		t.Errorf("boot_order is %v, want it to include ide0", order)
	}
}
