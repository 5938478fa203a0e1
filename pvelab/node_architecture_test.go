package pvelab

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

func TestStartOfARMAndEmulatedVMs(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{Speed: 1000, ARMNodes: []string{"pve2"}})
	const noModel = "does not exist for configured vCPU architecture"
	vmid := 100
	for _, test := range []struct{ node, settings, want string }{
		{"pve2", "scsi2=none,media=cdrom sata0=none,media=cdrom serial0=socket machine=virt cpu=host", "OK"},
		{"pve2", "ide2=none,media=cdrom", qemuExited},
		{"pve2", "vmgenid=c773c261-d800-4348-9f5d-167fadd53cf8", qemuExited},
		{"pve2", "tpmstate0=local:1", qemuExited},
		{"pve2", "serial1=socket", qemuExited},
		{"pve2", "agent=1,type=isa", qemuExited},
		{"pve2", "watchdog=ib700", qemuExited},
		{"pve2", "machine=q35", qemuExited},
		{"pve2", "cpu=host,flags=+aes", qemuExited},
		{"pve2", "cpu=kvm64", noModel},
		{"pve2", "cpu=neoverse-n1", qemuExited},
		{"pve2", "cpu=neoverse-n1 kvm=0", "OK"},
		{"pve2", "hotplug=cpu cores=2", "Hotplug of non x86_64 CPU"},
		{"pve2", "arch=x86_64 ide2=none,media=cdrom", "OK"},
		{"pve2", "arch=x86_64 cpu=host", noModel},
		{"pve1", "arch=aarch64 cpu=neoverse-n1", "OK"},
		{"pve1", "arch=aarch64 ide2=none,media=cdrom", qemuExited},
		{"pve1", "arch=aarch64 kvm=1", qemuExited},
		{"pve1", "cpu=cortex-a57", noModel},
		{"pve1", "machine=virt", qemuExited},
	} {
		vmid++
		params := map[string]string{"vmid": strconv.Itoa(vmid)}
		for setting := range strings.FieldsSeq(test.settings) {
			key, value, _ := strings.Cut(setting, "=")
			params[key] = value
		}
		if _, err := l.Do("POST", "/nodes/"+test.node+"/qemu", params); err != nil {
			t.Fatal(err)
		}
		if exit := c.task("POST", fmt.Sprintf("/nodes/%s/qemu/%d/status/start", test.node, vmid)); !strings.Contains(exit, test.want) {
			t.Errorf("%s on %s: the start ends with %q, want %q", test.settings, test.node, exit, test.want)
		}
	}
}

func TestContainerStartsOnlyOnItsArchitecture(t *testing.T) {
	t.Parallel()
	l, err := New(Options{Speed: 1000, ARMNodes: []string{"pve2"}})
	if err != nil {
		t.Fatal(err)
	}
	addToken(l, rootUser, "tok", "secret", false)
	c := rootClient(t, serving(t, l))
	c.must("POST", "/nodes/pve1/lxc", "vmid=100", "ostemplate=local:vztmpl/debian-13-standard_13.1-2_arm64.tar.zst", "rootfs=local-lvm:1")
	if exit := c.task("POST", "/nodes/pve1/lxc/100/status/start"); !strings.Contains(exit, "startup for container '100' failed") {
		t.Errorf("on x86, the start ends with %q", exit)
	}
	for architecture, want := range map[string]int{"arm": http.StatusBadRequest, "aarch64": http.StatusOK} {
		if status, body := adminCall(t, l, "PUT", "/nodes/pve1", l.AdminToken(), map[string]string{"architecture": architecture}); status != want {
			t.Errorf("%s gets the status %d: %v", architecture, status, body)
		}
	}
	c.must("POST", "/nodes/pve1/lxc/100/status/start")
}

func TestARMNodeMustExist(t *testing.T) {
	t.Parallel()
	if _, err := New(Options{ARMNodes: []string{"pve4"}}); err == nil || !strings.Contains(err.Error(), `"pve4" is not one of the nodes`) {
		t.Errorf("got %v", err)
	}
}
