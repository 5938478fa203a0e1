package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
)

// AddMissingPrivileges adds one error that lists all privileges known to be missing for an action (an
// infinitive phrase), and reports whether there are any. Privileges that may be granted are left
// for the API call to check.
func AddMissingPrivileges(diags *diag.Diagnostics, action string, granted proxmox.Permissions, lacks []privileges.Lack) bool {
	var lines []string
	for _, lack := range lacks {
		if lack.Proof == privileges.Missing {
			lines = append(lines, missingPrivilegeLine(lack))
		}
	}
	if len(lines) == 0 {
		return false
	}
	if granted.Empty() {
		diags.AddError("Cannot "+action+": the API token has no privileges",
			"The token is valid, but nothing is granted to it.\n\n"+PrivilegeSeparationHint+"\n\nGrant roles to the token itself (`pveum acl modify <path> --tokens '<user>@<realm>!<name>' --roles <role>`) as well as to its "+
				"user, or turn off privilege separation (`pveum user token modify <user>@<realm> <name> --privsep 0`) so that it has its user's "+
				"privileges.\n\nRequired privileges:\n"+strings.Join(lines, "\n"))
		return true
	}
	missing, hint := strings.Join(lines, "\n"), "Privileges granted on a pool apply to its guests."
	if strings.Contains(missing, "VM.Backup on /vms/") {
		hint += " For the backups of a guest that no longer exists, grant VM.Backup on its VMID itself."
	}
	if strings.Contains(missing, "VM.Allocate on /vms/") && granted.OnAny("/pool/", "VM.Allocate") {
		hint += " To create the guest in a pool on which the token has them, set pool to its name, or omit pool and set the provider's defaults.pool."
	}
	if slices.ContainsFunc(lacks, func(l privileges.Lack) bool { return l.Proof == privileges.Missing && mayNameVNet(l.Path) }) {
		hint = vnetHint + " " + hint
	}
	if strings.Contains(missing, "{") {
		hint = "A name in braces is a placeholder for any object of that kind. " + hint
	}
	diags.AddError(fmt.Sprintf("Cannot %s: the API token lacks %s", action, Plural(len(lines), "a privilege", "privileges")),
		"These are missing:\n"+missing+"\n\n"+hint+"\n\n"+PrivilegeSeparationHint)
	return true
}

func missingPrivilegeLine(lack privileges.Lack) string {
	line := fmt.Sprintf("  %s on %s, to %s", lack.Privilege, lack.Path, lack.Need.Why)
	if lack.Capability != "" {
		line += " (" + lack.Capability + ")"
	}
	return line
}

// Plural returns the singular or plural form for a count.
func Plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}
