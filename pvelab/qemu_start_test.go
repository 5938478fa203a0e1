package pvelab

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

func TestStartRejectsInvalidConfigurations(t *testing.T) {
	t.Parallel()
	_, c := vmLab(t, Options{Speed: 1000})
	const hotplug, igd = "hotplug=memory numa=1 ", "vga=none hostpci0=mapping=gpu,legacy-igd=1"
	vmid := 100
	for settings, want := range map[string]string{
		hotplug + "memory=1536":                          "OK",
		hotplug + "memory=3000":                          "memory size (3000) must be aligned to 512 for hotplugging",
		hotplug + "memory=17920":                         "must be aligned to 1024",
		hotplug + "memory=512":                           "minimum memory must be 1024MB",
		hotplug + "memory=4096 cpu=kvm64,phys-bits=33":   "Total memory is bigger than 2048MB",
		hotplug + "memory=1024 numa0=cpus=0,memory=1024": "custom NUMA topology",
		"hotplug=memory memory=1024":                     "NUMA needs to be enabled",
		"numa=1 numa0=cpus=0":                            "missing NUMA node0 memory value",
		"numa=1 numa0=cpus=0,memory=256":                 "must be equal to vm static memory",
		"numa=1 numa0=cpus=0,memory=512,hostnodes=0":     "define a policy",
		"numa=1 numa0=cpus=1-0,memory=512":               "invalid range: 1-0",
		"numa0=cpus=0":                                   "OK",
		"bios=ovmf cpu=kvm32":                            "32-bit CPU types",
		"cpu=kvm64,phys-bits=53":                         qemuExited,
		"cpu=kvm64,phys-bits=53 kvm=0":                   "OK",
		"cpu=kvm64,phys-bits=31 kvm=0":                   qemuExited,
		"usb5=spice":                                     "using usb5 is only possible",
		"usb5=spice ostype=l26":                          "OK",
		"usb5=spice ostype=l26 machine=pc-q35-7.0":       "using usb5 is only possible",
		"hostpci0=mapping=gpu,pcie=1":                    "q35 machine model is not enabled",
		"hostpci0=mapping=gpu":                           "PCI device mapping not found for 'gpu'",
		"usb0=mapping=stick":                             "USB device mapping not found for 'stick'",
		"virtiofs0=share":                                "Directory ID share does not exist.",
		igd + ",rombar=0":                                "requires rombar",
		igd + " machine=q35":                             "not compatible with q35",
		"scsi0=local:1,aio=native,cache=writeback":       qemuExited,
		"scsi0=local:1,aio=native,cache=directsync":      "OK",
		"scsi0=local:1,iops=9,iops_max=8":                qemuExited,
		"machine=pc-q35-9.7":                             qemuExited,
		"vga=cirrus,memory=32":                           qemuExited,
		"numa=1 numa0=cpus=0-1,memory=512":               qemuExited,
		"net0=virtio,bridge=vmbr0,mtu=9000":              "bigger than the bridge MTU",
		"net0=e1000,bridge=vmbr0,mtu=9000":               "OK",
		"vcpus=2":                                        "QEMU exited with code 1",
		"net0=virtio,bridge=vmbr0,mtu=500":               "smaller than the IP minimum MTU",
		"net0=e1000,bridge=vmbr0,mtu=500":                "OK",
		"scsi0=local:1,snapshot=1":                       "not yet supported for '-blockdev'",
		"scsi0=local:1,snapshot=1 machine=pc-i440fx-9.2": "OK",
	} {
		vmid++
		c.create(append(strings.Fields(settings), "vmid="+strconv.Itoa(vmid))...)
		if exit := c.task("POST", fmt.Sprintf("/nodes/pve1/qemu/%d/status/start", vmid)); !strings.Contains(exit, want) {
			t.Errorf("%s: the start ends with %q, want %q", settings, exit, want)
		}
	}
}

func TestMemoryHotplugUsesWholeModules(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{Speed: 1000})
	c.create("vmid=100", "hotplug=memory", "numa=1", "memory=1024")
	c.boot(l, "100")
	const path = "/nodes/pve1/qemu/100/config"
	for _, step := range [][2]string{{"2300", "2560"}, {"2300", "2048"}} {
		c.must("PUT", path, "memory="+step[0])
		if got := fmt.Sprint(c.config("100")["memory"]); got != step[1] {
			t.Errorf("memory=%s is stored as %s, want %s", step[0], got, step[1])
		}
	}
	l.locked(func() { l.guests[100].run.paused = true })
	if text := fmt.Sprint(c.call("PUT", path, form("memory=1536")).errors); !strings.Contains(text, "dimm1: error unplug memory module") {
		t.Errorf("got %q, want a refused unplug", text)
	}
	c.wantPending("100", "memory")
}
