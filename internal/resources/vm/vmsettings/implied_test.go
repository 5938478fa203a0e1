package vmsettings

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/engine/settings"
)

// vmWith returns a VM that has the keys, which are written as "key:value key:value".
func vmWith(keys string, isOnARMNode bool) settings.Surroundings {
	values := map[string]string{}
	for pair := range strings.FieldsSeq(keys) {
		key, value, _ := strings.Cut(pair, ":")
		values[key] = value
	}
	if isOnARMNode {
		values[settings.OnARMNode] = "1"
	}
	return settings.Surroundings{Get: func(key string) string { return values[key] }}
}

const primaryGPU = "hostpci15:0000:01:00,x-vga=1"

// A value that is implied is not written, so it has to be the one that qemu-server chooses by itself.
func TestImpliedValues(t *testing.T) {
	t.Parallel()
	const x86, arm = false, true
	// implied is the only value that may be omitted, or "" if each has to be written.
	type vm struct {
		isOnARMNode   bool
		keys, implied string
	}
	for name, setting := range map[string]struct {
		isImplied func(string, settings.Surroundings) bool
		values    string
		vms       []vm
	}{
		"kvm": {impliedKVM, "0 1", []vm{
			{x86, "", "1"}, {arm, "", "1"}, {arm, "arch:aarch64", "1"}, {x86, "arch:aarch64", ""}, {arm, "arch:x86_64", ""},
		}},
		"cpu.type": {impliedCPU, "kvm64 qemu64 host max", []vm{
			{x86, "", "kvm64"}, {x86, "kvm:0", ""}, {arm, "", ""}, {arm, "arch:x86_64", ""},
		}},
		"cpu.vcpus": {impliedVCPUs, "1 2 4 6", []vm{
			{x86, "", "1"}, {x86, "cores:2 smp:3", "6"}, {x86, "cores:2 smp:3 sockets:2", "4"},
		}},
		"cpu.sockets": {impliedSockets, "1 2", []vm{{x86, "", "1"}, {x86, "smp:1", "1"}, {x86, "smp:2", ""}}},
		"cpu.hidden":  {impliedHidden, "0 1", []vm{{x86, "", "0"}, {x86, primaryGPU, "1"}, {x86, "cpu:custom-mine", ""}}},
		"machine.type": {impliedMachine, "pc q35 virt", []vm{
			{x86, "", "pc"}, {x86, "ostype:win11", ""}, {x86, "arch:aarch64", "virt"}, {arm, "", "virt"}, {arm, "arch:x86_64", "pc"},
		}},
		"vga.type": {impliedDisplay, "std none virtio qxl", []vm{
			{x86, "", "std"},
			{x86, "ostype:wxp", ""},
			{x86, "machine:pc-i440fx-2.8", ""},
			{x86, "machine:pc-i440fx-2.9", "std"},
			{x86, "machine:pc-i440fx-2.8 ostype:win10", "std"},
			{x86, primaryGPU, "none"},
			{x86, primaryGPU + " vga:std", "none"},
			{x86, primaryGPU + " vga:std,memory=32", "std"},
			{x86, "arch:aarch64", ""},
			{arm, "", "virtio"},
			{arm, primaryGPU, "none"},
			{arm, "arch:x86_64", "std"},
		}},
		"tablet":         {impliedTablet, "0 1", []vm{{x86, "vga:std", "1"}, {x86, "vga:qxl2", ""}, {x86, "vga:serial0", ""}}},
		"local_time":     {impliedLocalTime, "0 1", []vm{{x86, "ostype:l26", "0"}, {x86, "ostype:win11", "1"}}},
		"time_drift_fix": {impliedDriftFix, "0 1", []vm{{x86, "", "0"}, {x86, "ostype:win11", ""}, {x86, "ostype:win11 acpi:0", "0"}}},
		"cloud_init.type": {impliedCloudInitType, "nocloud configdrive2 opennebula", []vm{
			{x86, "", "nocloud"}, {x86, "ostype:win11", "configdrive2"},
		}},
	} {
		for _, vm := range setting.vms {
			for value := range strings.FieldsSeq(setting.values) {
				if got := setting.isImplied(value, vmWith(vm.keys, vm.isOnARMNode)); got != (value == vm.implied) {
					t.Errorf("%s = %s is implied: %t, for %+v", name, value, got, vm)
				}
			}
		}
	}
}

func TestImpliedDiskOptions(t *testing.T) {
	t.Parallel()
	const volume = "store:vm-100-disk-0"
	for _, test := range []struct{ storageType, disk, cache, aio string }{
		{"zfspool", volume + ",cache=writeback", "none", "io_uring"},
		{"btrfs", volume, "", "io_uring"},
		{"lvm", volume, "none", "native"},
		{"lvm", volume + ",cache=directsync", "none", "native"},
		{"lvm", volume + ",cache=writeback", "none", "threads"},
		{"rbd", volume, "none", "io_uring"},
		{"rbd", volume + ",cache=writeback", "none", ""},
		{"", volume, "none", ""},
		{"", "store:100/vm-100-disk-0.raw", "", ""},
		{"", "store:8", "", ""},
	} {
		keys := map[string]string{settings.StorageType: test.storageType}
		disk := settings.Surroundings{Own: test.disk, Get: func(key string) string { return keys[key] }}
		for _, cache := range []string{"none", "writeback"} {
			if got := impliedCache(cache, disk); got != (cache == test.cache) {
				t.Errorf("cache = %s is implied: %t, for %+v", cache, got, test)
			}
		}
		for _, aio := range []string{"io_uring", "native", "threads"} {
			if got := impliedAIO(aio, disk); got != (aio == test.aio) {
				t.Errorf("aio = %s is implied: %t, for %+v", aio, got, test)
			}
		}
	}
}

// The values are those of qemu-server's get_default_cpu_type and get_vga_properties. "" leaves the row's default.
func TestDefaultsByArchitecture(t *testing.T) {
	t.Parallel()
	type defaults struct {
		lacksKVM     bool
		cpu, display string
	}
	for name, test := range map[string]struct {
		vm   settings.Surroundings
		want defaults
	}{
		"x86":             {vmWith("", false), defaults{}},
		"ARM":             {vmWith("", true), defaults{false, "host", "virtio"}},
		"ARM without KVM": {vmWith("kvm:0", true), defaults{false, "max", "virtio"}},
		"ARM with a GPU":  {vmWith(primaryGPU, true), defaults{false, "host", "none"}},
		"ARM on x86":      {vmWith("arch:aarch64", false), defaults{true, "max", "virtio"}},
		"x86 on ARM":      {vmWith("arch:x86_64", true), defaults{true, "qemu64", ""}},
	} {
		got := defaults{
			lacksKVM: settings.IsFalse(kvmByArchitecture(test.vm)),
			cpu:      settings.TextOf(cpuByArchitecture(test.vm)),
			display:  settings.TextOf(displayByOthers(test.vm)),
		}
		if got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
