package network

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
)

const diffHead = "--- /etc/network/interfaces\n+++ /etc/network/interfaces.new\n@@ -9,4 +9,4 @@\n"

func TestCheckAddressesStay(t *testing.T) {
	t.Parallel()
	const stanza, removed = diffHead + " iface vmbr0 inet static\n", "-\taddress 10.5.0.1/24\n"
	for name, test := range map[string]struct {
		// accepted is the diff from before the apply, and listed the address that vmbr0 has after the writes.
		accepted, staged, listed string
		isLost                   bool
	}{
		"an address is removed":                  {staged: removed, isLost: true},
		"an accepted change removes it":          {accepted: stanza + removed, staged: removed},
		"it moves to another line":               {staged: removed + "+\taddress 10.5.0.1/25\n"},
		"only a duplicate is removed":            {staged: removed, listed: "10.5.0.1/24"},
		"it is also the context of another line": {staged: removed + "+\tgateway 10.5.0.1\n \taddress 10.5.0.1/24\n", isLost: true},
		"a gateway is removed":                   {staged: "-\tgateway 10.5.0.254\n"},
		"a line has no address":                  {staged: "-\taddress\n"},
	} {
		staged := proxmox.NetworkConfig{PendingDiff: stanza + test.staged, Interfaces: []proxmox.Object{{"iface": "vmbr0", "cidr": test.listed}}}
		if err := checkAddressesStay(proxmox.NetworkConfig{PendingDiff: test.accepted}, staged, layout{}); (err != nil) != test.isLost {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestMovedLines(t *testing.T) {
	t.Parallel()
	const inserted = " iface vmbr0 inet manual\n \n+iface vmbr5 inet manual\n+\tbridge-stp off\n+\n"
	for name, test := range map[string]struct {
		hunk string
		want []string
	}{
		"below a new interface":      {inserted + " post-up nat\n \n post-down nat\n", []string{"post-up nat (now of vmbr5)", "post-down nat (now of vmbr5)"}},
		"below a deleted interface":  {" iface vmbr0 inet manual\n \n-iface vmbr5 inet manual\n-\n post-up nat\n", []string{"post-up nat (now of vmbr0)"}},
		"below the same interface":   {" iface vmbr0 inet manual\n+\tmtu 1400\n \n post-up nat\n", nil},
		"a comment":                  {inserted + " # The end.\n", nil},
		"the files that are sourced": {inserted + " source /etc/network/interfaces.d/*\n", nil},
		"a note of diff":             {inserted + "\\ No newline at end of file\n", nil},
	} {
		if got := movedLines(diffHead + test.hunk); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
