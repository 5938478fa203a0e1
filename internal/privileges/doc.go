// Package privileges defines the privileges that an API token needs for each provider feature, and
// determines which ones it lacks. [Capabilities] is the single source for the documentation, the
// plan checks, proxmox_connection and the explanations of permission errors.
//
// # Adding a privilege
//
// Add a capability to one of the files table*.go, and its exercise to this package's tests. The rows of
// settings name it in Uses. Grant it in the bootstrap script's tables, which the lab reads through
// scripts/grants.go. The tests build their roles from docs/, so run make docs.
package privileges
