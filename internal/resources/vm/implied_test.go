package vm_test

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// The lab does not apply the settings of a custom CPU model, so these cases ask the rows.
func TestDefaultsThatDependOnOtherSettings(t *testing.T) {
	t.Parallel()
	const gpu = "mapping=gpu,x-vga=1"
	for _, test := range []struct {
		group, name, text string
		vm                map[string]string
		isDefault         bool
	}{
		{"cpu", "hidden", "0", map[string]string{"cpu": "host"}, true},
		{"cpu", "hidden", "0", map[string]string{"cpu": "custom-quiet"}, false},
		{"cpu", "hidden", "1", map[string]string{"cpu": "custom-quiet", "hostpci0": gpu}, false},
		{"cpu", "hidden", "1", map[string]string{"hostpci15": gpu}, true},
		{"vga", "type", "std", map[string]string{"hostpci0": "mapping=nic"}, true},
		{"vga", "type", "none", map[string]string{}, false},
		{"vga", "type", "none", map[string]string{"hostpci0": gpu}, true},
		{"vga", "type", "std", map[string]string{"machine": "pc-i440fx-2.8"}, false},
		{"vga", "type", "std", map[string]string{"machine": "pc-i440fx-2.12"}, true},
	} {
		rows := vmsettings.Table.Sub(test.group).Settings
		row := rows[slices.IndexFunc(rows, func(s settings.Setting) bool { return s.Name == test.name })]
		if row.Implied(test.text, settings.Surroundings{Get: func(key string) string { return test.vm[key] }}) != test.isDefault {
			t.Errorf("in %v, want %t for whether %s.%s defaults to %s", test.vm, test.isDefault, test.group, test.name, test.text)
		}
	}
}
