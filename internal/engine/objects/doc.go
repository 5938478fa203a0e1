// Package objects implements the resources for cluster and node objects, such as pools, users, HA rules and storages.
// PVE keeps these objects in lists with a uniform API. A [Kind] describes one type of object by its API paths and
// attributes. The schema, plan, create, read, update, delete, import and list resource are derived from that
// description. The methods of Kind name, find and read objects, [applier] changes them, and [deletionCheck] guards
// their deletion.
//
// # Adding a type
//
// CONTRIBUTING.md has the checklist. Where [Kind.List] and [Kind.Item] cannot express the API, set [Calls]. If PVE
// runs a change as a task, name the task's type in [Kind.Tasks], or use the client's Objects.RunTask if only the task
// shows the result. Set [Kind.Planned] if the plans of other resources need to see the object before it exists. Set
// [Kind.Guests] if the object has to be restored after a guest is replaced.
//
// # Changes by others
//
// An update fails if it would erase a list entry that somebody has added since the plan (late_entries.go). The
// options of the cluster and its nodes have no owner, so a resource warns before it overwrites or resets values that
// somebody else has set (shared_settings.go).
//
// # Deletion
//
// The dependents of an object are the guests and other objects that use it. The code calls them "users" ([User]), and
// only [Deletion.Users] lists them. A deletion fails if the object has a dependent that the plan did not find
// (late_users.go), or a guest or backup job that goes on using it (guest_users.go). So does a replacement or an update that
// takes what such a dependent needs (loss.go). blocked.go explains why removing an object and changing its dependents
// can take two applies.
//
// # Failures
//
// A change of several steps can fail after the first step, and the user may then revert the configuration. partial.go
// describes what each type of object must do so that the next plan is still right.
package objects
