package history

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// outcome is how a run ended. That of a refused plan or a failed apply goes on with the summaries of
// its errors, such as refused + "The disk cannot shrink".
type outcome string

const (
	succeeded outcome = "succeeded"
	killed    outcome = "killed"
	failed    outcome = "failed: "
	refused   outcome = "refused: "
)

// kind returns the outcome without the summaries.
func (o outcome) kind() outcome { return outcome(strings.SplitAfter(string(o), ": ")[0]) }

func (o outcome) name() string { return strings.TrimSuffix(string(o.kind()), ": ") }

// counter returns the name under which such runs are counted.
func (o outcome) counter() string { return "runs " + o.name() }

// GoString returns the outcome as a test spells it.
func (o outcome) GoString() string {
	if o == o.kind() {
		return o.name()
	}
	return o.name() + " + " + quoted(string(o[len(o.kind()):]))
}

var identity = regexp.MustCompile(` \d{4,}| "\w+"`)

// summaries returns the distinct summaries of the errors of a plan and its apply, without VMIDs and names.
func (p *plan) summaries() outcome {
	var all []string
	for _, each := range p.output().Errors() {
		summary := identity.ReplaceAllString(each.Summary, "")
		// One more call anywhere can change the wait in which the time runs out, and with it whether an undo is tried.
		if action, cause, _ := strings.Cut(summary, ": "); strings.Contains(cause, "timed out") || strings.Contains(each.Detail, "deadline exceeded") {
			if strings.HasPrefix(action, "Cannot undo the failed") {
				continue
			}
			summary = action + ": timed out"
		}
		all = append(all, summary)
	}
	slices.Sort(all)
	return outcome(strings.Join(slices.Compact(all), "; "))
}

// miss records that a part of the current step had no effect. A generated history may have such
// parts, but a regression test with one does not test what it says.
func (w *world) miss(format string, args ...any) {
	w.missed = append(w.missed, fmt.Sprintf("step %d: ", len(w.history.Steps))+fmt.Sprintf(format, args...))
}

// surprises returns what did not go as a history says.
func (r result) surprises(h history) []string {
	all := slices.Clone(r.missed)
	for i, s := range r.history.Steps {
		if want := h.Steps[i].Want; s.Want != want {
			all = append(all, fmt.Sprintf("step %d: the outcome is %#v, want %#v", i+1, s.Want, want))
		}
	}
	if r.failure == nil && !slices.Equal(r.history.Obstacles, h.Obstacles) {
		all = append(all, fmt.Sprintf("after the steps, the obstacles are %#v, want %#v", r.history.Obstacles, h.Obstacles))
	}
	return all
}
