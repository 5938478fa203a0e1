// Package tfbase provides the building blocks of all resources, data sources and actions: base
// types, provider data, timeouts, identities and private state. What the plans of a run tell each other is in package run.
//
// # Changing how a state is stored
//
// A new optional attribute needs nothing. A removed one needs only an upgrade step, because reading a state
// drops it. Raise the schema's Version for any other change, and if an older provider would do harm with the
// new state, because the CLI then stops that provider. After a removal or a new Version, `terraform show` fails
// on an old state until its next apply, which belongs in CHANGELOG.md.
//
// VMs and containers have the version 1 (engine/guests/resource.go). server/packed reads it and version 0
// with the current schema. A version in which an attribute has another type has to be left out there,
// and needs an UpgradeState from each earlier version, without API calls.
//
// server/stored brings old values and old private state to today's form. The comment of each
// [PrivateKey] describes what it contains, and who writes and reads it. What serves only one plan is a
// [PlanField], which no state has. To list the keys, run:
//
//	git grep 'PrivateKey\[.* = "'
package tfbase
