package vm_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// newVMBeforeExtraDisk returns a running VM of template 9000. Template 9500 has a second disk in a slot.
func newVMBeforeExtraDisk(t *testing.T, slot string, more block) *device {
	t.Helper()
	d := newDevice(t, "9.2")
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/9000/clone", byhand.Params{"newid": 9500, "full": 1, "storage": "local-lvm"}))
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 9500, byhand.Params{slot: "local-lvm:2,discard=on,serial=var"}))
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/9500/template", nil))
	d.apply(t, fromTemplate(9000, more))
	return d
}

func fromTemplate(template any, more block) block {
	return awaitedVM("1", merged(block{"template": template}, more))
}

// wantDisks checks the slots of the VM's disks, and that it has no other volume.
func (d *device) wantDisks(t *testing.T, want ...string) {
	t.Helper()
	var slots, volids []string
	config := d.real(t)
	for _, key := range slices.Sorted(maps.Keys(config)) {
		if key != "description" && strings.Contains(config[key], ":vm-20000-disk-") {
			slots, volids = append(slots, key), append(volids, volumeIn(config[key]))
		}
	}
	listed := slices.DeleteFunc(d.volumesOfVM(t, "local-lvm"), func(volid string) bool { return strings.HasSuffix(volid, "cloudinit") })
	if slices.Sort(volids); !slices.Equal(slots, want) || !slices.Equal(listed, volids) || strings.Contains(config["description"], "creating") {
		t.Errorf("the VM has %v with the volumes %v, want a finished one with the disks %v", config, listed, want)
	}
}

// wantExtraDisk checks that the VM has the second disk of template 9500, with its options.
func (d *device) wantExtraDisk(t *testing.T, slot, size string) {
	t.Helper()
	if disk := d.real(t)[slot]; !strings.HasSuffix(disk, ",discard=on,serial=var,shared=0,size="+size) {
		t.Errorf("%s is %q, want the template's options and %s", slot, disk, size)
	}
}

func (d *device) wantDestroyed(t *testing.T) {
	t.Helper()
	d.Refresh(t)
	if failed := d.Apply(t, nil).Errors(); len(failed) != 0 || len(d.volumesOfVM(t, "local-lvm")) != 0 {
		t.Errorf("the destroy has left %v: %s", d.volumesOfVM(t, "local-lvm"), failed)
	}
}

func TestReinstallAddsADiskOfTheNewTemplate(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, test := range map[string]struct {
		slot, size  string
		both, later block
	}{
		"inherited":    {"scsi1", "2G", nil, nil},
		"staging slot": {"sata5", "2G", nil, nil},
		"listed":       {"scsi1", "2G", nil, block{"disks": block{"scsi1": block{}}}},
		"grown":        {"scsi1", "5G", nil, block{"disks": block{"scsi1": block{"size_gib": 5}}}},
		"stopped":      {"scsi1", "2G", block{"power": "stopped", "wait_for": nil}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, next := newVMBeforeExtraDisk(t, test.slot, test.both), fromTemplate(9500, merged(merged(block{}, test.both), test.later))
			plan, said := d.Plan(t, next)
			besidesDeletions(t, said).Single(t, "is reinstalled by this apply", test.slot+": added as a copy of local-lvm:base-9500-disk-1")
			plan.After.Want(t, block{"reinstallation": block{"scsi0": "replaced", test.slot: "added"}})
			if said := plan.Apply(t); len(said) != 0 {
				t.Fatal(said)
			}
			d.WantEmpty(t, next)
			d.wantDisks(t, slices.Sorted(slices.Values([]string{"scsi0", test.slot}))...)
			d.wantExtraDisk(t, test.slot, test.size)

			d.converge(t, merged(next, block{"reinstall": block{"trigger": "2", "erase": []any{test.slot}}})).WantContains(t, test.slot+": replaced by a copy")
			d.wantDestroyed(t)
		})
	}
}

func TestReinstallAddsADiskOfATemplateOnAnotherNode(t *testing.T) {
	t.Parallel()
	there := block{"node": "pve2"}
	d := newVMBeforeExtraDisk(t, "scsi1", there)
	d.converge(t, fromTemplate(9500, there)).WantContains(t, "scsi1: added")
	if disk := fmt.Sprint(d.State.At(t, "devices")["scsi1"]); !strings.HasSuffix(disk, ",discard=on,serial=var,shared=0,size=2G") {
		t.Errorf("scsi1 is %s, want the template's disk", disk)
	}
}

func TestReinstallAddsADiskOfAnUnknownTemplate(t *testing.T) {
	t.Parallel()
	d := newVMBeforeExtraDisk(t, "scsi1", nil)
	_, said := d.Plan(t, fromTemplate(protocol.Unknown, nil))
	said.WantContains(t, "A disk that only the new template has is added")
	d.WantConsistentFinalPlan(t, fromTemplate(protocol.Unknown, nil), fromTemplate(9500, nil))
	d.WantConsistentFinalPlan(t, fromTemplate(9500, block{"reinstall": block{"trigger": protocol.Unknown}}), fromTemplate(9500, nil))
}

func TestReinstallLeavesOutADiskWhoseSlotIsTaken(t *testing.T) {
	t.Parallel()
	const leftOut = "The template's disk scsi1 is left out"
	for name, test := range map[string]struct {
		byHand    string
		given     block
		isLeftOut bool
	}{
		"CD-ROM drive": {"none,media=cdrom", nil, true},
		"kept":         {"", block{"disks": block{"scsi1": block{"size_gib": 1}}, "reinstall": block{"trigger": "1", "keep": []any{"scsi1"}}}, false},
		"dropped":      {"", block{"drop_inherited": []any{"scsi1"}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newVMBeforeExtraDisk(t, "scsi1", test.given)
			if test.byHand != "" {
				d.byHand(t, byhand.Params{"scsi1": test.byHand})
			}
			before := d.real(t)["scsi1"]
			if said := d.converge(t, fromTemplate(9500, test.given)); said.Contains(leftOut) != test.isLeftOut || said.Contains("scsi1: added") {
				t.Errorf("want the disk reported as left out: %v, got %s", test.isLeftOut, said)
			}
			d.has(t, map[string]string{"scsi1": before})
			if name == "CD-ROM drive" {
				d.byHand(t, byhand.Params{"boot": "order=scsi0"})
				protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "stop"))
				d.byHand(t, byhand.Params{"delete": "scsi1"})
				d.converge(t, fromTemplate(9500, block{"reinstall": block{"trigger": "2"}}))
				d.wantExtraDisk(t, "scsi1", "2G")
			}
		})
	}
}

func TestReinstallRejectsASizeBelowThatOfAnAddedDisk(t *testing.T) {
	t.Parallel()
	newVMBeforeExtraDisk(t, "scsi1", nil).wantPlanError(t, fromTemplate(9500, block{"disks": block{"scsi1": block{"size_gib": 1}}}), "scsi1 is larger than configured")
}

func TestReinstallKeepsADiskThatTakesTheSlotAfterThePlan(t *testing.T) {
	t.Parallel()
	d := newVMBeforeExtraDisk(t, "scsi1", nil)
	plan, _ := d.Plan(t, fromTemplate(9500, nil))
	d.byHand(t, byhand.Params{"scsi1": "local-lvm:1"})
	data := d.lab.Contents(20000)["scsi1"]
	plan.Apply(t).Errors().WantContains(t, "scsi1")
	d.wantContents(t, "scsi1", data)
	d.wantDisks(t, "scsi0", "scsi1")
}

// TestReinstallWithAnAddedDiskResumes ends a reinstall at each step as a kill would, and goes on in each way.
func TestReinstallWithAnAddedDiskResumes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	again := fromTemplate(9500, block{"reinstall": block{"trigger": "2", "erase": []any{"scsi1"}}})
	for _, step := range []string{"POST /status/shutdown", "PUT /config", "POST /status/start", "POST /agent/ping"} {
		for _, next := range []string{"resume", "revert", "again", "again and revert", "destroy"} {
			t.Run(fmt.Sprint(step, " then ", next), func(t *testing.T) {
				t.Parallel()
				d := newVMBeforeExtraDisk(t, "scsi1", nil)
				before, system := *d.Resource, d.lab.Contents(20000)["scsi0"]
				method, path, _ := strings.Cut(step, " ")
				fix := d.lab.InjectFault(t, pvelab.Fault{Method: method, Path: "/nodes/pve1/qemu/20000" + path, Status: http.StatusForbidden, Text: "injected"})
				d.Apply(t, fromTemplate(9500, nil))
				fix()
				*d.Resource = before
				d.LosePrivate()
				if next == "again and revert" {
					d.applyUnready(t, again)
				}
				switch next {
				case "resume", "again":
					d.converge(t, map[string]block{"resume": fromTemplate(9500, nil), "again": again}[next])
					d.wantDisks(t, "scsi0", "scsi1")
					d.wantExtraDisk(t, "scsi1", "2G")
				case "revert", "again and revert":
					d.converge(t, fromTemplate(9000, nil))
					d.wantDisks(t, "scsi0")
					d.wantContents(t, "scsi0", system)
				}
				d.wantDestroyed(t)
			})
		}
	}
}

func TestRevertOfAReinstallNamesTheAddedDisk(t *testing.T) {
	t.Parallel()
	d := newVMBeforeExtraDisk(t, "scsi1", nil)
	d.applyUnready(t, fromTemplate(9500, nil))
	d.WantConsistentFinalPlan(t, fromTemplate(protocol.Unknown, nil), fromTemplate(9000, nil))
	d.converge(t, fromTemplate(9000, nil)).WantContains(t, "scsi1: removed", "which the unfinished reinstall has added")

	d.byHand(t, byhand.Params{"scsi1": "local-lvm:1"})
	d.Refresh(t)
	d.Apply(t, nil).Errors().WantContains(t, "neither the template nor the configuration")
}

func TestRevertOfAReinstallKeepsAnAddedDiskThatIsListed(t *testing.T) {
	t.Parallel()
	d := newVMBeforeExtraDisk(t, "scsi1", nil)
	d.applyUnready(t, fromTemplate(9500, nil))
	data := d.lab.Contents(20000)["scsi1"]
	d.converge(t, fromTemplate(9000, block{"disks": block{"scsi1": block{}}}))
	d.wantContents(t, "scsi1", data)
	d.wantDisks(t, "scsi0", "scsi1")
}

func TestRollbackDeletesAnAddedDisk(t *testing.T) {
	t.Parallel()
	rollback := block{"reinstall": block{"trigger": "1", "rollback": true}}
	for _, isResumed := range []bool{false, true} {
		d := newVMBeforeExtraDisk(t, "scsi1", nil)
		before, system := *d.Resource, d.lab.Contents(20000)["scsi0"]
		if isResumed {
			d.applyUnready(t, fromTemplate(9500, nil))
			*d.Resource = before
			d.LosePrivate()
		}
		d.applyUnready(t, fromTemplate(9500, rollback)).Errors().WantContains(t, "was rolled back")
		d.wantDisks(t, "scsi0")
		d.wantContents(t, "scsi0", system)
	}
}
