package remedies

import "testing"

func TestFirewallOfTheOtherKindOfGuest(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		guest        subject
		wrong, right string
	}{{container, "vm", "container"}, {vm, "container", "vm"}} {
		firewall := subject{"proxmox_firewall", "", object{"scope": object{test.wrong: 20000}, "rules": list{}}}
		says := "needs scope." + test.right
		story(t, firewall, beside(test.guest), func(u *user) { u.plan().Planning.Errors().WantContains(u.t, says) }, set("scope", object{test.right: 20000}), apply, isSettled)
		story(t, firewall, func(u *user) {
			saved := u.plan()
			beside(test.guest)(u)
			u.finish(saved).Errors().WantContains(u.t, says)
		})
	}
}
