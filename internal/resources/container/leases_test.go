package container_test

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func leasing(t *testing.T, family, method string) object {
	t.Helper()
	return placed(object{"node": "pve1", "wait_for": "addresses"}).With(t, "network.net0."+family+".method", method)
}

func TestAnotherNetworkNeedsARestartForItsLease(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		for name, test := range map[string]struct {
			family, method, option string
			from, to               any
		}{
			"DHCP, VLAN":   {"ipv4", "dhcp", "vlan", 20, 30},
			"DHCP, bridge": {"ipv4", "dhcp", "bridge", "vmbr0", "vmbr1"},
			"DHCPv6":       {"ipv6", "dhcp", "vlan", 20, 30},
			"SLAAC":        {"ipv6", "auto", "vlan", 20, nil},
		} {
			t.Run(name, func(t *testing.T) {
				lab := labWithVersion(t, version)
				guest := lab.Manage(t, "proxmox_container")
				first := leasing(t, test.family, test.method).With(t, "network.net0."+test.option, test.from).With(t, "reboot", "never")
				moved := first.With(t, "network.net0."+test.option, test.to)
				apply(t, guest, first)
				attribute := test.family + "_address"
				old := guest.State[attribute]
				change := func(config object, waiting []string, words ...string) {
					t.Helper()
					said := guest.Apply(t, config)
					said.WantContains(t, words...)
					applied := guest.State[attribute]
					wantEmpty(t, lab, guest, config)
					wantRebootRequired(t, guest, waiting...)
					if got := lab.AwaitingStart(20000); len(said.Errors()) > 0 || !slices.Equal(got, waiting) {
						t.Fatalf("%v wait in the lab, want %v: %s", got, waiting, said)
					}
					guest.State.Want(t, object{attribute: applied})
				}

				change(moved, []string{"net0"}, "the container is cut off until it is restarted")
				guest.State.Want(t, object{attribute: old})
				change(first, nil)
				change(moved.With(t, "reboot", "auto"), nil, "is restarted by this apply")
				if address := guest.State[attribute]; address == nil || address == old {
					t.Errorf("the address is %v after the restart, and was %v", address, old)
				}
			})
		}
	})
}

func TestAnotherNetworkNeedsNoRestartWithoutAnOldLease(t *testing.T) {
	t.Parallel()
	dhcp := leasing(t, "ipv4", "dhcp").With(t, "reboot", "auto")
	static := dhcp.With(t, "network.net0.ipv4", object{"address": "10.0.0.5/24"})
	for name, configs := range map[string][2]object{
		"a static address": {static, static},
		"the node's new client": {
			static.With(t, "network.net0.host_managed", true),
			dhcp.With(t, "network.net0.host_managed", true),
		},
	} {
		lab, guest := labWithContainer(t, configs[0])
		said := guest.Apply(t, configs[1].With(t, "network.net0.vlan", 30))
		if len(said.Errors()) > 0 || said.Contains("restarted") || len(lab.AwaitingStart(20000)) > 0 {
			t.Errorf("%s: %v wait in the lab: %s", name, lab.AwaitingStart(20000), said)
		}
	}
}

func TestWaitIncludesIPv6(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		for _, method := range []string{"auto", "dhcp"} {
			guest := labWithVersion(t, version).Manage(t, "proxmox_container")
			apply(t, guest, leasing(t, "ipv4", "dhcp").With(t, "network.net0.ipv6.method", method).With(t, "timeouts.create", "15s"))
			if guest.State["provisioned"] != true || guest.State["ipv4_address"] == nil || guest.State["ipv6_address"] == nil {
				t.Errorf("with %s, the addresses are %v", method, guest.State["addresses"])
			}
		}
	})
}

func TestTimeoutNamesTheMissingAddress(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocolLab(t, nil)
		lab.Faults().LateLeases(fast * time.Hour)
		given := leasing(t, "ipv6", "auto").With(t, "network.net0.ipv4.address", "10.0.0.5/24").With(t, "timeouts.create", "1m")
		said := lab.Manage(t, "proxmox_container").Apply(t, given)
		said.WantContains(t, `wait_for = "addresses" does not hold: net0 has no IPv6 address from SLAAC or DHCPv6`)
	})
}

// The container's own system sets a static address, and may fail to.
func TestStaticAddressIsAwaitedUnlessDisconnected(t *testing.T) {
	t.Parallel()
	for _, isDisconnected := range []bool{false, true} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := protocolLab(t, object{"node": "pve1"})
			lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
				return roundTripper(func(req *http.Request) (*http.Response, error) {
					resp, err := nodes.RoundTrip(req)
					if err == nil && strings.HasSuffix(req.URL.Path, "/interfaces") {
						resp.Body, resp.ContentLength = io.NopCloser(strings.NewReader(`{"data":[]}`)), -1
					}
					return resp, err
				})
			})
			config := placed(object{"wait_for": "addresses", "on_wait_timeout": "fail", "timeouts": object{"create": protocol.ShortTimeout}}).
				With(t, "network.net0", object{"bridge": "vmbr0", "link_down": isDisconnected, "ipv4": object{"address": "10.0.0.5/24"}})
			failures := lab.Manage(t, "proxmox_container").Apply(t, config).Errors()
			if !isDisconnected {
				failures.WantContains(t, "net0 does not have the address 10.0.0.5")
			} else if len(failures) > 0 {
				t.Error(failures)
			}
		})
	}
}
