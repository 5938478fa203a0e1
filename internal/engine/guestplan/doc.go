// Package guestplan plans a VM, container or template, and records the decisions that its apply carries out. It changes
// nothing in Proxmox VE. [Plan] calls the steps in their order.
//
// # Parts
//
// [Change] answers questions about the plan, and [Draft] sets its values. A job with several steps is a type that
// embeds one of the two, such as [announcement], [applySteps], [reverter] or [checker]. The many questions are all
// methods of Change: they have no fields of their own, and a check asks about several subjects at once, so grouping
// them would only lengthen each call.
//
// # The prediction
//
// The prediction is the guest as it will be after the apply. steps.go derives the steps of the apply from the plan,
// with the same settings writer that the apply uses. Each kind of guest adds its own steps in its predict.go. Package
// predict then runs twice:
//
//   - For planned values, such as devices and reboot_required, it starts from the state, because the
//     plan that the apply repeats must get the same values (predicted.go).
//   - For the checks, it starts from what the run has read, or else from the state. In an update
//     without a refresh, most inherited settings are therefore unknown.
//
// The prediction also decides which effects the plan warns of (consequences.go). The apply reboots a guest only for the
// PVE keys for which the plan has predicted a reboot.
//
// # Writing a check
//
// A [Check] reads a [Change] and adds to [Findings]:
//
//	// warnOfOldCPU warns of a new VM that gets the CPU type kvm64, be it configured, inherited or the default.
//	func warnOfOldCPU(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
//		if c.Creates() && settings.TextOf(c.Predicted("cpu.type")) == "kvm64" {
//			f.AddAttributeWarning(settings.At("cpu"), "The VM gets an old CPU type", "Set cpu.type.")
//		}
//	}
//
// [Change.Predicted] returns one setting of the resulting guest, and panics if the path does not name a setting.
// [Change.After] returns the whole resulting guest in PVE's syntax. [Change.Before] returns the existing guest, or the
// source of a new guest. [Change.Read] reads the guest from PVE, for a check that is worth an API call. If a read
// fails, call [Findings.CouldNotCheck], or explain in a comment why the check reports nothing.
//
// Report what Proxmox VE will probably reject with [Findings.Forecast], and add a case to TestForecastsAreTrue that
// shows the rejection. A plain error is a guard: it always fails the plan, even in a replacement whose old guest is
// already destroyed.
//
// A check for all kinds of guests belongs in package guestcheck. It runs once it is listed in
// resources/vm/vmplan/checks.go or resources/container/ctplan/checks.go, or once a listed check calls it, as
// guestcheck.Groups does for rolling updates.
//
// [Checks] explains the stages of those lists. A check that needs
// inherited values belongs in Cluster, because a backup is not read before that stage.
//
// # Destroys and replacements
//
// A destroy has no resulting guest, so its checks are in destroy.go and not in the lists. The same checks run for a
// replacement, for -replace and for a tainted guest (replacement.go). An unknown value alone does not force replacement
// (unknown.go).
//
// The checks see a replacement only as a creation with a [Change.OldVMID]. They need not know that the CLI hides the
// warnings of a replacement's second plan (preview.go). Report a new guest that will not run with
// [Findings.WillNotRun]. Use [Findings.MayNotRun] if the only evidence is a list that may be incomplete, or may grow in
// the same run.
//
// # States
//
// operations.go lists the operations of the update. states.go asks package gueststate whether the guest's condition,
// such as a lock or hibernation, allows them.
//
// # Nodes
//
// The plan finds the nodes that fit a guest, and the apply chooses one of them (placement.go). place.go plans a
// migration, and storage_map.go plans the storages to which the migration takes the volumes.
package guestplan
