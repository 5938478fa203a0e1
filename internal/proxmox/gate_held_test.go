package proxmox

import (
	"errors"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestReadServesUntilAChangeOrForASecond(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		meanwhile func(c *Client)
		serves    bool
	}{
		"nothing":                {func(*Client) {}, true},
		"a change of another":    {func(c *Client) { c.View.dropGuest("pve1", 10001) }, true},
		"a change of the guest":  {func(c *Client) { c.View.dropGuest("pve1", 10000) }, false},
		"a change on some guest": {func(c *Client) { c.View.Drop("pve1") }, false},
		"a wait":                 {func(c *Client) { _ = c.Clock.Sleep(t.Context(), heldLifetime+time.Millisecond) }, false},
	} {
		c := script(t, pvetest.OursHere, pvetest.OursHere)
		held, err := c.Gate.Own(t.Context(), ourGuest())
		pvetest.NoError(t, err)
		used, err := c.Gate.Own(t.Context(), ourGuest())
		pvetest.NoError(t, err)
		_, err = used.spend()
		pvetest.NoError(t, err)
		test.meanwhile(c)
		if (held.IfCurrent() != nil) != test.serves || (used.ForRule() != nil) != test.serves {
			t.Errorf("after %s: got %v and %v, want permissions: %t", name, held.IfCurrent(), used.ForRule(), test.serves)
		}
		if used.IfCurrent() != nil || held.ForRule() != nil {
			t.Errorf("after %s: a permission serves twice, or is shared before its own call", name)
		}
	}
}

func TestSharedReadPermitsOnlyARuleWithADigest(t *testing.T) {
	t.Parallel()
	c := script(t, pvetest.OursHere)
	own, err := c.Gate.Own(t.Context(), ourGuest())
	pvetest.NoError(t, err)
	_, err = own.spend()
	pvetest.NoError(t, err)
	scope := FirewallScope{Kind: FirewallVM, VMID: 10000, Node: "pve1"}
	for name, err := range map[string]error{
		"a new rule":       c.Firewall.Insert(t.Context(), own.ForRule(), scope, FirewallRule{}),
		"without a digest": c.Firewall.Remove(t.Context(), own.ForRule(), scope, 0, ""),
		"the options":      c.Firewall.SetOptions(t.Context(), own.ForRule(), scope, nil, []string{"enable"}, "digest"),
	} {
		if !errors.Is(err, ErrNoPermission) {
			t.Errorf("%s: got %v, want ErrNoPermission", name, err)
		}
	}
}

// TestSharedReadExpiresDespiteTheDigest checks a call that is delayed while the guest is replaced.
func TestSharedReadExpiresDespiteTheDigest(t *testing.T) {
	t.Parallel()
	c := script(t, pvetest.OursHere, pvetest.On(pvetest.ReadGuest).Data([]any{map[string]any{"key": "digest", "value": "another"}}))
	own, err := c.Gate.Own(t.Context(), ourGuest())
	pvetest.NoError(t, err)
	_, err = own.spend()
	pvetest.NoError(t, err)
	shared := own.ForRule()
	pvetest.NoError(t, c.Clock.Sleep(t.Context(), 2*permissionLifetime))
	if err := c.Firewall.Remove(t.Context(), shared, FirewallScope{Kind: FirewallVM, VMID: 10000, Node: "pve1"}, 0, "digest"); !apierrors.DidNotStart(err) {
		t.Errorf("got %v, want the call not to be sent", err)
	}
}
