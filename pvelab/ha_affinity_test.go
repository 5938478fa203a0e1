package pvelab

import (
	"fmt"
	"testing"
)

func TestHARecoversByRulesAndLoad(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ neighbor, affinity, want string }{
		"a guest without HA is load": {"pve2", "", "pve3"},
		"together":                   {"pve3", "positive", "pve3"},
		"apart":                      {"pve2", "negative", "pve3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, c := haLab(t, "9.2")
			c.must("POST", fmt.Sprintf("/nodes/%s/qemu", test.neighbor), "vmid=101", "memory=64", "start=1")
			eventually(t, "the neighbor's start", func() (runs bool) {
				l.locked(func() { runs = l.guests[101] != nil && l.guests[101].run != nil })
				return runs
			})
			if test.affinity != "" {
				c.must("PUT", "/cluster/ha/resources/vm:100", "failback=0")
				c.must("POST", "/cluster/ha/resources", "sid=vm:101", "failback=0")
				c.must("POST", "/cluster/ha/rules", "rule=pair", "type=resource-affinity", "resources=vm:100,vm:101", "affinity="+test.affinity)
			}
			if err := l.Faults().NodeOffline("pve1"); err != nil {
				t.Fatal(err)
			}
			node := "pve1"
			eventually(t, "the recovery", func() bool {
				l.locked(func() { node = l.guests[100].node })
				return node != "pve1"
			})
			if node != test.want {
				t.Errorf("the VM is recovered to %s, want %s", node, test.want)
			}
		})
	}
}
