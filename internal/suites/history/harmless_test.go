package history

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// historiesPerHarmless is the number of histories that a timed search needs for each one with a harmless failure.
const historiesPerHarmless = 200

// search collects the harmless failures of the histories that run for a -duration. Any other run tolerates none.
type search struct {
	isTimed   bool
	tolerated []string
}

// tolerate counts a failed history and reports true, unless it has to fail the run by itself.
func (s *search) tolerate(seed uint64, r result) bool {
	if !s.isTimed || seed <= fixedSeeds || !r.failure.isHarmless {
		return false
	}
	s.tolerated = append(s.tolerated, fmt.Sprintf("\nharmless failure: -seed=%d -histories=1 -pve=%s: %s", seed, r.history.Version, r.failure.kind))
	return true
}

// report lists the tolerated failures, and reports whether they are too many for a number of histories.
func (s *search) report(histories int) (_ string, isTooMany bool) {
	return fmt.Sprintf("%d of %d histories had a harmless failure, and one in %d may%s", len(s.tolerated), histories, historiesPerHarmless, strings.Join(s.tolerated, "")),
		len(s.tolerated)*historiesPerHarmless > histories
}

func TestSearchToleratesOnlyRareHarmlessFailuresOfFreshSeeds(t *testing.T) {
	const freshSeed = fixedSeeds + 1
	harmless := result{history: history{Version: "9.2"}, failure: &failure{kind: "inexact", isHarmless: true}}
	timed, counted := search{isTimed: true}, search{}
	if timed.tolerate(freshSeed, result{failure: &failure{kind: "a loss"}}) || timed.tolerate(fixedSeeds, harmless) || counted.tolerate(freshSeed, harmless) {
		t.Error("a loss, a fixed seed or a run without -duration is tolerated")
	}
	if !timed.tolerate(freshSeed, harmless) {
		t.Error("a harmless failure of a fresh seed is not tolerated")
	}
	for histories, want := range map[int]bool{199: true, 200: false} {
		if report, isTooMany := timed.report(histories); isTooMany != want || !strings.Contains(report, fmt.Sprintf("-seed=%d -histories=1 -pve=9.2: inexact", freshSeed)) {
			t.Errorf("%s\nToo many: %t, want %t, and the seed", report, isTooMany, want)
		}
	}
}

// TestWhichFailuresAreHarmless changes the lab without the judge's knowledge, so that the judge blames the provider.
func TestWhichFailuresAreHarmless(t *testing.T) {
	const vm = "proxmox_vm.a"
	rejectResize := func(text string) func(*world) {
		return func(w *world) {
			_, err := w.lab.Faults().Add(pvelab.Fault{Path: `/nodes/pve1/qemu/20001/resize`, Status: http.StatusBadRequest, Text: text})
			protocol.Must(t, err)
		}
	}
	deleteDisk := func(w *world) {
		_, err := w.lab.Do(http.MethodPut, "/nodes/pve1/qemu/20001/unlink", params{"idlist": "scsi1", "force": "1"})
		protocol.Must(t, err)
	}
	fillStorage := func(w *world) { w.lab.Faults().FillStorage("local-zfs", true) }
	failStart := func(w *world) {
		_, err := w.lab.Faults().AddTask(pvelab.TaskFault{Type: "qmstart", Exit: "no reason"})
		protocol.Must(t, err)
	}
	grow, replace := []edit{set(vm, "disks.scsi0.size_gib", 40)}, []edit{set(vm, "vmid", 20050)}
	for name, test := range map[string]struct {
		edits []edit
		// before precedes the step with the edits, and after follows it.
		before, after func(*world)
		want          failure
	}{
		"an apply fails once": {grow, rejectResize("no reason"), func(*world) {}, failure{kind: "an error has no cause: Cannot update VM", isHarmless: true}},
		"a loss follows":      {grow, rejectResize("no reason"), deleteDisk, failure{kind: "data is lost"}},
		"it always fails":     {[]edit{set(vm, "disks.scsi2.size_gib", 1)}, fillStorage, func(*world) {}, failure{kind: "undisturbed applies do not converge"}},
		"the cause is false":  {grow, rejectResize("the guest agent is silent"), func(*world) {}, failure{kind: "an error has no cause"}},
		"the VM stays down":   {replace, failStart, func(*world) {}, failure{kind: "and a guest is down"}},
	} {
		r := play(t, history{Version: "9.2", Storage: "local-zfs"}, counts{}, func(w *world) (step, bool) {
			switch len(w.history.Steps) {
			case 0:
				return step{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"disks":{"scsi1":{"size_gib":1}}}`}}}, true
			case 1:
				test.before(w)
				return step{Edits: test.edits}, true
			}
			test.after(w)
			return step{}, false
		})
		if r.failure == nil || !strings.Contains(r.failure.kind, test.want.kind) || r.failure.isHarmless != test.want.isHarmless {
			t.Errorf("%s: the failure is %+v, want %+v\n%s", name, r.failure, test.want, strings.Join(r.diary, "\n"))
		}
	}
}
