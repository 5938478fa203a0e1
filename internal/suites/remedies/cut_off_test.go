package remedies

import "testing"

func TestAContainerIsNotLeftWithoutItsNetwork(t *testing.T) {
	t.Parallel()
	dhcp, toDHCP := set("network.net0.ipv4.method", "dhcp"), set("network.net0.ipv4", object{"method": "dhcp"})
	unmanaged := do(apply, configured(params{"net0": "name=eth0,bridge=vmbr0,ip=10.7.0.5/24,gw=10.7.0.1"}))
	ways := either(set("reboot", "auto"), set("reboot", "never"))
	follow(t, container, []remedy{
		{"without the IPv4 address of net0 and its default route", do(firstGateway, apply, later, toDHCP), ways},
		{"without the IPv4 address of net0 until", do(dhcp, apply, later, set("network.net0.name", "lan")), ways},
		{"without an address in the new network of net0", do(dhcp, apply, later, set("network.net0.vlan", 30)), ways},
		{"without its default route until", do(dhcp, secondGateway, apply, later, omit("network.net1")), ways},
		{"without its default route until its next start", do(unmanaged, later, secondGateway), ways},
	})
	story(t, container, firstGateway, apply, later, toDHCP, set("power", "stopped"), ends)
	story(t, container, apply, later, dhcp, ends) // It has no address to lose.
}

func TestAGuestThatIsCutOffGetsOneWarning(t *testing.T) {
	t.Parallel()
	const disconnected, pending = "is disconnected from a network by this apply", "is rebooted"
	chosen := do(set("reboot", "never"), apply, later, set("network.net0.vlan", 30))
	leased := do(set("network.net0.ipv4.method", "dhcp"), chosen)
	story(t, container, leased, announces(disconnected), appliesQuietly, has("reboot_required", "net0"))
	story(t, container, leased, set("console.tty_count", 4), announces(disconnected, pending))
	moved := do(addressIn("cloud_init", "10.20.0.10/24"), chosen, addressIn("cloud_init", "10.30.0.10/24"))
	story(t, vm, moved, planSays(disconnected), isNotTold("Changes are pending"), appliesQuietly, has("reboot_required", "ipconfig0"))
	story(t, vm, moved, set("memory.mib", 4096), planSays(disconnected, "Changes are pending"))
	story(t, container, firstGateway, apply, later, set("network.net0.ipv4.address", "10.7.0.6/24"), announces(), appliesQuietly)
}
