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
// Read what the old provider writes to a clone. Where it replaces the template's value although the
// argument is omitted, list the attribute in [Row.Resets] and, if a value can say the same, give its row a
// default with ofClone. suites/porting compares such a clone with the old provider's.
//
// For moved blocks, add a row to server/moves/sources.go, which all providers with that type name
// share. A prefix other than "proxmox_" and bpg's needs a change in sourceOf there. If the name is also
// one of ours, add it to server/moves/shared.go. server/moves/objects_test.go must not use it as its
// unknown type.
//
// For a new release of bpg, record its schema with convert/testdata/bpg_schema.jq, and raise [KnownBPGVersion]. The
// long tests of convert then name each argument that is lost. What depends on the release is in convert/bpg_versions.go.
//
// Then rewrite the converted fixtures, the mapping pages and the list in convert/renames, which the
// provider reads in place of this package:
//
//	go test ./internal/convert ./internal/convert/mapping -update
package mapping
