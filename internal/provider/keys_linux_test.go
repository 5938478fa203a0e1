package provider

import (
	"syscall"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestOnlyTheCheckOfKeysOpensTheConfiguration(t *testing.T) {
	t.Parallel()
	for _, checksKeys := range []bool{false, true} {
		dir := moduleWith(t, `resource "proxmox_vm" "web" { name = "web" }`)
		watch, err := syscall.InotifyInit1(syscall.IN_NONBLOCK | syscall.IN_CLOEXEC)
		protocol.Must(t, err)
		t.Cleanup(func() { protocol.Must(t, syscall.Close(watch)) })
		_, err = syscall.InotifyAddWatch(watch, dir, syscall.IN_OPEN)
		protocol.Must(t, err)

		protocol.OnFakeClock(t, func(t *testing.T) {
			p := &proxmoxProvider{version: "test", env: environment(nil).get}
			serveIn(t.Context(), dir, p)
			lab := protocol.NewLab(t, p, "full", protocol.Object{
				"check_keys": checksKeys, "vmid_range": protocol.Object{"first": 20000, "last": 20099}, "defaults": protocol.Object{"node": "pve1"},
			})
			config := protocol.Object{"name": "web", "template": 9000, "power": "stopped"}
			vm := createdIn(t, lab, "proxmox_vm", config)
			vm.Run(t, protocol.Step{Config: config.With(t, "template", 9001).With(t, "replace", "auto")})
			vm.Run(t, protocol.Step{})
		})
		if size, err := syscall.Read(watch, make([]byte, 4096)); (size > 0) != checksKeys {
			t.Errorf("check_keys = %t: the kernel reports %d bytes of opened files (%v)", checksKeys, size, err)
		}
	}
}
