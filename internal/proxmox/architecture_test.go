package proxmox

import (
	"maps"
	"testing"
)

func TestNodeThatHasReportedNothingHasNoArchitecture(t *testing.T) {
	t.Parallel()
	got := architecturesIn([]Resource{
		{Type: "node", Node: "pve1", CgroupMode: 2},
		{Type: "node", Node: "pve2", CgroupMode: 2, HostArchitecture: ARM},
		{Type: "node", Node: "pve3"},
		{Type: "qemu", Node: "pve2"},
	})
	if want := (map[string]Architecture{"pve1": X86, "pve2": ARM}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestArchitectureOfFile(t *testing.T) {
	t.Parallel()
	for volid, want := range map[string]Architecture{
		"local:vztmpl/debian-13-standard_13.1-2_arm64.tar.zst":   ARM,
		"local:vztmpl/debian-12-standard_12.2-1_i386.tar.zst":    X86,
		"local:vztmpl/debian-13-standard_13.1_riscv64.tar.zst":   "riscv64",
		"local:import/Rocky-9-GenericCloud.latest.aarch64.qcow2": ARM,
		"local:import/Rocky-9-GenericCloud.latest.x86_64.qcow2":  X86,
		"nfs-arm64-store:import/farm64.qcow2":                    "",
		"nfs-arm64-store:vm-100-disk-0":                          "",
	} {
		if got := ArchitectureOfFile(volid); got != want {
			t.Errorf("%s is for %q, want %q", volid, got, want)
		}
	}
}
