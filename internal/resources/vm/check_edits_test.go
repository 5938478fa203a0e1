package vm_test

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// checkedEdit is an edit of a configuration, and what the checks of its plan report.
type checkedEdit struct {
	name string
	// edit has the new values by path, such as "disks.scsi0.size_gib".
	edit block
	// dependency is planned first, in the same run.
	dependency checkedDependency
	// failing matches the API paths that cannot be read during the plan, and status defaults to 400 for them.
	failing string
	status  int

	// rejects is a part of the plan's only error. Without it, the plan has to succeed.
	rejects string
	// warns is a part of a warning, and omits is a part of no diagnostic.
	warns, omits string
	// plans has planned values by path.
	plans block
}

// checkedDependency is a new resource that a VM depends on.
type checkedDependency struct {
	resource string
	config   block
}

const checksNotMade = "Some checks of a guest's plan could not be made"

// newCheckedVM creates a VM in a lab of its own.
func newCheckedVM(t *testing.T, config block) *device {
	t.Helper()
	d := newDevice(t, "9.2")
	mustRun(t, d.Resource, config)
	return d
}

// adoptCheckedVM imports a VM that was created in Proxmox VE.
func adoptCheckedVM(t *testing.T, settings byhand.Params) *device {
	t.Helper()
	d := newDevice(t, "9.2")
	settings["name"] = "device"
	protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", 20000, settings))
	adopted, diagnostics := d.lab.Import(t, "proxmox_vm", "adopt:20000", nil)
	if len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
	return &device{adopted, d.lab}
}

// checkEdits plans each edit of base in a run of its own, and applies none.
func (d *device) checkEdits(t *testing.T, base block, edits []checkedEdit) {
	t.Helper()
	for _, each := range edits {
		t.Run(each.name, func(t *testing.T) { each.judge(t, each.plan(t, d, base)) })
	}
}

func (e checkedEdit) plan(t *testing.T, d *device, config block) *protocol.Saved {
	t.Helper()
	for _, path := range slices.Sorted(maps.Keys(e.edit)) {
		config = config.With(t, path, e.edit[path])
	}
	d.lab.Restart(t)
	if e.dependency.resource != "" {
		if plan, diagnostics := d.lab.Manage(t, e.dependency.resource).Plan(t, e.dependency.config); plan == nil {
			t.Fatal(diagnostics)
		}
	}
	if e.failing != "" {
		fault := pvelab.Fault{Method: http.MethodGet, Path: e.failing, Times: -1, Status: max(e.status, http.StatusBadRequest), Text: "injected"}
		defer d.lab.InjectFault(t, fault)()
	}
	return d.Save(t, protocol.Step{Config: config, NoRefresh: e.failing != ""})
}

func (e checkedEdit) judge(t *testing.T, saved *protocol.Saved) {
	t.Helper()
	if e.rejects != "" {
		saved.Planning.Errors().Single(t, e.rejects)
	} else if saved.Verb == protocol.Refused {
		t.Fatalf("the plan failed: %s", saved.Planning.Errors())
	}
	if e.warns != "" {
		saved.Planning.Warnings().WantContains(t, e.warns)
	}
	if e.omits != "" && saved.Planning.Contains(e.omits) {
		t.Errorf("want no %q in: %s", e.omits, saved.Planning)
	}
	for path, want := range e.plans {
		if got := saved.After.Get(t, path); got != want {
			t.Errorf("%s is planned as %v, want %v", path, got, want)
		}
	}
}
