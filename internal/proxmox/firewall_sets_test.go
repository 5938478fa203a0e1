package proxmox

import (
	"context"
	"errors"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestFirewallLists reads IP sets, aliases, groups, macros and options. Each list entry carries the
// digest.
func TestFirewallLists(t *testing.T) {
	t.Parallel()
	const cluster = "/cluster/firewall"
	c := script(t,
		pvetest.On("GET "+cluster+"/ipset").Data([]any{map[string]any{"name": "admins", "comment": "staff", "digest": "x"}, map[string]any{"name": "blocked"}}),
		pvetest.On("GET "+cluster+"/ipset/admins").Data([]any{map[string]any{"cidr": "10.0.0.0/8", "digest": "m"}, map[string]any{"cidr": "10.1.0.0/16", "nomatch": 1, "comment": "not these", "digest": "m"}}),
		pvetest.On("GET "+cluster+"/aliases").Data([]any{map[string]any{"name": "office", "cidr": "192.0.2.1", "comment": "c", "ipversion": 4, "digest": "a"}}),
		pvetest.On("GET "+cluster+"/groups").Data([]any{map[string]any{"group": "web", "comment": "the web"}, map[string]any{"group": "db"}}),
		pvetest.On("GET "+cluster+"/macros").Data([]any{map[string]any{"macro": "SSH"}, map[string]any{"macro": "DNS"}, map[string]any{"macro": "SSH"}}),
		pvetest.On("GET /nodes/pve1/lxc/110/firewall/options").Data(map[string]any{"enable": 1, "policy_in": "DROP", "digest": "o"}),
	)
	ctx, scope := t.Context(), FirewallScope{Kind: FirewallCluster}
	if sets, digest, err := c.Firewall.Sets(ctx, scope); err != nil || digest != "x" || !reflect.DeepEqual(sets, map[string]string{"admins": "staff", "blocked": ""}) {
		t.Errorf("sets %v, %v", sets, err)
	}
	members, digest, err := c.Firewall.Members(ctx, scope, "admins")
	if want := []FirewallMember{{CIDR: "10.0.0.0/8"}, {CIDR: "10.1.0.0/16", NoMatch: true, Comment: "not these"}}; err != nil || digest != "m" || !reflect.DeepEqual(members, want) {
		t.Errorf("members %+v, %s, %v", members, digest, err)
	}
	aliases, digest, err := c.Firewall.Aliases(ctx, scope)
	if err != nil || digest != "a" || !reflect.DeepEqual(aliases, []FirewallAlias{{"office", "192.0.2.1", "c"}}) {
		t.Errorf("aliases %+v, %s, %v", aliases, digest, err)
	}
	if groups, err := c.Firewall.Groups(ctx); err != nil || !reflect.DeepEqual(groups, map[string]string{"web": "the web", "db": ""}) {
		t.Errorf("groups %v, %v", groups, err)
	}
	for range 2 { // They are read once.
		if macros, err := c.View.FirewallMacros(ctx); err != nil || !reflect.DeepEqual(macros, []string{"DNS", "SSH"}) {
			t.Errorf("macros %v, %v", macros, err)
		}
	}
	options, err := c.Firewall.Options(ctx, FirewallScope{Kind: FirewallContainer, Node: "pve1", VMID: 110})
	if err != nil || options.Digest != "o" || !reflect.DeepEqual(options.Values, map[string]string{"enable": "1", "policy_in": "DROP"}) {
		t.Errorf("options %+v, %v", options, err)
	}
}

// TestFirewallListsFail checks that an unreadable list is an error. Treating it as empty could end
// in everything being removed.
func TestFirewallListsFail(t *testing.T) {
	t.Parallel()
	scope := FirewallScope{Kind: FirewallCluster}
	reads := map[string]func(context.Context, *Client) error{
		"/cluster/firewall/rules":   func(ctx context.Context, c *Client) error { _, err := c.Firewall.Rules(ctx, scope); return err },
		"/cluster/firewall/options": func(ctx context.Context, c *Client) error { _, err := c.Firewall.Options(ctx, scope); return err },
		"/cluster/firewall/ipset":   func(ctx context.Context, c *Client) error { _, _, err := c.Firewall.Sets(ctx, scope); return err },
		"/cluster/firewall/ipset/admins": func(ctx context.Context, c *Client) error {
			_, _, err := c.Firewall.Members(ctx, scope, "admins")
			return err
		},
		"/cluster/firewall/aliases": func(ctx context.Context, c *Client) error { _, _, err := c.Firewall.Aliases(ctx, scope); return err },
		"/cluster/firewall/groups":  func(ctx context.Context, c *Client) error { _, err := c.Firewall.Groups(ctx); return err },
		"/cluster/firewall/macros":  func(ctx context.Context, c *Client) error { _, err := c.View.FirewallMacros(ctx); return err },
	}
	for path, read := range reads {
		call := pvetest.On("GET " + path)
		if err := read(t.Context(), script(t, call.Fail(403, "Permission check failed (/, Sys.Audit)"))); !apierrors.IsPermission(err) {
			t.Errorf("%s, status 403: got %v, want a permission error", path, err)
		}
		if err := read(t.Context(), script(t, call.Data("no list"))); err == nil || !strings.Contains(err.Error(), "not a valid PVE API response") {
			t.Errorf("%s, malformed data: got %v, want an invalid response error", path, err)
		}
	}
	for _, rule := range []map[string]any{{"comment": []int{1}}, {"enable": "perhaps"}} {
		c := script(t, pvetest.On("GET /cluster/firewall/rules").Data([]any{rule}))
		if rules, err := c.Firewall.Rules(t.Context(), scope); err == nil {
			t.Errorf("a rule with %v reads as %+v", rule, rules)
		}
	}
}

// TestFirewallLockIsPerScope checks that locking a firewall excludes other callers, but does not block other
// firewalls.
func TestFirewallLockIsPerScope(t *testing.T) {
	t.Parallel()
	firewall, scope := script(t).Firewall, guestScope()
	release, err := firewall.Lock(t.Context(), scope)
	if err != nil {
		t.Fatal(err)
	}
	elsewhere := scope
	elsewhere.Node = "another" // A guest's firewall is the same on each node.
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := firewall.Lock(ended, elsewhere); !errors.Is(err, context.Canceled) {
		t.Errorf("locking a locked firewall: got %v, want context.Canceled", err)
	}
	for _, other := range []FirewallScope{
		{Kind: FirewallContainer, VMID: scope.VMID},
		{Kind: FirewallNode, Node: "pve1"},
		{Kind: FirewallNode, Node: "pve2"},
		{Kind: FirewallCluster},
		{Kind: FirewallGroup, Group: "web"},
		{Kind: FirewallGroup, Group: "db"},
	} {
		if _, err := firewall.Lock(t.Context(), other); err != nil {
			t.Errorf("locking %s: got %v, want no error", other, err)
		}
	}
	release()
	if _, err := firewall.Lock(t.Context(), elsewhere); err != nil {
		t.Errorf("locking after the release: got %v, want no error", err)
	}
}

// TestFirewallSetsChange changes IP sets, aliases and groups, each with a single-use permission.
func TestFirewallSetsChange(t *testing.T) {
	t.Parallel()
	const set, aliases, groups = "/cluster/firewall/ipset", "/cluster/firewall/aliases", "/cluster/firewall/groups"
	c := script(t,
		pvetest.On("POST "+set).With("name", "admins"),
		pvetest.On("DELETE "+set+"/admins?force=1"),
		pvetest.On("POST "+set+"/admins").With("cidr", "10.0.0.0/8").With("nomatch", "").With("comment", ""),
		pvetest.On("POST "+set+"/admins").With("cidr", "10.1.0.0/16").With("nomatch", "1"),
		pvetest.On("PUT "+set+"/admins/10.1.0.0/16").With("nomatch", "0").With("comment", "c").With("digest", "m"),
		pvetest.On("DELETE "+set+"/admins/10.1.0.0/16?digest=m"),
		pvetest.On("POST "+aliases).With("name", "office").With("cidr", "192.0.2.1").With("comment", "c"),
		pvetest.On("PUT "+aliases+"/office").With("name", "").With("cidr", "192.0.2.2").With("comment", "").With("digest", "a"),
		pvetest.On("DELETE "+aliases+"/office?digest=a"),
		pvetest.On("POST "+groups).With("group", "web").With("comment", "c").With("rename", ""),
		pvetest.On("POST "+groups).With("group", "web").With("rename", "web").With("comment", ""),
	)
	ctx, f := t.Context(), c.Firewall
	cluster, group := FirewallScope{Kind: FirewallCluster}, FirewallScope{Kind: FirewallGroup, Group: "web"}
	office := FirewallAlias{Name: "office", CIDR: "192.0.2.1", Comment: "c"}
	for i, change := range []struct {
		scope FirewallScope
		call  func(FirewallPermission) error
	}{
		{cluster, func(p FirewallPermission) error { return f.CreateSet(ctx, p, cluster, "admins") }},
		{cluster, func(p FirewallPermission) error { return f.DeleteSet(ctx, p, cluster, "admins") }},
		{cluster, func(p FirewallPermission) error {
			return f.AddMember(ctx, p, cluster, "admins", FirewallMember{CIDR: "10.0.0.0/8"})
		}},
		{cluster, func(p FirewallPermission) error {
			return f.AddMember(ctx, p, cluster, "admins", FirewallMember{CIDR: "10.1.0.0/16", NoMatch: true})
		}},
		{cluster, func(p FirewallPermission) error {
			return f.UpdateMember(ctx, p, cluster, "admins", FirewallMember{CIDR: "10.1.0.0/16", Comment: "c"}, "m")
		}},
		{cluster, func(p FirewallPermission) error { return f.RemoveMember(ctx, p, cluster, "admins", "10.1.0.0/16", "m") }},
		{cluster, func(p FirewallPermission) error { return f.CreateAlias(ctx, p, cluster, office) }},
		{cluster, func(p FirewallPermission) error {
			return f.UpdateAlias(ctx, p, cluster, FirewallAlias{Name: "office", CIDR: "192.0.2.2"}, "a")
		}},
		{cluster, func(p FirewallPermission) error { return f.DeleteAlias(ctx, p, cluster, "office", "a") }},
		{group, func(p FirewallPermission) error { return f.CreateGroup(ctx, p, group, "c") }},
		{group, func(p FirewallPermission) error { return f.CommentGroup(ctx, p, group, "") }},
	} {
		if err := change.call(nil); !errors.Is(err, ErrNoPermission) {
			t.Errorf("change %d without a permission: %v", i, err)
		}
		shared, err := c.Gate.SharedFirewall(change.scope, true)
		if err != nil {
			t.Fatal(err)
		}
		if err := change.call(shared); err != nil {
			t.Errorf("change %d: %v", i, err)
		}
		if err := change.call(shared); !errors.Is(err, ErrPermissionSpent) {
			t.Errorf("change %d with a used permission: got %v, want ErrPermissionSpent", i, err)
		}
	}
}

func TestFirewallLogSince(t *testing.T) {
	t.Parallel()
	const log = "GET /nodes/pve1/firewall/log?limit=0&since=5&start=0"
	scope := FirewallScope{Kind: FirewallNode, Node: "pve1"}
	query := FirewallLogQuery{Since: time.Unix(5, 0)}
	c := script(t, pvetest.On(log).Data([]any{map[string]any{"n": "1", "t": "a"}}), pvetest.On(log).Data(map[string]any{}),
		pvetest.On(log).Data([]any{map[string]any{"n": []int{}}}), pvetest.On(log).Fail(403, "Permission check failed (/nodes/pve1, Sys.Syslog)"))
	if lines, _, err := c.Firewall.Log(t.Context(), scope, query); err != nil || !reflect.DeepEqual(lines, []FirewallLogLine{{1, "a"}}) {
		t.Errorf("%+v, %v", lines, err)
	}
	if lines, _, err := c.Firewall.Log(t.Context(), scope, query); err != nil || len(lines) > 0 {
		t.Errorf("without a log: %+v, %v", lines, err)
	}
	if _, _, err := c.Firewall.Log(t.Context(), scope, query); err == nil || !strings.Contains(err.Error(), "not a valid PVE API response") {
		t.Errorf("malformed data: got %v, want an invalid response error", err)
	}
	if _, _, err := c.Firewall.Log(t.Context(), scope, query); !apierrors.IsPermission(err) {
		t.Errorf("status 403: got %v, want a permission error", err)
	}
}

// TestLocalAddress checks that a local endpoint is reached from the loopback address.
func TestLocalAddress(t *testing.T) {
	t.Parallel()
	c := script(t)
	if got, err := c.LocalAddress(t.Context()); err != nil || got != netip.MustParseAddr("127.0.0.1") {
		t.Errorf("%v, %v", got, err)
	}
	c = newRecordedPVE(t).client(t, func(o *Options) { o.Endpoint = "https://pve.invalid" })
	if got, err := c.LocalAddress(t.Context()); err == nil || !strings.Contains(err.Error(), "pve.invalid") {
		t.Errorf("unresolvable host: got %v, %v; want an error that names the host", got, err)
	}
}
