package together

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

type o = protocol.Object

// twoNodes returns a lab in which only pve1 has the storages sata and sas, and only pve2 nvme, flash and tank.
func twoNodes(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := objecttest.GuestLab(t)
	for name, node := range map[string]string{"sata": "pve1", "sas": "pve1", "nvme": "pve2", "flash": "pve2"} {
		objecttest.Post(t, lab, "/storage", byhand.Params{"storage": name, "type": "dir", "path": "/mnt/" + name, "nodes": node, "content": "images,rootdir,iso"})
	}
	objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "tank", "type": "zfspool", "pool": "rpool", "nodes": "pve2"})
	return lab
}

// layout is a guest with volumes on two storages.
type layout struct {
	kind string
	on   func(first, second string) o
}

func volume(storage string) o { return o{"storage": storage, "size_gib": 2} }

var (
	twoDisks = layout{"vm", func(first, second string) o {
		return o{"name": "user", "disks": o{"scsi0": volume(first), "scsi1": volume(second)}}
	}}
	firmware = layout{"vm", func(first, second string) o {
		return o{"name": "user", "disks": o{"scsi0": volume(first)}, "tpm": o{"storage": first}, "cloud_init": o{"drive_storage": second}}
	}}
	seeded = layout{"vm", func(first, second string) o {
		return o{"name": "user", "disks": o{"scsi0": volume(first)}, "seed": o{"storage": second, "user_data": "#cloud-config\n"}}
	}}
	clone     = layout{"vm", func(first, _ string) o { return o{"name": "user", "template": 9000, "storage": first} }}
	twoMounts = layout{"container", func(first, second string) o {
		data := objecttest.With(volume(second), o{"path": "/data", "backup": true})
		return o{"hostname": "user", "template": osTemplate, "root_volume": volume(first), "mount_points": o{"mp0": data}}
	}}
)

func (l layout) with(more o) layout {
	return layout{l.kind, func(first, second string) o { return objecttest.With(l.on(first, second), more) }}
}

// at returns the step to a place: a node and two storages.
func (l layout) at(place string) protocol.Step {
	words := strings.Fields(place)
	return protocol.Step{Config: objecttest.With(l.on(words[1], words[2]), o{"node": words[0]})}
}

// settle applies a step, after which the guest must run and its plan be empty. It returns what the plan has said.
func settle(t *testing.T, lab *protocol.Lab, guest *protocol.Resource, step protocol.Step) protocol.Diagnostics {
	t.Helper()
	lab.NextRun(t)
	result := guest.Run(t, step)
	if failed := result.Diagnostics().Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	lab.NextRun(t)
	if next := guest.Save(t, step); next.Verb != protocol.NoOp || guest.State["status"] != "running" {
		t.Errorf("the guest is %v, and the next plan is %v: %s", guest.State["status"], next.Verb, next.Planning)
	}
	return result.Planning
}

func statusOf(t *testing.T, hand *byhand.Hand, guest byhand.Guest) string {
	t.Helper()
	var current struct{ Status string }
	protocol.Must(t, hand.Call(t.Context(), http.MethodGet, guest.Path()+"/status/current", nil, &current))
	return current.Status
}

// onFirstNode returns the guest as a test has created it.
func (l layout) onFirstNode() byhand.Guest {
	return byhand.Guest{Node: "pve1", VMID: 20000, Type: map[string]string{"vm": "qemu", "container": "lxc"}[l.kind]}
}

// movesOfVolumes counts the tasks that have moved a volume on pve2.
func movesOfVolumes(t *testing.T, lab *protocol.Lab) int {
	t.Helper()
	var tasks []struct{ Type string }
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve2/tasks", nil, &tasks))
	return len(slices.DeleteFunc(tasks, func(task struct{ Type string }) bool { return !strings.Contains(task.Type, "move") }))
}

// losesSnapshots is in the warning for a disk that migrates from a block storage to one of files.
const losesSnapshots = "can take no snapshots"

func TestNodeAndStorageChangeTogether(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const live, down = "is migrated live", "is migrated with downtime"
	for name, each := range map[string]struct {
		guest         layout
		from, to, how string
		// moves is how many volumes are copied a second time.
		moves int
	}{
		"two sources":                {twoDisks, "sata sas", "nvme flash", live, 0},
		"two targets":                {twoDisks, "sata sata", "nvme flash", live, 1},
		"another type":               {twoDisks, "sata shared-nfs", "tank shared-nfs", live, 0},
		"a source on both nodes":     {twoDisks, "local-lvm local-lvm", "nvme nvme", live, 0},
		"a disk that stays":          {twoDisks, "local-lvm local-lvm", "nvme local-lvm", "", 1},
		"TPM and cloud-init":         {firmware, "sata sas", "nvme flash", live, 0},
		"a seed":                     {seeded, "sata sas", "nvme flash", live, 0},
		"inherited disks":            {clone, "sata -", "nvme -", live, 0},
		"a container's two sources":  {twoMounts, "sata sas", "nvme local-lvm", down, 0},
		"a container's two targets":  {twoMounts, "sata sata", "nvme flash", down, 1},
		"one target is ZFS":          {twoMounts, "sata sata", "nvme tank", down, 1},
		"a target that is a source":  {twoDisks, "sata local-lvm", "local-lvm nvme", live, 0},
		"a container's another type": {twoMounts, "local-lvm local-lvm", "tank tank", down, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := twoNodes(t)
				guest := lab.Manage(t, "proxmox_"+each.guest.kind)
				settle(t, lab, guest, each.guest.at("pve1 "+each.from))
				if said := settle(t, lab, guest, each.guest.at("pve2 "+each.to)); each.how != "" {
					said.Without(losesSnapshots).Single(t, each.how)
				} else if len(said) > 0 {
					t.Errorf("the diff shows every move, but the plan says: %s", said)
				}
				if moves := movesOfVolumes(t, lab); moves != each.moves {
					t.Errorf("%d volumes have moved after the migration, want %d", moves, each.moves)
				}
			})
		})
	}
}

func TestImpossibleMigrationNamesItsSteps(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	underHA := twoDisks.with(o{"ha": o{}})
	sharedDrive := clone.with(o{"reboot": "auto", "cloud_init": o{"drive_storage": "shared-nfs"}})
	for name, each := range map[string]struct {
		guest       layout
		to, refusal string
		wayOut      []protocol.Step
	}{
		"no other storage":  {twoDisks, "sata sata", "set storage of the volumes", []protocol.Step{twoDisks.at("pve2 nvme nvme")}},
		"a disk that stays": {twoDisks, "nvme sata", "scsi1 is configured to stay", []protocol.Step{twoDisks.at("pve2 nvme nvme")}},
		"HA, by a detour":   {underHA, "nvme nvme", "HA's migrations cannot", []protocol.Step{underHA.at("pve1 shared-nfs shared-nfs"), underHA.at("pve2 nvme nvme")}},
		"HA, without it":    {underHA, "nvme nvme", "out of HA", []protocol.Step{twoDisks.at("pve1 sata sata"), underHA.at("pve2 nvme nvme")}},
		"a cloud-init drive to ZFS": {
			clone, "tank -", "First apply a cloud_init.drive_storage", []protocol.Step{sharedDrive.at("pve1 sata -"), sharedDrive.at("pve2 tank -")},
		},
		"a container to ZFS": {
			twoMounts, "tank tank", "of type dir to one of type zfspool",
			[]protocol.Step{twoMounts.with(o{"reboot": "auto"}).at("pve1 shared-nfs shared-nfs"), twoMounts.at("pve2 tank tank")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := twoNodes(t)
				guest := lab.Manage(t, "proxmox_"+each.guest.kind)
				settle(t, lab, guest, each.guest.at("pve1 sata sata"))
				guest.Save(t, each.guest.at("pve2 "+each.to)).Planning.Errors().Single(t, each.refusal)
				for _, step := range each.wayOut {
					settle(t, lab, guest, step)
				}
			})
		})
	}
}

func TestMoveChecksItsSourceBeforeTheShutdown(t *testing.T) {
	t.Parallel()
	for _, each := range []layout{firmware, twoMounts} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab, restarting := twoNodes(t), each.with(o{"reboot": "auto"})
			guest := lab.Manage(t, "proxmox_"+each.kind)
			settle(t, lab, guest, restarting.at("pve1 sata sata"))
			saved := guest.Save(t, restarting.at("pve1 sas sas"))
			protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodDelete, "/storage/sata", nil, nil))
			lab.NextRun(t)
			saved.Apply(t).Errors().Single(t, "storage sata does not exist", "Add the storage again")
			if status := statusOf(t, lab.Hand, each.onFirstNode()); status != "running" {
				t.Errorf("the %s is %s", each.kind, status)
			}
			objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "sata", "type": "dir", "path": "/mnt/sata", "content": "images,rootdir"})
			settle(t, lab, guest, restarting.at("pve1 sas sas"))
		})
	}
}

// TestGuestThatHAHasMovedSinceThePlan covers a rule or group that the apply changes before it gets to the guest.
func TestGuestThatHAHasMovedSinceThePlan(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, each := range []layout{twoDisks, twoMounts} {
		for seconds := 0; seconds <= 60; seconds += 5 {
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab, underHA := twoNodes(t), each.with(o{"ha": o{}})
				guest, rule := lab.Manage(t, "proxmox_"+each.kind), lab.Manage(t, "proxmox_ha_rule")
				only := func(node string) protocol.Step {
					return protocol.Step{Config: o{"name": "db", "guests": []any{20000}, "nodes": o{node: 1}, "strict": true}}
				}
				settle(t, lab, guest, underHA.at("pve1 shared-nfs shared-nfs"))
				rule.Run(t, only("pve1"))
				lab.NextRun(t)
				first, second := rule.Save(t, only("pve2")), guest.Save(t, underHA.at("pve2 shared-nfs shared-nfs"))
				if second.Verb != protocol.Update {
					t.Fatal(first.Planning, second.Planning)
				}
				lab.NextRun(t)
				said := first.Apply(t)
				time.Sleep(time.Duration(seconds) * time.Second)
				failed, moved := slices.Concat(said, second.Apply(t)).Errors(), each.onFirstNode()
				moved.Node = "pve2"
				if status := statusOf(t, lab.Hand, moved); len(failed) > 0 || guest.State["node"] != moved.Node || status != "running" {
					t.Errorf("%d s after its rule, the %s is %v on %v: %s", seconds, each.kind, status, guest.State["node"], failed)
				}
			})
		}
	}
}

func TestStorageStaysOnlyForGuestsThatItWouldStrand(t *testing.T) {
	t.Parallel()
	config := o{"name": "old", "content": []any{"images", "rootdir"}, "dir": o{"path": "/mnt/old"}}
	for _, each := range []layout{twoDisks, twoMounts} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := twoNodes(t)
			storage := lab.Manage(t, "proxmox_storage")
			storage.Run(t, protocol.Step{Config: config})
			guest, stays := lab.Manage(t, "proxmox_"+each.kind), each.at("pve1 sata old")
			settle(t, lab, guest, stays)
			lab.NextRun(t)
			if said := slices.Concat(storage.Save(t, protocol.Step{}).Planning, guest.Save(t, protocol.Step{}).Planning); len(said) > 0 {
				t.Errorf("the plan destroys both, but: %s", said)
			}
			for _, step := range []protocol.Step{{}, {Config: objecttest.With(config, o{"name": "renamed"})}} {
				lab.NextRun(t)
				refused := storage.Save(t, step)
				guest.Save(t, stays).Planning.Errors().Single(t, "Cannot delete storage old", "leaves guests on it: 20000")
				refused.Apply(t).Errors().Single(t, "Cannot delete storage old", "guest 20000", "two applies", "enabled = false")
			}
			storage.Tainted = true
			for i, step := range []protocol.Step{{Config: config}, {Config: config, Replace: true}, {Config: objecttest.With(config, o{"enabled": false})}, {}} {
				if failed := storage.Run(t, step).Diagnostics().Errors(); len(failed) > 0 {
					t.Fatalf("step %d: %s", i, failed)
				}
			}
		})
	}
}

func TestVMOutlivesTheStorageOfItsSeed(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := twoNodes(t)
		guest := lab.Manage(t, "proxmox_vm")
		settle(t, lab, guest, seeded.at("pve1 sata sas"))
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodDelete, "/storage/sas", nil, nil))
		settle(t, lab, guest, seeded.at("pve1 sata sata"))
		if failed := guest.Run(t, protocol.Step{}).Diagnostics().Errors(); len(failed) > 0 {
			t.Error(failed)
		}
	})
}
