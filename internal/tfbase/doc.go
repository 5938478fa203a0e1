// Package tfbase provides the building blocks of all resources, data sources and actions: base
// types, provider data, timeouts, identities, private state, and the state that the resources of
// one run share.
//
// # What plans tell each other
//
// These files keep run facts, which package runfacts explains:
//
//   - replacement.go has the replaced guests, so that other resources restore what PVE deletes with
//     them.
//   - destroyed.go has what the run destroys, and staying.go what it keeps. Where the CLI plans
//     something later or never sends it, such as create_before_destroy, a warning states it as its
//     condition.
//   - changing.go has the VMs that change, for the commands that run in them.
//   - volume_run.go, luns.go and vmids.go have what plans will use, to find conflicts.
//
// # Changing how a state is stored
//
// A new optional attribute needs nothing, and a released one is only deprecated
// (engine/guests/deprecated.go). For any other change, raise the schema's Version, and implement
// UpgradeState from each earlier version without API calls, as engine/guests/resource.go does.
// `terraform show` then fails on an old state until its next apply, which belongs in UPGRADING.md.
//
// UpgradeState cannot rewrite private state, so keep accepting the old form there. The comment of each
// [PrivateKey] describes what it contains, and who writes and reads it. What serves only one plan is a
// [PlanField], which no state has. To list the keys, run:
//
//	git grep 'PrivateKey\[.* = "'
package tfbase
