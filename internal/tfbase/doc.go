// Package tfbase is what every resource, data source and action builds on: the base types, the
// data that the provider's Configure hands them, timeouts, identities, private state, and what
// the resources of one run know of each other.
package tfbase
