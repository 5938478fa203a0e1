package run

import (
	"sync"

	"terraform-provider-proxmox/internal/fencing"
)

// Fences tracks the fences of one provider run by target. When a fence is replaced, the CLI does
// not pass the old state to the new fence. A new fence for the same target, such as the retry of an
// attempt that failed partway, finds guests already stopped that it must restore later.
type Fences struct {
	mu       sync.Mutex
	recorded map[string]fencing.Before
}

// Record records what a fence in the state has taken down. Records for the same target are merged.
func (r *Fences) Record(target string, before fencing.Before) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.recorded == nil {
		r.recorded = map[string]fencing.Before{}
	}
	r.recorded[target] = r.recorded[target].Merge(before)
}

// Recorded returns what the fences in the state have taken down on the target.
func (r *Fences) Recorded(target string) fencing.Before {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.recorded[target]
}
