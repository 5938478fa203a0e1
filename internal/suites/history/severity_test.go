package history

import "fmt"

// failure is a broken rule. Failures of one kind are the same to [shrink].
type failure struct {
	kind, detail string
	severity     severity
}

// severity decides whether a history goes on, and whether a search fails. A replay fails for each severity.
type severity int

const (
	// harmless is an inexact prediction, or an unexplained error that leaves no guest down. The history goes on, so
	// that such a fault hides no other.
	harmless severity = iota
	// wrong ends the history, and a search lists it.
	wrong
	// grave is lost data, a lost guest, a touched unmanaged guest or an unannounced outage. It fails a search.
	grave
)

func (w *world) failHarmlessly(kind, format string, args ...any) {
	w.note("harmless: %s: %s", kind, fmt.Sprintf(format, args...))
	w.t.record(failure{kind, fmt.Sprintf(format, args...), harmless})
}

func (w *world) fail(kind, format string, args ...any) {
	w.t.record(failure{kind, fmt.Sprintf(format, args...), wrong})
}

func (w *world) failGravely(kind, format string, args ...any) {
	w.t.record(failure{kind, fmt.Sprintf(format, args...), grave})
}

func (r result) failsLike(other result) bool {
	return r.failure != nil && r.failure.kind == other.failure.kind && r.failure.severity == other.failure.severity
}
