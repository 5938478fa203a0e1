// Package provider implements the provider: its configuration and the registry of its resources and
// data sources.
//
// Always serve it through [Serve] or one of its variants, which add the wrappers of package server.
//
// # Adding a setting
//
// Declare it in schema.go and model.go, and its environment variable in settings.go. It reaches
// [proxmox.Options] through config.go, or [tfbase.Defaults] through provider.go.
//
// # Local access
//
// The provider reads the CLI's command line for what the protocol does not tell (command.go), and the
// configuration's files only to find unknown keys. A process that runs with -debug reads neither, and
// serves one provider block of one run at a time. templates/guides/local-access.md lists all such
// access, and suites/tree/local_access_test.go the packages that may have it.
package provider
