package records

import (
	"net/url"
	"strings"
)

// Reopened returns the progress of a finished guest that is restarted for a change:
//
//	changing[:<key>=<value>[&…]]
//
// earlier has the values that the guest ran with, by PVE's key, and "" for a key that it lacked. Whoever can read the
// notes sees them, so none may be confidential.
func Reopened(earlier map[string]string) string {
	values := url.Values{}
	for key, value := range earlier {
		values.Set(key, value)
	}
	return strings.TrimSuffix(reopenedWord+":"+values.Encode(), ":")
}

// IsReopened reports whether the guest is finished, and the restart for a change has not ended.
func (m Marker) IsReopened() bool {
	word, _, _ := strings.Cut(m.Progress, ":")
	return word == reopenedWord
}

// EarlierValues returns the values of [Reopened]. It omits a value that somebody has made unreadable.
func (m Marker) EarlierValues() map[string]string {
	earlier := map[string]string{}
	if query, isRecorded := strings.CutPrefix(m.Progress, reopenedWord+":"); isRecorded {
		values, _ := url.ParseQuery(query)
		for key := range values {
			earlier[key] = values.Get(key)
		}
	}
	return earlier
}
