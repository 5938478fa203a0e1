package fleet_test

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func nic(options object) object {
	return object{"network": object{"net0": merged(object{"bridge": "vmbr0"}, options)}}
}

// A member's service ends with its first disconnect, and is back after the second.
func TestDisconnectTakesATurn(t *testing.T) {
	t.Parallel()
	both := []object{{"bridge": "vmbr1"}, {"vlan": 7}, {"firewall": true}, {"link_down": true}}
	for resource, own := range map[string][]object{
		vmType:        {{"mtu": 1400}, {"queues": 2}, {"model": "e1000"}},
		containerType: {{"name": "lan"}, {"ipv4": object{"address": "192.0.2.9/24"}}},
	} {
		for _, change := range slices.Concat(both, own) {
			onFakeClock(t, fmt.Sprint(resource, change), func(t *testing.T) {
				lab := newLab(t)
				var isLinkUp atomic.Bool // Taking a link up again is no disconnect.
				url := lab.Serve(t, func(w http.ResponseWriter, r *http.Request) {
					if len(lab.Disconnects()) == 1 && !isLinkUp.Load() && path.Base(r.URL.Path) == "m-0" {
						w.WriteHeader(http.StatusServiceUnavailable)
					}
				})
				base := object{"rolling_update": object{"group": "a", "ready_url": url + "/{name}", "ready_timeout": "3s"}}
				if resource == containerType {
					base = merged(base, nic(object{"name": "eth0", "ipv4": object{"method": "dhcp"}}))
				}
				f := newMembers(t, lab, resource, 2, base)
				plans := f.apply(t, 10, nic(change))
				if change["link_down"] == nil && change["name"] == nil { // The diff shows the first, and the second lasts only a moment.
					plans[0].Planning.Warnings().WantContains(t, "go down 1 at a time")
				}
				plans[0].Applying.Errors().WantContains(t, "status 503", "revert its configuration")
				plans[1].Applying.Errors().WantContains(t, halted)
				want := 2
				if isLinkUp.Store(change["link_down"] == true); isLinkUp.Load() {
					want = 1
				}
				f.mustApply(t, nil)
				if all := lab.Disconnects(); len(all) != want || all[0].VMID != firstVMID || all[want-1].VMID != firstVMID {
					t.Errorf("the disconnects are %v, want the change and the revert of the first member", all)
				}
			})
		}
	}
}

func TestOnlyDisconnectsWaitForAStoppedMember(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{vmType, containerType} {
		onFakeClock(t, resource, func(t *testing.T) {
			f := newMembers(t, newLab(t), resource, 2, object{"rolling_update": object{"group": "a"}})
			protocol.Must(t, f.lab.Hand.Task(t.Context(), http.MethodPost, apiPath(resource, firstVMID+1)+"/status/stop", nil))
			f.mustApply(t, object{"network": object{"net0": object{"bridge": "vmbr0", "rate_mbps": 5}, "net1": object{"bridge": "vmbr0"}}})
			f.apply(t, 10, nil)[0].Applying.Errors().WantContains(t, halted, "start it")
			if all := f.lab.Disconnects(); len(all) != 0 {
				t.Errorf("the disconnects are %v, want none", all)
			}
			protocol.Must(t, f.lab.Hand.Task(t.Context(), http.MethodPost, apiPath(resource, firstVMID+1)+"/status/start", nil))
			f.mustApply(t, nil)
		})
	}
}

func (f *fleet) wantLost(t *testing.T, slots ...string) {
	t.Helper()
	if lost := f.lab.LostNICs(firstVMID); !slices.Equal(lost, slots) {
		t.Errorf("the guest has lost %v, want %v", lost, slots)
	}
}

func TestFailedReplugOfAVMRequiresAReboot(t *testing.T) {
	t.Parallel()
	for _, change := range []object{{"mtu": 1400}, {"bridge": "vmbr1"}} {
		for _, reboot := range []string{"auto", "never"} {
			onFakeClock(t, fmt.Sprint(change, reboot), func(t *testing.T) {
				f := newMembers(t, newLab(t), vmType, 2, object{"wait_for": "agent", "reboot": reboot, "rolling_update": object{"group": "a"}})
				f.lab.Faults().FailNICPlugs(firstVMID, 1)
				plans := f.apply(t, 10, nic(change))
				plans[0].Applying.Errors().Single(t, "already disconnected net0", "reboot_required", `reboot = "auto"`)
				plans[1].Applying.Errors().WantContains(t, halted)
				f.wantLost(t, "net0")
				f.members[0].State.Want(t, object{"reboot_required": []any{"net0"}})
				f.mustApply(t, nil)
				if reboot == "never" {
					f.plan(t, nil)[0].Planning.Warnings().WantContains(t, "until the VM is rebooted", "net0")
					protocol.Must(t, f.lab.Hand.Power(t.Context(), firstVMID, "stop"))
					protocol.Must(t, f.lab.Hand.Power(t.Context(), firstVMID, "start"))
					f.mustApply(t, nil)
				}
				f.wantLost(t)
				f.members[0].State.Want(t, object{"reboot_required": []any{}})
			})
		}
	}
}

func TestFailedReplugOfAContainerIsUndone(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newMembers(t, newLab(t), containerType, 1, nil)
		before := setting(f.lab, containerType, firstVMID, "net0")
		f.lab.Faults().FailNICPlugs(firstVMID, 1)
		f.apply(t, 1, nic(object{"name": "lan"}))[0].Applying.Errors().WantContains(t, "unable to hotplug")
		if f.wantLost(t); setting(f.lab, containerType, firstVMID, "net0") != before {
			t.Errorf("net0 is %q, want %q", setting(f.lab, containerType, firstVMID, "net0"), before)
		}

		f.lab.Faults().FailNICPlugs(firstVMID, 2)
		f.apply(t, 1, nic(object{"name": "lan"}))[0].Applying.Errors().WantContains(t, "could not be restored", "apply again")
		f.mustApply(t, nil)
		f.wantLost(t)
	})
}
