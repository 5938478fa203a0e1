package recovery_test

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestRestartAroundAPause(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		config := cloneWith(object{"reboot": "auto", "power": "running", "cpu": object{"cores": 1}})
		vm := create(t, lab, "vm", config)
		change := func(power string, cores int) protocol.Diagnostics {
			time.Sleep(time.Minute)
			config = config.With(t, "power", power).With(t, "cpu.cores", cores)
			return settle(t, vm, protocol.Update, config).Planning
		}

		change("paused", 2).Single(t, "is restarted by this apply")
		vm.State.Want(t, object{"status": "paused", "reboot_required": []any{}})
		change("paused", 1).Single(t, "Changes are pending", `set power = "running" and reboot = "auto"`)
		vm.State.Want(t, object{"status": "paused", "reboot_required": []any{"cores"}})
		change("running", 1).Single(t, "is restarted by this apply")
		vm.State.Want(t, object{"status": "running", "reboot_required": []any{}})
	})
}

func TestRestartOfAVMThatAnOperatorPaused(t *testing.T) {
	onLab(t, func(t *testing.T, lab *protocol.Lab) {
		config := cloneWith(object{"reboot": "auto", "cpu": object{"cores": 1}})
		vm := create(t, lab, "vm", config)
		time.Sleep(time.Minute)
		do(t, lab, "POST", "/nodes/pve1/qemu/20010/status/suspend")
		time.Sleep(time.Minute) // The cluster's list shows the pause only after some seconds.

		config = config.With(t, "cpu.cores", 2)
		settle(t, vm, protocol.Update, config).Planning.Single(t, "Changes are pending", "qm resume 20010")
		do(t, lab, "POST", "/nodes/pve1/qemu/20010/status/resume")
		time.Sleep(time.Minute)
		settle(t, vm, protocol.Update, config)
		vm.State.Want(t, object{"status": "running", "reboot_required": []any{}})
	})
}
