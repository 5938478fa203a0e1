// Package vmsettings is the settings table of proxmox_vm. Each attribute has a row with its PVE
// key, description, privilege and minimum version.
//
// # Adding a setting
//
//  1. Add a row; simple flags are in table.go. Set Since if PVE 8 lacks the setting. Its key must be in
//     the lab's API schema.
//  2. In resources/vm/guide_test.go, remove the key from NotOurs. Add it to Root if only root@pam may
//     set it.
//  3. In the lab, follow "onboot" in pvelab/guest.go, and put the key under its privilege in
//     pvelab/qemu_perm.go.
//  4. If PVE applies the setting to a running VM, set Live in the row's ForGuest, and add the key to
//     pvelab/qemu_hotplug.go and predict/hotplug.go.
//  5. Run `make docs`. The description gets its notes on restarts, root@pam and versions from the row.
package vmsettings
