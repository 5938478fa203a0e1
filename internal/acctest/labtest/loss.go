package labtest

import (
	"fmt"

	"terraform-provider-proxmox/pvelab"
)

// Loss is a way in which PVE's response to a call does not arrive.
type Loss struct {
	// Status is that of a proxy's own page, or 0 if the connection is closed.
	Status int
	// After is set if the call has taken effect.
	After bool
}

// Losses returns every way to lose a response, before and after the call's effect.
func Losses() (all []Loss) {
	for _, status := range []int{0, 200, 403, 404, 500, 520, 524} {
		all = append(all, Loss{Status: status}, Loss{Status: status, After: true})
	}
	return all
}

// Of returns the fault that loses the response to the next matching call.
func (l Loss) Of(method, path string) pvelab.Fault {
	switch {
	case l.Status != 0:
		return pvelab.Fault{Method: method, Path: path, Status: l.Status, After: l.After, Foreign: true}
	case l.After:
		return pvelab.Fault{Method: method, Path: path, Drop: pvelab.DropAfter}
	default:
		return pvelab.Fault{Method: method, Path: path, Drop: pvelab.DropBefore}
	}
}

func (l Loss) String() string {
	what := "closed connection"
	if l.Status != 0 {
		what = fmt.Sprint("foreign ", l.Status)
	}
	if l.After {
		return what + " after the call"
	}
	return what + " before the call"
}
