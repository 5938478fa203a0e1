// Package ctmodel has the settings of a container, and the rules that its plan and its apply must agree on.
//
// # Adding a setting
//
//  1. Add a row to one of the files settings*.go. Its key must be in the lab's API schema. A row with Since
//     also needs a case in resources/container/version_test.go.
//  2. In resources/container/guide_test.go, remove the key from NotOurs. Add it to Root if only root@pam may
//     set it.
//  3. In the lab, follow "onboot" in pvelab/lxc.go and pvelab/lxc_config.go. Mount points are in pvelab/lxc_mount.go.
//  4. If PVE applies the setting to a running container, set Live in the row's ForGuest, and add the key to
//     predict/hotplug.go.
//  5. Run `make docs`.
package ctmodel
