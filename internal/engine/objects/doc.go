// Package objects implements the resources for cluster and node objects, such as pools, users, HA
// rules and storages. PVE keeps them in lists with a uniform API. A [Kind] gives the API paths and
// attributes of one type; schema, plan, create, read, update, delete, import and list resource are
// derived from it. A Kind names, finds and reads objects; [applier] changes them, and [deletionCheck] guards their deletion.
//
// # Adding a type
//
// CONTRIBUTING.md has the checklist. Where [Kind.List] and [Kind.Item] cannot express the API, set
// [Calls]. If PVE runs a change as a task, name it in [Kind.Tasks], or use the client's Objects.RunTask
// if only the task shows the result. Set [Kind.Planned] if other plans need to see the object before it
// exists, and [Kind.Guests] if it has to be restored after the replacement of a guest.
//
// # Changes by others
//
// An update fails if it would erase an entry that somebody has added since the plan (late_entries.go).
// The options of the cluster and its nodes have no owner, so a resource warns before it overwrites or
// resets the values of others (shared_settings.go).
//
// # Deletion
//
// [Deletion.Users] is the one list of what uses an object. The deletion fails for a user that the plan
// did not find, or a managed guest that it would strand (late_users.go). blocked.go explains why
// removing an object and changing its users can take two applies.
//
// # Failures
//
// A change of several steps can fail after the first, and the user may then revert the configuration.
// partial.go has what a type must do so that the next plan is right.
package objects
