package pvelab

import (
	"path"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// What a container needs beyond a valid configuration: room for its template, and settings that LXC accepts.

const (
	// unpackFactor is how many times the size of its file a compressed template takes. ZFS compresses that by half.
	unpackFactor = 4
	// longestHostname is the limit of Linux.
	longestHostname = 64
)

// checkUnpack returns the error of unpacking a template into the new root volume.
func (cr *ctCreation) checkUnpack(template *volume, root guestconf.Mount) error {
	if template.reference != "" && !cr.unprivileged { // PVE unpacks it in a user namespace, which then has no IDs.
		return fail("setgid(0): Invalid argument")
	}
	target, err := cr.c.lab.volume(cr.c.node, root.Volume())
	if err != nil {
		return nil //nolint:nilerr // A directory or device of the node has no known size.
	}
	needed := template.size * unpackFactor
	switch {
	case strings.HasSuffix(cr.template, ".tar"):
		needed = template.size
	case target.storage.kind == typeZFS:
		needed /= 2
	}
	dropsWrites := target.storage.kind == typeThin || target.isLoopMounted()
	if s := target.storage; dropsWrites && s.used(cr.c.node)+needed > s.total { // The files count only if they fill the storage.
		target.fillThroughCache(cr.c.node, needed)
	}
	if target.size == 0 || needed <= target.size {
		return nil
	}
	cr.c.lab.logf("tar: ./usr: Cannot write: No space left on device")
	return fail("command 'tar xpf - -C /var/lib/lxc/%d/rootfs' failed: exit code 2", cr.vmid)
}

// checkHookScript fails if a hook script is set, and the node lacks it.
func (l *Lab) checkHookScript(node, volid string) error {
	if volid == "" {
		return nil
	}
	if _, err := l.volume(node, volid); err != nil {
		return fail("script '%s' does not exist", volid)
	}
	return nil
}

// runPreStartHook fails the start of a guest whose hook script is missing.
func (l *Lab) runPreStartHook(g *guest) error {
	if err := l.checkHookScript(g.node, g.conf["hookscript"]); err != nil {
		return fail("hookscript error for %d on pre-start: %s", g.vmid, err)
	}
	return nil
}

// checkLaunch returns the error of a start that fails in the hook script or in LXC, of whose causes PVE shows none.
func (l *Lab) checkLaunch(g *guest) error {
	if err := l.runPreStartHook(g); err != nil {
		return err
	}
	fails := len(g.conf["hostname"]) > longestHostname || strings.Contains(guestconf.ParseMount(g.conf["rootfs"])["mountoptions"], "noexec")
	devices := map[string]bool{}
	for key, value := range g.conf {
		switch {
		case key == "entrypoint":
			program, _, _ := strings.Cut(value, " ")
			fails = fails || slices.Contains(l.removedPrograms[g.vmid], path.Base(program))
		case guestconf.IsNet(key):
			fails = fails || g.usesInterfaceName(key, value) || hasGatewayWithoutAddress(value)
		case deviceRE.MatchString(key):
			device := guestconf.ParseProps(value, "path")["path"]
			fails = fails || devices[device]
			devices[device] = true
		}
	}
	if fails {
		return fail("startup for container '%d' failed", g.vmid)
	}
	return nil
}

// usesInterfaceName reports whether another interface of the container has the name of the one for a slot.
func (g *guest) usesInterfaceName(slot, value string) bool {
	name := guestconf.ParseProps(value, "")["name"]
	for key, other := range g.conf {
		if key != slot && guestconf.IsNet(key) && guestconf.ParseProps(other, "")["name"] == name {
			return true
		}
	}
	return name == "lo"
}

// hasGatewayWithoutAddress reports whether LXC would have to add a route to an interface that it gives no address.
func hasGatewayWithoutAddress(value string) bool {
	p := guestconf.ParseProps(value, "")
	if p["host-managed"] != "1" || p["link_down"] == "1" {
		return false
	}
	isLinkLocal := strings.HasPrefix(strings.ToLower(p["gw6"]), "fe80:")
	return p["gw"] != "" && !strings.Contains(p["ip"], "/") || p["gw6"] != "" && !isLinkLocal && !strings.Contains(p["ip6"], "/")
}

// rejectInterfaceName fails the hotplug of an interface whose name is in use. The slot's old interface is gone by then.
func (ch *ctChange) rejectInterfaceName(slot, value string) error {
	g := ch.g
	if stored := ch.c.lab.guests[g.vmid]; g.conf[slot] != "" {
		ch.c.lab.disconnect(g, slot)
		delete(stored.conf, slot)
		stored.pending[slot] = value
	}
	return fail("command 'lxc-device -n %d add veth%[1]di%sp %s' failed: exit code 1", g.vmid, strings.TrimPrefix(slot, "net"), guestconf.ParseProps(value, "")["name"])
}
