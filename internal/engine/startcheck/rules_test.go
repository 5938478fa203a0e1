package startcheck_test

import (
	"maps"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/engine/startcheck"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

type o = protocol.Object

func newLab(t *testing.T, version string) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 1000}, provider.New("test")(), "full", o{
		"vmid_range": o{"first": 20000, "last": 20099}, "template_range": o{"first": 9100, "last": 9199},
		"defaults": o{"node": "pve1", "storage": "local-lvm", "bridge": "vmbr0"},
	})
}

func with(all ...o) o {
	merged := o{}
	for _, each := range all {
		maps.Copy(merged, each)
	}
	return merged
}

var (
	blank     = o{"name": "app", "vmid": 20000, "boot_order": []any{"net0"}, "network": o{"net0": o{}}, "stop": o{"shutdown_timeout": "0s"}}
	container = o{"hostname": "app", "vmid": 20000, "template": "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"}
	numa      = o{"cpu": o{"numa": true}}
	hotplug   = with(numa, o{"hotplug": []any{"disk", "network", "memory"}})
)

func arm(config o) o { return with(config, o{"architecture": "aarch64"}) }

func memory(mib any) o { return o{"memory": o{"mib": mib}} }

func node(attributes o) o {
	return with(numa, memory(512), o{"numa_nodes": o{"numa0": with(o{"cpus": []any{"0"}, "memory_mib": 512}, attributes)}})
}

func igd(attributes o) o {
	return o{"vga": o{"type": "none"}, "pci": o{"hostpci0": with(o{"host": "00:02", "legacy_igd": true}, attributes)}}
}

func mount(attributes o) o {
	return o{"mount_points": o{"mp0": with(o{"path": "/srv", "size_gib": 1, "backup": true}, attributes)}}
}

// planCase is a configuration, and words of the one diagnostic that its plan has, or "" for none.
type planCase struct {
	config o
	says   string
}

var vmCases = []planCase{
	{with(hotplug, memory(1024)), ""},
	{with(hotplug, memory(17408)), ""},
	{with(hotplug, memory(18432)), ""},
	{with(hotplug, memory(2300)), "Set it to 2048 or 2560"},
	{with(hotplug, memory(17920)), "Set it to 17408 or 18432"},
	{with(hotplug, o{"memory": o{"mib": 2560, "hugepages": "1024"}}), "Set it to 2048 or 3072"},
	{with(hotplug, memory(512)), "memory.mib is 512. Set it to at least 1024"},
	{with(hotplug, memory(4096), o{"cpu": o{"numa": true, "phys_bits": "33"}}), "the limit is 2048"},
	{with(hotplug, memory(1033216)), "the limit is 524288"},
	{with(hotplug, memory(1033216), o{"power": "stopped", "cpu": o{"numa": true, "type": "host"}}), ""},
	{with(hotplug, memory(1024), o{"cpu": nil}), "requires NUMA"},
	{with(hotplug, node(o{"memory_mib": 1024}), memory(1024)), "not work with numa_nodes"},
	{with(hotplug, memory(1024), o{"virtiofs": o{"virtiofs0": o{"mapping": "share"}}}), "not work with virtiofs"},
	// PVE checks this in each update, so a clone fails at once, and a blank VM at the next change of its memory.
	{o{"template": 9000, "memory": o{"mib": 512, "balloon_mib": 1024}}, "balloon_mib is 1024, but memory.mib is 512"},
	{o{"memory": o{"hugepages": "2"}}, "Huge pages require NUMA"},
	{with(numa, o{"memory": o{"hugepages": "any"}}), ""},
	{o{"cpu": o{"numa": true, "sockets": 2}, "memory": o{"mib": 3072, "hugepages": "1024"}}, "Each socket gets 1536 MiB"},
	{with(node(o{"host_nodes": []any{"0"}, "policy": "bind"}), o{"memory": o{"mib": 512, "hugepages": "1024"}}), "multiple of 1024"},
	{with(node(nil), o{"memory": o{"mib": 512, "hugepages": "2"}}), "exactly one host node"},
	{node(nil), ""},
	{with(node(o{"memory_mib": 100}), o{"cpu": nil}), ""},
	{node(o{"memory_mib": nil}), "A NUMA node needs memory"},
	{node(o{"memory_mib": 256}), "256 MiB together, but memory.mib is 512"},
	{node(o{"host_nodes": []any{"0"}}), "needs a policy"},
	{node(o{"cpus": []any{"1-0"}}), "Write 1-0 as 0-1"},
	{node(o{"host_nodes": []any{"1-0"}, "policy": "bind"}), "Write 1-0 as 0-1"},

	{o{"cpu": o{"vcpus": 2}}, "cores times sockets is 1"},
	{o{"architecture": "aarch64", "hotplug": []any{"cpu"}, "cpu": o{"cores": 2}}, "requires the x86_64"},
	{arm(o{"cdrom": o{"ide2": o{"volume_id": "none"}}}), "a drive in ide2"},
	{arm(o{"disks": o{"ide0": o{"size_gib": 1}}}), "a drive in ide0"},
	{arm(o{"cloud_init": o{"drive_slot": "ide3"}}), "a drive in ide3"},
	{arm(o{"seed": o{"storage": "seeds", "slot": "ide1", "user_data": "#cloud-config\n{}"}}), "a drive in ide1"},
	{arm(o{"cdrom": o{"sata0": o{"volume_id": "none"}}, "serial": o{"serial0": o{}}, "machine": o{"type": "virt"}}), ""},
	{o{"node": "pve3", "cdrom": o{"ide2": o{"volume_id": "none"}}}, "a drive in ide2"},
	{arm(o{"template": 9000, "drop_inherited": []any{"ide2"}, "cpu": o{"type": "max"}, "bios": "ovmf", "efi_disk": o{}, "boot_order": nil}), "--delete vmgenid"},
	{arm(o{"scsi_controller": "lsi", "cloud_init": o{}}), `Set scsi_controller = "virtio-scsi-single"`},
	{arm(o{"scsi_controller": "lsi", "disks": o{"virtio0": o{"size_gib": 1}}}), ""},
	{arm(o{"scsi_controller": "virtio-scsi-pci", "disks": o{"scsi0": o{"size_gib": 1}, "sata0": o{"size_gib": 1}}}), ""},
	{arm(o{"disks": o{"sata0": o{"size_gib": 1}}}), "All disks of the VM are in SATA slots"},
	{arm(o{"bios": "seabios"}), "without any firmware"},
	{arm(o{"bios": "seabios", "args": "-kernel /boot/vmlinuz"}), ""},
	{arm(o{"machine": o{"type": "q35"}}), `Set machine.type = "virt"`},
	{o{"machine": o{"type": "virt"}}, "is an x86 VM"},
	{arm(o{"cpu": o{"type": "x86-64-v3"}}), "is an ARM VM"},
	{o{"node": "pve3", "cpu": o{"type": "EPYC"}}, "is an ARM VM"},
	{o{"cpu": o{"type": "cortex-a72"}}, "is an x86 VM"},
	{arm(o{"cpu": o{"type": "cortex-a72"}}), ""},
	{arm(o{"cpu": o{"type": "host"}}), "not that of its node"},
	{o{"node": "pve3", "architecture": "x86_64", "kvm": true}, "Set kvm = false"},
	{o{"node": "pve3", "cpu": o{"type": "cortex-a72"}}, "Set it to host or max"},
	{o{"node": "pve3", "cpu": o{"type": "cortex-a72"}, "kvm": false}, ""},
	{o{"node": "pve3", "cpu": o{"type": "host"}, "kvm": true}, ""},
	{arm(o{"cpu": o{"type": "max", "flags": []any{"+aes"}}}), "CPU flags"},
	{arm(o{"cpu": o{"type": "max", "phys_bits": "40"}}), "Remove cpu.phys_bits"},
	{arm(o{"tpm": o{}}), "a TPM"},
	{arm(o{"serial": o{"serial1": o{}}}), "Keep only serial0"},
	{arm(o{"parallel": o{"parallel0": o{"device": "/dev/parport0"}}}), "a parallel port"},
	{arm(o{"agent": o{"enabled": true, "type": "isa"}}), "ISA port"},
	{arm(o{"watchdog": o{"model": "ib700"}}), "i6300esb"},
	{o{"cpu": o{"type": "kvm64", "phys_bits": "31"}, "kvm": false}, "from 32 to 52"},
	{o{"cpu": o{"type": "kvm64", "phys_bits": "53"}}, "from 32 to 52"},
	{o{"cpu": o{"type": "kvm64", "phys_bits": "53"}, "kvm": false}, ""},
	{o{"bios": "ovmf", "cpu": o{"type": "kvm32"}}, "64-bit CPU type"},
	{o{"amd_sev": o{"type": "std"}}, "SEV requires UEFI"},
	{o{"intel_tdx": o{"type": "tdx", "attestation": false}}, "TDX requires UEFI"},
	{o{"machine": o{"viommu": "intel"}}, "requires the q35"},
	{o{"machine": o{"type": "q35", "viommu": "intel", "aw_bits": 40}}, "39 or 48"},
	{o{"machine": o{"aw_bits": 40}}, "needs a virtual IOMMU"},
	{o{"os_type": "win11", "efi_disk": o{"type": "2m"}}, `type = "4m"`},
	{o{"os_type": "win11", "tpm": o{"version": "v1.2"}}, `version = "v2.0"`},
	{o{"os_type": "win11", "efi_disk": o{"type": "4m"}, "tpm": o{"version": "v2.0"}}, ""},
	{o{"os_type": "win11"}, ""},

	{o{"vga": o{"type": "serial0", "clipboard": "vnc"}, "serial": o{"serial0": o{}}}, "graphical display"},
	{o{"vga": o{"type": "serial1"}, "serial": o{"serial0": o{}}}, "serial port that the VM lacks"},
	{o{"usb": o{"usb5": o{"host": "spice"}}, "os_type": "other"}, "above usb4"},
	{o{"usb": o{"usb5": o{"host": "spice"}}, "os_type": "l26"}, ""},
	{o{"usb": o{"usb5": o{"host": "spice"}}, "os_type": "l26", "machine": o{"type": "pc-q35-7.0"}}, "above usb4"},
	{o{"network": o{"net0": o{"mtu": 500}}}, "at least 576"},
	{o{"network": o{"net0": o{"mtu": 500, "model": "e1000"}}}, ""},
	{o{"network": o{"net0": o{"mtu": 1}}}, ""},
	{nic(1501), "at most 1500"},
	{o{"network": o{"net0": o{"mtu": 9000, "model": "e1000"}}}, ""},
	{machine("pc-q35-9.7"), "Its newest is pc-q35-11.0+pve2"},
	{machine("pc-i440fx-1.4"), "does not have pc-i440fx-1.4"},
	{machine("pc-q35-9.2+pve2"), "does not have"},
	{machine("pc-q35-9.1+pve0.pxe"), ""},
	{machine("pc-q35-4.0.1"), ""},
	{disk(o{"aio": "native", "cache": "writethrough"}), "cache is writethrough"},
	{disk(o{"aio": "native", "cache": "directsync"}), ""},
	{disk(o{"limits": o{"mbps_read": 2.5, "mbps_read_max": 2}}), "Raise mbps_read_max to at least 2.5"},
	{o{"vga": o{"type": "cirrus", "memory_mib": 32}}, "4, 8 or 16"},
	{o{"shared_memory": o{"size_mib": 48}}, "power of two"},
	{o{"shared_memory": o{"size_mib": 64}}, ""},
	{node(o{"cpus": []any{"0-1"}}), "vCPUs are 0 to 0"},
	{o{"os_type": "win10", "virtiofs": o{"virtiofs0": o{"mapping": "share", "expose_acl": true}}}, "Remove expose_acl"},
	{o{"disks": o{"scsi0": o{"size_gib": 1, "snapshot": true}}}, "older than 10.0"},
	{o{"disks": o{"scsi0": o{"size_gib": 1, "snapshot": true}}, "machine": o{"type": "pc-q35-9.2"}}, ""},

	{o{"pci": o{"hostpci0": o{"host": "01:00", "pcie": true}}}, "requires the q35"},
	{o{"pci": o{"hostpci0": o{"host": "01:00.0;01:00.1", "mdev": "nvidia-63"}}}, "single PCI function"},
	{o{"pci": o{"hostpci0": o{"host": "01:00"}, "hostpci1": o{"host": "0000:01:00.0"}}}, "already in hostpci0"},
	{o{"pci": o{"hostpci0": o{"host": "01:00.0", "mdev": "a"}, "hostpci1": o{"host": "01:00.0", "mdev": "a"}}}, ""},
	{igd(nil), ""},
	{with(igd(nil), o{"pci": o{"hostpci0": o{"host": "00:02", "legacy_igd": true}, "hostpci1": o{"mapping": "gpu", "legacy_igd": true}}}), "only one device"},
	{with(igd(nil), o{"vga": nil}), "without a display"},
	{igd(o{"rombar": false}), "requires rombar"},
	{igd(o{"primary_gpu": true}), "with primary_gpu"},
	{igd(o{"mdev": "a"}), "with mdev"},
	{with(igd(nil), o{"machine": o{"type": "q35"}}), "with the q35"},
	{igd(o{"host": "01:00.0"}), "only for the device 00:02.0"},
}

var containerCases = []planCase{
	{nic(9000), "at most 1500"},
	{o{"root_volume": o{"quota": true}}, "cannot use quotas"},
	{mount(o{"quota": true}), "cannot use quotas"},
	{with(mount(o{"quota": true}), o{"unprivileged": false}), ""},
	{o{"root_volume": o{"id_map": "u:0:1000:10;u:20:1009:1"}}, "have an id in common"},
	{mount(o{"id_map": "g:5:1000:1;g:0:2000:10"}), "have an id in common"},
	{mount(o{"id_map": "u:0:1000:10;u:10:1010:1;g:0:1000:10"}), ""},
	{o{"network": o{"net0": o{"host_managed": true, "ipv6": o{"method": "auto"}}}}, "SLAAC"},
	{o{"network": o{"net0": o{"host_managed": true, "link_down": true, "ipv6": o{"method": "auto"}}}}, ""},
	{o{"network": o{"net0": o{"host_managed": true, "ipv4": o{"method": "dhcp", "gateway": "10.0.0.1"}}}}, "needs a static address"},
	{o{"network": o{"net0": o{"host_managed": true, "ipv4": o{"address": "10.0.0.2/24", "gateway": "10.0.0.1"}}}}, ""},
	{o{"network": o{"net0": o{"ipv4": o{"method": "dhcp", "gateway": "10.0.0.1"}}}}, ""},
	{o{"network": o{"net0": o{"host_managed": true, "ipv6": o{"method": "dhcp", "gateway": "2001:db8::1"}}}}, "needs a static address"},
	{o{"network": o{"net0": o{"host_managed": true, "ipv6": o{"method": "dhcp", "gateway": "fe80::1"}}}}, ""},
	{o{"network": o{"net0": o{}, "net1": o{"name": "eth0"}}}, "net0 and net1 are both named eth0"},
	{o{"network": o{"net0": o{"name": "eth1"}, "net1": o{"name": "eth0"}}}, ""},
	{o{"network": o{"net0": o{"name": "lo"}}}, "both named lo"},
	{o{"network": o{"net0": o{"name": strings.Repeat("a", 16)}}}, "at most 15 characters"},
	{o{"network": o{"net0": o{"name": strings.Repeat("a", 15)}}}, ""},
	{o{"hostname": strings.Repeat("a", 61) + ".com"}, "at most 64 characters"},
	{o{"hostname": strings.Repeat("a", 60) + ".com"}, ""},
	{o{"root_volume": o{"mount_options": []any{"noatime", "noexec"}}}, "Remove noexec"},
	{mount(o{"mount_options": []any{"noexec"}}), ""},
	{o{"passthrough": o{"dev0": o{"path": "/dev/net/tun"}, "dev1": o{"path": "/dev/net/tun"}}}, "dev0 and dev1 are both"},
	{o{"passthrough": o{"dev0": o{"path": "/dev/net/tun"}, "dev1": o{"path": "/dev/fuse"}}}, ""},
}

var slot = regexp.MustCompile(`\.[a-z]+\d+(\.|$)`)

func TestEachRule(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	protocol.Must(t, lab.Faults().SetArchitecture("pve3", "aarch64"))
	lab.LoginAsRoot(t)
	broken := map[[2]string]bool{}
	run := func(resource string, base o, cases []planCase) {
		for _, test := range cases {
			_, said := lab.Manage(t, resource).Plan(t, with(base, test.config))
			switch {
			case test.says == "" && len(said) == 0:
			case test.says == "" || len(said) != 1 || !strings.Contains(said.String(), test.says):
				t.Errorf("%v: got %s, want %q", test.config, said, test.says)
			default:
				broken[[2]string{slot.ReplaceAllString(protocol.Path(said[0]), ".*$1"), said[0].Summary}] = true
			}
		}
	}
	run("proxmox_vm", blank, vmCases)
	// PVE would create this VM, and reject the same settings in a clone or an update.
	run("proxmox_vm", blank, []planCase{{o{"memory": o{"balloon_mib": 4096}}, "balloon_mib is 4096, but memory.mib is 2048"}})
	run("proxmox_container", container, containerCases)
	lab = newLab(t, "9.3")
	run("proxmox_vm", blank, []planCase{{machine("pc-i440fx-4.2"), "no VM with a machine version below 5.0"}})
	for _, rule := range startcheck.Rules() {
		if !broken[rule] {
			t.Errorf("no case breaks the rule %q", rule)
		}
	}
}

// TestEachRefusalIsTrue applies each case that the plan rejects, with the check ignored.
func TestEachRefusalIsTrue(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	run := func(resource string, base o, cases []planCase) {
		for _, test := range cases {
			t.Run(test.says, func(t *testing.T) {
				protocol.OnFakeClock(t, func(t *testing.T) {
					lab, step := newLab(t, "9.2"), protocol.Step{Config: with(base, test.config)}
					protocol.Must(t, lab.Faults().SetArchitecture("pve3", "aarch64"))
					lab.LoginAsRoot(t)
					refusal := lab.Manage(t, resource).Save(t, step).Planning.Errors()
					if len(refusal) == 0 {
						return
					}
					lab.Reconfigure(t, o{"ignore_checks": []any{"settings"}})
					run := lab.Manage(t, resource).Run(t, step)
					if len(run.Applying.Errors()) == 0 {
						t.Errorf("%v: the plan is %s, and the lab accepts it despite %q", test.config, run.Verb, refusal[0].Summary)
					}
				})
			})
		}
	}
	run("proxmox_vm", blank, vmCases)
	run("proxmox_container", container, containerCases)
}
