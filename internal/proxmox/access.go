package proxmox

import (
	"context"
	"net/url"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// AccessService reads privileges, and signs users in.
type AccessService struct{ c *Client }

// SignIn has PVE give a ticket to a user. Without a password it is the client's own user,
// who signs in with one.
func (s *AccessService) SignIn(ctx context.Context, user, password string) (Ticket, error) {
	return s.c.wire.SignIn(ctx, user, password)
}

// Permissions maps paths to privileges; the value tells whether the privilege
// propagates to what lies below. Either way it is held on the path itself.
type Permissions map[string]map[string]bool

// Has reports whether a privilege is held on a path that is listed. Asked for
// one path PVE lists that one, with what it inherits.
func (p Permissions) Has(path, privilege string) bool {
	_, held := p[path][privilege]
	return held
}

// Permissions reads the token's own privileges: on one path, or, with "", on
// every path that an ACL names.
func (s *AccessService) Permissions(ctx context.Context, path string) (Permissions, error) {
	query := url.Values{}
	setGiven(query, "path", path)
	var answer map[string]map[string]codec.Bool
	if err := s.c.get(ctx, at("access", "permissions"), query, &answer); err != nil {
		return nil, err
	}
	permissions := make(Permissions, len(answer))
	for path, privileges := range answer {
		permissions[path] = make(map[string]bool, len(privileges))
		for privilege, propagates := range privileges {
			permissions[path][privilege] = bool(propagates)
		}
	}
	return permissions, nil
}

// Holds reports whether a privilege is held on a path: PVE lists each path that
// an entry of the access control or a pool's membership names, with what is in
// force there. What lies below the nearest listed one has what propagates. A
// path without any privilege is not listed, so that an entry which takes all
// away is not seen.
func (p Permissions) Holds(path, privilege string) bool {
	if _, listed := p[path]; listed {
		return p.Has(path, privilege)
	}
	return p.Below(parent(path), privilege)
}

// Below reports whether a privilege is held on all that lies below a path.
func (p Permissions) Below(path, privilege string) bool {
	for ; path != ""; path = parent(path) {
		if privileges, listed := p[path]; listed {
			return privileges[privilege]
		}
	}
	return false
}

// OnSome reports whether a privilege is held on some path of a kind.
func (p Permissions) OnSome(prefix, privilege string) bool {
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

// Empty reports whether no privilege is held at all, as with a token with
// privilege separation that nobody has granted anything.
func (p Permissions) Empty() bool {
	for _, privileges := range p {
		if len(privileges) > 0 {
			return false
		}
	}
	return true
}
