package remedies

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const pendingInContainer = "Changes are pending until the container is rebooted"

// awaitsDHCP is in the warning about a disconnection, which takes the place of that about pending changes.
const awaitsDHCP = `gets no address from DHCP until the container is restarted. To let the apply do that, set reboot = "auto".`

func routesThrough(gateways ...string) action {
	return func(u *user) {
		u.t.Helper()
		if got := u.lab.DefaultGateways(20000); !slices.Equal(got, gateways) {
			u.t.Errorf("the default routes go through %v, want %v", got, gateways)
		}
	}
}

// awaitsStart checks what waits for a container's next start, by the state and by the lab.
func awaitsStart(keys ...string) action {
	return do(waitsFor(keys...), func(u *user) {
		if got := u.lab.AwaitingStart(20000); !slices.Equal(got, keys) {
			u.t.Errorf("%v wait in the lab, want %v", got, keys)
		}
	})
}

var (
	firstGateway  = set("network.net0.ipv4", object{"address": "10.7.0.5/24", "gateway": "10.7.0.1"})
	secondGateway = set("network.net1", object{"bridge": "vmbr0", "ipv4": object{"address": "10.20.0.5/24", "gateway": "10.20.0.1"}})
)

func TestAContainerKeepsItsDefaultRoute(t *testing.T) {
	t.Parallel()
	both := do(firstGateway, secondGateway)
	firstIPv6 := set("network.net0.ipv6", object{"address": "2001:db8::5/64", "gateway": "2001:db8::1"})
	secondIPv6 := set("network.net1.ipv6", object{"address": "2001:db8:1::5/64", "gateway": "2001:db8:1::1"})
	for name, test := range map[string]struct {
		first, edit action
		want        []string
	}{
		"second added":        {firstGateway, secondGateway, []string{"10.7.0.1"}},
		"second removed":      {do(firstGateway, apply, later, secondGateway), omit("network.net1"), []string{"10.7.0.1"}},
		"second gives it up":  {both, omit("network.net1.ipv4.gateway"), []string{"10.7.0.1"}},
		"second gets another": {both, set("network.net1.ipv4.gateway", "10.20.0.2"), []string{"10.7.0.1"}},
		"second renamed":      {both, set("network.net1.name", "lan"), []string{"10.7.0.1"}},
		"first removed":       {both, omit("network.net0"), []string{"10.20.0.1"}},
		"first gives it up":   {both, omit("network.net0.ipv4.gateway"), []string{"10.20.0.1"}},
		"moved up":            {do(both, omit("network.net0.ipv4.gateway")), do(firstGateway, omit("network.net1.ipv4.gateway")), []string{"10.7.0.1"}},
		"moved down":          {do(both, omit("network.net1.ipv4.gateway")), do(secondGateway, omit("network.net0.ipv4.gateway")), []string{"10.20.0.1"}},
		"both families":       {do(firstGateway, firstIPv6), do(secondGateway, secondIPv6), []string{"10.7.0.1", "2001:db8::1"}},
		"added by an operator": {
			do(firstGateway, apply, configured(params{"net1": "name=eth1,bridge=vmbr0,ip=10.20.0.5/24,gw=10.20.0.1"}), secondGateway),
			do(omit("network.net1"), set("drop_inherited", list{"net1"})),
			[]string{"10.7.0.1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			warns := announces("is disconnected from a network by this apply")
			if strings.HasPrefix(name, "moved") { // The diff shows the edit of each interface that is interrupted.
				warns = announces()
			}
			story(t, container, set("reboot", "auto"), test.first, apply, later, test.edit, warns, func(u *user) {
				starts := len(u.lab.PowerChanges())
				if appliesQuietly(u); len(u.lab.PowerChanges()) != starts {
					u.t.Error("the container was restarted")
				}
			}, routesThrough(test.want...), awaitsStart())
		})
		t.Run(name+" with a lost response", func(t *testing.T) {
			story(t, container, test.first, apply, later, test.edit, losesResponseToWrite, apply, routesThrough(test.want...), awaitsStart(), isSettled)
		})
	}
}

func TestOtherEditsLeaveTheDefaultRouteAlone(t *testing.T) {
	t.Parallel()
	story(t, container, firstGateway, secondGateway, apply, later, set("network.net1.rate_mbps", 5, "network.net2.bridge", "vmbr0"), announces(), ends, func(u *user) {
		if all := u.lab.Disconnects(); len(all) != 0 {
			u.t.Errorf("the container was disconnected: %v", all)
		}
	}, routesThrough("10.7.0.1"))
}

func TestADefaultRouteWaitsForARestart(t *testing.T) {
	t.Parallel()
	dhcp := set("network.net0.ipv4.method", "dhcp")
	unmanaged := do(apply, configured(params{"net0": "name=eth0,bridge=vmbr0,ip=10.7.0.5/24,gw=10.7.0.1"}))
	for name, test := range map[string]struct {
		first, edit action
		says, want  string
	}{
		"from DHCP":      {do(dhcp, apply, later, secondGateway), omit("network.net1"), "the default route of net0", "dhcp"},
		"not configured": {unmanaged, secondGateway, "the default route of net0", "10.7.0.1"},
		"link-local":     {set("network.net0.ipv6.address", "2001:db8::5/64"), set("network.net0.ipv6.gateway", "fe80::1"), "network", "fe80::1"},
		"host-managed":   {do(firstGateway, set("network.net0.host_managed", true)), set("network.net0.ipv4", object{"method": "dhcp"}), awaitsDHCP, "dhcp"},
	} {
		t.Run(name, func(t *testing.T) {
			edited := do(set("reboot", "never"), test.first, apply, later, test.edit)
			restarts := do(set("reboot", "auto"), planSays("restarted"), appliesQuietly, awaitsStart(), routesThrough(test.want))
			story(t, container, edited, restarts)
			warns := planSays(pendingInContainer, test.says)
			if test.says == awaitsDHCP {
				warns = planSays(awaitsDHCP)
			}
			story(t, container, edited, warns, appliesQuietly, awaitsStart("net0"), announces(), restarts)
		})
	}
	lost := do(set("reboot", "never"), dhcp, secondGateway, apply, later, omit("network.net1"), apply, routesThrough())
	story(t, container, lost, secondGateway, isNotTold(pendingInContainer), ends, awaitsStart(), routesThrough("10.20.0.1"))
}

func TestAnUnknownGatewayMayMoveTheDefaultRoute(t *testing.T) {
	t.Parallel()
	const gateway = "network.net1.ipv4.gateway"
	for _, first := range []action{firstGateway, set("network.net0.ipv4.method", "dhcp")} {
		for _, known := range []any{nil, "10.20.0.1", "10.20.0.2"} {
			story(t, container, set("reboot", "auto"), first, secondGateway, apply, later, refreshOnly, func(u *user) {
				u.managed.WantConsistentFinalPlan(u.t, u.config.With(u.t, gateway, protocol.Unknown), u.config.With(u.t, gateway, known))
			})
		}
	}
}

func TestAFailedUpdateKeepsTheDefaultRoute(t *testing.T) {
	t.Parallel()
	fails := func(fault pvelab.Fault, says string) action {
		return func(u *user) {
			fault.Method, fault.Path, fault.Status, fault.Text = http.MethodPut, container.path+"/config", http.StatusBadRequest, "rejected"
			u.lab.InjectFault(u.t, fault)
			u.finish(u.plan()).Errors().WantContains(u.t, says)
		}
	}
	added := do(firstGateway, apply, later, secondGateway)
	story(t, container, added, fails(pvelab.Fault{After: true}, "rejected"), routesThrough("10.7.0.1"), stores("net0", ".*gw=10.7.0.1.*"))
	for _, way := range either(do(), omit("network.net1")) {
		story(t, container, added, fails(pvelab.Fault{Skip: 1}, "no default route until the next apply"), way, ends, routesThrough("10.7.0.1"), awaitsStart())
	}
}

func TestANewIPv6PrefixLengthWaitsForARestart(t *testing.T) {
	t.Parallel()
	const address = "network.net0.ipv6.address"
	edited := do(applied(address, "2001:db8::5/64"), later, set(address, "2001:db8::5/56"))
	reports := func(prefix string) action {
		return func(u *user) {
			var interfaces any
			protocol.Must(u.t, u.lab.Hand.Call(u.t.Context(), http.MethodGet, u.path+"/interfaces", nil, &interfaces))
			if want := "ip-address:2001:db8::5 ip-address-type:inet6 prefix:" + prefix; !strings.Contains(fmt.Sprint(interfaces), want) {
				u.t.Errorf("the container has %v, want %s", interfaces, want)
			}
		}
	}
	waits := do(edited, planSays(pendingInContainer), appliesQuietly, awaitsStart("net0"), reports("64"))
	story(t, container, edited, set("reboot", "auto"), planSays("restarted"), appliesQuietly, awaitsStart(), reports("56"))
	story(t, container, waits, set(address, "2001:db8::5/64"), isNotTold(pendingInContainer), ends, awaitsStart())
	story(t, container, waits, set(address, "2001:db8::6/56"), ends, awaitsStart("net0"))
	story(t, container, edited, set(address, "2001:db8::6/56"), isNotTold(pendingInContainer), ends, awaitsStart())
}
