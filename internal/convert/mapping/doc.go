// Package mapping is the one table of how the types and arguments of bpg/proxmox and
// Telmate/proxmox translate to this provider's. The converter, its check and the mapping pages all
// read it.
//
// # Adding a type
//
// Add its rows to the table. Package convert/expr fills their forms, and package convert edits the
// files. edits.go lists the arguments that replace a guest, which the contract test compares with the
// plan.
//
// For moved blocks, add a row to server/moves/sources.go, which all providers with that type name
// share. A prefix other than "proxmox_" and bpg's needs a change in sourceOf there. If the name is also
// one of ours, add it to server/moves/shared.go. server/moves/objects_test.go must not use it as its
// unknown type.
//
// Then rewrite the converted fixtures and the mapping pages:
//
//	go test ./internal/convert ./internal/convert/mapping -update
package mapping
