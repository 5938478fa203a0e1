package apierrors

import "strings"

// LockIn returns the guest's lock for which PVE has rejected a call, such as "backup", or "".
func LockIn(err error) string {
	for _, text := range reasons(err) {
		if _, rest, found := strings.Cut(text, " is locked ("); found {
			lock, _, _ := strings.Cut(rest, ")")
			return lock
		}
	}
	return ""
}
