package pvelab

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/apischema"
)

var (
	mountRE  = regexp.MustCompile(`^mp(\d+)$`)
	newRE    = regexp.MustCompile(`^([^:\s]+):(\d+(?:\.\d+)?)$`)
	deviceRE = regexp.MustCompile(`^dev\d+$`)
)

// isMount reports whether a container option is rootfs or a mount point.
func isMount(key string) bool { return key == "rootfs" || mountRE.MatchString(key) }

// isVolumeKey reports whether an option is a volume slot for the guest's kind.
func (g *guest) isVolumeKey(key string) bool {
	if g.kind == kindLXC {
		return isMount(key)
	}
	return isDriveSlot(key)
}

// mounts returns the keys of the root volume and the mount points in numeric order.
func (o guestConfig) mounts() []string {
	var keys []string
	for key := range o {
		if isMount(key) {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b string) int { return mountNumber(a) - mountNumber(b) })
	return keys
}

func mountNumber(key string) int {
	m := mountRE.FindStringSubmatch(key)
	if m == nil {
		return -1
	}
	return number(m[1])
}

var mountBooleans = map[string]bool{
	"acl": true, "backup": true, "keepattrs": true, "quota": true, "replicate": true, "ro": true, "shared": true,
}

// mount is a parsed rootfs, mpN or unusedN; its default key is volume.
type mount props

func parseMount(value string) mount {
	p := parseProps(value, "volume")
	p.normalizeBooleans(mountBooleans)
	if bytes, _, ok := parseSize(p["size"]); ok {
		p["size"] = formatSize(bytes)
	}
	return mount(p)
}

// print formats the mount with the volume first, then the path, which PVE's format requires, and
// then the rest sorted.
func (m mount) print() string { return props(m).printWith("volume", "mp") }

func (m mount) volume() string { return m["volume"] }

// kind returns "volume", "bind" or "device", which PVE distinguishes by the path.
func (m mount) kind() string {
	switch {
	case strings.HasPrefix(m.volume(), "/dev/"):
		return "device"
	case strings.HasPrefix(m.volume(), "/"):
		return "bind"
	}
	return "volume"
}

// newVolume parses "storage:GiB", which requests a new volume. The size is in bytes, rounded down
// to whole MiB as in PVE.
func (m mount) newVolume() (storage string, size int64, ok bool) {
	match := newRE.FindStringSubmatch(m.volume())
	if match == nil {
		return "", 0, false
	}
	gibs, err := strconv.ParseFloat(match[2], 64)
	if err != nil {
		return "", 0, false
	}
	return match[1], int64(math.Floor(gibs*1024)) << 20, true
}

func (m mount) setSize(bytes int64) { m["size"] = formatSize(bytes) }

// printWith formats the default key's value first and without its key, then the required keys, then
// the rest sorted.
func (p props) printWith(defaultKey string, required ...string) string {
	var parts []string
	if value, ok := p[defaultKey]; ok {
		parts = append(parts, value)
	}
	for _, key := range required {
		if value, ok := p[key]; ok {
			parts = append(parts, key+"="+value)
		}
	}
	for _, key := range sortedKeys(p) {
		if key != defaultKey && !slices.Contains(required, key) {
			parts = append(parts, key+"="+p[key])
		}
	}
	return strings.Join(parts, ",")
}

// ctNICBooleans are the boolean properties of a container's network interface.
var ctNICBooleans = map[string]bool{"firewall": true, "host-managed": true, "link_down": true}

// ctNIC returns a container's network interface as PVE stores it: with type veth and a MAC address.
func ctNIC(value string) string {
	p := parseProps(value, "")
	p.normalizeBooleans(ctNICBooleans)
	p["type"] = "veth"
	if p["hwaddr"] == "" {
		p["hwaddr"] = randomMAC()
	}
	return p.printWith("", "name")
}

// inUse reports whether the guest's mount points, snapshots or pending changes refer to a volume.
func (g *guest) inUse(volid string) bool {
	for _, conf := range append([]guestConfig{g.conf, g.pending}, mapValues(g.snapshots)...) {
		if conf.mountsVolume(volid) {
			return true
		}
	}
	return false
}

func (o guestConfig) mountsVolume(volid string) bool {
	for key, value := range o {
		if isMount(key) && parseMount(value).volume() == volid {
			return true
		}
	}
	return false
}

// noMount returns the error from parsing a mount point that is not set. PVE's parser reports it
// like a parameter error, with a different message.
func noMount(key string) error {
	errors := map[string]string{"volume": apischema.TextMissing}
	if key != "rootfs" && !unusedRE.MatchString(key) {
		errors["mp"] = apischema.TextMissing
	}
	return &apiError{status: 500, text: "format error", params: errors}
}
