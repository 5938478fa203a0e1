package recovery_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const sameAddress = "Two guests have the same IP address"

func withAddress(t *testing.T, kind string, config object) object {
	t.Helper()
	address := object{"address": "10.254.0.50/24"}
	if config = config.With(t, "power", "running"); kind == "container" {
		return config.With(t, `network["net0"].ipv4`, address)
	}
	return config.With(t, `network["net0"].bridge`, "vmbr0").With(t, `cloud_init.interfaces["net0"].ipv4`, address)
}

func TestCopyWithTheAddressOfItsOriginal(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, lab *protocol.Lab, kind string, config object) {
		config = withAddress(t, kind, config)
		original, drill := create(t, lab, kind, config), lab.Manage(t, "proxmox_"+kind)
		copied := object{map[string]string{"vm": "name", "container": "hostname"}[kind]: "copy", "vmid": 20011, "restore_from": backUp(t, lab)}
		for _, order := range []string{"c", "oc", "co"} { // The plans of the copy and the original.
			lab.Restart(t)
			var shown protocol.Diagnostics
			for _, each := range order {
				if each == 'c' {
					shown = append(shown, drill.Save(t, step{Config: copied}).Planning...)
				} else {
					shown = append(shown, original.Save(t, step{Config: config}).Planning...)
				}
			}
			shown.Single(t, sameAddress, "10.254.0.50", "20010", "link_down", `power = "stopped"`)
		}

		for _, apart := range []object{copied.With(t, "power", "stopped"), copied.With(t, `network["net0"].link_down`, true)} {
			wantWithout(t, settle(t, drill, protocol.Create, apart).Diagnostics(), sameAddress)
			joined := copied.With(t, "power", "running").With(t, `network["net0"].link_down`, false)
			settle(t, drill, protocol.Update, joined).Planning.WantContains(t, sameAddress)
			if real := configOf(t, lab, kind, 20011); !strings.Contains(real["net0"]+real["ipconfig0"], "10.254.0.50") {
				t.Errorf("the copy lacks the address: %v", real)
			}
			wantWithout(t, drill.Run(t, step{Config: joined}).Planning, sameAddress)
			drill.Run(t, step{})
		}

		config["restore_from"], config["restore_trigger"], config["replace"] = copied["restore_from"], "1", "auto"
		wantWithout(t, replaceFromBackup(t, original, config).Diagnostics(), sameAddress)
		wantWithout(t, settle(t, original, protocol.Replace, config.With(t, "vmid", 20012)).Diagnostics(), sameAddress)
		original.Run(t, step{})
		wantWithout(t, settle(t, drill, protocol.Create, copied).Diagnostics(), sameAddress)
	})
}
