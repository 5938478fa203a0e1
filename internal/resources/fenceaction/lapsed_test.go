package fenceaction_test

import (
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func (b *bench) configure(t *testing.T, vmid int, params byhand.Params) {
	t.Helper()
	protocol.Must(t, b.Hand.Configure(t.Context(), vmid, params))
}

// boot brings pve2 online, and lets it start its guests.
func (b *bench) boot(t *testing.T) {
	t.Helper()
	protocol.Must(t, b.Faults().NodeOnline("pve2"))
	time.Sleep(time.Minute)
}

func refenceOf(action string) protocol.Object {
	config := protocol.Object{"action": action, "node": "pve2", "foreign": true, "require_durable": true, "refence": true}
	if strings.HasPrefix(action, "vm.") {
		config["vmid"] = 101
	}
	return config
}

func TestReturnedSiteIsStoppedDespiteOnBoot(t *testing.T) {
	t.Parallel()
	for _, action := range []string{"vm.stop", "node.stop-guests", "node.shutdown"} {
		t.Run(action, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				b := newBench(t, "9.2")
				b.configure(t, 101, byhand.Params{"onboot": 1})
				fence, step := b.Manage(t, "proxmox_fence_action"), protocol.Step{Config: refenceOf(action)}
				fence.Run(t, step).Applying.Errors().WantContains(t, "--onboot 0", "Nothing was stopped")
				protocol.Must(t, b.Faults().NodeOffline("pve2"))
				ok(t, fence.Run(t, protocol.Step{Config: step.Config.With(t, "attestation", attestation)}).Diagnostics())
				b.boot(t)
				b.wantPower(t, "after the return", 101, "running")

				fence.Run(t, step).Applying.Errors().WantContains(t, "is not durable", "onboot enabled", "--onboot 0")
				if action == "node.shutdown" {
					if _, err := b.Do("GET", "/nodes/pve2/status", nil); err == nil {
						t.Error("the node is still up")
					}
					b.boot(t)
					b.configure(t, 101, byhand.Params{"onboot": 0})
					ok(t, fence.Run(t, step).Diagnostics())
					b.boot(t)
				} else {
					fence.State.Want(t, protocol.Object{"state": "transient"})
					fence.Run(t, step).Planning.WantContains(t, "may not last", "--onboot 0")
					b.configure(t, 101, byhand.Params{"onboot": 0})
					if said := fence.Run(t, step).Diagnostics(); len(said) > 0 {
						t.Error(said)
					}
				}
				b.wantPower(t, "after the second fence", 101, "stopped")
				fence.WantSettled(t, step)
			})
		})
	}
}

func TestLapsedFenceFollowsItsVMWithoutPrecondition(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		b := newBench(t, "9.2")
		fence, config := b.Manage(t, "proxmox_fence_action"), refenceOf("vm.stop").With(t, "unfence_on_destroy", true)
		ok(t, fence.Apply(t, config))
		protocol.Must(t, b.Hand.Task(t.Context(), "POST", "/nodes/pve2/qemu/101/migrate", byhand.Params{"target": "pve3"}))
		protocol.Must(t, b.Hand.Power(t.Context(), 101, "start"))
		step := protocol.Step{Config: config.With(t, "precondition.replication.job", "101-0")}

		byTriggers := step.Config.With(t, "refence", false).With(t, "triggers", protocol.Object{"run": "2"})
		fence.Run(t, protocol.Step{Config: byTriggers}).Diagnostics().WantContains(t, "no replication job", "With refence = true")
		b.wantPower(t, "with triggers", 101, "running")
		ok(t, fence.Run(t, step).Diagnostics())
		b.wantPower(t, "with refence", 101, "stopped")
		fence.WantSettled(t, step)
		ok(t, fence.Run(t, protocol.Step{}).Diagnostics())
		b.wantPower(t, "after the failback", 101, "running")
	})
}

func TestLapsedNodeFenceStopsWhatItCan(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		b := newBench(t, "9.2")
		b.make(t, 102)
		fence, step := b.Manage(t, "proxmox_fence_action"), protocol.Step{Config: refenceOf("node.stop-guests")}
		ok(t, fence.Run(t, step).Diagnostics())
		protocol.Must(t, b.Hand.Power(t.Context(), 101, "start"))
		protocol.Must(t, b.Hand.Power(t.Context(), 102, "start"))
		_, err := b.Do("PUT", "/nodes/pve2/qemu/101/config", map[string]string{"lock": "migrate"})
		protocol.Must(t, err)
		fence.Run(t, step).Applying.Errors().WantContains(t, "is locked (migrate)", "Already stopped or disconnected, and not restored: VM 102")
		b.wantPower(t, "beside a locked guest", 102, "stopped")

		_, err = b.Do("PUT", "/nodes/pve2/qemu/101/config", map[string]string{"delete": "lock", "skiplock": "1"})
		protocol.Must(t, err)
		ok(t, fence.Run(t, step).Diagnostics())
		b.wantPower(t, "without its lock", 101, "stopped")
		fence.WantSettled(t, step)
	})
}

func TestLapsedLinkFenceDisconnectsTheDevicesThatAreLeft(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		b := newBench(t, "9.2")
		const device = "virtio=BC:24:11:00:00:01,bridge=vmbr0"
		protocol.Must(t, b.Hand.Power(t.Context(), 101, "stop"))
		b.configure(t, 101, byhand.Params{"net0": device, "net1": "virtio,bridge=vmbr0"})
		fence, step := b.Manage(t, "proxmox_fence_action"), protocol.Step{Config: refenceOf("vm.link-down").With(t, "nics", []any{"net0", "net1"})}
		ok(t, fence.Run(t, step).Diagnostics())
		b.configure(t, 101, byhand.Params{"net0": device, "delete": "net1"})
		ok(t, fence.Run(t, step).Diagnostics())
		config, err := b.Hand.Config(t.Context(), 101)
		if protocol.Must(t, err); !strings.Contains(config["net0"], "link_down=1") {
			t.Errorf("net0 is %s", config["net0"])
		}
		fence.WantSettled(t, step)
	})
}
