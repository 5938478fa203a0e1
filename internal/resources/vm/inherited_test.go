package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func withStaticAddress(address string) block {
	return config(block{
		"network": block{"net0": block{"bridge": "vmbr0"}}, "disks": block{"scsi0": block{"size_gib": 20}}, "agent": block{"enabled": false},
		"cloud_init": block{"interfaces": block{"net0": block{"ipv4": block{"address": address + "/24"}}}},
	})
}

func TestFilledValues(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	for _, address := range []string{"192.0.2.10", "192.0.2.11"} {
		if diagnostics := d.Apply(t, withStaticAddress(address)).Without("new SSH host keys"); len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		mac := d.State.At(t, "addresses", "net0")["mac"]
		d.State.At(t, "network", "net0").Want(t, block{"mac_address": mac, "model": nil})
		d.State.Want(t, block{"memory": nil, "storage": nil})
		d.State.At(t, "disks", "scsi0").Want(t, block{"storage": "shared-nfs", "format": nil})
		d.WantEmpty(t, withStaticAddress(address))
	}
}

func TestStateWithRemovedAttributesPlansEmpty(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, withStaticAddress("192.0.2.10"))
	nic := d.State.At(t, "network", "net0")
	nic["mac_address"], nic["ipv4_addresses"], nic["ipv6_addresses"] = nil, []any{"192.0.2.10"}, []any{}
	d.State["mac_addresses"] = block{"net0": "BC:24:11:00:00:01"}
	d.Forget(t)
	if plan, diagnostics := d.Plan(t, withStaticAddress("192.0.2.10")); plan == nil || !plan.Empty() {
		t.Errorf("without a refresh the plan is not empty: %s", diagnostics)
	}
	d.WantEmpty(t, withStaticAddress("192.0.2.10"))
}

// reportingInherited returns a VM of a provider with report_inherited_values.
func reportingInherited(t *testing.T) *device {
	t.Helper()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", merged(idRange, block{
		"report_inherited_values": true, "defaults": block{"pool": "terraform"},
	}))
	d := &device{lab.Manage(t, "proxmox_vm"), lab}
	if diagnostics := d.Apply(t, config(nil)); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	return d
}

func TestReportInheritedValues(t *testing.T) {
	t.Parallel()
	d := reportingInherited(t)
	d.State.Want(t, block{"pool": "terraform", "storage": "shared-nfs", "on_boot": false, "reboot": "never", "cloud_init": nil, "reinstall": nil})
	d.State.At(t, "memory").Want(t, block{"mib": 2048.0})
	d.State.At(t, "network", "net0").Want(t, block{"bridge": "vmbr0"})
	d.WantEmpty(t, config(nil))

	more := config(block{"memory": block{"mib": 1024}, "disks": block{"scsi1": block{"size_gib": 1}}, "network": block{"net1": block{"bridge": "vmbr0"}}, "tpm": block{"version": "v2.0"}})
	d.run(t, protocol.Step{Config: more}).Planning.Single(t, "removed that stay as they are", `disks["scsi0"]`, `network["net0"]`)
	d.apply(t, config(block{"power": "running"}))
	d.State.At(t, "memory").Want(t, block{"mib": 2048.0})
	d.State.At(t, "disks", "scsi0").Want(t, block{"storage": "shared-nfs"})
}

// TestReportedVolumeIsNoProxmoxVolume covers the attribute volume, which then names the VM's own disk.
func TestReportedVolumeIsNoProxmoxVolume(t *testing.T) {
	t.Parallel()
	d := reportingInherited(t)
	before := d.real(t)
	d.run(t, protocol.Step{Config: config(block{"description": "new"}), Ignore: []string{"disks"}})
	d.wantChanged(t, before, "description")
	if d.run(t, protocol.Step{}); d.State != nil {
		t.Error("the VM was not destroyed")
	}
}

func TestUnknownValueBesideAnInheritedSlot(t *testing.T) {
	t.Parallel()
	d := reportingInherited(t)
	protocol.Must(t, d.lab.Hand.Destroy(t.Context(), 20000))
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 9000, byhand.Params{"net1": "virtio,bridge=vmbr0"}))
	d.run(t, protocol.Step{Config: config(nil)})
	before := d.real(t)
	saved := d.run(t, protocol.Step{Config: config(block{"network": block{"net0": block{"bridge": "vmbr0"}}}), Unknown: []string{`network["net0"].bridge`}})
	saved.Planning.Single(t, "removed that stay as they are", `network["net1"]`)
	d.wantChanged(t, before)
}

func TestImportedCloudInitThatIsNotConfigured(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"cloud_init": block{"user": "ops"}}))
	imported, diagnostics := d.lab.Import(t, "proxmox_vm", "20000", nil)
	if imported == nil {
		t.Fatal(diagnostics)
	}
	cloudInit := imported.State["cloud_init"]
	vm := &device{imported, d.lab}
	vm.run(t, protocol.Step{Config: config(nil)}).Planning.Single(t, "removed that stay as they are", "cloud_init.user")
	vm.has(t, map[string]string{"ciuser": "ops"})

	vm.State["cloud_init"] = cloudInit // As release 0bfcfaf stored it.
	vm.Forget(t)
	vm.SetPrivate(t, "inherited", nil)
	vm.WantEmpty(t, config(nil))
}
