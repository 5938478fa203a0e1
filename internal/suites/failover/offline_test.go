package failover

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// patience is how much of the fake clock an operation may take. HA and replication need up to two minutes
// on the guest's own node, and no timeout is below five.
const patience = 150 * time.Second

// timed fails the test if an operation waits.
func (c cluster) timed(operation func()) {
	c.t.Helper()
	begun := time.Now()
	operation()
	if took := time.Since(begun); took > patience {
		c.t.Errorf("it waited for %s", took)
	}
}

// promptly runs a step that must succeed without waiting.
func (c cluster) promptly(r *protocol.Resource, step protocol.Step) (saved *protocol.Saved) {
	c.t.Helper()
	c.timed(func() { saved = r.Run(c.t, step) })
	if errs := saved.Diagnostics().Errors(); len(errs) > 0 {
		c.t.Fatal(errs)
	}
	return saved
}

// secondNodeCase is a change of a resource, from a configuration that is applied while pve3 is online
// to one that is applied while it is offline. Each may be nil.
type secondNodeCase struct {
	kind     string
	from, to o
	// says is what the run reports. It is an error if fails is set.
	says  string
	fails bool
}

func guestCases(kind string) map[string]secondNodeCase {
	at := func(storage string, more o) o { return with(with(onStorage(kind, storage), o{"node": "pve1"}), more) }
	job, spread := o{"replication": o{"pve3": o{}}}, o{"node": nil, "allowed_nodes": []any{"pve2", "pve3"}, "placement": "spread"}
	return map[string]secondNodeCase{
		"create":                 {to: at("shared-nfs", nil)},
		"create under HA":        {to: at("shared-nfs", o{"ha": o{}})},
		"create there":           {to: at("shared-nfs", o{"node": "pve3"}), fails: true, says: "pve3"},
		"place":                  {to: at("shared-nfs", spread)},
		"destroy":                {from: at("shared-nfs", nil)},
		"migrate there":          {from: at("shared-nfs", nil), to: at("shared-nfs", o{"node": "pve3"}), says: "is not migrated"},
		"migrate elsewhere":      {from: withVolumes(at("local-zfs", job)), to: withVolumes(at("local-zfs", with(job, o{"node": "pve2"})))},
		"add a job":              {from: at("local-zfs", nil), to: at("local-zfs", job), says: "pve3 is offline"},
		"create with a job":      {to: at("local-zfs", job), says: "pve3 is offline"},
		"remove a job":           {from: at("local-zfs", job), to: at("local-zfs", nil), says: "replicas stay there"},
		"move a job":             {from: at("local-zfs", job), to: at("local-zfs", o{"replication": o{"pve2": o{}}}), says: "replicas stay there"},
		"destroy with a job":     {from: at("local-zfs", job), says: "deletes those whose names its guest lacks"},
		"add a replicated disk":  {from: withVolumes(at("local-zfs", job), "1"), to: withVolumes(at("local-zfs", job), "1", "2"), says: "not replicated yet"},
		"drop a replicated disk": {from: withVolumes(at("local-zfs", job), "1", "2"), to: withVolumes(at("local-zfs", job), "1"), says: "may still have the replica"},
	}
}

func secondNodeCases(t *testing.T) map[string]secondNodeCase {
	t.Helper()
	file := filepath.Join(t.TempDir(), "tools.iso")
	protocol.Must(t, os.WriteFile(file, []byte(strings.Repeat("\x00", 32768)+"\x01CD001"+strings.Repeat("\x00", 2042)), 0o600))
	image := o{"node": "pve3", "storage": "shared-nfs", "content": "iso", "source_file": file}
	imported := with(image, o{"storage": "local"})
	seed := o{"node": "pve3", "storage": "shared-nfs", "user": "ops"}
	seeded := with(onStorage(vm, "shared-nfs"), o{"node": "pve1", "seed": o{"storage": "shared-nfs", "user": "ops"}})
	volume := o{"name": "data", "node": "pve1", "storage": "shared-nfs", "size_gib": 1}
	template := o{"name": "base", "node": "pve1", "storage": "shared-nfs", "disks": o{"scsi0": o{"size_gib": 1}}}
	all := map[string]secondNodeCase{
		"change a VM's shared seed":  {kind: vm, from: seeded, to: seeded.With(t, "seed.user", "admin")},
		"destroy with a shared seed": {kind: vm, from: seeded},
		"clone a template there":     {kind: vm, to: o{"name": "a", "node": "pve1", "template": 301}, fails: true, says: "pve3"},
		"move a shared seed":         {kind: "proxmox_seed_iso", from: seed, to: with(seed, o{"node": "pve1"})},
		"destroy a shared seed":      {kind: "proxmox_seed_iso", from: with(seed, o{"node": "pve1"}), fails: true, says: "may use"},
		"destroy a local seed":       {kind: "proxmox_seed_iso", from: with(seed, o{"storage": "local"}), fails: true, says: "when the node is back"},
		"upload a shared image":      {kind: "proxmox_image", to: with(image, o{"node": "pve1"})},
		"upload an image there":      {kind: "proxmox_image", to: imported, fails: true, says: "pve3"},
		"destroy a shared image":     {kind: "proxmox_image", from: image, fails: true, says: "may use"},
		"destroy a local image":      {kind: "proxmox_image", from: imported, fails: true, says: "when the node is back"},
		"create a volume":            {kind: "proxmox_volume", to: volume},
		"grow a volume":              {kind: "proxmox_volume", from: volume, to: with(volume, o{"size_gib": 2}), fails: true, says: "VM 300 on pve3 may use"},
		"destroy a volume":           {kind: "proxmox_volume", from: volume, fails: true, says: "VM 300 on pve3 may use"},
		"destroy a volume there":     {kind: "proxmox_volume", from: with(volume, o{"node": "pve3"}), fails: true, says: "pve3"},
		"create a template":          {kind: "proxmox_template", to: template},
		"move a template there":      {kind: "proxmox_template", from: template, to: with(template, o{"node": "pve3"}), says: "is not migrated"},
		"destroy a template":         {kind: "proxmox_template", from: template},
		"apply the SDN":              {kind: "proxmox_sdn_apply", to: o{"apply_waiting": true}, says: "apply_waiting"},
		"destroy a storage":          {kind: "proxmox_storage", from: o{"name": "extra", "dir": o{"path": "/srv/extra"}, "content": []any{"iso"}}},
		"destroy a pool":             {kind: "proxmox_pool", from: o{"name": "extra"}},
	}
	for _, kind := range []string{vm, container} {
		for name, each := range guestCases(kind) {
			each.kind = kind
			all[kind+": "+name] = each
		}
	}
	return all
}

// withGuestsOnThirdNode runs a test on a cluster whose pve3 has an unmanaged VM and a template.
func withGuestsOnThirdNode(t *testing.T, test func(*testing.T, cluster)) {
	t.Helper()
	protocol.OnFakeClock(t, func(t *testing.T) {
		block := o{"vmid_range": o{"first": 20000, "last": 20099}, "template_range": o{"first": 21000, "last": 21099}}
		c := cluster{protocol.NewLabOf(t, pvelab.Options{}, provider.New("test")(), "full", block), t}
		protocol.Must(t, c.Hand.CreateVM(t.Context(), "pve3", 300, nil))
		protocol.Must(t, c.Hand.CreateVM(t.Context(), "pve3", 301, byhand.Params{"template": 1, "scsi0": "shared-nfs:1"}))
		c.do("POST", "/cluster/sdn/zones", params{"zone": "lab", "type": "simple"})
		test(t, c)
	})
}

func TestNothingWaitsForASecondNode(t *testing.T) {
	t.Parallel()
	for name, test := range secondNodeCases(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withGuestsOnThirdNode(t, func(t *testing.T, c cluster) {
				r, step := c.Manage(t, test.kind), protocol.Step{Config: test.to}
				if test.from != nil {
					c.apply(r, test.from)
				}
				c.kill("pve3")
				var said protocol.Diagnostics
				c.timed(func() { said = r.Run(t, step).Diagnostics() })
				if len(said.Errors()) > 0 != test.fails || !said.Contains(test.says) {
					t.Fatalf("want %q, and an error: %t; got: %s", test.says, test.fails, said)
				}
				c.revive("pve3")
				c.apply(r, test.to)
			})
		})
	}
}

func TestReadsDoNotWaitForASecondNode(t *testing.T) {
	t.Parallel()
	withGuestsOnThirdNode(t, func(t *testing.T, c cluster) {
		c.apply(c.Manage(t, vm), with(replicated(vm), o{"node": "pve1", "replication": o{"pve3": o{}}, "ha": o{}}))
		c.kill("pve3")
		c.timed(func() {
			for _, name := range []string{"guests", "nodes", "failover", "replication"} {
				c.Restart(t)
				if _, said := c.ReadDataSource(t, "proxmox_"+name, o{}); len(said.Errors()) > 0 {
					t.Errorf("the data source %s: %s", name, said)
				}
			}
			for _, name := range []string{"vm", "container", "image", "seed_iso"} {
				c.Restart(t)
				if _, said := c.List(t, "proxmox_"+name, o{}, 100, true); len(said.Errors()) > 0 {
					t.Errorf("the list of %s: %s", name, said)
				}
			}
		})
	})
}
