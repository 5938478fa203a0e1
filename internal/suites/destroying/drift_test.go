package destroying

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// drives is how a kind of guest configures two data volumes.
type drives struct {
	subject
	attribute, first, second string
}

var withDrives = map[string]drives{"VM": {vm, "disks", "scsi1", "scsi2"}, "container": {container, "mount_points", "mp1", "mp2"}}

// volume returns the configuration of a data volume.
func (d drives) volume(slot string, gib int, more object) object {
	volume := with(object{"size_gib": gib, "storage": "local-zfs"}, more)
	if d.api == "lxc" {
		volume["path"], volume["backup"] = "/"+slot, true
	}
	return volume
}

// having returns the guest's configuration with volumes.
func (d drives) having(volumes object) object { return with(d.config, object{d.attribute: volumes}) }

// device returns the value that attaches or creates a volume in PVE.
func (d drives) device(slot, volume string) string {
	if d.api == "lxc" {
		return volume + ",mp=/" + slot
	}
	return volume
}

var destroyed = object{"on_removal": "destroy"}

// configOf returns a guest's configuration in PVE, with pending changes.
func (s subject) configOf(t *testing.T, lab *protocol.Lab) map[string]string {
	t.Helper()
	var raw object
	node, err := lab.Hand.Node(t.Context(), s.vmid)
	protocol.Must(t, err)
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, fmt.Sprintf("/nodes/%s/%s/%d/config", node, s.api, s.vmid), nil, &raw))
	config := map[string]string{}
	for key, value := range raw {
		config[key] = fmt.Sprint(value)
	}
	return config
}

func (s subject) volumeIn(t *testing.T, lab *protocol.Lab, slot string) string {
	t.Helper()
	return codec.VolumeIn(s.configOf(t, lab)[slot])
}

// exists reports whether the storage has a volume.
func exists(t *testing.T, lab *protocol.Lab, volid string) bool {
	t.Helper()
	var listed []struct{ VolID string }
	storage, _, _ := strings.Cut(volid, ":")
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/"+storage+"/content", nil, &listed))
	for _, volume := range listed {
		if volume.VolID == volid {
			return true
		}
	}
	return false
}

// planned returns a saved plan, and leaves a fresh provider for its apply.
func planned(t *testing.T, lab *protocol.Lab, r *protocol.Resource, s step) *protocol.Saved {
	t.Helper()
	lab.NextRun(t)
	saved := r.Save(t, s)
	if saved.Verb == protocol.Refused || saved.Verb == protocol.NoOp {
		t.Fatalf("the plan is %s: %s", saved.Verb, saved.Planning)
	}
	lab.NextRun(t)
	return saved
}

// wantChangedSincePlan applies a saved plan, which must fail before its first change.
func wantChangedSincePlan(t *testing.T, lab *protocol.Lab, saved *protocol.Saved, words ...string) {
	t.Helper()
	defer unchanged(t, lab)()
	saved.Apply(t).Errors().Single(t, append(words, "changed since the plan", "Plan again")...)
}

func TestApplyRefusesAnotherVolumeInTheSlot(t *testing.T) {
	t.Parallel()
	for kind, d := range withDrives {
		both := object{d.first: d.volume(d.first, 1, destroyed), d.second: d.volume(d.second, 5, nil)}
		plans := map[string]object{
			"removal": {d.second: both[d.second]},
			"growth":  with(both, object{d.first: d.volume(d.first, 9, destroyed)}),
			"move":    with(both, object{d.first: d.volume(d.first, 1, with(destroyed, object{"storage": "local-lvm"}))}),
		}
		drifts := map[string]func(*testing.T, *protocol.Lab){
			"swapped": func(t *testing.T, lab *protocol.Lab) {
				first, second := d.volumeIn(t, lab, d.first), d.volumeIn(t, lab, d.second)
				d.configure(t, lab, byhand.Params{"delete": d.first + "," + d.second})
				d.configure(t, lab, byhand.Params{d.first: d.device(d.first, second), d.second: d.device(d.second, first)})
			},
			"detached": func(t *testing.T, lab *protocol.Lab) { d.configure(t, lab, byhand.Params{"delete": d.first}) },
		}
		for plan, volumes := range plans {
			for drift, operate := range drifts {
				t.Run(kind+"/"+plan+"/"+drift, func(t *testing.T) {
					t.Parallel()
					lab := newLab(t, nil)
					r := applied(t, lab, d.resource, d.having(both))
					shown := d.volumeIn(t, lab, d.first)
					saved := planned(t, lab, r, step{Config: d.having(volumes)})
					operate(t, lab)
					wantChangedSincePlan(t, lab, saved, d.first+" contained "+shown+" (1 GiB)")
					// The same holds for a plan that is made afterwards, without a refresh.
					wantChangedSincePlan(t, lab, planned(t, lab, r, step{Config: d.having(volumes), NoRefresh: true}))
				})
			}
		}
	}
}

func TestApplyRefusesToDeleteANewVolumeOfTheSameName(t *testing.T) {
	t.Parallel()
	for kind, d := range withDrives {
		for name, config := range map[string]object{"removal": d.config, "destroy": nil} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				t.Parallel()
				lab := newLab(t, nil)
				r := applied(t, lab, d.resource, d.having(object{d.first: d.volume(d.first, 1, destroyed)}))
				shown := d.volumeIn(t, lab, d.first)
				saved := planned(t, lab, r, step{Config: config})
				d.configure(t, lab, byhand.Params{"delete": d.first})
				d.configure(t, lab, byhand.Params{"delete": "unused0"})
				d.configure(t, lab, byhand.Params{d.first: d.device(d.first, "local-zfs:5")})
				wantChangedSincePlan(t, lab, saved, "now contains "+shown+" (5 GiB)")
			})
		}
	}
}

func TestApplyRefusesADeviceThatAppearedOrWent(t *testing.T) {
	t.Parallel()
	nic := func(mtu int) object {
		return object{"network": object{"net1": object{"bridge": "vmbr0", "vlan": 5, "mtu": mtu}}}
	}
	for name, test := range map[string]struct {
		subject
		before, after object
		drift         byhand.Params
		words         string
	}{
		"VM's NIC is gone":        {vm, nic(1400), nic(1300), byhand.Params{"delete": "net1"}, "now contains nothing"},
		"container's NIC is gone": {container, nic(1400), nic(1300), byhand.Params{"delete": "net1"}, "now contains nothing"},
		"VM has a NIC":            {vm, nil, nic(1300), byhand.Params{"net1": "virtio,bridge=vmbr0"}, "net1 contained nothing"},
		"container has a NIC":     {container, object{"network": nil}, nic(1300), byhand.Params{"net1": "name=eth1,bridge=vmbr0"}, "net1 contained nothing"},
		"VM has a disk":           {vm, nil, object{"disks": object{"scsi1": object{"size_gib": 9}}}, byhand.Params{"scsi1": "local-zfs:1"}, "scsi1 contained nothing"},
		"a disk took the CD-ROM's slot": {
			vm, object{"cdrom": object{"sata0": object{"volume_id": "none"}}}, nil, byhand.Params{"sata0": "local-zfs:1"}, "sata0 contained a CD-ROM drive",
		},
		"another EFI disk": {vm, object{"efi_disk": destroyed}, nil, byhand.Params{"efidisk0": "local-lvm:1"}, "now contains local-lvm:"},
		"VM has a tag":     {vm, object{"tags": []any{"a"}}, object{"tags": []any{"b"}}, byhand.Params{"tags": "a;late"}, "the tags late"},
		"container has a tag": {
			container, object{"tags": []any{"a"}}, nil, byhand.Params{"tags": "a;late"}, "the tags late",
		},
		"template has a tag": {template, object{"tags": []any{"a"}}, object{"tags": []any{"b"}}, byhand.Params{"tags": "a;late"}, "the tags late"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			r := applied(t, lab, test.resource, with(test.config, test.before))
			saved := planned(t, lab, r, step{Config: with(test.config, test.after)})
			test.configure(t, lab, test.drift)
			wantChangedSincePlan(t, lab, saved, test.words)
		})
	}
}

func TestApplyLeavesOtherDriftForTheNextPlan(t *testing.T) {
	t.Parallel()
	lab := newLab(t, nil)
	d := withDrives["VM"]
	config := with(d.having(object{d.first: d.volume(d.first, 1, nil), d.second: d.volume(d.second, 1, nil)}), object{"cloud_init": object{"user": "ops"}})
	r := applied(t, lab, d.resource, config)
	saved := planned(t, lab, r, step{Config: config.With(t, `disks["scsi1"].size_gib`, 2)})
	d.configure(t, lab, byhand.Params{"delete": "scsi2,ide2", "tags": "late"})
	if problems := saved.Apply(t).Errors(); len(problems) != 0 {
		t.Fatal(problems)
	}
	if now := d.configOf(t, lab); !strings.Contains(now["scsi1"], "size=2G") || now["scsi2"] != "" || now["ide2"] != "" || now["tags"] != "late" {
		t.Errorf("the VM is %v", now)
	}
}

func TestNewlyConfiguredTagsNameThoseThatTheyRemove(t *testing.T) {
	t.Parallel()
	for name, s := range subjects {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			r := applied(t, lab, s.resource, s.config)
			s.configure(t, lab, byhand.Params{"tags": "kept;manual"})
			run(t, r, step{Config: with(s.config, object{"tags": []any{"kept"}})}).Planning.WantContains(t, "loses the tags manual")
		})
	}
}

func TestUpdateDoesNotMigrateAGuestThatMovedSinceThePlan(t *testing.T) {
	t.Parallel()
	shared := object{"storage": "shared-nfs", "size_gib": 1}
	for name, test := range map[string]struct {
		subject
		more      object
		migration byhand.Params
	}{
		"VM":                {vm, object{"storage": "shared-nfs"}, nil},
		"VM with HA":        {vm, object{"storage": "shared-nfs", "power": "running", "ha": object{}}, byhand.Params{"online": 1}},
		"running container": {container, object{"root_volume": shared, "power": "running"}, byhand.Params{"restart": 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			config := with(with(test.config, test.more), object{"node": "pve1", "description": "one"})
			r := applied(t, lab, test.resource, config)
			config = with(config, object{"description": "two"})
			saved := planned(t, lab, r, step{Config: config})
			protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, test.path("/migrate"), byhand.Params(with(object{"target": "pve2"}, object(test.migration)))))
			for node := ""; node != "pve2"; { // HA's task ends before the migration.
				node, _ = lab.Hand.Node(t.Context(), test.vmid)
				protocol.Must(t, t.Context().Err())
			}
			before := lab.Counters().Snapshot()
			if problems := saved.Apply(t).Errors(); len(problems) != 0 {
				t.Fatal(problems)
			}
			for request, count := range lab.Counters().Snapshot().Sub(before).Requests {
				if count > 0 && strings.HasPrefix(request, http.MethodPost) {
					t.Errorf("the apply sent %s", request)
				}
			}
			if !strings.Contains(test.configOf(t, lab)["description"], "two") {
				t.Error("the description was not written")
			}
			config = with(config, object{"reboot": "auto"}) // The migration restarts a container.
			if next := planned(t, lab, r, step{Config: config}); next.Before["node"] != "pve2" || next.After["node"] != "pve1" {
				t.Errorf("the next plan moves it from %v to %v", next.Before["node"], next.After["node"])
			}
		})
	}
}

func TestApplyDoesNotRestartAContainerThatWasStartedSinceThePlan(t *testing.T) {
	t.Parallel()
	d := withDrives["container"]
	before := with(d.having(object{d.first: d.volume(d.first, 1, destroyed)}), object{"node": "pve1"})
	for name, after := range map[string]object{
		"migration": with(before, object{"node": "pve2"}), "removal": d.config, "move": before.With(t, `mount_points["mp1"].storage`, "local-lvm"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			saved := planned(t, lab, applied(t, lab, d.resource, before), step{Config: after})
			protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, d.path("/status/start"), nil))
			wantChangedSincePlan(t, lab, saved, "is running now")
		})
	}
}

func TestApplyDoesNotStartAContainerThatWasStoppedSinceThePlan(t *testing.T) {
	t.Parallel()
	lab := newLab(t, nil)
	config := with(container.config, object{"power": "running", "reboot": "auto"})
	r := applied(t, lab, container.resource, config)
	saved := planned(t, lab, r, step{Config: with(config, object{"root_volume": object{"storage": "local-lvm"}})})
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, container.path("/status/stop"), nil))
	wantChangedSincePlan(t, lab, saved, "is stopped now")
}

func TestPlannedMigrationOfAGuestThatHasMovedIsRefused(t *testing.T) {
	t.Parallel()
	for kind, d := range withDrives {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, nil)
			saved := planned(t, lab, applied(t, lab, d.resource, d.config), step{Config: with(d.config, object{"node": "pve2"})})
			protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, d.path("/migrate"), byhand.Params{"target": "pve3"}))
			wantChangedSincePlan(t, lab, saved, "no longer on pve1")
		})
	}
}

// The target has a volume of the name of the unused one, which so gets the name of the removed one.
func TestRemovalFollowsItsVolumeThroughTheMigration(t *testing.T) {
	t.Parallel()
	for kind, d := range withDrives {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, object{"storage": "local-lvm"})
			lvm := object{"storage": "local-lvm"}
			removed := object{d.second: d.volume(d.second, 2, with(lvm, destroyed))}
			r := applied(t, lab, d.resource, d.having(with(removed, object{d.first: d.volume(d.first, 7, lvm)})))
			kept := lab.Contents(d.vmid)[d.first]
			run(t, r, step{Config: d.having(removed)})
			taken := byhand.Params{"vmid": d.vmid, "filename": "vm-20000-disk-1", "size": "1G"}
			protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/nodes/pve2/storage/local-lvm/content", taken, nil))

			moved := step{Config: with(d.config, object{"node": "pve2"})}
			run(t, r, moved)
			if now := lab.Contents(d.vmid); now["unused0"] != kept || now[d.second] != "" || now["unused1"] != "" {
				t.Errorf("the guest has %v, want only the unused %s beside its system", now, kept)
			}
			r.WantSettled(t, moved)
		})
	}
}

func TestDiskThatTookTheSeedsSlotStays(t *testing.T) {
	t.Parallel()
	lab := newLab(t, nil)
	config := with(vm.config, object{"seed": object{"storage": "seeds", "user_data": "#cloud-config\n"}})
	r := applied(t, lab, vm.resource, config)
	slot := r.State.At(t, "seed")["slot"].(string)
	vm.configure(t, lab, byhand.Params{slot: "local-zfs:1"})
	disk := vm.volumeIn(t, lab, slot)

	changed := config.With(t, "seed.user_data", "#cloud-config\nhostname: new\n")
	wantChangedSincePlan(t, lab, planned(t, lab, r, step{Config: changed, NoRefresh: true}), "now contains "+disk)
	run(t, r, step{Config: with(config, object{"description": "other"}), NoRefresh: true})
	if now := vm.volumeIn(t, lab, slot); now != disk {
		t.Errorf("%s has %s, want %s", slot, now, disk)
	}
}
