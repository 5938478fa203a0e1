package remedies

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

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
	list   = []any
	params = byhand.Params
)

const (
	osTemplate = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
	installer  = "local:iso/debian-13.1.0-amd64-netinst.iso"
	cloudImage = "local:import/debian-13-genericcloud-amd64.qcow2"
)

// subject is a resource with a valid configuration. path is that of its guest in the API.
type subject struct {
	resource, path string
	config         object
}

var (
	vm        = subject{"proxmox_vm", "/nodes/pve1/qemu/20000", object{"name": "web", "template": 9000}}
	container = subject{"proxmox_container", "/nodes/pve1/lxc/20000", object{
		"hostname": "web", "template": osTemplate, "root_volume": object{"storage": "local-zfs"}, "network": object{"net0": object{"bridge": "vmbr0"}},
	}}
	template = subject{"proxmox_template", "/nodes/pve1/qemu/9100", object{"name": "web", "replace": "auto", "disks": object{"scsi0": object{"size_gib": 1, "storage": "local-zfs"}}}}
	volume   = subject{"proxmox_volume", vm.path, object{"name": "data", "storage": "local-zfs", "size_gib": 2}}
	image    = subject{"proxmox_image", "", object{"storage": "local", "content": "import"}}
)

// user manages one resource in a lab of its own.
type user struct {
	t *testing.T
	subject
	lab     *protocol.Lab
	managed *protocol.Resource
	// next has the flags of the next run.
	next protocol.Step
}

// action is something that a user does.
type action func(*user)

// remedy is a message that contains says, the situation in which it is shown, and each way out that it names.
type remedy struct {
	says      string
	situation action
	ways      []action
}

func either(ways ...action) []action { return ways }

// follow takes each way out of each situation. After one more apply, the plan must be empty and without the message.
func follow(t *testing.T, s subject, remedies []remedy) {
	t.Helper()
	server := protocol.New(t, provider.New("test")())
	for _, r := range remedies {
		for _, way := range r.ways {
			t.Run(r.says, func(t *testing.T) {
				play(t, server, s, r.situation, isTold(r.says), way, apply, isSettled, isNotTold(r.says))
			})
		}
	}
}

// story runs actions with a provider of their own.
func story(t *testing.T, s subject, actions ...action) {
	t.Helper()
	play(t, protocol.New(t, provider.New("test")()), s, actions...)
}

func play(t *testing.T, server *protocol.Server, s subject, actions ...action) {
	t.Helper()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := server.StartLab(t, pvelab.Options{Speed: 10}, "full", object{
			"vmid_range": object{"first": 20000, "last": 20099}, "template_range": object{"first": 9100, "last": 9109}, "defaults": object{"node": "pve1"},
		})
		do(actions...)(&user{t: t, subject: s, lab: lab, managed: lab.Manage(t, s.resource)})
	})
}

func do(actions ...action) action {
	return func(u *user) {
		for _, each := range actions {
			each(u)
		}
	}
}

// set edits the configuration. It takes pairs of a path and a value.
func set(pairs ...any) action {
	return func(u *user) {
		for i := 0; i < len(pairs); i += 2 {
			u.config = u.config.With(u.t, pairs[i].(string), pairs[i+1])
		}
	}
}

func omit(path string) action { return set(path, protocol.Omitted) }

// applied is [set] and an apply.
func applied(pairs ...any) action { return do(set(pairs...), apply) }

func ignore(paths ...string) action { return func(u *user) { u.next.Ignore = paths } }

func replace(u *user)   { u.next.Replace = true }
func inDestroy(u *user) { u.lab.Destroys = true }
func noRefresh(u *user) { u.next.NoRefresh = true }
func taint(u *user)     { u.managed.Tainted = true }
func untaint(u *user)   { u.managed.Tainted = false }
func loseState(u *user) { u.managed = u.lab.Manage(u.t, u.resource) }
func asRoot(u *user)    { u.lab.LoginAsRoot(u.t) }

// remove takes the resource out of the configuration.
func remove(u *user) { u.config = nil }

// plan starts a new command, and uses up the flags. ignore_changes stays.
func (u *user) plan() *protocol.Saved {
	step := u.next
	step.Config, u.next = u.config, protocol.Step{Ignore: step.Ignore}
	u.lab.Restart(u.t)
	return u.managed.Save(u.t, step)
}

func (u *user) finish(saved *protocol.Saved) protocol.Diagnostics {
	if saved.Verb != protocol.Refused && saved.Verb != protocol.NoOp {
		u.lab.Restart(u.t)
		saved.Apply(u.t)
	}
	return saved.Diagnostics()
}

func (u *user) must(diagnostics protocol.Diagnostics) {
	u.t.Helper()
	if failed := diagnostics.Errors(); len(failed) != 0 {
		u.t.Fatal(failed)
	}
}

func apply(u *user) { u.must(u.finish(u.plan())) }

func refreshOnly(u *user) {
	u.lab.Restart(u.t)
	u.must(u.managed.Refresh(u.t))
}

// destroy is terraform destroy, which plans the configuration first.
func destroy(u *user) {
	u.must(u.plan().Planning)
	do(remove, apply)(u)
}

func imports(id string) action {
	return func(u *user) {
		u.lab.Restart(u.t)
		imported, diagnostics := u.lab.Import(u.t, u.resource, id, nil)
		u.must(diagnostics)
		u.managed = imported
	}
}

// isTold checks that the plan has a message, or else the apply.
func isTold(words string) action {
	return func(u *user) {
		if saved := u.plan(); !saved.Planning.Contains(words) && !u.finish(saved).Contains(words) {
			u.t.Fatalf("no message says %q: %s", words, saved.Diagnostics())
		}
	}
}

// planSays checks that the plan has a message.
func planSays(words ...string) action {
	return func(u *user) { u.plan().Planning.WantContains(u.t, words...) }
}

func isNotTold(words string) action {
	return func(u *user) {
		if said := u.plan().Planning; said.Contains(words) {
			u.t.Errorf("the plan says %q: %s", words, said)
		}
	}
}

func isSettled(u *user) {
	u.managed.WantSettled(u.t, protocol.Step{Config: u.config, Ignore: u.next.Ignore})
}

// has checks that a value of the refreshed state contains a text.
func has(path, text string) action {
	return func(u *user) {
		refreshOnly(u)
		if got := fmt.Sprint(u.managed.State.Get(u.t, path)); !strings.Contains(got, text) {
			u.t.Errorf("%s is %s, want %s", path, got, text)
		}
	}
}

// inPVE calls the API as an operator, and waits for the task. A relative path is below the guest.
func inPVE(method, path string, with params) action {
	return func(u *user) {
		full := path
		if !strings.HasPrefix(path, "/") {
			full = strings.TrimSuffix(u.path+"/"+path, "/")
		}
		var response any
		protocol.Must(u.t, u.lab.Hand.Call(u.t.Context(), method, full, with, &response))
		if upid, _ := response.(string); strings.HasPrefix(upid, "UPID:") {
			protocol.Must(u.t, u.lab.Hand.Wait(u.t.Context(), upid))
		}
	}
}

func configured(with params) action { return inPVE(http.MethodPut, "config", with) }

func grown(slot string) action {
	return inPVE(http.MethodPut, "resize", params{"disk": slot, "size": "20G"})
}

// later lets the cluster's list and HA catch up, on the fake clock.
func later(*user) { time.Sleep(time.Minute) }

// beside creates another resource.
func beside(s subject, actions ...action) action {
	return func(u *user) {
		do(do(actions...), apply)(&user{t: u.t, subject: s, lab: u.lab, managed: u.lab.Manage(u.t, s.resource)})
	}
}
