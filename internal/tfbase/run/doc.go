// Package run knows what a run does with each guest, and which other resources it destroys. A run is one
// plan or one apply of a provider block. Reading its records makes no API call.
//
// # A check that depends on another guest
//
// Package guestplan tells how to write a check, and where to list it. The check reads the other guest's [Guest]:
//
//	// warnOfLostTemplate warns of a new clone whose template this run destroys.
//	func warnOfLostTemplate(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
//		if c.Client != nil && c.Creates() && c.Data.Run().Guest(c.Config.Integer("template")).Template.IsDestroyed {
//			f.AddAttributeWarning(settings.At("template"), "The template is destroyed in this run", "Choose another template.")
//		}
//	}
//
// A reference to the vmid of a guest that the run replaces is unknown, unless that VMID is configured. The checked guest's
// state then still has the old one.
//
// The fields depend on why a guest goes:
//
//   - Its block is removed: IsDestroyed, and for a VM also IsRemoved.
//   - Its configuration forces replacement: IsDestroyed, and IsReplaced once the new guest is planned.
//   - -replace, or it is tainted and has a configured VMID: only IsReplaced.
//   - It is tainted without one: only MayBeTainted, because the CLI sends no state of it.
//   - It is a template: Template.IsDestroyed, whether it is removed or replaced.
//
// A record has only what was planned so far, and the CLI decides on the order:
//
//   - A resource is planned after those that it refers to or has in depends_on. Their records then have all that the CLI
//     tells.
//   - In `terraform destroy`, a resource is planned after those that depend on it.
//   - Blocks that were removed from the configuration, and resources that do not depend on each other, are planned at
//     the same time.
//   - An instance that a count or for_each drops is planned before its dependents, which wait for it.
//     The provider has not been told of them yet, not even whether they are in this state.
//   - The apply is another run, which plans again only what changes. With -target, neither run plans everything.
//
// So a field that is set is certain, unless its name begins with May, but an empty one proves nothing. A warning about an
// empty field has to be true either way, or guard against a loss. If the apply would only fail, leave that to its error.
// A plan must pass or fail in every order, so it neither waits for a field nor fails for an empty one. It warns, and the
// apply decides. If the other guest's plan can prove the failure, record an [Objection], with which the later of the two
// plans fails. Add the case to internal/suites/together/orders_test.go.
//
// # A new fact
//
// Add a field to [Guest], and write it in record.go. Only that file, outlook.go and waits.go change a record. What only one
// check writes and reads, such as the addresses in use, stays a run fact in that check's file: see package runfacts.
//
// # Rejected designs
//
// A plan does not write its record once, at its end. A plan's checks can take seconds, in which other plans would warn
// needlessly, and the check of a new guest's privileges reads that guest's own record.
//
// The records are not in the client, whose view has the planned objects. The client needs none of them, and
// could not import the types that they contain.
package run
