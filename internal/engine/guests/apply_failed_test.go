package guests_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/pvelab"
)

// withAll returns a configuration with more top-level attributes.
func withAll(config, more protocol.Object) protocol.Object {
	all := maps.Clone(config)
	maps.Copy(all, more)
	return all
}

// converge applies a configuration without an error, and expects an empty plan afterwards.
func converge(t *testing.T, r *protocol.Resource, config protocol.Object) {
	t.Helper()
	step := protocol.Step{Config: config}
	if errors := r.Run(t, step).Diagnostics().Errors(); len(errors) != 0 {
		t.Fatal(errors)
	}
	r.WantSettled(t, step)
}

// apiPathOf returns the API path of a VM or container.
func apiPathOf(t *testing.T, lab *protocol.Lab, vmid int) string {
	t.Helper()
	if _, err := lab.Hand.Config(t.Context(), vmid); err == nil {
		return fmt.Sprint("/nodes/pve1/qemu/", vmid)
	}
	return fmt.Sprint("/nodes/pve1/lxc/", vmid)
}

func configOf(t *testing.T, lab *protocol.Lab, vmid int) (config map[string]codec.Text) {
	t.Helper()
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, apiPathOf(t, lab, vmid)+"/config", nil, &config))
	return config
}

func wantStatus(t *testing.T, lab *protocol.Lab, vmid int, want string) {
	t.Helper()
	var current struct{ Status string }
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, apiPathOf(t, lab, vmid)+"/status/current", nil, &current))
	if current.Status != want {
		t.Errorf("guest %d is %s, want %s", vmid, current.Status, want)
	}
}

func TestRevertAfterARolledBackReinstallRemovesWhatItAdded(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := leftoversLab(t, "proxmox_vm")
		first := protocol.Object{
			"name": "one", "node": "pve1", "template": 9000, "agent": protocol.Object{"enabled": true}, "wait_for": "agent",
			"reinstall": protocol.Object{"rollback": true}, "network": protocol.Object{"net0": protocol.Object{"bridge": "vmbr0"}},
		}
		next := withAll(first.With(t, `network["net1"].bridge`, "vmbr1"), protocol.Object{
			"template": 9001, "on_boot": true, "rolling_update": protocol.Object{"group": "web", "ready_timeout": "5s"},
			"cloud_init": protocol.Object{"password_wo": "secret", "password_wo_version": 1},
		})
		vm := lab.Manage(t, "proxmox_vm")
		converge(t, vm, first)
		before := configOf(t, lab, 20000)
		lab.Faults().BreakSystem(lab.Contents(9001)["virtio0"], true)

		vm.Run(t, protocol.Step{Config: next}).Applying.Errors().WantContains(t, "was rolled back", "revert the configuration")
		failed := configOf(t, lab, 20000)
		converge(t, vm, first)

		after := configOf(t, lab, 20000)
		for _, key := range []string{"net1", "onboot", "tags", "cipassword"} {
			if failed[key] == before[key] || after[key] != before[key] {
				t.Errorf("%s was %q, then %q, and is %q after the revert", key, before[key], failed[key], after[key])
			}
		}
	})
}

// The write takes effect although it fails. If the guest cannot be read afterwards, only the journal knows of it.
func TestRevertRemovesWhatAFailedWriteAdded(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{"proxmox_vm", "proxmox_template", "proxmox_container"} {
		for name, isUnreadable := range map[string]bool{"read back": false, "unreadable": true} {
			t.Run(resource+"/"+name, func(t *testing.T) {
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) {
					lab := leftoversLab(t, resource)
					guest, first := lab.Manage(t, resource), withVolume(resource, "local-lvm")
					converge(t, guest, first)
					plan := guest.Save(t, protocol.Step{Config: first.With(t, "tags", []any{"added"}).With(t, "cpu.cores", 3)})
					write, err := lab.Faults().Add(pvelab.Fault{Method: http.MethodPut, Path: ".*/config", Status: 500, Text: "disk full", After: true, Hold: true})
					protocol.Must(t, err)
					go func() {
						if lab.Faults().Reached(t.Context(), write) == nil && isUnreadable {
							_, err = lab.Faults().Add(pvelab.Fault{Path: ".*/pending", Status: 500, Text: "disk full", Times: -1})
						}
						lab.Faults().Release(write)
					}()
					plan.Apply(t).Errors().WantContains(t, "disk full")
					protocol.Must(t, err)
					lab.Faults().Clear()
					failed := configOf(t, lab, 20000)

					converge(t, guest, first)
					if after := configOf(t, lab, 20000); failed["cores"] != "3" || after["cores"] != "" || after["tags"] != "" {
						t.Errorf("the failed update left %v, and its revert %v", failed, after)
					}
				})
			})
		}
	}
}

func TestTimeoutOfAMoveDoesNotLeaveTheGuestStoppedUnmentioned(t *testing.T) {
	t.Parallel()
	for status, moveTakes := range map[string]time.Duration{"running": 2 * time.Minute, "stopped": 7 * time.Minute} {
		t.Run(status, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				const resource = "proxmox_container"
				lab := leftoversLab(t, resource)
				runs := protocol.Object{"power": nil, "reboot": "auto", "timeouts": protocol.Object{"update": "1m"}}
				container, moved := lab.Manage(t, resource), withAll(withVolume(resource, "local-zfs"), runs)
				converge(t, container, withAll(withVolume(resource, "local-lvm"), runs))
				move := lab.Hold(t, pvelab.TaskFault{Type: "move_volume"})
				time.AfterFunc(moveTakes, func() { lab.Faults().Release(move) })

				said := container.Run(t, protocol.Step{Config: moved}).Applying
				if len(said.Errors()) == 0 || said.Contains("left stopped") != (status == "stopped") {
					t.Errorf("the container should be %s, and the apply reported: %s", status, said)
				}
				wantStatus(t, lab, 20000, status)

				time.Sleep(moveTakes)
				converge(t, container, moved)
				wantStatus(t, lab, 20000, "running")
				if root := configOf(t, lab, 20000)["rootfs"]; !strings.HasPrefix(string(root), "local-zfs:") {
					t.Errorf("the root volume is %s", root)
				}
			})
		})
	}
}

func TestRevertAfterAFailedLastStep(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		type object = protocol.Object
		lab := leftoversLab(t, "proxmox_vm")
		vm := lab.Manage(t, "proxmox_vm")
		first := object{"name": "one", "node": "pve1", "template": 9000, "power": "running", "cloud_init": object{"password_wo": "one", "password_wo_version": 1}}
		converge(t, vm, first)
		protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi1": "local-lvm:1"}))
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: "/cluster/ha/resources", Status: 500, Text: "disk full"})
		vm.Run(t, protocol.Step{Config: withAll(first, object{
			"power": "stopped", "ha": object{}, "cloud_init": object{"password_wo": "two", "password_wo_version": 2},
			"disks": object{"scsi1": object{"discard": true}}, "network": object{"net0": object{"vlan": 5}},
		})}).Applying.WantContains(t, "disk full")
		wantStatus(t, lab, 20000, "stopped")

		if version := vm.State.Get(t, "cloud_init.password_wo_version"); version != -1.0 {
			t.Errorf("the state has the password's version %v, want -1, which neither configuration has", version)
		}
		converge(t, vm, first)
		wantStatus(t, lab, 20000, "running")
		if now := configOf(t, lab, 20000); now["scsi1"] == "" || now["net0"] == "" || strings.Contains(string(now["net0"]), "tag=") || strings.Contains(string(now["scsi1"]), "discard") {
			t.Errorf("the revert has removed a device that the VM had, or left its new option: %v", now)
		}
	})
}

// PVE checks a VM's tags only when it comes to that key, and by then it has stored the password.
func TestRevertRemovesWhatADeniedWriteAdded(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{"proxmox_vm", "proxmox_template", "proxmox_container"} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := leftoversLab(t, resource)
				protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/cluster/options", byhand.Params{"registered-tags": "prod"}, nil))
				lab.Restrict(t, map[string]string{
					"/": "Sys.Audit", "/storage": "Datastore.Audit Datastore.AllocateSpace", "/sdn/zones": "SDN.Use",
					"/vms": "VM.Allocate VM.Audit VM.PowerMgmt VM.Config.Options VM.Config.CPU VM.Config.Memory VM.Config.Disk VM.Config.Network " +
						"VM.Config.HWType VM.Config.CDROM VM.Config.Cloudinit",
				})
				guest, first := lab.Manage(t, resource), withVolume(resource, "local-lvm").With(t, "tags", []any{"web"})
				next := first.With(t, "tags", []any{"web", "prod"}).With(t, "cpu.cores", 3)
				hasPassword := resource != "proxmox_container" // A container's write is checked as a whole.
				if hasPassword {
					first = first.With(t, "cloud_init.user", "ops")
					next = withAll(next, protocol.Object{"cloud_init": protocol.Object{"user": "ops", "password_wo": "secret", "password_wo_version": 1}})
				}
				converge(t, guest, first)
				before := configOf(t, lab, 20000)

				guest.Run(t, protocol.Step{Config: next}).Applying.Errors().WantContains(t, "tag 'prod'")
				if failed := configOf(t, lab, 20000); (failed["cipassword"] != "") != hasPassword {
					t.Fatalf("the denied write left %v", failed)
				}
				converge(t, guest, first)
				after := configOf(t, lab, 20000)
				for _, key := range []string{"cipassword", "tags", "cores"} {
					if after[key] != before[key] {
						t.Errorf("%s was %q, and is %q after the revert", key, before[key], after[key])
					}
				}
			})
		})
	}
}
