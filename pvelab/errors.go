package pvelab

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"
)

// apiError is an error as PVE's REST layer returns it: the text is the reason phrase and, with a
// newline, the message in the body.
type apiError struct {
	status int
	text   string
	params map[string]string
	// bare errors come from PVE's HTTP server itself and have an empty body.
	bare bool
	// oneLine omits the trailing newline that die adds.
	oneLine bool
	// delay is the simulated time to wait before responding.
	delay time.Duration
}

func (e *apiError) Error() string {
	if len(e.params) == 0 {
		return e.text
	}
	var b strings.Builder
	b.WriteString(e.text)
	for _, k := range sortedKeys(e.params) {
		fmt.Fprintf(&b, "\n%s: %s", k, e.params[k])
	}
	return b.String()
}

// fail returns the equivalent of a plain die in PVE: status 500 with the text.
func fail(format string, a ...any) error {
	return &apiError{status: http.StatusInternalServerError, text: fmt.Sprintf(format, a...)}
}

// httpError returns an exception with a specific status.
func httpError(status int, text string) error { return &apiError{status: status, text: text} }

// badParams returns a parameter verification error with one message per parameter.
func badParams(errors map[string]string) error {
	return &apiError{
		status: http.StatusBadRequest,
		text:   "Parameter verification failed.",
		params: maps.Clone(errors),
	}
}

// denied returns a permission error. Multiple privileges are alternatives.
func denied(path string, privs ...string) error {
	return deniedText(fmt.Sprintf("%s, %s", path, strings.Join(privs, "|")))
}

// deniedText returns a permission error with an optional detail.
func deniedText(detail string) error {
	text := "Permission check failed"
	if detail != "" {
		text += " (" + detail + ")"
	}
	return httpError(http.StatusForbidden, text)
}
