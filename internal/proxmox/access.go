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

// AccessService reads privileges and logs users in.
type AccessService struct{ c *Client }

// Login requests a ticket for a user. If password is empty, it logs in as the client's own user,
// who must use password authentication.
func (s *AccessService) Login(ctx context.Context, user, password string) (Ticket, error) {
	return s.c.wire.Login(ctx, user, password)
}

// Permissions maps paths to privileges. The value says whether the privilege propagates to
// subpaths; either way it applies to the path itself.
type Permissions map[string]map[string]bool

// Has reports whether a privilege is granted on a listed path. When queried for a single path, PVE
// lists that path with its inherited privileges.
func (p Permissions) Has(path, privilege string) bool {
	_, granted := p[path][privilege]
	return granted
}

// Permissions reads the token's own privileges on one path or, if path is "", on every path that an
// ACL names.
func (s *AccessService) Permissions(ctx context.Context, path string) (Permissions, error) {
	query := url.Values{}
	setNonEmpty(query, "path", path)
	var response map[string]map[string]codec.Bool
	if err := s.c.get(ctx, at("access", "permissions"), query, &response); err != nil {
		return nil, err
	}
	permissions := make(Permissions, len(response))
	for path, privileges := range response {
		permissions[path] = make(map[string]bool, len(privileges))
		for privilege, propagates := range privileges {
			permissions[path][privilege] = bool(propagates)
		}
	}
	return permissions, nil
}

// Holds reports whether a privilege is granted on a path, directly or by propagation. PVE lists every
// path named by an ACL entry or a pool membership, with its effective privileges. An unlisted path
// inherits the propagating privileges of its nearest listed ancestor. PVE omits paths without any
// privilege, so an entry that revokes all of them is not detected.
func (p Permissions) Holds(path, privilege string) bool {
	if _, listed := p[path]; listed {
		return p.Has(path, privilege)
	}
	return p.Below(parent(path), privilege)
}

// Below reports whether a privilege propagates to everything below a path.
func (p Permissions) Below(path, privilege string) bool {
	for ; path != ""; path = parent(path) {
		if privileges, listed := p[path]; listed {
			return privileges[privilege]
		}
	}
	return false
}

// OnAny reports whether a privilege is granted on any path with the given prefix.
func (p Permissions) OnAny(prefix, privilege string) bool {
	for path := range p {
		if strings.HasPrefix(path, prefix) && p.Has(path, privilege) {
			return true
		}
	}
	return false
}

func parent(path string) string {
	if path == "/" {
		return ""
	}
	return path[:max(1, strings.LastIndexByte(path, '/'))]
}

// Empty reports whether no privilege is granted at all, as for a privilege-separated token that has
// not been granted anything.
func (p Permissions) Empty() bool {
	for _, privileges := range p {
		if len(privileges) > 0 {
			return false
		}
	}
	return true
}

// ACLEntry gives a user, group or token a role on a guest.
type ACLEntry struct {
	// Type is "user", "group" or "token".
	Type      string     `json:"type"`
	Principal string     `json:"ugid"`
	Role      string     `json:"roleid"`
	Propagate codec.Bool `json:"propagate"`
}

func (e ACLEntry) String() string { return fmt.Sprintf("%s for %s %s", e.Role, e.Type, e.Principal) }

// GuestACLPath returns the ACL path of a guest.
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
