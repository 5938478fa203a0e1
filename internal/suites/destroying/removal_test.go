package destroying

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const deletesVolumes = "The update deletes volumes"

// eachKind runs a test for a VM and a container that have one data volume with on_removal = "destroy".
func eachKind(t *testing.T, more object, test func(t *testing.T, lab *protocol.Lab, d drives, r *protocol.Resource, volid string)) {
	t.Helper()
	for kind, d := range withDrives {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			r := applied(t, lab, d.resource, with(d.having(object{d.first: d.volume(d.first, 1, destroyed)}), more))
			test(t, lab, d, r, d.volumeIn(t, lab, d.first))
		})
	}
}

// wantDeleted applies a configuration whose plan must name a volume that the apply then deletes.
func wantDeleted(t *testing.T, lab *protocol.Lab, r *protocol.Resource, s step, volid string) {
	t.Helper()
	saved := run(t, r, s)
	saved.Planning.WantContains(t, deletesVolumes, volid+" (")
	if saved.Planning.Contains("keeps its data") || exists(t, lab, volid) {
		t.Errorf("%s is kept, or the plan says so: %s", volid, saved.Planning)
	}
	r.WantSettled(t, s)
}

func TestPlanNamesTheVolumeThatARemovalDeletes(t *testing.T) {
	t.Parallel()
	eachKind(t, nil, func(t *testing.T, lab *protocol.Lab, d drives, r *protocol.Resource, volid string) {
		planned(t, lab, r, step{Config: d.config}).Planning.Single(t, d.first+": "+volid+" (1 GiB)")
		planned(t, lab, r, step{Config: d.config, Unknown: []string{d.attribute}}).Planning.WantContains(t, volid+" (1 GiB), if the configuration")
		wantDeleted(t, lab, r, step{Config: d.config}, volid)

		// A later volume in that slot is not one that the guest may be destroyed with.
		d.configure(t, lab, byhand.Params{d.first: d.device(d.first, "local-zfs:1")})
		r.Run(t, step{}).Planning.Errors().WantContains(t, "disks that are not configured")
	})
}

func TestPlanNamesTheDeletedEFIDiskAndTPMState(t *testing.T) {
	t.Parallel()
	lab := newLab(t, nil)
	r := applied(t, lab, vm.resource, with(vm.config, object{"efi_disk": destroyed, "tpm": destroyed}))
	wantDeleted(t, lab, r, step{Config: with(vm.config, object{"tpm": destroyed})}, vm.volumeIn(t, lab, "efidisk0"))
	wantDeleted(t, lab, r, step{Config: vm.config}, vm.volumeIn(t, lab, "tpmstate0"))
}

func TestPendingDiskIsDeletedWithItsRemoval(t *testing.T) {
	t.Parallel()
	lab := newLab(t, nil)
	running := with(vm.config, object{"power": "running"})
	r := applied(t, lab, vm.resource, running)
	run(t, r, step{Config: with(running, object{"disks": object{"sata0": with(destroyed, object{"size_gib": 1})}})})
	wantDeleted(t, lab, r, step{Config: running}, vm.volumeIn(t, lab, "sata0"))
}

func TestRunningContainerKeepsARemovedVolume(t *testing.T) {
	t.Parallel()
	d, running := withDrives["container"], object{"power": "running"}
	for power, deletes := range map[string]bool{"running": false, "stopped": true} {
		t.Run(power, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			r := applied(t, lab, d.resource, with(d.having(object{d.first: d.volume(d.first, 1, destroyed)}), running))
			volid := d.volumeIn(t, lab, d.first)
			warnings := run(t, r, step{Config: with(d.config, object{"power": power})}).Planning
			if warnings.Contains(deletesVolumes) != deletes || warnings.Contains("keeps "+d.first) == deletes || exists(t, lab, volid) == deletes {
				t.Errorf("the volume exists: %t, after the plan %s", exists(t, lab, volid), warnings)
			}
		})
	}
}

func TestPlanRejectsDeletingAVolumeOfASnapshot(t *testing.T) {
	t.Parallel()
	eachKind(t, nil, func(t *testing.T, lab *protocol.Lab, d drives, r *protocol.Resource, _ string) {
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, d.path("/snapshot"), byhand.Params{"snapname": "before"}))
		r.Run(t, step{Config: d.config}).Planning.Errors().Single(t, "Cannot delete "+d.first, "snapshots first", "before")
	})
}

func TestProtectionAndTheRemovalOfVolumes(t *testing.T) {
	t.Parallel()
	on, off := object{"protection": true}, object{"protection": false}
	t.Run("stays on", func(t *testing.T) {
		t.Parallel()
		eachKind(t, on, func(t *testing.T, _ *protocol.Lab, d drives, r *protocol.Resource, _ string) {
			r.Run(t, step{Config: with(d.config, on)}).Planning.Errors().Single(t, d.first+" cannot be removed", "protection = false")
			grown := with(d.having(object{d.first: d.volume(d.first, 2, destroyed)}), on)
			run(t, r, step{Config: grown})
			changed := r.Run(t, step{Config: grown.With(t, d.attribute+`["`+d.first+`"].replicate`, false)})
			if rejected := changed.Planning.Errors().Contains(d.first + " cannot be changed"); rejected != (d.api == "lxc") || len(changed.Applying.Errors()) > 0 {
				t.Errorf("a change of an option: %s", changed.Diagnostics())
			}
		})
	})
	for name, test := range map[string]struct{ before, after object }{"turned off": {on, off}, "removed": {on, nil}, "turned on": {off, on}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eachKind(t, test.before, func(t *testing.T, lab *protocol.Lab, d drives, r *protocol.Resource, volid string) {
				wantDeleted(t, lab, r, step{Config: with(d.config, test.after)}, volid)
				if protected := d.configOf(t, lab)["protection"] == "1"; protected != (test.after["protection"] == true) {
					t.Errorf("protected: %t", protected)
				}
			})
		})
	}
	t.Run("set in Proxmox VE, and turned off", func(t *testing.T) {
		t.Parallel()
		eachKind(t, nil, func(t *testing.T, lab *protocol.Lab, d drives, r *protocol.Resource, volid string) {
			saved := planned(t, lab, r, step{Config: d.config})
			d.configure(t, lab, byhand.Params{"protection": 1})
			wantChangedSincePlan(t, lab, saved, "it is protected now")
			r.Run(t, step{Config: d.config}).Planning.Errors().Single(t, d.first+" cannot be removed")
			wantDeleted(t, lab, r, step{Config: with(d.config, off)}, volid)
		})
	})
}

// A template's volumes never change in place, since its clones depend on them. So removing one
// replaces the template, which protection prevents.
func TestProtectedTemplateKeepsItsVolumes(t *testing.T) {
	t.Parallel()
	for name, d := range map[string]drives{"template": {template, "disks", "scsi1", ""}, "container template": {containerAsTemplate, "mount_points", "mp1", ""}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			volumes, _ := d.config[d.attribute].(object)
			r := applied(t, lab, d.resource, d.having(with(object{d.first: d.volume(d.first, 1, nil)}, volumes)))
			if verb := planned(t, lab, r, step{Config: d.config}).Verb; verb != protocol.Replace {
				t.Errorf("the plan is %s", verb)
			}
			d.configure(t, lab, byhand.Params{"protection": 1})
			r.Run(t, step{Config: d.config}).Planning.Errors().Single(t, "it is protected")
		})
	}
}

func TestReinstallDeletesOnlyTheVolumesThatThePlanNames(t *testing.T) {
	t.Parallel()
	for kind, d := range withDrives {
		system := map[string]string{"qemu": "scsi0", "lxc": "rootfs"}[d.api]
		config := func(trigger string) object {
			volumes := object{d.first: d.volume(d.first, 1, nil), d.second: d.volume(d.second, 5, nil)}
			return with(d.having(volumes), object{"reinstall": object{"trigger": trigger, "erase": []any{d.first}}})
		}
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			r := applied(t, lab, d.resource, config("a"))
			first, second := d.volumeIn(t, lab, d.first), d.volumeIn(t, lab, d.second)
			saved := planned(t, lab, r, step{Config: config("b")})
			saved.Planning.WantContains(t, system+": "+d.volumeIn(t, lab, system)+" (", d.first+": "+first+" (1 GiB)")
			if saved.Planning.Contains(second) {
				t.Errorf("the plan names the kept volume: %s", saved.Planning)
			}
			d.configure(t, lab, byhand.Params{"delete": d.first + "," + d.second})
			d.configure(t, lab, byhand.Params{d.first: d.device(d.first, second), d.second: d.device(d.second, first)})
			wantChangedSincePlan(t, lab, saved, "now contains "+second+" (5 GiB)")
		})
	}
}

func TestDestroyAcceptsTheVolumeThatItsOwnStopDetaches(t *testing.T) {
	t.Parallel()
	lab, d := newLab(t, nil), withDrives["container"]
	running := object{"power": "running", "on_destroy": object{"unknown_disks": "destroy"}}
	r := applied(t, lab, d.resource, with(d.having(object{d.first: d.volume(d.first, 1, nil)}), running))
	volid := d.volumeIn(t, lab, d.first)
	run(t, r, step{Config: with(d.config, running)})
	if run(t, r, step{}); exists(t, lab, volid) {
		t.Errorf("%s still exists", volid)
	}
}

func TestReinstallKeepsAVolumeWhoseDetachIsPending(t *testing.T) {
	t.Parallel()
	lab, d := newLab(t, nil), withDrives["container"]
	d.config = with(d.config, object{"power": "running", "reinstall": object{"trigger": "a"}})
	r := applied(t, lab, d.resource, d.having(object{d.first: d.volume(d.first, 1, nil)}))
	volid := d.volumeIn(t, lab, d.first)
	protocol.Must(t, lab.WriteVolume("pve1", volid))
	run(t, r, step{Config: d.config})
	before := lab.Volumes()
	run(t, r, step{Config: with(d.config, object{"reinstall": object{"trigger": "b"}})})
	if lost := lab.LostSince(before); len(lost) != 1 || lost[0].ID == volid {
		t.Errorf("the reinstall has lost %v, want only the root volume", lost)
	}
}

func TestPendingDetachBlocksADestroyBeforeTheStop(t *testing.T) {
	t.Parallel()
	for kind, d := range map[string]drives{"VM": {vm, "disks", "sata1", ""}, "container": withDrives["container"]} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			d.config = with(d.config, object{"power": "running", "reinstall": object{"trigger": "a"}})
			r := applied(t, lab, d.resource, d.having(object{d.first: d.volume(d.first, 1, nil)}))
			volid := d.volumeIn(t, lab, d.first)
			run(t, r, step{Config: d.config})
			for _, s := range []step{{}, {Config: d.config, Replace: true}} {
				r.Run(t, s).Planning.Errors().WantContains(t, d.first+"_until_reboot="+volid, "stopped or rebooted", "unknown_disks")
			}
			run(t, r, step{Config: with(d.config, object{"on_destroy": object{"unknown_disks": "destroy"}})})
			run(t, r, step{})
			if exists(t, lab, volid) {
				t.Errorf("%s is left", volid)
			}
		})
	}
}
