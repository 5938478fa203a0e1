package mapping

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

// bpgMachine maps a machine type, which may have one option, as in "q35,viommu=virtio".
var bpgMachine = each(
	to("machine", "machine.type").unset(empty).by(machineType),
	to("machine", "machine.viommu").by(machineIOMMU).doc("from a value such as `q35,viommu=virtio`"),
)

var readMachine = read("machine", `try(join(",viommu=", compact([$.machine.type, $.machine.viommu])), "")`)

// hasOptions reports whether the configuration or the state shows a machine type with options.
func hasOptions(s Source) bool {
	return slices.ContainsFunc(s.Outlines(), func(machine string) bool { return strings.Contains(machine, ",") })
}

func machineType(s Source) expr.Expr {
	if !hasOptions(s) {
		return s.Fill(`$ == "" ? null : $`)
	}
	return s.Fill(`try(regex("^[^,]+", $), null)`)
}

func machineIOMMU(s Source) expr.Expr {
	if !hasOptions(s) {
		return ""
	}
	return s.Fill(`try(split(",viommu=", $)[1], null)`)
}
