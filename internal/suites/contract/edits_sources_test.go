package contract

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	rows "terraform-provider-proxmox/internal/engine/settings"
)

// TestRevertsOutliveTheSource checks that deleting a line restores what it has replaced, whatever has become of the
// guest's source, and also for an imported, restored or recovered guest.
func TestRevertsOutliveTheSource(t *testing.T) {
	var jobs []job
	for _, a := range editable(t) {
		if row := rowOf(a); row == nil || row.Source != rows.Configured || row.Policy.AlwaysKeeps() || a.subject.again {
			continue
		}
		for _, life := range slices.Sorted(maps.Keys(lives)) {
			isInNoBackup := (life == restored || life == recovered) && rowOf(a).Name == "backup"
			if life != imported && sourceAttributes[a.subject.kind] == "" || isInNoBackup {
				continue
			}
			name, live := a.name()+"/"+life, lives[life]
			if life == restored && rowOf(a).IsMasked() { // Only the record of a copy has such a value of its backup.
				live = restoreAsCopy
			}
			jobs = append(jobs, job{name: name, run: func(t *testing.T, s stand) []verdict {
				if !s.isOptional(t, a) {
					return nil
				}
				return []verdict{{name: name + "/removed", faults: s.revertAfter(t, editOf(t, a), live)}}
			}})
		}
	}
	runEdits(t, jobs)
}

// life takes a guest that was created without a line to one that has it, and changes its source. It returns the
// configuration without the line.
type life func(t testing.TB, w *world, e editPair) o

const imported, restored, recovered = "imported", "restored", "recovered"

var lives = map[string]life{
	"source edited":  cloned(func(kind string) setup { return put(sourcePath(kind)+"/config", otherValues[kind]...) }),
	"source deleted": cloned(deleteSource),
	"source rebuilt": cloned(func(kind string) setup {
		return all(deleteSource(kind), createOther(kind, "pve1"), post(sourcePath(kind)+"/template"))
	}),
	"source replaced": cloned(func(kind string) setup {
		return all(deleteSource(kind), createOther(kind, "pve1"), post(sourcePath(kind)+"/status/start"))
	}),
	"source on a dead node": cloned(func(kind string) setup {
		return all(deleteSource(kind), createOther(kind, "pve3"), func(t testing.TB, lab *protocol.Lab) { protocol.Must(t, lab.Faults().NodeOffline("pve3")) })
	}),
	imported:  importAndEdit,
	restored:  restoreWithLine,
	recovered: recoverWithLine,
}

var (
	apiKinds    = map[string]string{"vm": "qemu", "container": "lxc"}
	otherValues = map[string][]string{
		"vm":        {"memory=1536", "cores=3", "ostype=win10", "scsihw=pvscsi", "tags=other", "ciuser=other", "ipconfig0=ip=10.9.9.9/24", "net0=e1000,bridge=vmbr0,tag=99"},
		"container": {"memory=1536", "cores=3", "tags=other", "nameserver=10.9.9.1", "net0=name=eth0,bridge=vmbr0,tag=99,ip=10.9.9.9/24"},
	}
)

func sourcePath(kind string) string {
	return fmt.Sprintf("/nodes/pve1/%s/%d", apiKinds[kind], sourceVMID)
}

func deleteSource(kind string) setup {
	return all(put(sourcePath(kind)+"/config", "protection=0"), call(http.MethodDelete, sourcePath(kind)))
}

// createOther creates an unrelated guest under the source's VMID.
func createOther(kind, node string) setup {
	volumes := map[string][]string{"vm": {"virtio0=local-zfs:1"}, "container": {"rootfs=local-zfs:1", "ostemplate=" + osTemplate}}[kind]
	return post("/nodes/"+node+"/"+apiKinds[kind], slices.Concat(volumes, otherValues[kind], []string{"vmid=" + strconv.Itoa(sourceVMID)})...)
}

// cloned returns the life of a guest that is cloned again with the line, and whose source then meets a fate.
func cloned(fate func(kind string) setup) life {
	return func(t testing.TB, w *world, e editPair) o {
		w.destroy(t, e.without)
		w.mustApply(t, e.with)
		fate(e.subject.kind)(t, w.lab)
		return e.without
	}
}

func importAndEdit(t testing.TB, w *world, e editPair) o {
	h := w.driver.(*harness)
	w.lab.Restart(t)
	resource, diagnostics := w.lab.Import(t, e.subject.resource(), "", h.Identity(t))
	if resource == nil {
		t.Errorf("the guest cannot be imported: %s", diagnostics)
		return e.without
	}
	h.Resource = resource
	w.mustApply(t, e.with)
	if e.source != nil {
		deleteSource(e.subject.kind)(t, w.lab)
	}
	return e.without
}

func (w *world) backUp(t testing.TB) (volid string) {
	post("/nodes/pve1/vzdump", "vmid="+plain(w.driver.(*harness).State["vmid"]), "storage=local")(t, w.lab)
	return plain(list(get(t, w.lab, "/nodes/pve1/storage/local/content?content=backup"))[0]["volid"])
}

// recoverWithLine replaces a guest by its own backup, which already has the line's value.
func recoverWithLine(t testing.TB, w *world, e editPair) o {
	w.mustApply(t, e.with)
	backup, vmid := w.backUp(t), w.driver.(*harness).State["vmid"]
	w.destroy(t, e.with)
	w.mustApply(t, e.with.With(t, "vmid", vmid).With(t, "restore_from", backup))
	return e.without
}

func restoreAsCopy(t testing.TB, w *world, e editPair) o {
	e.with = e.with.With(t, "vmid", 20060)
	return restoreWithLine(t, w, e)
}

func restoreWithLine(t testing.TB, w *world, e editPair) o {
	backup := w.backUp(t)
	fromBackup := func(config o) o {
		return config.With(t, sourceAttributes[e.subject.kind], protocol.Omitted).With(t, "restore_from", backup)
	}
	w.destroy(t, e.without)
	w.mustApply(t, fromBackup(e.with))
	all(deleteSource(e.subject.kind), call(http.MethodDelete, "/nodes/pve1/storage/local/content/"+backup))(t, w.lab)
	return fromBackup(e.without)
}

func (w *world) mustApply(t testing.TB, config o) {
	if refusal := (&round{Saved: w.run(t, protocol.Step{Config: config})}).refusal(); refusal != "" {
		t.Error(refusal)
	}
}

// destroy destroys a guest, even if it has inherited protection.
func (w *world) destroy(t testing.TB, config o) {
	if w.see(t)["protection"].value == true {
		w.mustApply(t, config.With(t, "protection", false))
	}
	w.mustApply(t, nil)
}

// revertAfter compares a guest without a line with one from which that line is deleted at the end of a life.
func (s stand) revertAfter(t *testing.T, e editPair, live life) []string {
	return record(t, func(rec testing.TB) (faults []string) {
		w, refusal := s.create(t, rec, e, e.without)
		if refusal != "" {
			return []string{refusal}
		}
		before := w.result(rec)
		step := protocol.Step{Config: live(rec, w, e)}
		r := &round{Saved: w.run(rec, step)}
		if r.refusal() != "" {
			return []string{r.refusal()}
		}
		r.next = w.planAgain(rec, step)
		after := w.result(rec)
		for _, path := range differing(after, before) {
			faults = append(faults, fmt.Sprintf("%s is %v, but %v in a new one. %s", path, after[path].value, before[path].value, r.Planning))
		}
		return append(faults, r.judgeNextPlan()...)
	})
}
