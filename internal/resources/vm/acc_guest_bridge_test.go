package vm_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccVM_addressOnABridge checks that a VM keeps an address that moves to a bridge inside it, and that a new VM
// with such a bridge becomes ready.
func TestAccVM_addressOnABridge(t *testing.T) {
	t.Parallel()
	for name, ipv4 := range map[string]string{"static": `address = "10.0.0.50/24", gateway = "10.0.0.1"`, "DHCP": `method = "dhcp"`} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := acctest.OnlyLab(t, "the guest needs a bridge")
			workspace, vm := applied(t, target, target.Provider()+vmBlock("test", target, "acc-bridge", fmt.Sprintf(`
  vmid       = %d
  agent      = { enabled = true }
  wait_for   = "addresses"
  cloud_init = { interfaces = { net0 = { ipv4 = { %s } } } }
`, target.First, ipv4))+`output "login" { value = "ssh ${proxmox_vm.test.ipv4_address}" }`)
			target.Lab.Faults().BridgeInGuest(vmidOf(vm), "br0")
			acctest.EmptyPlan(t, workspace)
			acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace="+address)
			if got := acctest.Resource(t, workspace, address).Values; got["ipv4_address"] == nil || got["addresses_stale"] != false {
				t.Errorf("the new VM has the address %v, stale: %v", got["ipv4_address"], got["addresses_stale"])
			}
			acctest.EmptyPlan(t, workspace)
		})
	}
}
