package lifecycle

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestRequestIsNotResentOnStalePermission covers the three seconds that PVE takes to reject credentials, during which
// another guest may take over the VMID. A request without a digest is not resent on the old
// permission; one with a digest is.
func TestRequestIsNotResentOnStalePermission(t *testing.T) {
	t.Parallel()
	const (
		renewed = "99999999-2222-3333-4444-555555555555"
		write   = "PUT /nodes/pve1/qemu/10000/config"
	)
	refused := func(call string) pvetest.Step { return pvetest.On(call).Fail(http.StatusUnauthorized, "") }
	for name, test := range map[string]struct {
		delay time.Duration
		steps func(wait func()) []pvetest.Step
		call  func(*proxmox.Client) error
	}{
		"destroy": {3 * time.Second, func(wait func()) []pvetest.Step {
			return pvetest.Steps(pvetest.OursHere, refused(destroy).And(wait), pvetest.OtherUIDHere)
		}, func(c *proxmox.Client) error {
			destroyed, err := Destroy(t.Context(), c, ourGuest(), DestroyOptions{})
			if err == nil && destroyed.Unmanaged == nil {
				err = errors.New("the unmanaged guest is not reported")
			}
			return err
		}},
		"destroy a guest that is still managed": {3 * time.Second, func(wait func()) []pvetest.Step {
			return pvetest.Steps(pvetest.OursHere, refused(destroy).And(wait), pvetest.OursHere, ends(destroy, destroyUPID))
		}, func(c *proxmox.Client) error {
			_, err := Destroy(t.Context(), c, ourGuest(), DestroyOptions{})
			return err
		}},
		"destroy before the permission expires": {time.Second, func(wait func()) []pvetest.Step {
			return pvetest.Steps(pvetest.OursHere, refused(destroy).And(wait), ends(destroy, destroyUPID))
		}, func(c *proxmox.Client) error {
			_, err := Destroy(t.Context(), c, ourGuest(), DestroyOptions{})
			return err
		}},
		"change with a digest": {3 * time.Second, func(wait func()) []pvetest.Step {
			return pvetest.Steps(pvetest.OursHere, refused(write).With("digest", "d1").And(wait), pvetest.On(write).With("digest", "d1").Data(nil))
		}, func(c *proxmox.Client) error {
			_, err := Configure(t.Context(), c, ourGuest(), nil, func(*guestconfig.Config) (proxmox.ConfigUpdate, error) {
				return proxmox.ConfigUpdate{Set: map[string]string{"cores": "2"}}, nil
			})
			return err
		}},
		"firewall rule": {3 * time.Second, func(wait func()) []pvetest.Step {
			return pvetest.Steps(pvetest.OursHere, refused("POST /nodes/pve1/qemu/10000/firewall/rules").And(wait))
		}, func(c *proxmox.Client) error {
			own, err := c.Gate.Own(t.Context(), ourGuest())
			if err != nil {
				return err
			}
			scope := proxmox.FirewallScope{Kind: proxmox.FirewallVM, Node: "pve1", VMID: 10000}
			if err := c.Firewall.Insert(t.Context(), own, scope, proxmox.FirewallRule{Type: "in", Action: "DROP"}); !apierrors.CanResendChange(err) || apierrors.IsLostResponse(err) {
				return errors.Join(errors.New("the rule was not rejected for its expired permission"), err)
			}
			return nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "secret")
			clock := pvetest.NewIdleClock()
			pvetest.NoError(t, os.WriteFile(file, []byte("11111111-2222-3333-4444-555555555555"), 0o600))
			c := clienttest.Fake(t, pvetest.Play(t, test.steps(func() {
				_ = clock.Sleep(t.Context(), test.delay)
				_ = os.WriteFile(file, []byte(renewed), 0o600)
			})...), func(o *proxmox.Options) { o.TokenSecret, o.TokenSecretFile, o.Clock = "", file, clock })
			if err := test.call(c); err != nil {
				t.Error(err)
			}
		})
	}
}
