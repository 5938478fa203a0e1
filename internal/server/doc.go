// Package server stacks the wrappers around the Plugin Framework's protocol server. Each works around
// the CLI or the framework, and its comment has the symptom, the upstream issue, the test that
// notices a change, and when it can be removed.
//
// # Wrappers
//
// A request passes them in this order:
//
//   - repeats drops a warning that the same command has already shown.
//   - messages makes diagnostics safe to print, and validates an action again once its values are
//     known.
//   - decoys reports dangerous keys that the CLI would silently drop.
//   - stored brings an old state and its private state to today's form.
//   - inplace lets an update replace its object, if a value that was unknown in the plan forces that.
//   - replan connects a plan with its apply.
//   - clusters rejects a state that belongs to another cluster.
//   - claims keeps one resource from destroying what another manages, as after a rename without a moved
//     block.
//   - moves turns a moved block from another provider into an import.
//   - nullargs lets OpenTofu pass null to a function.
//   - packed hands the framework a guest, firewall or object as one value, to save CPU time.
//   - contexts frees a call's context. A goroutine that outlives its call loses the logger and the
//     values of the other wrappers.
//
// # Tests
//
// A protocol test sees decoys only after AddDecoys, and conflicts between claims only after
// CheckClaims.
package server
