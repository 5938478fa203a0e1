package container_test

import (
	"bytes"
	"encoding/base64"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var (
	cases = flag.Int("cases", 60, "how many random configurations TestProperty tries")
	seed  = flag.Uint64("seed", 0, "the only seed that TestProperty tries; 0 is many")
)

// sshKey returns a public key whose bytes are all the same.
func sshKey(of byte) string {
	raw := append([]byte("\x00\x00\x00\x0bssh-ed25519\x00\x00\x00\x20"), bytes.Repeat([]byte{of}, 32)...)
	return "ssh-ed25519 " + base64.StdEncoding.EncodeToString(raw)
}

// spellings lists attribute values, including unusual and empty ones that PVE treats as equivalent
// to others or as unset.
var spellings = map[string][]any{
	"description": {"", "words", "trailing \n", "first\n\n- second"},
	"tags":        {[]any{}, []any{"web"}, []any{"web", "prod"}},
	"on_boot":     {true, false}, "protection": {false}, "timezone": {"host", "Europe/Paris"},
	"ssh_keys":   {[]any{}, []any{sshKey('a') + " me"}, []any{"# mine\n" + sshKey('a') + "\n\n" + sshKey('b') + "\n", ""}},
	"cpu":        {object{}, object{"cores": 2}, object{"cores": 1, "limit": 0.5, "units": 50}, object{"limit": 0}},
	"memory":     {object{}, object{"mib": 64}, object{"mib": 512, "swap_mib": 0}},
	"features":   {object{}, object{"nesting": true}, object{"nesting": false, "keyctl": false, "fuse": false}},
	"dns":        {object{}, object{"servers": []any{"10.0.0.1", "2001:db8::1"}}, object{"servers": []any{}, "domain": "example.com"}},
	"console":    {object{}, object{"enabled": true, "mode": "shell"}, object{"tty_count": 2}},
	"startup":    {object{}, object{"order": 0}, object{"order": 2, "up_seconds": 30}},
	"stop":       {object{}, object{"shutdown_timeout": "5s"}, object{"force": true}},
	"on_destroy": {object{}, object{"purge": false}},
	"wait_for":   {"none"}, "reboot": {"never", "auto"},
	"root_volume": {object{}, object{"size_gib": 4}, object{"quota": false, "replicate": true}, object{"mount_options": []any{}}},
	"mount_points": {
		object{},
		object{"mp0": object{"path": "/data", "size_gib": 1, "backup": false}},
		object{"mp0": object{"path": "/data", "size_gib": 1, "backup": true, "mount_options": []any{"noatime", "discard"}}, "mp3": object{"path": "/srv", "size_gib": 0.5, "read_only": false}},
	},
	"network": {
		object{},
		object{"net0": object{"bridge": "vmbr0"}},
		object{"net0": object{"bridge": "vmbr0", "ipv4": object{}, "ipv6": object{"method": "auto"}}},
		object{"net0": object{"bridge": "vmbr0", "mac_address": "bc:24:11:00:00:01", "firewall": false, "ipv4": object{"address": "10.0.0.5/24", "gateway": "10.0.0.1"}}},
		object{"net0": object{"bridge": "vmbr1", "ipv4": object{"method": "dhcp"}}, "net1": object{"bridge": "vmbr0", "ipv4": object{"address": "10.0.0.6/24", "method": "static"}}},
	},
}

// TestProperty creates containers from random configurations and updates them to others. Every
// valid configuration must plan empty after its apply and after a refresh. Rerun a failing seed
// with -seed.
func TestProperty(t *testing.T) {
	t.Parallel()
	first, last := uint64(1), uint64(*cases)
	if testing.Short() {
		last = min(last, 10)
	}
	if *seed != 0 {
		first, last = *seed, *seed
	}
	t.Logf("seeds %d to %d", first, last)
	lab := protocolLab(t, object{"storage": "local-lvm", "bridge": "vmbr0"})
	for each := first; each <= last; each++ {
		t.Run(fmt.Sprintf("seed=%d", each), func(t *testing.T) {
			random, guest := rand.New(rand.NewPCG(each, 0)), lab.Manage(t, "proxmox_container")
			for _, what := range []string{"created", "changed"} {
				config := placed(object{"node": "pve1", "power": "stopped", "root_volume": object{}, "on_ssh_key_removal": "warn"})
				for _, name := range slices.Sorted(maps.Keys(spellings)) {
					if all := spellings[name]; random.Float64() < 0.4 {
						config[name] = all[random.IntN(len(all))]
					}
				}
				if diagnostics := guest.Apply(t, config).Errors(); len(diagnostics) != 0 {
					t.Fatalf("%s: %s\n%v", what, diagnostics, config)
				}
				for _, refreshed := range []bool{false, true} {
					if refreshed {
						guest.Refresh(t)
					}
					if plan, diagnostics := guest.Plan(t, config); plan == nil || !plan.Empty() {
						t.Fatalf("%s, refreshed %t: the plan is not empty: %s\n%s\n%v", what, refreshed, strings.Join(plan.Changes(t), ", "), diagnostics, config)
					}
				}
			}
		})
	}
}
