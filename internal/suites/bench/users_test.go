package main

import (
	"fmt"
	"strconv"
	"testing"
)

// BenchmarkUsers creates, plans and destroys 100 and 1,000 users with an ACL entry each, in a remote
// state.
func BenchmarkUsers(b *testing.B) {
	for _, n := range []int{100, 1000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			d := newDriver(b, setup{speed: swift, n: n, unit: "user", remote: true})
			d.apply(b, "create", usersWithACL(n), nil)
			d.plan(b, "plan", nil)
			d.apply(b, "destroy", "", nil)
		})
	}
}

// usersWithACL orders the entries with depends_on, because a reference to one user would make the
// CLI evaluate all users for each entry.
func usersWithACL(n int) string {
	return fmt.Sprintf(`
resource "proxmox_user" "many" {
  count   = %[1]d
  user_id = "u${count.index}@pve"
}

resource "proxmox_acl" "many" {
  count      = %[1]d
  path       = "/vms/${100 + count.index}"
  role       = "PVEAuditor"
  principal  = "u${count.index}@pve"
  depends_on = [proxmox_user.many]
}
`, n)
}
