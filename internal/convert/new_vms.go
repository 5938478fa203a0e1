package convert

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// This provider creates a VM without a template with the values of PVE's web interface, and the old providers did not.
// The rows write out the defaults that an old provider enforced. A value that it left to PVE may have been changed there
// since, and writing it out would change that VM back. So such a difference is reported.

// compareNewVM handles the differences that depend on several arguments, or that no value can undo.
func (t translation) compareNewVM(res *resource, tree *node) {
	var differences []string
	add := func(differs bool, difference string) {
		if differs {
			differences = append(differences, difference)
		}
	}
	hadLinux := res.provider == mapping.Telmate && t.usesTelmateBefore(mapping.TelmateNewDefaults)
	add(tree.find("os_type") == nil && !hadLinux, `os_type "l26" in place of "other"`)
	add(tree.find("cpu", "type") == nil && tree.find("cpu").isPlain(), `cpu.type "x86-64-v2" in place of "kvm64"`)
	add(tree.find("memory", "mib") == nil && tree.find("memory").isPlain(), "memory.mib 2048 in place of 512")

	isWindows11, isUEFI := t.equals(tree.find("os_type"), `"win11"`), t.equals(tree.find("bios"), `"ovmf"`)
	if isWindows11 != expr.False {
		t.keepFromWindows11(tree, isWindows11, "bios", `"seabios"`, "bios")
		t.keepFromWindows11(tree, isWindows11, "machine", `"pc"`, "machine", "type")
	}
	add(isUEFI != expr.False && tree.find("efi_disk") == nil, `an EFI disk with bios "ovmf"`)
	add(isUEFI != expr.False && isWindows11 != expr.False && tree.find("tpm") == nil, `a TPM with os_type "win11"`)
	add(mayGetQcow2(tree.find("disks")), `the format "qcow2" in place of "raw" for a disk on a file storage`)
	if len(differences) > 0 {
		t.report.add(t.at, Differs, "existing VMs stay as they are, but a new one without a template now gets "+strings.Join(differences, "; "))
	}
}

// isPlain reports whether a node is missing, or lists all its attributes.
func (n *node) isPlain() bool { return n == nil || n.isLiteral() }

// equals returns the condition under which a node, which may be missing, has a value.
func (t translation) equals(n *node, value expr.Expr) expr.Expr {
	if n == nil || n.value == "" {
		return expr.False
	}
	return t.Fill(`$1 == $2`, n.value, value)
}

// keepFromWindows11 writes out the old default of an argument for which this provider has another one with Windows 11,
// unless the state contradicts it.
func (t translation) keepFromWindows11(tree *node, isWindows11 expr.Expr, argument string, old expr.Expr, path ...string) {
	isContradicted := slices.ContainsFunc(t.stored, func(stored stateObject) bool {
		value := stored.get(argument)
		return !value.IsNull() && value != `""` && value != old
	})
	if tree.find(path[0]) == nil && !isContradicted {
		tree.at(last, path...).set(expr.If(t.cloned, expr.Null, expr.If(isWindows11, old, expr.Null)), true)
	}
}

// mayGetQcow2 reports whether a disk has no format, unless it is on a block storage of PVE's installer.
func mayGetQcow2(disks *node) bool {
	if disks == nil {
		return false
	}
	return !disks.isLiteral() || slices.ContainsFunc(disks.keys, func(slot string) bool {
		storage := disks.find(slot, "storage")
		mayBeFile := storage != nil && !slices.Contains([]expr.Expr{`"local-lvm"`, `"local-zfs"`}, storage.value)
		return mayBeFile && disks.find(slot, "format") == nil
	})
}
