package proxmox

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// ACLEntry gives a user, group or token a role on a guest.
type ACLEntry struct {
	// Type is "user", "group" or "token".
	Type      string     `json:"type"`
	Principal string     `json:"ugid"`
	Role      string     `json:"roleid"`
	Propagate codec.Bool `json:"propagate"`
}

func (e ACLEntry) String() string { return fmt.Sprintf("%s for %s %s", e.Role, e.Type, e.Principal) }

// GuestACLPath is the path of a guest in the access control.
func GuestACLPath(vmid int) string { return "/vms/" + strconv.Itoa(vmid) }

// GuestACL lists the ACL entries on a guest's own path. PVE returns them to a token
// that has VM.Allocate on the guest, and none otherwise.
func (s *AccessService) GuestACL(ctx context.Context, vmid int) ([]ACLEntry, error) {
	var all []struct {
		ACLEntry
		Path string `json:"path"`
	}
	if err := s.c.get(ctx, at("access", "acl"), nil, &all); err != nil {
		return nil, err
	}
	var entries []ACLEntry
	for _, each := range all {
		if each.Path == GuestACLPath(vmid) {
			entries = append(entries, each.ACLEntry)
		}
	}
	slices.SortFunc(entries, func(a, b ACLEntry) int { return strings.Compare(a.String(), b.String()) })
	return entries, nil
}

// AddGuestACL adds an entry on a guest's path. Without Permissions.Modify PVE accepts
// only roles whose privileges the token holds there itself.
func (s *AccessService) AddGuestACL(ctx context.Context, own *Owned, entry ACLEntry) error {
	return s.writeGuestACL(ctx, own, entry, url.Values{"propagate": {codec.FormatBool(bool(entry.Propagate))}})
}

// DeleteGuestACL removes an entry from a guest's path.
func (s *AccessService) DeleteGuestACL(ctx context.Context, own *Owned, entry ACLEntry) error {
	return s.writeGuestACL(ctx, own, entry, url.Values{"delete": {codec.FormatBool(true)}})
}

func (s *AccessService) writeGuestACL(ctx context.Context, own *Owned, entry ACLEntry, params url.Values) error {
	granted, err := own.spend()
	if err != nil {
		return err
	}
	params.Set("path", GuestACLPath(granted.vmid))
	params.Set("roles", entry.Role)
	params.Set(entry.Type+"s", entry.Principal)
	defer s.c.View.dropObjects()
	return s.c.call(granted.guard(ctx, params), http.MethodPut, at("access", "acl"), params, nil)
}
