package vmmodel_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

func TestWhereADevicesAddressingComesFrom(t *testing.T) {
	t.Parallel()
	vm := keys{"net0": "virtio", "ipconfig0": "ip=dhcp", "net1": "virtio", "net2": "virtio,link_down=1", "ipconfig2": "ip=dhcp"}
	devices := object{"addresses": object{"net0": object{}, "net1": object{}}}
	dhcp := object{"ipv4": object{"method": "dhcp"}}
	sharedSeed := seedOf("11111111-1111-4111-8111-111111111111", "a").String()
	for name, test := range map[string]struct {
		plan                 object
		configured, fallback string
	}{
		"cloud_init":               {configured: "net0"},
		"a seed with interfaces":   {plan: object{"seed": object{"interfaces": object{"net1": dhcp, "net2": dhcp}}}, configured: "net1"},
		"a seed without a network": {plan: object{"seed": object{}}, fallback: "net0"},
		"a shared seed":            {plan: object{"cdrom": object{"ide0": object{"volume_id": sharedSeed}}}, configured: "net0", fallback: "net0"},
	} {
		plan := document(t, devices, test.plan)
		configured := strings.Join(slices.Sorted(maps.Keys(vmmodel.Expected(vm, plan).Given)), " ")
		if fallback := vmmodel.FallbackDevice(plan, plan); configured != test.configured || fallback != test.fallback {
			t.Errorf("%s: %q is configured, and %q falls back to DHCP", name, configured, fallback)
		}
	}
}
