package history

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// trueForecasts counts the refused plans that were overruled, and whose apply then failed or did harm.
const trueForecasts = "forecasts that came true"

var namedCheck = regexp.MustCompile(`add "(\w+)" to the provider's ignore_checks`)

// forecastRun is a plan that only forecasts have failed. run is its number among the runs of its history, from 1.
type forecastRun struct {
	run    int
	errors outcome
}

// noteForecasts records a refused plan for [checkForecasts], unless a guard has failed it too, or it repeats an earlier one.
func (w *world) noteForecasts(p *plan) {
	for _, each := range p.output().Errors() {
		if !namedCheck.MatchString(each.Detail) {
			return
		}
	}
	if !slices.ContainsFunc(w.refusals, func(r forecastRun) bool { return r.errors == p.summaries() }) {
		w.refusals = append(w.refusals, forecastRun{w.runs, p.summaries()})
	}
}

// ignoredChecks returns the provider's ignore_checks for the current run.
func (w *world) ignoredChecks() (names []any) {
	for _, check := range forecast.Checks {
		if w.history.IgnoreChecks || w.runs > 0 && w.runs == w.history.Overrule {
			names = append(names, string(check))
		}
	}
	return names
}

// The verdicts on an overruled run. Each ends its history, like any rule that the run has broken.
const (
	falseForecast   = "a forecast is false: "
	failedInTheLab  = "the overruled apply fails"
	refusedByAGuard = "a guard refuses the overruled plan"
)

func (w *world) judgeOverruled(ended outcome) {
	switch {
	case ended.kind() == refused:
		w.fail(refusedByAGuard, "%s", ended)
	case ended != succeeded, w.failsReplication():
		w.fail(failedInTheLab, "%s", ended)
	default:
		w.fail(falseForecast, "with ignore_checks, the apply succeeds and does no harm")
	}
}

// failsReplication gives all replication jobs the time to run, and reports whether one fails.
func (w *world) failsReplication() bool {
	time.Sleep(time.Hour)
	return slices.ContainsFunc(w.lab.Nodes(), func(node string) bool {
		jobs, _ := w.lab.Do("GET", "/nodes/"+node+"/replication", nil)
		return strings.Contains(fmt.Sprint(jobs), "error:")
	})
}

// checkForecasts plays a history again up to each of its refusals, and overrules that. It returns the first one that
// turns out false, or else r.
func checkForecasts(t *testing.T, r result, counted counts) result {
	t.Helper()
	for _, each := range r.refusals {
		h := r.history
		h.Overrule = each.run
		switch again := playAgain(t, h); {
		case again.failure == nil:
			t.Errorf("the history does not reach run %d again", each.run)
		case again.failure.kind == falseForecast:
			again.failure.kind += digits.ReplaceAllString(string(each.errors), "N")
			return again
		case isGuarded(again.failure.kind):
			return again
		case again.failure.kind != refusedByAGuard:
			counted[trueForecasts]++
		}
	}
	return r
}

var guardedKinds = regexp.MustCompile(`unmanaged guest|^data is lost|^a volume is deleted|overwrites a volume|^a secret`)

// isGuarded reports whether a kind of failure must not occur, whatever ignore_checks says.
func isGuarded(kind string) bool { return guardedKinds.MatchString(kind) }

// checkGuardsAlone plays the steps of a history again with every check ignored, and judges only what guards protect.
// Without a forecast, that would be the same history.
func checkGuardsAlone(t *testing.T, r result, counted counts) result {
	t.Helper()
	if !slices.ContainsFunc(r.diary, namedCheck.MatchString) {
		return r
	}
	h := r.history
	h.IgnoreChecks = true
	counted[withoutForecasts]++
	if again := playAgain(t, h); again.failure != nil {
		return again
	}
	return r
}

const withoutForecasts = "histories that were repeated with every check ignored"

func TestJudgeTellsFalseForecastsFromTrueOnes(t *testing.T) {
	for bridge, want := range map[string]string{"vmbr7": falseForecast, "vmbr8": failedInTheLab} {
		r := play(t, history{Version: "9.2", Storage: "local-zfs", Overrule: 1}, counts{}, func(w *world) (step, bool) {
			protocol.Must(t, w.lab.Faults().AddSourcedBridge("pve1", "vmbr7"))
			return step{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"network":{"net0":{"bridge":"` + bridge + `"}}}`}}}, true
		})
		if r.failure.kind != want {
			t.Errorf("%s: the verdict is %+v, want %q", bridge, r.failure, want)
		}
	}
}
