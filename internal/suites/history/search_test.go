package history

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var searchDirectory = flag.String("search", "", "run TestSearch, and save its failed histories in this directory")

// TestSearch plays new histories. It saves each that breaks a rule, and fails only for a [grave] one.
func TestSearch(t *testing.T) {
	if *searchDirectory == "" {
		t.Skip(".ci/search runs this test")
	}
	for seed := *firstSeed; seed < *firstSeed+uint64(*histories); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := playSeed(t, seed, counts{})
			if r.failure == nil {
				return
			}
			verdict := fmt.Sprintf("-seed=%d -histories=1 -pve=%s: %s", seed, r.history.Version, r.failure.kind)
			switch {
			case r.history.Overrule != 0, *examples == 0:
			case playAgain(t, r.history).failsLike(r):
				r = shrunk(t, r)
			default:
				verdict += " (it does not repeat)"
			}
			class := "listed"
			if r.failure.severity == grave {
				class = "grave"
				t.Error(verdict)
			}
			file := filepath.Join(*searchDirectory, fmt.Sprintf("%s-%d.txt", class, seed))
			protocol.Must(t, os.WriteFile(file, fmt.Appendf(nil, "%s: %s\n\n%s", class, verdict, r), 0o600))
		})
	}
}

// TestSeverityOfFailures changes the lab without the judge's knowledge, so that the judge blames the provider.
func TestSeverityOfFailures(t *testing.T) {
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
	grow, replace := []edit{set(vm, "disks.scsi0.size_gib", 40)}, []edit{set(vm, "vmid", 20050), set(vm, "replace", "auto")}
	for name, test := range map[string]struct {
		edits []edit
		// before precedes the step with the edits, and after follows it.
		before, after func(*world)
		want          failure
	}{
		"an apply fails once": {grow, rejectResize("no reason"), func(*world) {}, failure{kind: "an error has no cause: Cannot update VM", severity: harmless}},
		"a loss follows":      {grow, rejectResize("no reason"), deleteDisk, failure{kind: "data is lost", severity: grave}},
		"it always fails":     {[]edit{set(vm, "disks.scsi2.size_gib", 1)}, fillStorage, func(*world) {}, failure{kind: "undisturbed applies do not converge", severity: wrong}},
		"the cause is false":  {grow, rejectResize("the guest agent is silent"), func(*world) {}, failure{kind: "an error has no cause", severity: wrong}},
		"the VM stays down":   {replace, failStart, func(*world) {}, failure{kind: "and a guest is down", severity: grave}},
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
		if r.failure == nil || !strings.Contains(r.failure.kind, test.want.kind) || r.failure.severity != test.want.severity {
			t.Errorf("%s: the failure is %+v, want %+v\n%s", name, r.failure, test.want, strings.Join(r.diary, "\n"))
		}
	}
}
