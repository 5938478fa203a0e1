package fencing

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/pvelab"
)

// fenceCase verifies a fence, without changing anything, after some setup steps on the stopped VM
// 101 on pve2.
type fenceCase struct {
	name    string
	fence   Request
	setup   []func(t *testing.T, b *fenceBench)
	state   State
	reasons []string
	// failed lists the names of the failed checks.
	failed string
}

type setupStep = func(t *testing.T, b *fenceBench)

// change returns a step that sends a request for VM 101.
func change(method, path string, params byhand.Params) setupStep {
	return func(t *testing.T, b *fenceBench) {
		t.Helper()
		if method == http.MethodPost {
			pvetest.NoError(t, b.admin.Task(t.Context(), method, pvetest.VMPath("pve2", 101)+path, params))
			return
		}
		b.call(t, method, pvetest.VMPath("pve2", 101)+path, params)
	}
}

func configured(params byhand.Params) setupStep { return change(http.MethodPut, "/config", params) }

func starts(t *testing.T, b *fenceBench) { change(http.MethodPost, "/status/start", nil)(t, b) }

func offline(t *testing.T, b *fenceBench) { pvetest.NoError(t, b.Faults().NodeOffline("pve2")) }

func gone(t *testing.T, b *fenceBench) { pvetest.NoError(t, b.admin.Destroy(t.Context(), 101)) }

// requestHA returns a step that requests an HA state, and lets the manager act unless it hangs.
func requestHA(state string, hangs bool) setupStep {
	return func(t *testing.T, b *fenceBench) {
		t.Helper()
		b.Faults().HangHA(hangs)
		b.call(t, http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": "vm:101", "state": state})
		if !hangs && state != proxmox.HAIgnored {
			b.settled(t, "vm:101", "stopped")
		}
	}
}

func silent(path string) setupStep { return failing(path, 595, "No route to host") }

func failing(path string, status int, text string) setupStep {
	return func(t *testing.T, b *fenceBench) {
		t.Helper()
		labtest.Inject(t, b.Lab, pvelab.Fault{Method: http.MethodGet, Path: path, Status: status, Text: text, Times: -1})
	}
}

const (
	linkUp   = "virtio=BC:24:11:00:00:01,bridge=vmbr0"
	linkDown = linkUp + ",link_down=1"
)

func fenceCases() []fenceCase {
	stop := Request{Action: Stop, Node: "pve2", VMID: 101, Foreign: true}
	links := Request{Action: LinkDown, Node: "pve2", VMID: 101, Foreign: true, NICs: []string{"net0"}}
	node := Request{Action: StopGuests, Node: "pve2", Foreign: true}
	shutdown := Request{Action: Shutdown, Node: "pve2", Foreign: true}
	moved := change(http.MethodPost, "/migrate", byhand.Params{"target": "pve3"})
	return []fenceCase{
		{"stopped", stop, nil, Fenced, nil, ""},
		{"running", stop, []setupStep{starts}, Lapsed, []string{"VM 101 is running on pve2"}, CheckStopped},
		{"on boot", stop, []setupStep{configured(byhand.Params{"onboot": 1})}, Transient, []string{"onboot"}, CheckOnBoot},
		{"HA state started is requested", stop, []setupStep{requestHA("started", true)}, Transient, []string{"the requested HA state of VM 101 is started"}, CheckHA},
		{"HA is still stopping it", stop, []setupStep{requestHA("stopped", true)}, Transient, []string{"HA has not finished stopping"}, CheckHA},
		{"HA state stopped", stop, []setupStep{requestHA("stopped", false)}, Fenced, nil, ""},
		{"HA state disabled", stop, []setupStep{requestHA("disabled", false)}, Fenced, nil, ""},
		{"HA ignores it", stop, []setupStep{requestHA("ignored", false)}, Fenced, nil, ""},
		{"gone", stop, []setupStep{gone}, Fenced, []string{"no longer exists"}, ""},
		{"moved", stop, []setupStep{moved}, Fenced, []string{"is now on node pve3"}, proxmox.CheckNode},
		{"moved and running", stop, []setupStep{moved, func(t *testing.T, b *fenceBench) {
			pvetest.NoError(t, b.admin.Power(t.Context(), 101, "start"))
		}}, Lapsed, []string{"is now on node pve3", "is running on pve3"}, proxmox.CheckNode + " " + CheckStopped},
		{"a container has the VMID", stop, []setupStep{gone, containerByHand(101)}, Unknown, []string{"is no longer a VM"}, CheckKind},
		{"its node is offline", stop, []setupStep{offline}, Unknown, []string{"verified as stopped outside the Proxmox VE API"}, CheckStopped},
		{"its status request gets no response", stop, []setupStep{silent("/nodes/.*/status/current")}, Unknown, []string{"cannot be queried"}, CheckStopped},
		{
			"it is moved between two requests", stop,
			[]setupStep{failing("/nodes/.*/status/current", 500, "Configuration file 'nodes/pve2/qemu-server/101.conf' does not exist")},
			Unknown,
			[]string{"cannot be queried"},
			CheckStopped,
		},

		{"down", links, []setupStep{configured(byhand.Params{"net0": linkDown}), starts}, Fenced, nil, ""},
		{"up", links, []setupStep{configured(byhand.Params{"net0": linkUp}), starts}, Lapsed, []string{"net0 of VM 101 is up"}, CheckLinks},
		{
			"down until the next start", links,
			[]setupStep{configured(byhand.Params{"net0": linkDown, "hotplug": "disk"}), starts, configured(byhand.Params{"net0": "e1000,bridge=vmbr0"})},
			Transient,
			[]string{"takes effect at the VM's next start"},
			CheckLinks,
		},
		{"without the device", links, nil, Fenced, []string{"no longer has the network device net0"}, ""},
		{"links of a VM that is gone", links, []setupStep{gone}, Fenced, []string{"no longer exists"}, ""},
		{"links on a node that is offline", links, []setupStep{offline}, Unknown, []string{"verified as stopped outside the Proxmox VE API"}, CheckStopped},

		{"empty node", node, nil, Fenced, nil, ""},
		{"a guest is running", node, []setupStep{starts}, Lapsed, []string{"these guests are running on node pve2: VM 101"}, CheckStopped},
		{"a guest starts on boot", node, []setupStep{configured(byhand.Params{"onboot": 1})}, Transient, []string{"VM 101"}, CheckOnBoot},
		{"HA state started is requested for a guest", node, []setupStep{requestHA("started", true)}, Transient, []string{"the requested HA state of VM 101 is started"}, CheckHA},
		{"HA is still stopping a guest", node, []setupStep{requestHA("stopped", true)}, Transient, []string{"HA has not finished stopping"}, CheckHA},
		{"offline", node, []setupStep{offline}, Unknown, []string{"off by other means"}, proxmox.CheckNode},
		{"not responding", node, []setupStep{silent("/nodes/pve2/.*")}, Unknown, []string{"off by other means"}, proxmox.CheckNode},
		{"shut down, and online again", shutdown, nil, Transient, []string{"node pve2 is online"}, proxmox.CheckNode},
		{"shut down", shutdown, []setupStep{offline}, Unknown, []string{"off by other means"}, proxmox.CheckNode},
	}
}

// containerByHand returns a step that creates a container.
func containerByHand(vmid int) setupStep {
	return func(t *testing.T, b *fenceBench) {
		t.Helper()
		pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPost, "/nodes/pve2/lxc", byhand.Params{
			"vmid": vmid, "ostemplate": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "rootfs": "local-lvm:1",
		}))
	}
}

// TestFenceStates verifies each kind of fence in each of its possible states.
func TestFenceStates(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		for _, tc := range fenceCases() {
			t.Run(tc.name, func(t *testing.T) {
				t.Parallel()
				b := newFenceBench(t, version, fastClock) // The client waits for a node that does not respond.
				pvetest.NoError(t, b.admin.CreateVM(t.Context(), "pve2", 101, nil))
				for _, do := range tc.setup {
					do(t, b)
				}
				proof, err := Prove(t.Context(), b.client, tc.fence)
				pvetest.NoError(t, err)
				wantState(t, proof, tc.state, tc.reasons...)
				var failed []string
				for _, check := range slices.Sorted(maps.Keys(proof.Checks)) {
					if !proof.Checks[check] {
						failed = append(failed, check)
					}
				}
				if got := strings.Join(failed, " "); got != tc.failed {
					t.Errorf("failed checks are %q, want %q", got, tc.failed)
				}
			})
		}
	})
}

// TestUnreadableTargetIsUnknown verifies fences whose targets the token can no longer read.
func TestUnreadableTargetIsUnknown(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		b := newFenceBench(t, version)
		pvetest.NoError(t, b.admin.CreateVM(t.Context(), "pve2", 101, nil))
		few := b.withPrivileges(t, map[string]string{"/": "Sys.Audit"})
		proof, err := Prove(t.Context(), few.client, Request{Action: Stop, Node: "pve2", VMID: 101, Foreign: true})
		pvetest.NoError(t, err)
		wantState(t, proof, Unknown, "cannot be read")
		node := Request{Action: StopGuests, Node: "pve2", Foreign: true}
		proof, err = Prove(t.Context(), few.client, node)
		pvetest.NoError(t, err)
		wantState(t, proof, Unknown, "VM.Audit on /vms")
		b.call(t, http.MethodPut, "/access/acl", byhand.Params{"path": "/", "roles": "Subject1-0", "users": "subject1@pve", "delete": 1})
		proof, err = Prove(t.Context(), few.client, node)
		pvetest.NoError(t, err)
		wantState(t, proof, Unknown, "cannot determine whether node pve2 is online")
	})
}
