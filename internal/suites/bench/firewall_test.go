package main

import (
	"fmt"
	"strconv"
	"testing"
)

// BenchmarkFirewallRules creates, changes and destroys a security group of 200 and of 2,000 rules.
// The change gives every rule another port.
func BenchmarkFirewallRules(b *testing.B) {
	for _, n := range []int{200, 2000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			d := newDriver(b, setup{speed: swift, n: n, unit: "rule"})
			d.apply(b, "create", securityGroup(n, 10000), nil)
			d.apply(b, "change", securityGroup(n, 20000), nil)
			d.apply(b, "destroy", "", nil)
		})
	}
}

func securityGroup(rules, firstPort int) string {
	return fmt.Sprintf(`
resource "proxmox_firewall" "many" {
  scope   = { security_group = "many" }
  foreign = true
  rules = [for pair in setproduct(range(%d), range(100)) : {
    direction = "in", action = "ACCEPT", protocol = "tcp", destination_port = tostring(%d + pair[0] * 100 + pair[1])
  }]
}
`, rules/100, firstPort)
}
