package network

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
)

// TestPendingChangeOwners parses diffs in the forms that PVE 9.2 returns.
func TestPendingChangeOwners(t *testing.T) {
	t.Parallel()
	bridge := func(name, priority, ports, mtu, comments string) proxmox.Object {
		return proxmox.Object{
			"iface": name, "priority": priority, "bridge_ports": ports, "bridge_stp": "off", "bridge_fd": "0", "bridge_vids": "2-4094", "mtu": mtu, "comments": comments,
		}
	}
	interfaces := []proxmox.Object{
		bridge("vmbr2", "6", "", "1400", "a\nb\nc\n"), bridge("vmbr0", "4", "eth0", "", "words\n"),
		{"iface": "eth0", "priority": "3"},
		bridge("vmbr1", "5", "", "1400", "a\nb\nc\n"), bridge("vmbr3", "7", "", "1400", ""),
	}
	const aware = " \tbridge-fd 0\n \tbridge-vlan-aware yes\n \tbridge-vids 2-4094\n"
	for name, each := range map[string]struct {
		hunks  string
		owners []string
	}{
		"the end of the file":     {"@@ -33,4 +33,5 @@\n" + aware + "+\tmtu 1400\n \n", []string{"vmbr3"}},
		"before another one":      {"@@ -25,6 +25,7 @@\n \tbridge-ports eth0\n \tbridge-stp off\n \tbridge-fd 0\n+#words\n \n auto vmbr1\n iface vmbr1 inet manual\n", []string{"vmbr0"}},
		"two matching interfaces": {"@@ -33,6 +33,7 @@\n" + aware + "+\tmtu 1400\n #a\n #b\n #c\n", []string{"vmbr2", "vmbr1"}},
		"no matching interface":   {"@@ -33,6 +33,7 @@\n" + aware + "+\tmtu 9000\n #a\n #b\n #c\n", []string{"vmbr2", "vmbr0", "eth0", "vmbr1", "vmbr3"}},
		"the first write": {
			"@@ -1,3 +1,5 @@\n+# generated\n+\n auto lo\n iface lo inet loopback\n \n" +
				"@@ -5,7 +7,9 @@\n \n auto vmbr0\n iface vmbr0 inet static\n-bridge-ports eth0\n+\tbridge-ports eth0\n \n auto vmbr1\n iface vmbr1 inet manual\n+\tmtu 1400\n+\n",
			[]string{"vmbr1"},
		},
		"a deletion": {"@@ -9,8 +9,5 @@\n \tbridge-fd 0\n #words\n \n-auto vmbr9\n-iface vmbr9 inet manual\n-\n auto vmbr1\n iface vmbr1 inet manual\n", []string{"vmbr9"}},
	} {
		const head = "--- /etc/network/interfaces\t2026-12-26 02:44:39 +0000\n+++ /etc/network/interfaces.new\t2026-12-26 02:44:40 +0000\n"
		var owners []string
		for _, change := range pendingChanges(proxmox.NetworkConfig{Interfaces: interfaces, PendingDiff: head + each.hunks}) {
			owners = append(owners, change.owners...)
		}
		if !slices.Equal(owners, each.owners) {
			t.Errorf("%s: the change belongs to %v, want %v", name, owners, each.owners)
		}
	}
}
