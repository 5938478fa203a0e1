package together

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// addSource adds the VM template or the container 9100, with volumes of 2 and 300 GiB and a percentage of data, and returns its path.
func addSource(t *testing.T, lab *protocol.Lab, kind, storage string, percent int64) string {
	t.Helper()
	defer fillVolumes(t, lab, 9100, percent)
	if kind == "container" {
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc", byhand.Params{
			"vmid": 9100, "ostemplate": osTemplate, "rootfs": storage + ":2", "mp0": storage + ":300,mp=/data,backup=1", "unprivileged": 1,
		}))
		return "/nodes/pve1/lxc/9100"
	}
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 9100, byhand.Params{"scsi0": storage + ":2", "scsi1": storage + ":300"}))
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/9100/template", nil))
	return "/nodes/pve1/qemu/9100"
}

func cloneOn(kind, name, storage string, more o) protocol.Step {
	return protocol.Step{Config: objecttest.With(map[string]o{
		"vm":        {"name": name, "template": 9100, "storage": storage},
		"container": {"hostname": name, "clone_from": 9100, "root_volume": o{"storage": storage}},
	}[kind], more)}
}

var (
	onSecondNode = o{"node": "pve2"}
	spreadOut    = o{"allowed_nodes": []any{"pve1", "pve2", "pve3"}, "placement": "spread"}
)

func inLab(t *testing.T, name string, test func(*testing.T, *protocol.Lab)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := twoNodes(t)
			lab.DiskStorage("lvm")
			objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "reserving", "type": "zfspool", "pool": "rpool"})
			test(t, lab)
		})
	})
}

func TestCloneIsJudgedByWhatItWrites(t *testing.T) {
	t.Parallel()
	for _, each := range []struct {
		kind, from, to string
		percent        int64
		verdict        string
	}{
		{"vm", "shared-nfs", "local-lvm", 1, "fits"},
		{"vm", "local-zfs", "local-zfs", 1, "fits"},
		{"vm", "local-lvm", "local-lvm", 1, "warns"},
		{"vm", "shared-nfs", "local-lvm", 1, "unreadable"},
		{"vm", "shared-nfs", "local-lvm", 90, "fails"},
		{"vm", "shared-nfs", "local-thick", 1, "fails"},
		{"vm", "shared-nfs", "reserving", 1, "fails"},
		{"container", "shared-nfs", "local-lvm", 1, "fits"},
		{"container", "shared-nfs", "reserving", 1, "fits"},
		{"container", "local-lvm", "local-lvm", 1, "warns"},
		{"container", "shared-nfs", "local-thick", 1, "fails"},
	} {
		inLab(t, fmt.Sprint(each), func(t *testing.T, lab *protocol.Lab) {
			source := addSource(t, lab, each.kind, each.from, each.percent)
			occupy(t, lab, "pve1", each.to, 501, 220)
			if each.verdict == "fails" {
				guest := lab.Manage(t, "proxmox_"+each.kind)
				for _, place := range []o{onSecondNode, spreadOut} {
					guest.Save(t, cloneOn(each.kind, "a", each.to, place)).Planning.Errors().WantContains(t, each.to+" on pve1 has no room", "a shared one")
				}
				wantNoSpace(t, lab, source+"/clone", byhand.Params{"newid": 502, "full": 1, "storage": each.to})
				settle(t, lab, guest, cloneOn(each.kind, "a", "shared-nfs", onSecondNode))
				return
			}
			if each.verdict == "unreadable" {
				lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: ".*/content/.*base-9100.*", Status: http.StatusInternalServerError, Times: -1})
			}
			nodes := map[any]bool{}
			for _, name := range []string{"a", "b", "c"} {
				guest := lab.Manage(t, "proxmox_"+each.kind)
				said := settle(t, lab, guest, cloneOn(each.kind, name, each.to, spreadOut))
				nodes[guest.State["node"]] = true
				if said.Contains("may fill a storage") != (each.verdict != "fits") || said.Contains("Placement skips") {
					t.Errorf("the plan's warnings are: %s", said)
				}
			}
			if len(nodes) != 3 {
				t.Errorf("the clones are on %v, want three nodes", nodes)
			}
		})
	}
}

func TestCloneNeedsRoomWhereItLands(t *testing.T) {
	t.Parallel()
	inLab(t, "vm", func(t *testing.T, lab *protocol.Lab) {
		addSource(t, lab, "vm", "shared-nfs", 50)
		occupy(t, lab, "pve2", "local-lvm", 501, 300)
		guest, movesOn := lab.Manage(t, "proxmox_vm"), o{"node": "pve2", "disks": o{"scsi1": o{"storage": "nvme"}}}
		guest.Save(t, cloneOn("vm", "a", "local-lvm", movesOn)).Planning.Errors().Single(t, "local-lvm on pve2 has no room")
		protocol.Must(t, lab.Hand.Clone(t.Context(), 9100, 502, "manual", byhand.Params{"full": 1, "storage": "local-lvm"}))
		wantNoSpace(t, lab, "/nodes/pve1/qemu/502/migrate", byhand.Params{"target": "pve2"})
		settle(t, lab, guest, cloneOn("vm", "a", "shared-nfs", movesOn))
	})
}

// The storage has room for one clone. The later ones repeat their plans while it is there, or just before.
func TestReplacementsTakeTurnsOnATightStorage(t *testing.T) {
	t.Parallel()
	for _, each := range [][2]string{{"vm", "local-lvm"}, {"vm", "local-thick"}, {"container", "local-thick"}} {
		for _, gap := range []time.Duration{0, 40 * time.Second} {
			inLab(t, fmt.Sprint(each, gap), func(t *testing.T, lab *protocol.Lab) {
				kind, storage := each[0], each[1]
				addSource(t, lab, kind, "shared-nfs", 70)
				guests := map[string]*protocol.Resource{}
				for _, node := range []string{"pve2", "pve3"} {
					guests[node] = lab.Manage(t, "proxmox_"+kind)
					settle(t, lab, guests[node], cloneOn(kind, node, storage, o{"node": node}))
				}
				var plans []*protocol.Saved
				for node, guest := range guests {
					plans = append(plans, guest.Save(t, protocol.Step{Config: cloneOn(kind, node, storage, o{"node": node}).Config, Replace: true}))
				}
				lab.NextRun(t)
				held := lab.Hold(t, pvelab.TaskFault{Type: "qmigrate|vzmigrate"})
				var applies sync.WaitGroup
				for _, plan := range plans {
					applies.Go(func() {
						if failed := plan.Apply(t).Errors(); len(failed) > 0 {
							t.Error(failed)
						}
					})
					time.Sleep(gap)
				}
				time.Sleep(time.Minute)
				lab.Faults().Release(held)
				applies.Wait()
				for node, guest := range guests {
					guest.WantSettled(t, cloneOn(kind, node, storage, o{"node": node}))
				}
			})
		}
	}
}

func TestReplacementGetsTheRoomOfItsOldGuest(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"vm", "container"} {
		inLab(t, kind, func(t *testing.T, lab *protocol.Lab) {
			addSource(t, lab, kind, "shared-nfs", 1)
			guest, step := lab.Manage(t, "proxmox_"+kind), cloneOn(kind, "a", "local-thick", onSecondNode)
			settle(t, lab, guest, cloneOn(kind, "a", "local-thick", o{"node": "pve1"}))
			if failed := guest.Run(t, protocol.Step{Config: step.Config, Replace: true}).Diagnostics().Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			guest.WantSettled(t, step)
		})
	}
}

func TestCloneDoesNotOverfillWhatItsOwnApplyHasFilled(t *testing.T) {
	t.Parallel()
	inLab(t, "vm", func(t *testing.T, lab *protocol.Lab) {
		source := addSource(t, lab, "vm", "shared-nfs", 70)
		var plans []*protocol.Saved
		for _, node := range []string{"pve2", "pve1", "pve3"} {
			plans = append(plans, lab.Manage(t, "proxmox_vm").Save(t, cloneOn("vm", node, "local-lvm", o{"node": node})))
		}
		lab.NextRun(t)
		var said protocol.Diagnostics
		for _, plan := range plans {
			said = append(said, plan.Apply(t)...)
		}
		said.Errors().Single(t, "local-lvm on pve1 has no room", "a shared one")
		wantNoSpace(t, lab, source+"/clone", byhand.Params{"newid": 502, "full": 1, "storage": "local-lvm"})
	})
}
