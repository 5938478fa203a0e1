// Package tfbase provides the building blocks of all resources, data sources and actions: base
// types, provider data, timeouts, identities and private state. What the plans of a run tell each other is in package run.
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
