package proxmox

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// ErrForeign reports that a firewall belongs to a node, the cluster or a security group instead of
// a managed guest. Changing it requires an explicit opt-in.
var ErrForeign = errors.New("the firewall does not belong to a managed guest; set foreign = true to change it")

// FirewallPermission permits one mutation of one firewall. [*Owned] covers its guest's firewall,
// and [*SharedFirewall] one that belongs to no guest.
type FirewallPermission interface {
	spendOn(scope FirewallScope) (FirewallScope, grant, error)
}

// SharedFirewall permits one mutation of the firewall of a node, of the cluster
// or of a security group.
type SharedFirewall struct {
	permission permission
	scope      FirewallScope
}

// SharedFirewall permits one mutation of a firewall that belongs to no guest. foreign is the user's
// opt-in. It returns [ErrForeign] without that opt-in, and for a guest's firewall.
func (g *Gate) SharedFirewall(scope FirewallScope, foreign bool) (*SharedFirewall, error) {
	if !foreign || scope.IsGuest() {
		return nil, ErrForeign
	}
	granted := &SharedFirewall{scope: scope}
	granted.permission.granted = true
	return granted, nil
}

func (p *SharedFirewall) spendOn(scope FirewallScope) (FirewallScope, grant, error) {
	if p == nil {
		return FirewallScope{}, grant{}, ErrNoPermission
	}
	if p.scope != scope {
		return FirewallScope{}, grant{}, fmt.Errorf("%w: the permission is for %s, not for %s", ErrNoPermission, p.scope, scope)
	}
	granted, err := p.permission.spend()
	return scope, granted, err
}

func (o *Owned) spendOn(scope FirewallScope) (FirewallScope, grant, error) {
	if o == nil || !scope.IsGuest() || scope.VMID != o.VMID() {
		return FirewallScope{}, grant{}, ErrNoPermission
	}
	granted, err := o.spend()
	scope.Node = granted.node
	return scope, granted, err
}

// Marked returns the identity of the managed guest with a VMID. It returns an [*OwnershipError]
// unless the guest is in range and has this provider's marker.
func (g *Gate) Marked(ctx context.Context, kind guestconfig.Kind, vmid int) (Guest, error) {
	guest, _, err := g.Identify(ctx, Guest{Kind: kind, VMID: vmid})
	return guest, err
}

// Identify is [Gate.Marked] for a caller that may know which UID to expect, which saves a check of the quorum if the
// guest has it. The result has the UID that was found, and [Gate.Grant] accepts the observation for it.
func (g *Gate) Identify(ctx context.Context, guest Guest) (Guest, Observation, error) {
	if err := g.CheckRange(guest); err != nil {
		return Guest{}, Observation{}, err
	}
	guest.Node = g.c.View.LikelyNode(guest.VMID)
	s, err := g.Observe(ctx, guest)
	if err != nil {
		return Guest{}, Observation{}, err
	}
	if _, isMarked := markerOf(s.config); !isMarked {
		return Guest{}, Observation{}, g.Refusal(guest, s)
	}
	guest = GuestOf(s.config)
	return guest, s.of(guest), nil
}

// change spends a permission on one call. The call is not retried once it may have reached PVE.
func (s *FirewallService) change(ctx context.Context, p FirewallPermission, scope FirewallScope, method string, rest []string, params url.Values) error {
	if p == nil {
		return ErrNoPermission
	}
	scope, granted, err := p.spendOn(scope)
	if err != nil {
		return err
	}
	if params.Get(digestParam) == "" {
		params.Del(digestParam)
	}
	if namesRule := len(rest) == 2 && rest[0] == "rules"; granted.isForRule && (!namesRule || !params.Has(digestParam)) {
		return ErrNoPermission
	}
	defer s.c.View.forget(referencesKey(scope, false), referencesKey(scope, true))
	return s.c.callInTurn(granted.guard(ctx, params), method, scope.path(rest...), params, nil)
}

// Insert adds a rule at the top of the list. PVE supports no other position, and takes no digest.
func (s *FirewallService) Insert(ctx context.Context, p FirewallPermission, scope FirewallScope, rule FirewallRule) error {
	params := url.Values{"enable": {codec.FormatBool(rule.Enabled)}}
	for name, value := range rule.fields() {
		if *value != "" {
			params.Set(name, *value)
		}
	}
	return s.change(ctx, p, scope, http.MethodPost, []string{"rules"}, params)
}

// Move moves the rule at position from in front of the rule that is currently at position before.
// If before is the number of rules, it moves to the end.
func (s *FirewallService) Move(ctx context.Context, p FirewallPermission, scope FirewallScope, from, before int, digest string) error {
	params := url.Values{"moveto": {strconv.Itoa(before)}, "digest": {digest}}
	return s.change(ctx, p, scope, http.MethodPut, []string{"rules", strconv.Itoa(from)}, params)
}

// Replace changes the rule at a position in place, in one step.
func (s *FirewallService) Replace(ctx context.Context, p FirewallPermission, scope FirewallScope, pos int, old, rule FirewallRule, digest string) error {
	params := url.Values{"digest": {digest}}
	if old.Enabled != rule.Enabled {
		params.Set("enable", codec.FormatBool(rule.Enabled))
	}
	var gone []string
	before := old.fields()
	for name, value := range rule.fields() {
		switch *value {
		case *before[name]:
		case "":
			gone = append(gone, name)
		default:
			params.Set(name, *value)
		}
	}
	if len(gone) > 0 {
		params.Set("delete", strings.Join(slices.Sorted(slices.Values(gone)), ","))
	}
	return s.change(ctx, p, scope, http.MethodPut, []string{"rules", strconv.Itoa(pos)}, params)
}

// Remove removes the rule at a position.
func (s *FirewallService) Remove(ctx context.Context, p FirewallPermission, scope FirewallScope, pos int, digest string) error {
	return s.change(ctx, p, scope, http.MethodDelete, []string{"rules", strconv.Itoa(pos)}, url.Values{"digest": {digest}})
}

// SetOptions sets some options and resets others to PVE's defaults, in one step.
func (s *FirewallService) SetOptions(ctx context.Context, p FirewallPermission, scope FirewallScope, set map[string]string, unset []string, digest string) error {
	params := url.Values{"digest": {digest}}
	for name, value := range set {
		params.Set(name, value)
	}
	if len(unset) > 0 {
		params.Set("delete", strings.Join(slices.Sorted(slices.Values(unset)), ","))
	}
	return s.change(ctx, p, scope, http.MethodPut, []string{"options"}, params)
}

// CreateSet creates an empty IP set. It fails if the name is taken ([IsExists]).
func (s *FirewallService) CreateSet(ctx context.Context, p FirewallPermission, scope FirewallScope, name string) error {
	return s.change(ctx, p, scope, http.MethodPost, []string{"ipset"}, url.Values{"name": {name}})
}

// CommentSet changes the comment of an IP set, or removes it if comment is "". PVE updates a
// comment only as part of a rename, so the set is renamed to its current name.
func (s *FirewallService) CommentSet(ctx context.Context, p FirewallPermission, scope FirewallScope, name, comment, digest string) error {
	return s.change(ctx, p, scope, http.MethodPost, []string{"ipset"}, url.Values{"name": {name}, "rename": {name}, "comment": {comment}, "digest": {digest}})
}

// DeleteSet removes an IP set with its members.
func (s *FirewallService) DeleteSet(ctx context.Context, p FirewallPermission, scope FirewallScope, name string) error {
	return s.change(ctx, p, scope, http.MethodDelete, []string{"ipset", name}, url.Values{"force": {codec.FormatBool(true)}})
}

// AddMember adds a member to an IP set. PVE takes no digest.
func (s *FirewallService) AddMember(ctx context.Context, p FirewallPermission, scope FirewallScope, set string, member FirewallMember) error {
	params := url.Values{"cidr": {member.CIDR}}
	if member.NoMatch {
		params.Set("nomatch", codec.FormatBool(true))
	}
	setNonEmpty(params, "comment", member.Comment)
	return s.change(ctx, p, scope, http.MethodPost, []string{"ipset", set}, params)
}

// UpdateMember changes the nomatch flag and the comment of an IP set member.
func (s *FirewallService) UpdateMember(ctx context.Context, p FirewallPermission, scope FirewallScope, set string, member FirewallMember, digest string) error {
	params := url.Values{"nomatch": {codec.FormatBool(bool(member.NoMatch))}, "digest": {digest}}
	setNonEmpty(params, "comment", member.Comment)
	return s.change(ctx, p, scope, http.MethodPut, []string{"ipset", set, member.CIDR}, params)
}

// RemoveMember removes a member from an IP set. A missing member is not an error.
func (s *FirewallService) RemoveMember(ctx context.Context, p FirewallPermission, scope FirewallScope, set, cidr, digest string) error {
	return s.change(ctx, p, scope, http.MethodDelete, []string{"ipset", set, cidr}, url.Values{"digest": {digest}})
}

// CreateAlias creates an alias. It fails if the name is taken ([IsExists]).
func (s *FirewallService) CreateAlias(ctx context.Context, p FirewallPermission, scope FirewallScope, alias FirewallAlias) error {
	return s.change(ctx, p, scope, http.MethodPost, []string{"aliases"}, alias.params())
}

// UpdateAlias changes an alias's address or comment.
func (s *FirewallService) UpdateAlias(ctx context.Context, p FirewallPermission, scope FirewallScope, alias FirewallAlias, digest string) error {
	params := url.Values{"cidr": {alias.CIDR}, "comment": {alias.Comment}, "digest": {digest}}
	return s.change(ctx, p, scope, http.MethodPut, []string{"aliases", alias.Name}, params)
}

func (a FirewallAlias) params() url.Values {
	params := url.Values{"name": {a.Name}, "cidr": {a.CIDR}}
	setNonEmpty(params, "comment", a.Comment)
	return params
}

// DeleteAlias removes an alias. A missing alias is not an error.
func (s *FirewallService) DeleteAlias(ctx context.Context, p FirewallPermission, scope FirewallScope, name, digest string) error {
	return s.change(ctx, p, scope, http.MethodDelete, []string{"aliases", name}, url.Values{"digest": {digest}})
}

// CreateGroup creates the scope's security group. It fails if the name is taken ([IsExists]).
func (s *FirewallService) CreateGroup(ctx context.Context, p FirewallPermission, scope FirewallScope, comment string) error {
	params := url.Values{"group": {scope.Group}}
	setNonEmpty(params, "comment", comment)
	return s.group(ctx, p, scope, params)
}

// CommentGroup changes the comment of the scope's security group.
func (s *FirewallService) CommentGroup(ctx context.Context, p FirewallPermission, scope FirewallScope, comment string) error {
	return s.group(ctx, p, scope, url.Values{"group": {scope.Group}, "rename": {scope.Group}, "comment": {comment}})
}

func (s *FirewallService) group(ctx context.Context, p FirewallPermission, scope FirewallScope, params url.Values) error {
	if p == nil {
		return ErrNoPermission
	}
	if _, _, err := p.spendOn(scope); err != nil {
		return err
	}
	defer s.c.View.forget(groupsKey)
	return s.c.callInTurn(wire.Guarded(ctx), http.MethodPost, at("cluster", "firewall", "groups"), params, nil)
}

// DeleteGroup removes the scope's security group, which must be empty.
func (s *FirewallService) DeleteGroup(ctx context.Context, p FirewallPermission, scope FirewallScope) error {
	defer s.c.View.forget(groupsKey)
	return s.change(ctx, p, scope, http.MethodDelete, nil, nil)
}
