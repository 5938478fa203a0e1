package history

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/predictions"
)

// fixedSeeds is the number of histories that run by default. The last failingSeeds of them are [failing], and the
// inheritingSeeds before those have a [source].
const fixedSeeds, inheritingSeeds, failingSeeds = 630, 30, 100

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first history, or 0 for a fresh one")
	histories = flag.Int("histories", fixedSeeds, "the number of histories")
	duration  = flag.Duration("duration", 0, "run histories for this long, however many they are, and tolerate rare harmless failures")
	version   = flag.String("pve", "", "the version of PVE; by default every third history has 8.4, and the others 9.2")
	examples  = flag.Int("examples", 1, "how many failures of each kind are shrunk")
)

func versionOf(seed uint64) string {
	switch {
	case *version != "":
		return *version
	case seed%3 == 0:
		return "8.4"
	}
	return "9.2"
}

func TestHistories(t *testing.T) {
	first, count, begun := *firstSeed, *histories, time.Now()
	if first == 0 {
		first = uint64(begun.UnixMicro())
	}
	counted, kinds := counts{killedInMove: 0, migrationSource: 0, noTemporaryVM: 0, leftDrive: 0, abandonedSeed: 0, abandonedJob: 0, reroutedJob: 0, restoredTwin: 0, outlivedSnapshot: 0}, counts{}
	predictedParts = &predictions.Tally{}
	fresh := search{isTimed: *duration > 0}
	for seed := first; *duration == 0 && seed < first+uint64(count) || time.Since(begun) < *duration; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h, next := generate(seed, versionOf(seed))
			r := play(t, h, counted, next)
			counted["histories"]++
			if r.failure == nil {
				r = checkForecasts(t, r, counted)
			}
			if r.failure == nil {
				r = checkGuardsAlone(t, r, counted)
			}
			if r.failure == nil {
				if count == 1 {
					t.Logf("%s\n%s", r.history.source("TestName"), strings.Join(r.diary, "\n"))
				}
				return
			}
			if fresh.tolerate(seed, r) {
				return
			}
			if kinds[r.failure.kind]++; kinds[r.failure.kind] <= *examples && r.history.Overrule == 0 {
				r = shrunk(t, r)
			}
			t.Errorf("-seed=%d -histories=1 -pve=%s: %s", seed, h.Version, r)
		})
	}
	if first == 1 && counted["histories"] >= fixedSeeds {
		checkReach(t, counted)
		for _, shortfall := range append(predictedParts.Shortfalls(), checkCertainty(counted)...) {
			t.Error(shortfall)
		}
	}
	for _, kind := range keys(kinds) {
		t.Errorf("%d histories: %s", kinds[kind], kind)
	}
	if report, isTooMany := fresh.report(counted["histories"]); isTooMany {
		t.Error(report)
	} else if fresh.isTimed {
		t.Log(report)
	}
	summary := fmt.Sprintf("from seed %d:", first)
	for _, name := range keys(counted) {
		summary += fmt.Sprintf("\n%6d %s", counted[name], name)
	}
	summary += "\n" + predictedParts.String()
	t.Log(summary)
}

// shrunk returns the result of the shortest history that fails in the same way.
func shrunk(t *testing.T, r result) result {
	t.Helper()
	shrink(r.history, func(h history) bool {
		again := playAgain(t, h)
		fails := again.failure != nil && again.failure.kind == r.failure.kind && again.failure.isHarmless == r.failure.isHarmless
		if fails {
			r = again
		}
		return fails
	})
	return r
}

func (r result) String() string {
	return fmt.Sprintf("%s\n%s\n\n%s\n%s\n", r.failure.kind, r.failure.detail, r.history.source("TestName"), strings.Join(r.diary, "\n"))
}

// replay fails the test if a history breaks a rule, or does not go as it says.
func replay(t *testing.T, h history) result {
	t.Helper()
	r := playAgain(t, h)
	if r.failure != nil {
		t.Error(r)
	} else if surprises := r.surprises(h); len(surprises) > 0 {
		t.Errorf("%s\n\n%s", strings.Join(surprises, "\n"), strings.Join(r.diary, "\n"))
	}
	return r
}
