package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/spelling"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/resources/vm"
	"terraform-provider-proxmox/pvelab"
)

// TestOddSpellings checks, for each setting and each nested group in the table, that any value that
// passes the plan can be applied and then plans empty.
func TestOddSpellings(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 29999}, "defaults": protocol.Object{"bridge": "vmbr0"},
	})
	lab.LoginAsRoot(t)
	base := protocol.Object{"name": "odd", "template": 9000, "power": "stopped"}
	spelling.Try(t, workers, func() *protocol.Resource { return lab.Manage(t, "proxmox_vm") }, base, spelling.Cases(vm.Table, oddSamples()))
}

// oddSamples returns the samples of the random configurations, plus the slots to test.
func oddSamples() spelling.Samples {
	samples := spelling.Samples{
		"drop_inherited":   []string{"net1", "net2"},
		"disks.moved_from": "sata5",
		"disks":            spelling.Slot{Name: "scsi5", Beside: protocol.Object{"size_gib": 1.0}}, "disks.size_gib": 1.5, "disks.storage": "local-lvm",
		"disks.attach":                       "local-lvm:vm-20000-disk-7",
		"disks.host_device":                  "/dev/sdb",
		"disks.lun":                          "san:0.0.1.scsi-36",
		"disks.volume":                       "local-lvm:vm-20001-disk-0",
		"reinstall.keep":                     []string{"scsi1", "scsi2"},
		"reinstall.erase":                    []string{"scsi1", "scsi2"},
		"reinstall.trigger":                  "v1",
		"cloud_init.drive_slot":              "ide0",
		"cloud_init.drive_storage":           "local-lvm",
		"disks.import_from":                  image,
		"network":                            spelling.Slot{Name: "net1"},
		"serial":                             spelling.Slot{Name: "serial1"},
		"usb":                                spelling.Slot{Name: "usb1", Beside: protocol.Object{"mapping": "dongle"}},
		"pci":                                spelling.Slot{Name: "hostpci1", Beside: protocol.Object{"mapping": "gpu"}},
		"virtiofs":                           spelling.Slot{Name: "virtiofs1", Beside: protocol.Object{"mapping": "share"}},
		"cdrom":                              spelling.Slot{Name: "sata3", Beside: protocol.Object{"volume_id": "none"}},
		"numa_nodes":                         spelling.Slot{Name: "numa0", Beside: protocol.Object{"cpus": []any{"0"}}},
		"parallel":                           spelling.Slot{Name: "parallel0"},
		"cloud_init.interfaces":              spelling.Slot{Name: "net0"},
		"audio":                              protocol.Object{"device": "AC97"},
		"rng":                                protocol.Object{"source": "/dev/urandom"},
		"shared_memory":                      protocol.Object{"size_mib": 16.0},
		"amd_sev":                            protocol.Object{"type": "std"},
		"intel_tdx":                          protocol.Object{"type": "tdx", "attestation": false},
		"name":                               "odd-one",
		"args":                               "-no-reboot",
		"hook_script":                        "local:snippets/hook.pl",
		"cpu.affinity":                       "0,2-3",
		"parallel.device":                    "/dev/parport0",
		"shared_memory.name":                 "ring",
		"pci.host":                           "0000:01:00.0",
		"pci.rom_file":                       "vbios.bin",
		"on_destroy.shutdown_timeout":        "90s",
		"stop.shutdown_timeout":              "90s",
		"cloud_init.dns.servers":             []string{"10.0.0.1", "2001:db8::1"},
		"cloud_init.ssh_keys":                []string{vm.SSHKey('a') + " me@x", vm.SSHKey('b')},
		"tags":                               []string{"prod", "web"},
		"boot_order":                         []string{"scsi0", "net0"},
		"cpu.flags":                          []string{"+aes", "-pcid"},
		"numa_nodes.cpus":                    []string{"0", "1"},
		"numa_nodes.host_nodes":              []string{"0", "1"},
		"network.trunks":                     []string{"10", "20-29"},
		"memory.mib":                         1024.0,
		"cpu.level":                          30.0,
		"migration.speed_mbps":               10.0,
		"memory.balloon_mib":                 256.0,
		"numa_nodes.memory_mib":              256.0,
		"cloud_init.interfaces.ipv4.address": "10.0.0.5/24", "cloud_init.interfaces.ipv4.gateway": "10.0.0.1",
		"cloud_init.interfaces.ipv6.address": "2001:db8::5/64", "cloud_init.interfaces.ipv6.gateway": "2001:db8::1",
	}
	for at, values := range vm.Samples {
		if _, known := samples[at]; !known {
			samples[at] = values[len(values)-1]
		}
	}
	return samples
}
