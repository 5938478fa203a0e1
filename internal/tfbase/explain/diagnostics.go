// Package explain converts all errors of the API client into diagnostics with a cause and a remedy.
package explain

import (
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

// AddError adds a diagnostic for a client error that states what failed, why, and how to fix it.
// The action is the attempted operation as an infinitive phrase: `clone template 9000`. Any further
// paragraphs are appended to the detail. It does nothing if err is nil.
func AddError(diags *diag.Diagnostics, action string, err error, more ...string) {
	if err == nil {
		return
	}
	summary, detail := describe(action, err)
	diags.AddError(summary, strings.Join(append([]string{detail}, more...), "\n\n"))
}

// AddAttributeError is like [AddError] for an error caused by one attribute.
func AddAttributeError(diags *diag.Diagnostics, at path.Path, action string, err error, more ...string) {
	if err == nil {
		return
	}
	summary, detail := describe(action, err)
	diags.AddAttributeError(at, summary, strings.Join(append([]string{detail}, more...), "\n\n"))
}

// AddWarning is like [AddError] for an error that does not stop the operation.
func AddWarning(diags *diag.Diagnostics, action string, err error) {
	if err == nil {
		return
	}
	summary, detail := describe(action, err)
	diags.AddWarning(summary, detail)
}

// AddWarningAs is like [AddWarning] for an action that names an object. The summary names none, so
// that the CLI can fold the warnings of many resources.
func AddWarningAs(diags *diag.Diagnostics, summary, action string, err error) {
	if err == nil {
		return
	}
	failure, detail := describe(action, err)
	diags.AddWarning(summary, failure+".\n\n"+detail)
}

// UsersUnknown is the summary for an object whose users could not be listed.
const UsersUnknown = "Cannot check what uses an object"

// describe formats an error. The summary has the action and the cause; the detail has the client's
// message and the remedy. A quoted call or task comes last.
func describe(action string, err error) (summary, detail string) {
	e := explain(err)
	summary = "Cannot " + action
	if e.cause != "" {
		summary += ": " + e.cause
	}
	parts := []string{e.message, e.remedy, e.quoted}
	detail = strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "\n\n")
	return summary, detail
}
