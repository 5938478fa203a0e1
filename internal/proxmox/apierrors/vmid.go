package apierrors

import (
	"net/http"
	"strconv"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// textVMIDForbidden captures the lower or the upper bound, if that is what forbids the VMID.
var textVMIDForbidden = lazyregexp.New(`guest ID \d+ (?:was used before` +
	`|is below the lower boundary (\d+) of the next-id range` +
	`|is not below the upper boundary (\d+) of the next-id range)`)

// ForbiddenVMID is why the cluster option next-id forbids a VMID that no guest has.
type ForbiddenVMID struct {
	// Reason is PVE's own text.
	Reason string
	// Lower is set if the VMID is below that bound, and Upper if it is not below that one. Otherwise it was used before.
	Lower, Upper int
}

// AsForbiddenVMID returns why a call or task has rejected the VMID for a new guest, if next-id is the cause.
func AsForbiddenVMID(err error) (ForbiddenVMID, bool) {
	for _, text := range reasons(err) {
		if found := textVMIDForbidden.FindStringSubmatch(text); found != nil {
			lower, _ := strconv.Atoi(found[1]) // A missing bound gives 0.
			upper, _ := strconv.Atoi(found[2])
			return ForbiddenVMID{Reason: found[0], Lower: lower, Upper: upper}, true
		}
	}
	return ForbiddenVMID{}, false
}

// IsVMIDForbidden reports whether [AsForbiddenVMID] finds a reason.
func IsVMIDForbidden(err error) bool { return matchesAny(reasons(err), textVMIDForbidden) }

// RejectsParam reports whether PVE has rejected a parameter's value, in whatever words.
func RejectsParam(err error, name string) bool {
	e, ok := AsResponse(err)
	return ok && e.Status == http.StatusBadRequest && e.Params[name] != ""
}
