package tfbase

import (
	"slices"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/runfacts"
)

// The CLI plans a removed object before or beside its users, so its plan cannot tell whether they are destroyed too.
// A warning about a user that stays is therefore left to whichever of the two plans comes second.

// stayingUsers is the run fact of the resources that stay, and of the warnings that wait for the plans of others.
type stayingUsers struct {
	mu      sync.Mutex
	stays   map[ResourceID]bool
	waiting map[ResourceID]diag.Diagnostics
}

func (d *ProviderData) lockStayingUsers() *stayingUsers {
	s := runfacts.Of[stayingUsers](d.Client.Facts)
	if s.mu.Lock(); s.stays == nil {
		s.stays, s.waiting = map[ResourceID]bool{}, map[ResourceID]diag.Diagnostics{}
	}
	return s
}

// AnnounceStaying records that the plan keeps a resource, and adds the warnings that have waited for that.
func (d *ProviderData) AnnounceStaying(id ResourceID, diags *diag.Diagnostics) {
	s := d.lockStayingUsers()
	defer s.mu.Unlock()
	s.stays[id] = true
	diags.Append(s.waiting[id]...)
	delete(s.waiting, id)
}

// LeaveToUser leaves a warning to the plan that keeps one of some resources. It reports false if that plan was already made.
func (d *ProviderData) LeaveToUser(warning diag.Diagnostic, ids ...ResourceID) bool {
	s := d.lockStayingUsers()
	defer s.mu.Unlock()
	if slices.ContainsFunc(ids, func(id ResourceID) bool { return s.stays[id] }) {
		return false
	}
	for _, id := range ids {
		s.waiting[id] = append(s.waiting[id], warning)
	}
	return true
}
