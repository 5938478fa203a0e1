package remedies

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const noLease = "A new guest has reported no address from DHCP"

// leasing has a VM and a container that get an address from DHCP, and can report it.
var leasing = []struct {
	subject
	dhcp action
}{
	{vm, set("agent.enabled", true, "cloud_init.interfaces.net0.ipv4.method", "dhcp")},
	{vm, set("agent.enabled", true, "seed.storage", "local")},
	{container, set("network.net0.ipv4.method", "dhcp")},
}

func leasesAfter(delay time.Duration) action {
	return func(u *user) { u.lab.Faults().LateLeases(delay) }
}

// appliesWith checks the messages of an apply, and that the guest is finished.
func appliesWith(words ...string) action {
	return func(u *user) {
		u.t.Helper()
		saved := u.plan()
		u.must(u.finish(saved))
		if len(words) > 0 {
			saved.Applying.Single(u.t, words...)
		} else if said := saved.Applying.Without("is restarted by this apply"); len(said) > 0 {
			u.t.Errorf("the apply says: %s", said)
		}
		u.managed.State.Want(u.t, object{"provisioned": true})
	}
}

// knowsAddress checks the state without a refresh.
func knowsAddress(family string, want bool) action {
	return func(u *user) {
		u.t.Helper()
		if got := u.managed.State[family+"_address"]; (got != nil) != want {
			u.t.Errorf("%s: %s_address is %v after the apply", u.resource, family, got)
		}
	}
}

// asksGuest checks whether the actions ask a guest or its agent for anything.
func asksGuest(want bool, actions ...action) action {
	return func(u *user) {
		u.t.Helper()
		count := func() (asked int) {
			for _, each := range u.lab.Requests() {
				if strings.Contains(each.Path, "/agent/") || strings.HasSuffix(each.Path, "/interfaces") {
					asked++
				}
			}
			return asked
		}
		before := count()
		if do(actions...)(u); (count() > before) != want {
			u.t.Errorf("%s was asked %d times", u.resource, count()-before)
		}
	}
}

func TestTheFirstApplyKnowsALease(t *testing.T) {
	t.Parallel()
	for _, g := range leasing {
		story(t, g.subject, g.dhcp, leasesAfter(90*time.Second), appliesWith(), knowsAddress("ipv4", true), isSettled)
		story(t, g.subject, g.dhcp, set("storage", "shared-nfs", "ha", object{}), func(u *user) {
			if u.resource == container.resource {
				do(omit("storage"), set("root_volume.storage", "shared-nfs"))(u)
			}
		}, leasesAfter(time.Minute), apply, knowsAddress("ipv4", true))
	}
	story(t, vm, set("agent.enabled", true, "drop_inherited", list{"cloud_init"}), leasesAfter(time.Minute), appliesWith(), knowsAddress("ipv4", true))
	story(t, container, set("network.net0.ipv6.method", "auto"), leasesAfter(time.Minute), appliesWith(), knowsAddress("ipv6", true))
}

func TestALateLeaseOnlyWarns(t *testing.T) {
	t.Parallel()
	late := leasesAfter(5 * time.Minute)
	for _, g := range leasing {
		warns := appliesWith(noLease, "net0 has no IPv4 address from DHCP", "DHCP server", `wait_for = "addresses"`, `wait_for = "none"`)
		story(t, g.subject, g.dhcp, late, warns, knowsAddress("ipv4", false), isSettled)
		story(t, g.subject, g.dhcp, late, set("on_wait_timeout", "fail", "timeouts.create", "12s"), warns, isSettled)
		story(t, g.subject, g.dhcp, late, set("wait_for", "addresses"), appliesWith(), knowsAddress("ipv4", true), isSettled)
		story(t, g.subject, g.dhcp, late, set("wait_for", "none"), asksGuest(false, appliesWith()), isSettled)
		story(t, g.subject, g.dhcp, late, provide("defaults.wait_for", "none"), asksGuest(false, appliesWith()), isSettled)
	}
	story(t, vm, leasing[0].dhcp, func(u *user) { u.lab.Faults().MuteAgent(20000, true) }, appliesWith(noLease, "qemu-guest-agent"), isSettled)
	story(t, vm, leasing[0].dhcp, func(u *user) {
		u.lab.InjectFault(u.t, pvelab.Fault{Path: ".*/agent/.*", Status: http.StatusForbidden, Text: "Permission check failed (/vms/20000, VM.GuestAgent.Audit)", Times: 1})
	}, appliesWith(noLease, "VM.GuestAgent.Audit"), isSettled)
}

func TestOtherGuestsAreNotAwaited(t *testing.T) {
	t.Parallel()
	created := asksGuest(false, appliesWith())
	for _, g := range leasing {
		story(t, g.subject, g.dhcp, set("power", "stopped"), created, leasesAfter(time.Hour), set("power", "running"), created)
		story(t, g.subject, g.dhcp, set("network.net0.link_down", true), created)
	}
	story(t, vm, set("cloud_init.interfaces.net0.ipv4.method", "dhcp"), created)
	story(t, vm, set("agent.enabled", true), addressIn("cloud_init", "10.20.0.10/24"), created)
	story(t, vm, omit("template"), set("agent.enabled", true, "storage", "local-lvm", "disks.scsi0.size_gib", 1, "network.net0.bridge", "vmbr0", "boot_order", list{"net0"}), created)
	story(t, container, firstGateway, set("network.net0.ipv6.method", "auto"), created)
}

func TestNoWaitAsksForTheAddressOfADisconnectedDevice(t *testing.T) {
	t.Parallel()
	waits := do(leasesAfter(time.Hour), set("wait_for", "addresses", "on_wait_timeout", "fail", "reboot", "auto"))
	for _, g := range leasing {
		story(t, g.subject, g.dhcp, waits, set("network.net0.link_down", true), appliesWith(), isSettled)
	}
	second := object{"bridge": "vmbr1", "ipv4": object{"method": "dhcp"}, "link_down": true}
	story(t, container, firstGateway, waits, set("network.net1", second), appliesWith(), set("hostname", "other"), appliesWith(), isSettled)
	story(t, container, firstGateway, waits, set("network.net1", second, "setup.script", "true"), func(u *user) {
		if said := u.finish(u.plan()); len(said.Errors()) > 0 || u.managed.State["provisioned"] != true {
			u.t.Errorf("the setup has waited: %s", said)
		}
	})
}

func TestDefaultReboot(t *testing.T) {
	t.Parallel()
	const restarted, pending = "is restarted by this apply", "is rebooted"
	for _, g := range []struct {
		subject
		edit action
	}{{vm, set("memory.mib", 4096)}, {container, set("console.tty_count", 4)}} {
		auto, isQuiet := provide("defaults.reboot", "auto-cloud-init"), do(announces(), plans(protocol.NoOp))
		story(t, g.subject, apply, later, auto, isQuiet, g.edit, announces(restarted), appliesQuietly, isQuiet, provide("defaults.reboot", nil), isQuiet)
		story(t, g.subject, apply, later, g.edit, announces(pending), apply, provide("defaults.reboot", "never"), isQuiet, auto, announces(restarted), appliesQuietly, isQuiet)
		story(t, g.subject, auto, set("reboot", "never"), apply, later, g.edit, announces(pending), apply, isQuiet)
		// An import writes "never" into the state, which is not the guest's own choice.
		story(t, g.subject, apply, later, imports("20000"), auto, ends, g.edit, announces(restarted), appliesQuietly, isQuiet)
		story(t, g.subject, apply, later, provide("defaults.reboot", "auto", "endpoint", protocol.Unknown), g.edit, noRefresh, planSays("restarted"))
	}
	story(t, vm, provide("defaults.reboot", "auto-cloud-init"), applied("cloud_init.user", "ops"), later, set("cloud_init.user", "ann"), planSays(restarted), appliesQuietly)
}

func TestDefaultWait(t *testing.T) {
	t.Parallel()
	waits, isQuiet := provide("defaults.wait_for", "addresses"), do(announces(), plans(protocol.NoOp))
	for _, g := range leasing {
		late := do(g.dhcp, leasesAfter(5*time.Minute))
		story(t, g.subject, late, waits, appliesWith(), knowsAddress("ipv4", true), isQuiet, provide("defaults.wait_for", nil), isQuiet)
		story(t, g.subject, late, waits, set("wait_for", "none"), asksGuest(false, appliesWith()))
		story(t, g.subject, late, applied("power", "stopped"), waits, isQuiet, set("power", "running"), appliesWith(), knowsAddress("ipv4", true))
		member := do(g.dhcp, set("rolling_update.group", "web"))
		story(t, g.subject, member, waits, apply, isQuiet, provide("defaults.wait_for", nil), isQuiet)
		story(t, g.subject, member, apply, waits, isQuiet, applied("description", "edited"), isQuiet)
	}
}

func TestDefaultWaitSparesGuestsThatCannotPassIt(t *testing.T) {
	t.Parallel()
	isNotAwaited := do(isNotTold("wait"), asksGuest(false, appliesWith()), isSettled)
	for _, value := range []string{"addresses", "agent", "cloud-init"} {
		waits := provide("defaults.wait_for", value, "defaults.reboot", "auto-cloud-init")
		story(t, vm, waits, set("agent.enabled", false), isNotAwaited, set("memory.mib", 4096), isNotAwaited)
		story(t, vm, waits, set("agent.enabled", false, "rolling_update.group", "web"), apply, later, set("memory.mib", 4096), asksGuest(false, appliesWith()))
		story(t, container, waits, isNotAwaited)
		story(t, container, waits, leasing[2].dhcp, set("as_template", true), isNotAwaited)
		story(t, container, waits, leasing[2].dhcp, leasesAfter(time.Minute), appliesWith(), knowsAddress("ipv4", true))
		story(t, template, waits, isNotAwaited)
	}
	// Without a refresh, only the apply finds out that the template has disabled the agent.
	story(t, vm, inPVE(http.MethodPut, "/nodes/pve1/qemu/9000/config", params{"agent": 0}), provide("defaults.wait_for", "agent", "defaults.reboot", "auto"),
		isNotAwaited, later, set("memory.mib", 4096), noRefresh, asksGuest(false, appliesWith()))
}
