package wire

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// fragments parses a path like PVE: it unescapes the whole path, splits it at slashes, and drops
// empty parts.
func fragments(t *testing.T, path Route) []string {
	t.Helper()
	u, err := url.Parse("https://pve1:8006" + path.String())
	if err != nil || u.RawQuery != "" || u.Fragment != "" {
		t.Fatalf("%s is more than a path (%v)", path, err)
	}
	return strings.FieldsFunc(u.Path, func(r rune) bool { return r == '/' })
}

func TestPaths(t *testing.T) {
	t.Parallel()
	for want, path := range map[string]Route{
		"/nodes/pve1/qemu/101/status/current":                           At("nodes", "pve1", "qemu", "101", "status", "current"),
		"/nodes/qemu/qemu/101/agent/network-get-interfaces":             At("nodes", "qemu", "qemu", "101", "agent", "network-get-interfaces"),
		"/nodes/pve1/storage/my.iso-s/content/my.iso-s:iso%2Fx%201.iso": At("nodes", "pve1", "storage", "my.iso-s", "content", "my.iso-s:iso/x 1.iso"),
		"/nodes/pve1/tasks/UPID:pve1:0000CDD9:001F60A5:65F0A5C2:qmclone:9000:root@pam%21ci:/log": At("nodes", "pve1", "tasks",
			"UPID:pve1:0000CDD9:001F60A5:65F0A5C2:qmclone:9000:root@pam!ci:", "log"),
		"/cluster/firewall/groups/web/0":                     At("cluster", "firewall", "groups", "web", "0"),
		"/cluster/firewall/ipset/ipfilter-net0/10.0.0.0%2F8": At("cluster", "firewall", "ipset", "ipfilter-net0", "10.0.0.0/8"),
		"/cluster/firewall/ipset/hosts/2001:db8::%2F32":      At("cluster", "firewall", "ipset", "hosts", "2001:db8::/32"),
		"/cluster/firewall/ipset/hosts/dc%2Foffice":          At("cluster", "firewall", "ipset", "hosts", "dc/office"),
	} {
		if path.err != nil || path.String() != want {
			t.Errorf("path %s (%v), want %s", path, path.err, want)
		}
	}
}

// places are paths with a gap for a name.
var places = [][]string{
	{"nodes", gap, "firewall", "options"},
	{"nodes", gap, "qemu", "101", "config"},
	{"nodes", "pve1", "qemu", gap, "config"},
	{"nodes", "pve1", "lxc", gap, "firewall", "rules"},
	{"nodes", "pve1", "storage", gap, "status"},
	{"nodes", "pve1", "storage", "seeds", "content", gap},
	{"nodes", "pve1", "tasks", gap, "log"},
	{"cluster", "firewall", "groups", gap},
	{"cluster", "firewall", "groups", "web", gap},
	{"cluster", "firewall", "rules", gap},
	{"cluster", "firewall", "ipset", gap},
	{"cluster", "firewall", "ipset", "hosts", gap},
	{"cluster", "firewall", "aliases", gap},
	{"cluster", gap},
}

const gap = "*"

func filled(place []string, name string) []string {
	segments := slices.Clone(place)
	segments[slices.Index(place, gap)] = name
	return segments
}

// FuzzPath checks that a name never affects other segments of a path.
func FuzzPath(f *testing.F) {
	for i := range places {
		for _, name := range []string{"pve1", "101", "seeds:iso/x.iso", "10.0.0.0/8", "dc/office", "a/../b", "%2e%2e", "UPID:pve1:0000CDD9:001F60A5:65F0A5C2:qmclone:9000:root@pam:"} {
			f.Add(i, name)
		}
	}
	f.Fuzz(func(t *testing.T, place int, name string) {
		if place < 0 || place >= len(places) {
			return
		}
		segments := filled(places[place], name)
		path := At(segments...)
		if path.err != nil {
			return
		}
		if strings.ContainsAny(name, "\n\r\x00") || slices.Contains(strings.Split(name, "/"), "..") {
			t.Errorf("%q was accepted in %s, want an error", name, path)
		}
		var want []string
		for _, segment := range segments {
			if bytes, ok := codec.Latin1Bytes(segment); ok {
				segment = bytes
			}
			want = append(want, strings.Split(segment, "/")...)
		}
		if got := fragments(t, path); !slices.Equal(got, want) {
			t.Errorf("PVE reads %s as %q, not as %q", path, got, want)
		}
		if strings.Contains(name, "/") && !slices.Contains([]string{"content", "hosts"}, segments[len(segments)-2]) {
			t.Errorf("%q was accepted in %s despite its slash, want an error", name, path)
		}
	})
}
