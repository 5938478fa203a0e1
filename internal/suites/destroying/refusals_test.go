package destroying

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestMain(m *testing.M) {
	tier.LongPackage()
	acctest.Main(m)
}

type (
	object = protocol.Object
	step   = protocol.Step
)

const containerTemplate = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"

func newLab(t *testing.T, defaults object) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", object{
		"vmid_range": object{"first": 20000, "last": 20099}, "template_range": object{"first": 9100, "last": 9109},
		"defaults": with(object{"node": "pve1", "storage": "local-zfs"}, defaults),
	})
}

func with(config, more object) object {
	config = maps.Clone(config)
	maps.Copy(config, more)
	return config
}

// subject is a kind of guest.
type subject struct {
	resource, api string
	// vmid is the first of its range.
	vmid   int
	config object
	// volume is the key and value that add a data disk.
	volume [2]string
}

var (
	vm        = subject{"proxmox_vm", "qemu", 20000, object{"name": "web", "template": 9000, "power": "stopped"}, [2]string{"scsi5", "local-zfs:1"}}
	container = subject{
		"proxmox_container", "lxc", 20000,
		object{"hostname": "web", "template": containerTemplate, "power": "stopped", "network": object{"net0": object{"bridge": "vmbr0"}}},
		[2]string{"mp5", "local-zfs:1,mp=/data"},
	}
	template = subject{"proxmox_template", "qemu", 9100, object{"name": "web", "replace": "auto", "disks": object{"scsi0": object{"size_gib": 1}}}, vm.volume}

	containerAsTemplate = subject{container.resource, "lxc", 9100, with(container.config, object{"as_template": true}), container.volume}
	subjects            = map[string]subject{"VM": vm, "container": container, "template": template, "container template": containerAsTemplate}
)

func (s subject) path(below string) string {
	return fmt.Sprintf("/nodes/pve1/%s/%d%s", s.api, s.vmid, below)
}

func (s subject) configure(t *testing.T, lab *protocol.Lab, params byhand.Params) {
	t.Helper()
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, s.path("/config"), params, nil))
}

func applied(t *testing.T, lab *protocol.Lab, resource string, config object) *protocol.Resource {
	t.Helper()
	r := lab.Manage(t, resource)
	run(t, r, step{Config: config})
	return r
}

func run(t *testing.T, r *protocol.Resource, s step) *protocol.Saved {
	t.Helper()
	saved := r.Run(t, s)
	if problems := saved.Diagnostics().Errors(); len(problems) != 0 {
		t.Fatal(problems)
	}
	return saved
}

// unchanged returns a check that the lab has received nothing but reads since.
func unchanged(t *testing.T, lab *protocol.Lab) func() {
	t.Helper()
	before := lab.Counters().Snapshot()
	return func() {
		t.Helper()
		for request, count := range lab.Counters().Snapshot().Sub(before).Requests {
			if count > 0 && !strings.HasPrefix(request, http.MethodGet) {
				t.Errorf("the refusal came after %s", request)
			}
		}
	}
}

// wantRefusedInEachWay checks that every plan that destroys the guest fails with one error.
func wantRefusedInEachWay(t *testing.T, lab *protocol.Lab, r *protocol.Resource, s subject, words string) {
	t.Helper()
	defer unchanged(t, lab)()
	fixed := with(s.config, object{"vmid": s.vmid})
	for way, test := range map[string]struct {
		step    step
		tainted bool
	}{
		"destroy": {}, "-replace": {step: step{Config: s.config, Replace: true}}, "-replace with vmid": {step: step{Config: fixed, Replace: true}},
		"another vmid": {step: step{Config: with(s.config, object{"vmid": s.vmid + 1, "replace": "auto"})}},
		"taint":        {step{Config: s.config}, true}, "taint with vmid": {step{Config: fixed}, true},
	} {
		r.Tainted = test.tainted
		saved := r.Run(t, test.step)
		if saved.Verb != protocol.Refused || r.State == nil {
			t.Fatalf("%s: the plan is %s, and the state %v: %s", way, saved.Verb, r.State, saved.Diagnostics())
		}
		saved.Planning.Errors().WantContains(t, "Cannot destroy", fmt.Sprintf(`%d "web"`, s.vmid), words)
		if saved.Planning.Contains("destroyed with it") || saved.Planning.Contains("is taken") || saved.Planning.Contains(" 0: ") || saved.Planning.Contains("untaint") != test.tainted {
			t.Errorf("%s: misleading diagnostics: %s", way, saved.Planning)
		}
	}
	r.Tainted = false
}

func TestEveryPlanThatDestroysIsChecked(t *testing.T) {
	t.Parallel()
	for name, s := range subjects {
		for words, change := range map[string]byhand.Params{
			"disks that are not configured": {s.volume[0]: s.volume[1]},
			"it is protected":               {"protection": 1},
			"lost its marker":               {"description": "mine"},
		} {
			t.Run(name+"/"+words, func(t *testing.T) {
				t.Parallel()
				lab := newLab(t, nil)
				r := applied(t, lab, s.resource, s.config)
				s.configure(t, lab, change)
				wantRefusedInEachWay(t, lab, r, s, words)
			})
		}
	}
}

// unmanaged creates a guest named web with a data disk, as another provider would.
func unmanaged(t *testing.T, lab *protocol.Lab, s subject, network bool) {
	t.Helper()
	params := byhand.Params{"vmid": s.vmid, s.volume[0]: s.volume[1], "name": "web", "scsi0": "local-zfs:1", "boot": "order=scsi0"}
	if network {
		params["net0"] = "virtio,bridge=vmbr0"
	}
	if s.api == "lxc" {
		params = byhand.Params{"vmid": s.vmid, s.volume[0]: s.volume[1], "hostname": "web", "ostemplate": containerTemplate, "rootfs": "local-zfs:1", "unprivileged": 1, "net0": "name=eth0,bridge=vmbr0"}
	}
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/"+s.api, params))
	lab.Restart(t)
}

func moved(t *testing.T, lab *protocol.Lab, s subject) *protocol.Resource {
	t.Helper()
	from := "proxmox_virtual_environment_" + strings.TrimPrefix(s.resource, "proxmox_")
	r, diagnostics := lab.Move(t, from, s.resource, `{"id": "20000", "name": "web", "initialization": [{"hostname": "web"}]}`)
	if r == nil {
		t.Fatal(diagnostics)
	}
	return r
}

func TestGuestIsNotDestroyedBeforeItsAdoption(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, container} {
		for _, how := range []string{"moved", "imported"} {
			t.Run(s.resource+"/"+how, func(t *testing.T) {
				t.Parallel()
				lab := newLab(t, nil)
				unmanaged(t, lab, s, true)
				r := moved(t, lab, s)
				if how == "imported" {
					r, _ = lab.Import(t, s.resource, "adopt:20000", nil)
				}
				wantRefusedInEachWay(t, lab, r, s, "it is not adopted yet")

				run(t, r, step{Config: s.config})
				wantRefusedInEachWay(t, lab, r, s, s.volume[0]+"=local-zfs:")

				listed := object{"disks": object{"scsi5": object{}}}
				if s.api == "lxc" {
					listed = object{"mount_points": object{"mp5": object{"path": "/data"}}}
				}
				run(t, r, step{Config: with(s.config, listed)})
				r.WantSettled(t, step{Config: with(s.config, listed)})
				if said := run(t, r, step{}).Diagnostics(); len(said) > 0 {
					t.Errorf("the volume is configured, but its destroy says: %s", said)
				}
			})
		}
	}
}

// TestTaintedGuestWithoutMarkerStaysInTheState renames the guest, so that the plan cannot match it.
// The CLI then drops its private state.
func TestTaintedGuestWithoutMarkerStaysInTheState(t *testing.T) {
	t.Parallel()
	lost := func(t *testing.T, lab *protocol.Lab, s subject) *protocol.Resource {
		t.Helper()
		r := applied(t, lab, s.resource, s.config)
		s.configure(t, lab, byhand.Params{"description": "mine"})
		return r
	}
	adopting := func(network bool) func(*testing.T, *protocol.Lab, subject) *protocol.Resource {
		return func(t *testing.T, lab *protocol.Lab, s subject) *protocol.Resource {
			t.Helper()
			unmanaged(t, lab, s, network)
			return moved(t, lab, s)
		}
	}
	for name, test := range map[string]struct {
		subject
		start func(*testing.T, *protocol.Lab, subject) *protocol.Resource
		words string
	}{
		"moved VM": {vm, adopting(true), "not adopted yet"}, "moved container": {container, adopting(true), "not adopted yet"},
		"moved VM without network": {vm, adopting(false), "stays in the state"},
		"VM":                       {vm, lost, "marker is missing"}, "container": {container, lost, "marker is missing"}, "template": {template, lost, "stays in the state"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			r := test.start(t, lab, test.subject)
			defer unchanged(t, lab)()
			r.Tainted = true
			renamed := map[string]object{"qemu": {"name": "new"}, "lxc": {"hostname": "new"}}[test.api]
			r.Run(t, step{Config: with(test.config, renamed)}).Applying.Errors().Single(t, fmt.Sprint(test.vmid), test.words)
			lab.Restart(t)
			if r.Refresh(t); r.State == nil {
				t.Error("the guest has left the state")
			}
		})
	}
}

// TestNamesakeIsNotTreatedAsTainted plans a new guest between the refresh and the plan of a
// protected one with the same name.
func TestNamesakeIsNotTreatedAsTainted(t *testing.T) {
	t.Parallel()
	lab := newLab(t, nil)
	config := with(vm.config, object{"protection": true})
	r := applied(t, lab, vm.resource, config)
	lab.Restart(t)
	r.Refresh(t)
	planned := make(chan protocol.Diagnostics)
	go func() { planned <- lab.Manage(t, vm.resource).Save(t, step{Config: vm.config}).Planning }()
	r.Save(t, step{Config: config, NoRefresh: true})
	if problems := (<-planned).Errors(); len(problems) != 0 {
		t.Error(problems)
	}
}

// withSnapshot returns a running VM with a proxmox_volume and a snapshot.
func withSnapshot(t *testing.T, lab *protocol.Lab, more object) (*protocol.Resource, subject) {
	t.Helper()
	volume := applied(t, lab, "proxmox_volume", object{"name": "data", "storage": "local-zfs", "size_gib": 1})
	s := vm
	s.vmid, s.config = 20001, with(with(vm.config, more), object{"power": "running", "disks": object{"scsi1": object{"volume": volume.State["volume_id"]}}})
	r := applied(t, lab, s.resource, s.config)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, s.path("/snapshot"), byhand.Params{"snapname": "before"}))
	return r, s
}

func TestDestroyChecksBeforeItDeletesSnapshots(t *testing.T) {
	t.Parallel()
	for words, change := range map[string]func(*testing.T, *protocol.Lab, subject){
		"scsi5": func(t *testing.T, lab *protocol.Lab, s subject) {
			s.configure(t, lab, byhand.Params{"scsi5": "local-zfs:1"})
		},
		"protected": func(t *testing.T, lab *protocol.Lab, s subject) { s.configure(t, lab, byhand.Params{"protection": 1}) },
		"under HA": func(t *testing.T, lab *protocol.Lab, _ subject) {
			protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": "vm:20001"}, nil))
		},
		"VM.Allocate": func(t *testing.T, lab *protocol.Lab, _ subject) {
			lab.Restrict(t, map[string]string{"/": "VM.Audit VM.Snapshot VM.PowerMgmt Sys.Audit Datastore.Audit SDN.Use"})
		},
	} {
		t.Run(words, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			r, s := withSnapshot(t, lab, nil)
			saved := r.Save(t, step{Config: s.config, Replace: true})
			change(t, lab, s)
			lab.Restart(t)
			defer unchanged(t, lab)()
			saved.Apply(t).Errors().Single(t, "Cannot destroy VM 20001", words)
		})
	}
}

func TestFailedShutdownKeepsSnapshots(t *testing.T) {
	t.Parallel()
	lab := newLab(t, nil)
	r, s := withSnapshot(t, lab, object{"stop": object{"force": false}})
	deletions := func() int {
		return lab.Counters().Snapshot().Requests["DELETE /nodes/{node}/qemu/{vmid}/snapshot/{snapname}"]
	}
	lab.Faults().IgnoreShutdown(s.vmid, true)
	r.Run(t, step{}).Applying.Errors().Single(t, "did not shut down")
	if deletions() != 0 {
		t.Error("the snapshot was deleted")
	}
	lab.Faults().IgnoreShutdown(s.vmid, false)
	if run(t, r, step{}); deletions() != 1 {
		t.Error("the snapshot was left inside the volume")
	}
}

func TestDestroyChecksBeforeItLeavesHA(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, container} {
		lab := newLab(t, nil)
		r := applied(t, lab, s.resource, with(s.config, object{"power": nil, "ha": object{"state": "stopped"}}))
		saved := r.Save(t, step{})
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/replication", byhand.Params{"id": "20000-0", "type": "local", "target": "pve2"}, nil))
		lab.Restart(t)
		check := unchanged(t, lab)
		saved.Apply(t).Errors().Single(t, "It is replicated (job 20000-0)")
		check()
	}
}

// TestReinstallChecksBeforeItsFirstChange changes the guest between the plan and the apply.
func TestReinstallChecksBeforeItsFirstChange(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, container} {
		changes := map[string]func(*protocol.Lab){
			"protected": func(lab *protocol.Lab) { s.configure(t, lab, byhand.Params{"protection": 1}) },
			"snapshots": func(lab *protocol.Lab) {
				protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, s.path("/snapshot"), byhand.Params{"snapname": "before"}))
			},
		}
		if s.api == "lxc" {
			changes["mp5"] = func(lab *protocol.Lab) { s.configure(t, lab, byhand.Params{s.volume[0]: s.volume[1]}) }
		}
		for words, change := range changes {
			lab := newLab(t, nil)
			r := applied(t, lab, s.resource, with(s.config, object{"power": "running", "reinstall": object{"trigger": "1"}}))
			saved := r.Save(t, step{Config: with(s.config, object{"reinstall": object{"trigger": "2"}})})
			change(lab)
			lab.Restart(t)
			check := unchanged(t, lab)
			summary := "Cannot reinstall"
			if words == "mp5" {
				summary = "it has changed since the plan"
			}
			saved.Apply(t).Errors().WantContains(t, summary, words)
			check()
		}
	}
}

func TestReplacementWarningsFoldUnlessAboutData(t *testing.T) {
	t.Parallel()
	lab := newLab(t, nil)
	summaries := map[string]int{}
	for _, vmid := range []int{20000, 20001} {
		s := vm
		s.vmid, s.config = vmid, with(vm.config, object{"vmid": vmid, "disks": object{"scsi1": object{"size_gib": 1}}})
		r := applied(t, lab, s.resource, s.config)
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, s.path("/snapshot"), byhand.Params{"snapname": "before"}))
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, s.path("/firewall/options"), byhand.Params{"enable": 1}, nil))
		lab.Restart(t)
		for _, warning := range r.Save(t, step{Config: with(s.config, object{"vmid": vmid + 10, "replace": "auto"})}).Planning {
			if summaries[warning.Summary]++; !strings.Contains(warning.Summary+warning.Detail, fmt.Sprintf(`VM %d "web"`, vmid)) {
				t.Errorf("the warning does not name the guest: %s", warning.Detail)
			}
		}
	}
	if len(summaries) != 5 {
		t.Errorf("got the summaries %v, want one that both guests share, and two for the data of each", summaries)
	}
}

func TestRemovedDiskWarnsOfTheDestroy(t *testing.T) {
	t.Parallel()
	const blocks = "blocks the guest's destroy"
	disk := func(more object) object { return object{"disks": object{"scsi1": with(object{"size_gib": 1}, more)}} }
	anyDisks := object{"on_destroy": object{"unknown_disks": "destroy"}}
	for name, test := range map[string]struct {
		subject
		before, after object
		slot          string
	}{
		"disk": {vm, disk(nil), nil, "scsi1"}, "TPM": {vm, object{"tpm": object{}}, nil, "tpmstate0"},
		"mount point": {container, object{"mount_points": object{"mp0": object{"size_gib": 1, "path": "/data"}}}, nil, "mp0"},
		"on_removal":  {vm, disk(object{"on_removal": "destroy"}), nil, ""}, "unknown_disks": {vm, disk(nil), anyDisks, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := applied(t, newLab(t, nil), test.resource, with(test.config, test.before))
			removal := run(t, r, step{Config: with(test.config, test.after)}).Planning
			if test.slot == "" {
				if run(t, r, step{}); removal.Contains(blocks) {
					t.Errorf("false warning: %s", removal)
				}
				return
			}
			removal.Single(t, blocks, test.slot+" (local-zfs:", `20000 "web"`, "put the entry back")
			r.Run(t, step{}).Planning.Single(t, "Cannot destroy", "unused0")
		})
	}
}
