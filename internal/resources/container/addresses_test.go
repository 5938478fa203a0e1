package container_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestWaitForAPossibleAddressDoesNotWarn(t *testing.T) {
	t.Parallel()
	const cannot = "Cannot wait for an address"
	lab := protocolLab(t, object{"node": "pve1"})
	given := placed(object{"wait_for": "addresses"})
	wantPlans(t, lab, lab.Manage(t, "proxmox_container"), planCases{
		"none":            {config: given, verb: protocol.Create, says: cannot},
		"static":          {config: given.With(t, "network.net0.ipv4.address", "10.0.0.5/24"), verb: protocol.Create, omits: cannot},
		"unknown IPv4":    {config: given.With(t, "network.net0.ipv4.address", protocol.Unknown), verb: protocol.Create, omits: cannot},
		"unknown IPv6":    {config: given.With(t, "network.net0.ipv6.address", protocol.Unknown), verb: protocol.Create, omits: cannot},
		"unknown network": {config: given.With(t, "network", protocol.Unknown), verb: protocol.Create, omits: cannot},
		"unmanaged OS":    {config: given.With(t, "os_type", "unmanaged"), verb: protocol.Create, omits: cannot},
	})
}

func TestOnlyInterfacesHaveAddresses(t *testing.T) {
	t.Parallel()
	const mac = "BC:24:11:00:00:01"
	lab, guest := labWithContainer(t, placed(object{
		"node": "pve1", "environment": []any{"PEER=a,ip=10.9.9.9/24,hwaddr=" + mac},
		"network": object{"net0": object{"bridge": "vmbr0", "mac_address": mac, "ipv4": object{"method": "dhcp"}}},
	}))
	refresh(t, lab, guest)
	if addresses := guest.State.At(t, "addresses"); len(addresses) != 1 || addresses.Get(t, "net0.ipv4[0]") == nil {
		t.Errorf("the addresses are %v, want only the lease of net0", addresses)
	}
	guest.State.Want(t, object{"ipv4_address": guest.State.Get(t, "addresses.net0.ipv4[0]")})
}

func TestContainerIsProvisionedOnceItHasAnAddress(t *testing.T) {
	t.Parallel()
	given := placed(object{"wait_for": "addresses", "timeouts": object{"create": protocol.ShortTimeout}})
	static := given.With(t, "network.net0.ipv4.address", "10.0.0.5/24")
	for name, test := range map[string]struct {
		config        object
		isProvisioned bool
	}{
		"no address":       {given, false},
		"a late lease":     {given.With(t, "network.net0.ipv4.method", "dhcp"), false},
		"a static address": {static, true},
		"a variable that reads like an interface": {static.With(t, "environment", []any{"PEER=a,ip=dhcp"}), true},
	} {
		t.Run(name, func(t *testing.T) {
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := protocolLab(t, object{"node": "pve1"})
				lab.Faults().LateLeases(fast * time.Minute)
				guest := lab.Manage(t, "proxmox_container")
				if said := guest.Apply(t, test.config); said.Contains("the container's addresses") == test.isProvisioned {
					t.Errorf("want a timeout only without an address, got: %s", said)
				}
				guest.State.Want(t, object{"provisioned": test.isProvisioned})
			})
		})
	}
}

func TestUpdateLeavesAGatewayThatIsRemovedAfterThePlan(t *testing.T) {
	t.Parallel()
	given := placed(object{"node": "pve1", "power": "stopped"}).With(t, "network.net0.ipv6", object{"method": "auto", "gateway": "fe80::1"})
	lab, guest := labWithContainer(t, given)
	plan := savedPlan(t, guest, given.With(t, "hostname", "other"))
	edited := strings.Replace(configOf(t, lab, 20000)["net0"], ",gw6=fe80::1", "", 1)
	do(t, lab, "PUT", guestPath+"/config", "net0", edited)
	if failed := plan.Apply(t).Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	if got := configOf(t, lab, 20000)["net0"]; strings.Contains(got, "gw6") {
		t.Errorf("net0 is %s, want it without a gateway", got)
	}
}

func TestRejectedUpdateAddsNoGateway(t *testing.T) {
	t.Parallel()
	given := placed(object{"node": "pve1"}).With(t, "network.net0.ipv4.address", "10.7.0.5/24").
		With(t, "network.net1", object{"bridge": "vmbr0", "ipv4": object{"address": "10.20.0.5/24", "gateway": "10.20.0.1"}})
	lab, guest := labWithContainer(t, given)
	before := configOf(t, lab, 20000)
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: guestPath + "/config", Status: http.StatusBadRequest, Text: "not now"})

	failed := guest.Apply(t, given.With(t, "network.net0.ipv4.gateway", "10.7.0.1").With(t, "network.net1.ipv4.gateway", nil)).Errors()
	if !failed.Contains("not now") || failed.Contains("no default route") {
		t.Errorf("want only the rejection, got: %s", failed)
	}
	if after := configOf(t, lab, 20000); !maps.Equal(after, before) {
		t.Errorf("the configuration has changed from %v to %v", before, after)
	}
}
