package overload

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

type o = protocol.Object

// home is the guests' node. The endpoint and the template are on pve1.
const home = "pve2"

// operation is an edit of a running guest.
type operation struct {
	name, resource string
	before         o
	step           protocol.Step
}

func with(config, more o) o {
	config = maps.Clone(config)
	maps.Copy(config, more)
	return config
}

// operations returns each operation for a VM and a container, with and without HA.
func operations() (all []operation) {
	common := o{"node": home, "reboot": "auto", "power": "running", "reinstall": o{"trigger": "1"}, "network": o{"net0": o{"bridge": "vmbr0"}}}
	for _, kind := range []struct {
		name                 string
		config, reboot, move o
	}{
		{
			"vm",
			o{"name": "app", "template": 9000, "storage": "shared-nfs", "seed": o{"storage": "seeds", "user": "ops"}, "disks": o{"scsi1": o{"size_gib": 1, "storage": "shared-nfs"}}},
			o{"cpu": o{"cores": 3}},
			o{"disks": o{"scsi1": o{"size_gib": 1, "storage": "other"}}},
		},
		{
			"container",
			o{"hostname": "app", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": o{"size_gib": 2, "storage": "shared-nfs"}},
			o{"features": o{"nesting": false}},
			o{"root_volume": o{"size_gib": 2, "storage": "other"}},
		},
	} {
		for variant, more := range map[string]o{kind.name: nil, kind.name + " with HA": {"ha": o{}}} {
			before := with(with(common, kind.config), more)
			for name, step := range map[string]protocol.Step{
				"replacement":  {Config: before, Replace: true},
				"reinstall":    {Config: with(before, o{"reinstall": o{"trigger": "2"}})},
				"reboot":       {Config: with(before, kind.reboot)},
				"volume move":  {Config: with(before, kind.move)},
				"migration":    {Config: with(before, o{"node": "pve3"})},
				"network edit": {Config: with(before, o{"network": o{"net0": o{"bridge": "vmbr0", "vlan": 7}}})},
				"destroy":      {},
			} {
				all = append(all, operation{variant + "/" + name, "proxmox_" + kind.name, before, step})
			}
		}
	}
	return all
}

func named(name string) operation {
	all := operations()
	return all[slices.IndexFunc(all, func(op operation) bool { return op.name == name })]
}

// short matches the operations that -short runs.
var short = regexp.MustCompile(`^(vm/(replacement|reinstall)|vm with HA/reboot|container/(volume move|migration)|container with HA/(reinstall|destroy))$`)

// eachOperation runs a test for each operation.
func eachOperation(t *testing.T, test func(*testing.T, operation)) {
	t.Helper()
	for _, each := range operations() {
		t.Run(each.name, func(t *testing.T) {
			t.Parallel()
			if !short.MatchString(each.name) {
				tier.Long(t)
			}
			test(t, each)
		})
	}
}

// world is a lab on the fake clock in which the guest of an operation runs.
type world struct {
	*protocol.Lab
	operation
	t       *testing.T
	network network
	guest   *protocol.Resource
}

func (op operation) inWorld(t *testing.T, test func(*world)) {
	t.Helper()
	protocol.OnFakeClock(t, func(t *testing.T) {
		block := o{"vmid_range": o{"first": 20000, "last": 20099}}
		w := &world{Lab: protocol.NewLabOf(t, pvelab.Options{Speed: 1}, provider.New("test")(), "full", block), operation: op, t: t}
		w.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
			w.network.nodes = nodes
			return &w.network
		})
		_, err := w.Do(http.MethodPost, "/storage", map[string]string{"storage": "other", "type": "dir", "path": "/mnt/other", "shared": "1", "content": "images,rootdir"})
		protocol.Must(t, err)
		w.guest = w.Manage(t, op.resource)
		if failed := w.guest.Apply(t, op.before).Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
		time.Sleep(time.Minute)
		test(w)
	})
}

// run plans and applies the operation.
func (w *world) run(disturb func(call) handler) (calls []call, said protocol.Diagnostics) {
	calls = w.network.during(disturb, func() { said = w.guest.Run(w.t, w.step).Diagnostics() })
	return calls, said
}

// running counts the guests that run.
func (w *world) running() int {
	runs := map[int]bool{}
	for _, change := range w.PowerChanges() {
		if runs[change.VMID] = true; !change.Running {
			delete(runs, change.VMID)
		}
	}
	return len(runs)
}

// wantDone requires that the operation has succeeded.
func (w *world) wantDone(said protocol.Diagnostics) {
	w.t.Helper()
	if len(said.Errors()) != 0 {
		w.t.Errorf("the operation has failed: %s", said.Errors())
	}
	w.wantUnharmed(said)
}

// wantUnharmed requires that the guest runs unless it was to be destroyed, and that a success leaves an empty plan.
func (w *world) wantUnharmed(said protocol.Diagnostics) {
	w.t.Helper()
	time.Sleep(time.Minute) // A task or HA may still stop the guest.
	if got, want := w.running(), min(1, len(w.step.Config)); got != want {
		w.t.Fatalf("%d guests run, want %d: %s", got, want, said)
	}
	if len(said.Errors()) == 0 {
		w.guest.WantSettled(w.t, w.step)
	}
}
