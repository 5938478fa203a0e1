package vm_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestSeedMovesWithVM checks that a VM's own seed is ejected and recreated on the target node,
// because PVE does not migrate a VM with a local image. The user has to eject any other image.
func TestSeedMovesWithVM(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	at := func(node string) block {
		return seeded(nil, block{"power": nil, "node": node, "storage": "shared-nfs"})
	}
	d.apply(t, at("pve1"))
	volid, slot := d.image(t), d.State.At(t, "seed")["slot"].(string)

	protocol.Must(t, d.lab.Hand.UploadImage(t.Context(), "pve1", "seeds:iso/other.iso", []byte("x")))
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"ide3": "seeds:iso/other.iso,media=cdrom"}))
	if diagnostics := d.Refresh(t).Errors(); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	d.wantPlanError(t, at("pve2"), "Cannot migrate the VM from pve1 to pve2", "seeds:iso/other.iso, which have to be ejected first")
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"revert": "ide3"}))
	d.lab.NextRun(t)
	d.Refresh(t)

	plan, diagnostics := d.Plan(t, at("pve2"))
	if plan == nil || len(diagnostics) != 0 {
		t.Fatalf("got %s, want a plan without warnings", diagnostics)
	}
	if diagnostics := plan.Apply(t).Errors(); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	if d.State["node"] != "pve2" || d.State["status"] != "running" || d.image(t) != volid {
		t.Errorf("the VM is %v on %v with the seed %s", d.State["status"], d.State["node"], d.image(t))
	}
	if drive := d.real(t)[slot]; !strings.HasPrefix(drive, volid+",media=cdrom") {
		t.Errorf("%s is %s", slot, drive)
	}
	images, err := d.lab.Hand.Images(t.Context(), "pve2", "seeds")
	if protocol.Must(t, err); len(images) != 1 || images[0].VolID != volid {
		t.Errorf("pve2 has the images %v, want only the seed", images)
	}
	wantImages(t, d.lab, "seeds:iso/other.iso") // Nothing is left on the source node.
	d.apply(t, at("pve2"))
	if diagnostics := destroy(t, d.Resource).Errors(); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	wantImages(t, d.lab, "seeds:iso/other.iso")
}

// applyWhileHAHangs checks that an apply succeeds, and not before HA works again. The test must run
// on the fake clock.
func (d *device) applyWhileHAHangs(t *testing.T, config block) {
	t.Helper()
	d.lab.Faults().HangHA(true)
	release := time.AfterFunc(5*time.Second, func() { d.lab.Faults().HangHA(false) })
	if diagnostics := d.try(t, config).Errors(); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	if release.Stop() {
		t.Fatal("the apply did not wait for HA")
	}
}

// TestMoveByHA checks that the apply waits until HA, which treats a migration as a request, has
// moved the VM.
func TestMoveByHA(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		d := newDevice(t, "9.2")
		at := func(node string) block { return config(block{"power": nil, "node": node, "storage": "shared-nfs"}) }
		d.apply(t, at("pve1"))
		protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/cluster/ha/resources", byhand.Params{"sid": "vm:20000", "state": "started"}, nil))
		d.applyWhileHAHangs(t, at("pve2"))
		if node, err := d.lab.Hand.Node(t.Context(), 20000); err != nil || node != "pve2" || d.State["node"] != "pve2" || d.State["status"] != "running" {
			t.Errorf("the VM is %v on %s (%v), in the state on %v, want running on pve2", d.State["status"], node, err, d.State["node"])
		}
	})
}

// TestMoveAgainstHA checks that the plan rejects a node that HA's rules forbid, because PVE would
// move the VM there and HA would move it back. With failback, a preference does that too.
func TestMoveAgainstHA(t *testing.T) {
	t.Parallel()
	for version, binds := range map[string]func(d *device, strict int){
		"9.2": func(d *device, strict int) {
			protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/cluster/ha/resources", byhand.Params{"sid": "vm:20000", "state": "started"}, nil))
			protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/cluster/ha/rules", byhand.Params{
				"rule": "home", "type": "node-affinity", "resources": "vm:20000", "nodes": "pve1:2", "strict": strict,
			}, nil))
		},
		"8.4": func(d *device, strict int) {
			protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/cluster/ha/groups", byhand.Params{"group": "home", "nodes": "pve1:2", "restricted": strict}, nil))
			protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/cluster/ha/resources", byhand.Params{"sid": "vm:20000", "state": "started", "group": "home"}, nil))
		},
	} {
		for strict := range 2 {
			t.Run(fmt.Sprint(version, " ", strict), func(t *testing.T) {
				t.Parallel()
				d := newDevice(t, version)
				at := func(node string) block { return config(block{"power": nil, "node": node, "storage": "shared-nfs"}) }
				d.apply(t, at("pve1"))
				binds(d, strict)
				d.lab.NextRun(t)
				d.wantPlanError(t, at("pve2"), []string{"HA prefers pve1 (home)", "HA keeps it on pve1 (home)"}[strict])
			})
		}
	}
}

// TestPowerByHA checks that the apply waits for the power state, because HA treats a stop or a
// start as a request.
func TestPowerByHA(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		d := newDevice(t, "9.2")
		d.apply(t, config(block{"power": "running"}))
		protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/cluster/ha/resources", byhand.Params{"sid": "vm:20000", "state": "started"}, nil))
		for _, power := range []string{"stopped", "running"} {
			d.applyWhileHAHangs(t, config(block{"power": power}))
			if status, err := d.lab.Hand.Status(t.Context(), 20000); err != nil || status != power || d.State["status"] != power {
				t.Errorf("the VM is %s (%v), in state %v, want %s", status, err, d.State["status"], power)
			}
		}
	})
}

// TestMoveOfALockedVM checks that a VM that is locked by someone else's migration does not fail the
// plan, which covers other resources too.
func TestMoveOfALockedVM(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"node": "pve1", "storage": "shared-nfs", "power": "running", "wait_for": "none"}))
	d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: "/nodes/pve1/qemu/20000/migrate", Status: http.StatusInternalServerError, Text: "VM is locked (migrate)"})
	plan, diagnostics := d.Plan(t, config(block{"node": "pve2", "storage": "shared-nfs", "power": "running", "wait_for": "none"}))
	if plan == nil || len(diagnostics.Errors()) != 0 {
		t.Errorf("got %s, want a successful plan", diagnostics)
	}
}
