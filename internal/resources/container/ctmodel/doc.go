// Package ctmodel has the settings of a container, and the rules that its plan and its apply must agree on.
//
// # Adding a setting
//
// Add a row to one of the files settings*.go. A row with Since also needs a case in
// resources/container/version_test.go. The lab has mount points in pvelab/lxc_mount.go.
package ctmodel
