// Package guestplan plans a VM, container or template, and records the decision for its apply. It changes
// nothing in Proxmox VE. [Plan] has the steps in their order.
//
// # Parts
//
// [Change] answers questions about the plan, and [Draft] fills it. A job with several steps is a type that embeds one of
// them, such as [announcement], [course], [reverter] or [checker]. The questions stay on Change, although they are many:
// they own no fields, and a check asks about several subjects at once, so groups would only lengthen each call.
//
// # The prediction
//
// steps.go derives the steps of the apply from the plan, with the writer that the apply uses. Each kind
// of guest adds its own in its predict.go. Package predict then runs twice:
//
//   - For planned values, such as devices and reboot_required, it starts from the state, because the
//     plan that the apply repeats must get the same values (predicted.go).
//   - For the checks, it starts from what the run has read, or else from the state. In an update
//     without a refresh, most inherited settings are therefore unknown.
//
// The prediction also decides which consequences the plan announces (consequences.go). The apply
// reboots a guest only for the keys that the plan has predicted.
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
// [Change.Predicted] returns one setting of the resulting guest, and panics on a path that is no
// setting. [Change.After] has the whole guest in PVE's syntax, and [Change.Before] has the guest or its
// source. [Change.Read] reads the guest for a check that is worth a call. If a read fails, call
// [Findings.CouldNotCheck], or explain in a comment why the check is silent.
//
// Report what Proxmox VE will probably reject with [Findings.Forecast], and show that it is true with a case of
// TestForecastsAreTrue. A plain error is a guard, which also stops a replacement whose old guest is destroyed.
//
// A check for all kinds of guests belongs in package guestcheck. It runs once it is listed in
// resources/vm/vmplan/checks.go or resources/container/ctplan/checks.go, or is called by one that is
// listed there, such as guestcheck.Groups for rolling updates.
//
// [Checks] explains the stages of those lists. A check that needs
// inherited values belongs in Cluster, because a backup is not read before that stage.
//
// # Destroys and replacements
//
// A destroy has no resulting guest, so its checks are in destroy.go and not in the lists. A
// replacement, -replace and a tainted guest get the same checks (replacement.go). An unknown value
// alone does not force replacement (unknown.go).
//
// The checks see a replacement only as a creation with a [Change.OldVMID], and need not know that the CLI hides the
// warnings of its second plan (preview.go). Report a new guest that will not run with [Findings.WillNotRun], or
// with [Findings.MayNotRun] if a list is the only evidence, and may be incomplete or grow in the same run.
//
// # States
//
// states.go lists what the update does, and asks package gueststate whether the guest's state allows that.
//
// # Nodes
//
// The plan finds the nodes that fit a guest, and the apply chooses one (placement.go). place.go plans a
// migration, and storage_map.go the storages to which it takes the volumes.
package guestplan
