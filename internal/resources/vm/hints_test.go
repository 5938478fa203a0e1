package vm_test

import "testing"

// TestOtherProvidersNotationsGetHints checks that other providers' notations for "none" or for an address method
// are rejected with the correct spelling.
func TestOtherProvidersNotationsGetHints(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	iso := block{"volume_id": "none"}
	for name, test := range map[string]struct {
		config block
		says   []string
	}{
		"VLAN -1": {block{"network": block{"net0": block{"vlan": -1}}}, []string{"between 0 and 4094"}},
		"dhcp as an address": {
			block{"cloud_init": block{"interfaces": block{"net0": block{"ipv4": block{"address": "dhcp"}}}}}, []string{`Write method = "dhcp"`},
		},
		"auto as an address in a seed": {
			block{"seed": block{"storage": "seeds", "interfaces": block{"net0": block{"ipv6": block{"address": "auto"}}}}}, []string{`Write method = "auto"`},
		},
		"a seed without a free drive": {
			block{"seed": block{"storage": "seeds"}, "cdrom": block{"ide0": iso, "ide1": iso, "ide2": iso, "ide3": iso}}, []string{"no free drive for the seed"},
		},
		"a seed in the slot of a CD-ROM drive": {
			block{"seed": block{"storage": "seeds", "slot": "ide0"}, "cdrom": block{"ide0": iso}}, []string{"ide0 is configured for both a CD-ROM drive and the seed"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, diagnostics := d.Plan(t, config(test.config))
			diagnostics.Errors().Single(t, test.says...)
		})
	}
}
