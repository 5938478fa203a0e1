package vm_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// bare configures a VM without a template or options, on a directory storage.
func bare(attributes block) block {
	return fresh(merged(block{
		"storage": "shared-nfs", "disks": block{"scsi0": block{"size_gib": 1}}, "network": block{"net0": block{"bridge": "vmbr0"}}, "boot_order": []any{"scsi0"},
	}, attributes))
}

// comparableValues returns a VM's settings by PVE's key, and a device's options as "key.option". It omits what
// identifies the VM or a volume, and what the configuration of [bare] sets.
func comparableValues(config map[string]string) map[string]string {
	values := map[string]string{}
	for key, value := range config {
		switch {
		case slices.Contains([]string{"name", "description", "digest", "meta", "smbios1", "vmgenid", "boot"}, key):
		case key == "machine" && strings.HasPrefix(value, "pc-q35-"): // PVE pins the version for Windows.
			values[key] = "q35"
		case strings.HasSuffix(key, "0"):
			head, options, _ := strings.Cut(value, ",")
			values[key], _, _ = strings.Cut(head[strings.LastIndex(head, ".")+1:], "=") // A volume's format, or a model.
			for option := range strings.SplitSeq(options, ",") {
				if name, text, _ := strings.Cut(option, "="); name != "size" && name != "bridge" && name != "ms-cert" {
					values[key+"."+name] = text
				}
			}
		default:
			values[key] = value
		}
	}
	return values
}

// TestNewVMHasTheValuesOfTheWizard compares a VM without options with what the wizard of pve-manager 9.3.1 sends, and
// requires a reason for each difference.
func TestNewVMHasTheValuesOfTheWizard(t *testing.T) {
	t.Parallel()
	const sameInPVE = "it is PVE's default"
	linux := map[string]string{
		"ostype": "l26", "cpu": "x86-64-v2-AES", "cores": "1", "sockets": "1", "numa": "0", "memory": "2048", "scsihw": "virtio-scsi-single",
		"scsi0": "qcow2", "scsi0.iothread": "1", "net0": "virtio", "net0.firewall": "1", "ide2": "none,media=cdrom",
	}
	windows := maps.Clone(linux)
	maps.Copy(windows, map[string]string{
		"ostype": "win11", "memory": "4096", "machine": "q35", "bios": "ovmf", "net0": "e1000",
		"efidisk0": "qcow2", "efidisk0.efitype": "4m", "efidisk0.pre-enrolled-keys": "1", "tpmstate0": "qcow2", "tpmstate0.version": "v2.0",
	})
	type difference struct{ ours, reason string }
	ofLinux := map[string]difference{
		"cpu":           {"x86-64-v2", "a node without AES would not start the VM"},
		"net0.firewall": {"", "it adds a bridge for each device, and filters nothing until the guest's firewall is enabled"},
		"ide2":          {"", "a VM has only the drives that it configures"},
		"cores":         {"", sameInPVE}, "sockets": {"", sameInPVE}, "numa": {"", sameInPVE},
	}
	ofWindows := maps.Clone(ofLinux)
	maps.Copy(ofWindows, map[string]difference{
		"efidisk0.pre-enrolled-keys": {"", "Secure Boot would keep an unsigned image from booting"},
		"net0":                       {"virtio", "a device's model does not depend on the OS type, and the wizard also takes VirtIO with its driver ISO"},
	})
	for name, test := range map[string]struct {
		config      block
		wizard      map[string]string
		differences map[string]difference
	}{"Linux": {bare(nil), linux, ofLinux}, "Windows 11": {bare(block{"os_type": "win11"}), windows, ofWindows}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.3")
			d.apply(t, test.config)
			want, got := maps.Clone(test.wizard), comparableValues(d.real(t))
			for key, differs := range test.differences {
				if want[key] == differs.ours || differs.reason == "" {
					t.Errorf("%s needs a difference and its reason", key)
				}
				want[key] = differs.ours
			}
			if maps.DeleteFunc(want, func(_, value string) bool { return value == "" }); !maps.Equal(got, want) {
				t.Errorf("the VM has\n%v, want\n%v", got, want)
			}
			d.snapshot(t, "first")
			if diagnostics := d.Apply(t, nil).Errors(); len(diagnostics) != 0 || len(d.volumesOfVM(t, "shared-nfs")) != 0 {
				t.Errorf("the destroy has left %v: %s", d.volumesOfVM(t, "shared-nfs"), diagnostics)
			}
		})
	}
}

func TestNewWindowsOnEachVersion(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		d := newDevice(t, version)
		d.apply(t, bare(block{"os_type": "win11", "power": "running"}))
		if format := comparableValues(d.real(t))["tpmstate0"]; (format == "raw") != (version < "9.1") {
			t.Errorf("the TPM state has the format %q", format)
		}
	})
}

// TestVMWithTheDefaultsOfPVEKeepsThem has a VM as earlier releases created it: the state and its records are the same,
// and the VM has only the SCSI controller.
func TestVMWithTheDefaultsOfPVEKeepsThem(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	earlier := block{"storage": "local-lvm", "bios": "ovmf"}
	d.apply(t, bare(earlier))
	d.byHand(t, byhand.Params{"delete": "cpu,memory,ostype,efidisk0", "scsi0": strings.Replace(d.real(t)["scsi0"], ",iothread=1", "", 1)}, byhand.Params{"delete": "unused0"})
	d.lab.Reconfigure(t, block{"defaults": block{"storage": "local-lvm"}})
	d.Refresh(t)
	d.WantEmpty(t, bare(earlier))

	before := d.real(t)
	d.apply(t, bare(merged(earlier, block{"tags": []any{"a"}, "cpu": block{"cores": 2}, "disks": block{"scsi0": block{"size_gib": 1, "discard": true}}})))
	d.wantChanged(t, before, "tags", "cores", "scsi0")
	d.has(t, map[string]string{"scsi0": strings.Replace(before["scsi0"], ",size", ",discard=on,size", 1)})
	d.apply(t, bare(earlier))
	d.wantChanged(t, before)
}

func TestDeletedLinesReturnToTheValuesOfTheWizard(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{"proxmox_vm", "proxmox_template"} {
		d := newDevice(t, "9.2").besideInLab(t, resource)
		with := func(attributes block) block {
			all := bare(attributes)
			if resource == "proxmox_template" {
				d.lab.Reconfigure(t, block{"template_range": block{"first": 9100, "last": 9199}})
				maps.DeleteFunc(all, func(name string, _ any) bool { return name == "template" || name == "power" || name == "vmid" })
			}
			return all
		}
		d.apply(t, with(block{
			"os_type": "other", "cpu": block{"type": "kvm64"}, "memory": block{"mib": 512}, "disks": block{"scsi0": block{"size_gib": 1, "iothread": false}},
		}))
		d.has(t, map[string]string{"ostype": "other", "cpu": "kvm64", "memory": "512"})
		d.apply(t, with(nil))
		if d.has(t, map[string]string{"ostype": "l26", "cpu": "x86-64-v2", "memory": "2048"}); !strings.Contains(d.real(t)["scsi0"], "iothread=1") {
			t.Errorf("%s has the disk %s", resource, d.real(t)["scsi0"])
		}
	}
}

// TestSpellingOutWhatWindowsGets adds the lines that a Windows VM does not need, and deletes them again.
func TestSpellingOutWhatWindowsGets(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	windows := block{"os_type": "win11", "power": "running"}
	spelled := merged(windows, block{
		"bios": "ovmf", "machine": block{"type": "q35"}, "efi_disk": block{"type": "4m"}, "tpm": block{"version": "v2.0"},
		"memory": block{"mib": 4096}, "cpu": block{"type": "x86-64-v2"}, "disks": block{"scsi0": block{"size_gib": 1, "iothread": true}},
	})
	d.apply(t, bare(windows))
	before := d.real(t)
	for _, attributes := range []block{spelled, windows} {
		if diagnostics := d.converge(t, bare(attributes)); len(diagnostics) != 0 {
			t.Error(diagnostics)
		}
		d.wantChanged(t, before)
	}
}

// TestAnotherEFIDisk follows the remedy for a setting that is fixed.
func TestAnotherEFIDisk(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	with := func(disk any) block { return bare(block{"bios": "ovmf", "efi_disk": disk}) }
	d.apply(t, with(nil))
	d.wantPlanError(t, with(block{"pre_enrolled_keys": true}), `first apply the device as it is, with on_removal = "destroy"`)
	for _, disk := range []any{block{"on_removal": "destroy"}, nil, block{"pre_enrolled_keys": true}} {
		d.converge(t, with(disk))
	}
	if disk := comparableValues(d.real(t)); disk["efidisk0.pre-enrolled-keys"] != "1" || disk["efidisk0.efitype"] != "4m" {
		t.Errorf("the VM has %v", disk)
	}
}

func TestCloneKeepsTheValuesOfItsTemplate(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.template(t, 9050, byhand.Params{"scsihw": "virtio-scsi-single", "scsi0": "shared-nfs:1", "bios": "ovmf"})
	d.apply(t, config(block{"template": 9050, "os_type": "win11", "disks": block{"scsi0": block{"size_gib": 2}}}))
	d.has(t, map[string]string{"cpu": "", "memory": "64", "efidisk0": "", "tpmstate0": "", "scsi0": "shared-nfs:20000/vm-20000-disk-0.raw,size=2G"})
}

func TestUEFIWithoutAnyStorageGetsNoEFIDisk(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, bare(block{"bios": "ovmf", "storage": nil, "disks": nil, "boot_order": []any{"net0"}}))
	d.has(t, map[string]string{"bios": "ovmf", "efidisk0": ""})
}

func TestPlanOfANewGuestShowsTheDefaultStorageAndPool(t *testing.T) {
	t.Parallel()
	container := block{"hostname": "device", "vmid": 20000, "node": "pve1", "power": "stopped", "template": "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"}
	for name, test := range map[string]struct {
		resource string
		config   block
		storage  string
		want     any
	}{
		"VM":                    {"proxmox_vm", bare(block{"storage": nil}), "storage", "local-lvm"},
		"clone":                 {"proxmox_vm", config(nil), "storage", "local-lvm"},
		"linked clone":          {"proxmox_vm", config(block{"linked_clone": true}), "storage", nil},
		"container":             {"proxmox_container", container, "root_volume.storage", "local-lvm"},
		"container with a size": {"proxmox_container", merged(container, block{"root_volume": block{"size_gib": 2}}), "root_volume.storage", "local-lvm"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2").besideInLab(t, test.resource)
			protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/pools", byhand.Params{"poolid": "shown"}, nil))
			if test.resource == "proxmox_vm" {
				d.lab.Reconfigure(t, block{"defaults": protocol.Unknown})
				if plan, diagnostics := d.Plan(t, test.config); plan == nil || plan.After["pool"] != protocol.Unknown {
					t.Fatalf("with unknown defaults, the plan is %v: %s", plan, diagnostics)
				}
			}
			d.lab.Reconfigure(t, block{"defaults": block{"storage": "local-lvm", "pool": "shown"}})
			plan, diagnostics := d.Plan(t, test.config)
			if plan == nil {
				t.Fatal(diagnostics)
			}
			if pool, storage := plan.After["pool"], plan.After.Get(t, test.storage); pool != "shown" || storage != test.want {
				t.Errorf("the plan has the pool %v and the storage %v", pool, storage)
			}
			d.converge(t, test.config)
			d.lab.Reconfigure(t, block{"defaults": block{"storage": "shared-nfs"}})
			d.Refresh(t)
			d.WantEmpty(t, test.config)
		})
	}
}
