package vm_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestAddressesAfterAnApply checks that the state has the VM's current addresses. They come from
// its agent, which reports new ones after a restart, or else from cloud-init or the seed.
func TestAddressesAfterAnApply(t *testing.T) {
	t.Parallel()
	static := func(address string) block { return block{"net0": block{"ipv4": block{"address": address + "/24"}}} }
	agent := block{"power": nil, "agent": block{"enabled": true}, "wait_for": "addresses", "timeouts": block{"create": "1m"}}
	silent := block{"agent": block{"enabled": false}, "network": block{"net0": block{"bridge": "vmbr0"}}}
	for name, given := range map[string]func(address string) block{
		"cloud-init, without an agent": func(address string) block {
			return with(silent, block{"cloud_init": block{"interfaces": static(address)}})
		},
		"a seed, without an agent": func(address string) block {
			return with(silent, block{"seed": block{"storage": "local", "interfaces": static(address)}})
		},
		"the agent": func(address string) block {
			return with(agent, block{"network": block{"net0": block{"bridge": "vmbr0"}}, "cloud_init": block{"interfaces": static(address)}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			for _, address := range []string{"10.0.0.5", "10.0.0.6"} {
				protocol.Must(t, d.applyWithoutErrors(t, config(given(address))))
				want := "[" + address + "]"
				if name == "the agent" {
					want = "[10.0.0.5]"
				}
				if has := fmt.Sprint(d.State.At(t, "addresses", "net0")["ipv4"]); has != want {
					t.Errorf("the state has the wrong addresses, %s, after configuring %s", has, address)
				}
			}
		})
	}
}

// TestWaitForAddressesWaitsForDHCP checks that wait_for = "addresses" also waits for DHCP.
func TestWaitForAddressesWaitsForDHCP(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.lab.Faults().LateLeases(1500 * time.Second) // In the test's real time.
	given := config(block{"power": nil, "agent": block{"enabled": true}, "wait_for": "addresses", "timeouts": block{"create": "1m"}, "cloud_init": block{"interfaces": block{"net0": block{"ipv4": block{"method": "dhcp"}}}}})
	protocol.Must(t, d.applyWithoutErrors(t, given))
	if has := fmt.Sprint(d.State.At(t, "addresses", "net0")["ipv4"]); has == "[]" || d.State["addresses_stale"] != false {
		t.Errorf("the state has %s, stale %v; want a current DHCP address", has, d.State["addresses_stale"])
	}
}

func with(a, b block) block {
	merged := block{}
	for _, each := range []block{a, b} {
		maps.Copy(merged, each)
	}
	return merged
}

// applyWithoutErrors applies and expects no errors. Warnings are allowed, because they announce restarts.
func (d *device) applyWithoutErrors(t *testing.T, config block) error {
	t.Helper()
	if diagnostics := d.try(t, config); len(diagnostics.Errors()) != 0 {
		return fmt.Errorf("%s", diagnostics)
	}
	return nil
}
