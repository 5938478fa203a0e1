// Package tfbase provides the building blocks of all resources, data sources and actions: base
// types, provider data, timeouts, identities, private state, and the state that the resources of
// one run share.
package tfbase
