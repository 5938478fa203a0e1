package history

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/predictions"
)

// fixedSeeds is the number of histories that run by default. The last failingSeeds of them are [failing], and the
// inheritingSeeds before those have a [source].
const fixedSeeds, inheritingSeeds, failingSeeds = 630, 30, 100

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first history")
	histories = flag.Int("histories", fixedSeeds, "the number of histories")
	version   = flag.String("pve", "", "the version of PVE; by default the histories take turns with 8.4, 9.2 and 9.3")
	examples  = flag.Int("examples", 1, "how many failures of each kind are shrunk")
)

func versionOf(seed uint64) string {
	switch {
	case *version != "":
		return *version
	case seed%3 == 0:
		return "8.4"
	case seed%3 == 2:
		return "9.3"
	}
	return "9.2"
}

// playSeed generates and judges one history, also with its forecasts overruled.
func playSeed(t *testing.T, seed uint64, counted counts) result {
	t.Helper()
	h, next := generate(seed, versionOf(seed))
	r := play(t, h, counted, next)
	if r.failure == nil {
		r = checkForecasts(t, r, counted)
	}
	if r.failure == nil {
		r = checkGuardsAlone(t, r, counted)
	}
	return r
}

func TestHistories(t *testing.T) {
	first, count := *firstSeed, *histories
	counted, kinds := counts{}, counts{}
	predictedParts = &predictions.Tally{}
	for seed := first; seed < first+uint64(count); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := playSeed(t, seed, counted)
			counted["histories"]++
			if r.failure == nil {
				countExcuses(t, r, counted)
				if count == 1 {
					t.Logf("%s\n%s", r.history.source("TestName"), strings.Join(r.diary, "\n"))
				}
				return
			}
			if kinds[r.failure.kind]++; kinds[r.failure.kind] <= *examples && r.history.Overrule == 0 {
				r = shrunk(t, r)
			}
			t.Errorf("-seed=%d -histories=1 -pve=%s: %s", seed, r.history.Version, r)
		})
	}
	if first == 1 && counted["histories"] == fixedSeeds {
		checkReach(t, counted)
		checkExcuseCounts(t, counted)
		for _, shortfall := range append(predictedParts.Shortfalls(), checkCertainty(counted)...) {
			t.Error(shortfall)
		}
	}
	for _, kind := range keys(kinds) {
		t.Errorf("%d histories: %s", kinds[kind], kind)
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
		fails := again.failsLike(r)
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
