// Package vm implements proxmox_vm, a virtual machine that is cloned from a template or created
// from images.
//
// # Where the code is
//
// Package vmsettings has the settings, vmplan the plan and its checks, and vmmodel what plan and apply
// share. This package has the refresh (read.go) and the apply, also of proxmox_template:
//
//   - create.go lists the parts of an apply. It puts their steps in order, as do update.go, configure.go,
//     the files *_steps.go and delete.go.
//   - reinstall*.go replace a VM's disks in place, through lifecycle/vmreinstall. The VM can roll back
//     until its old disks are deleted.
//   - restore*.go do the same with the disks and settings of a backup, and undo that if a step fails.
//   - customize*.go boot a template's image once to run its user data. seed/signal.go explains how the
//     guest reports the outcome without an agent.
//   - migration_release.go releases the local images and devices that an update takes away, before the
//     VM migrates.
//   - seed_delete.go deletes seeds. One that stays on an offline node is a warning, and the refresh
//     that finds the node back causes an update that deletes it.
package vm
